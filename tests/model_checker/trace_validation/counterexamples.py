"""The check that `follow` refuses a counterexample at the same step as the rules of a search do."""

from __future__ import annotations

import json

from dscheck import Verdict, follow
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.system import System
from dscheck.checker.traces.from_engine import count_messages, format_variables
from dscheck.checker.traces.pictures.arrows import iter_in_flight


def find_first_impossible_step(model, trace):
    """Return the number of the first step that the rules of a search do not allow; 0 for the start."""
    system = System(model, properties=())
    expected = list(zip(trace.states(), iter_in_flight(trace), strict=True))

    ignored = {*trace.budgets, *map(str, model.layout.processes.places)}

    def agrees(state, number):
        variables, messages = expected[number]
        own = format_variables(system, state)
        return all(own[name] == variables[name] for name in own.keys() & variables.keys() - ignored) and set(
            map(str, count_messages(system, state))
        ) == set(messages)

    states = [state for state in system.initial if agrees(state, 0)]
    for number, step in enumerate(trace.steps, 1):
        if not states:
            return number - 1
        successors = [
            system.apply_step(tree, state, footprint.run.picks)
            for state in states
            for tree in system.trees(step.kind)
            if system.instances[tree].name == step.name
            and (system.encoding.model.network == "fifo" or system.instances[tree].label() == step.label)
            for footprint in system.runs(tree, state)
        ]
        states = [
            after
            for after, occurrence in successors
            if occurrence.enabled and occurrence.label == step.label and agrees(after, number)
            if tuple(map(format_value, occurrence.chosen))[: len(step.chosen)] == step.chosen
        ]
    return None if states else len(trace.steps)


def assert_counterexample_is_refused(model, mutant, found, file):
    """Follow a saved counterexample in the mutant, and in the correct model."""
    file.write_text(json.dumps(found.to_json()))
    if found.finding.kind in ("always", "every_step", "linearizable"):
        own = follow(mutant, file, properties=[found.finding.name], complete_sends=True)
        assert (own.verdict, own.line) == (Verdict.VIOLATED, len(found.trace.steps)), str(own)
        assert own.finding is not None, str(own)
    correct = model(**{name: value for name, value in found.params.items() if name in model.parameters()})
    result = follow(model, file, properties=())
    assert result.line == find_first_impossible_step(correct, found.trace), str(result)
