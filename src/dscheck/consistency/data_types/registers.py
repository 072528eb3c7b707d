"""How registers and key-value stores are checked.

A store differs from a register in two ways: its `delete` may report whether the key existed, and its `get`
may return "" for an absent key.
"""

import numpy as np

from dscheck.consistency.interpretation.delete_results import interpret_deletes
from dscheck.consistency.interpretation.previous_values import accept_previous_values
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.linearizability import initial_candidates
from dscheck.consistency.linearizability.near_linear import registers
from dscheck.consistency.linearizability.near_linear.engine import EngineAlgorithm
from dscheck.consistency.type_interface import prelude
from dscheck.consistency.type_interface.data_type import DataType, MinimalTest
from dscheck.consistency.versioned_kv.advice import add_model_advice, has_store_arguments
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.key_value import KeyValue
from dscheck.specifications.register import CasRegister, MultiRegister, Register
from dscheck.specifications.specification import Specification


class RegisterType(DataType):
    specification: type[Specification] = Register
    is_register = True
    returns_written_values = True
    minimal_test = MinimalTest.READ_AFTER_WRITE
    near_linear = EngineAlgorithm(registers.REGISTER)
    supports_unknown_initial = True

    def find_preludes(self, history: History, specification: Specification) -> prelude.Preludes:
        return initial_candidates.find_for_registers(history, specification)

    def interpret_results(self, history: History, *, is_initial_unknown: bool) -> tuple[History, Codes]:
        return accept_previous_values(history)

    def list_look_alikes(self, history: History) -> list[str]:
        """Registers start at 0 in some of Jepsen's suites. A read of nil rules that out."""
        if not history.is_from_jepsen or history.metadata.initial is not None:
            return []
        results = history.result[history.calls("read") & (history.outcome == OK)]
        return [f"{self.specification.name}:initial=0"] if 0 in results and NIL not in results else []


class CasRegisterType(RegisterType):
    specification = CasRegister
    near_linear = EngineAlgorithm(registers.CAS_REGISTER)


class MultiRegisterType(DataType):
    specification = MultiRegister
    relaxation = "cell_types:RegisterCells"

    def explain_untested(self, history: History) -> str:
        """The result of a transaction is the list of the values that it read."""
        results = history.result[history.outcome == OK]
        return "no transaction read a key" if np.isin(results, (NIL, history.values.code(()))).all() else ""


class _KeyValueAlgorithm(EngineAlgorithm):
    """The algorithm for registers, adapted to a `get` that returns "" for an absent key.

    The algorithm matches each read with the write of the same value, so each such result is replaced by nil.
    If "" may also have been stored, the result has two meanings, and the algorithm does not apply.
    """

    def applies_to(self, history: History, specification: Specification) -> bool:
        return _is_empty_string_absent(history)

    def select_results(self, history: History) -> Codes:
        return _replace_empty_strings(history)


class KeyValueType(RegisterType):
    specification = KeyValue
    minimal_test = MinimalTest.ANY_RESULT
    near_linear = _KeyValueAlgorithm(registers.KEY_VALUE)
    relaxation = "relaxation:StoredValue"

    def interpret_results(self, history: History, *, is_initial_unknown: bool) -> tuple[History, Codes]:
        history, deletes = interpret_deletes(history)
        history, writes = accept_previous_values(history)
        return history, np.concatenate([deletes, writes])

    def list_look_alikes(self, history: History) -> list[str]:
        """Return `versioned-kv` if the arguments have that type's fields, such as a write's condition."""
        return ["versioned-kv"] if has_store_arguments(history) else []

    def add_advice(self, history: History, results: list[LevelResult]) -> list[LevelResult]:
        return add_model_advice(history, results)


def _replace_empty_strings(history: History) -> Codes:
    """Return the results of a key-value store with nil for each get of "", which also means "absent"."""
    empty = history.values.find("")
    if empty is None or "get" not in history.functions:
        return history.result
    is_get = history.function == history.functions.index("get")
    return np.where(is_get & (history.result == empty), NIL, history.result)


def _is_empty_string_absent(history: History) -> bool:
    """Whether every get that returned "" certainly found no value, because "" was never stored."""
    if "get" not in history.functions or not history.values.atoms.has_empty_text():
        return True
    # Some value is "". It is ambiguous only if a get returned it, and it may have been stored: by a `cas`, as
    # the initial value, or as the argument of another call.
    empty = history.values.code("")
    is_get = history.function == history.functions.index("get")
    if not (is_get & (history.result == empty)).any():
        return True
    if "cas" in history.functions:  # its argument is a pair, which the test below would not look into
        return False
    return history.metadata.initial is None and not (~is_get & (history.argument == empty)).any()
