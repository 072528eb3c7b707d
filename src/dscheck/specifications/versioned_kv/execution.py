"""The sequential definition of versioned-kv: what a call may return, and what it does to the store.

Take the call `put({key: k, value: 2, if_version: 7})` with the recorded result `{succeeded: false}`. The
entry point, `Execution.list_successors`, does this:

1. It lets time pass: keys and leases with a ttl may expire, and the store's revision may rise.
2. It runs the call on each resulting store, with every choice of a new version, to get a complete result.
3. It keeps the stores whose result matches the recorded one: here, those in which k does not have version 7.

If no store remains, the recorded result is impossible. A call whose result is None, that is unknown, keeps
all stores. There is no clock, so whatever has a ttl may expire at any time.

Under the rule `revisions`, changes outside the history may raise the store revision too. That is called a
rise.
"""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.equality import same, sort_canonically, typed_key
from dscheck.specifications.versioned_kv.calls import Map, ParsedCall
from dscheck.specifications.versioned_kv.choices import Choices, deduplicate
from dscheck.specifications.versioned_kv.store import OTHER, Entry, Lease, Store

Outcome = tuple[Map, Store]
"""A result with all its fields, and the store afterwards."""
_MAX_EXPIRY_STATES: Final = 10_000


class Execution:
    def __init__(self, call: ParsedCall, choices: Choices) -> None:
        self._call, self._choices = call, choices
        self._recorded = call.result or {}

    def list_successors(self, store: Store) -> tuple[Store, ...]:
        recorded = self._call.result
        outcomes = self.iter_outcomes(store)
        return deduplicate(
            after for result, after in outcomes if recorded is None or _matches(recorded, result)
        )

    def iter_outcomes(self, store: Store) -> Iterator[Outcome]:
        for before in self._let_time_pass(store):
            for result, changed in self._run(before, self._call.function, self._call.argument):
                after = self._commit(changed)
                yield result | {"revision": after.revision}, after

    def _let_time_pass(self, store: Store) -> Iterator[Store]:
        """Yield what the store may become by itself, as its revision rises and as keys and leases expire."""
        stores: Sequence[Store] = [store]
        # The first revision is arbitrary. The history has at most `max_changes` changes, so they can reach a
        # mentioned revision only from that far below it. 0 and `last_revision` stand for the other starts.
        if store.is_new:
            first_revisions = self._choices.list_revisions(self._choices.max_changes)
            stores = [
                store._replace(revision=first, is_new=False)
                for first in (*first_revisions, self._choices.last_revision)
            ]
        rises = self._list_rises(store)
        # Each round lets one more key or lease expire, before or after a rise.
        while stores:
            risen = [
                before._replace(revision=to) for before in stores for to in rises if to > before.revision
            ]
            stores = deduplicate([*stores, *risen])
            yield from stores
            if len(stores) * len(stores[0].list_expiries()) > _MAX_EXPIRY_STATES:
                raise DscheckError("too many keys and leases have a ttl to try all their expiries: use fewer")
            stores = deduplicate(self._commit(after) for before in stores for after in before.list_expiries())

    def _list_rises(self, store: Store) -> list[int]:
        """Return the revisions to which the store may rise before the call, through changes of other keys.

        In general, these are the mentioned revisions, and the one before each, from which a change reaches
        it. A recorded result allows fewer:

        * If it shows the revision 9, the store was at 9 if the call changed nothing, and otherwise at 8.
        * If a put got the version 9, the store was at 8.
        * A read of the present that shows no revision does not depend on it, so a rise can wait until the
          next call. The argument `at` would make it a read of an earlier revision.

        These shortcuts are not used if something may expire, because an expiry after the rise adds 1 too.
        """
        call, recorded = self._call, self._recorded
        if self._choices.rule != "revisions":
            return []
        if call.result is not None and not store.list_expiries():
            if "revision" in recorded:
                return [recorded["revision"] - 1, recorded["revision"]]
            if call.function == "put" and "version" in recorded:
                return [recorded["version"] - 1]
            if call.function in ("get", "range") and "at" not in call.argument:
                return []
        return self._choices.list_revisions(1)

    def _next_revision(self, store: Store) -> int:
        return min(store.revision + 1, self._choices.last_revision)

    def _commit(self, store: Store) -> Store:
        """Give the changes of one operation or expiry their revision.

        If some call reads an earlier revision, the entries are also kept as a snapshot. None is needed at
        `last_revision`, which no call mentions.
        """
        if not store.is_dirty:
            return store
        store = store._replace(revision=self._next_revision(store), is_dirty=False)
        if self._choices.reads_past and store.revision < self._choices.last_revision:
            return store._replace(snapshots=(*store.snapshots, (store.revision, store.entries)))
        return store

    def _run(self, store: Store, function: str, argument: Map) -> Iterator[Outcome]:
        """Yield the outcomes of one call, or of one step of a transaction, before it gets its revision."""
        match function:
            case "get" | "range":
                yield _read(store, function, argument), store
            case "put":
                yield from self._put(store, argument)
            case "delete":
                previous = store.get(argument.get("key"))
                succeeded = _meets_conditions(previous, argument)
                deleted = store.select(argument) if succeeded else []
                result = {"succeeded": succeeded, "count": len(deleted), "previous": previous.to_map()}
                yield result, store.delete(deleted)
            case "txn":
                succeeded = all(_compare(store.get(key), *test) for key, *test in argument["if"])
                for results, after in self._run_steps(store, argument["then" if succeeded else "else"]):
                    yield {"succeeded": succeeded, "results": results}, after
            case "expire":  # sets or removes the key's own ttl, and detaches the key from its lease
                entry = store.get(argument["key"])._replace(lease=None, has_ttl="ttl" in argument)
                yield {"succeeded": entry.exists}, store.with_entry(entry) if entry.exists else store
            case "grant":
                yield from self._grant(store, argument | self._recorded)
            case "renew":
                if lease := store.find_lease(argument["lease"]):
                    store = store.with_lease(
                        lease._replace(has_ttl=lease.was_granted_ttl or "ttl" in argument)
                    )
                yield {"succeeded": lease is not None}, store
            case "revoke":
                yield (
                    {"succeeded": store.find_lease(argument["lease"]) is not None},
                    store.revoke(argument["lease"]),
                )
            case "compact" if store.compacted < argument["at"] <= store.revision:
                yield {}, store._replace(compacted=argument["at"])
            case "compact":
                yield {"error": "future" if argument["at"] > store.revision else "compacted"}, store

    def _run_steps(self, store: Store, steps: list[tuple[str, Map]]) -> list[tuple[tuple[Map, ...], Store]]:
        """A way to run the steps in which one of them has an error is left out."""
        runs: list[tuple[tuple[Map, ...], Store]] = [((), store)]
        for function, argument in steps:
            runs = [
                ((*results, result), after)
                for results, before in runs
                for result, after in self._run(before, function, argument)
                if "error" not in result
            ]
        return runs

    def _put(self, store: Store, argument: Map) -> Iterator[Outcome]:
        """If the lease is missing and the condition is false, there are two outcomes."""
        old, lease = store.get(argument["key"]), argument.get("lease")
        refusal = {"succeeded": False, "previous": old.to_map()}
        if lease is not None and store.find_lease(lease) is None:
            yield refusal | {"error": "no-lease"}, store
        elif _meets_conditions(old, argument):
            yield from self._write(store, old, argument)
        if not _meets_conditions(old, argument):
            yield refusal, store

    def _write(self, store: Store, old: Entry, argument: Map) -> Iterator[Outcome]:
        created = old.created or self._next_revision(store)
        writes = min(old.writes, self._choices.max_writes) + 1  # no call distinguishes greater counts
        for value in self._list_values(argument):
            for version in self._list_versions(store, old, value):
                entry = Entry(
                    old.key, value, version, created, writes, argument.get("lease"), "ttl" in argument
                )
                after = store.with_entry(entry)._replace(is_dirty=True)
                if self._choices.rule == "tags" and version is not OTHER:
                    tagged = deduplicate([*store.tagged, Entry(old.key, value, version)])
                    after = after._replace(tagged=sort_canonically(tagged))
                yield {"succeeded": True, "version": version, "previous": old.to_map()}, after

    def _list_values(self, argument: Map) -> list[Any]:
        if argument.get("value") is not None:
            return [argument["value"]]
        if self._choices.values is None:
            raise DscheckError("in a model, put needs a value other than None, which means absent")
        return [OTHER, *self._choices.values]

    def _list_versions(self, store: Store, old: Entry, value: Any) -> list[Any]:
        """Return the versions that a write may get.

        A tag must not have stood for another value of the key: ever under the rule `tags`, and just before
        under `reusable`.
        """
        if self._choices.has_revisions:
            return [self._next_revision(store)]
        earlier = store.tagged if self._choices.rule == "tags" else [old]
        taken = {
            typed_key(entry.version)
            for entry in earlier
            if same(entry.key, old.key) and not same(entry.value, value)
        }
        tags = [self._recorded["version"]] if "version" in self._recorded else self._choices.versions
        return [OTHER, *(tag for tag in tags if typed_key(tag) not in taken)]

    def _grant(self, store: Store, terms: Map) -> Iterator[Outcome]:
        """Yield the outcomes of a grant. `terms` has the lease and the ttl, from its argument or result."""
        if "lease" not in terms:  # the store may choose one that no call mentions
            yield terms | {"succeeded": True}, store
        for lease_id in [terms["lease"]] if "lease" in terms else self._choices.leases:
            is_free = store.find_lease(lease_id) is None
            lease = Lease(lease_id, was_granted_ttl="ttl" in terms, has_ttl="ttl" in terms)
            yield terms | {"succeeded": is_free}, store.with_lease(lease) if is_free else store


def _meets_conditions(entry: Entry, argument: Map) -> bool:
    return (
        not argument.get("if_absent" if entry.exists else "if_present")
        and ("if_value" not in argument or same(entry.value, argument["if_value"]))
        and ("if_version" not in argument or _compare(entry, "version", "=", argument["if_version"]))
    )


def _compare(entry: Entry, name: str, relation: str, operand: Any) -> bool:
    actual = getattr(entry, name)
    if relation in ("<", ">"):
        return bool(actual < operand if relation == "<" else actual > operand)
    return same(actual, operand) == (relation == "=")


def _read(store: Store, function: str, argument: Map) -> Map:
    if argument.get("at"):
        if not store.compacted <= argument["at"] <= store.revision:
            return {"error": "future" if argument["at"] > store.revision else "compacted"}
        store = store.rewind(argument["at"])
    if function == "get":
        return store.get(argument["key"]).to_map()
    entries = tuple({"key": entry.key} | entry.to_map() for entry in store.select(argument))
    page = entries[: argument.get("limit") or None]
    return {"entries": page, "count": len(entries), "more": len(page) < len(entries)}


def _matches(recorded: Map, actual: Map) -> bool:
    """Whether a recorded result or entry, which may leave fields out, describes the actual one."""
    if recorded.get("error") != actual.get("error") or not recorded.keys() <= actual.keys():
        return False
    if recorded.get("more"):  # such a page may end early
        page = actual["entries"][: len(recorded.get("entries", ()))]
        actual = actual | {"entries": page, "more": len(page) < actual["count"]}
    return all(_matches_field(name, value, actual[name]) for name, value in recorded.items())


def _matches_field(name: str, recorded: Any, actual: Any) -> bool:
    match name:
        case "previous":
            return _matches(recorded, actual)
        case "results":
            return all(map(_matches, recorded, actual))
        case "entries":
            are_listed = all(any(_matches(listed, entry) for listed in recorded) for entry in actual)
            return are_listed and len(recorded) == len(actual)
    return same(recorded, actual)
