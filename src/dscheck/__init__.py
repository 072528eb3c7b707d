"""A model checker and history checker for distributed systems.

The public interface is the `__all__` of this package, and of `dscheck.models`, `dscheck.recording`,
`dscheck.services`, `dscheck.specifications` and `dscheck.testing`; docs/reference/python.md lists it. All
other modules are internal, and CONTRIBUTING.md describes their layout.
"""

from typing import TYPE_CHECKING

from dscheck.common import package_finder as _package_finder
from dscheck.common.exports import export_lazily

if TYPE_CHECKING:
    from dscheck.checker.mutation.mutate import mutate
    from dscheck.checker.mutation.report import MutationReport
    from dscheck.checker.notation import (
        Caller,
        Count,
        Counter,
        Formula,
        Message,
        Model,
        Node,
        Steps,
        Usage,
        abandon,
        action,
        all_of,
        always,
        always_eventually,
        any_of,
        at,
        before,
        bound,
        budget,
        called_method,
        caller,
        choose,
        counted,
        counter,
        durable,
        each,
        enabled,
        ends,
        eventually,
        eventually_always,
        every_step,
        fail,
        implies,
        invoke,
        leads_to,
        lemma,
        linearizable,
        must_await,
        mutant,
        now,
        one_way,
        param,
        process,
        receive,
        recoverable,
        refines,
        remote,
        require,
        respond,
        sequentially_consistent,
        simplification,
        sometimes,
        taken,
        temporal,
        until,
        var,
        view,
        volatile,
    )
    from dscheck.checker.proof.proof import Proof
    from dscheck.checker.proof.prove import prove
    from dscheck.checker.search.explore import explore
    from dscheck.checker.search.result import Result
    from dscheck.checker.stepping.stepper import Stepper
    from dscheck.checker.traces.replay import replay, retrace
    from dscheck.common.errors import DscheckError, HiddenState, ModelError
    from dscheck.common.mappings import Invoke, Op, Return, mapping
    from dscheck.common.verdict import Verdict
    from dscheck.consistency.verification import Verification
    from dscheck.consistency.verify import verify
    from dscheck.histories.building import Builder
    from dscheck.histories.capture.recorder import Recorder
    from dscheck.histories.errors import HistoryError
    from dscheck.histories.history import History
    from dscheck.histories.mappings.fields import fields_of, parse_value
    from dscheck.histories.questions import OpenQuestions
    from dscheck.histories.reading import read
    from dscheck.simulation.crash.crash import crash
    from dscheck.simulation.crash.result import CrashTest
    from dscheck.simulation.execution.rpc import RpcError
    from dscheck.simulation.search.result import Simulation
    from dscheck.simulation.search.simulate import simulate
    from dscheck.simulation.servers.simulate import simulate_system
    from dscheck.specifications.specification import Specification
    from dscheck.trace_validation.follow import follow
    from dscheck.trace_validation.readings import Reading, Start
    from dscheck.trace_validation.result import Validation

__all__ = [
    "Builder",
    "Caller",
    "Count",
    "Counter",
    "CrashTest",
    "DscheckError",
    "Formula",
    "HiddenState",
    "History",
    "HistoryError",
    "Invoke",
    "Message",
    "Model",
    "ModelError",
    "MutationReport",
    "Node",
    "Op",
    "OpenQuestions",
    "Proof",
    "Reading",
    "Recorder",
    "Result",
    "Return",
    "RpcError",
    "Simulation",
    "Specification",
    "Start",
    "Stepper",
    "Steps",
    "Usage",
    "Validation",
    "Verdict",
    "Verification",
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
    "crash",
    "durable",
    "each",
    "enabled",
    "ends",
    "eventually",
    "eventually_always",
    "every_step",
    "explore",
    "fail",
    "fields_of",
    "follow",
    "implies",
    "invoke",
    "leads_to",
    "lemma",
    "linearizable",
    "mapping",
    "must_await",
    "mutant",
    "mutate",
    "now",
    "one_way",
    "param",
    "parse_value",
    "process",
    "prove",
    "read",
    "receive",
    "recoverable",
    "refines",
    "remote",
    "replay",
    "require",
    "respond",
    "retrace",
    "sequentially_consistent",
    "simplification",
    "simulate",
    "simulate_system",
    "sometimes",
    "taken",
    "temporal",
    "until",
    "var",
    "verify",
    "view",
    "volatile",
]

# For a fast start, each name is imported from its module at its first use.
__getattr__, __dir__ = export_lazily(
    __name__,
    {
        "checker.notation": __all__,  # every name that is not listed below
        "checker.mutation.mutate": ["mutate"],
        "checker.mutation.report": ["MutationReport"],
        "checker.search.explore": ["explore"],
        "checker.proof.proof": ["Proof"],
        "checker.proof.prove": ["prove"],
        "checker.search.result": ["Result"],
        "checker.stepping.stepper": ["Stepper"],
        "checker.traces.replay": ["replay", "retrace"],
        "common.errors": ["DscheckError", "HiddenState", "ModelError"],
        "common.mappings": ["Invoke", "Op", "Return", "mapping"],
        "common.verdict": ["Verdict"],
        "consistency.verification": ["Verification"],
        "consistency.verify": ["verify"],
        "histories.building": ["Builder"],
        "histories.capture.recorder": ["Recorder"],
        "histories.errors": ["HistoryError"],
        "histories.questions": ["OpenQuestions"],
        "histories.history": ["History"],
        "histories.mappings.fields": ["fields_of", "parse_value"],
        "histories.reading": ["read"],
        "simulation.crash.crash": ["crash"],
        "simulation.crash.result": ["CrashTest"],
        "simulation.execution.rpc": ["RpcError"],
        "simulation.search.result": ["Simulation"],
        "simulation.search.simulate": ["simulate"],
        "simulation.servers.simulate": ["simulate_system"],
        "specifications.specification": ["Specification"],
        "trace_validation.follow": ["follow"],
        "trace_validation.readings": ["Reading", "Start"],
        "trace_validation.result": ["Validation"],
    },
)

_package_finder.install()
