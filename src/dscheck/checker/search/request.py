"""Search options and their validation, and the separation of options from model parameters."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import wraps
from inspect import signature
from typing import Any, Literal, TypeVar, cast

from dscheck.checker.catalogue import model_class
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.parameters import parameters_of
from dscheck.checker.rules.direct.policy import Direct
from dscheck.common.account import Omission

Audit = Literal["sample", "all", "none"]
Engine = Literal["explicit", "symbolic", "auto"]
Symmetry = Literal["on", "off", "auto"]
_Function = TypeVar("_Function", bound=Callable[..., Any])


@dataclass(frozen=True, slots=True, kw_only=True)
class Request:
    """The arguments of `explore` that determine the result. None means no limit."""

    depth: int | None
    states: int | None
    time: float | None
    memory: int | None
    walks: int | None
    length: int
    seed: int
    audit: Audit
    deadlock: bool
    properties: tuple[str, ...] | None
    coverage: bool = False
    engine: Engine = "explicit"
    layers: bool | None = None
    symmetry: Symmetry = "auto"
    direct: Direct = "auto"
    disk: str | None = None
    cluster: bool = False
    allow_vacuous: bool = False
    strict: bool = False
    omission: Omission | None = None
    """The properties that dscheck itself has left out of `properties`."""

    @property
    def selected(self) -> tuple[str, ...] | None:
        """The properties that the caller has selected; None if it has not."""
        return self.properties if self.omission is None else None

    def __post_init__(self) -> None:
        """Raise ValueError for an invalid option or combination."""
        if self.depth is not None and self.depth < 0:
            raise ValueError(f"depth={self.depth!r}: write a number of steps, or None for no limit")
        for name in ("states", "time", "memory", "walks", "length"):
            value = getattr(self, name)
            if value is not None and value <= 0:
                raise ValueError(f"{name}={value!r}: write a number above 0, or None for no limit")
        if self.audit not in ("sample", "all", "none"):
            raise ValueError(f'audit={self.audit!r}: write "sample", "all" or "none"')
        if self.engine not in ("explicit", "symbolic", "auto"):
            raise ValueError(f'engine={self.engine!r}: write "explicit", "symbolic" or "auto"')
        for name in ("symmetry", "direct"):
            if (value := getattr(self, name)) not in ("on", "off", "auto"):
                raise ValueError(f'{name}={value!r}: write "on", "off" or "auto"')
        if self.engine == "explicit" and self.layers is not None:
            raise ValueError(
                'layers=... is for engine="symbolic"; an explicit search is always breadth-first'
            )
        if self.layers is False and self.depth is not None:
            raise ValueError(
                "a depth limit needs a breadth-first search: leave out layers=False or depth=..."
            )
        if self.layers is False and self.states is not None:
            raise ValueError(
                "a state limit needs a breadth-first search: leave out layers=False or states=..."
            )
        if self.engine != "explicit" and self.walks is not None:
            raise ValueError(
                f'random walks need the explicit engine: leave out engine="{self.engine}", or walks'
            )
        if self.disk is not None and (self.engine != "explicit" or self.walks is not None):
            raise ValueError('disk=... needs an exhaustive explicit search: leave out engine="..." and walks')
        if self.cluster and (self.engine != "explicit" or self.states is not None):
            raise ValueError(
                'a cluster needs the explicit engine and no state limit: leave out engine="..." and states'
            )
        if self.walks is not None and (self.depth is not None or self.states is not None):
            raise ValueError("depth and states do not apply to random walks: write length=... instead")


def resolve_model(
    model: Model | type[Model] | str, params: Mapping[str, Any], caller: Callable[..., Any]
) -> Model:
    """Return the model instance that was passed to `caller`, or create one from a class or name.

    Raises:
        TypeError: `model` is none of these, or is an instance and there are `params`.
    """
    name = caller.__name__
    if isinstance(model, Model):
        if params:
            raise TypeError(
                f"{name}() has no argument {', '.join(params)}; pass parameters to the model itself: "
                f"{name}({type(model).__name__}({next(iter(params))}=...))"
            )
        return model
    cls = model_class(model) if isinstance(model, str) else model
    if not (isinstance(cls, type) and issubclass(cls, Model)):
        raise TypeError(
            f"{name}({model!r}): a model is an object of a subclass of Model, or a name, as in "
            f'{name}("raft", nodes=3)'
        )
    return cls(**params)


def model_parameters_first(reserved: Collection[str]) -> Callable[[_Function], _Function]:
    """Decorate a function that takes a model's name or class, options, and the model's parameters.

    A keyword that is both an option and a parameter goes to the model, so that a new option never breaks an
    existing call. For the `reserved` options, which the function has always had, it is a TypeError.
    """

    def decorate(function: _Function) -> _Function:
        @wraps(function)
        def call(*args: Any, **named: Any) -> Any:
            if not args and "model" in named:
                args = (named.pop("model"),)
            model = args[0] if args else None
            cls = model_class(model) if isinstance(model, str) else model
            if not (isinstance(cls, type) and issubclass(cls, Model)):
                return function(*args, **named)
            declared = parameters_of(cls)
            options = {*signature(function).parameters, *getattr(function, "keyword_aliases", ())}
            params = {
                name: named.pop(name) for name in list(named) if name in declared or name not in options
            }
            for name in sorted(params.keys() & set(reserved)):
                raise TypeError(
                    f"{name} may be an argument of {function.__name__}() or of the model: "
                    f"write {function.__name__}({cls.__name__}({name}=...))"
                )
            return function(cls(**params), *args[1:], **named)

        return cast(_Function, call)

    return decorate
