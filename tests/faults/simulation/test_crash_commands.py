"""What a command and its check see in `dscheck crash`: large folders, the home, names, and limits."""

import os
import shutil
import sys
from contextlib import closing
from itertools import count
from pathlib import Path
from xml.etree import ElementTree

import pytest

from dscheck import DscheckError, Verdict, crash
from dscheck.simulation.crash import checkpoints, faults, machine, runs
from dscheck.simulation.crash.folders import Folder
from support.command import dscheck

pytestmark = pytest.mark.slow
OLD_OR_NEW = "grep -qx -e old -e new a"
SAFE = "echo new > b; sync b; mv b a; sync ."


@pytest.fixture
def folder(tmp_path, monkeypatch, needs_supervisor):
    monkeypatch.chdir(tmp_path)
    Path("home").mkdir()
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    Path("data/d/e").mkdir(parents=True)
    for name in ("a", "d/x", "d/e/y"):
        Path("data", name).write_text("old\n")
    Path("data/link").symlink_to("d")
    return tmp_path / "data"


@pytest.fixture
def overlay(folder, monkeypatch):
    """Makes every folder count as large."""
    monkeypatch.setattr(machine, "_SMALL_ENTRIES", 0)
    with closing(machine.FolderHost(Folder.read(folder), 1)) as host:
        if not host.has_overlay:
            pytest.skip("this system mounts no overlay")


def run(script, check=OLD_OR_NEW, *names, folder="data", **options):
    return crash(
        ["sh", "-ec", script], folder=folder, check=check, faults=names or ["kill"], workers=1, **options
    )


def python(code):
    return f'{sys.executable} -ISc "import os; {code}"'


def list_tree(folder):
    return {str(path.relative_to(folder)): path.is_file() and path.read_text() for path in folder.rglob("*")}


SCRIPTS = {
    "replacement": ("echo new > b; mv b a", OLD_OR_NEW),
    "truncation": ("echo new > d/x", "test -s d/x"),
    "append": ("echo new >> d/e/y; echo saved", 'test -z "$DSCHECK_OUTPUT" || grep -q new d/e/y'),
    "deleted folder": ("rm -r d; mkdir d; : > d/z", "test -e d/x || test -e d/z"),
    "folder for a file": ("rm a; mkdir a; : > a/b", "test ! -d a || test -e a/b"),
    "link for a folder": ("mkdir n; rm -r d; ln -s n d; : > n/x; : > z", "test ! -L d || test -e z"),
    "renamed folder": (
        python("os.rename('d', 'n'); os.mkdir('d'); os.rename('n/e', 'd/e')"),
        "test -e d/e/y",
    ),
    "mapping": (
        python("import mmap; m = mmap.mmap(os.open('a', 2), 0); m[0] = 110; m.flush(); m[1:3] = b'ew'"),
        OLD_OR_NEW,
    ),
    "mode": ("chmod 700 d; chmod 755 d", 'test "$(stat -c %a d)" != 700'),
}


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("case", SCRIPTS)
def test_an_overlay_gives_the_result_of_a_copy(folder, overlay, monkeypatch, case):
    before, results = list_tree(folder), []
    for limit in (0, 100):
        monkeypatch.setattr(machine, "_SMALL_ENTRIES", limit)
        result = run(*SCRIPTS[case], "kill", "power", "disk-full", into=f"kept-{limit}")
        assert result.verdict is Verdict.VIOLATED
        results.append((str(result).replace(f"kept-{limit}", ""), list_tree(result.into)))
    assert results[0] == results[1]
    assert list_tree(folder) == before


def test_an_overlay_is_one_file_system_whose_inodes_stay(overlay):
    same_inode = 'before=$(stat -c %d:%i d/x); echo new >> d/x; test "$before" = "$(stat -c %d:%i d/x)"'
    one_device = "test $(find . -exec stat -c %d {} + | sort -u | wc -l) = 1"
    distinct = 'test -z "$(find . -exec stat -c %i {} + | sort | uniq -d)"'
    script = f"{same_inode} && {one_device} && {distinct}"
    run(script, f"{script} && test -e a", strict=True).check()


@pytest.mark.parametrize("limit", [0, 100])
def test_the_hard_links_of_the_folder_stay(folder, monkeypatch, limit):
    monkeypatch.setattr(machine, "_SMALL_ENTRIES", limit)
    os.link("data/a", "data/d/other")
    assert run("echo new > a", "test -s d/other").verdict is Verdict.VIOLATED
    run("echo new >> a", "cmp a d/other", "kill", "power", strict=True).check()
    run(f"test a -ef d/other; {SAFE}", "grep -qx old d/other", strict=True).check()


def test_a_recovery_can_rename_a_folder_of_an_overlay(overlay):
    recovery = python("os.rename('d', 'n')")
    run(
        ": > b; rm b", f"if test -e b; then {recovery} && test -e n/e/y; fi && test -e a", strict=True
    ).check()


def test_the_files_that_no_program_changes_are_never_read(folder, overlay, monkeypatch):
    with open(folder / "huge", "wb") as file:
        file.truncate(1 << 40)
    read, original = set(), Folder.read_entry
    monkeypatch.setattr(Folder, "read_entry", lambda self, name: read.add(name) or original(self, name))
    run(SAFE, f"{OLD_OR_NEW} && test -s huge", "kill", "power", "disk-full").check()
    assert read == {"a"}


def test_a_large_folder_is_copied_if_there_is_no_overlay(folder, monkeypatch):
    monkeypatch.setattr(machine, "_SMALL_ENTRIES", 0)
    monkeypatch.setattr(Folder, "has_mount_point", lambda self: True)
    run(SAFE).check()
    os.truncate(folder / "d/x", 1 << 30)
    with pytest.raises(DscheckError, match="each check needs a copy of it, because another file system"):
        run(SAFE)


def test_a_change_of_the_real_folder_during_the_test_is_a_doubt(folder, overlay):
    result = run(SAFE, progress=lambda _: (folder / "d/x").write_text("other"))
    assert result.verdict is Verdict.UNDECIDED
    assert "another program has changed d/x" in result.sentence()


@pytest.mark.parametrize(
    "script", ["head -c 3G /dev/zero > b || rm b", "truncate -s 3G b", "fallocate -l 3G b || : > c"]
)
def test_a_command_that_writes_too_much_is_refused(folder, monkeypatch, script):
    monkeypatch.setattr(machine, "MAX_BYTES", 1 << 16)
    with pytest.raises(DscheckError, match="changes more than 64 KiB of files"):
        run(script)


def test_a_command_that_prints_without_end_is_refused(folder, monkeypatch):
    monkeypatch.setattr(runs, "MAX_BYTES", 1 << 16)
    with pytest.raises(DscheckError, match="prints more than 64 KiB"):
        run("yes")


def test_a_large_file_of_an_overlay_counts_when_it_is_opened_for_writing(folder, overlay, monkeypatch):
    monkeypatch.setattr(machine, "MAX_BYTES", 1 << 16)
    Path("data/large").write_bytes(b"." * (1 << 17))
    with pytest.raises(DscheckError, match="counts in full"):
        run("echo new >> large")


def test_the_check_sees_the_private_home_as_it_was_at_the_point(folder):
    Path("home/.toolrc").write_text("old\n")
    Path("home/.gone").touch()
    script = "mkdir ~/.config/tool; echo new >> ~/.toolrc; rm ~/.gone; : > b"
    is_new = "test -d ~/.config/tool && grep -q new ~/.toolrc && test ! -e ~/.gone"
    result = run(script, f"grep -q old a ~/.toolrc && if test -e b; then {is_new}; else test -e ~/.gone; fi")
    assert (result.verdict, [doubt.name for doubt in result.account.doubts]) == (
        Verdict.UNDECIDED,
        ["home-writes"],
    )
    assert result.sentence().endswith(
        "the command writes ~/.toolrc in a private home, which no fault damages"
    )
    assert list_tree(Path("home")) == {".toolrc": "old\n", ".gone": ""}


def test_the_settings_in_the_home_can_be_replaced(folder, monkeypatch):
    Path("home/.toolrc").write_text("old\n")
    monkeypatch.setenv("XDG_CONFIG_HOME", os.path.abspath("home/settings"))
    script = 'sed -i --follow-symlinks s/old/new/ ~/.toolrc; mkdir "$XDG_CONFIG_HOME"; : > b'
    run(
        script,
        "test -e a && { test ! -e b || { grep -q new ~/.toolrc && test -d ~/settings; }; }",
        accept="home-writes",
    ).check()
    assert list_tree(Path("home")) == {".toolrc": "old\n"}


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("place", ["", ".config", ".config/tool", "projects/one/data"])
def test_a_folder_in_the_home_gets_the_writes_to_it(folder, place):
    shutil.copytree(folder, Path("home", place), dirs_exist_ok=True)
    result = run(f'echo new > "$HOME/{place}/b"; mv "$HOME/{place}/b" a', folder=Path("home", place))
    assert result.check().to_json()["operations"][:2] == ["openat b (creates)", "write b"]


def test_the_command_and_the_check_have_one_namespace_of_process_ids(folder):
    identity = "$(hostname; stat -Lc %d:%i /proc/self/ns/pid; readlink /proc/self/ns/pid)"
    is_stale = f'test "$(readlink lock)" = "{identity}" && ! kill -0 "$(readlink owner)"'
    run(
        f'ln -s $$ owner; ln -s "{identity}" lock', f"test -e a && {{ test ! -L lock || {{ {is_stale}; }}; }}"
    ).check()


def test_the_name_of_the_folder_stays_a_program_or_a_word(folder):
    folder.rename("sed")
    crash(
        ["sed", "-i", "s/old/new/", "a"], folder="sed", check="sed q a", faults=["kill"], strict=True
    ).check()
    result = run("echo sed > b; mv b a", "grep -qx -e old -e sed a", folder="sed").check()
    assert result.account.guesses == ()
    assert "if it means the folder, write ./sed" in result.account.assumptions[0]


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("script", ["cd data; : > b", "cp a b; mv b data || :", "rm -f a.tmp data/d/x"])
def test_the_name_of_the_folder_is_a_path_if_it_fails_as_a_word(folder, script):
    result = run(script, "ls data | grep -qx a", strict=True).check()
    assert ("data", str(folder)) in [(guess.name, guess.value) for guess in result.account.guesses]
    assert not any("data" in operation for operation in result.to_json()["operations"])


def test_a_check_that_passes_with_both_readings_of_the_name_is_undecided(folder):
    script = "echo bad > b; rm b"
    assert "may be a word or the folder" in run(script, "test -e a && ! grep -r bad data").sentence()
    assert run(script, "test -e a && ! grep -r bad ./data").verdict is Verdict.VIOLATED
    run(script, "test -e a && ! grep -r 'data' .", strict=True).check()


def interrupt_after(points):
    def progress(counters):
        if counters["points"] >= points:
            raise KeyboardInterrupt

    return progress


def test_ctrl_c_keeps_a_violation(folder):
    result = run(f"mv a b; mv b a; {SAFE}", OLD_OR_NEW, "kill", "disk-full", progress=interrupt_after(1))
    assert result.verdict is Verdict.VIOLATED
    assert "after a kill at operation 1" in result.sentence()


def test_ctrl_c_is_never_a_pass(folder):
    result = run(SAFE, progress=interrupt_after(3), allow_vacuous=True)
    assert result.sentence() == "sh is undecided: it was interrupted"
    assert "allow_vacuous" not in str(run(SAFE, progress=interrupt_after(3)))
    assert "4 points, which would take about" in str(result)
    assert run(SAFE, progress=interrupt_after(7)).verdict is Verdict.UNDECIDED
    with pytest.raises(KeyboardInterrupt):
        run(SAFE, progress=interrupt_after(1), raise_on_interrupt=True)


def run_command(*options, script=SAFE):
    return dscheck("crash", "--folder", "data", "--check", OLD_OR_NEW, *options, "--", "sh", "-ec", script)


def test_a_time_limit_before_the_first_point_is_undecided(folder):
    done = run_command("--time", "0.000001", "--allow-vacuous")
    assert (done.exit_code, done.stdout.splitlines()[0]) == (3, "sh is undecided: the time limit was reached")


def test_junit_has_a_case_for_each_fault(folder):
    for _ in range(2):  # the second run replaces the report
        done = run_command("--junit", "out.xml", script="echo new > b; mv b a")
        assert done.exit_code == 1
    cases = {
        case.get("name"): case.find("failure") is not None for case in ElementTree.parse("out.xml").getroot()
    }
    assert cases == {
        "keeps its files intact": True,
        "kill": False,
        "power": True,
        "disk-full": False,
        "sync-error": False,
    }


def test_each_failure_in_junit_has_its_own_report_and_the_page_has_the_first(folder):
    for _ in range(2):  # the second run replaces the page
        assert run_command("--junit", "out.xml", "--html", "out.html", script="echo new > a").exit_code == 1
    texts = {case.get("name"): case.findtext("failure") for case in ElementTree.parse("out.xml").getroot()}
    assert "-- the command is killed --" in texts["kill"]
    assert "-- the power fails --" in texts["power"]
    assert "-- the command is killed --" in Path("out.html").read_text()


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("fault", ["kill", "power", "disk-full"])
def test_a_checkpoint_continues_without_repeating_a_point(folder, monkeypatch, fault):
    whole, finished, original = run(SAFE, OLD_OR_NEW, fault), [], faults._finish
    monkeypatch.setattr(faults, "_finish", lambda index: finished.append(index) or original(index))
    first = run(SAFE, OLD_OR_NEW, fault, checkpoint="saved", points=1)
    assert first.verdict is Verdict.UNDECIDED
    assert 'to continue, run it again with checkpoint="saved"' in str(first)
    assert run(SAFE, OLD_OR_NEW, fault, checkpoint="saved").check().account == whole.account
    assert len(set(finished)) == len(finished) == whole.account.exercised[0].count


def test_a_later_call_tries_the_versions_of_a_file_from_earlier_points(folder):
    script = "echo one 1<> a; sync d; echo two 1<> a; echo saved"
    check = 'test -z "$DSCHECK_OUTPUT" || ! grep -q one a'
    verdicts = {run(script, check, "power", checkpoint="saved", points=1).verdict for _ in range(8)}
    assert verdicts - {Verdict.UNDECIDED} == {Verdict.VIOLATED}


def test_a_time_limit_is_divided_among_the_faults(folder, monkeypatch):
    monkeypatch.setattr(faults, "monotonic", count(0, 10**6).__next__)  # each point uses up its fault's share
    result = run(SAFE, OLD_OR_NEW, "kill", "power", seconds=10**5, progress=interrupt_after(2))
    assert [fault["tried"] for fault in result.to_json()["faults"]] == [1, 1]
    assert run(SAFE, OLD_OR_NEW, "kill", "power", seconds=10**5).verdict is Verdict.HOLDS


def test_a_checkpoint_hides_no_violation_and_no_doubt(folder):
    script = "echo new > b; mv b a"
    for points in range(1, 5):  # each interrupt may fall between two states of a point
        run(script, OLD_OR_NEW, "power", checkpoint="saved", progress=interrupt_after(points))
    for _ in range(2):
        assert run(script, OLD_OR_NEW, "power", checkpoint="saved").verdict is Verdict.VIOLATED
    for _ in range(2):
        result = run("echo new > b || echo full > ../log", OLD_OR_NEW, "disk-full", checkpoint="other")
        assert "files outside the folder are read-only" in result.sentence()


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize(
    ("file", "part"),
    [
        ("data/d/x", "the folder"),
        ("check.py", "check.py"),
        ("app/rules.py", "rules.py"),
        ("app/repair.py", "repair.py"),
    ],
)
def test_a_checkpoint_of_another_subject_is_refused(folder, file, part):
    Path("app").mkdir()
    Path("check.py").write_text("import os, app.rules\nif os.path.exists('b'): import app.repair\n")
    Path("app/rules.py").write_text("open('a')\n")
    Path("app/repair.py").write_text("open('b')\n")
    check = f"{sys.executable} -S check.py"
    run(SAFE, check, checkpoint="saved")
    with open(file, "a") as changed:
        changed.write("\n")
    with pytest.raises(DscheckError, match=f"{part} has changed since the checkpoint saved"):
        run(SAFE, check, checkpoint="saved")


def test_a_checkpoint_of_another_release_starts_again(folder, monkeypatch):
    def count_tried():
        return run(SAFE, checkpoint="saved", points=1).to_json()["faults"][0]["tried"]

    with monkeypatch.context() as patch:
        patch.setattr(checkpoints, "version", lambda: "0.0.1")
        assert count_tried() == 1
    assert [count_tried(), count_tried()] == [1, 2]


def test_resume_continues_a_crash_test(folder):
    assert run_command("--fault", "kill", "--points", "4", "--checkpoint", "saved").exit_code == 3
    assert dscheck("resume", "saved").exit_code == 0
    assert "inside the tested folder" in run_command("--checkpoint", "data/saved").output
    assert not (folder / "saved").exists()
