"""A list of records keeps a slot for each field when it grows or shrinks a little."""

import json
from math import inf

import pytest

from dscheck import Model, Node, action, always, explore, require, var
from dscheck.checker.notation import shapes
from dscheck.checker.rules.direct import executor
from model_checker.plain_python.comparison import load_model


class Growing(Model):
    shards: list[dict] = var([{"size": 0, "epoch": 0} for _ in range(2)])

    @action
    def write(self, i: range(3)):
        require(i < len(self.shards) and self.shards[i]["size"] < 3)
        self.shards[i]["size"] += 1

    @action
    def resize(self):
        if len(self.shards) == 2:
            self.shards.append({"size": 0, "epoch": 1})
        else:
            self.shards.pop()

    @always
    def has_shards(self):
        return len(self.shards) >= 2


def is_resizable(result):
    return any(isinstance(one, shapes.ResizableShape) for one in result.graph.system.encoding.list_shapes())


def test_a_step_reads_only_the_length_and_its_field():
    result = explore(Growing(), audit="none")
    assert (result.states, result.python_calls) == (16 + 64, 25)


@pytest.mark.slow
def test_its_methods_are_compiled():
    result = explore(Growing(), direct="on", compile="check")
    assert (result.states, is_resizable(result)) == (80, True)
    assert all(cost.compiled_runs == cost.direct_runs > 0 for cost in result.profile)


@pytest.mark.slow
def test_a_list_that_cpython_keeps_joining_is_stored_whole(monkeypatch):
    monkeypatch.setattr(executor, "_FREE_JOINS", 8)
    result = explore(Growing(), direct="on", compile="off")
    assert (result.states, is_resizable(result)) == (80, False)


@pytest.mark.slow
@pytest.mark.parametrize("was_resizable", [False, True])
def test_a_checkpoint_keeps_its_layout(was_resizable, tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        if not was_resizable:  # as in release 0.7.0
            patch.setattr(shapes, "_find_capacity", lambda _: 0)
        assert explore(Growing(), checkpoint=tmp_path, states=30).stop == "states"
    labels = json.loads((tmp_path / "search.json").read_text())["unsplit"]
    label = "Growing.shards: list of 2 at depth 0"
    assert labels == [f"the length of {label}" if was_resizable else label]
    result = explore(Growing(), checkpoint=tmp_path)
    assert (result.states, is_resizable(result)) == (80, was_resizable)


class Server(Node):
    leases: list[dict] = var([])


@pytest.mark.slow
def test_padding_is_symmetric():
    class Leasing(Model):
        def setup(self):
            for server in self.make(Server, 2, "s"):
                server.leases = [{"owner": server, "term": term} for term in range(2)]

        @action
        def drop(self, server: Server):
            require(server.leases)
            server.leases.pop()

    result = explore(Leasing(), symmetry="on")
    assert (result.states, result.symmetry.visited) == (9, 6)
    assert is_resizable(explore(Leasing()))


SOURCE = """
from dataclasses import dataclass
from dscheck import Model, action, always, every_step, before, require, var

@dataclass
class Row:
    a: int
    b: object

def make(a):
    return {record}

class Generated(Model):
    data = var({declared})
    changes = var(0)

    @action
    def flip(self, i: range(3)):
        require(i < len({rows}))
        {rows}[i]{field} ^= 1

    @action
    def shrink(self):
        require({rows})
        {rows}.pop()

    @action
    def change(self):
        require(self.changes < 2)
        self.changes += 1
        rows = {rows}
        {change}

    @always
    def is_small(self):
        return sum(row{field} for row in {rows}) < 50

    @every_step
    def grows_slowly(self):
        return len({rows}) - before(lambda: len({rows})) < 9
"""
RECORDS = [
    ('{"a": a, "b": 0}', '["a"]'),
    ("Row(a, {1})", ".a"),
    ("Row(a, [Row(0, 0), Row(0, 1)][a:])", ".a"),
]
HOLDERS = [
    ("[make(0), make(0)]", "self.data"),
    ("Row(0, [make(0), make(1)])", "self.data.b"),
    ('{"x": [make(0), make(0)]}, fixed_keys=False', 'self.data["x"]'),
]
CHANGES = [
    "rows.append(make(1))",
    "rows.insert(0, make(1))",
    "rows += [make(0), make(1), make(0)]",
    "del rows[:1]",
    "rows.clear(); rows.append(make(1))",
    "rows.reverse()",
    "rows.extend(rows[:1])",
    "rows.append(make(0)); rows[-1]{field} = len(rows)",
    "rows.append(None)",
    "rows[1] = make(1)",
    "require(rows); rows.append(rows.pop(0))",
    "require(rows); last = rows[-1]; rows.pop(); last{field} = 7",
    "{rows} = [row for row in rows if row{field}] + [make(0)]",
]


def summarize(source, **options):
    with load_model(source) as cls:
        result = explore(cls(), **options)
    return result.sentence(), result.states, result.transitions, result.lint_account.doubts


@pytest.mark.exhaustive
@pytest.mark.parametrize(("record", "field"), RECORDS)
@pytest.mark.parametrize(("declared", "rows"), HOLDERS)
@pytest.mark.parametrize("change", CHANGES)
def test_results_are_those_of_one_slot(record, field, declared, rows, change, monkeypatch):
    change = change.format(rows=rows, field=field)
    source = SOURCE.format(record=record, field=field, declared=declared, rows=rows, change=change)
    tracked, compiled = summarize(source), summarize(source, direct="on", compile="check")
    monkeypatch.setattr(shapes, "MIN_PARTS", inf)
    assert tracked == compiled == summarize(source)
