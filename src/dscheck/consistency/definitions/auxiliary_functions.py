"""Functions that no data type declares, such as `ack` and `ping`. None of them adds or delivers data."""

from collections.abc import Iterable

from dscheck.common.lexicon.commands import ACK_COMMANDS, AUXILIARY_COMMANDS, SETTLING_COMMANDS
from dscheck.specifications.functions import simplify_name


def is_auxiliary(function: str) -> bool:
    return simplify_name(function) in AUXILIARY_COMMANDS


def select_acks(functions: Iterable[str]) -> list[str]:
    return [function for function in functions if simplify_name(function) in ACK_COMMANDS]


def select_settlements(functions: Iterable[str]) -> list[str]:
    """Return the acks and nacks. A queue that has them redelivers messages by design."""
    return [function for function in functions if simplify_name(function) in SETTLING_COMMANDS]
