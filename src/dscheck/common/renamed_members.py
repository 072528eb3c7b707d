"""Refuses a user's subclass that overrides a member of dscheck's class under its former name.

Python would accept it, and dscheck would use the inherited member instead. A workload with
`asks = "serializable"` would then be checked at a weaker level, and could hold.
"""

from typing import Final

from dscheck.common.errors import DscheckError

_CURRENT_NAMES: Final = {
    # Specification
    "fault": "validate_call",
    "knowing": "restricted_to",
    "holding": "make_state",
    # System
    "known_as": "consistency_names",
    "election": "election_seconds",
    "believes_clock": "supports_clock_skew",
    "promotes": "supports_failover",
    "has_one_process": "requires_single_process",
    "ends_by": "stop_signal",
    "usual": "default_workload",
    # Workload
    "filled": "key_table",
    "asks": "verify_level",
}


def refuse_renamed_members(cls: type) -> None:
    """Raise DscheckError if a class has a member under both its names. Call it in `__init_subclass__`."""
    for former, current in _CURRENT_NAMES.items():
        if hasattr(cls, former) and hasattr(cls, current):
            raise DscheckError(
                f"{cls.__name__}.{former} overrides nothing: that member is now `{current}`; "
                "use that name, or any other if it is not meant as an override"
            )
