"""Every example in README and docs runs, and prints what the document says it prints.

* python blocks are executed, in order, in one namespace per document; one whose first line is `# name.py` is
  saved under that name as well, so that later commands find it.
* console blocks: each `$ dscheck ...` and `$ pytest ...` is run in the document's own folder, and its output
  compared; `...` stands for anything, measured numbers (times, memory, rates) may differ.  `$ echo $?` shows
  the exit code.
  Other commands (installing, building) are .ci/run's business.
* a block with a file's name behind its language is saved under that name; a diff changes the file instead.
* other blocks are for the eye.
"""

from __future__ import annotations

import re
from contextlib import chdir
from difflib import ndiff
from pathlib import Path

import pytest

from command import dscheck
from documents import Session, agrees, blocks, changed, commands, importing_from, normal
from dscheck import __all__ as public
from dscheck.checker.catalogue import model_class, names
from house import ROOT, files

DOCUMENTS = [ROOT / "README.md", *files(".md", "docs")]
SLOW = {
    *("continuous-integration", "shared-code", "engine", "long-searches", "lemmas", "large-models"),
    *("record", "record-your-own", "beside-elle", "symbolic", "command-line", "keep-it-fixed", "traces"),
}


def case(document: Path):
    marks = [pytest.mark.slow] if document.stem in SLOW else []
    return pytest.param(document, id=str(document.relative_to(ROOT)), marks=marks)


@pytest.mark.parametrize("document", [case(document) for document in DOCUMENTS])
def test_examples_are_true(document: Path, tmp_path: Path) -> None:
    with importing_from(tmp_path):
        session = Session(document, tmp_path)
        for block in blocks(document):
            session.save(block)
            if block.language == "python":
                session.python(block)
            elif block.language == "console":
                for command in commands(block):
                    if command.line.startswith(("dscheck ", "pytest ", "echo $?")):
                        where = f"{document.relative_to(ROOT)}:{block.line}: {command.line}"
                        compare(command.output, session.type(command), where)


def compare(shown: str, printed: str, where: str) -> None:
    difference = "\n".join(ndiff(normal(shown).split("\n"), normal(printed).split("\n")))
    assert agrees(shown, printed), f"{where}\n{difference}"


def test_wildcards_and_measurements() -> None:
    shown = "holds   1,568 states, ... 0.31 s\n...\n12 MB\n"
    assert agrees(shown, "holds 1,568 states, depth 9, 1.2 ms\nmany\nlines\n 900 kB")
    assert not agrees(shown, "holds 1,569 states, depth 9, 1.2 ms\nmany\nlines\n900 kB")


def test_a_diff_changes_what_it_shows() -> None:
    diff = " one\n-two\n+2\n\n@@\n four\n+five\n"
    assert changed("one\ntwo\n\nthree\nfour\n", diff) == "one\n2\n\nthree\nfour\nfive\n"
    with pytest.raises(AssertionError, match="there are 0 of"):
        changed("one\n", diff)


def test_readme_shows_what_matters() -> None:
    """A counterexample as a picture, a broken history, a model of the reader's own, and all that is short."""
    text = (ROOT / "README.md").read_text("utf-8")
    found = list(blocks(ROOT / "README.md"))
    typed = [c.line for block in found if block.language == "console" for c in commands(block)]
    assert "](docs/assets/" in text
    assert any(line.startswith("dscheck verify") for line in typed)
    assert any("@action" in block.text for block in found if block.language == "python")
    assert len(text.splitlines()) <= 150


@pytest.mark.slow
@pytest.mark.parametrize("picture", files(".svg", "docs"), ids=lambda path: path.stem)
def test_pictures_are_what_comes_out(picture: Path, tmp_path: Path) -> None:
    """A document says with which command each is drawn."""
    said = "\n".join(path.read_text("utf-8") for path in DOCUMENTS)
    command = re.search(rf"dscheck (explore .*) --svg {picture.name}\b", said)
    assert command, f"no document says how {picture.name} is drawn"
    dscheck(*command[1].split(), "--svg", tmp_path / picture.name)
    assert (tmp_path / picture.name).read_text("utf-8") == picture.read_text("utf-8"), command[0]


@pytest.mark.parametrize("name", ["README.md", "CONTRIBUTING.md"])
def test_links_lead_somewhere(name: str) -> None:
    """MkDocs looks at those of the site."""
    links = re.findall(r"\]\((?!https?:)([\w./-]+)", (ROOT / name).read_text("utf-8"))
    assert [link for link in links if not (ROOT / link).exists()] == []


@pytest.mark.slow
def test_glossary_shows_what_it_explains(tmp_path: Path) -> None:
    """Each command comes to a verdict: "violated" for wrong variants, and for histories at all levels."""
    glossary = ROOT / "docs" / "glossary.md"
    session = Session(glossary, tmp_path)
    for block in blocks(glossary):
        session.save(block)
    typed = re.findall(r"`dscheck (\w+ [^`]+)`", glossary.read_text("utf-8"))
    is_violated = {line: bool(re.search(r"--mutant|^verify \w+\.jsonl$", line)) for line in typed}
    with chdir(tmp_path):
        assert {line: dscheck(*line.split()).exit_code for line in typed} == is_violated


def test_reference_has_every_public_name() -> None:
    """The site takes their texts from docstrings; the page says in which order."""
    text = (ROOT / "docs/reference/python.md").read_text("utf-8")
    assert sorted(re.findall(r"^::: dscheck\.(\w+)$", text, re.MULTILINE)) == sorted(public)


NAMED = re.compile(r"`dscheck explore ([a-z_]+) --mutant (\w+)`")


def test_mutants_that_are_named_exist() -> None:
    """What stands in a table is not run here; the catalogue's tests catch each mutant."""
    named = {found for path in DOCUMENTS for found in NAMED.findall(path.read_text("utf-8"))}
    assert len(named) > 40
    known = {(name, mutant.__name__) for name in names() for mutant in model_class(name).mutants}
    assert named <= known


def test_each_fallacy_does_harm_only_where_it_is_false() -> None:
    text = (ROOT / "docs" / "from-articles.md").read_text("utf-8")
    rows = re.findall(r"`dscheck (explore .*)` \| `(--.*)` \|", text)
    assert len(rows) == 8
    for command, believed in rows:
        assert dscheck(*command.split()).exit_code == 1, command
        assert dscheck(*command.split(), *believed.split()).exit_code == 0, command
