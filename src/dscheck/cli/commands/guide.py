"""The `guide` command: print a page of the manual."""

from __future__ import annotations

import inspect
import json
import pydoc
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import click

from dscheck.cli.group import main
from dscheck.cli.manual_search import name_topic, search_pages
from dscheck.cli.options.sections import SectionedCommand
from dscheck.cli.output.console import write_stream
from dscheck.common.spelling import resolve_name, suggest

_PACKAGE: Final = Path(__file__).resolve().parents[2]
_MANUAL: Final = _PACKAGE / "docs" if (_PACKAGE / "docs").is_dir() else _PACKAGE.parents[1] / "docs"
"""engine/build_backend.py adds the manual to a wheel. An editable install reads that of its checkout."""
_ONLY_FOR_THE_SITE: Final = re.compile(r"\A---\n.*?\n---\n+|^<!--.*?-->\n+|^!\[.*?\]\(\S+\)\n+", re.S | re.M)


@click.command(cls=SectionedCommand)
@click.argument("words", nargs=-1, metavar="[TOPIC]...")
def guide(words: tuple[str, ...]) -> None:
    """Print a one-page guide to dscheck, or the manual's page on TOPIC. `dscheck guide topics` lists them.

    Other words are searched for in the manual's index and headings. If several pages have them all, those
    are listed.
    """
    topic = " ".join(words) if words else "guide"
    pages = {name_topic(page.as_posix()): page for page in sorted(_MANUAL.rglob("*.md"))}
    name = resolve_name(name_topic(topic), [*pages, "topics"])
    if name is None:
        matches = search_pages(topic, {name: page.read_text("utf-8") for name, page in pages.items()})
        if not matches:
            advice = suggest(topic, [*pages, "topics"], "dscheck guide topics")
            raise click.UsageError(f"there is no topic {topic!r}. {advice}")
        if len(matches) > 1:
            for name, phrase in matches.items():
                write_stream(f"dscheck guide {name:26} {phrase}\n")
            return
        [name] = matches
    if name == "topics":
        for name, page in pages.items():
            title = re.findall(r"(?m)^# (.*)", page.read_text("utf-8"))[0]
            write_stream(f"{name:26} {title}\n")
        return
    text = _ONLY_FOR_THE_SITE.sub("", pages[name].read_text("utf-8"))
    text = re.sub(r"\[([^][]+)\]\(([\w./-]+\.md)?(#[^)]*)?(?<!\()\)", _format_link, text)
    write_stream(re.sub(r"(?m)^::: (\S+)(\n    .*)*", _describe_python_name, text))
    # On the site, docs/generator/ adds the same facts to these two pages, as tables.
    if name == "command-line":
        root = click.get_current_context().find_root()
        for word in main.list_commands(root):
            if command := main.get_command(root, word):
                write_stream(f"\n## dscheck {word}\n\n{click.Context(command, root, word).get_help()}\n")
    elif name == "json":
        for file in sorted(_MANUAL.glob("schemas/*.json")):
            write_stream("\n" + "".join(_list_fields(json.loads(file.read_bytes()), file.name.split(".")[0])))


def _format_link(link: re.Match[str]) -> str:
    if link[2] is None:
        return link[1]
    topic = name_topic(link[2])
    is_model = any(_PACKAGE.glob(f"models/{Path(link[2]).parent.name}/{topic}.py"))
    return f"{link[1]} (dscheck {'models' if is_model else 'guide'} {topic})"


def _describe_python_name(directive: re.Match[str]) -> str:
    """Describe a name, and the methods and properties among the members that the directive lists."""
    value = pydoc.locate(directive[1])
    listed = re.search(r"\bmembers: \[(.*)\]", directive[0])
    members = {name: getattr(value, name, None) for name in (listed[1].split(", ") if listed else ())}
    parts = [_describe_object(f"#### {directive[1]}", value)]
    for name, member in members.items():
        if inspect.isroutine(member) or isinstance(member, property):
            parts.append(_describe_object(f"##### {name}", member))
    return "\n".join(parts)


def _describe_object(heading: str, value: object) -> str:
    signature = inspect.signature(value) if inspect.isroutine(value) else ""
    return f"{heading}{signature}\n\n{inspect.getdoc(value) or 'A constant or type alias.'}\n"


def _list_fields(schema: dict[str, Any], path: str) -> Iterator[str]:
    facts = [str(schema[key]) for key in ("type", "const", "enum", "$ref", "description") if key in schema]
    yield f"{path}: {'; '.join(facts)}\n"
    for part in (*schema.get("allOf", ()), *schema.get("anyOf", ()), *schema.get("oneOf", ())):
        yield from _list_fields(part, path)
    if element := schema.get("items", schema.get("additionalProperties")):
        yield from _list_fields(element, f"{path}[]")
    for name, field in (*schema.get("properties", {}).items(), *schema.get("$defs", {}).items()):
        yield from _list_fields(field, f"{path}.{name}")
