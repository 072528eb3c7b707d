"""Observes the calls of `unittest.mock`'s mocks, and makes those of fixtures forget earlier runs.

The body creates new mocks in each run, and most have no name. So a mock is identified by the place where its
outermost parent was created, and is named as the first code that calls it spells it.
"""

import ast
import inspect
import linecache
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from types import FrameType
from typing import Any, Final
from unittest.mock import patch
from weakref import WeakKeyDictionary

from dscheck.common.user_frames import is_dscheck, is_user_code
from dscheck.testing.handlers.comparison.effects import Call, is_harmless
from dscheck.testing.handlers.comparison.outcomes import freeze_arguments

_MODULES: Final = ("unittest.mock", "mock.mock")
"""The second is the backport from PyPI."""
_COUNTERS: Final = ("called", "call_count", "call_args", "await_count", "await_args")
_LISTS: Final = ("call_args_list", "mock_calls", "method_calls", "await_args_list")

NoteCall = Callable[[Callable[[], Call]], None]
"""Gets a function that describes a call, and runs it if the call is a handler's."""


class Mocks:
    """What the runs of a test know about mocks. Each mock has a class of its own, which is the key for it."""

    def __init__(self) -> None:
        self._origins: WeakKeyDictionary[type, object] = WeakKeyDictionary()
        """Where each mock that a run has created comes from."""
        self._known: dict[tuple[object, str], tuple[str, bool]] = {}
        """By its origin and its own name, the name of each called mock, and whether it is harmless."""
        self._undo: dict[type, Callable[[], None]] = {}

    def restore(self) -> None:
        """Remove the last run's calls from the mocks that are older than the test."""
        while self._undo:
            self._undo.popitem()[1]()

    @contextmanager
    def observe(self, note: NoteCall) -> Iterator[None]:
        with ExitStack() as stack:
            for module in filter(None, map(sys.modules.get, _MODULES)):
                stack.enter_context(self._observe_module(module, note))
            yield

    @contextmanager
    def _observe_module(self, module: Any, note: NoteCall) -> Iterator[None]:
        real_create, real_count = module.NonCallableMock.__init__, module.CallableMixin._increment_mock_call
        created: Counter[object] = Counter()

        def create(mock: Any, /, *args: Any, **keywords: Any) -> None:
            caller = _find_caller(sys._getframe(1))
            place = caller.f_code, caller.f_lasti
            created[place] += 1  # a helper or a loop may create several
            self._origins[type(mock)] = place, created[place]
            real_create(mock, *args, **keywords)

        def count(mock: Any, /, *args: Any, **keywords: Any) -> None:
            lineage = _list_lineage(mock)
            if type(lineage[-1]) not in self._origins:
                self._undo |= {type(one): _save_calls(one) for one in lineage if type(one) not in self._undo}
            real_count(mock, *args, **keywords)
            caller = _find_caller(sys._getframe(1))
            if not is_dscheck(caller.f_code.co_filename):
                note(partial(self._describe, mock, caller, args, keywords))

        with (
            patch.object(module.NonCallableMock, "__init__", create),
            patch.object(module.CallableMixin, "_increment_mock_call", count),
        ):
            yield

    def _describe(
        self, mock: Any, caller: FrameType, args: tuple[Any, ...], keywords: dict[str, Any]
    ) -> Call:
        root, own_name = _list_lineage(mock)[-1], mock._extract_mock_name()
        key: tuple[object, str] = self._origins.get(type(root), type(root)), own_name
        if key not in self._known:
            spelled = _spell_name(caller, own_name)  # `patch("app.logger.info")` names its mock only "info"
            supplies_data = _has_given_result(mock) and _uses_result(caller)
            owner_class = getattr(mock._mock_new_parent, "_spec_class", None)
            is_excused = is_harmless(spelled, owner_class=owner_class, supplies_data=supplies_data)
            self._known[key] = own_name if root._mock_name else spelled, is_excused
        name, is_excused = self._known[key]
        if is_excused:
            return Call(name, freeze_arguments((), {}), is_harmless=True)
        keywords = dict(sorted(keywords.items()))
        if signature := mock._spec_signature:  # it names an idempotency key that is passed by position
            with suppress(TypeError):
                named = signature.bind(*args, **keywords).arguments
                args, keywords = (), {name: named[name] for name in named if name != "self"}
        return Call(name, freeze_arguments(args, keywords))


def _find_caller(frame: FrameType) -> FrameType:
    """Skip the frames of the mock library, and of the function that `autospec` generates around a mock."""
    while frame.f_back and (frame.f_globals.get("__name__") in _MODULES or "_checksig_" in frame.f_globals):
        frame = frame.f_back
    return frame


def _list_lineage(mock: Any) -> list[Any]:
    """Return a mock and its parents, the outermost last."""
    lineage = [mock]
    while (parent := lineage[-1]._mock_new_parent) is not None:
        lineage.append(parent)
    return lineage


def _spell_name(caller: FrameType, own_name: str) -> str:
    """Replace "mock" in a name such as "mock.charge" by what the calling code has in its place."""
    if not is_user_code(caller.f_code.co_filename):
        return own_name
    position = inspect.getframeinfo(caller, context=0).positions
    if not position or position.lineno is None:
        return own_name
    lines = linecache.getlines(caller.f_code.co_filename)[position.lineno - 1 : position.end_lineno]
    try:
        source = "".join(lines).encode()
        end = len(source) - len(lines[-1].encode()) + (position.end_col_offset or 0)
        call = ast.parse(b"(" + source[position.col_offset : end] + b")", mode="eval").body
    except SyntaxError, ValueError, IndexError:
        return own_name
    spelled = ast.unparse(call.func).removeprefix("self.") if isinstance(call, ast.Call) else ""
    is_dotted = all(part.isidentifier() for part in spelled.split("."))
    return spelled if is_dotted and spelled.endswith(own_name.removeprefix("mock")) else own_name


def _uses_result(caller: FrameType) -> bool:
    """Return whether the call is preceded on its line by more than `await`, as by an assignment."""
    position = inspect.getframeinfo(caller, context=0).positions
    if not position or position.lineno is None or not is_user_code(caller.f_code.co_filename):
        return False
    before = linecache.getline(caller.f_code.co_filename, position.lineno).encode()[: position.col_offset]
    return before.strip().removesuffix(b"await").rstrip()[-1:] not in (b"", b":", b";")


def _has_given_result(mock: Any) -> bool:
    """Return whether the test has set a mock's result, or a part of it, as for `get().json()`."""
    if mock.side_effect is not None or mock._mock_wraps is not None:
        return True
    defaults = (sys.modules[name].DEFAULT for name in _MODULES if name in sys.modules)
    result = mock.return_value if mock._mock_delegate else mock._mock_return_value
    if result is None or any(result is default for default in defaults):
        return False
    if inspect.getattr_static(result, "_mock_new_parent", None) is not mock:  # the default one is its child
        return True
    methods = (child for child in result._mock_children.values() if "_mock_wraps" in vars(child))
    has_data = any(not name.startswith("_") and name not in _LISTS for name in vars(result))
    return has_data or any(map(_has_given_result, methods))


def _save_calls(mock: Any) -> Callable[[], None]:
    """Return a function that undoes what later calls record. Only an async mock has all these attributes."""
    counters = {name: getattr(mock, name) for name in _COUNTERS if hasattr(type(mock), name)}
    names = [name for name in _LISTS if hasattr(type(mock), name) or name in vars(mock)]
    lengths = {name: len(getattr(mock, name)) for name in names}

    def undo() -> None:
        for name, value in counters.items():
            setattr(mock, name, value)
        for name, length in lengths.items():
            del getattr(mock, name)[length:]

    return undo
