"""`benchmarks.mutants` changes exactly the mutated text, and its probes run where a mutant would."""

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.mutants.mutants import Mutant, apply_mutants, insert_probes

SOURCE = """\
LIMIT = 10
def classify(x):
    if x < 0:
        return "negative"
    elif x > LIMIT:
        return "large"
    return "small"
"""


def mutate(old: str, new: str) -> Mutant:
    return Mutant.from_texts("area", "operator", "a.py", SOURCE, SOURCE.replace(old, new))


def test_mutants_of_one_file_are_applied_together_unless_they_overlap():
    first, second = mutate("x < 0", "x <= 0"), mutate('"large"', "None")
    assert (first.line, second.line) == (3, 6)
    assert apply_mutants(SOURCE, [first, second]) == SOURCE.replace("<", "<=").replace('"large"', "None")
    assert not first.overlaps(second)
    assert second.overlaps(mutate("large", "LARGE"))


@pytest.mark.parametrize(("x", "lines"), [(-1, {1, 4}), (5, {1, 5}), (11, {1, 5, 6})])
def test_a_probe_runs_with_its_statement_or_with_any_function_if_it_is_outside_them(x, lines):
    namespace = {"reached": set()}
    exec(insert_probes(SOURCE, {f"reached.add({line})": line for line in (1, 4, 5, 6)}), namespace)
    assert not namespace["reached"]
    namespace["classify"](x)
    assert namespace["reached"] == lines
