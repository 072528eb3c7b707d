"""`dscheck guide` prints every page of the manual, and each topic that is cited exists."""

from __future__ import annotations

import re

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
    assert len(done.stdout.split()) < 2_750


def test_each_page_has_a_topic_of_its_own() -> None:
    assert len(list_topics()) == len(PAGES), "two pages have the same file name"


@pytest.mark.parametrize("topic", ["first-model", "First_Model", "docs/tutorial/first-model.md#the-end"])
def test_a_topic_has_several_spellings(topic: str) -> None:
    assert dscheck("guide", topic).stdout.startswith("# A first model")


def test_a_topic_may_be_several_words() -> None:
    assert dscheck("guide", "first", "model").stdout.startswith("# A first model")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "topic"),
    [("timeout", "clocks"), ("Deadlocks", "properties"), ("random walk", "large-models")],
)
def test_the_pages_with_a_keyword_or_heading_are_listed(words: str, topic: str) -> None:
    done = dscheck("guide", *words.split())
    assert done.exit_code == 0
    assert topic in re.findall(r"(?m)^dscheck guide (\S+)", done.stdout)


def test_the_only_page_with_all_words_is_printed() -> None:
    assert dscheck("guide", "retry", "drift").stdout == dscheck("guide", "clocks").stdout


@pytest.mark.parametrize(
    ("topic", "advice"),
    [
        ("livenes", "Did you mean liveness?"),
        ("../LICENSE", "no topic"),
        ("", "dscheck guide topics"),
        ("timeout zebra", "no topic"),
    ],
)
def test_an_unknown_topic_gets_advice(topic: str, advice: str) -> None:
    done = dscheck("guide", topic)
    assert (done.exit_code, done.stdout) == (2, "")
    assert advice in done.stderr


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
