"""`Account`: the only source of the verdict "holds", and its text, HTML and JSON forms."""

from __future__ import annotations

import ast
import json
from dataclasses import replace

import pytest

from dscheck import Verdict, explore, prove, verify
from dscheck.common.account import Account, Doubt, Exercise, Guess, Omission
from support.source_tree import list_modules, parse_file

CHECKED = Account(exercised=(Exercise("operation", 3, {"ok": 2, "failed": 1}),))
HARMLESS = Account(left_out=(Omission("column node", 1, "not used", name="unused-column:node"),))
HIDING = Account(
    left_out=(Omission("2 rows", 2, "no key", "add one", may_hide_violation=True, name="no-key"),)
)
UNTESTED = Account(untested=(Doubt("no read succeeded", "record again", name="no-read"),))
ACCEPTED = Account(allow_vacuous=True)


@pytest.mark.parametrize(
    ("account", "holds"),
    [
        (CHECKED, True),
        (CHECKED + HARMLESS, True),
        (CHECKED + HIDING, False),
        (CHECKED + UNTESTED, False),
        (CHECKED + HIDING + UNTESTED + ACCEPTED, True),
        (CHECKED + HIDING + UNTESTED + Account(accepted=("no-key",)), False),
        (CHECKED + HIDING + UNTESTED + Account(accepted=("no-key", "no-read")), True),
        (Account(), False),
        (ACCEPTED, False),
    ],
)
def test_holds_only_if_complete_and_free_of_doubts(account, holds):
    assert account.verdict(complete=True) is (Verdict.HOLDS if holds else Verdict.UNDECIDED)
    assert account.verdict(complete=False) is Verdict.UNDECIDED


def test_lines_list_each_part():
    guesses = (Guess("format", "csv", "--format"), *(Guess(*pair, "--columns") for pair in ("ab", "cd")))
    account = Account(guesses=guesses, assumptions=("no crashes",)) + CHECKED + HIDING
    assert [line.text for line in account.lines()] == [
        "  read as   csv; a=b, c=d (override with format, columns)",
        "  left out  2 rows (no key)",
        "  checked   3 operations: 2 ok, 1 failed",
        "  assumed   no crashes",
        "  doubt     a violation may be hidden in 2 rows (no key); add one",
        '            to accept such a run anyway, use accept=["no-key"]',
    ]


def test_input_text_is_escaped():
    account = Account(guesses=(Guess("key", "<script>\x1b[2J"),))
    assert "&lt;script&gt;\\x1b" in account.to_html()
    assert all(line.text.isprintable() for line in account.lines())


def test_json_round_trip():
    account = Account(guesses=(Guess("a", "b"),), assumptions=("x",)) + CHECKED + HIDING + UNTESTED + ACCEPTED
    assert Account.from_json(json.loads(json.dumps(account.to_json()))) == account


@pytest.mark.parametrize("data", [[], {"untested": 3}, {"untested": [{"why": 1}]}, {"assumptions": [1]}])
def test_malformed_json_is_refused(data):
    with pytest.raises(ValueError, match="the account is malformed"):
        Account.from_json(data)


@pytest.mark.slow
def test_no_other_code_makes_the_verdict_holds():
    """Other code only compares with it. The history checker's results all pass through `Verification`."""
    wrong = []
    for name, path in list_modules().items():
        if name == "dscheck.common.account" or name.startswith("dscheck.consistency."):
            continue
        if "HOLDS" not in path.read_text("utf-8"):
            continue
        allowed = (ast.Compare, ast.MatchValue, ast.Dict)
        compared = {
            inner
            for node in ast.walk(parse_file(path))
            if isinstance(node, allowed)
            for inner in ast.walk(node)
        }
        for node in ast.walk(parse_file(path)):
            if isinstance(node, ast.Attribute) and node.attr == "HOLDS" and node not in compared:
                wrong.append(f"{name}:{node.lineno}")
    assert wrong == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "run",
    [
        lambda: explore("peterson"),
        lambda: prove("peterson", infer=False),
        lambda: verify([(0, "write", 1, None), (0, "read", None, 1)]),
    ],
    ids=["explore", "prove", "verify"],
)
def test_no_result_can_be_constructed_as_holds_against_its_account(run):
    result = run()
    assert result.verdict is Verdict.HOLDS
    assert replace(result, account=result.account + UNTESTED).verdict is Verdict.UNDECIDED


STRICT = Account(strict=True)
IGNORED = Account(left_out=(Omission("column node", 1, "ignored", ignored=True),))


@pytest.mark.parametrize(
    ("account", "holds"),
    [
        (CHECKED + STRICT, True),
        (CHECKED + STRICT + IGNORED, True),
        (CHECKED + STRICT + HARMLESS, False),
        (CHECKED + ACCEPTED + HIDING + STRICT, False),
        (STRICT + CHECKED + UNTESTED + ACCEPTED, False),
    ],
)
def test_strict_accepts_only_ignored_omissions(account, holds):
    assert account.verdict(complete=True) is (Verdict.HOLDS if holds else Verdict.UNDECIDED)
    assert Account.from_json(json.loads(json.dumps(account.to_json()))) == account


def test_strict_names_each_cause_and_the_way_out():
    unused = Account(left_out=(Omission("column node", 1, "not used", "use --ignore node", name="node"),))
    assert [text for _, text in (CHECKED + STRICT + unused).doubt_rows()] == [
        "a strict check leaves nothing out: column node (not used); use --ignore node",
        'to accept such a run anyway, use accept=["node"]',
    ]
    assert (CHECKED + STRICT + unused + HIDING).advice.endswith('accept=["no-key", "node"]')


def test_the_warnings_and_doubts_of_an_old_account_can_be_accepted_by_name():
    stored = {"warnings": ["few writes succeeded"], "untested": [{"reason": "no read", "remedy": ""}]}
    account = CHECKED + Account.from_json(stored)
    assert [str(doubt) for doubt in account.open_doubts] == ["no read", "few writes succeeded"]
    assert not (account + Account(accepted=("stored-doubt", "stored-warning"))).obstacle


@pytest.mark.slow
def test_each_omission_that_can_be_a_doubt_has_a_name():
    unnamed = [
        f"{name}:{node.lineno}"
        for name, path in list_modules().items()
        if "mission(" in path.read_text("utf-8")
        for node in ast.walk(parse_file(path))
        if isinstance(node, ast.Call) and ast.unparse(node.func) in ("Omission", "count_omission")
        if not any(
            word.arg in ("name", None) or ast.unparse(word) == "ignored=True" for word in node.keywords
        )
    ]
    assert unnamed == []


def test_an_accepted_name_without_a_doubt_is_listed():
    account = CHECKED + HIDING + Account(accepted=("no-keys",), declared=("no-key", "other"))
    assert account.verdict(complete=True) is Verdict.HOLDS
    assert dict(account.rows())["unused"] == "the accepted doubt no-keys did not arise"


def test_a_doubt_of_vacuity_is_stored_like_any_other() -> None:
    account = Account(untested=(Doubt.of_vacuity("no read succeeded", "record again", name="no-read"),))
    assert account.doubts[0].is_vacuity
    stored = {"reason": "nothing was tested: no read succeeded", "remedy": "record again", "name": "no-read"}
    assert account.to_json()["untested"] == [stored]
    assert Account.from_json(account.to_json()) == account
