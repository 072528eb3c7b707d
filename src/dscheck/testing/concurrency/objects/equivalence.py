"""Compares the snapshots of two runs' results, up to a renaming of opaque objects.

Two runs never return the same opaque object, so what matters is where the same one appears again:

>>> from dscheck.testing.concurrency.objects.snapshots import take_snapshot
>>> a, b, c = object(), object(), object()
>>> are_equivalent([take_snapshot([a, a])], [take_snapshot([b, b])])
True
>>> are_equivalent([take_snapshot([a, a])], [take_snapshot([b, c])])
False
"""

from collections import ChainMap, Counter
from collections.abc import Hashable, MutableMapping, Sequence
from typing import Any

from dscheck.testing.concurrency.objects.snapshots import Anonymous, Opaque, Renamed, name_class

_Renaming = MutableMapping[tuple[str, Hashable], Hashable]
"""A bijection, stored in both directions: from a side ("left" or "right") and a key to the partner's key.

The key of an opaque object is its id, and that of a `Renamed` is its group and value.
"""


def are_equivalent(first: Sequence[Any], second: Sequence[Any]) -> bool:
    return _unify(tuple(first), tuple(second), {})


def list_identities(snapshot: Any) -> list[Hashable]:
    """Return the keys, as in `_Renaming`, of the parts of a snapshot that are compared up to a renaming."""
    match snapshot:
        case Opaque(value, contents):
            return [*([] if issubclass(type(value), Anonymous) else [id(value)]), *list_identities(contents)]
        case Renamed(group, value):
            return [(group, value)]
        case tuple() | frozenset():
            return [key for part in snapshot for key in list_identities(part)]
    return []


def _unify(first: Any, second: Any, renaming: _Renaming) -> bool:
    pending, unordered = [(first, second)], []
    while pending:
        match pending.pop():
            case left, right if left == right:
                pass
            case Opaque(left, left_data), Opaque(right, right_data):
                if not _rename(id(left), id(right), renaming) or name_class(left) != name_class(right):
                    return False
                if left_data is not None and right_data is not None:
                    pending.append((left_data, right_data))
            case Renamed(group, left), Renamed(other_group, right) if group == other_group:
                if not _rename((group, left), (group, right), renaming):
                    return False
            case tuple(left), tuple(right) if len(left) == len(right):
                pending += zip(left, right, strict=True)
            case frozenset(left), frozenset(right) if len(left) == len(right):
                if (entries := _pair_entries(left, right)) is None:
                    unordered.append((left - right, right - left))
                pending += entries or ()
            case _:
                return False
    # Sets come last, because the renaming from the ordered parts narrows the candidates of their members.
    return all(_match_members(left, right, renaming) for left, right in unordered)


def _rename(left: Hashable, right: Hashable, renaming: _Renaming) -> bool:
    image, preimage = renaming.setdefault(("left", left), right), renaming.setdefault(("right", right), left)
    return (image, preimage) == (right, left)


def _pair_entries(left: frozenset[Any], right: frozenset[Any]) -> list[tuple[Any, Any]] | None:
    """Return the entries of two snapshots of mappings in pairs, or None unless they have the same keys."""
    if all(type(entry) is tuple and len(entry) == 2 for entry in left | right):
        first, second = dict(left), dict(right)
        if len(left) == len(first) == len(right) and first.keys() == second.keys():
            return [((key, first[key]), (key, second[key])) for key in first]
    return None


def _match_members(left: frozenset[Any], right: frozenset[Any], renaming: _Renaming) -> bool:
    """Return whether each member of the set `left` matches a different member of `right`.

    A member's candidates are those that it could match. They are tried on a `ChainMap`, which leaves the
    renaming unchanged. There are three conditions:

    * Each member of `right` is a candidate of some member.
    * No group of candidates is shared by more members than it has. If a and b can both match only x, this
      fails.
    * Each member with a single candidate matches it, which extends the renaming.

    A member that has several candidates does not extend the renaming, because the choice might be wrong. The
    conditions are necessary but not sufficient, so the test can err only by accepting.
    """
    candidates = {
        member: frozenset(other for other in right if _unify(member, other, ChainMap({}, renaming)))
        for member in left
    }
    return (
        right == frozenset().union(*candidates.values())
        and all(count <= len(group) for group, count in Counter(candidates.values()).items())
        and all(
            _unify(member, next(iter(group)), renaming)
            for member, group in candidates.items()
            if len(group) == 1
        )
    )
