"""Calls between two Python processes. Data is copied, and any other object is passed as a `Proxy`.

An exception is copied too, with its text, its causes and its traceback, and is an instance of the same
class. If it returns to its own process, as through `__exit__`, it is the original again.
"""

import inspect
import io
import pickle
import sys
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import nullcontext, suppress
from dataclasses import is_dataclass
from enum import Enum
from functools import cache, partialmethod, reduce
from itertools import count
from pathlib import PurePath
from struct import Struct
from traceback import walk_tb
from types import MethodDescriptorType, TracebackType, WrapperDescriptorType
from typing import Any, Final, NamedTuple

CONTROL_HOST: Final = 253
"""The last byte of the address to which the control connection leads."""
_FRAME: Final = Struct("<qI")
"""The channel and the size of a message. An empty message announces that its thread opens a connection."""
_DATA: Final = (type(None), int, float, complex, str, bytes, bytearray, range, slice, PurePath, Enum)
_CONTAINERS: Final = (tuple, list, dict, set, frozenset, nullcontext)
_COMMON_TYPES: Final = frozenset({str, int, tuple, list, dict})
_DATA_MODULES: Final = ("datetime", "decimal", "fractions", "uuid", "collections")
_SPECIAL_NAMES: Final = "enter exit call iter next len bool contains getitem setitem delitem int float index"
_SPECIAL_METHODS: Final = tuple(f"__{name}__" for name in _SPECIAL_NAMES.split())
_KEPT_ERRORS: Final = 32
"""An original exception keeps its frames alive, and with them their sockets. So only the last ones stay."""
_MAX_CAUSES: Final = 10
_RAISE: Final = compile("raise error", "", "exec")
_REMOTE_NUMBER: Final = "_dscheck_number"
_TEXT: Final = "_dscheck_text"
"""These two are attributes of an exception's copy."""
_BUILT_IN_METHODS: Final = (MethodDescriptorType, WrapperDescriptorType)


def encode_frame(channel: int, message: bytes) -> bytes:
    return _FRAME.pack(channel, len(message)) + message


def take_frames(buffer: bytearray) -> Iterator[tuple[int, bytes]]:
    """Remove the complete messages from a buffer, and yield each with its channel."""
    while len(buffer) >= _FRAME.size:
        channel, size = _FRAME.unpack_from(buffer)
        if len(buffer) < (end := _FRAME.size + size):
            return
        message = bytes(buffer[_FRAME.size : end])
        del buffer[:end]
        yield channel, message


class Channel(ABC):
    @abstractmethod
    def send(self, message: bytes) -> None: ...

    @abstractmethod
    def receive(self) -> bytes:
        """Wait for the next message."""


class Proxy:
    """An object of the other process. Each class of such objects has a subclass, with its methods."""

    _peer: Peer
    _handle: int
    _real_class: type = object

    def __init__(self, peer: Peer, handle: int) -> None:
        vars(self).update(_peer=peer, _handle=handle)

    def _call(self, name: str, /, *arguments: Any, **options: Any) -> Any:
        return self._peer.request("call", self, name, arguments, options)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__"):
            raise AttributeError(name)
        return self._peer.request("get", self, name)

    def __setattr__(self, name: str, value: Any) -> None:
        self._peer.request("set", self, name, value)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self._real_class


class _Class(NamedTuple):
    module: str
    name: str
    bases: tuple[_Class, ...]


class _Error(NamedTuple):
    """A copy of an exception."""

    number: int
    """Its number in its own process; negative if that is the receiver."""
    error_class: Any
    text: str
    attributes: dict[str, Any]
    frames: list[tuple[str, int]]
    """The file and the line of each frame. No file is read for them: that takes time, by its path."""
    cause: _Error | None
    is_explicit_cause: bool


class Peer(ABC):
    """The other process. `root` is the object of this process that it can call first."""

    def __init__(self, root: object) -> None:
        self._objects = {0: root}
        """The objects of which the other process has proxies, by their handles."""
        self._handles, self._numbers = {id(root): 0}, count(1)
        self._proxies: dict[int, Proxy] = {0: Proxy(self, 0)}
        self._errors: dict[int, BaseException] = {}
        self._classes: dict[_Class, type] = {}
        """Kept only for this peer, since a later one's file of the same name has other classes."""

    @abstractmethod
    def get_channel(self) -> Channel:
        """Return the channel of the current thread."""

    def call_root(self, name: str, *arguments: Any) -> Any:
        return self._proxies[0]._call(name, *arguments)

    def request(self, kind: str, *arguments: Any) -> Any:
        """Send a request, and serve those of the other side until the result arrives."""
        channel = self.get_channel()
        self._send(channel, kind, *arguments)
        while True:
            kind, *content = self._decode(channel.receive())
            if kind == "return":
                return content[0]
            if kind == "raise":
                raise content[0]
            self._answer(channel, kind, content)

    def serve(self, channel: Channel) -> None:
        """Wait for one request, and answer it."""
        kind, *content = self._decode(channel.receive())
        self._answer(channel, kind, content)

    def _answer(self, channel: Channel, kind: str, content: list[Any]) -> None:
        try:
            if kind == "call":
                target, name, arguments, options = content
                result = getattr(target, name)(*arguments, **options)
            elif kind == "get":
                result = getattr(*content)
            else:
                result = None
                setattr(*content)
            self._send(channel, "return", result)
        except (Exception, SystemExit) as error:
            self._send(channel, "raise", error)

    def _send(self, channel: Channel, *content: Any) -> None:
        file = io.BytesIO()
        _Pickler(file, self._describe).dump(content)
        channel.send(file.getvalue())

    def _decode(self, message: bytes) -> Any:
        return _Unpickler(io.BytesIO(message), self._rebuild).load()

    def _export(self, value: object) -> int:
        handle = self._handles.setdefault(id(value), next(self._numbers))
        self._objects[handle] = value
        return handle

    def _describe(self, value: Any) -> tuple[Any, ...] | None:
        """Return what stands for a value in a message, or None if the value is copied."""
        cls: Any = type(value)
        if issubclass(cls, Proxy):
            return "own", value._handle
        if issubclass(cls, BaseException):
            return "error", self._copy_error(value, _MAX_CAUSES)
        if issubclass(cls, type):
            return ("error class", _describe_class(value)) if issubclass(value, BaseException) else None
        if cls is TracebackType:
            return ("none",)
        if issubclass(cls, _DATA + _CONTAINERS) or cls.__module__ in _DATA_MODULES or is_dataclass(cls):
            return None
        if cls is memoryview:
            return "bytes", bytes(value)
        return "proxy", self._export(value), _describe_class(cls), _list_methods(cls)

    def _rebuild(self, description: tuple[Any, ...]) -> Any:
        match description:
            case "own", handle:
                return self._objects[handle]
            case "error", copy:
                return self._rebuild_error(copy)
            case "error class", described:
                return self._find_class(described)
            case "bytes", data:
                return data
            case "proxy", handle, described, methods:
                if handle not in self._proxies:
                    proxy_class = _build_proxy_class(self._find_class(described), methods)
                    self._proxies[handle] = proxy_class(self, handle)
                return self._proxies[handle]
        return None

    def _find_class(self, described: _Class) -> type:
        """Return the class if this process has imported it, or else a substitute with the same bases."""
        if described not in self._classes:
            found = _find_imported_class(described)
            if found is None:
                found = _build_substitute_class(described, tuple(map(self._find_class, described.bases)))
            self._classes[described] = found
        return self._classes[described]

    def _copy_error(self, error: BaseException, causes: int) -> _Error:
        if (number := getattr(error, _REMOTE_NUMBER, None)) is None:
            number = next(self._numbers)
            self._errors[number] = error
            for old in list(self._errors)[:-_KEPT_ERRORS]:
                self._errors.pop(old, None)
        attributes = {name: value for name, value in vars(error).items() if is_plain(value)}
        attributes["args"] = error.args if is_plain(error.args) else (str(error),)
        if isinstance(error, OSError):
            attributes |= {name: getattr(error, name) for name in ("errno", "strerror")}
        cause = error.__context__ if error.__cause__ is None else error.__cause__
        return _Error(
            number,
            type(error),
            str(error),
            attributes,
            [(frame.f_code.co_filename, line) for frame, line in walk_tb(error.__traceback__)],
            self._copy_error(cause, causes - 1) if cause is not None and causes else None,
            error.__cause__ is not None,
        )

    def _rebuild_error(self, copy: _Error) -> BaseException:
        if (original := self._errors.get(-copy.number)) is not None:
            return original
        error_class = _build_copy_class(copy.error_class)
        error = error_class.__new__(error_class)
        for name, value in {**copy.attributes, _REMOTE_NUMBER: -copy.number, _TEXT: copy.text}.items():
            with suppress(AttributeError):  # a property
                setattr(error, name, value)
        if copy.cause:
            cause = self._rebuild_error(copy.cause)
            setattr(error, "__cause__" if copy.is_explicit_cause else "__context__", cause)
        for file, line in reversed(copy.frames):  # raising it at a line adds that to its traceback
            try:
                exec(_RAISE.replace(co_filename=file, co_firstlineno=line or 1), {"error": error})
            except BaseException as raised:
                if raised is not error:  # Ctrl-C
                    raise
        return error


class _Pickler(pickle.Pickler):
    def __init__(self, file: io.BytesIO, describe: Callable[[Any], Any]) -> None:
        super().__init__(file)
        self.fast = True  # without a memo, a message does not depend on which of its strings are interned
        self._describe = describe

    def persistent_id(self, value: Any) -> Any:
        return None if type(value) in _COMMON_TYPES else self._describe(value)


class _Unpickler(pickle.Unpickler):
    def __init__(self, file: io.BytesIO, rebuild: Callable[[Any], Any]) -> None:
        super().__init__(file)
        self._rebuild = rebuild

    def persistent_load(self, description: Any) -> Any:
        return self._rebuild(description)


def is_plain(value: Any) -> bool:
    return isinstance(value, _DATA) or (type(value) in (tuple, list) and all(map(is_plain, value)))


@cache
def _describe_class(cls: type) -> _Class:
    return _Class(cls.__module__, cls.__qualname__, tuple(map(_describe_class, cls.__bases__)))


@cache
def _list_methods(cls: type) -> str:
    """Return the names of its methods, which a proxy can call without first asking what they are."""
    names = (name for name in dir(cls) if name in _SPECIAL_METHODS or not name.startswith("_"))
    members = ((name, inspect.getattr_static(cls, name, None)) for name in names)
    return " ".join(
        name
        for name, member in members
        if inspect.isfunction(member) or isinstance(member, _BUILT_IN_METHODS)
    )


def _find_imported_class(described: _Class) -> type | None:
    with suppress(KeyError, AttributeError):
        found = reduce(getattr, described.name.split("."), sys.modules[described.module])
        return found if isinstance(found, type) else None
    return None


@cache
def _build_substitute_class(described: _Class, bases: tuple[type, ...]) -> type:
    name, attributes = described.name.rpartition(".")[2], {"__module__": described.module}
    with suppress(TypeError):  # such as a class of an extension module that cannot be extended
        return type(name, bases, attributes)
    return type(
        name, (Exception,) if any(issubclass(base, BaseException) for base in bases) else (), attributes
    )


@cache
def _build_proxy_class(real_class: type, methods: str) -> type[Proxy]:
    members = {name: partialmethod(Proxy._call, name) for name in methods.split()}
    return type(real_class.__qualname__, (Proxy,), {**members, "_real_class": real_class})


@cache
def _build_copy_class(original: type[BaseException]) -> type[BaseException]:
    """Return a subclass whose instances need none of the state that the original's own methods use."""
    members = {
        "__module__": original.__module__,
        "__qualname__": original.__qualname__,
        "__new__": next(base for base in original.__mro__ if base.__module__ == "builtins").__new__,
        "__str__": lambda error: getattr(error, _TEXT),
        "__repr__": lambda error: f"{original.__name__}({getattr(error, _TEXT)!r})",
        "__del__": lambda _: None,
        "__getattr__": BaseException.__getattribute__,  # that of `HTTPError` needs its file
    }
    return type(original.__name__, (original,), members)
