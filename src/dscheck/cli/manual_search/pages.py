"""The pages of the manual: their files, their sections, and their text for a terminal.

>>> [section.anchor for section in split_sections("# Time\\nIntro\\n## Leases, and `tick`\\nText\\n")]
['', 'leases-and-tick']
"""

import inspect
import pydoc
import re
from collections import Counter
from pathlib import Path
from typing import Final, NamedTuple

PACKAGE: Final = Path(__file__).resolve().parents[2]
MANUAL: Final = PACKAGE / "docs" if (PACKAGE / "docs").is_dir() else PACKAGE.parents[1] / "docs"
"""engine/build_backend.py adds the manual to a wheel. An editable install reads that of its checkout."""
CODE_BLOCK: Final = re.compile(r"^ *```.*?^ *```", re.S | re.M)
LINK: Final = re.compile(r"\[(?P<label>[^][]+)\]\((?P<path>[\w./-]+\.md)?(?P<anchor>#[^)]*)?(?<!\()\)")
"""A link within the manual."""
DIRECTIVE: Final = re.compile(r"(?m)^::: (?P<name>\S+)(\n    .*)*")
"""Stands for the signature and docstring of a Python name."""
_ONLY_FOR_THE_SITE: Final = re.compile(r"\A---\n.*?\n---\n+|^<!--.*?-->\n+|^!\[.*?\]\(\S+\)\n+", re.S | re.M)
_HEADING_OR_CODE: Final = re.compile(rf"{CODE_BLOCK.pattern}|^(?P<marks>#+) (?P<title>[^\n]*)", re.S | re.M)
"""Matches code blocks too, so that their comments are not taken for headings."""


class Section(NamedTuple):
    """A heading, and the text up to the next heading of any level."""

    level: int
    title: str
    anchor: str
    """As on the site. It is empty for the title of the page."""
    body: str


def name_topic(path: str) -> str:
    """Return the topic of a page, or of a link to it."""
    return Path(path.partition("#")[0].replace("catalogue/index", "catalogue")).stem


def list_pages() -> dict[str, Path]:
    """Return the file of each topic."""
    return {name_topic(page.as_posix()): page for page in sorted(MANUAL.rglob("*.md"))}


def read_page(page: Path) -> str:
    return _ONLY_FOR_THE_SITE.sub("", page.read_text("utf-8"))


def split_sections(markdown: str) -> list[Section]:
    headings = [match for match in _HEADING_OR_CODE.finditer(markdown) if match["marks"]]
    ends = [*(heading.start() for heading in headings[1:]), len(markdown)]
    sections = []
    uses: Counter[str] = Counter()
    for heading, end in zip(headings, ends, strict=False):
        title = LINK.sub(r"\g<label>", heading["title"])
        slug = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
        anchor = f"{slug}_{uses[slug]}" if uses[slug] else slug
        uses[slug] += 1
        level = len(heading["marks"])
        sections.append(Section(level, title, anchor if level > 1 else "", markdown[heading.end() : end]))
    return sections


def select_section(markdown: str, anchor: str) -> str | None:
    """Return the section with this anchor and its subsections, or the directive of this Python name."""
    selected: list[Section] = []
    for section in split_sections(markdown):
        if selected and section.level <= selected[0].level:
            break
        if selected or section.anchor == anchor:
            selected.append(section)
    if selected:
        return "".join(f"{'#' * one.level} {one.title}{one.body}" for one in selected).rstrip() + "\n"
    return next((match[0] for match in DIRECTIVE.finditer(markdown) if match["name"] == anchor), None)


def format_page(markdown: str) -> str:
    """Replace links by the commands that print their targets, and directives by their docstrings."""
    return DIRECTIVE.sub(describe_python_name, LINK.sub(_format_link, markdown))


def _format_link(link: re.Match[str]) -> str:
    if link["path"] is None:
        return link["label"]
    topic = name_topic(link["path"])
    is_model = any(PACKAGE.glob(f"models/{Path(link['path']).parent.name}/{topic}.py"))
    return f"{link['label']} (dscheck {'models' if is_model else 'guide'} {topic})"


def list_members(directive: re.Match[str]) -> list[str]:
    listed = re.search(r"\bmembers: \[(.*)\]", directive[0])
    return listed[1].split(", ") if listed else []


def describe_python_name(directive: re.Match[str]) -> str:
    """Describe a name, and the methods and properties among the members that the directive lists."""
    try:
        value = pydoc.locate(directive["name"])
    except ImportError as error:  # it needs an optional package
        return f"#### {directive['name']}\n\n{error}\n"
    members = {name: getattr(value, name, None) for name in list_members(directive)}
    parts = [_describe_object(f"#### {directive['name']}", value)]
    for name, member in members.items():
        if inspect.isroutine(member) or isinstance(member, property):
            parts.append(_describe_object(f"##### {name}", member))
    return "\n".join(parts)


def _describe_object(heading: str, value: object) -> str:
    signature = inspect.signature(value) if inspect.isroutine(value) else ""
    return f"{heading}{signature}\n\n{inspect.getdoc(value) or 'A constant or type alias.'}\n"
