"""The commands of the page, carried out on a `Stepper`.

A command is a JSON object such as {"command": "take", "index": 3, "version": 17}. Its fields are numbers, or
names that are looked up in the model; none is evaluated. The reply is the new view. Each change increases the
`version`, so that a command that refers to an earlier view, as of another tab, takes no wrong step.
"""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager
from threading import Event
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.properties import LEMMAS, LIVENESS, SAFETY
from dscheck.checker.notation.source import format_line
from dscheck.checker.stepping.browser import view
from dscheck.checker.traces.saved_results import parse_result
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_duration, plural
from dscheck.common.limits import LimitReached, enforce_limits
from dscheck.common.stored import Shape, find_mismatch
from dscheck.common.user_frames import last_user_frame

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.stepping.browser.sources import Sources
    from dscheck.checker.stepping.browser.view import Json
    from dscheck.checker.stepping.inspection import Inspection
    from dscheck.checker.stepping.moves import EnabledStep
    from dscheck.checker.stepping.stepper import Stepper
    from dscheck.checker.traces.replay import Replay

_COMMANDS: Final[dict[str, Shape]] = {
    "show": {},
    "poll": {"version": int},
    "take": {"index": int, "version": int},
    "preview": {"index": int, "version": int},
    "go": {"position": int},
    "restart": {"index": int},
    "walk": {"steps": int},
    "search": {"kind": {"violation", "goal"}, "name": (str, None), "seconds": float},
    "load": {"name": str, "text": str},
    "save": {},
}
_MAX_SECONDS: Final = 30.0
"""For any command, apart from the time of a search. A method of the model may never return."""
_MAX_SEARCH_SECONDS: Final = 3_600
_MAX_WALK: Final = 1_000
_MAX_INITIAL_STATES: Final = 200
_MAX_DIFFERENCES: Final = 6


class BadCommand(DscheckError):  # noqa: N818
    """The request is not one that the page sends."""


class Session:
    def __init__(
        self,
        stepper: Stepper,
        sources: Sources,
        locate_errors: Callable[[type[Model]], AbstractContextManager[object]],
    ) -> None:
        """`locate_errors` turns an exception of the user's code into a DscheckError with its line."""
        self._stepper, self._sources, self._locate_errors = stepper, sources, locate_errors
        self._version = 0
        self._notice: Json | None = None
        """The outcome of the latest command."""
        self._file_error = ""
        self._stop_requested = Event()
        self._progress: Mapping[str, float] = {}

    def answer(self, request: Any) -> Json:
        """Carry out a command. Raises BadCommand."""
        problem = find_mismatch(request, {"command": set(_COMMANDS), "opened?": {"*": bool}})
        if problem := problem or find_mismatch(request, _COMMANDS[request["command"]]):
            raise BadCommand(f"invalid command: {problem}")
        command, is_current = request["command"], request.get("version", self._version) == self._version
        if command == "poll" and is_current and not self._sources.has_changed:
            return {}
        if command in ("preview", "save"):
            with self._reporting_errors():
                return self._query(request) if is_current else {}
        elif command not in ("show", "poll") and is_current:
            self._version, self._notice = self._version + 1, None
            seconds = min(request["seconds"], _MAX_SEARCH_SECONDS) if command == "search" else 0
            with self._reporting_errors(_MAX_SECONDS + max(0, seconds)):
                self._change(request)
        if self._sources.has_changed:
            self._reload()
        return {"view": self._describe(request.get("opened", {}))}

    def report_progress(self, *, stop: bool) -> Json:
        """Return the counters of the running search, and end it on request. Any thread may call this."""
        if stop:
            self._stop_requested.set()
        return {"states": self._progress.get("states", 0)}

    def announce(self, subject: str, replay: Replay) -> None:
        """Show how much of a run has remained after it was loaded, or after the model has changed."""
        kept, count = len(replay.trace.steps), len(replay.saved.steps)
        if replay.obstacle is not None:
            text = f"{subject}. Step {kept + 1} of {count} is no longer possible: {replay.obstacle}"
        elif replay.had_finding and replay.finding is None:
            text = f"{subject}. The run is still possible, but its violation no longer occurs"
        else:
            text = f"{subject}, with the run of {plural(count, 'step')}" if count else subject
        details = list(replay.differences[:_MAX_DIFFERENCES])
        if hidden := len(replay.differences[_MAX_DIFFERENCES:]):
            details.append(f"and {hidden:,} more differences")
        self._notify("note" if replay.obstacle is None and not details else "warning", text, details)

    def _notify(self, role: str, text: str, details: Sequence[str] = ()) -> None:
        self._notice = {"role": role, "text": text, "details": details}

    @contextmanager
    def _limited(self, seconds: float = _MAX_SECONDS) -> Iterator[None]:
        try:
            with self._locate_errors(type(self._stepper.model)), enforce_limits(seconds):
                yield
        except LimitReached as reached:
            limit, frame = format_duration(seconds), last_user_frame(reached)
            where = f", at {format_line(frame.filename, frame.lineno or 0)}" if frame else ""
            raise DscheckError(
                f"stopped after {limit}{where}: does a method of the model loop forever?"
            ) from None

    @contextmanager
    def _reporting_errors(self, seconds: float = _MAX_SECONDS) -> Iterator[None]:
        try:
            with self._limited(seconds):
                yield
        except DscheckError as error:
            self._notify("bad", str(error))

    # -- commands

    def _query(self, request: Json) -> Json:
        if request["command"] == "preview":
            step = self._stepper.preview(self._get_step(request["index"]))
            return {"step": view.describe_step(step, self._stepper.trace.shown_state())}
        name = f"{type(self._stepper.model).__name__}-{self._stepper.position}.json"
        return {"file": name, "text": json.dumps(self._stepper.to_json(), indent=2)}

    def _change(self, request: Json) -> None:
        match request["command"]:
            case "take":
                self._stepper.take(self._get_step(request["index"]))
            case "go":
                self._stepper.go_to(request["position"])
            case "restart":
                self._stepper.restart(request["index"])
            case "walk":
                self._walk(request["steps"])
            case "search":
                self._search(request["kind"], request["name"], request["seconds"])
            case "load":
                self._load(request["name"], request["text"])

    def _get_step(self, index: int) -> EnabledStep:
        enabled = self._stepper.enabled
        if not 0 <= index < len(enabled):
            raise DscheckError(f"there is no enabled step {index}")
        return enabled[index]

    def _walk(self, steps: int) -> None:
        if not 1 <= steps <= _MAX_WALK:
            raise DscheckError(f"a walk has from 1 to {_MAX_WALK:,} steps, and not {steps}")
        if (taken := self._stepper.walk(steps)) < steps:
            text = (
                f"The walk has ended after {plural(taken, 'step')}" if taken else "No step changes this state"
            )
            self._notify("note", text)

    def _search(self, kind: str, name: str | None, seconds: float) -> None:
        if not 0 < seconds <= _MAX_SEARCH_SECONDS:
            raise DscheckError(f"a search takes up to {_MAX_SEARCH_SECONDS:,} seconds, and not {seconds}")

        def note_progress(counters: Mapping[str, float]) -> None:
            self._progress = counters
            if self._stop_requested.is_set():
                raise KeyboardInterrupt

        self._stop_requested.clear()
        self._progress = {}
        if kind == "goal":
            found = self._stepper.find_goal(name or "", time=seconds, progress=note_progress)
        else:
            found = self._stepper.find_violation(name, time=seconds, progress=note_progress)
        if found.stop == "interrupted" and not self._stop_requested.is_set():
            raise KeyboardInterrupt  # it was Ctrl-C, which ends the command
        self._notify("note" if found or found.stop == "exhausted" else "warning", found.sentence, found.notes)

    def _load(self, name: str, text: str) -> None:
        saved = parse_result(text, name)
        self.announce(f"Opened {name}", self._stepper.load(saved))
        assert self._notice is not None
        origin, model = saved["model"], self._stepper.model
        differences = [
            f"it was saved with {key} {value}, and not {model.params[key]}"
            for key, value in origin["params"].items()
            if model.params.get(key, value) != value
        ]
        if origin["name"] != type(model).__qualname__:
            differences.insert(0, f"it was saved for {origin['name']}, and not {type(model).__qualname__}")
        if differences:
            self._notify("warning", self._notice["text"], [*differences, *self._notice["details"]])

    def _reload(self) -> None:
        self._version += 1
        try:
            with self._limited(), self._sources.reloading() as model:
                self.announce("Reloaded the model", self._stepper.reload(model))
        except DscheckError as error:
            self._file_error, self._notice = str(error), None
        else:
            self._file_error = ""

    # -- the view

    def _describe(self, opened: Mapping[str, bool]) -> Json:
        """If the model misuses the notation in this state, the user can still see it, and go back."""
        model, inspect = self._stepper.model, self._stepper._inspect
        try:
            with self._limited():
                details = inspect(lambda current: self._describe_details(current, opened))
        except DscheckError as error:
            details = {
                "error": str(error),
                "diagram": inspect(lambda current: view.draw_run(current.position)),
            }
        return {
            "version": self._version,
            "model": type(model).__name__,
            "params": ", ".join(f"{name} {value}" for name, value in model.params.items()),
            "isEditable": self._sources.is_editable,
            "notice": self._notice,
            "fileError": self._file_error,
            **inspect(lambda current: view.describe_state(current.position)),
            **details,
        }

    def _describe_details(self, current: Inspection, opened: Mapping[str, bool]) -> Json:
        statuses, violations = current.statuses, current.violations
        return {
            "initial": self._describe_initial_states(current) if current.position.number == 0 else None,
            "groups": view.describe_groups(current, opened),
            "remarks": list(view.list_remarks(current)),
            "properties": view.describe_properties(statuses, opened),
            "violations": [
                view.describe_violation(current.build_result(violation).sentence(), violation.finding)
                for violation in violations
            ],
            "targets": [status.name for status in statuses if status.kind in (*SAFETY, *LEMMAS, *LIVENESS)],
            "goals": [status.name for status in statuses if status.kind == "sometimes"],
            "diagram": view.draw_run(current.position, *(violations[0] if violations else ())),
        }

    def _describe_initial_states(self, current: Inspection) -> Json | None:
        states = current.position.system.initial
        if len(states) == 1:
            return None
        return {
            "count": len(states),
            "current": current.position.find_initial_index(),
            "states": list(view.describe_initial_states(current.position, _MAX_INITIAL_STATES)),
        }
