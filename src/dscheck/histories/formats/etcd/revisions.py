"""Replay etcd's requests in the order of their revisions.

Each write creates the next revision, and each response names the revision that it saw. So the revisions give
the only possible linearization, except that requests without a response must fill the gaps. If that order
respects real time and reproduces every response, the conditions, ranges and revisions are all correct.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from dscheck.histories.formats.etcd.requests import Delete, Entry, Put, Range, Request, Revoke, Step

_FIRST_REVISION: Final = 1
"""The revision of an empty store."""
_MAX_EXTRA_TRIES: Final = 20_000
"""The limit on the revisions that are replayed again, with other unanswered requests in the gaps."""


class Mismatch(NamedTuple):
    request: Request
    problem: str


class _Stored(NamedTuple):
    entry: Entry
    lease: int


_Store = dict[str, _Stored]


class _Node(NamedTuple):
    """A state of the search."""

    revision: int
    """The revision to create next."""
    explained: int
    """How many of the revisions that responses name have been created."""
    store: _Store
    used: frozenset[int]
    """The indices of the unanswered requests that have created a revision."""


def find_mismatch(requests: Sequence[Request]) -> Mismatch | None:
    """Return a response that the revisions do not explain, or None if they explain all."""
    answered = [request for request in requests if request.is_answered and request.has_keys]
    for request in answered:
        if not request.revision:
            return Mismatch(request, "has no revision")
    unanswered = [request for request in requests if not request.is_answered and may_write(request)]
    return _find_inversion(answered) or _Replay(answered, unanswered).run()


def may_write(request: Request) -> bool:
    return any(not isinstance(step, Range) for step in request.steps)


def _find_inversion(answered: Sequence[Request]) -> Mismatch | None:
    """Find a request with an older revision than one that returned before it was called."""
    by_end = sorted(answered, key=lambda request: request.end)
    returned, newest = 0, None
    for request in sorted(answered, key=lambda request: request.start):
        while by_end[returned].end < request.start:
            if newest is None or by_end[returned].revision > newest.revision:
                newest = by_end[returned]
            returned += 1
        if newest is not None and request.revision < newest.revision:
            earlier = f"line {newest.line:,} had already returned {newest.revision:,}"
            return Mismatch(request, f"has revision {request.revision:,}, but {earlier}")
    return None


class _Replay:
    """A depth-first search for the request that created each revision."""

    def __init__(self, answered: Sequence[Request], unanswered: Sequence[Request]) -> None:
        self._unanswered = sorted(unanswered, key=lambda request: -request.start)
        self._by_revision = defaultdict[int, list[Request]](list)
        self._past_reads = defaultdict[int, list[Request]](list)
        for request in answered:
            self._by_revision[request.revision].append(request)
            if (past := _get_past_revision(request)) is not None:
                self._past_reads[past].append(request)
        self._earliest: dict[int, Request] = {}
        """For each revision in a response, the first request to return that one or a later one."""
        later: list[Request] = []
        for revision in sorted(self._by_revision, reverse=True):
            first = min(self._by_revision[revision] + later, key=lambda request: request.end)
            self._earliest[revision] = first
            later = [first]
        self._seen_writes = {
            entry.modified: (key, entry.value)
            for request in answered
            for step in request.steps
            if isinstance(step, Range) and not step.keys_only
            for key, entry in (step.entries or {}).items()
        }
        """The key and value that reads show for a revision."""
        self._dated_writes = {write for revision, write in self._seen_writes.items() if revision}
        self._mismatches: dict[int, Mismatch] = {}
        """The first dead end at each revision. The one that got furthest is reported."""

    def run(self) -> Mismatch | None:
        revisions = sorted(self._earliest)
        pending: list[_Node] = []
        if revisions and self._explains(_FIRST_REVISION, {}, None):
            explained = 1 if revisions[0] == _FIRST_REVISION else 0
            pending.append(_Node(_FIRST_REVISION + 1, explained, {}, frozenset()))
        for _ in range(len(revisions) + len(self._unanswered) + _MAX_EXTRA_TRIES):
            if not pending:
                break
            revision, explained, store, used = pending.pop()
            if explained == len(revisions):
                return None
            next_named = revisions[explained]
            if revision == next_named:
                explained += 1
            successors = self._list_successors(revision, self._earliest[next_named], store, used)
            pending += reversed([_Node(revision + 1, explained, *successor) for successor in successors])
        return self._mismatches[max(self._mismatches)] if self._mismatches else None

    def _list_successors(
        self, revision: int, earliest: Request, store: _Store, used: frozenset[int]
    ) -> Iterator[tuple[_Store, frozenset[int]]]:
        """Yield each store that this revision may have, and the unanswered requests used by then."""
        writers = [request for request in self._by_revision.get(revision, ()) if may_write(request)]
        certain = [one for one in writers if any(isinstance(step, Put) for step in one.steps)]
        for request in certain[:1] or writers:
            if request.start > earliest.end:
                self._fail(
                    revision, request, f"created revision {revision:,}, which had already been returned"
                )
            elif (after := _execute(request, store, revision)) is None:
                self._fail(revision, request, f"does not fit the store at revision {revision - 1:,}")
            elif after is not store and self._explains(revision, after, request):
                yield after, used
        for number, request in enumerate(() if certain else self._unanswered):
            if number not in used and request.start <= earliest.end and self._may_create(request, revision):
                after = _execute(request, store, revision)
                if after is not None and after is not store and self._explains(revision, after, request):
                    yield after, used | {number}
        self._fail(
            revision, earliest, f"has revision {earliest.revision:,}, but no request created {revision:,}"
        )

    def _may_create(self, request: Request, revision: int) -> bool:
        """Whether the reads suggest that a request created this revision. It only shortens the search."""
        puts = {(step.key, step.value) for step in request.steps if isinstance(step, Put)}
        if revision in self._seen_writes:
            return self._seen_writes[revision] in puts
        return puts.isdisjoint(self._dated_writes)

    def _explains(self, revision: int, store: _Store, writer: Request | None) -> bool:
        """Whether the store gives all other requests of this revision their responses, and stays the same."""
        present = (one for one in self._by_revision.get(revision, ()) if _get_past_revision(one) is None)
        for request in (*present, *self._past_reads.get(revision, ())):
            if request is not writer and _execute(request, store, revision + 1) is not store:
                self._fail(revision, request, f"does not fit the store at revision {revision:,}")
                return False
        return True

    def _fail(self, revision: int, request: Request, problem: str) -> None:
        self._mismatches.setdefault(revision, Mismatch(request, problem))


def _get_past_revision(request: Request) -> int | None:
    """Return the earlier revision that the request reads, if it does."""
    match request.steps:
        case (Range(revision=revision),) if 0 < revision < request.revision and not request.conditions:
            return revision
    return None


def _execute(request: Request, store: _Store, revision: int) -> _Store | None:
    """Return the next store, which is the same object if nothing is written; None if the response differs."""
    has_failed = False
    for key, modified, version in request.conditions:
        entry = store[key].entry if key in store else Entry(None, 0, 0)
        has_failed |= entry.version != version if version else entry.modified != modified
    if request.is_answered and has_failed != request.has_failed:
        return None
    for step in request.on_failure if has_failed else request.on_success:
        if (after := _apply(step, store, revision)) is None:
            return None
        store = after
    return store


def _apply(step: Step, store: _Store, revision: int) -> _Store | None:
    if isinstance(step, Range):
        is_of_this_store = step.revision in (0, revision - 1)
        return store if step.entries is None or (is_of_this_store and _matches(step, store)) else None
    if isinstance(step, Put):
        version = store[step.key].entry.version if step.key in store else 0
        return {**store, step.key: _Stored(Entry(step.value, revision, version + 1), step.lease)}
    if isinstance(step, Delete) and step.deleted not in (None, int(step.key in store)):
        return None
    if isinstance(step, Revoke):
        kept = {key: stored for key, stored in store.items() if stored.lease != step.lease or not step.lease}
    else:
        kept = {key: stored for key, stored in store.items() if key != step.key}
    return store if len(kept) == len(store) else kept


def _matches(read: Range, store: _Store) -> bool:
    assert read.entries is not None
    covered = sorted(filter(read.covers, store)) if read.end else [read.key]
    keys = [key for key in covered if key in store]
    if read.total not in (None, len(keys)) or list(read.entries) != keys[: read.limit or None]:
        return False
    return all(
        (read.keys_only or seen.value == store[key].entry.value)
        and seen.modified in (0, store[key].entry.modified)
        and seen.version in (0, store[key].entry.version)
        for key, seen in read.entries.items()
    )
