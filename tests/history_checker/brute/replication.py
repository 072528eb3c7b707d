"""The levels of replicated sets and counters, by their definitions. Histories have one key."""

from __future__ import annotations

from itertools import product


def precedes(first, second) -> bool:
    return first.outcome == "ok" and first.returned < second.invoked


def list_adds(operations):
    return [one for one in operations if one.function == "add"]


def list_reads(operations):
    return [one for one in operations if one.function == "read" and one.outcome == "ok"]


def list_final_reads(operations):
    adds = [add for add in list_adds(operations) if add.outcome != "fail"]
    return [
        read
        for read in list_reads(operations)
        if not any(other.process == read.process and other.invoked > read.invoked for other in operations)
        and all(precedes(add, read) if add.outcome == "ok" else add.invoked < read.invoked for add in adds)
    ]


def has_all_known(operations, read) -> bool:
    return all(
        add.argument in read.result
        for add in list_adds(operations)
        if precedes(add, read)
        or any(
            add.argument in other.result and add.invoked < other.returned and precedes(other, read)
            for other in list_reads(operations)
        )
    )


def is_convergent_counter(operations) -> bool:
    choices = [
        {"ok": [add.argument], "fail": [0], "info": [0, add.argument]}[add.outcome]
        for add in list_adds(operations)
    ]
    return all(read.result in map(sum, product(*choices)) for read in list_final_reads(operations))


def is_convergent_set(operations) -> bool:
    possible = {add.argument for add in list_adds(operations) if add.outcome != "fail"}
    return all(
        has_all_known(operations, read) and set(read.result) <= possible
        for read in list_final_reads(operations)
    )


def is_lossless(operations) -> bool:
    """Whether every read that lacks a known element is followed by another read."""
    reads = list_reads(operations)
    return all(has_all_known(operations, r) or any(o.invoked > r.invoked for o in reads) for r in reads)


def is_prefix_closed(operations) -> bool:
    adds = list_adds(operations)
    return not any(
        precedes(earlier, later) and later.argument in read.result and earlier.argument not in read.result
        for earlier, later, read in product(adds, adds, list_reads(operations))
    )
