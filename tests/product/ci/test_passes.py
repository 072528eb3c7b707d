"""An edit runs the tests that depend on it again, and no others."""

import pytest

from product.ci.project import list_passed, run_pytest, write_files
from support import areas, source_tree

FILES = {
    "tests/faults/test_one.py": "def test_one(): assert 'limits.md'",
    "tests/faults/test_two.py": "from test_one import __name__ as name\ndef test_two(): assert name",
    "tests/faults/test_three.py": "def test_three(): assert True",
    "tests/model_checker/test_other.py": "def test_other(): assert True",
}
ALL = ["one", "three", "two"]
ARGUMENTS = "--area=faults --passes=../passes"


@pytest.fixture
def project(tmp_path):
    write_files(tmp_path / "project", FILES)
    return tmp_path / "project"


@pytest.mark.parametrize(
    ("file", "affected"),
    [
        ("src/dscheck/recording/run.py", ALL),
        ("src/dscheck/consistency/verify.py", ALL),
        ("src/dscheck/common/errors.py", ALL),
        ("src/dscheck/testing/plugin.py", ALL),
        ("engine/supervisor/src/lib.rs", ALL),
        ("engine/Cargo.lock", ALL),
        ("of/no/known.area", ALL),
        ("tests/faults/data.json", ALL),
        ("tests/history_checker/builders.py", ALL),
        ("tests/faults/test_one.py", ["one", "two"]),
        ("tests/faults/test_three.py", ["three"]),
        ("docs/limits.md", ["one", "two"]),
        ("docs/index.md", []),
        ("src/dscheck/checker/search/explore.py", []),
        ("tests/model_checker/test_other.py", []),
    ],
)
def test_an_edit_changes_the_digests_of_what_depends_on_it(project, monkeypatch, file, affected):
    for module in (areas, source_tree):
        monkeypatch.setattr(module, "ROOT", project)

    def edit(line):
        write_files(project, {file: f"{FILES.get(file, '')}\n{line}"})
        inputs = areas.Inputs("faults")
        return {name: inputs.compute_digest(f"tests/faults/test_{name}.py") for name in ALL}

    before, after = edit("# 1"), edit("# 2")
    assert [name for name in ALL if before[name] != after[name]] == affected


@pytest.mark.slow
def test_passed_files_are_skipped_until_their_inputs_or_arguments_change(project):
    assert list_passed(run_pytest(project, f"{ARGUMENTS} -k three")) == ["three"]
    assert list_passed(run_pytest(project, ARGUMENTS)) == ALL
    output = run_pytest(project, ARGUMENTS)
    assert list_passed(output) == []
    assert "faults: skipped 3 of 3 files, which have passed with the same inputs" in output
    write_files(project, {"src/dscheck/harness/run.py": ""})
    assert list_passed(run_pytest(project, ARGUMENTS)) == ALL


@pytest.mark.slow
@pytest.mark.parametrize(
    ("failure", "options"),
    [
        ("assert False", ""),
        ("request.addfinalizer(lambda: 1 / 0)", ""),
        ("os._exit(1)", ""),
        pytest.param("assert False", "-n1", marks=pytest.mark.exhaustive),
        pytest.param("os._exit(1)", "-n1", marks=pytest.mark.exhaustive),
    ],
)
def test_a_failure_that_an_earlier_file_caused_recurs_in_the_next_run(project, failure, options):
    cause = "import os\ndef test_cause(): os.environ['LEAKED'] = '1'"
    victim = f"import os\ndef test_victim(request):\n    if 'LEAKED' in os.environ: {failure}"
    write_files(project, {"tests/faults/test_cause.py": cause, "tests/faults/test_victim.py": victim})
    for _ in range(2):
        assert "skipped" not in run_pytest(project, f"{ARGUMENTS} {options}", exit_code=1)


@pytest.mark.slow
def test_the_parts_of_an_area_have_each_file_once_and_keep_their_passes_apart(project):
    write_files(project, {"tests/faults/deep/er/test_deep.py": "def test_deep(): assert True"})
    write_files(project, {"tests/faults/bad/test_bad.py": "def test_bad(): assert False"})
    for in_root, in_deep in ((ALL, ["deep"]), ([], [])):
        assert list_passed(run_pytest(project, f"{ARGUMENTS} --part=.")) == in_root
        assert list_passed(run_pytest(project, f"{ARGUMENTS} --part=deep")) == in_deep
        assert "1 failed in" in run_pytest(project, f"{ARGUMENTS} --part=bad", exit_code=1)


@pytest.mark.slow
def test_an_interrupted_run_resumes_with_the_unfinished_file(project):
    text = "def test_first(): assert True\ndef test_last(): raise KeyboardInterrupt"
    write_files(project, {"tests/faults/test_unfinished.py": text})
    for expected in (["first", *ALL], ["first"]):
        assert list_passed(run_pytest(project, ARGUMENTS, exit_code=2)) == expected


@pytest.mark.slow
@pytest.mark.parametrize("expected_exit_code", [1, 3])
def test_a_test_whose_command_takes_the_interrupt_has_no_result(project, monkeypatch, expected_exit_code):
    monkeypatch.setenv("DSCHECK_STOP_FILE", str(project / "stopping"))
    text = f"""import pathlib, signal
def run_command():
    try:
        pathlib.Path("stopping").touch()
        signal.raise_signal(signal.SIGINT)
    except KeyboardInterrupt:
        return 3
def test_interrupted(): assert run_command() == {expected_exit_code}
"""
    write_files(project, {"tests/faults/test_other_interrupted.py": text})
    output = run_pytest(project, ARGUMENTS, exit_code=2)
    assert list_passed(output) == ["one"]
    assert "failed" not in output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "exit_code"),
    [
        ("def test_needy(): pytest.importorskip('absent')", 1),
        ("pytest.importorskip('absent')", 2),
        ("def test_needy(): pytest.skip('it needs another Python')", 0),
    ],
)
def test_a_skip_for_a_missing_package_is_a_failure(project, text, exit_code):
    write_files(project, {"tests/faults/test_needy.py": f"import pytest\n{text}"})
    output = run_pytest(project, ARGUMENTS, exit_code)
    assert ("Add the package to the extra `test`" in output) == bool(exit_code)
    assert (project / "../passes").exists() == (exit_code == 0)


@pytest.mark.parametrize("file", ["docs/guide.md", "tests/compatibility/inputs/lamp_adapter.sh"])
def test_what_the_platform_tests_read_is_among_their_inputs(file):
    assert areas.may_use("product", file)


@pytest.mark.slow
@pytest.mark.parametrize("options", ["", pytest.param("-n1", marks=pytest.mark.exhaustive)])
def test_an_import_from_an_unrelated_area_makes_that_area_an_input(project, options):
    arguments = f"{ARGUMENTS} {options}"
    text = "def test_user():\n    from model_checker.helper import LIMIT\n    assert LIMIT == 1"
    write_files(project, {"tests/faults/test_user.py": text, "tests/model_checker/helper.py": "LIMIT = 1"})
    assert "faults: imported model_checker.helper" in run_pytest(project, arguments)
    write_files(project, {"src/dscheck/services/log.py": "", "tests/model_checker/test_other.py": ""})
    assert "faults: skipped 4 of 4 files" in run_pytest(project, arguments)
    write_files(project, {"tests/model_checker/helper.py": "LIMIT = 22"})
    assert "1 failed" in run_pytest(project, arguments, exit_code=1)


@pytest.mark.slow
@pytest.mark.parametrize("options", ["", pytest.param("-n1", marks=pytest.mark.exhaustive)])
def test_a_failure_is_named_before_the_run_ends(project, options):
    write_files(project, {"tests/faults/test_first.py": "def test_first(): assert False"})
    progress, _ = run_pytest(project, f"{ARGUMENTS} {options}", exit_code=1).split("100%")
    assert progress.count("faults: tests/faults/test_first.py::test_first failed") == 1


@pytest.mark.slow
def test_a_run_prints_what_exceeds_its_budget(project):
    budgets = "one_test.quick = -1\nareas.faults.quick = -1\nareas.model_checker.quick = inf"
    write_files(project, {"tests/budgets.toml": budgets})
    lines = run_pytest(project, "").splitlines()
    assert [line.split()[:2] for line in lines if line.endswith("OVER BUDGET")] == [["faults", "3"]]
    assert "Tests over this tier's limit of -1 CPU s: 4 (-v lists all)" in lines
