"""Turns a group of edge cases into a model with one action for each, to be searched to the depth 1.

The operands are either locals, in all combinations, or variables, in some initial states. A stored value
need not have the same representation in the engine as one that the run has built.

The locals are selected by the action's parameters. With `choose`, all combinations would be one run, and an
exception in one of them would leave all to CPython.
"""

from __future__ import annotations

import ast
import re
from functools import cache
from textwrap import indent

from model_checker.compiler.edges import CASES, OPERANDS
from model_checker.compiler.generator import IMPORTS, Program
from model_checker.compiler.writer import split_templates

STARTS = 12

MODEL = """
class Edges(Model):
    out: object = var(None)
    scores: dict[Cell, int] = var(each(0))
    colors: set[Color] = var(set())
    queues: dict[Color, list[int]] = var(each([]))
    grid: list[list[int]] = var([[1], []])
    nested: tuple = var(([1], Box()))
    recent: deque[int] = var(deque([1, 2], maxlen=2))
    counts: Counter = var(Counter({{1: 2}}), fixed_keys=False)
    defaults: defaultdict = var(defaultdict(list))
    ordered: OrderedDict = var(OrderedDict())
    members: set[int] = var({{8, 0, 3}})
{variables}

    def setup(self):
        self.cells = self.make(Cell, 3, "c")
        self.idle = self.make(Idle, 2, "i")
        self.limits = {{8, 0, 3}}
        for number, cell in enumerate(self.cells):
            cell.number = number
{initial}

    @always
    def has_few_colors(self):
        return len(self.colors) < 4
"""

RULE_MODEL = """
class Rule(Model):
    out: object = var(None)
    items: list[int] = var([1])
    members: set[int] = var({{0, 1}})
    counts: dict[int, int] = var({{0: 1, 1: 0}}, fixed_keys=False)
    colors: set[Color] = var(set())
    scores: dict[Cell, int] = var(each(0))
    queues: dict[Color, list[int]] = var(each([]))

    def setup(self):
        self.cells = self.make(Cell, 2, "c")
        for number, cell in enumerate(self.cells):
            cell.number = number

    @action
    def step(self, cell: Cell):
        {code}

    @always
    def is_short(self):
        return len(self.items) < 9
"""

CONTAINERS = {"xs": "[]", "ys": "[]", "q": "deque()", "s": "set()", "d": "{}", "e": "{}"}
"""The initial values that make these operands variables of a special kind."""


def list_cases(group: str) -> list[str]:
    return split_templates(CASES[group])


def list_operands(code: str) -> list[str]:
    names = {node.id for node in ast.walk(ast.parse(code)) if isinstance(node, ast.Name)}
    return [name for name in OPERANDS if name in names]


def build_model(cases: list[str], *, in_variables: bool) -> Program:
    names = list_operands("\n".join(cases))
    lines = [f"def list_{name}():\n    return [{OPERANDS[name]}]\n" for name in names]
    variables, initial = [], []
    if in_variables:
        initial.append(f"start = choose(range({STARTS}))")
        for position, name in enumerate(names):
            variables.append(f"{name} = var({CONTAINERS.get(name)})")
            initial.append(f"self.{name} = pick_cyclic(list_{name}(), start + start // 4 * {position})")
    lines.append(
        MODEL.format(
            variables=indent("\n".join(variables), "    "), initial=indent("\n".join(initial), " " * 8)
        )
    )
    lines += [indent(write_action(number, case, in_variables), "    ") for number, case in enumerate(cases)]
    return Program(IMPORTS + "\n".join(lines), depth=1)


def build_rule_model(code: str) -> Program:
    return Program(IMPORTS + RULE_MODEL.format(code=code), depth=3)


def write_action(number: int, case: str, in_variables: bool) -> str:
    names = list_operands(case)
    statements = ast.parse(case).body
    lines = [ast.unparse(statement) for statement in statements]
    if isinstance(statements[-1], ast.Expr):
        lines[-1] = f"result = {lines[-1]}"
    code = "\n".join(lines)
    if not re.search(r"\b(require|choose)\(", code):  # a guard that fails inside `try` is not compiled
        code = f"try:\n{indent(code, '    ')}\nexcept Exception:\n    result = 'raised'"
    # A run that stores a range is not compiled.
    outcome = f"describe({', '.join(['result', *(name for name in names if name != 'r')])})"
    if in_variables:
        parameters, operands = [], [f"{name} = self.{name}" for name in names]
        outcome = f"deepcopy({outcome})"
    else:
        parameters = [f"{name}_index: range({count_values(name)})" for name in names]
        operands = [f"{name} = list_{name}()[{name}_index]" for name in names]
    body = "\n".join([*operands, "result = None", code, f"self.out = {number}, {outcome}"])
    return f"@action\ndef case_{number}({', '.join(['self', *parameters])}):\n{indent(body, '    ')}\n"


@cache
def count_values(operand: str) -> int:
    return len(ast.parse(f"[{OPERANDS[operand]}]", mode="eval").body.elts)
