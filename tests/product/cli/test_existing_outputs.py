"""An output replaces an existing file only if that is dscheck's own earlier output, or with --force."""

from __future__ import annotations

import gzip
import shutil
from itertools import product
from pathlib import Path

import pytest

from dscheck.cli import main
from dscheck.cli.output.signatures import get_signature, may_be_own_output
from dscheck.histories.reading import formats
from support.command import dscheck
from support.source_tree import ROOT

WRITE = '{"process": 1, "f": "write", "argument": 1, "call": 1, "return": 2}\n'
READ = '{"process": 2, "f": "read", "result": 7, "call": 3, "return": 4}\n'
BROKEN = "explore two_phase_commit --mutant CommitsOnMajority"
DIAGRAMS = ("html", "svg", "mermaid", "dot")
OPTIONS = {
    BROKEN: ("json", "sarif", "junit", *DIAGRAMS),
    "graph two_phase_commit --nodes 1": ("svg", "dot", "graphml"),
    "prove two_phase_commit --nodes 1": ("json", "html", "certificate"),
    "mutate single_copy_register --only on_put_done --workers 1": ("json", "html"),
    "sweep two_phase_commit --nodes 1 --jobs 1": ("json",),
    "matrix sqlite --times 1 --isolation deferred": ("json", "html"),
    "replay saved.json": DIAGRAMS,
    "follow two_phase_commit saved.json": ("json", "html", "junit", "itf"),
    "verify client1.jsonl": ("json", "html"),
    "stats client1.jsonl": ("json", "html"),
}
USER_FILES = {
    "history": READ.encode(),
    "compressed": gzip.compress(READ.encode()),
    "after blank lines": b"\n" * (2 << 20) + READ.encode(),
    "recorded": b'{"dscheck": 1, "clock": "a"}\n' + READ.encode(),
    "jepsen": b"{:index 0, :type :invoke, :f :read, :value nil, :process 0}\n",
    "json": b'[\n {"process": 0, "type": "invoke", "f": "read"}\n]\n',
    "table": b"client,op,value\n1,read,2\n",
    "database": b"SQLite format 3\0" + bytes(100),
    "checkpoint": b'{\n  "schema": "dscheck.checkpoint/1"\n}',
    "page": b'<!doctype html>\n<html lang="en"><head><title>Mine</title><style>p {}</style>',
    "picture": b'<svg xmlns="http://www.w3.org/2000/svg"><g/></svg>',
    "diagram": b"sequenceDiagram\n    participant Alice\n",
    "graph": b"digraph states {\n  a -> b\n}\n",
}
MODEL = """\
from dscheck import Model, action, always, param, var

class Mine(Model):
    force: int = param(2, "newtons")
    x: int = var(0)

    @action
    def push(self):
        self.x = self.force

    @always
    def small(self):
        return self.x < 3
"""
ENQUEUE = "# @object atomic-queue\n[1] call add(%d)\n[1] return\n"
SOURCES = {
    **dict.fromkeys(("limo", "polylin"), ENQUEUE),
    **dict.fromkeys(("dbcop", "plume"), "w(1,%d,0,0)\nr(2,0,0,0)\n"),
    "awdit": "w 1 %d\n-----\nr 2 5\n=====\nw 2 5\n",
    "timekiller": '[{"tid": 0, "sid": 0, "sts": {"p": 1, "l": 0}, "cts": {"p": 2, "l": 0}, '
    '"ops": [{"t": "w", "k": 1, "v": %d}]}]',
}


@pytest.fixture(autouse=True)
def clients(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("client1.jsonl").write_text(WRITE, "utf-8")
    Path("client2.jsonl").write_text(READ, "utf-8")


def run(command: str):
    return dscheck(*command.split())


def assert_refused(command: str) -> None:
    before = {path: path.read_bytes() for path in Path().iterdir()}
    result = run(command)
    assert result.exit_code == 2, result.output
    assert "--force" in result.stderr
    assert {path: path.read_bytes() for path in Path().iterdir()} == before


def slow_except(cases, *quick):
    return [pytest.param(case, marks=[] if case in quick else [pytest.mark.slow]) for case in cases]


def backups() -> list[bytes]:
    return [path.read_bytes() for path in sorted(Path().glob(".*.bak"))]


@pytest.mark.slow
@pytest.mark.sampled(ci=14)
@pytest.mark.parametrize(
    "command", slow_except(OPTIONS, BROKEN, "verify client1.jsonl", "stats client1.jsonl")
)
def test_each_option_refuses_a_history_and_replaces_its_own_output(command: str) -> None:
    if "saved.json" in command:
        run(f"{BROKEN} --json saved.json")
    names = OPTIONS[command]
    for name in names:
        assert_refused(f"{command} --{name} client2.jsonl")
        shutil.copy("client2.jsonl", name)
    full_command = " ".join([command, *(f"--{name} {name}" for name in names)])
    forced = run(f"{full_command} --force")
    assert forced.exit_code in (0, 1, 3), forced.output
    for name in names:
        assert Path(name).read_text("utf-8") != READ
        Path(name).write_bytes(Path(name).read_bytes() + b"<stale>")
    assert run(full_command).exit_code == forced.exit_code
    assert not any(Path(name).read_bytes().endswith(b"<stale>") for name in names)
    assert backups() == []


@pytest.mark.slow
@pytest.mark.sampled(ci=15)
@pytest.mark.parametrize("kind", slow_except(USER_FILES, "history"))
def test_user_files_are_refused(kind: str) -> None:
    Path("mine").write_bytes(USER_FILES[kind])
    Path("link").symlink_to("mine")
    for name in OPTIONS[BROKEN]:
        assert_refused(f"{BROKEN} --{name} mine")
    assert_refused("verify --json link client1.jsonl")
    for format in formats():
        if format.writes:
            assert_refused(f"convert client1.jsonl link --to {format.name}")


@pytest.mark.slow
def test_a_model_keeps_its_parameter_named_force() -> None:
    Path("mine.py").write_text(MODEL, "utf-8")
    command = "explore ./mine.py --force 3 --json client2.jsonl"
    assert "use --dscheck-force to replace it" in run(command).stderr
    assert Path("client2.jsonl").read_text("utf-8") == READ
    assert run(f"{command} --dscheck-force").exit_code == 1
    assert '"force": 3' in Path("client2.jsonl").read_text("utf-8")


@pytest.mark.slow
def test_a_forgotten_target_is_refused() -> None:
    assert_refused("convert client1.jsonl client2.jsonl --to jsonl")
    assert run("convert client1.jsonl client2.jsonl --force").exit_code == 0
    assert '"write"' in Path("client2.jsonl").read_text("utf-8")
    assert backups() == []


@pytest.mark.slow
def test_output_of_another_kind_is_not_replaced() -> None:
    run("convert client1.jsonl converted.jsonl")
    assert_refused("verify --json converted.jsonl client2.jsonl")
    run(f"{BROKEN} --json saved.json")
    assert_refused("verify --html saved.json client2.jsonl")


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    "command",
    [
        "follow two_phase_commit client1.jsonl",
        "mutate two_phase_commit",
        "prove two_phase_commit",
        "sweep two_phase_commit",
        "matrix sqlite",
        "verify client1.jsonl",
        "stats client1.jsonl",
    ],
)
def test_a_saved_counterexample_is_replaced_only_by_explore(command: str) -> None:
    run(f"{BROKEN} --json saved.json")
    assert_refused(f"{command} --json saved.json")
    assert "saved.json exists and is --json output of dscheck explore, not of" in (
        run(f"{command} --json saved.json").stderr
    )


@pytest.mark.exhaustive
def test_an_output_is_replaced_only_by_one_of_the_same_schema() -> None:
    """All traces have one schema of page and diagram, and all JUnit reports have one schema."""
    run(f"{BROKEN} --json saved.json")
    files = {(command.split()[0], name): command for command, names in OPTIONS.items() for name in names}
    for (writer, name), command in files.items():
        run(f"{command} --{name} {writer}.{name}")
    tracers = {"explore", "follow", "prove", "replay"}
    for (writer, written), (command, name) in product(files, files):
        draws_traces = command in tracers or (command, name) == ("mutate", "html")
        is_shared = name == "junit" or (name != "json" and writer in tracers and draws_traces)
        expected = written == name and (writer == command or is_shared)
        assert may_be_own_output(Path(f"{writer}.{written}"), name, command) == expected, (writer, command)


@pytest.mark.parametrize(
    ("stored", "command"), [("result-*", "explore"), ("proof", "prove"), ("verification", "verify")]
)
def test_outputs_of_earlier_releases_are_recognised(stored: str, command: str) -> None:
    files = list((ROOT / "tests/compatibility/releases").glob(f"*/files/{stored}.json"))
    assert len(files) >= 2
    assert [file for file in files if not may_be_own_output(file, "json", command)] == []


@pytest.mark.slow
def test_verify_does_not_replace_the_page_of_a_simulation() -> None:
    shutil.copy(ROOT / "tests/compatibility/releases/ec7474ab/files/simulated/page.html", "page.html")
    assert may_be_own_output(Path("page.html"), "html", "simulate")
    assert_refused("verify client1.jsonl --html page.html")


def test_every_output_option_has_a_signature() -> None:
    outputs = [
        (param.name.removeprefix("output_"), command)
        for command in main.list_commands(None)
        for param in main.get_command(None, command).params
        if param.name.startswith("output_") and param.name != "output_force"
    ]
    assert len(outputs) > 30
    assert [output for output in outputs if get_signature(*output) is None] == []


@pytest.mark.slow
@pytest.mark.parametrize("command", ["verify client1.jsonl --json", "convert client1.jsonl"])
def test_force_does_not_replace_an_input(command: str) -> None:
    assert run(f"{command} client1.jsonl --force").exit_code == 2
    assert Path("client1.jsonl").read_text("utf-8") == WRITE


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", ["verify client1.jsonl --allow-vacuous --json", "convert --to csv client1.jsonl"]
)
def test_an_empty_file_is_replaced(command: str) -> None:
    Path("empty").touch()
    assert run(f"{command} empty").exit_code == 0
    assert Path("empty").read_bytes()
    assert backups() == []


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    "name", slow_except([format.name for format in formats() if format.writes], "jsonl", "csv")
)
def test_converting_again_keeps_each_old_content_once(name: str) -> None:
    source = SOURCES.get(name, WRITE.replace('"argument": 1', '"argument": %d'))
    written, warned = [], []
    for value in (1, 1, 2, 1, 2, 3):
        Path("source").write_text(source % value, "utf-8")
        result = run(f"convert source target --to {name} --lossy")
        assert result.exit_code == 0, result.output
        written.append(Path("target").read_bytes())
        warned.append(".bak" in result.stderr)
    assert warned == [False, False, True, True, True, True]
    assert backups() == [written[0], written[2]]


@pytest.mark.slow
def test_backup_is_beside_the_link_target_and_keeps_its_mode() -> None:
    real = Path("x" * 250)
    Path("link.csv").symlink_to(real)
    run("convert client1.jsonl link.csv")
    real.chmod(0o640)
    assert run("convert client2.jsonl link.csv").exit_code == 0
    (backup,) = Path().glob(".xxx*.bak")
    assert backup.stat().st_mode & 0o777 == 0o640
    assert Path("link.csv").is_symlink()


def test_the_target_stays_if_the_backup_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail_with_full_disk(*_: object) -> None:
        raise OSError(28, "No space left on device")

    run("convert client1.jsonl out.csv")
    before = Path("out.csv").read_bytes()
    monkeypatch.setattr(shutil, "copy2", fail_with_full_disk)
    assert "No space left" in run("convert client2.jsonl out.csv").stderr
    assert Path("out.csv").read_bytes() == before
    assert backups() == []


@pytest.mark.slow
def test_verify_replaces_its_own_page_whatever_the_history_is_called() -> None:
    shutil.copy("client1.jsonl", "run 1 of redis.jsonl")
    first, second = (dscheck("verify", "run 1 of redis.jsonl", "--html", "page.html") for _ in range(2))
    assert first.exit_code == second.exit_code != 2
