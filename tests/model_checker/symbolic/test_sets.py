"""Decision diagrams, compared with Python's sets of tuples, and with rules run in plain Python."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from dscheck._engine import Diagrams, Rules, StateSet
from model_checker.symbolic.rulebook import Book, State, books
from support.sampling import scale_count

NODE_BYTES = 1 << 28
EXAMPLES = settings(max_examples=scale_count(200))


def create_diagrams(book: Book) -> Diagrams:
    diagrams = Diagrams(book.rules(), book.order, NODE_BYTES)
    diagrams.prepare(stops_at_findings=False)
    return diagrams


def create_set(diagrams: Diagrams, states: set[State]) -> StateSet:
    return diagrams.states([list(state) for state in sorted(states)])


def check(diagrams: Diagrams, actual: StateSet, expected: set[State]) -> None:
    """Check that a set has exactly the expected states."""
    assert diagrams.count(actual) == len(expected)
    assert bool(actual) == bool(expected)
    assert not diagrams.difference(actual, create_set(diagrams, expected))
    picked = diagrams.pick(actual)
    assert (picked is None) == (not expected)
    assert picked is None or tuple(picked) in expected


@pytest.mark.slow
@EXAMPLES
@given(books(), st.data())
def test_set_operations_match_python(book: Book, data: st.DataObject) -> None:
    diagrams = create_diagrams(book)
    first = set(book.states)
    second = set(data.draw(st.lists(st.sampled_from(book.states)))) if book.states else set()
    second |= {state[::-1] for state in first if book.sizes == book.sizes[::-1]}
    a, b = create_set(diagrams, first), create_set(diagrams, second)
    check(diagrams, a, first)
    check(diagrams, diagrams.union(a, b), first | second)
    check(diagrams, diagrams.difference(a, b), first - second)
    check(diagrams, diagrams.difference(b, a), second - first)
    check(diagrams, diagrams.intersection(a, b), first & second)
    values = [sorted({state[slot] for state in first}) for slot in range(len(book.sizes))]
    assert not first or diagrams.values(a) == values
    order = data.draw(st.permutations(range(len(book.sizes))))
    diagrams.reorder(order)
    assert diagrams.order() == list(order)
    check(diagrams, a, first)
    check(diagrams, diagrams.intersection(a, b), first & second)
    assert not first or diagrams.values(a) == values


@pytest.mark.slow
@EXAMPLES
@given(books())
def test_successors_match_the_interpreter(book: Book) -> None:
    diagrams, states = create_diagrams(book), set(book.states)
    sources = create_set(diagrams, states)
    successors = {after for state in states for _, _, after in book.steps(state)}
    # A rule without reads or writes only stutters, so it may be omitted.
    check(diagrams, diagrams.union(diagrams.successors(sources), sources), successors | states)
    assert not diagrams.difference(diagrams.successors(sources), create_set(diagrams, successors))
    check(diagrams, diagrams.enabled(sources), {state for state in states if book.steps(state)})
    for tree, (kind, _) in enumerate(book.trees):
        if kind == "step":
            taken = [[run for run in book.steps(state) if run[0] == tree] for state in states]
            expected = (sum(map(len, taken)), sum(map(bool, taken)))
            assert diagrams.count_steps(sources, tree) == expected
            assert diagrams.is_possible(sources, tree) == bool(expected[1])
    assert diagrams.missing() == []


@pytest.mark.slow
@EXAMPLES
@given(books())
def test_sifting_preserves_sets_and_successors(book: Book) -> None:
    diagrams, states = create_diagrams(book), set(book.states)
    sources, parts = create_set(diagrams, states), [create_set(diagrams, {state}) for state in book.states]
    assert diagrams.sift(min_nodes=0)
    assert not diagrams.sift(min_nodes=1000)
    assert sorted(diagrams.order()) == list(range(len(book.sizes)))
    diagrams.prepare(stops_at_findings=False)
    check(diagrams, sources, states)
    for part, state in zip(parts, book.states, strict=True):
        check(diagrams, part, {state})
    successors = {after for state in states for _, _, after in book.steps(state)}
    check(diagrams, diagrams.union(diagrams.successors(sources), sources), successors | states)


@pytest.mark.slow
@EXAMPLES
@given(books(), st.data())
def test_predecessors_match_the_interpreter(book: Book, data: st.DataObject) -> None:
    """Stuttering steps are excluded."""
    diagrams, states = create_diagrams(book), set(book.states)
    steps = {
        (tree, state, after) for state in states for tree, _, after in book.steps(state) if after != state
    }
    ends = sorted({after for _, _, after in steps} | states)
    targets = set(data.draw(st.lists(st.sampled_from(ends)))) if ends else set()
    within, target = create_set(diagrams, states), create_set(diagrams, targets)
    actual = {state for _, state, after in steps if after in targets}
    check(diagrams, diagrams.preimage(within, target), actual)
    for tree, (kind, _) in enumerate(book.trees):
        if kind == "step":
            sources = {state for step_tree, state, after in steps if step_tree == tree and after in targets}
            check(diagrams, diagrams.preimage(within, target, tree), sources)
    part = leading = targets & states
    while actual := {state for _, state, after in steps if after in leading} - leading:
        leading = leading | actual
    check(diagrams, diagrams.states_reaching(within, create_set(diagrams, part)), leading)


@pytest.mark.slow
@EXAMPLES
@given(books(), st.booleans())
def test_saturation_computes_the_reachable_set(book: Book, twice: bool) -> None:
    diagrams = create_diagrams(book)
    reached, new = set(book.states), set(book.states)
    while new:
        new = {after for state in new for _, _, after in book.steps(state)} - reached
        reached |= new
    actual, _ = diagrams.saturate(create_set(diagrams, set(book.states)), closed=False)
    check(diagrams, actual, reached)
    if twice:
        diagrams.mark_fixpoint()
        check(diagrams, diagrams.saturate(actual, closed=True)[0], reached)


@pytest.mark.slow
@EXAMPLES
@given(books())
def test_before_finds_exactly_the_steps_of_a_set(book: Book) -> None:
    diagrams, states = create_diagrams(book), set(book.states)
    sources = create_set(diagrams, states)
    successors = {after for state in states for _, _, after in book.steps(state)}
    for target in successors | states:
        actual = diagrams.find_predecessor(sources, list(target))
        assert (actual is None) == (target not in successors)
        if actual is not None:
            tree, picks, before = actual
            assert tuple(before) in states
            assert (tree, tuple(picks), target) in book.steps(tuple(before))


@pytest.mark.slow
@EXAMPLES
@given(books())
def test_probing_finds_gaps_violations_and_goals(book: Book) -> None:
    """Each comes with a witness state."""
    diagrams, states = create_diagrams(book), set(book.states)
    sources = create_set(diagrams, states)
    expected: dict[tuple[str, int, tuple[int, ...]], set[State]] = {}
    for tree, (kind, _) in enumerate(book.trees):
        for state in states:
            for picks, result in book.runs(tree, state):
                hit = classify(kind, result)
                if hit:
                    expected.setdefault((hit, tree, picks), set()).add(state)
    diagrams.probe(sources)
    seen = diagrams.probe_hits(sources)
    assert {(hit, tree, tuple(picks)) for hit, tree, picks, _ in seen} == expected.keys()
    for hit, tree, picked, witness in seen:
        assert tuple(witness) in expected[hit, tree, tuple(picked)]
    for tree, (kind, _) in enumerate(book.trees):
        for leaf in (0, 1) if kind != "step" else ():
            targets = {state for state in states if ((), leaf) in book.runs(tree, state)}
            check(diagrams, diagrams.select(sources, [tree], leaf), targets)


def classify(kind: str, leaf: int | None) -> str | None:
    if leaf is None or leaf == -2:
        return "gap" if leaf is None else "raised"
    return {("always", 0): "violated", ("sometimes", 1): "reached"}.get((kind, leaf))


@pytest.mark.sampled(3)
@pytest.mark.parametrize("slots", [5, 32, 33, 64, 300])
def test_numbers_of_states_are_exact(slots: int) -> None:
    rules = Rules()
    for slot in range(slots):
        rules.grow_slot(rules.add_slot(), 4)
        rules.learn(rules.add_tree("step"), [], rules.add_outcome([(slot, 3)], []))
        grow = rules.add_operator(slot)
        rules.define_operator(grow, [(0, 1), (1, 2), (2, 2), (3, 2)])
        rules.learn(rules.add_tree("step"), [], rules.add_outcome([], [grow]))
    diagrams = Diagrams(rules, list(range(slots)), NODE_BYTES)
    diagrams.prepare()
    start = diagrams.states([[0] * slots])
    actual, _ = diagrams.saturate(start, closed=False)
    assert diagrams.count(actual) == 4**slots
    assert diagrams.count(diagrams.difference(actual, start)) == 4**slots - 1
    assert diagrams.count_steps(actual, 0) == (4**slots, 4**slots)


def test_missing_update_results_are_reported() -> None:
    rules = Rules()
    slot = rules.add_slot()
    rules.grow_slot(slot, 3)
    grow = rules.add_operator(slot)
    rules.define_operator(grow, [(0, 1)])
    rules.learn(rules.add_tree("step"), [], rules.add_outcome([], [grow, grow]))
    diagrams = Diagrams(rules, [0], NODE_BYTES)
    diagrams.prepare()
    start = diagrams.states([[0]])
    assert not diagrams.successors(start)
    assert diagrams.missing() == [(grow, 1)]
    rules.define_operator(grow, [(1, 2)])
    diagrams.prepare()
    assert diagrams.pick(diagrams.successors(start)) == [2]
    assert diagrams.missing() == []


def test_misuse_is_refused() -> None:
    rules = Rules()
    rules.add_slot()
    with pytest.raises(ValueError, match="must be a permutation of the slots"):
        Diagrams(rules, [1], NODE_BYTES)
    first, second = Diagrams(rules, [0], NODE_BYTES), Diagrams(rules, [0], NODE_BYTES)
    with pytest.raises(ValueError, match="belongs to other diagrams"):
        first.union(first.states([[0]]), second.states([[0]]))
