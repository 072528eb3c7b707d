"""`--strict`, `--accept` and `--allow-vacuous` in every command and Python entry point."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from dscheck import DscheckError, Model, Verdict, action, always, explore, follow, mutate, param, prove, var
from dscheck.cli import main
from dscheck.testing import conforms, linearizable
from support.command import dscheck

MODELS = """
from dscheck import Model, action, always, mutant, param, require, sometimes, var


class Bit(Model):
    value: int = var(0)

    @action
    def flip(self) -> None:
        self.value = 1 - self.value

    @always
    def is_bit(self) -> bool:
        return self.value in (0, 1)

    @sometimes
    def is_set(self) -> bool:
        return self.value == 1


class Idle(Bit):
    @action
    def reset(self) -> None:
        require(self.value > 1)
        self.value = 0


class Broken(Idle):
    def flip(self) -> None:
        self.value += 2


class Declared(Idle):
    accepted_doubts = ("never-enabled:reset",)


class Flagged(Idle):
    strict: bool = param(False)


class Mutated(Bit):
    pass


@mutant(of=Mutated, breaks="is_bit")
class Harmless(Mutated):
    @action
    def reset(self) -> None:
        require(self.value > 1)


class Spare(Bit):
    @always
    def is_number(self) -> bool:
        return isinstance(self.value, int)
"""
ACCEPT = ("--accept", "never-enabled:reset")


@pytest.fixture(autouse=True)
def models(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("bits.py").write_text(MODELS)


class Toggle(Model):
    strict: bool = param(False)
    value: int = var(0)

    @action
    def flip(self) -> None:
        self.value = 1 - self.value


class Checked(Toggle):
    @always
    def is_bit(self) -> bool:
        return self.value in (0, 1)


def test_every_command_that_accepts_doubts_can_be_strict():
    for name in main.list_commands(None):
        flags = {flag for option in main.get_command(None, name).params for flag in option.opts}
        assert ("--strict" in flags) == ("--accept" in flags) == ("--allow-vacuous" in flags), name


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    "command",
    [
        "explore raft",
        "sweep raft",
        "mutate raft",
        "follow raft bits.py",
        "verify .",
        "record sqlite",
        "matrix sqlite",
        "crash --folder . --check true ls",
    ],
)
def test_the_opposite_flags_are_a_usage_error(command):
    for flags in (["--strict", "--allow-vacuous"], ["--allow-vacuous", "--strict"]):
        result = dscheck(*command.split(), *flags)
        assert (result.exit_code, "are opposites" in result.output) == (2, True), result.output


@pytest.mark.slow
@pytest.mark.parametrize(
    "call",
    [
        lambda **both: explore(Checked(), **both),
        lambda **both: mutate(Checked(), **both),
        lambda **both: follow(Checked(), [], **both),
        lambda **both: conforms(Checked, object, **both),
        lambda **both: linearizable(list, **both),
    ],
)
def test_the_opposite_keywords_are_refused(call):
    with pytest.raises(DscheckError, match="strict=True and allow_vacuous=True are opposites"):
        call(strict=True, allow_vacuous=True)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["explicit", "symbolic", "auto"])
def test_explore_is_undecided_until_its_doubt_is_accepted(engine):
    search = ("explore", "bits.py:Idle", "--engine", engine)
    result = dscheck(*search, "--junit", "out.xml")
    assert (result.exit_code, " ".join(ACCEPT) in result.output) == (3, True)
    assert "<error" in Path("out.xml").read_text()
    assert dscheck(*search, "--accept", "never-enabled:flip").exit_code == 3
    assert dscheck(*search, *ACCEPT, "--strict").exit_code == 0
    assert dscheck("explore", "bits.py:Declared", "--engine", engine).exit_code == 0


@pytest.mark.slow
def test_accepting_hides_neither_a_violation_nor_a_limit():
    assert dscheck("explore", "bits.py:Broken", "--allow-vacuous").exit_code == 1
    assert dscheck("explore", "peterson", "--states", 3, "--allow-vacuous").exit_code == 3


@pytest.mark.slow
def test_explore_accepts_a_selection_and_keeps_a_violation():
    assert dscheck("explore", "bits.py:Bit", "--strict", "--property", "is_bit").exit_code == 0
    violated = dscheck("explore", "bits.py:Broken", "--strict", "--property", "is_bit")
    mentions = [line.split()[0] for line in violated.output.splitlines() if "strict" in line]
    assert (violated.exit_code, mentions) == (1, ["repeat"])


@pytest.mark.slow
def test_a_model_keeps_its_parameter():
    own = dscheck("explore", "bits.py:Flagged", "--strict", "--allow-vacuous")
    assert (own.exit_code, "strict True" in own.output) == (0, True)
    assert dscheck("explore", "bits.py:Flagged", "--dscheck-strict", "--allow-vacuous").exit_code == 2
    result = explore(Checked, strict=True)
    assert (result.verdict, result.params) == (Verdict.HOLDS, {"strict": True})
    assert explore(Checked(), strict=True).account.strict
    assert prove(Checked, strict=True).params == {"strict": True}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second", "status"),
    [
        ([], [], 3),
        ([], ACCEPT, 0),
        (ACCEPT, [], 0),
        (["--allow-vacuous"], ["--strict"], 3),
        (["--strict"], ["--allow-vacuous"], 0),
        ([], ["--strict", "--allow-vacuous"], 2),
    ],
)
def test_resume_respects_the_present_flag(first, second, status):
    dscheck("explore", "bits.py:Idle", "--checkpoint", "saved", *first)
    assert dscheck("resume", "saved", *second).exit_code == status


@pytest.mark.exhaustive
def test_sweep_does_not_reuse_a_lenient_result():
    sweep = ("sweep", "bits.py:Idle", "--into", "cache")
    assert dscheck(*sweep, *ACCEPT).exit_code == 0
    assert dscheck(*sweep).exit_code == 3
    assert "reused" in dscheck(*sweep, *ACCEPT).output
    assert dscheck("sweep", "bits.py:Mutated", "--mutants").exit_code != 0


@pytest.mark.slow
def test_prove_leaves_no_property_out():
    assert dscheck("prove", "bits.py:Bit", "--strict").exit_code == 0
    result = dscheck("prove", "two_phase_commit", "--nodes", 2, "--strict")
    assert (result.exit_code, "transaction_commit" in result.output) == (0, True), result.output


@pytest.mark.slow
def test_mutate_has_the_doubts_of_the_original():
    assert dscheck("mutate", "bits.py:Spare").exit_code == 0
    idle = dscheck("mutate", "bits.py:Idle", "--only", "flip")
    assert (idle.exit_code, "never-enabled:reset" in idle.output) == (3, True)
    assert dscheck("mutate", "bits.py:Idle", "--only", "flip", *ACCEPT).exit_code == 0


@pytest.mark.slow
def test_follow_is_undecided_if_a_field_is_not_used():
    Path("plain.jsonl").write_text(json.dumps({"action": "flip", "value": 1}))
    Path("more.jsonl").write_text(json.dumps({"action": "flip", "value": 1, "colour": "red"}))
    assert dscheck("follow", "bits.py:Idle", "plain.jsonl", "--strict").exit_code == 0
    assert dscheck("follow", "bits.py:Idle", "more.jsonl").exit_code == 0
    result = dscheck("follow", "bits.py:Idle", "more.jsonl", "--strict")
    assert result.exit_code == 3
    assert result.output.splitlines()[0].endswith("field colour (not in the model)")
    assert "remedy    write a mapping" in result.output


class Cell:
    value = 0

    def fail(self) -> None:
        self.value = int("none")

    def put(self, number: int) -> None:
        self.value = number

    def get(self) -> int:
        return self.value


@pytest.mark.exhaustive
def test_a_concurrency_test_fails_if_a_method_always_raises():
    size = {"clients": 2, "calls": 2, "schedules": 3}
    linearizable(lambda: Cell(), strict=True, exclude=["fail"], **size)()
    with pytest.raises(DscheckError, match=r'accept=\["always-raised:fail"\]'):
        linearizable(lambda: Cell(), **size)()


@pytest.mark.slow
def test_matrix_is_strict():
    arguments = ["--times", 1, "--json", "out.json"]
    assert dscheck("matrix", "sqlite", "--strict", *arguments).exit_code == 0
    assert json.loads(Path("out.json").read_text())[0]["account"]["strict"]


JEPSEN = """\
{:type :invoke, :f :write, :value 1, :process 0, :node "n1"}
{:type :info, :f :start, :process :nemesis}
{:type :ok, :f :write, :value 1, :process 0, :node "n1"}
{:type :invoke, :f :read, :value nil, :process 1}
{:type :ok, :f :read, :value 1, :process 1}
"""
TABLE = "client,op,value,start,end,host\n1,write,1,1,2,h\n2,read,1,3,4,h\n"


def test_verify_accepts_what_jepsen_always_writes():
    Path("run").mkdir()
    Path("run/history.edn").write_text(JEPSEN)
    Path("run/results.edn").write_text("{:valid? true}")
    result = dscheck("verify", "run", "--strict")
    assert (result.exit_code, "from the nemesis" in result.output) == (0, True), result.output


@pytest.mark.slow
def test_verify_needs_unused_input_to_be_ignored():
    Path("logs").mkdir()
    Path("logs/table.csv").write_text(TABLE)
    Path("logs/notes.txt").write_text("a note")
    assert dscheck("verify", "logs").exit_code == 0
    result = dscheck("verify", "logs", "--strict")
    assert result.exit_code == 3
    assert "list the history's files explicitly" in result.output
    assert "--ignore host" in result.output
    assert dscheck("verify", "logs/table.csv", "--strict", "--ignore", "host").exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize("options", [[], ["--disk", "parts"]])
def test_verify_lists_results_that_it_does_not_use(options):
    rows = ({"f": "write", "argument": 1, "result": 7}, {"f": "read", "result": 1})
    calls = (
        row | {"process": 0, "call": 2 * index, "return": 2 * index + 1} for index, row in enumerate(rows)
    )
    Path("run.jsonl").write_text("".join(f"{json.dumps(call)}\n" for call in calls))
    lenient = dscheck("verify", "run.jsonl", *options)
    strict = dscheck("verify", "run.jsonl", "--strict", *options)
    assert (lenient.exit_code, strict.exit_code) == (0, 3)
    assert "a strict check leaves nothing out: " in strict.output


@pytest.mark.slow
def test_a_violation_in_a_history_has_no_strict_doubts():
    Path("table.csv").write_text(TABLE.replace("read,1", "read,2"))
    result = dscheck("verify", "table.csv", "--strict")
    assert (result.exit_code, "a strict check" in result.output) == (1, False)


@pytest.mark.slow
def test_record_checks_its_history_strictly():
    dscheck("record", "sqlite", "--strict", "--for", 0.2, "--clients", 2, "--into", "run")
    assert json.loads(Path("run/verdict.json").read_text())["account"]["strict"]
