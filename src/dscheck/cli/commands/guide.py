"""The `guide` command: print a page or a section of the manual, or search it."""

import json
import re
from collections.abc import Iterator
from contextlib import closing
from difflib import get_close_matches
from typing import Any, Final

import click

from dscheck.cli.group import main
from dscheck.cli.manual_search.entries import list_entries, list_options
from dscheck.cli.manual_search.index import Hit, Index, has_fts5
from dscheck.cli.manual_search.pages import (
    MANUAL,
    format_page,
    list_pages,
    name_topic,
    read_page,
    select_section,
    split_sections,
)
from dscheck.cli.options.sections import SectionedCommand
from dscheck.cli.output.console import show, write_stream
from dscheck.common.redaction import contains_password
from dscheck.common.spelling import resolve_name, suggest
from dscheck.common.text import Line

_MAX_HITS: Final = 6
_MIN_SIMILARITY: Final = 0.8
"""How similar to a topic a question with an unknown word must be to count as a misspelling of it."""
_FLAG: Final = re.compile(r"(?<![\w-])--?[a-zA-Z]")


class _GuideCommand(SectionedCommand):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Take an unknown option for a word of the question, as in the question `tlc -depth`."""
        if {"--", "-h", "--help"}.isdisjoint(args):
            args = ["--", *args]
        return super().parse_args(ctx, args)


@click.command(cls=_GuideCommand)
@click.argument("words", nargs=-1, metavar="[TOPIC | WORDS]...")
def guide(words: tuple[str, ...]) -> None:
    """Print a one-page guide to dscheck, or the manual's page on TOPIC. `dscheck guide topics` lists them.

    Other WORDS are searched for in the manual and the catalogue, and the best sections are listed. They may
    be a whole question, in the terms of TLA+, Quint, P, Jepsen or a similar tool. If they include a flag, the
    options of all commands are searched too.

    \b
    Examples:
      dscheck guide liveness
      dscheck guide liveness#fairness
      dscheck guide "How do I model lost messages?"
    """
    text = " ".join(words) if words else "guide"
    if contains_password(text):
        raise click.UsageError("the question has a password, which the results would repeat; leave it out")
    topics = [*list_pages(), "topics"]
    # Only a single word may be a path or have an anchor: "Faults. How do I add them?" is a question.
    is_one_word = len(text.split()) == 1
    topic = resolve_name(name_topic(text) if is_one_word else text, topics)
    if topic is None:
        _search(text, topics)
    elif topic == "topics":
        for name, page in list_pages().items():
            write_stream(f"{name:26} {split_sections(read_page(page))[0].title}\n")
    else:
        _print_page(topic, anchor=text.partition("#")[2])


def _search(question: str, topics: list[str]) -> None:
    advice = suggest(question, topics, "dscheck guide topics")
    if not has_fts5():
        raise click.UsageError(
            f"there is no topic {question!r}, and a search needs a Python whose SQLite has FTS5. {advice}"
        )
    entries = list_entries()
    if _FLAG.search(question):
        entries += list_options(_list_commands())
    with closing(Index(entries)) as index:
        hits = index.search(question, _MAX_HITS)
        unknown = index.list_unknown_words(question)
    if unknown and (similar := get_close_matches(question.lower(), topics, n=1, cutoff=_MIN_SIMILARITY)):
        raise click.UsageError(f"there is no topic {question!r}. Did you mean {similar[0]}?")
    if not hits:
        raise click.UsageError(f"there is no topic {question!r}, and no section has these words. {advice}")
    show(_format_hits(hits, unknown))


def _format_hits(hits: list[Hit], unknown_words: list[str]) -> Iterator[Line]:
    for number, (entry, excerpt, _) in enumerate(hits):
        if number:
            yield Line("plain", "")
        title = entry.title if entry.title == entry.page else f"{entry.page} > {entry.title}"
        yield Line("heading", entry.command)
        yield Line("plain", f"  {title}", hanging_indent=2)
        if excerpt:
            yield Line("note", f"  {excerpt}", hanging_indent=2)
    if unknown_words:
        yield Line("plain", "")
        yield Line("note", f"Not found: {', '.join(unknown_words)}")


def _print_page(topic: str, anchor: str) -> None:
    markdown = read_page(list_pages()[topic])
    anchors = [section.anchor for section in split_sections(markdown) if section.anchor]
    if anchor and (selected := select_section(markdown, resolve_name(anchor, anchors) or anchor)):
        write_stream(format_page(selected))
        return
    write_stream(format_page(markdown))
    # On the site, docs/generator/ adds the same facts to these two pages, as tables.
    if topic == "command-line":
        for ctx in _list_commands():
            write_stream(f"\n## dscheck {ctx.info_name}\n\n{ctx.get_help()}\n")
    elif topic == "json":
        for file in sorted(MANUAL.glob("schemas/*.json")):
            write_stream("\n" + "".join(_list_fields(json.loads(file.read_bytes()), file.name.split(".")[0])))
    if anchor:
        warning = f"warning: {topic} has no section {anchor!r}, so this is the whole page."
        show([Line("warning", f"{warning} {suggest(anchor, anchors)}")], err=True)


def _list_commands() -> Iterator[click.Context]:
    root = click.get_current_context().find_root()
    for word in main.list_commands(root):
        if command := main.get_command(root, word):
            yield click.Context(command, root, word)


def _list_fields(schema: dict[str, Any], path: str) -> Iterator[str]:
    facts = [str(schema[key]) for key in ("type", "const", "enum", "$ref", "description") if key in schema]
    yield f"{path}: {'; '.join(facts)}\n"
    for part in (*schema.get("allOf", ()), *schema.get("anyOf", ()), *schema.get("oneOf", ())):
        yield from _list_fields(part, path)
    if element := schema.get("items", schema.get("additionalProperties")):
        yield from _list_fields(element, f"{path}[]")
    for name, field in (*schema.get("properties", {}).items(), *schema.get("$defs", {}).items()):
        yield from _list_fields(field, f"{path}.{name}")
