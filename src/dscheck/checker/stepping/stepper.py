"""`Stepper`: a run of a model whose steps the user chooses.

Its states keep every dict in Python's order, as those of a replay do. If a model needs more precision than
that, the run is taken again in a more precise instance; see notation/precision.py.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from os import PathLike
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.precision import (
    NeedsPrecision,
    Precision,
    call_precisely,
    raise_precision,
    with_precision,
)
from dscheck.checker.notation.printing import capturing_prints
from dscheck.checker.notation.properties import LEMMAS, PROPERTIES
from dscheck.checker.rules.audits.surroundings import Surroundings, run_precisely
from dscheck.checker.rules.slot import state_at
from dscheck.checker.rules.system import System, list_default_properties
from dscheck.checker.search.request import checks_deadlock, collect_names, resolve_model
from dscheck.checker.stepping.inspection import Inspection
from dscheck.checker.stepping.lookahead import Lookahead, Searcher
from dscheck.checker.stepping.moves import EnabledStep, Moves
from dscheck.checker.stepping.positions import Position
from dscheck.checker.stepping.statuses import PropertyStatus, describe_moment
from dscheck.checker.traces.from_engine import (
    build_step,
    find_free_variables,
    format_variables,
    read_variables,
)
from dscheck.checker.traces.pictures.page import render_evidence, render_trace_page
from dscheck.checker.traces.replay import Replay, Retraced, replay_trace
from dscheck.checker.traces.saved_results import migrate_saved, read_result, read_saved_trace
from dscheck.checker.traces.terminal import format_counterexample
from dscheck.common.errors import DscheckError
from dscheck.common.files import atomic_write, back_up_foreign
from dscheck.common.formatting import plural
from dscheck.common.limits import Budget, Limits, Progress
from dscheck.common.outcome import render_frame
from dscheck.common.report.text import render_lines
from dscheck.common.report.tree import Block, Figure, Preformatted, Report, Section
from dscheck.common.text import Line, join_lines

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.traces.finding import DisabledStep, Finding
    from dscheck.checker.traces.trace import Step, Trace


DEFAULT_SECONDS: Final = 10.0
_NOTEBOOK_HEIGHT: Final = "640px"
_PYTHON_ORDER: Final = Precision(keeps_all_orders=True)


class _Saved(NamedTuple):
    """A run as plain data, which another system can take."""

    trace: Trace
    finding: Finding | None


class Stepper:
    """A run of a model whose steps you choose, as in the page of `dscheck step`.

    >>> stepper = Stepper("two_phase_commit", nodes=2)
    >>> print(stepper.take("prepare(rm1)").changes[0])
    rm1.state: 'working' => 'prepared'

    Args:
        model: a name or class, as in ``Stepper("raft", nodes=3)``, or an instance.
        properties: check only these properties.
        deadlock: whether a state without an enabled step is a violation, as for `explore`.
        params: the parameters of a model that is given by name or class. If one is named like another
            argument, pass an instance.

    Raises:
        DscheckError: the model is invalid. Any method that runs the model may raise that too.
    """

    def __init__(
        self,
        model: Model | type[Model] | str,
        *,
        properties: Collection[str] | None = None,
        deadlock: bool | None = None,
        **params: Any,
    ) -> None:
        self._model = resolve_model(model, params, Stepper)
        self._selected = collect_names(properties)
        self._deadlock = deadlock
        self._unabridged: tuple[_Saved, int] | None = None
        """The run and the position before `reload`, until the user changes the run."""
        precise = with_precision(self._model, _PYTHON_ORDER)
        self._roots: dict[int, Position] = {}
        """By the index of the initial state."""
        self._system = call_precisely(lambda model: _compile(model, self._selected), precise)
        self.restart()

    # -- the current state

    @property
    def model(self) -> Model:
        """The model, with its parameters."""
        return self._model

    @property
    def position(self) -> int:
        """The number of steps from the initial state to the current one."""
        return self._current.position.number

    @property
    def length(self) -> int:
        """The number of steps of the run, including those after the current state."""
        return self._current.position.find_end().number

    @property
    def state(self) -> dict[str, Any]:
        """The value of each variable, by its name in traces, such as ``s1.term``."""
        values = read_variables(self._system, self._current.position.state)
        return {
            str(variable): list(map(unpack, value)) if isinstance(value, Items) else value
            for variable, value in values.items()
        }

    @property
    def trace(self) -> Trace:
        """The steps up to the current state. `trace.in_flight_at_end` has the messages in flight."""
        return self._current.position.build_trace()

    @property
    def enabled(self) -> tuple[EnabledStep, ...]:
        """The steps that can be taken: one for each outcome of `choose`, but see `unlisted`."""
        return self._inspect(lambda current: tuple(current.moves.enabled))

    @property
    def unlisted(self) -> tuple[str, ...]:
        """The labels of the steps that have more than 2,000 outcomes. The later ones are not tried."""
        return self._inspect(lambda current: tuple(current.moves.unlisted))

    @property
    def disabled(self) -> tuple[DisabledStep, ...]:
        """The steps whose guard fails, each with its `label`, `reasons` and `location`."""
        actors = (*self.trace.nodes, "")
        return self._inspect(
            lambda current: tuple(step for actor in actors for step in current.moves.explain_disabled(actor))
        )

    @property
    def properties(self) -> dict[str, PropertyStatus]:
        """By name, what the run so far shows about each property: `holds`, `text` and `reasons`."""
        return self._inspect(lambda current: {status.name: status for status in current.statuses})

    @property
    def violations(self) -> tuple[Finding, ...]:
        """The violated properties, the exceptions that steps raise, and a deadlock, in the current state."""
        return self._inspect(lambda current: tuple(violation.finding for violation in current.violations))

    @property
    def initial_states(self) -> list[dict[str, str]]:
        """For each initial state, the variables in which they differ, formatted."""
        free = find_free_variables(self._system)
        states = (format_variables(self._system, state) for state in self._system.initial)
        return [{name: variables[name] for name in free} for variables in states]

    # -- moving

    def take(self, step: EnabledStep | str, *chosen: object) -> Step:
        """Take a step, and return it with its effects.

        Args:
            step: one of `enabled`, or its label, or a part that only one label has.
            chosen: the option of each `choose`, as a value or as traces print it.

        Raises:
            DscheckError: the step is not enabled, with its failing guard; or several steps match.
        """
        self._advance(lambda moves: moves.find(step, chosen))
        taken = self._current.position.step
        assert taken is not None
        return taken

    def preview(self, step: EnabledStep | str, *chosen: object) -> Step:
        """Return the effects of a step without taking it. The arguments are those of `take`."""

        def build(current: Inspection) -> Step:
            found, state = current.moves.find(step, chosen), current.position.state
            after, occurrence = self._system.apply_step(found.tree, state, found.picks)
            return build_step(self._system, occurrence, state, after, found.picks)

        return self._inspect(build)

    def back(self, steps: int = 1) -> None:
        """Go back. The later steps are kept for `forward`, until you take another one."""
        self.go_to(self.position - steps)

    def forward(self, steps: int = 1) -> None:
        """Take the next steps of the run again."""
        self.go_to(self.position + steps)

    def go_to(self, position: int) -> None:
        """Go to the state after this many steps of the run. Raises DscheckError if there is none."""
        run = self._current.position.find_end().list_history()
        if not 0 <= position < len(run):
            raise DscheckError(f"there is no position {position}: the run has {plural(len(run) - 1, 'step')}")
        self._enter(run[position])
        if self._unabridged is not None:
            self._unabridged = self._unabridged[0], position

    def restart(self, initial: int = 0) -> None:
        """Go to the initial state with this index in `initial_states`."""
        states = self._system.initial
        if not 0 <= initial < len(states):
            raise DscheckError(f"there is no initial state {initial}: choose one from 0 to {len(states) - 1}")
        self._enter(self._roots.setdefault(initial, Position(self._system, (-1, [], states[initial]))))
        self._unabridged = None

    def walk(self, steps: int = 20, *, seed: int | None = None) -> int:
        """Take random steps that change the state, and return their number.

        The walk ends early at a violation, beyond a bound, or if there is no such step.
        """
        random = Random(seed)

        def draw(moves: Moves) -> EnabledStep:
            return random.choice([step for step in moves.enabled if not step.is_stuttering])

        for count in range(steps):
            if all(step.is_stuttering for step in self.enabled):
                return count
            self._advance(draw)
            if self.violations or not self._current.position.is_within_bounds:
                return count + 1
        return steps

    # -- searching

    def find_violation(
        self,
        name: str | None = None,
        *,
        states: int | None = None,
        time: float | None = DEFAULT_SECONDS,
        progress: Progress | None = None,
    ) -> Lookahead:
        """Search from the current state for a violation, and go to the nearest one.

        Args:
            name: look only for a violation of this property, or for "deadlock".
            states: stop after this many states.
            time: stop after this many seconds; None for no limit.
            progress: as for `explore`.

        Returns:
            An outcome that is true if a violation was found. If not, it says how far the search came.
        """
        selected, deadlock = self._selected, self._checks_deadlock
        if name == "deadlock":
            selected, deadlock = (), True
        elif name is not None:
            statuses = self.properties.values()
            kinds = {*PROPERTIES, *LEMMAS} - {"sometimes"}
            self._check_name(name, "property", [status.name for status in statuses if status.kind in kinds])
            selected, deadlock = (name,), False
        searcher = self._create_searcher(progress, states=states, time=time)
        return self._go_to_found(searcher.find_violation(selected, deadlock=deadlock))

    def find_goal(
        self,
        name: str,
        *,
        states: int | None = None,
        time: float | None = DEFAULT_SECONDS,
        progress: Progress | None = None,
    ) -> Lookahead:
        """As `find_violation`, for the nearest state in which the @sometimes method `name` is true."""
        self._check_name(name, "goal", [method.name for method in self._model.declared("sometimes")])
        searcher = self._create_searcher(progress, states=states, time=time)
        return self._go_to_found(searcher.find_goal(name))

    def _check_name(self, name: str, noun: str, names: Sequence[str]) -> None:
        if name not in names:
            raise DscheckError(f"{self._model} has no {noun} {name!r}; it has {', '.join(names) or 'none'}")

    def _create_searcher(self, progress: Progress | None, **limits: Any) -> Searcher:
        needed = self._system.model.layout.precision._replace(keeps_all_orders=False)
        return Searcher(with_precision(self._model, needed), self._current.position, progress, **limits)

    def _go_to_found(self, lookahead: Lookahead) -> Lookahead:
        if lookahead.trace is None:
            return lookahead
        replay = self._adopt(self._model, _Saved(lookahead.trace, lookahead.finding), self._selected)
        if replay.obstacle is None and (replay.finding is None) == (lookahead.finding is None):
            return lookahead
        sentence = "Undecided: the search found a run, but a replay does not confirm it"
        return replace(lookahead, is_found=False, sentence=sentence, finding=None)

    # -- other models and saved runs

    def reload(self, model: Model | type[Model] | str, **params: Any) -> Replay:
        """Continue with a changed model, and keep the run as far as that model allows it.

        Until you take another step, a later `reload` tries the whole run again. After an error, all is as
        before.

        Returns:
            The replay of the run, with its `differences`, and the `obstacle` if a step is no longer possible.
        """
        saved, position = self._unabridged or (self._save_run(), self.position)
        replay = self._adopt(resolve_model(model, params, Stepper), saved, self._selected)
        self.go_to(min(position, self.length))
        self._unabridged = saved, position
        return replay

    def load(self, saved: Mapping[str, Any] | str | PathLike[str]) -> Replay:
        """Take the steps of a saved counterexample or run, and go to its end. The result is as for `reload`.

        Args:
            saved: a file of `explore --json` or of `save`, or the output of `to_json`. The model and its
                parameters remain those of this stepper.
        """
        data = saved if isinstance(saved, Mapping) else read_result(Path(saved))
        source = "the saved result" if isinstance(saved, Mapping) else saved
        trace, finding = read_saved_trace(migrate_saved(data, source, type(self._model)), source)
        model, selected = self._model, self._selected
        if finding is not None and finding.kind in (*PROPERTIES, *LEMMAS):
            names = list_default_properties(model) if selected is None else selected
            if finding.name not in names and finding.name in (
                one.name for one in model.declared(finding.kind)
            ):
                selected = (*names, finding.name)
        replay = self._adopt(model, _Saved(trace, finding), selected)
        self._unabridged = _Saved(trace, finding), len(trace.steps)
        return replay

    def to_json(self) -> dict[str, Any]:
        """Return the run up to the current state, with its first violation, as `explore --json` does."""
        return {**self._inspect(lambda current: current.result).to_json(), "sentence": self.sentence()}

    def save(self, file: str | PathLike[str]) -> None:
        """Write `to_json` to a file, which `dscheck replay` and `dscheck step` open."""
        text = json.dumps(self.to_json(), indent=2)
        back_up_foreign(Path(file), b'{\n  "schema": "dscheck.result/')
        with atomic_write(Path(file)) as temporary:
            temporary.write_text(f"{text}\n", "utf-8")

    # -- reports

    def sentence(self) -> str:
        """Return one sentence on the current state: its first violation, or else its position."""
        if (result := self._inspect(lambda current: current.result)).finding is not None:
            return result.sentence()
        return f"{type(self._model).__name__} {describe_moment(self.position)}"

    def to_html(self) -> str:
        """Return a self-contained page with the run up to the current state, and the enabled steps."""
        report, trace = self._build_report()
        return render_trace_page(report, trace)

    def _build_report(self) -> tuple[Report, Trace]:
        result = self._inspect(lambda current: current.result)
        finding, trace = result.finding, result.trace
        assert trace is not None
        evidence = Figure(
            lambda: render_evidence(trace, finding, shows_states=not trace.steps),
            fallback=[Preformatted(format_counterexample(trace, finding))],
        )
        steps = [Line("plain", f"     {step}") for step in self.enabled or ["nothing"]]
        blocks: list[Block] = [evidence, Section("enabled", [Preformatted(steps)])]
        return Report(self.sentence(), result.verdict if finding else None, blocks), trace

    def __repr__(self) -> str:
        return f"<{self.sentence()}>"

    def __str__(self) -> str:
        report, _ = self._build_report()
        return join_lines(render_lines(report))

    def _repr_html_(self) -> str:
        return render_frame(self.to_html(), _NOTEBOOK_HEIGHT)

    # -- positions and systems

    @property
    def _checks_deadlock(self) -> bool:
        return checks_deadlock(type(self._model)) if self._deadlock is None else self._deadlock

    def _enter(self, position: Position) -> None:
        self._current = Inspection(position, self._selected, deadlock=self._checks_deadlock)

    @capturing_prints()
    def _inspect[T](self, function: Callable[[Inspection], T]) -> T:
        """Call a function on the current position, and again in a more precise system if it needs one."""
        while True:
            try:
                assert self._system.surroundings is not None
                with self._system.surroundings.undoing_on_restart():
                    return function(self._current)
            except NeedsPrecision as error:
                precision = raise_precision(self._system.model.layout.precision, error)
                position, unabridged = self.position, self._unabridged
                self._adopt(self._model, self._save_run(), self._selected, precision)
                self.go_to(min(position, self.length))
                self._unabridged = unabridged

    def _advance(self, select: Callable[[Moves], EnabledStep]) -> None:
        def take(current: Inspection) -> Position:
            step = select(current.moves)
            return current.position.take(step.tree, step.picks)

        self._enter(self._inspect(take))
        self._unabridged = None

    def _save_run(self) -> _Saved:
        end = self._current.position.find_end()
        if end.replay is None:
            return _Saved(end.build_trace(), None)
        return _Saved(replace(end.build_trace(), loop=end.replay.trace.loop), end.replay.finding)

    def _adopt(
        self,
        model: Model,
        saved: _Saved,
        selected: tuple[str, ...] | None,
        precision: Precision = _PYTHON_ORDER,
    ) -> Replay:
        """Make a saved run the current one, and go to its end. After an error, nothing has changed."""
        is_same = model is self._model and selected == self._selected

        def retrace(precise: Model) -> tuple[System, Retraced]:
            is_compiled = is_same and precise is self._system.model
            system = self._system if is_compiled else _compile(precise, selected)
            retraced = Retraced(system, saved.trace, self._current.position.find_initial_index())
            system.audit_precision(retraced.path, len(retraced.path), Budget(Limits()))
            return system, retraced

        system, retraced = run_precisely(
            retrace, with_precision(self._system.model if is_same else model, precision)
        )
        replay = None
        if saved.finding is not None and retraced.obstacle is None:
            replay = _confirm(model, saved, selected)

        if system is not self._system:
            self._roots = {}
        self._model, self._selected, self._system = model, selected, system
        self.restart(system.initial.index(state_at(retraced.path, 0)))
        position = self._current.position
        for entry, step in zip(retraced.path[1:], retraced.steps, strict=True):
            position = position.add(entry, step)
        position.following = None
        position.replay = replay if replay is not None and replay.finding is not None else None
        self._enter(position)
        finding, differences = None if replay is None else replay.finding, tuple(retraced.differences)
        had_finding = saved.finding is not None
        return Replay(
            self.trace, saved.trace, finding, differences, retraced.obstacle, had_finding=had_finding
        )


def _compile(model: Model, selected: Sequence[str] | None) -> System:
    return System(model, properties=selected, surroundings=Surroundings(model), direct="off")


def _confirm(model: Model, saved: _Saved, selected: Sequence[str] | None) -> Replay | None:
    """Replay a counterexample; None if the model no longer has its property."""
    assert saved.finding is not None
    kind, name = saved.finding.kind, saved.finding.name
    if kind not in ("deadlock", "fault"):
        methods = model.declared("refines" if kind == "initial" else kind)
        if name not in (method.name for method in methods):
            return None
    return replay_trace(model, saved.trace, saved.finding, selected)
