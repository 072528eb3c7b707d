"""Watches a model's surroundings during a search.

Reusing a footprint is wrong if the result depends on an object outside the state, and that object changes:

    self.ledger.total += 1     changes an object that belongs to the model: this raises HiddenState
    self.memo.table[n] = n     only adds a key, as a cache of constants does: the change is recorded
    LOG.append("voted")        changes a global, which may be a mere log: the change is recorded

After the search, the audit in hidden_state.py repeats some runs with the earlier contents of the changed
objects, to see whether these matter. If the source also reads such an object, a sample is not enough: a cache
is tested in all runs, and any other object is a doubt (changed_objects.py). The sequence for `LOG` is:

    Surroundings(model)   finds the reachable objects, and takes the first snapshot: LOG is []
    watch(...)            finds that LOG is ["voted"], and records it as changed, with that version
    check()               after the search, compares all objects once more
    with preserve():      the audit calls `restore` with each of the `versions`, repeats runs, and fails if an
                          outcome differs; afterwards LOG has its final contents again
"""

import sys
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sized
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cached_property
from threading import Lock, get_ident
from time import sleep
from types import CodeType
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation import randomness
from dscheck.checker.notation.classes import describe_class
from dscheck.checker.notation.precision import NeedsPrecision, call_precisely
from dscheck.checker.notation.source import format_line
from dscheck.checker.rules.audits.cached_results import CachedResults
from dscheck.checker.rules.audits.reachable import Reachable
from dscheck.checker.rules.audits.snapshots import Mutable, is_filled_in, is_same
from dscheck.common.account import Account, Doubt, Omission, name_doubt
from dscheck.common.errors import HiddenState, ModelError
from dscheck.common.formatting import join_first
from dscheck.common.option_names import format_option
from dscheck.common.profile_hooks import can_observe_calls

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.audits.set_iteration import Site
    from dscheck.checker.rules.instances import Instance

# Comparing all objects after every run would be too slow. So each comparison is paid from a credit, in units
# of one compared element, and each run adds to the credit. If a comparison costs 200, the first credit pays
# for one after each of about the first 100 runs, and after that there is one in 10 runs. Comparisons then
# take about 1 % of the work.
_FIRST_CREDIT = 20_000
_CREDIT_PER_RUN = 20
_COST_PER_OBJECT = 40
"""The cost of comparing an object, besides its elements."""
_MIN_FIRST_STEPS = 2
"""A step that is first taken late in a search gets comparisons too: as many as the first credit pays for."""
_MAX_VERSIONS = 8
_POLL_SECONDS = 0.001

Version = dict[int, Any]
"""The contents of the changed objects at one moment, by their index in `Surroundings._mutables`."""


prepared: ContextVar[Surroundings | None] = ContextVar("prepared surroundings", default=None)
"""For concurrent searches: the surroundings of this thread's model, captured before any search began."""


class _Gate:
    """A readers-writer lock between concurrent searches, whose models may share globals.

    Many threads may run their models at once. A thread that restores earlier contents must be the only one.
    """

    def __init__(self) -> None:
        self.inside: set[int] = set()
        self._lock = Lock()
        self._owner: int | None = None

    def enter(self) -> int:
        """Wait until a run may begin; return the thread id to discard from `inside` afterwards."""
        # A thread adds itself before it tests `_owner`, while `exclusive` sets `_owner` before it tests
        # `inside`. So if both happen at once, at least one thread sees the other, and waits.
        thread = get_ident()
        self.inside.add(thread)
        while self._owner not in (None, thread):
            self.inside.discard(thread)
            sleep(_POLL_SECONDS)
            self.inside.add(thread)
        return thread

    @contextmanager
    def exclusive(self) -> Iterator[None]:
        """Run the block while no other thread runs a model; it polls, so that it can be interrupted."""
        if self._owner == (thread := get_ident()):
            yield
            return
        was_inside = thread in self.inside
        self.inside.discard(thread)  # the present owner may be waiting for that
        while not self._lock.acquire(timeout=_POLL_SECONDS):
            pass
        try:
            self._owner = thread
            if was_inside:
                self.inside.add(thread)
            while (self.inside - {self._owner}) & sys._current_frames().keys():  # only live threads
                sleep(_POLL_SECONDS)
            yield
        finally:
            self._owner = None
            self._lock.release()


_gate = _Gate()
running_alone = _gate.exclusive


class Surroundings:
    """Watches for hidden state during one search, which may compile the model several times."""

    def __init__(self, model: Model) -> None:
        self._lock = model.layout.lock
        """Held while a method of the model runs, which may temporarily replace the attributes of nodes."""
        with self._lock:
            self._reachable = reachable = Reachable(model)
        self.may_be_nondeterministic = reachable.may_be_nondeterministic
        self.may_compare_identity = reachable.may_compare_identity
        self.may_compare_records = reachable.may_compare_records
        self.may_call_id, self.has_open_is = reachable.may_call_id, reachable.has_open_is
        self.may_notice_sharing = reachable.may_notice_sharing
        self.cached: dict[int, str] = {}
        """The memoised functions that might read a variable: a text for errors, by the id of their code.

        A cache would return the value from another state. So each run gets this dict, to reject such a read.
        """
        self.sleeps: set[randomness.SourceLine] = set()
        """Where a process has called `time.sleep`."""
        self.before_reads: dict[CodeType, bool] = {}
        """For each function passed to `before`: whether it has read a variable. The runs fill this in."""
        for cache, function in reachable.caches:
            if reachable.may_read(function.__code__):
                self.cached[id(function.__code__)] = f"{function.__qualname__} is cached"
                _clear_cache(cache, model)
        self._layout, self._singletons = model.layout, model.layout.singletons
        self._cache_calls = {
            cache: _count_calls(cache)
            for cache, _ in reachable.caches
            if not isinstance(cache, cached_property)
        }
        self._cached_results = [
            CachedResults(cache, function.__qualname__, reachable)
            for cache, function in reachable.caches
            if not isinstance(cache, cached_property)
        ]
        self._mutables: list[Mutable] = []
        self._first: list[Any] = []
        """The snapshot of each object before the search; `_last` has the latest."""
        self._last: list[Any] = []
        self._frequently_checked: list[int] = []
        """The objects that are compared during the search. If one can only grow, `check` is enough."""
        self._cost = self._first_steps = 0
        with self._lock:
            for mutable in reachable.mutables:
                self._add(mutable, mutable.read())
        self._add_all_cached_results()
        self._credit = _FIRST_CREDIT
        self._steps_compared: Counter[str] = Counter()
        self._changed: set[int] = set()
        self._overwritten: set[int] = set()
        """The objects in `_changed` that were not only filled in, as a cache is."""
        self._changed_names: defaultdict[int, set[str]] = defaultdict(set)
        self._reads: dict[frozenset[str], Site | None] = {}
        self.are_changes_audited = False
        self.are_changes_sampled = False
        """Whether their audit has left out some runs."""
        self._versions: list[Version] = []
        self._shared_random = randomness.shared_state()
        """The state of the global random generator. If it changes, some code has drawn a number."""

    @classmethod
    def find(cls, model: Model) -> Surroundings:
        """Return those that were `prepared` for this very instance of a model, or else new ones."""
        surroundings = prepared.get()
        return surroundings if surroundings and surroundings._lock is model.layout.lock else cls(model)

    def _add(self, mutable: Mutable, first: Any, *, is_frequent: bool = True) -> None:
        if is_frequent and not mutable.only_grows:
            self._frequently_checked.append(len(self._mutables))
            self._cost += _cost(first)
            self._first_steps = max(_MIN_FIRST_STEPS, _FIRST_CREDIT // self._cost)
        self._mutables.append(mutable)
        self._first.append(first)
        self._last.append(first)

    def _add_cached_results(self) -> None:
        for results in self._cached_results:
            with self._lock:
                for mutable, first in results.watch_new():
                    self._add(mutable, first)

    def _add_all_cached_results(self) -> None:
        self._add_cached_results()
        for results in self._cached_results:
            with self._lock:
                for mutable, first in results.watch_rest():
                    self._add(mutable, first, is_frequent=False)

    def watch[T](self, instance: Instance | None, perform: Callable[..., T], *arguments: Any) -> T:
        """Perform one run of an instance, or with None many runs, and check the effects outside the state."""
        thread = _gate.enter()
        try:
            if self.may_be_nondeterministic:
                with randomness.forbid_nondeterminism(_describe_instance(instance), self.sleeps):
                    result = perform(*arguments)
            else:
                result = perform(*arguments)
            self._add_cached_results()
            if instance is None:
                self._compare(self._frequently_checked, None)
            else:
                self._after_run(instance)
            return result
        finally:
            _gate.inside.discard(thread)

    def _after_run(self, instance: Instance) -> None:
        self._credit += _CREDIT_PER_RUN
        if self._frequently_checked and self._credit >= self._cost:
            # With this much credit left, the previous run was followed by a comparison too. A change is then
            # due to this run, and the error can name its instance.
            is_cause_known = self._credit >= 2 * self._cost + _CREDIT_PER_RUN
            self._credit -= self._cost
            self._compare(self._frequently_checked, instance if is_cause_known else None)

    def wants_step(self, instance: Instance) -> bool:
        return self._steps_compared[instance.name] < self._first_steps

    def check_step(self, instance: Instance) -> None:
        """Compare after each of the first enabled runs of a step, since the next may reverse its change."""
        if self.wants_step(instance):
            self._steps_compared[instance.name] += 1
            self._compare(self._frequently_checked, None)

    def check(self) -> None:
        """Check all objects for changes. If a library has used `random`, watch for that in all later runs."""
        thread = _gate.enter()
        try:
            self._add_all_cached_results()
            self._compare(list(range(len(self._mutables))), None)
        finally:
            _gate.inside.discard(thread)
        self.may_be_nondeterministic |= randomness.shared_state() != self._shared_random
        self._check_cached_methods()

    def _check_cached_methods(self) -> None:
        """Reject a call of an object's method with `@cache`: in Python, its result outlasts the step."""
        used = [cache for cache, calls in self._cache_calls.items() if _count_calls(cache) != calls]
        if not used:
            return
        for cls in self._singletons.classes:
            is_mutable = describe_class(cls).keeps_sharing
            for name, member in (item for base in cls.__mro__ for item in vars(base).items()):
                if is_mutable and any(cache is getattr(member, "fget", member) for cache in used):
                    raise HiddenState(
                        f"{cls.__name__}.{name} is cached outside its object, so the state lacks the results "
                        f"that may be outdated; write @cached_property, or keep the results in an attribute"
                    )

    def build_account(self) -> Account:
        left_out, doubts = list(self._list_omissions()), []
        for name, read in self._list_reads(are_caches=False):
            reason = f"steps change {name}, which is not in the state, and {format_line(*read)} reads it"
            remedy = "declare it with var(...), or only append to it"
            doubts.append(Doubt(reason, remedy, name=name_doubt("changed-global", name)))
        return Account(left_out=tuple(left_out), untested=tuple(doubts))

    def _list_omissions(self) -> Iterator[Omission]:
        if self.may_be_nondeterministic and not can_observe_calls():
            what, reason = "the use of clocks and random numbers", "a debugger or profiler prevents the test"
            yield Omission(
                what, 1, reason, "run without it", may_hide_violation=True, name="unwatched-clocks"
            )
        if self._changed and (self.are_changes_sampled or not self.are_changes_audited):
            reason = "tested on a sample" if self.are_changes_audited else "not tested"
            for name, _ in self._list_reads(are_caches=True):
                yield Omission(
                    f"the effect of the changes to {name}",
                    1,
                    reason,
                    "write @functools.cache for a cache, and var(...) for anything else",
                    may_hide_violation=True,
                    name=name_doubt("changed-global", name),
                )
            if unread := self._list_unread():
                what, remedy = (
                    f"the effect of the changes to {join_first(unread)}",
                    f"use {format_option('audit', 'all')}",
                )
                yield Omission(what, len(unread), reason, remedy, name="sampled-changes")
        if names := [results.name for results in self._cached_results if results.may_miss_changes]:
            what = f"changes to the cached results of {join_first(names)}"
            remedy = "return immutable values, such as tuples"
            yield Omission(what, len(names), "tested in part", remedy, name="sampled-cached-results")

    @property
    def has_read_caches(self) -> bool:
        """Whether the source reads an object that steps have only filled in. That needs a complete audit."""
        return bool(self._list_reads(are_caches=True))

    def _list_reads(self, *, are_caches: bool) -> list[tuple[str, Site]]:
        """Return the name of each changed object that the source may read, and the first such line."""
        reads: dict[str, Site] = {}
        for index in sorted(self._changed):
            if (index not in self._overwritten) == are_caches and (read := self._find_read(index)):
                reads.setdefault(self._mutables[index].name, read)
        return list(reads.items())

    def _list_unread(self) -> list[str]:
        unread = (index for index in sorted(self._changed) if self._find_read(index) is None)
        return list(dict.fromkeys(self._mutables[index].name for index in unread))

    def _find_read(self, index: int) -> Site | None:
        from dscheck.checker.rules.audits.changed_objects import find_reads  # few models change an object

        names = frozenset(self._changed_names[index])
        if names not in self._reads:
            self._reads[names] = min(find_reads(self._layout.code, names), default=None)
        return self._reads[names]

    @property
    def evicts_cached_results(self) -> bool:
        """If so, a repeated run may get a new object instead of the changed one."""
        return any(results.evicts_mutables for results in self._cached_results)

    @property
    def has_lost_cached_results(self) -> bool:
        return any(results.has_lost_results for results in self._cached_results)

    def check_before_calls(self) -> None:
        """Reject a `before` that never read a variable, unless its code may read one in other states."""
        for code, has_read in self.before_reads.items():
            if not has_read and not self._reachable.may_read(code):
                raise ModelError(
                    f"before(...) in {code.co_qualname.partition('.<locals>')[0]} ({code.co_filename}, line "
                    f"{code.co_firstlineno}) never reads a variable, so it returns the same as after the "
                    "step: a node is only an identifier, and a local holds a value that was already read; "
                    "read the variable inside, as in before(lambda: s.term)"
                )

    @property
    def changed(self) -> str:
        """The names of up to three objects that have changed; empty if none has."""
        return ", ".join(dict.fromkeys(self._mutables[index].name for index in sorted(self._changed)[:3]))

    def _compare(self, positions: list[int], instance: Instance | None) -> None:
        """Compare some objects with their latest snapshots, and record or reject the changes.

        `instance` is the step or property that must have made them, if that is known.
        """
        is_new = False
        for index in positions:
            mutable, last = self._mutables[index], self._last[index]
            with self._lock:
                current = mutable.read()
            if is_same(current, last):
                continue
            if index not in self._changed or mutable.has_attributes:
                self._changed_names[index] |= self._reachable.list_names(mutable, last, current)
            self._changed.add(index)
            is_initialized = mutable.subject is None and all(value is None for value in last)
            if not (is_initialized or is_filled_in(last, current)):
                self._overwritten.add(index)
            # Two changes are errors at once: a draw from a random generator, and a change to an object of the
            # model or a node (`is_owned`), unless it only adds keys or replaces None, as a cache does.
            if mutable.is_random or (mutable.is_owned and not is_filled_in(last, current)):
                raise _change_error(mutable, last, current, instance)  # and again, if a caller drops it
            self._last[index], is_new = current, True
            self._credit -= _cost(current)  # so that a growing object is compared less and less often
        if is_new and len(self._versions) < _MAX_VERSIONS:
            self._versions.append({index: self._last[index] for index in self._changed})

    def versions(self) -> list[Version]:
        """Return the first contents, as the empty version, and some later ones."""
        return [{}, *self._versions]

    def restore(self, version: Version) -> None:
        for index in self._changed:
            if (write := self._mutables[index].write) is not None:
                self._last[index] = version.get(index, self._first[index])
                write(self._last[index])

    @contextmanager
    def undoing_on_restart(self) -> Iterator[None]:
        """If the block needs more precision, undo all changes: the next attempt would not notice them."""
        try:
            yield
        except NeedsPrecision:
            self.undo_changes()
            raise

    def undo_changes(self) -> None:
        with _gate.exclusive():
            self._add_all_cached_results()
            for mutable, first in zip(self._mutables, self._first, strict=True):
                if mutable.write is not None and not is_same(mutable.read(), first):
                    mutable.write(first)

    @contextmanager
    def preserve(self) -> Iterator[None]:
        with _gate.exclusive():
            current = {index: self._mutables[index].read() for index in self._changed}
            try:
                yield
            finally:
                self.restore(current)


def run_precisely[T](function: Callable[[Model], T], model: Model) -> T:
    """As `call_precisely`, for a function that runs steps. All attempts start with the same globals."""

    def attempt(precise: Model) -> T:
        with Surroundings(precise).undoing_on_restart():
            return function(precise)

    return call_precisely(attempt, model)


def _describe_instance(instance: Instance | None) -> str:
    if instance is None:
        return "a method of the model"
    return f"{instance.label()} ({instance.source.__qualname__})"


def _count_calls(cache: Any) -> int:
    hits, misses, *_ = cache.cache_info()
    return int(hits + misses)


def _cost(content: object) -> int:
    return _COST_PER_OBJECT + (len(content) if isinstance(content, Sized) else 0)


def _clear_cache(cache: Any, model: Model) -> None:
    """Empty a cache, so that its function runs where it is watched."""
    if not isinstance(cache, cached_property):
        cache.cache_clear()
        return
    name = str(cache.attrname)
    for owner in (model, *model.layout.nodes):
        if getattr(type(owner), name, None) is cache:
            vars(owner).pop(name, None)


def _change_error(mutable: Mutable, last: Any, current: Any, instance: Instance | None) -> HiddenState:
    step = _describe_instance(instance)
    if mutable.is_random:
        return HiddenState(
            f"{step} draws a random number from {mutable.name}, so the search would see one outcome only; "
            f"{randomness.CHOOSE_ADVICE}"
        )
    keys = (
        [key for key in last if not is_same([last[key]], [current.get(key)])]
        if isinstance(last, dict)
        else []
    )
    part = f" (its {keys[0]!r})" if keys else ""
    return HiddenState(
        f"{step} changes {mutable.name}{part}, which is not in the state, so the checker would not see it "
        "change; objects are read-only after setup: declare what changes with var(...) in the model or in a "
        "class of nodes, and assign it a new value, such as a frozen dataclass"
    )
