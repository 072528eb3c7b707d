"""The notation: the classes, decorators and functions that models are written with."""

# Variables look like ordinary attributes, but are descriptors (variables.py, with sets.py, sequences.py,
# tables.py and counters.py) that forward every access to the current run (run.py). That is the only access
# to the state: this package is independent of how states are stored and searched.
#
#   model.py       Model, the base class of all models
#   setup.py       runs a model's `setup` to find its nodes and initial states
#   layout.py      all places of the state, in canonical order
#   behaviour.py   actions, handlers and properties, with the ranges of their parameters (quantifiers.py)
#   formulas.py    temporal formulas, which formula_building.py gets from a @temporal method
#   revisions.py   former revisions of catalogue models, also for their subclasses (inheritance.py)
#   values.py      validity, equality and canonical order of values

from dscheck._compat import aliases
from dscheck.checker.notation.actions import action, choose, receive, require
from dscheck.checker.notation.counters import Counter, counter
from dscheck.checker.notation.formulas import Formula, all_of, any_of, enabled, implies, now, taken, until
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.operations import abandon, fail, invoke, respond
from dscheck.checker.notation.parameters import budget, param
from dscheck.checker.notation.pinned import Count
from dscheck.checker.notation.properties import (
    always,
    always_eventually,
    before,
    bound,
    counted,
    ends,
    eventually,
    eventually_always,
    every_step,
    leads_to,
    lemma,
    linearizable,
    mutant,
    recoverable,
    refines,
    sequentially_consistent,
    sometimes,
    temporal,
)
from dscheck.checker.notation.tables import each
from dscheck.checker.notation.variables import durable, var, volatile
from dscheck.checker.notation.views import view

__all__ = [
    "Count",
    "Counter",
    "Formula",
    "Message",
    "Model",
    "Node",
    "abandon",
    "action",
    "all_of",
    "always",
    "always_eventually",
    "any_of",
    "before",
    "bound",
    "budget",
    "choose",
    "counted",
    "counter",
    "durable",
    "each",
    "enabled",
    "ends",
    "eventually",
    "eventually_always",
    "every_step",
    "fail",
    "implies",
    "invoke",
    "leads_to",
    "lemma",
    "linearizable",
    "mutant",
    "now",
    "param",
    "receive",
    "recoverable",
    "refines",
    "require",
    "respond",
    "sequentially_consistent",
    "sometimes",
    "taken",
    "temporal",
    "until",
    "var",
    "view",
    "volatile",
]

aliases.modules({f"{__name__}.counted": f"{__name__}.pinned"})
