"""`Evaluator`: what the translations of loops, operators and functions need from the interpreter."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Mapping, Sequence
from types import CodeType
from typing import Any

from dscheck._engine import NotCompiled
from dscheck.checker.proof.all_sizes.logic.terms import (
    FALSE,
    TRUE,
    Term,
    given,
)
from dscheck.checker.proof.all_sizes.logic.work import Work
from dscheck.checker.proof.all_sizes.translation.execution import Access, Execution, Mode, View
from dscheck.checker.proof.all_sizes.translation.frames import (
    Closure,
    Frame,
    Jump,
    Local,
    Slot,
)
from dscheck.checker.proof.all_sizes.translation.refusal import Unsupported
from dscheck.checker.proof.all_sizes.translation.values import (
    UNBOUND,
    Collection,
    Value,
    choice,
    truth,
)
from dscheck.checker.proof.all_sizes.translation.world import StateVariable, World
from dscheck.checker.rules.compiler.code import Function, Locations, Node
from dscheck.checker.rules.compiler.lowering import lower_function, lower_generator_call
from dscheck.checker.rules.compiler.objects import lower_constructor
from dscheck.common.user_frames import is_dscheck


class Program:
    """The lowered functions of a model, and what all its runs share."""

    def __init__(self, world: World, work: Work) -> None:
        self.world, self.work, self.locations = world, work, Locations()
        self._lowered: dict[Any, Function] = {}

    def lower(self, function: Any, *, key: Hashable = None, as_call: bool = False) -> Function:
        """With `as_call`, only the signature of a generator function counts."""
        key = key or (function, as_call, None)
        if key not in self._lowered:
            lower_one = lower_generator_call if as_call else lower_function
            try:
                is_class = isinstance(function, type)
                lowered = lower_constructor(function) if is_class else lower_one(function, self.locations)
            except NotCompiled as error:
                raise Unsupported(f"{function.__name__}: {error}") from None
            self._lowered[key] = lowered
        return self._lowered[key]

    def find_user_line(self, location: int) -> tuple[str, int] | None:
        file, line = self.locations.lines[location]
        return None if is_dscheck(file) else (file, line)


class Evaluator(Execution, ABC):
    """An execution that has locals, and can run code."""

    def __init__(self, program: Program, store: Mapping[Hashable, Value], *, is_step: bool) -> None:
        super().__init__(store, is_step=is_step)
        self.program, self.world, self.work = program, program.world, program.work
        self.frame = Frame(None, None, TRUE, 0)

    def is_true(self, value: Value) -> Term:
        def convert(one: Value) -> Term:
            return truth(one if type(one) is View and one.depth is not None else self.open(one))

        return truth(self.split(value, convert))

    def jump(self, *, is_break: bool) -> None:
        self.frame.jumps.append(Jump(is_break, self.path, dict(self.frame.slots)))
        self.path = FALSE

    def assign_local(self, position: int, value: Value) -> None:
        frame = self.frame
        old = frame.slots[position].value if position in frame.slots else UNBOUND
        frame.slots[position] = Local(choice(given(self.path, frame.path), value, old), self.path, value)
        self.log.append(Access(Mode.ASSIGN, Slot(frame, position)))

    @abstractmethod
    def execute(self, node: Node) -> None:
        """Run a statement on the current path."""

    @abstractmethod
    def evaluate(self, node: Node) -> Value:
        """Return the value of an expression."""

    @abstractmethod
    def test(self, node: Node) -> Term:
        """Return the truth of an expression."""

    @abstractmethod
    def assign(self, target: Node, value: Value, *, is_temporary: bool = False) -> None:
        """A temporary is read only on the path that has assigned it."""

    @abstractmethod
    def assign_variable(self, variable: StateVariable, selector: tuple[Value, ...], value: Value) -> None:
        """Assign a variable, or an entry of a table."""

    @abstractmethod
    def prepare_table(self, variable: StateVariable) -> None:
        """If a variable is a table, list its keys before its first use."""

    @abstractmethod
    def iterate(self, value: Value, *, as_set: bool = False) -> Collection:
        """Return the items that a `for` loop would get. With `as_set`, they may repeat."""

    @abstractmethod
    def find_first(self, items: Collection) -> Value:
        """Return the first item, if there is one. If the order is unknown, a step may get any item."""

    @abstractmethod
    def choose(self, items: Collection) -> Value:
        """Return any item. Without one, the step is disabled."""

    @abstractmethod
    def call(self, function: Value, arguments: Sequence[Value], keywords: Mapping[str, Value]) -> Value:
        """Call a function, a method or a class."""

    @abstractmethod
    def apply(
        self,
        builtin: Callable[..., Value],
        name: str,
        arguments: Sequence[Value],
        keywords: Mapping[str, Value],
    ) -> Value:
        """Call the translation of a built-in function, which takes the evaluator first."""

    @abstractmethod
    def call_natively(
        self, function: Any, arguments: Sequence[Value], keywords: Mapping[str, Value]
    ) -> Value:
        """Call a pure function in CPython, once for each combination of the arguments' cases."""

    @abstractmethod
    def call_lowered(
        self,
        function: Function,
        arguments: Sequence[Value],
        keywords: Mapping[str, Value],
        *,
        closure: Closure | None = None,
        code: CodeType | None = None,
        convert_result: Callable[[Value], Value] | None = None,
    ) -> Value:
        """`convert_result` is applied at each `return`, before the results are merged."""
