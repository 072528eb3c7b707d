"""Runs dscheck on a model in one mode, and lists where it disagrees with the reference search."""

from __future__ import annotations

import importlib
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from dscheck import DscheckError, Model, Reading, Verdict, explore, follow, prove
from model_checker.plain_python.generator import Program, generate
from model_checker.plain_python.logs import Event, draw_forbidden_log, draw_run
from model_checker.plain_python.notation import Node
from model_checker.plain_python.reference import Reference
from support.doubts import decide_without_coverage

SEARCHES: dict[str, dict[str, Any]] = {
    "default": {},
    "direct": {"direct": "on"},
    "footprints": {"direct": "off"},
    "workers": {"workers": 2},
    "no-symmetry": {"symmetry": "off"},
    "symmetry": {"symmetry": "on"},
    "symbolic": {"engine": "symbolic"},
}
"""The options of `explore` in the modes that are one complete search."""

MODES = (*SEARCHES, "resume", "walks", "prove", "follow")

VERDICTS = {Verdict.HOLDS: "holds", Verdict.VIOLATED: "violated", Verdict.INVALID: "exception"}

PROOF_SECONDS = 1
"""A proof may end undecided, so this limit cannot make a test fail."""

_module_numbers = count()


class Disagreement(NamedTuple):
    kind: str
    detail: str


@contextmanager
def load_model(source: str) -> Iterator[type[Model]]:
    """Import the source from a file, since dscheck reads the source of methods."""
    name = f"plain_model_{next(_module_numbers)}"
    with TemporaryDirectory() as folder:
        Path(folder, f"{name}.py").write_text(source, "utf-8")
        sys.path.insert(0, folder)
        try:
            members = vars(importlib.import_module(name)).values()
            (cls,) = (cls for cls in members if Model in getattr(cls, "__bases__", ()))
            yield cls
        finally:
            sys.path.remove(folder)
            sys.path_importer_cache.pop(folder, None)
            sys.modules.pop(name, None)


class Comparison:
    """A model and its result in Python. The mode "follow" is only for a generated model."""

    def __init__(self, source: str, *, depends_only_on_contents: bool, seed: int = 0, **params: Any) -> None:
        self.source, self.params, self.seed = source, params, seed
        self.depends_only_on_contents = depends_only_on_contents
        self.source_without_property = source
        self.reference = Reference(source, **params)
        self.expected = self.reference.search()

    @classmethod
    def of_seed(cls, seed: int, generate: Callable[[int], Program] = generate) -> Comparison:
        program = generate(seed)
        comparison = cls(program.source, depends_only_on_contents=program.depends_only_on_contents, seed=seed)
        comparison.source_without_property = program.source_without_property
        return comparison

    def applies(self, mode: str) -> bool:
        if mode in ("symmetry", "no-symmetry"):
            return bool(self.reference.model.all(Node))
        if mode == "prove":
            return bool(self.reference.calls["always"])
        return mode != "follow" or self.expected.verdict != "exception"

    def compare(self, mode: str) -> list[Disagreement]:
        if not self.applies(mode):
            return []
        try:
            if mode == "follow":
                return list(self._compare_logs())
            with load_model(self.source) as cls:
                return list(self._compare_model(cls, mode))
        except DscheckError as error:
            if mode == "symmetry" and ("symmetr" in str(error) or "interchangeable" in str(error)):
                return []
            return [Disagreement("refused", f"{type(error).__name__}: {error}")]

    def _compare_model(self, cls: type[Model], mode: str) -> Iterator[Disagreement]:
        if mode == "walks":
            result = explore(cls(**self.params), walks=30, length=8, seed=self.seed, workers=1)
            yield from self._compare_partial(result)
        elif mode == "prove":
            # A short base case leaves the verdict to the induction.
            search = (3, 20_000)[self.seed % 2]
            yield from self._compare_partial(prove(cls(**self.params), search=search, time=PROOF_SECONDS))
        elif mode == "resume":
            with TemporaryDirectory() as folder:
                half = max(1, self.expected.count_contents() // 2)
                result = explore(cls(**self.params), checkpoint=folder, states=half)
                if result.stop == "states":
                    result = explore(cls(**self.params), checkpoint=folder)
                yield from self._compare_complete(result)
        else:
            yield from self._compare_complete(explore(cls(**self.params), **SEARCHES[mode]))

    def _compare_verdict(self, result: Any) -> Iterator[Disagreement]:
        verdict = VERDICTS.get(decide_without_coverage(result), "undecided")
        if verdict != self.expected.verdict:
            kind = "undecided" if verdict == "undecided" else "wrong verdict"
            yield Disagreement(kind, f"Python: {self.expected.verdict}; dscheck: {result.sentence()}")
        elif result.trace is not None:
            kind = result.finding.kind
            if problem := self.reference.check_trace(result.trace.to_json(), kind):
                yield Disagreement("unreal trace", problem)

    def _compare_partial(self, result: Any) -> Iterator[Disagreement]:
        if result.verdict is not Verdict.UNDECIDED:
            yield from self._compare_verdict(result)

    def _compare_complete(self, result: Any) -> Iterator[Disagreement]:
        yield from self._compare_verdict(result)
        if VERDICTS.get(decide_without_coverage(result)) != self.expected.verdict:
            return
        length = None if result.trace is None else len(result.trace.steps)
        if length != self.expected.length:
            yield Disagreement("wrong length", f"Python: {self.expected.length} steps; dscheck: {length}")
        if self.expected.length is None:
            least = self.expected.count_contents()
            most = least if self.depends_only_on_contents else len(self.expected.states)
            if not least <= result.states <= most:
                kind = "too few states" if result.states < least else "too many states"
                yield Disagreement(kind, f"Python: {least} to {most}; dscheck: {result.states}")

    def _compare_logs(self) -> Iterator[Disagreement]:
        source, rng = self.source_without_property, Random(self.seed)
        reference = Reference(source)
        run = draw_run(reference, rng)
        forbidden = run and draw_forbidden_log(reference, rng, run, reference.search().states)
        with load_model(source) as cls:
            for events, expected in ((run, Verdict.HOLDS), (forbidden, Verdict.VIOLATED)):
                if events and (result := follow_events(cls(), events)).verdict is not expected:
                    kind = "undecided" if result.verdict is Verdict.UNDECIDED else "wrong verdict"
                    word = "allows" if expected is Verdict.HOLDS else "forbids"
                    yield Disagreement(kind, f"Python {word} the log; dscheck: {result.sentence()}\n{events}")


def follow_events(model: Model, events: list[Event]) -> Any:
    def read(model: Model, record: dict[str, int]) -> Reading:
        event = events[record["event"]]
        if event.message:
            return Reading(receives=event.message, after=event.after)
        return Reading(event.name, event.arguments, after=event.after)

    return follow(model, [{"event": number} for number in range(len(events))], mapping=read, hidden=["none"])
