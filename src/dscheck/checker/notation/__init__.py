"""The notation: the classes, decorators and functions that models are written with.

A model's variables look like ordinary attributes, but hold no values. Each access goes to the current `Run`,
which stands for one execution of a method in one state. The checkers implement it, so this package does not
depend on how states are stored or searched. A search reuses a run in all states that agree in what it has
*observed* (read), so the code here observes as little as it can.

When a model's class is defined:

    model.py, nodes.py, messages.py    the base classes
    variables.py, parameters.py        `var` and `param` declare attributes
    marks.py                           marks methods, and lists the marked ones
    actions.py, properties.py, views.py, formulas.py, operations.py
                                       the decorators, and the functions that marked methods call
    pinned.py                          a model's regression figures

When it is instantiated:

    setup.py, layout.py                run `setup`, and list the places of the state
    code_index/                        finds the code that the model may run, for all its analyses
    flat_containers.py                 built-in containers for its later runs
    node_methods.py                    turns the marked methods of nodes into methods of the model
    behaviour.py, ranges.py            list the marked methods, with the ranges of their parameters
    processes/                         turns each @process into actions, handlers and a variable
    annotations.py, quantifiers.py     resolve an annotation, and list its values
    constants.py                       makes ordinary attributes read-only
    usage.py                           finds the simplifications of its nodes that matter to it
    lost_marks.py                      finds marked functions that the model lacks

When a method runs:

    run.py                             the operations of a run
    held_objects.py                    writes the objects that variables hold when the method returns
    sets.py, tables.py, counters.py, network.py
                                       the proxies for these kinds of data
    dicts.py, entries.py               the proxy of a dict, and its pending changes
    sequences.py, items.py, item_buffer.py
                                       the proxy of a list, its value, and its pending changes
    shapes.py, parts.py                split nested values into parts, and give a run proxies for them
    presentation.py                    the hook by which a service presents its state in traces
    randomness.py, logged_values.py    detect random numbers, and clocks whose time is not only logged
    printing.py                        captures what a method prints
    copies.py                          `copy` and `deepcopy` of nodes
    conditions.py                      rejects guards and results that are true by mistake
    assertions.py                      properties that `assert` their conditions
    service_errors.py                  the fix for an unknown method or keyword of a service
    formula_building.py, closures.py   call a @temporal method, and keep its lambdas

Values, and Python's meaning of them:

    values.py, introspection.py        decide which objects are immutable, and compare and order them
    codec.py, hashable.py              turn objects with containers into immutable values
    classes.py, adapters.py            say how the codec reads and builds the instances of each class
    object_graph.py                    walks the objects that one refers to
    singletons.py, singleton_watch.py  the constants that are never copied
    precision.py                       says what states record beyond equality
    key_order.py, real_objects.py      the order of keys; built-in and shared containers
    global_objects.py                  containers that are shared with globals
    stand_ins.py                       finds the variables for which a run needs built-in containers
    type_calls.py                      hides proxies from `type`

members.py, member_code.py, code_names.py, source.py and bytecode.py examine classes and code. Terms:

    mark               what a decorator such as @action puts on a method; its *kind* is the decorator's name
    owner              the model or node that has a variable
    domain             a type whose values `setup` lists with `self.domain(...)`
    universe           all values of a finite type. An *open* set has none, and can hold any value.
    proxy              the object that a set, list, dict or table variable gives a tracked run. It imitates
                       the container, and observes only what each of its methods needs.
    stand-in           a proxy, a set with a canonical order, or a read-only constant (stand_ins.py)
    borrowed           of a built-in container that a method has assigned to a variable (held_objects.py)
    object             in the codec, a mutable value that is no plain data, such as a class without `__eq__`
    singleton          a constant that states refer to, so that `is` finds it
    freeze, thaw       convert an object with containers to an immutable `Packed`, and back
    sealed             of a message with containers: the private copy that the network holds (messages.py)
    entry              of a dict variable: what the state stores for one key (entries.py)
    site               a position in the variables, such as `queue[*]`. By sites, the engine's `Sharing`
                       records which containers may be shared, and which are changed.
"""

from dscheck.checker.notation.actions import action, choose, receive, require
from dscheck.checker.notation.counters import Counter, counter
from dscheck.checker.notation.formulas import Formula, all_of, any_of, enabled, implies, now, taken, until
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.operations import abandon, fail, invoke, respond
from dscheck.checker.notation.parameters import budget, param
from dscheck.checker.notation.pinned import Count
from dscheck.checker.notation.processes.calls import Caller, called_method, caller, must_await, remote
from dscheck.checker.notation.processes.declaration import Steps, at, process
from dscheck.checker.notation.processes.one_way import one_way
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
from dscheck.checker.notation.usage import Usage
from dscheck.checker.notation.variables import durable, var, volatile
from dscheck.checker.notation.views import view
from dscheck.common.simplifications import simplification

__all__ = [
    "Caller",
    "Count",
    "Counter",
    "Formula",
    "Message",
    "Model",
    "Node",
    "Steps",
    "Usage",
    "abandon",
    "action",
    "all_of",
    "always",
    "always_eventually",
    "any_of",
    "at",
    "before",
    "bound",
    "budget",
    "called_method",
    "caller",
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
    "must_await",
    "mutant",
    "now",
    "one_way",
    "param",
    "process",
    "receive",
    "recoverable",
    "refines",
    "remote",
    "require",
    "respond",
    "sequentially_consistent",
    "simplification",
    "sometimes",
    "taken",
    "temporal",
    "until",
    "var",
    "view",
    "volatile",
]
