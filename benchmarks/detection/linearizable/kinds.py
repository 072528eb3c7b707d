"""The kinds of shared objects: their state, their methods, and the races that a missing lock allows.

In the code, `$name` is an attribute whose real name is random, and KEY is the type of keys.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True)
class Method:
    """A method whose body must be atomic."""

    names: str
    """Its possible names, of which the first identifies it."""
    parameters: str
    first: str
    second: str = ""
    """The rest of the body, which relies on what the first part read or wrote."""
    race: str = ""
    """The other methods of a program that fails if another call comes between the two parts."""

    @property
    def name(self) -> str:
        return self.names.split()[0]


@dataclass(frozen=True)
class Kind:
    names: str
    state: str
    methods: tuple[Method, ...]


KINDS: Final = {
    "cache": Kind(
        "Cache Store Sessions",
        "$data = {}",
        (
            Method("set put save", "key: KEY, value: int", "$data[key] = value"),
            Method("pop evict discard", "key: KEY", "return $data.pop(key, None)"),
            Method(
                "get find lookup",
                "key: KEY",
                "found = key in $data",
                "return $data[key] if found else None",
                "set pop",
            ),
            Method(
                "add claim put_new",
                "key: KEY, value: int",
                "is_new = key not in $data",
                "if is_new:\n    $data[key] = value\nreturn is_new",
                "add",
            ),
            Method(
                "replace update refresh",
                "key: KEY, value: int",
                "found = key in $data",
                "if found:\n    $data[key] = value\nreturn found",
                "replace set pop has",
            ),
            Method(
                "items dump entries",
                "",
                "keys = sorted($data)",
                "return [(key, $data[key]) for key in keys]",
                "set pop",
            ),
            Method("has contains knows", "key: KEY", "return key in $data"),
            Method("size entry_count", "", "return len($data)"),
            Method("clear wipe", "", "$data.clear()"),
            Method("values contents", "", "return sorted($data.values())"),
        ),
    ),
    "queue": Kind(
        "Buffer Mailbox Backlog",
        "$data = collections.deque()",
        (
            Method(
                "offer submit enqueue",
                "item: int",
                "has_room = len($data) < 2",
                "if has_room:\n    $data.append(item)\nreturn has_room",
                "offer",
            ),
            Method(
                "poll take_next dequeue",
                "",
                "is_empty = not $data",
                "return None if is_empty else $data.popleft()",
                "offer",
            ),
            Method(
                "peek head oldest",
                "",
                "is_empty = not $data",
                "return None if is_empty else $data[0]",
                "offer poll",
            ),
            Method("drain flush take_all", "", "items = list($data)", "$data.clear()\nreturn items", "offer"),
            Method("length backlog", "", "return len($data)"),
            Method("is_full saturated", "", "return len($data) >= 2"),
            Method("rotate cycle", "", "$data.rotate()"),
        ),
    ),
    "counter": Kind(
        "Meter Tally Gauge",
        "$total = 0",
        (
            Method("add record bump", "amount: int", "old = $total", "$total = old + amount", "read"),
            Method("next allocate tick", "", "old = $total", "$total = old + 1\nreturn old", "next"),
            Method("reset collect harvest", "", "old = $total", "$total = 0\nreturn old", "add"),
            Method(
                "swap compare_and_set",
                "expected: int, new: int",
                "matches = $total == expected",
                "if matches:\n    $total = new\nreturn matches",
                "swap",
            ),
            Method("read current level", "", "return $total"),
            Method("is_zero is_idle", "", "return $total == 0"),
        ),
    ),
    "bank": Kind(
        "Bank Ledger Wallets",
        "$data = collections.defaultdict(lambda: 1)",
        (
            Method(
                "deposit credit fund",
                "account: KEY, amount: int",
                "old = $data[account]",
                "$data[account] = old + amount",
                "balance",
            ),
            Method(
                "withdraw debit charge",
                "account: KEY, amount: int",
                "is_covered = $data[account] >= amount",
                "if is_covered:\n    $data[account] -= amount\nreturn is_covered",
                "withdraw",
            ),
            Method(
                "transfer move pay",
                "source: KEY, target: KEY, amount: int",
                "$data[source] -= amount",
                "$data[target] += amount",
                "surplus",
            ),
            Method("balance funds", "account: KEY", "return $data[account]"),
            Method("surplus net", "", "return sum($data.values()) - len($data)"),
            Method("overdrawn debtors", "", "return sorted(key for key in $data if $data[key] < 0)"),
        ),
    ),
    "lru": Kind(
        "Recent Lru Pages",
        "$data = collections.OrderedDict()",
        (
            Method(
                "insert remember load",
                "key: KEY, value: int",
                "$data[key] = value",
                "if len($data) > 1:\n    $data.popitem(last=False)",
                "size",
            ),
            Method(
                "touch hit use",
                "key: KEY",
                "found = key in $data",
                "if found:\n    $data.move_to_end(key)\nreturn found",
                "insert",
            ),
            Method(
                "forget drop invalidate",
                "key: KEY",
                "found = key in $data",
                "if found:\n    del $data[key]\nreturn found",
                "insert",
            ),
            Method("size used", "", "return len($data)"),
            Method("order ranking", "", "return list($data)"),
        ),
    ),
    "index": Kind(
        "Directory Registry Bindings",
        "$data = {}\n$other = set()",
        (
            Method("bind register link", "key: KEY", "$data[key] = 1", "$other.add(key)", "check"),
            Method(
                "unbind remove unlink",
                "key: KEY",
                "$data.pop(key, None)",
                "$other.discard(key)",
                "bind check",
            ),
            Method(
                "check audit is_consistent",
                "",
                "keys = set($data)",
                "return keys == $other",
                "bind",
            ),
            Method("members listing", "", "return sorted($other)"),
            Method("is_bound is_known", "key: KEY", "return key in $data"),
        ),
    ),
    "average": Kind(
        "Samples Latency Summary",
        "$total = 0\n$other = 0",
        (
            Method("observe sample note", "value: int", "$other += 1", "$total += value", "pair"),
            Method("pair totals moments", "", "count = $other", "return count, $total", "observe"),
            Method(
                "mean average typical",
                "",
                "has_samples = $other > 0",
                "return $total / $other if has_samples else None",
                "observe restart",
            ),
            Method("restart zero begin_window", "", "$total = 0", "$other = 0", "observe pair"),
            Method("samples seen", "", "return $other"),
        ),
    ),
    "lease": Kind(
        "Leader Lease Claim",
        "$data = None\n$total = 0",
        (
            Method(
                "elect seize grab",
                "owner: KEY",
                "is_free = $data is None",
                "if is_free:\n    $data = [owner]\n    $total += 1\nreturn is_free",
                "elect",
            ),
            Method(
                "resign give_up vacate",
                "owner: KEY",
                "is_held = $data == [owner]",
                "if is_held:\n    $data = None\nreturn is_held",
                "elect",
            ),
            Method(
                "holder incumbent",
                "",
                "is_held = $data is not None",
                "return $data[0] if is_held else None",
                "elect resign",
            ),
            Method("term epoch", "", "return $total"),
        ),
    ),
    "breaker": Kind(
        "Breaker Fuse Guard",
        "$total = 0\n$other = False\n$data = time.monotonic() + 60",
        (
            Method("fail trip report_failure", "", "$total += 1"),
            Method(
                "admit probe try_again",
                "",
                "is_trial = $total >= 5 and not $other",
                "if is_trial:\n    $other = True\nreturn is_trial",
                "fail",
            ),
            Method(
                "renew extend prolong",
                "",
                "has_expired = time.monotonic() > $data",
                "if has_expired:\n    $data = time.monotonic() + 60\nreturn has_expired",
                "renew",
            ),
            Method("succeed recover report_success", "", "$total, $other = 0, False"),
            Method("failures errors", "", "return $total"),
        ),
    ),
    "batch": Kind(
        "Batch Spool Collector",
        "$data = set()\n$total = 10",
        (
            Method("collect gather stage", "key: KEY", "$data.add(key)"),
            Method(
                "ship send_full emit",
                "",
                "is_full = len($data) >= 128",
                "if is_full:\n    $data.clear()\nreturn is_full",
                "collect",
            ),
            Method("spend consume use_credit", "", "$total = max($total - 1, 0)"),
            Method(
                "refill top_up recharge",
                "",
                "is_empty = $total == 0",
                "if is_empty:\n    $total = 10\nreturn is_empty",
                "spend",
            ),
            Method("staged batch_size", "", "return len($data)"),
        ),
    ),
}
"""The races of the last two kinds lie behind a threshold: a count, a size or a time."""

EXTRA_STATE: Final = "$label = None\n$notes = []\n$is_on = False\n$tags = set()\n$limit = 3"
EXTRAS: Final = (
    Method("rename set_label", "label: str", "$label = label"),
    Method("label title", "", "return $label"),
    Method("annotate log_note", "note: int", "$notes.append(note)"),
    Method("notes remarks", "", "return list($notes)"),
    Method("last_note latest_remark", "", "is_empty = not $notes", "return None if is_empty else $notes[-1]"),
    Method("forget_notes purge_remarks", "", "$notes.clear()"),
    Method("enable switch_on", "", "$is_on = True"),
    Method("disable switch_off", "", "$is_on = False"),
    Method("toggle flip", "", "was_on = $is_on", "$is_on = not was_on\nreturn was_on"),
    Method("is_enabled is_active", "", "return $is_on"),
    Method("tag mark", "tag: KEY", "$tags.add(tag)"),
    Method("untag unmark", "tag: KEY", "$tags.discard(tag)"),
    Method("has_tag is_marked", "tag: KEY", "return tag in $tags"),
    Method("set_limit resize", "limit: int", "$limit = limit"),
    Method("limit quota", "", "return $limit"),
    Method("describe status", "", "label = $label", "return f'{label}: {$is_on}'"),
    Method("version schema", "", "return 2"),
)
"""Methods that have nothing to do with the race."""
