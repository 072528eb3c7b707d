"""The rule of Jepsen's causal workload, in which one client at a time calls each register.

    read-init() -> 0, write(1), read() -> 1, write(2), read() -> 2

The calls must take effect in that order. A write that timed out may take effect at any later time, and nil
stands for the initial value 0. If the client records causal positions, each call's `:link` must be `:init`,
or the `:position` of the preceding successful call.
"""

from itertools import pairwise

from dscheck.consistency.groups import list_groups
from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import cite, format_value
from dscheck.consistency.workloads.rules.tally import Tally
from dscheck.histories.formats.jepsen.extra_fields import LINK, POSITION, collect_field
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import NIL


def check(history: History) -> Finding:
    tally, links, positions = Tally(history), collect_field(history, LINK), collect_field(history, POSITION)
    is_tested = has_overlaps = False
    for rows in list_groups(history.key):
        calls = rows[history.outcome[rows] != FAIL]
        is_ok = history.outcome[calls] == OK
        if (is_ok[:-1] & (history.returned[calls[:-1]] > history.invoked[calls[1:]])).any():
            has_overlaps = True
            continue
        is_tested |= _check_values(history, tally, calls.tolist())
        for before, row in pairwise(calls[is_ok].tolist()):
            if row in links and links[row] not in ("init", positions.get(before)):
                sentence = (
                    f"{cite(history, row)} links to position {format_value(links[row])}, but follows "
                    f"{cite(history, before)} at position {format_value(positions.get(before))}"
                )
                tally.report("broken link", sentence, (before, row))
    if has_overlaps:
        return tally.finish("some calls on one key overlap, so they form no causal chain")
    return tally.finish("" if is_tested else "no read followed an acknowledged write")


def _check_values(history: History, tally: Tally, calls: list[int]) -> bool:
    """Report the first wrong read of a register. Return whether a read followed an acknowledged write."""
    value, source, timed_out = 0, None, list[int]()
    is_written = is_tested = False
    for row in calls:
        is_write = history.functions[history.function[row]] == "write"
        if is_write and history.outcome[row] == INFO:
            timed_out.append(int(history.argument[row]))
        elif is_write:
            value, source, is_written = int(history.argument[row]), row, True
        elif history.outcome[row] == OK:
            is_tested |= is_written
            result = 0 if history.result[row] == NIL else int(history.result[row])
            if result == value:
                continue
            if result not in timed_out:
                cause = "the initial value is 0" if source is None else f"it follows {cite(history, source)}"
                witness = [row] if source is None else [source, row]
                tally.report("wrong read", f"{cite(history, row)} is impossible, as {cause}", witness)
                break
            timed_out.remove(result)
            value, source = result, row
    return is_tested
