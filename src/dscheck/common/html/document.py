"""The template of a self-contained HTML page, with light, dark and print styles."""

import json
from collections.abc import Iterable
from html import escape
from importlib.resources import files
from typing import Any, Final

from dscheck.common.redaction import mask
from dscheck.common.text import escape_lines, escape_unprintable

_PACKAGE: Final = "dscheck.common.html"


def document(title: str, parts: Iterable[str], package: str, data: Any = None) -> str:
    """Return a complete page.

    Args:
        title: plain text.
        parts: the HTML of the body.
        package: holds the page's `page.css` and, optionally, `page.js`; they follow the base files.
        data: embedded as JSON in the element with the id `data`, for the script.
    """
    style = "\n".join([colours(), asset(_PACKAGE, "base.css"), asset(package, "page.css")])
    embedded = (
        "" if data is None else f'<script id="data" type="application/json">{_script_json(data)}</script>\n'
    )
    page = (
        f'<!doctype html>\n<html lang="en"><head><meta charset="utf-8"><title>{escape(title)}</title>\n'
        '<meta name="viewport" content="width=device-width, initial-scale=1">\n'
        f"<style>{style}</style></head>\n<body>\n"
        + "\n".join(parts)
        + f'\n<div id="tip" hidden></div>\n{embedded}'
        + f"<script>{read_script(package)}</script>\n</body></html>\n"
    )
    return escape_lines(mask(page))


def read_script(package: str) -> str:
    """Return the script of a package's page."""
    script = asset(_PACKAGE, "base.js")
    if files(package).joinpath("page.js").is_file():
        script += "\n" + asset(package, "page.js")
    return script


def _script_json(data: Any) -> str:
    """Return JSON that cannot close its script element and has no invisible characters."""
    return json.dumps(escape_strings(data), ensure_ascii=False).replace("<", "\\u003c")


def escape_strings(data: Any) -> Any:
    """Return JSON data in which the unprintable characters of all strings are escaped."""
    if isinstance(data, str):
        return escape_lines(data)
    if isinstance(data, dict):
        return {escape_unprintable(str(key)): escape_strings(value) for key, value in data.items()}
    return [escape_strings(item) for item in data] if isinstance(data, list | tuple) else data


def colours() -> str:
    """Return the CSS colour variables, which a stand-alone SVG needs too."""
    return asset(_PACKAGE, "colours.css")


def asset(package: str, name: str) -> str:
    return files(package).joinpath(name).read_text("utf-8")
