"""Messages: frozen records that nodes send to each other.

    class Vote(Message):
        term: int

After `s1.send(s2, Vote(term=2))`, the message in flight is shown as `Vote(term=2) s1->s2`.

A message with containers in its fields is sealed when it is sent: the network gets a copy that no method
ever sees, and each method that receives or lists it gets a copy of that.
"""

from collections.abc import Callable
from dataclasses import MISSING, Field, FrozenInstanceError, dataclass, fields
from functools import cached_property
from typing import TYPE_CHECKING, Any, ClassVar, Final, dataclass_transform

from dscheck._engine import Packed, VariableBase
from dscheck.checker.notation.annotations import capture_local_names
from dscheck.checker.notation.codec import pack
from dscheck.checker.notation.members import with_subclasses
from dscheck.checker.notation.run import current_run
from dscheck.checker.notation.values import CachedKey, format_value
from dscheck.common.annotations import read_annotations
from dscheck.common.errors import ModelError


@dataclass_transform(frozen_default=True, kw_only_default=True)
class _Record:
    """Declares to type checkers that every subclass has a constructor with its own fields."""

    if not TYPE_CHECKING:  # type checkers would allow any attribute
        # A class that has these two methods itself cannot be decorated with `@dataclass(frozen=True)`.
        def __setattr__(self, name: str, value: object) -> None:
            raise FrozenInstanceError(f"cannot assign to field {name!r}")

        def __delattr__(self, name: str) -> None:
            raise FrozenInstanceError(f"cannot delete field {name!r}")


@dataclass(frozen=True, kw_only=True, repr=False)
class Message(_Record, CachedKey):
    """An immutable message. Subclass it and annotate its fields: ``class Vote(Message): term: int``.

    The constructor takes the fields, as that of a dataclass does. `Node.send` fills in `src` and `dst`.
    """

    src: Any = None
    """The sender; None if the message is anonymous."""
    dst: Any = None
    """The destination."""

    _is_anonymous: ClassVar[bool] = False
    """Whether the class is declared as `class Vote(Message, anonymous=True)`, so that `src` stays None."""
    _ignores_network_kind: ClassVar[bool] = False
    """Whether it is delivered once and in any order, also on a persistent or FIFO network."""

    def __init_subclass__(cls, *, anonymous: bool | None = None) -> None:
        """Make the subclass a frozen dataclass. If `anonymous` is not given, it is inherited."""
        super().__init_subclass__()
        if "__dataclass_fields__" in vars(cls) and "__slots__" in vars(cls):
            # The decorator replaces the class by a copy, and the original would remain a kind of message.
            raise ModelError(f"{cls.__name__}: a message cannot have slots; leave out `slots=True`")
        capture_local_names(cls)  # for annotations that name a class defined inside a function
        if anonymous is not None:
            cls._is_anonymous = anonymous
        if reserved := {"src", "dst", "_key", "_packed"} & {*read_annotations(cls), *vars(cls)}:
            name = min(reserved)
            raise ModelError(f"{cls.__name__}.{name}: `{name}` is reserved by Message; choose another name")
        for name, value in vars(cls).items():
            if isinstance(value, VariableBase):  # as in `term: int = var(0)`
                raise ModelError(
                    f"{cls.__name__}.{name}: a message has fields, not variables; write `{name}: int`"
                )
        try:
            dataclass(frozen=True, kw_only=_needs_keywords(cls), repr=False)(cls)
        except ValueError as error:  # a mutable default
            raise ModelError(f"{cls.__name__}: {error}; write a tuple or a frozenset instead") from error
        if cls.__hash__ is not None:
            cls.__hash__ = _ignore_containers(cls.__hash__)  # type: ignore[method-assign, assignment]
        _allow_decorator(cls)

    @cached_property
    def _packed(self) -> Packed | None:
        """If it is sealed: the value that it was thawed from."""
        return None

    def __repr__(self) -> str:
        names = [field.name for field in fields(self) if field.name not in ("src", "dst")]
        arguments = ", ".join(f"{name}={format_value(getattr(self, name))}" for name in names)
        body = f"{type(self).__name__}({arguments})"
        return body if self.dst is None else f"{body} {format_route(self.src, self.dst)}"


del Message.__setattr__, Message.__delattr__
refuse_assignment: Final = _Record.__setattr__


def _needs_keywords(cls: type) -> bool:
    """Return whether a field without a default follows one with a default, which only keywords allow."""
    has_default = {
        name: _has_default(field)
        for base in reversed(cls.__mro__)
        for name, field in vars(base).get("__dataclass_fields__", {}).items()
        if not field.kw_only
    }
    for name in read_annotations(cls):
        value = getattr(cls, name, MISSING)
        has_default[name] = _has_default(value) if isinstance(value, Field) else value is not MISSING
    return list(has_default.values()) != sorted(has_default.values())


def _has_default(field: Field[Any]) -> bool:
    return field.default is not MISSING or field.default_factory is not MISSING


def _allow_decorator(cls: Any) -> None:
    """Prepare a message class for a `@dataclass(frozen=True)` of the user's, which then changes nothing.

    The decorator keeps the methods that a class has itself, and reads the defaults from its attributes.
    """
    del cls.__setattr__, cls.__delattr__
    bases = cls.__mro__[: cls.__mro__.index(Message)]
    methods = (vars(base).get("__repr__", Message.__repr__) for base in bases)
    cls.__repr__ = next((method for method in methods if method is not Message.__repr__), Message.__repr__)
    own = read_annotations(cls)
    for field in fields(cls):
        is_computed = not field.init and field.default is MISSING
        if field.name in own and (is_computed or field.default_factory is not MISSING):
            setattr(cls, field.name, field)


def explain_decorator(error: BaseException | None) -> str:
    """Return the fix if `@dataclass` has rejected a message class, as it does without `frozen=True`."""
    entry = error.__traceback__ if isinstance(error, TypeError) else None
    while entry is not None:
        cls = entry.tb_frame.f_locals.get("cls")
        is_decorating = entry.tb_frame.f_globals.get("__name__") == "dataclasses"
        if is_decorating and isinstance(cls, type) and issubclass(cls, Message):
            return f"a message is already a frozen dataclass: remove @dataclass from {cls.__name__}"
        entry = entry.tb_next
    return ""


def _ignore_containers(hash_fields: Callable[[Any], int]) -> Callable[[Any], int]:
    """Return a `__hash__` that also works if a field has a container, so that any message can be in a set."""

    def hash_message(message: Message) -> int:
        try:
            return hash_fields(message)
        except TypeError:
            return hash((type(message).__name__, message.src, message.dst))

    vars(hash_message)["_hash_fields"] = hash_fields
    return hash_message


def unwrap_hash(method: Any) -> Any:
    """Return the `__hash__` that a message class was defined with, and any other method as it is."""
    return getattr(method, "_hash_fields", method)


def from_packed(packed: Packed) -> Any:
    message = packed.thaw()
    # Its fields alone do not show an object's identity, or that it has one container in two places.
    if packed.has_objects or packed != pack(message, type(message).__name__):
        vars(message)["_key"] = Packed, packed
    vars(message)["_packed"] = packed
    return message


def seal(value: Any) -> Any:
    """Return a sealed copy of a message with containers, and any other object as it is."""
    if not isinstance(value, Message) or vars(value).get("_packed"):
        return value
    packed = pack(value, type(value).__name__, keeps_sharing=True)
    return from_packed(packed) if type(packed) is Packed else value


def unseal(value: Any) -> Any:
    """Return a copy of a sealed message for the current run, and any other object as it is."""
    if not isinstance(value, Message) or not (packed := vars(value).get("_packed")):
        return value
    run = current_run()
    return packed.thaw() if run is None else run.thaw_message(packed, value)


def suggest_keywords(error: TypeError) -> None:
    for cls in with_subclasses([Message]):
        if str(error).startswith(f"{cls.__qualname__}.__init__() takes 1 positional argument"):
            error.args = (f"{error}; a message takes keywords, as in {cls.__name__}(field=value)",)
            return
        # A second decorator loses `init=False` of a field with a default, and sending then passes that field.
        unexpected = f"{cls.__qualname__}.__init__() got an unexpected keyword argument"
        if any(field.init and str(error).startswith(f"{unexpected} {field.name!r}") for field in fields(cls)):
            error.args = (
                f"{error}; a message is already a dataclass: remove @dataclass from {cls.__name__}",
            )
            return


def format_route(src: object, dst: object) -> str:
    return f"{'' if src is None else src}->{dst}"
