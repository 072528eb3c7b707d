"""Builders of SVG and HTML elements as strings."""

from html import escape
from typing import Final

CHARACTER_WIDTH: Final = 6.7
"""Width of a character of the pictures' monospaced font at 11 px, in px."""


def element(name: str, *children: str, **attributes: object) -> str:
    """Return an element. Its children are markup, and attributes that are None are left out.

    In an attribute's name, a trailing `_` is dropped and any other becomes `-`:

    >>> element("line", class_="lost", stroke_width=1.50, fill=None)
    '<line class="lost" stroke-width="1.5"/>'
    """
    attribute_text = "".join(
        f' {key.rstrip("_").replace("_", "-")}="{escape(_format_attribute(value))}"'
        for key, value in attributes.items()
        if value is not None
    )
    return (
        f"<{name}{attribute_text}>{''.join(children)}</{name}>" if children else f"<{name}{attribute_text}/>"
    )


def text(content: str, **attributes: object) -> str:
    """Return a `text` element with escaped content."""
    return element("text", escape(content), **attributes)


def title(content: str) -> str:
    """Return a `title` element, which browsers show as the tooltip of its parent."""
    return element("title", escape(content))


def text_width(content: str) -> float:
    """Return the width in px."""
    return CHARACTER_WIDTH * len(content)


def _format_attribute(value: object) -> str:
    return f"{value:.1f}".rstrip("0").rstrip(".") if isinstance(value, float) else str(value)
