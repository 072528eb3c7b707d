"""`Result`: the outcome of a search, with its report, its JSON and its state graph.

Some keys of the JSON, such as "promises" for `properties`, are the names that fields had in earlier releases.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import asdict, astuple, dataclass, replace
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.marks import declared_in
from dscheck.checker.notation.properties import COUNTED
from dscheck.checker.rules import phases
from dscheck.checker.search.diagnostics.coverage import GoalRun, describe_coverage
from dscheck.checker.search.diagnostics.profile import tabulate_costs, tabulate_fallbacks, tabulate_phases
from dscheck.checker.search.outcome import find_origin
from dscheck.checker.search.reports.headline import format_headline
from dscheck.checker.search.reports.summary import describe_property, format_summary
from dscheck.checker.search.request import Request
from dscheck.checker.search.search_outcome import SearchOutcome
from dscheck.common.errors import DscheckError
from dscheck.common.notices import Notice
from dscheck.common.outcome import to_plain_json
from dscheck.common.report.tree import Block, Fact, Figure, Paragraph, Report, Section, Table
from dscheck.common.stored import RESULT
from dscheck.common.text import escape_unprintable
from dscheck.common.verdict import Verdict
from dscheck.common.version import version

if TYPE_CHECKING:
    import networkx as nx

    from dscheck.checker.notation.model import Model


@dataclass(frozen=True, kw_only=True, repr=False)
class Result(SearchOutcome):
    """The outcome of `explore`.

    `stop` is exhausted, depth, violation, states, time, memory, interrupted, workers or walks. A result keeps
    the stored states alive, for `to_networkx`.

    With `keep_going`, the verdict, the finding and the statistics are still those of the first search, and
    `seconds` is the time of all. The later searches are in `violations` and `remainder`.
    """

    goal_run: GoalRun | None = None
    """The run to a goal that the command `explore` exports, if there is no counterexample."""

    def sentence(self) -> str:
        return format_headline(self)

    def _list_undecided_parts(self) -> Iterator[Notice]:
        reasons = self.undecided
        if self.verdicts:
            reasons = {one.name: one.detail for one in self.verdicts if one.verdict is Verdict.UNDECIDED}
        yield from (Notice.of_undecided(name, reason) for name, reason in reasons.items())
        if self.unfinished and self.unfinished not in reasons.values():
            yield Notice("undecided", self.unfinished)

    def _list_doubt_notices(self) -> Iterable[Notice]:
        return self.total_account.list_notices()

    def summary_rows(self, *, verbose: bool = False) -> Iterator[tuple[str, str]]:
        return format_summary(self, verbose=verbose or self.shows_profile)

    def report(self, *, verbose: bool = False) -> Report:
        """Return the report. `verbose` adds whole states, all failing guards, and internal statistics."""
        if verbose and not self.shows_states:
            return replace(self, shows_states=True).report()
        if not self.found:
            return super().report()
        from dscheck.checker.search.reports.all_properties import build_report

        last = self.found[-1] if self.remainder is None else self.remainder
        diagnostics = replace(
            last, phases=self.phases, parallel_phases=self.parallel_phases
        )._build_diagnostics()
        return build_report(self, self._format_parameters(), list(diagnostics))

    def _height(self) -> int:
        return super()._height() + sum(violation._height() for violation in self.found)

    def _describe_finding(self) -> list[Fact]:
        facts = super()._describe_finding()
        if self.invocation is not None:
            facts.append(Fact("repeat", f"with version {version()}: {self.invocation}"))
        return facts

    def _build_details(self) -> Iterator[Block]:
        yield from super()._build_details()
        if self.verdicts:
            from dscheck.checker.search.reports.all_properties import tabulate_verdicts

            yield tabulate_verdicts(self)
        elif self.finding is None and self.properties:
            yield Figure(self._draw_properties)
        yield from self._build_diagnostics()

    def _build_diagnostics(self) -> Iterator[Block]:
        if self.coverage is not None:
            yield from describe_coverage(self.coverage)
        if self.shows_profile:
            yield tabulate_costs(self.profile)
            yield from tabulate_fallbacks(self.profile)
            if self.has_machine_code:
                yield Paragraph("The search ran as machine code.")
            elif self.machine_code_obstacle:
                yield Paragraph(escape_unprintable(f"No machine code: {self.machine_code_obstacle}."))
            yield from tabulate_phases(self.phases, self.parallel_phases)

    def _draw_properties(self) -> str:
        from dscheck.common.report.html import render_block  # slow to import, and seldom needed

        rows = [describe_property(self, checked) for checked in self.properties]
        return render_block(Section("Properties", [Table(["property", "kind", "result"], rows)]))

    def to_networkx(self, limit: int = 10_000) -> nx.MultiDiGraph[int]:
        """Return the state graph; `StateGraph.to_networkx` lists its attributes.

        It has only what the search has visited. If that is not all, `graph.graph["incomplete"]` says why.

        Raises:
            DscheckError: it has more than `limit` states, or this kind of search stores no graph.
        """
        if self.request.cluster:
            raise DscheckError("a cluster keeps no state graph: explore without cluster=...")
        if self.graph is None and self.remainder is not None:
            raise DscheckError("with keep_going, only the last search keeps its state graph: use `remainder`")
        if self.graph is None and self.depth == -1:
            raise DscheckError(f"there is no state graph, since {self.sentence()}")
        if self.graph is None:
            if self.auto_walks is not None and self.auto_walks.has_found_trace:
                raise DscheckError("random walks keep no state graph: explore with auto_walks=False")
            if self.request.walks:
                subject = "random walks keep"
            elif self.nodes is not None:  # the size of a decision diagram, not the model's nodes
                subject = "a symbolic search keeps"
            else:
                subject = "a search with symmetry reduction keeps"
            raise DscheckError(
                f"{subject} no state graph: explore without walks=..., engine=... and symmetry=..."
            )
        return self.graph.to_networkx(limit, self.stop)

    def to_json(self) -> dict[str, Any]:
        """Return the result as JSON-compatible data, as described in docs/reference/json.md#explore."""
        data = {
            **self._header_json(RESULT),
            "engine": self.engine,
            "race": self.race,
            "symmetry": None if self.symmetry is None else asdict(self.symmetry),
            "has_merged_steps": self.has_merged_steps,
            **self._evidence_json(),
            "repeat": None if self.invocation is None else str(self.invocation),
            **self._trace_summary_json(),
            "goal_run": None if self.goal_run is None else self.goal_run.to_json(),
            "covered": {
                "states": self.states,
                "states_accuracy": self.states_accuracy,
                "walks": self.walks,
                "auto_walks": None if self.auto_walks is None else asdict(self.auto_walks),
                "transitions": self.transitions,
                "depth": self.depth,
                "levels": list(self.levels),
                "frontier": self.frontier,
                "pruned": self.pruned,
                "merged": self.merged,
                "ended": self.terminal_states,
                "counts": dict(self.counts),
                "actions": dict(self.actions),
                "promises": [asdict(checked) for checked in self.properties],
                "goals": [asdict(goal) for goal in self.goals],
                "unjudged": list(self.unchecked_liveness),
                "undecided": dict(self.undecided),
                "stuck": self.stuck,
            },
            "coverage": None if self.coverage is None else self.coverage.to_json(),
            "cost": {
                "seconds": round(self.seconds, 3),
                "python_calls": self.python_calls,
                "python_seconds": round(self.python_seconds, 3),
                "audited": self.audited,
                "store_bytes": self.store_bytes,
                "value_bytes": self.value_bytes,
                "bytes_per_state": round(self.bytes_per_state, 2),
                "nodes": self.nodes,
                "cluster": None if self.cluster is None else asdict(self.cluster),
                **(self._profile_json() if self.shows_profile else {}),
            },
        }
        if self.request.keep_going:
            data |= {
                "verdicts": [entry.to_json() for entry in self.verdicts],
                "violations": [violation.to_json() for violation in self.found],
                "remainder": None if self.remainder is None else self.remainder.to_json(),
                "unfinished": self.unfinished,
            }
        return to_plain_json(data)

    def _profile_json(self) -> dict[str, Any]:
        serial = phases.list_serial_seconds(self.phases, self.parallel_phases)
        return {
            "profile": [asdict(cost) for cost in self.profile],
            "machine_code": {"is_used": self.has_machine_code, "obstacle": self.machine_code_obstacle},
            "lost_paths": [{**asdict(lost), "fast_path": lost.fast_path.value} for lost in self.lost_paths],
            "phases": [
                {"phase": name, "cpu_seconds": round(spent, 3), "serial_seconds": round(serial[name], 3)}
                for name, spent in self.phases.items()
            ],
        }

    def _trace_summary_json(self) -> dict[str, Any]:
        if self.trace is None:
            return {"last_state": None, "folds": []}
        from dscheck.checker.traces.terminal import list_folds

        in_flight = list(map(astuple, self.trace.in_flight_at_end))
        return {
            "last_state": {"variables": dict(self.trace.end), "in_flight": in_flight},
            "folds": [fold._asdict() for fold in list_folds(self.trace)],
        }


def build_empty_result(
    model: type[Model],
    params: Mapping[str, Any],
    request: Request,
    stop: str,
    seconds: float,
    checkpoint: str,
) -> Result:
    """Return the result of a search that stopped before it checked any state, and so has the depth -1."""
    return Result(
        verdict=Verdict.UNDECIDED,
        origin=find_origin(model),
        params=params,
        request=request,
        stop=stop,
        finding=None,
        trace=None,
        states=0,
        transitions=0,
        depth=-1,
        levels=(),
        frontier=0,
        pruned=0,
        terminal_states=0,
        actions={},
        properties=(),
        goals=(),
        vacuous=(),
        growing=(),
        unchecked_liveness=(),
        stuck=0,
        coverage=None,
        counts=dict.fromkeys(method.name for method in declared_in(model) if method.kind == COUNTED),
        python_calls=0,
        python_seconds=seconds,
        audited=0,
        audit_is_complete=False,
        seconds=seconds,
        checkpoint=checkpoint,
        store_bytes=0,
    )
