"""`dscheck guide` prints every page of the manual, and each topic that is cited exists."""

from __future__ import annotations

import re
import subprocess
import sys

import pytest

from dscheck.checker.catalogue import names
from manual.markdown_examples import parse_blocks
from support.command import dscheck
from support.source_tree import ROOT, list_files

PAGES = list_files(".md", "docs")


def list_topics() -> list[str]:
    return [line.split()[0] for line in dscheck("guide", "topics").stdout.splitlines()]


def test_without_a_topic_it_prints_one_page() -> None:
    done = dscheck("guide")
    assert done.exit_code == 0
    assert done.stdout.startswith("# dscheck on one page\n")
    assert len(done.stdout.split()) < 3_000


def test_each_page_has_a_topic_of_its_own() -> None:
    assert len(list_topics()) == len(PAGES), "two pages have the same file name"


@pytest.mark.parametrize("topic", ["first-model", "First_Model", "docs/tutorial/first-model.md#the-end"])
def test_a_topic_has_several_spellings(topic: str) -> None:
    assert dscheck("guide", topic).stdout.startswith("# A first model")


def test_a_topic_may_be_several_words() -> None:
    assert dscheck("guide", "first", "model").stdout.startswith("# A first model")


@pytest.mark.parametrize("reference", ["liveness#fairness", "docs/models/liveness.md#Fairness"])
def test_a_section_is_printed_alone(reference: str) -> None:
    done = dscheck("guide", reference)
    assert (done.exit_code, done.stderr) == (0, "")
    assert done.stdout.startswith("## Fairness\n")
    assert "## Limits" not in done.stdout


def test_a_section_includes_its_subsections() -> None:
    printed = dscheck("guide", "large-models#random-walks").stdout
    assert "### Walks during a search" in printed
    assert "## Symbolic search" not in printed


def test_a_python_name_is_printed_alone() -> None:
    assert dscheck("guide", "python#dscheck.require").stdout.startswith("#### dscheck.require(condition")


def test_an_unknown_section_gives_the_page_and_a_warning() -> None:
    done = dscheck("guide", "liveness#fairnes")
    assert (done.exit_code, done.stdout) == (0, dscheck("guide", "liveness").stdout)
    assert "Did you mean fairness?" in done.stderr


@pytest.mark.slow
def test_pages_keep_their_examples_and_their_links_become_commands() -> None:
    targets = {"guide": list_topics(), "models": names()}
    for page in PAGES:
        printed = dscheck("guide", page).stdout
        assert printed.startswith("# "), page
        assert all(block.text in printed for block in parse_blocks(page)), page
        assert not re.findall(r"(?m)\]\([\w./-]+\.md|^<!--|^:::|^!\[", printed), page
        for command, name in re.findall(r"\(dscheck (guide|models) (\S+?)\)", printed):
            assert name in targets[command], page


@pytest.mark.slow
def test_the_python_reference_has_signatures_and_docstrings() -> None:
    printed = dscheck("guide", "python").stdout
    assert "dscheck.require(condition" in printed
    assert "One service of an `Application`" in printed
    assert "\nNone\n" not in printed


@pytest.mark.slow
def test_the_python_reference_is_printed_without_the_extras() -> None:
    extras = ["hypothesis", "pytest", "ray", "django", "sqlalchemy"]
    hide = f"import sys; sys.modules.update(dict.fromkeys({extras}))"
    command = [sys.executable, "-c", f"{hide}; from dscheck.cli import main; main()", "guide", "python"]
    done = subprocess.run(command, capture_output=True, encoding="utf-8", check=False)
    assert done.returncode == 0, done.stderr
    assert "dscheck.require(condition" in done.stdout
    assert "dscheck.testing.conforms needs Hypothesis: pip install hypothesis" in done.stdout


@pytest.mark.slow
def test_cited_topics_exist() -> None:
    topics = {*list_topics(), "topics"}
    files = [*list_files(".py", "src"), *list_files(".rs", "engine"), *PAGES, *ROOT.glob("*.md")]
    cited = {
        (file.name, topic)
        for file in files
        for topic in re.findall(r"dscheck guide ([a-z][\w-]*)", file.read_text("utf-8"))
    }
    assert cited
    assert {(file, topic) for file, topic in cited if topic not in topics} == set()
