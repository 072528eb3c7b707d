"""Model parameters and fault budgets. Each is also a command-line option."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, Flag
from types import NoneType
from typing import Any, Literal, cast, get_args, get_origin

from dscheck.checker.notation.annotations import resolve_variable
from dscheck.checker.notation.members import list_members
from dscheck.checker.notation.source import list_functions
from dscheck.checker.notation.variables import Variable
from dscheck.common.annotations import list_alternatives
from dscheck.common.errors import ModelError
from dscheck.common.formatting import with_article
from dscheck.common.spelling import similar_names
from dscheck.common.user_frames import nested_codes

FAULTS = {
    "crash": "how many times a node may crash",
    "restart": "how many times a crashed node may restart",
    "lose": "how many messages may be lost",
    "duplicate": "how many messages may be duplicated",
    "partition": "how many times the network may split in two",
}


@dataclass
class Param:
    default: Any
    help: str = ""
    least: Any = None
    most: Any = None
    fault: str | None = None
    """For a budget, the kind of fault."""
    name: str = ""

    def __set_name__(self, owner: type, name: str) -> None:
        self.name = name

    def check(self, value: Any) -> None:
        kind = type(self.default)
        if type(value) is not kind:
            raise ModelError(
                f"{self.name}={value!r}: {self.name} must be {with_article(kind.__name__)}, such as "
                f"{self.default!r}"
            )
        is_too_low = self.least is not None and value < self.least
        is_too_high = self.most is not None and value > self.most
        if is_too_low or is_too_high:
            raise ModelError(f"{self.name}={value!r} is out of range; write {self.range}")

    @property
    def range(self) -> str:
        if self.least is not None and self.most is not None:
            return f"a value from {self.least!r} to {self.most!r}"
        if self.least is not None:
            return f"at least {self.least!r}"
        return f"at most {self.most!r}" if self.most is not None else f"any {type(self.default).__name__}"


class FaultBudget(Variable):
    """A model variable that counts the remaining faults of one kind."""

    def __init__(self, fault: str, default: int) -> None:
        # The parameter sets the variable's initial value.
        super().__init__(default, durable=True)
        self.fault = fault
        self.param = Param(default, FAULTS[fault], least=0, fault=fault, name=fault)

    def __set_name__(self, owner: type, name: str) -> None:
        super().__set_name__(owner, name)
        self.param.name = name


def param[T: (int, bool, str)](
    default: T, help: str = "", *, least: T | None = None, most: T | None = None
) -> T:
    """Declare a model parameter: ``nodes: int = param(3, "servers")`` becomes the option ``--nodes``.

    Args:
        default: The default value: an int, a bool or a str. It fixes the parameter's type. An annotation
            such as ``Literal["lock", "version"]`` limits its values.
        help: The help line of the option.
        least: The minimum value, if any.
        most: The maximum value, if any.

    Raises:
        ModelError: The default has another type, or is out of range.
    """
    if type(default) not in (int, bool, str):
        raise ModelError(
            f"param({default!r}): a parameter must be an int, a bool or a str, so that it can be a "
            "command-line option"
        )
    declared = Param(default, help, least, most, name="param")
    declared.check(default)
    return cast(T, declared)


def budget(fault: str, default: int) -> int:
    """Declare a fault budget: ``crashes: int = budget("crash", 1)``. It holds the faults left.

    Args:
        fault: "crash", "restart", "lose", "duplicate" or "partition".
        default: How often the fault may happen in one run, unless the option overrides it.

    Raises:
        ModelError: The fault is unknown, or the default is not a non-negative int.
    """
    if fault not in FAULTS:
        kinds = ", ".join(f'"{kind}"' for kind in FAULTS)
        raise ModelError(f"budget({fault!r}, ...): there is no such fault; write one of {kinds}")
    declared = FaultBudget(fault, default)
    declared.param.check(default)
    return cast(int, declared)


def parameters_of(cls: type) -> dict[str, Param]:
    """Return the parameters and budgets of a model class by name, inherited ones first."""
    names = [name for _, name, value in list_members(cls) if isinstance(value, Param | FaultBudget)]
    # `names` includes overridden definitions. A subclass may have replaced a parameter by something else, so
    # look up what each name means in `cls`, and filter again.
    members = {name: getattr(cls, name) for name in names}
    params = {
        name: value.param if isinstance(value, FaultBudget) else value for name, value in members.items()
    }
    return {name: value for name, value in params.items() if isinstance(value, Param)}


def list_annotated_values(cls: type, name: str, kind: type) -> list[Any]:
    """Return the values that the annotation of a parameter lists; none if it may allow any of this type."""
    try:
        annotation = resolve_variable(cls, name, cls, {})
    except ModelError:  # a parameter needs no valid annotation
        return []
    values: list[Any] = []
    for alternative in list_alternatives(annotation):
        if get_origin(alternative) is Literal:
            values += get_args(alternative)
        elif (
            isinstance(alternative, type)
            and issubclass(alternative, Enum)
            and not issubclass(alternative, Flag)
        ):
            values += list(alternative)
        elif alternative is kind or alternative not in (int, bool, str, NoneType):
            return []
    return values


def list_choices[T: (int, bool, str)](cls: type, name: str, default: T) -> list[T]:
    """Return the values that a parameter should have; none if its annotation sets no such limit.

    An annotation that excludes the default sets none, since a subclass may have added values on purpose. A
    search has a doubt instead.
    """
    values = list_annotated_values(cls, name, type(default))
    choices = [getattr(value, "value", value) for value in values if isinstance(value, type(default))]
    return choices if default in choices else []


def reject_misspelt(cls: type, given: Mapping[str, Any]) -> None:
    """Refuse a string that is nearly one of a parameter's choices, and that the model's methods lack.

    Any other value outside the annotation may be meant, so a search only doubts it. Models are also created
    with the values in stored files, so their constructor does not call this.
    """
    for name, declared in parameters_of(cls).items():
        if not (isinstance(value := given.get(name), str) and isinstance(declared.default, str)):
            continue
        choices = list_choices(cls, name, declared.default)
        is_near = value not in choices and any(_is_nearly(value, choice) for choice in choices)
        if is_near and not _is_in_methods(cls, value):
            raise ModelError(
                f"{name}={value!r}: the annotation of {cls.__name__}.{name} excludes this value; "
                f"write one of {', '.join(map(repr, choices))}"
            )


def _is_nearly(value: str, choice: str) -> bool:
    """Another number, as in "node3" for "node2", is no misspelling."""
    has_same_digits = list(filter(str.isdigit, value)) == list(filter(str.isdigit, choice))
    return has_same_digits and bool(similar_names(value, [choice]))


def _is_in_methods(cls: type, value: str) -> bool:
    functions = (function for base in cls.__mro__ for function in list_functions(base))
    codes = (code for function in functions for code in nested_codes(function.__code__))
    constants = (constant for code in codes for constant in code.co_consts)
    return any(value in one if isinstance(one, tuple | frozenset) else value == one for one in constants)


def resolve_parameters(cls: type, overrides: Mapping[str, Any]) -> dict[str, Any]:
    declared = parameters_of(cls)
    for name, value in overrides.items():
        if name not in declared:
            available = f"it has {', '.join(declared)}" if declared else "it has none"
            raise ModelError(f"{cls.__name__} has no parameter `{name}`; {available}")
        declared[name].check(value)
    return {name: overrides.get(name, param.default) for name, param in declared.items()}
