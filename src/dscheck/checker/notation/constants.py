"""Makes the ordinary attributes of models and nodes read-only after `setup`.

Only variables, which are declared with `var`, are part of the state. The checker would not see any other
attribute change, and would reuse outdated results. So in an action:

    s.term = 2                  assigns the variable `term`
    s.trem = 2                  raises ModelError, since there is no such variable
    self.servers.append(s)      raises ModelError, since the list from `setup` has become a `ReadOnlyList`
"""

from collections.abc import Callable, Container, Mapping
from contextlib import suppress
from copy import deepcopy
from types import MappingProxyType, NoneType
from typing import TYPE_CHECKING, Any, ClassVar, Final, NoReturn

from dscheck.checker.notation.annotations import resolve_variable
from dscheck.checker.notation.codec import hide_dict
from dscheck.checker.notation.introspection import HasIdentity
from dscheck.checker.notation.marks import mark_of
from dscheck.checker.notation.parameters import Param
from dscheck.checker.notation.values import NotAValue
from dscheck.checker.notation.variables import Variable, variables_of
from dscheck.common.annotations import list_alternatives, read_annotations
from dscheck.common.errors import ModelError
from dscheck.common.user_frames import SERVICES

_TYPO_SIMILARITY: Final = 0.8


def check_names(cls: type, base: type) -> None:
    """Reject a declaration in `cls` that would hide a member of `base`, which is Model or Node."""
    for name, value in vars(cls).items():
        declares = isinstance(value, (Variable, Param)) or mark_of(value)
        if declares and (hasattr(base, name) or name in read_annotations(base)):
            raise ModelError(
                f"{cls.__name__}.{name}: `{name}` is reserved by {base.__name__}; choose another name"
            )


class VariableOwner(HasIdentity):
    """The base class of models and nodes: routes assignments to variables, and rejects most others."""

    _plain_writers: Mapping[str, Callable[[Any], None]] = MappingProxyType({})
    """By name, the function that assigns each variable during a direct run.

    The checker sets this for such runs. Otherwise it is empty, and `Variable.set` makes the assignment.
    """

    if not TYPE_CHECKING:  # otherwise type checkers would accept any attribute

        def __setattr__(self, name: str, value: Any) -> None:
            if write := self._plain_writers.get(name):
                write(value)
            elif isinstance(variable := getattr(type(self), name, None), Variable):
                variable.set(self, value)
            else:
                _check_assignment(self, name, self.layout.model.in_setup)
                super().__setattr__(name, value)

    def __dir__(self) -> list[str]:
        """Leave out the variables of processes, such as `run()`. They may be those of another model."""
        return [name for name in super().__dir__() if not name.endswith(")")]


def _check_assignment(owner: object, name: str, in_setup: bool) -> None:
    cls = type(owner)
    if isinstance(getattr(cls, name, None), Param):
        if in_setup:
            raise ModelError(
                f"{owner}.{name} = ...: `{name}` is already the name of a parameter, which is constant; "
                "choose another name for one of them"
            )
        raise ModelError(f"{owner}.{name} = ...: parameters are constant; declare a variable with var(...)")
    if in_setup or hasattr(type(getattr(cls, name, None)), "__set__"):  # such as a property with a setter
        return
    from difflib import get_close_matches

    similar = get_close_matches(name, variables_of(cls), n=1)
    hint = f" (or did you mean `{similar[0]}`?)" if similar else ""
    raise ModelError(
        f"{owner}.{name} = ...: `{name}` is not a variable, so the checker would not see it change; "
        f"set it in setup, or declare `{name}` with var(...) in class {cls.__name__}{hint}"
    )


def check_settings(node: object) -> None:
    """Reject an attribute of a service whose name is nearly that of a setting, and so would be ignored."""
    classes = type(node).__mro__
    services = [cls for cls in classes if cls.__module__.startswith(SERVICES)]
    if not services:
        return
    from difflib import get_close_matches

    known = {name for cls in services for name in (*dir(cls), *read_annotations(cls))}
    settings = [name for cls in services for name in read_annotations(cls) if not name.startswith("_")]
    for owner in (node, *classes[: classes.index(services[0])]):
        for name, value in vars(owner).items():
            is_own = name not in known and not name.startswith("_") and not callable(value)
            if is_own and (similar := get_close_matches(name, settings, n=1, cutoff=_TYPO_SIMILARITY)):
                raise ModelError(
                    f"{node}.{name} is no setting of {services[0].__name__}; did you mean `{similar[0]}`? "
                    "If it is your own attribute, give it a more distinct name"
                )


def freeze_class_constants(cls: type) -> None:
    for name, value in list(vars(cls).items()):
        constant = value if name.startswith("__") else freeze(value, f"{cls.__name__}.{name}")
        if constant is not value:
            setattr(cls, name, constant)


def allow_none_if_annotated(cls: type, model: type) -> None:
    """Redeclare each container variable of a class whose annotation includes None, so that it can hold None.

    This waits until the model is instantiated, because an annotation may name an alias that is defined later.
    """
    for name, variable in variables_of(cls).items():
        owner = next(base for base in cls.__mro__ if name in vars(base))
        if issubclass(owner, VariableOwner) and not variable.holds_value:
            with suppress(ModelError):  # the layout reports an invalid annotation
                if NoneType in list_alternatives(resolve_variable(owner, name, model, {})):
                    setattr(owner, name, variable.allow_none())


def freeze_attributes(owner: object, kept: Container[str]) -> None:
    """Freeze the containers that set-up left in ordinary attributes, except those that the states record."""
    for name, value in vars(owner).items():
        if (label := f"{owner}.{name}") not in kept:
            vars(owner)[name] = freeze(value, label)


def freeze(value: Any, context: str) -> Any:
    if isinstance(value, NotAValue):
        raise ModelError(f"{context}: {value!r} is {value._invalid_reason}")
    constant: _Constant
    if type(value) is list:
        constant = ReadOnlyList(freeze(item, context) for item in value)
    elif type(value) is dict:
        constant = ReadOnlyDict({key: freeze(item, context) for key, item in value.items()})
    elif type(value) is set:
        constant = ReadOnlySet(value)
    else:
        return value
    constant._holder = context
    return constant


def _reject_change(self: Any, *_: object, **__: object) -> NoReturn:
    raise ModelError(
        f"{self!r} is read-only after setup, because the checker would not see {self._holder} change; "
        "change a deepcopy(...) of it, or declare state with var(...), durable(...) or volatile(...)"
    )


class _Constant:
    """A read-only container, whose copies are ordinary ones."""

    _builtin_class: ClassVar[type[Any]]
    _holder = "it"
    """The attribute that has it, for messages."""

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self._builtin_class

    def __copy__(self) -> Any:
        return self._builtin_class(self)

    def __deepcopy__(self, memo: dict[int, Any]) -> Any:
        return deepcopy(self._builtin_class(self), memo)


class ReadOnlyList(_Constant, list[Any]):
    _builtin_class = list
    __dict__ = property(hide_dict)
    append = extend = insert = remove = pop = clear = sort = reverse = _reject_change
    __setitem__ = __delitem__ = __iadd__ = __imul__ = _reject_change

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (list(self),)  # by default, unpickling appends the items


class ReadOnlyDict(_Constant, dict[Any, Any]):
    _builtin_class = dict
    __dict__ = property(hide_dict)
    update = pop = popitem = clear = setdefault = _reject_change
    __setitem__ = __delitem__ = __ior__ = _reject_change

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (dict(self),)

    def __or__(self, other: Any) -> Any:
        return dict(self) | other  # a subclass on the right decides the class of the result


class ReadOnlySet(_Constant, set[Any]):
    _builtin_class = set
    __dict__ = property(hide_dict)
    add = discard = remove = pop = clear = update = _reject_change
    difference_update = intersection_update = symmetric_difference_update = _reject_change
    __ior__ = __iand__ = __isub__ = __ixor__ = _reject_change

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (set(self),)

    def __repr__(self) -> str:
        return repr(set(self))
