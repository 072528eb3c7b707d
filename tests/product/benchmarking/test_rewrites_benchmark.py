"""No harmless rewrite of a model makes its search costlier, or adds an assumption."""

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.rewrites.catalogue import REWRITES
    from benchmarks.rewrites.matrix import KNOWN_CLIFFS, MODELS, compare, rewrite_model, search_as_written

SMALL_MODELS = ("write_through_cache", "raft_bag", "acp_nb", "job_tracker", "btree", "multi_paxos")
"""The cheapest of those with dicts, member choices, conjuncts and compiled runs."""


def select_model(rewrite):
    """Take turns among the small models, and go on to the next if the rewrite does not fit."""
    first = list(REWRITES).index(rewrite) % len(SMALL_MODELS)
    candidates = (*SMALL_MODELS[first:], *SMALL_MODELS[:first], *MODELS)
    return next((model for model in candidates if rewrite_model(model, rewrite) is not None), None)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("rewrite", REWRITES)
def test_a_rewrite_is_no_cliff(rewrite):
    model = select_model(rewrite)
    assert model is not None, "the rewrite fits no model"
    comparison = compare(model, rewrite)
    assert comparison.is_equivalent
    assert comparison.is_cliff == ((model, rewrite) in KNOWN_CLIFFS), comparison


@pytest.mark.exhaustive
@pytest.mark.parametrize(("model", "rewrite"), KNOWN_CLIFFS)
def test_a_known_cliff_still_exists(model, rewrite):
    comparison = compare(model, rewrite)
    assert (comparison.is_equivalent, comparison.is_cliff) == (True, True)


@pytest.mark.slow
def test_each_kind_of_work_is_counted():
    search = search_as_written("write_through_cache")
    work = search.work
    assert work.states == search.states == 19_804
    assert min(work.compiled, work.tracked, work.reads, work.audits) > 0
