"""The models that are rewritten, and the comparison of each pair with its model."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time
from typing import Final, NamedTuple

from benchmarks.rewrites.catalogue import REWRITES
from benchmarks.rewrites.work import Work, count_work
from dscheck import Verdict
from dscheck.checker.catalogue import load_class

MAX_RATIO: Final = 1.5
_BENCHMARKS: Final = Path(__file__).resolve().parents[1]


class Case(NamedTuple):
    file: Path
    params: Mapping[str, int | str]
    cls: str


def _case(benchmark: str, name: str, cls: str = "", **params: int | str) -> tuple[str, Case]:
    return name, Case(_BENCHMARKS / benchmark / "models" / f"{name}.py", params, cls)


MODELS: Final = dict(
    (
        _case("specifications", "acp_nb", n=2),
        _case("specifications", "allocator", clients=3, resources=2),
        _case("specifications", "btree", max_key=4, value_count=1, page_count=8),
        _case("specifications", "key_value_store", key_count=2, value_count=1, transaction_count=2),
        _case("specifications", "lists_of_dicts", max_version=3),
        _case("specifications", "multi_paxos", replicas=2, writes=1, reads=1, max_ballot=3),
        _case("specifications", "paxos_commit", rm_count=1, acceptor_count=4, ballots=2),
        _case("specifications", "raft_bag", servers=2, values=1, max_elections=2, max_restarts=1),
        _case("specifications", "write_through_cache", procs=2, addresses=1, values=2, qlen=2),
        _case("explore", "small_raft", nodes=3, terms=1),
        _case("naive", "job_tracker", n=2, jobs=5),
        _case("pluscal", "bakery", "WithProcesses", n=2, max_nat=3),
    )
)
"""At sizes that take under a second, but at which most models need direct runs."""


_NO_FILTER: Final = "a loop filter sees through neither a lazy wrapper nor a function of `operator`"
_CHANGES_IN_LOOP: Final = "the engine gives up a generator if it, or the loop over it, changes an object"
_VIEW_IN_HELPER: Final = "a dict's view is read as a whole if a helper gets it, so the choice is not narrowed"

KNOWN_CLIFFS: Final = {
    ("allocator", "filter_with_lambda"): _NO_FILTER,
    ("allocator", "itertools_filterfalse"): _NO_FILTER,
    ("allocator", "itertools_chain"): _NO_FILTER,
    ("allocator", "itertools_islice"): _NO_FILTER,
    ("allocator", "operator_comparison"): _NO_FILTER,
    ("allocator", "generator_function"): _CHANGES_IN_LOOP,
    ("write_through_cache", "generator_function"): _CHANGES_IN_LOOP,
    ("raft_bag", "generator_function"): _VIEW_IN_HELPER,
    ("raft_bag", "iterable_through_helper"): _VIEW_IN_HELPER,
    ("raft_bag", "decorated_helpers"): "a choice is not narrowed through a decorator",
}
"""The cause of each pair that is still a cliff."""


class Search(NamedTuple):
    verdict: Verdict
    states: int
    assumptions: frozenset[str]
    work: Work
    seconds: float
    """CPU time, which decides nothing."""


class Comparison(NamedTuple):
    written: Search
    rewritten: Search

    @property
    def is_equivalent(self) -> bool:
        return (self.written.verdict, self.written.states) == (self.rewritten.verdict, self.rewritten.states)

    @property
    def ratio(self) -> float:
        return self.rewritten.work.cost / self.written.work.cost

    @property
    def new_assumptions(self) -> frozenset[str]:
        return self.rewritten.assumptions - self.written.assumptions

    @property
    def is_cliff(self) -> bool:
        return self.ratio > MAX_RATIO or bool(self.new_assumptions)


@cache
def rewrite_model(model: str, rewrite: str) -> str | None:
    """Return the new source; None if the rewrite fits nowhere in this model."""
    return REWRITES[rewrite].apply(MODELS[model].file.read_text())


def compare(model: str, rewrite: str) -> Comparison:
    source = rewrite_model(model, rewrite)
    assert source is not None, f"{rewrite} does not fit {model}"
    return Comparison(search_as_written(model), _search(model, source))


@cache
def search_as_written(model: str) -> Search:
    return _search(model, MODELS[model].file.read_text())


def _search(model: str, source: str) -> Search:
    case = MODELS[model]
    with TemporaryDirectory() as folder:
        file = Path(folder, case.file.name)
        file.write_text(source)
        started = process_time()
        result, work = count_work(load_class(file, case.cls)(**case.params))
    assumptions = frozenset(result.account.assumptions)
    return Search(result.verdict, result.states, assumptions, work, process_time() - started)
