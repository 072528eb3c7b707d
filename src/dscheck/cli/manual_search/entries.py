"""What `dscheck guide` searches: sections, Python names, the catalogue's models, and options."""

import ast
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Final, NamedTuple

import click

from dscheck.cli.manual_search.pages import (
    CODE_BLOCK,
    DIRECTIVE,
    LINK,
    MANUAL,
    PACKAGE,
    describe_python_name,
    list_members,
    list_pages,
    name_topic,
    read_page,
    split_sections,
)
from dscheck.cli.manual_search.synonyms import SYNONYMS, TOOLS

_PAGE_WEIGHTS: Final = {
    "design/": 0.5,
    "index.md": 0.5,
    "benchmarks.md": 0.5,
    "findings.md": 0.7,
    "catalogue/": 0.75,
    "comparison.md": 0.8,
    "tutorial/": 0.85,
    "reference/compatibility.md": 0.7,
    "reference/notation.md": 1.0,
    "reference/": 0.85,
}
"""A page has the weight of the first prefix of its path. The others are the guides to tasks, and have 1."""
_GENERATED_WEIGHT: Final = 0.75
"""The weight of models, Python names and options."""
_TRANSLATING_TOPICS: Final = ("from-tla", "from-pluscal", "from-jepsen")
"""The pages whose table rows give a term of another tool, and link to its counterpart."""
_INDEX_KEYWORDS: Final = re.compile(LINK.pattern + r":(?P<keywords>[^[;\n]*)")


class Entry(NamedTuple):
    """A possible result of a search."""

    command: str
    """The command that prints it."""
    page: str
    """The title of its page."""
    title: str
    prose: str
    code: str = ""
    page_keywords: str = ""
    """What its page is about, from index.md and `TOOLS`."""
    synonyms: str = ""
    labels: str = ""
    """The words with which other pages link to it."""
    weight: float = _GENERATED_WEIGHT
    """The factor of its score."""


def list_entries() -> list[Entry]:
    """Return all entries but the options, which take longer to load than all the rest."""
    return [*_list_sections(), *list_models()]


def _list_sections() -> Iterator[Entry]:
    files = list_pages()
    pages = {topic: read_page(file) for topic, file in files.items()}
    labels = _collect_labels(pages)
    keywords = {
        name_topic(link["path"]): link["keywords"] for link in _INDEX_KEYWORDS.finditer(pages["index"])
    }
    for topic, markdown in pages.items():
        path = files[topic].relative_to(MANUAL).as_posix()
        weight = next((weight for start, weight in _PAGE_WEIGHTS.items() if path.startswith(start)), 1.0)
        tools = [words for start, words in TOOLS.items() if path.startswith(start)]
        sections = split_sections(markdown)
        for section in sections:
            reference = f"{topic}#{section.anchor}" if section.anchor else topic
            yield Entry(
                command=f"dscheck guide {reference}",
                page=sections[0].title,
                title=section.title,
                prose=_strip_markup(section.body),
                code="\n".join(CODE_BLOCK.findall(section.body)),
                page_keywords=", ".join([keywords.get(topic, ""), *tools]),
                synonyms=SYNONYMS.get(reference, ""),
                labels=", ".join(labels[reference]),
                weight=weight,
            )
        for directive in DIRECTIVE.finditer(markdown):
            name = directive["name"]
            # The docstrings of the page `python` would take a second, since they import every package.
            text = (
                describe_python_name(directive) if topic == "services" else ", ".join(list_members(directive))
            )
            yield Entry(f"dscheck guide {topic}#{name}", sections[0].title, name, _strip_markup(text))


def _collect_labels(pages: Mapping[str, str]) -> defaultdict[str, list[str]]:
    """Return the labels of the links to each reference. In a table of translations, the whole row counts."""
    labels: defaultdict[str, list[str]] = defaultdict(list)
    for topic, markdown in pages.items():
        for line in markdown.splitlines():
            is_translation = topic in _TRANSLATING_TOPICS and line.startswith("|")
            for link in LINK.finditer(line):
                reference = name_topic(link["path"] or topic) + (link["anchor"] or "")
                label = _strip_markup(line) if is_translation else link["label"]
                if label not in labels[reference]:
                    labels[reference].append(label)
    return labels


def _strip_markup(markdown: str) -> str:
    """Return the prose as one line, without code blocks, directives and the targets of links."""
    text = DIRECTIVE.sub("", CODE_BLOCK.sub("", markdown))
    text = re.sub(r"\[([^][]+)\]\([^()\s]+\)", r"\1", text)
    text = re.sub(r"(?m)^\|[-:|]+$|^\| |^#+ |\*\*", "", text)
    return " ".join(text.replace(" |\n", ";\n").split())


def list_models() -> Iterator[Entry]:
    """Read the docstrings from the source, which is faster than importing the models."""
    for file in sorted(PACKAGE.glob("models/[!_]*/[!_]*.py")):
        module = ast.parse(file.read_bytes())
        title, _, description = (ast.get_docstring(module) or "").partition("\n\n")
        classes = [node for node in module.body if isinstance(node, ast.ClassDef)]
        methods = [node for cls in classes for node in cls.body if isinstance(node, ast.FunctionDef)]
        members: list[ast.ClassDef | ast.FunctionDef] = [*classes, *methods]
        docstrings = [ast.get_docstring(member, clean=False) or "" for member in members]
        yield Entry(
            command=f"dscheck models {file.stem}",
            page="The catalogue",
            title=" ".join(title.split()).removesuffix("."),
            prose=" ".join(" ".join([description, *docstrings]).split()),
            code=" ".join(member.name for member in members),
            labels=file.stem,
        )


def list_options(commands: Iterable[click.Context]) -> Iterator[Entry]:
    """Yield an entry for each option, and only one if several commands have the same help for it."""
    names: defaultdict[tuple[str, str], list[str]] = defaultdict(list)
    for ctx in commands:
        for option in ctx.command.params:
            if record := option.get_help_record(ctx):
                names[record].append(str(ctx.info_name))
    for (flags, text), sharing in names.items():
        yield Entry(f"dscheck {sharing[0]} --help", f"Options of {', '.join(sharing)}", flags, text)
