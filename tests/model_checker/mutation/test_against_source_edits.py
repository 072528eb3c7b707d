"""Each mutant's status, against the definition: edit the text, import it, and compare whole state graphs."""

from __future__ import annotations

import ast
from pathlib import Path

import pytest

from dscheck import Result, Verdict, explore, mutate
from dscheck.checker.catalogue import load_class, text_of
from dscheck.checker.mutation.mutations import Mutations
from dscheck.checker.mutation.operators import Edit
from support.doubts import decide_without_coverage


def edit_text(text: str, edit: Edit) -> str:
    """Return the text with a plain edit; the shifts and dropped targets that need the switch use `hook`."""
    span = (edit.node.lineno, edit.node.col_offset, edit.node.end_col_offset, type(edit.node))

    class Replace(ast.NodeTransformer):
        def visit(self, node: ast.AST) -> ast.AST:
            found = (
                *(getattr(node, name, 0) for name in ("lineno", "col_offset", "end_col_offset")),
                type(node),
            )
            return edit.replacement if found == span else self.generic_visit(node)

    edited = ast.unparse(ast.fix_missing_locations(Replace().visit(ast.parse(text))))
    edited = edited.replace("'\\x00switch'.discarded", "_").replace("'\\x00switch'.", "")
    return f"{edited}\ndef shift(a, b): return a + b\ndef add_member(some): return [0, *some]"


def list_transitions(result: Result) -> set[tuple[object, object]]:
    graph = result.to_networkx(100_000)
    states = {
        index: (frozenset(item for item in data["variables"].items() if item[1] != "{}"), data["messages"])
        for index, data in graph.nodes(data=True)
    }
    return {(states[source], states[target]) for source, target in graph.edges() if source != target}


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("name", "params"), [("two_phase_commit", {"nodes": 2}), ("lease_lock", {"leases": 1})]
)
def test_statuses_match_edited_files(name: str, params: dict[str, int], tmp_path: Path) -> None:
    text = text_of(name)
    (tmp_path / f"{name}.py").write_text(text)
    model = load_class(tmp_path / f"{name}.py", "")(**params)
    edits = {patch.mutation: patch.edit for patch in Mutations(model).patches}
    report = mutate(model, workers=1)
    expected = list_transitions(explore(model))
    assert report.counts["survived"]
    assert report.counts["caught"]
    for number, mutant in enumerate(report.mutants):
        if (edit := edits[mutant.mutation]) is None or mutant.status == "undecided":
            continue
        file = tmp_path / f"edited_{name}_{number}.py"
        file.write_text(edit_text(text, edit))
        result = explore(load_class(file, type(model).__name__)(**params), symmetry="off")
        holds = decide_without_coverage(result) is Verdict.HOLDS
        assert holds == (mutant.status in ("survived", "unchanged")), mutant.mutation.key
        if holds:
            found = list_transitions(result)
            assert (mutant.more, mutant.fewer) == (bool(found - expected), bool(expected - found))
        else:
            assert mutant.steps == (result.trace and len(result.trace.steps))
