"""The notation: the classes, decorators and functions that models are written with.

A model's variables look like ordinary attributes, but hold no values. Each access goes to the current *run*,
an object that stands for one execution of a method in one state. The checkers implement the run, so this
package does not depend on how states are stored or searched.

When a model's class is defined:

    variables.py, parameters.py   `var` and `param` declare its attributes
    marks.py                      `@action` (actions.py) and `@always` (properties.py) mark its methods

When it is instantiated (model.py):

    setup.py       runs `setup` to find the nodes and initial states
    layout.py      lists the *places* of the state: its variables, table entries and possible set members
    behaviour.py   lists the marked methods, with the ranges of their parameters (quantifiers.py)
    revisions.py   selects the revision of a catalogue model, also for a user's subclass
                   (revision_conflicts.py, inheritance.py, namesakes.py)

When a method runs:

    run.py         defines the operations of a run
    sets.py, sequences.py, dicts.py, tables.py, counters.py
                   translate the methods of each container into these operations
    held_objects.py, real_objects.py
                   keep the objects that the method has read or assigned, and write them when it returns
    global_objects.py
                   does the same for the globals that variables share containers with (find_globals.py)
    codec.py       turns objects with containers into immutable values, and back
    values.py      decides which objects are immutable, and compares and orders them
    precision.py   says whether states record the order of keys (key_order.py) and shared containers
"""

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

# Keeps `counted`, the name that the module `pinned` had in an earlier release, importable.
aliases.modules({f"{__name__}.counted": f"{__name__}.pinned"})
