"""The steps of a model in one state: those that are enabled, that are disabled, and that raise an exception.

Each combination of the options of `choose` is a step of its own, as in a search.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck.checker.notation.values import format_value, sort_entries
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.slot import is_same_state
from dscheck.checker.traces.evidence import build_finding
from dscheck.checker.traces.finding import DisabledStep, Finding, Reason
from dscheck.checker.traces.from_engine import find_actor
from dscheck.checker.traces.stopped_steps import MAX_CHOICES, explain_disabled
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_first

if TYPE_CHECKING:
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.runs.footprint import Footprint
    from dscheck.checker.stepping.positions import Position

MAX_OUTCOMES: Final = 2_000
"""The combinations of one step's choices that are tried."""
_MAX_SUGGESTIONS: Final = 12


@dataclass(frozen=True, slots=True)
class EnabledStep:
    """A step that can be taken in a state."""

    label: str
    """The method with its arguments, and the message that it receives, as in traces."""
    chosen: tuple[str, ...]
    """The option that each `choose` takes, formatted."""
    kind: str
    """action, receive or fault."""
    name: str
    actor: str
    """The node that acts, receives or crashes; empty for steps of the model or the network."""
    is_stuttering: bool
    """Whether it leaves the state as it is."""
    tree: int = field(repr=False, compare=False)
    picks: tuple[int, ...] = field(repr=False, compare=False)

    def __str__(self) -> str:
        return f"{self.label} with {', '.join(self.chosen)} chosen" if self.chosen else self.label


class _Disabled(NamedTuple):
    """A run of a step that a guard has stopped."""

    tree: int
    picks: list[int]


class Moves:
    """The explanations take most of the time, so they are computed on request."""

    def __init__(self, position: Position) -> None:
        self._position, self._system = position, position.system
        self.enabled: list[EnabledStep] = []
        self.unlisted: list[str] = []
        """The steps with more than MAX_OUTCOMES outcomes, of which the later ones were not tried."""
        self._disabled: dict[str, list[_Disabled]] = {}
        """By actor."""
        self._raising: dict[int, Footprint] = {}
        """By tree, the first of its runs that has raised an exception."""
        self._with_message: set[tuple[str, str]] = set()
        """The name and the node of each handler for which a message is in flight."""
        for tree in self._system.trees(*STEPS):
            instance = self._system.instances[tree]
            if not (instance.repeats_steps or instance.lacks_message(position.state)):
                self._try(tree)
        # Trees are numbered in the order in which messages were first sent, which depends on earlier runs.
        self.enabled.sort(key=self._rank)

    def _rank(self, step: EnabledStep) -> tuple[int, str]:
        has_message = self._system.instances[step.tree].delivery is not None
        return STEPS.index(step.kind), step.label if has_message else ""

    def _try(self, tree: int) -> None:
        instance, runs = self._system.instances[tree], self._system.runs(tree, self._position.state)
        actor, disabled = find_actor(instance), []
        for footprint in islice(runs, MAX_OUTCOMES):
            if footprint.error is not None:
                self._raising.setdefault(tree, footprint)
            elif footprint.leaf == DISABLED:
                disabled.append(_Disabled(tree, footprint.run.picks))
            else:
                self.enabled.append(self._describe(tree, footprint))
        if next(runs, None) is not None:
            self.unlisted.append(instance.label())
        if disabled:
            self._disabled.setdefault(actor, []).extend(disabled[:MAX_CHOICES])
        self._with_message.add((instance.name, actor))

    def _describe(self, tree: int, footprint: Footprint) -> EnabledStep:
        instance, run, state = self._system.instances[tree], footprint.run, self._position.state
        after = self._system.encoding.slots.apply(state, *footprint.effects)
        return EnabledStep(
            label=instance.label(run.delivered),
            chosen=tuple(map(format_value, run.chosen)),
            kind=instance.kind,
            name=str(instance.name),
            actor=find_actor(instance),
            is_stuttering=is_same_state(state, after),
            tree=tree,
            picks=tuple(run.picks),
        )

    @property
    def is_terminal(self) -> bool:
        return not (self.enabled or self._raising or self.unlisted)

    def find(self, step: EnabledStep | str, chosen: Sequence[object]) -> EnabledStep:
        """Return the enabled step that the arguments of `Stepper.take` name. Raises DscheckError."""
        if isinstance(step, EnabledStep):
            # The step may be of another state or system. Its picks distinguish options that print alike.
            same = [one for one in self.enabled if one == step]
            if same:
                return next((one for one in same if one.picks == step.picks), same[0])
            chosen = step.chosen
            step = step.label
        named = [one for one in self.enabled if step in (one.label, str(one))]
        stopped = [] if named else list(self._explain_stopped(step))
        if stopped:
            raise DscheckError(f"{step} is not enabled: {'; '.join(stopped)}")
        named = named or [one for one in self.enabled if step in one.label]
        matching = [one for one in named if not chosen or _are_chosen(one, chosen)]
        if len(set(matching)) == 1:
            return matching[0]
        if matching:
            raise DscheckError(f"{step!r} matches several steps; name one of {_join(matching)}")
        options = f" with {', '.join(map(format_value, chosen))} chosen" if chosen else ""
        raise DscheckError(
            f"no enabled step matches {step!r}{options}; enabled: {_join(named or self.enabled)}"
        )

    def _explain_stopped(self, label: str) -> Iterator[str]:
        """Yield why the step with this label cannot be taken."""
        for finding in self.explain_exceptions():
            if finding.failure and finding.raising_step and finding.raising_step.label == label:
                yield f"it raises {finding.failure.error}"
        for actor in (*(node.name for node in self._system.model.layout.nodes), ""):
            for step in self.explain_disabled(actor):
                if step.label == label or step.label.startswith(f"{label} with "):
                    values = "".join(f", where {name} = {value}" for name, value in step.reasons[0].values)
                    yield f"it requires {step.reasons[0].condition}{values}"

    def explain_exceptions(self) -> list[Finding]:
        """Return the first exception of each step that raises one."""
        path = [self._position.entry]
        return [
            build_finding(self._system, path, ("fault", tree, footprint.run.picks))
            for tree, footprint in self._raising.items()
        ]

    def describe_raising(self, actor: str) -> Iterator[str]:
        for tree, footprint in self._raising.items():
            instance = self._system.instances[tree]
            if find_actor(instance) == actor:
                yield f"{instance.label(footprint.run.delivered)} raises {type(footprint.error).__name__}"

    def count_disabled(self, actor: str) -> int:
        return len(self._disabled.get(actor, ())) + len(list(self._list_idle_handlers(actor)))

    def explain_disabled(self, actor: str) -> list[DisabledStep]:
        """Return the disabled steps of a node, or with "" those of the model and the network."""
        steps = []
        for tree, picks in self._disabled.get(actor, ()):
            explained = explain_disabled(self._system, tree, self._position.state, picks)
            steps.append(explained or self._explain_idle(self._system.instances[tree]))
        return [
            *steps,
            *(_lack_message(f"{name}({actor})", name) for name in self._list_idle_handlers(actor)),
        ]

    def _explain_idle(self, instance: Instance) -> DisabledStep:
        """Explain what the report of a deadlock omits: a handler without a message, or a finished process."""
        if instance.kind == "receive":
            return _lack_message(instance.label(), instance.name)
        with self._system.reading(self._position.state):
            processes = instance.processes
            paused = [process.read(self._system.model, instance.args) for process in processes]
        needed = f"another position: it is {paused[0]}" if paused else "an unknown guard"
        if paused and paused[0].frame is None:
            needed = "nothing more: it is done"
        return DisabledStep(instance.label(), instance.name, (Reason(needed),))

    def _list_idle_handlers(self, actor: str) -> Iterator[str]:
        """A handler has an instance for each message, and so none to run if no message is in flight."""
        model = self._system.model
        for handler in model.declared("receive"):
            receivers = (node.name for node in model._behaviour.list_receivers(handler.name))
            if (handler.name, actor) not in self._with_message and actor in receivers:
                yield handler.name


def _are_chosen(step: EnabledStep, options: Sequence[object]) -> bool:
    if len(options) != len(step.chosen):
        return False
    pairs = zip(options, step.chosen, strict=True)
    return all(
        text == option or sort_entries(text) == sort_entries(format_value(option)) for option, text in pairs
    )


def _join(steps: Sequence[EnabledStep]) -> str:
    return join_first(list(map(str, steps)), _MAX_SUGGESTIONS) or "nothing"


def _lack_message(label: str, name: str) -> DisabledStep:
    return DisabledStep(label, name, (Reason("a message that it can receive"),))
