"""Generates list-append histories like those of Elle's generator."""

from __future__ import annotations

import random
from dataclasses import replace

import numpy as np

from benchmarks.verify.registers import build_history
from dscheck.histories.history import APPEND, READ, History, MicroOperations
from dscheck.histories.values import COMPOUND, LIST, NIL, Values


def serializable(
    *,
    transactions: int,
    clients: int = 50,
    keys: int = 10,
    appends: int = 32,
    stale: bool = False,
    seed: int = 1,
) -> History:
    """Generate transactions of one to four reads and appends over `keys` active keys.

    A key is retired after `appends` appends. The history is strictly serializable, except for one stale read
    if `stale` is set.
    """
    rng = random.Random(seed)
    values = Values()
    codes: dict[int, int] = {}
    lengths = [0] * keys
    names = list(range(keys))
    offsets, kind, key, value = [0], [], [], []
    victim = transactions // 2 if stale else -1
    for index in range(transactions):
        for _ in range(rng.randint(1, 4)):
            slot = rng.randrange(keys)
            if rng.random() < 0.5:
                if lengths[slot] == appends:
                    names[slot], lengths[slot] = max(names) + 1, 0
                lengths[slot] += 1
                record = (APPEND, names[slot], lengths[slot])
            else:
                length = lengths[slot]
                if index >= victim >= 0 and length > 1:
                    length, victim = length - 1, -1
                record = (READ, names[slot], _encode_list(values, codes, length))
            kind.append(record[0])
            key.append(record[1])
            value.append(record[2])
        offsets.append(len(kind))
    process = np.array([rng.randrange(clients) for _ in range(transactions)], np.int64)
    began, ended = _choose_intervals(process, clients)
    micro = MicroOperations(np.array(offsets), np.array(kind, np.uint8), np.array(key), np.array(value))
    return replace(
        build_history(process, began, ended, micro),
        values=values,
        begin_stamp=None,
        commit_stamp=None,
        name=f"{transactions} transactions on lists",
        hints={"datatype": "list-append"},
    )


def _encode_list(values: Values, codes: dict[int, int], length: int) -> int:
    """Return the value code of [1, ..., length], which is the same for every key."""
    if length == 0:
        return NIL
    if length not in codes:
        codes[length] = COMPOUND + len(values.kinds)
        values.kinds.append(LIST)
        values.items.extend(range(1, length + 1))
        values.offsets.append(len(values.items))
    return codes[length]


def _choose_intervals(process: np.ndarray, clients: int) -> tuple[np.ndarray, np.ndarray]:
    """Give each transaction an interval around its serial position, without overlaps within a client."""
    transactions = len(process)
    order = np.lexsort((np.arange(transactions), process))
    before = np.full(transactions, -1.0)
    after = np.full(transactions, float(transactions))
    same = process[order][1:] == process[order][:-1]
    middle = (order[1:] + order[:-1]) / 2.0
    before[order[1:][same]] = middle[same]
    after[order[:-1][same]] = middle[same]
    began = np.maximum(before + 0.1, np.arange(transactions) - clients / 2)
    ended = np.minimum(after - 0.1, np.arange(transactions) + clients / 2)
    return began, ended
