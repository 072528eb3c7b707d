"""A log whose outcomes, results or conditions may have been misread gets no verdict."""

import pytest

from dscheck import Op, verify
from dscheck.cli.commands.verify import verify as command
from support.command import CliRunner


def check(*calls, **options):
    """Verify calls that follow each other, each given as (function, argument, result, outcome)."""

    def translate(record):
        at = record["at"]
        function, argument, result, outcome = (*calls[at], "ok")[:4]
        return Op(function, argument, result, key="k", outcome=outcome, invoked=2 * at, returned=2 * at + 1)

    return verify([{"at": at} for at in range(len(calls))], mapping=translate, **options)


def test_a_log_does_not_hold_if_all_its_reads_are_unknown():
    writes = [("put", {"value": value, "if_absent": True}, value == "a") for value in "ab"]
    reads = [("get", None, None, "unknown")] * 5
    assert check(*writes, model="versioned-kv").exit_code == 0
    assert "may have been misread" in check(*writes, *reads, model="versioned-kv").sentence()


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("last", "exit_code"), [(0, 0), (1, 3)])
def test_the_results_0_and_1_of_a_set_must_hold_as_changes(last, exit_code):
    calls = [("add", "a", 1), ("remove", "a", 1), ("add", "b", 1), ("add", "b", 0), ("add", "a", 1)]
    assert (
        check(*calls, ("add", "a", last), ("remove", "a", 1), ("contains", "a", False)).exit_code == exit_code
    )


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("first", "exit_code"), [(0, 3), ("v", 1)])
def test_a_cas_that_never_expects_a_written_value_was_misread(first, exit_code):
    swaps = [("cas", (old, f"v{old}"), True) for old in (first, 1, 2, 3, 4)]
    assert check(("write", "v", None), *swaps, ("read", None, "v4")).exit_code == exit_code


@pytest.mark.sampled(4)
@pytest.mark.parametrize("name", ["setnx", "put_if_absent"])
@pytest.mark.parametrize("reply", [0, 1])
def test_a_mapping_may_name_a_write_that_needs_an_absent_key(name, reply):
    assert check(("set", "a", None), (name, "b", reply), ("get", None, "ab"[reply])).exit_code == reply


@pytest.mark.slow
def test_an_undecided_table_ends_with_the_command_for_a_draft(tmp_path):
    table = tmp_path / "log.csv"
    table.write_text("client,op,value,status,start,end\na,write,1,timeout,1,2\nb,read,,timeout,3,4\n")
    assert "--draft-mapping" in CliRunner().invoke(command, [str(table)]).output.splitlines()[-1]


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("read", "exit_code"), [("a", 3), ("b", 3), ("c", 1)])
def test_a_write_that_returns_0_may_have_failed(read, exit_code):
    assert check(("write", "a", 1), ("write", "b", 0), ("read", None, read)).exit_code == exit_code


@pytest.mark.slow
@pytest.mark.parametrize(("write", "read"), [("push", "pop"), ("enqueue", "dequeue"), ("put", "get")])
@pytest.mark.parametrize(("nothing", "count", "exit_code"), [("void", 1, 3), (99, 2, 3), (99, 1, 1)])
def test_an_unwritten_result_may_mean_that_nothing_was_found(write, read, nothing, count, exit_code):
    calls = [*[(read, None, nothing)] * count, (write, 1, None), (read, None, 1)]
    assert check(*calls).exit_code == exit_code
    assert check(*calls, outcomes=f"{nothing}=absent").exit_code == 0


@pytest.mark.slow
def test_a_violation_beside_a_placeholder_is_not_blamed_on_it():
    result = check(("pop", None, "void"), ("push", 1, None), ("pop", None, 1), ("pop", None, 1))
    assert result.exit_code == 1
    assert "void" not in str(result)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("expected", "exit_code"), [((1, 2, 3, 4), 3), ((3, 6, 9, 6), 1)])
def test_a_cas_may_expect_the_cells_of_an_unused_version(expected, exit_code):
    calls = [("put", 3, None, 1), ("get", None, 3, 1)]
    for gen, old in enumerate(expected, 2):
        calls += [("cas", (old, 3 * gen), True, gen), ("get", None, 3 * gen, gen)]

    def translate(record):
        at = record["at"]
        return Op(*calls[at][:3], key="k", invoked=2 * at, returned=2 * at + 1)

    records = [{"at": at, "gen": call[3]} for at, call in enumerate(calls)]
    assert verify(records, mapping=translate).exit_code == exit_code


def test_a_cas_with_a_version_selects_the_versioned_store():
    calls = [("put", "a", {"version": 1}), ("cas", {"value": "b", "if_version": 1}, True), ("get", None, "b")]
    assert check(*calls).exit_code == 0


@pytest.mark.slow
def test_a_clear_violation_in_a_table_gets_no_advice_to_draft_a_mapping(tmp_path):
    table = tmp_path / "log.csv"
    table.write_text("client,op,value,start,end\na,write,1,1,2\na,write,2,3,4\nb,read,1,5,6\n")
    run = CliRunner().invoke(command, [str(table)])
    assert run.exit_code == 1
    assert "--draft-mapping" not in run.output
    table.write_text("client,op,value,start,end\na,write,1,1,2\nb,read,empty,3,4\n")
    assert "--draft-mapping" in CliRunner().invoke(command, [str(table)]).output.splitlines()[-1]
