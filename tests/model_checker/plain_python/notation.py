"""Stand-ins for the names that a model imports from dscheck. Variables are ordinary attributes."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Any

from model_checker.plain_python.graphs import SCALARS, Owner, copy_graph

State = dict[str, Any]
"""The variables by their names in traces, such as `log` and `p1.log`, and the messages under `NETWORK`."""

NETWORK = "in flight"


class Disabled(BaseException):
    """A `require` failed, or a `choose` had no option."""


@dataclass
class Choice:
    position: int
    count: int
    value: Any
    """A copy of the option, as it was when it was chosen."""


@dataclass
class Run:
    """One call of a method. Its first `choose` calls follow the script, and the others take option 0."""

    _state: State
    script: tuple[int, ...] = ()
    previous: State | None = None
    choices: list[Choice] = field(default_factory=list)
    needs_copy: bool = False
    """The state is copied on its first use, other than to read a scalar. Most guards fail before that."""

    @property
    def state(self) -> State:
        if self.needs_copy:
            self._state, self.needs_copy = copy_graph(self._state), False
        return self._state

    def read(self, name: str) -> Any:
        return self._state[name] if type(self._state[name]) in SCALARS else self.state[name]


running: list[Run] = []
"""The calls in progress. The last one has the state that the variables refer to."""


@dataclass
class Each:
    value: Any


@dataclass
class Variable:
    """An attribute that is stored in the current state, so that one `deepcopy` copies all of them."""

    initial: Any
    is_volatile: bool = False
    is_crash_budget: bool = False

    def __set_name__(self, owner: type, name: str) -> None:
        self.name = name
        self.annotation = owner.__annotations__.get(name)

    def key(self, owner: Model | Node) -> str:
        return f"{owner.name}.{self.name}" if isinstance(owner, Node) else self.name

    def __get__(self, owner: Model | Node, cls: type) -> Any:
        return running[-1].read(self.key(owner))

    def __set__(self, owner: Model | Node, value: Any) -> None:
        running[-1].state[self.key(owner)] = value

    def reset(self, owner: Model | Node) -> None:
        if isinstance(self.initial, Each):
            keys = self.annotation.__args__[0].__args__  # of dict[Literal[...], T]
            self.__set__(owner, {key: copy_graph(self.initial.value) for key in keys})
        else:
            self.__set__(owner, copy_graph(self.initial))


def list_variables(owner: Model | Node) -> list[Variable]:
    return [member for member in vars(type(owner)).values() if isinstance(member, Variable)]


class Message:
    def __init__(self, **fields: Any) -> None:
        vars(self).update(fields)


class Node(Owner):
    def __init__(self, model: Model, name: str) -> None:
        self.model = model
        self.name = name

    def __repr__(self) -> str:
        return self.name

    @property
    def peers(self) -> list[Node]:
        return [node for node in self.model.all(type(self)) if node is not self]

    def send(self, to: Node, message: Message) -> None:
        """Copy the message. Equal messages are not merged, so a model must not send any."""
        fields = copy_graph(vars(message))
        running[-1].state[NETWORK].append(type(message)(**fields | {"src": self, "dst": to}))

    def broadcast(self, message: Message) -> None:
        for peer in self.peers:
            self.send(peer, message)


class Model(Owner):
    def __init__(self, **params: Any) -> None:
        vars(self).update(params)
        self._nodes: dict[str, Node] = {}

    def setup(self) -> None: ...

    def make(self, cls: type[Node], count: int, prefix: str) -> list[Node]:
        names = [f"{prefix}{number + 1}" for number in range(count)]
        nodes = [self._nodes.setdefault(name, cls(self, name)) for name in names]
        for node in nodes:
            for variable in list_variables(node):
                variable.reset(node)
        return nodes

    def all(self, cls: type[Node]) -> list[Node]:
        return [node for node in self._nodes.values() if isinstance(node, cls)]


def var(initial: Any, fixed_keys: bool = True) -> Variable:
    return Variable(initial)


def volatile(initial: Any, fixed_keys: bool = True) -> Variable:
    return Variable(initial, is_volatile=True)


def budget(kind: str, count: int) -> Variable:
    assert kind == "crash"
    return Variable(count, is_crash_budget=True)


def param(default: Any) -> Any:
    return default


def require(condition: object) -> None:
    if not condition:
        raise Disabled


def choose(options: Iterable[Any]) -> Any:
    items = sorted(options) if isinstance(options, set | frozenset) else list(options)
    require(items)
    run = running[-1]
    position = run.script[len(run.choices)] if len(run.choices) < len(run.script) else 0
    run.choices.append(Choice(position, len(items), copy_graph(items[position])))
    return items[position]


def before(read: Callable[[], Any]) -> Any:
    running.append(Run(running[-1].previous))
    try:
        return read()
    finally:
        running.pop()


def _make_decorator(role: str) -> Callable[[Any], Any]:
    def decorate(method: Any) -> Any:
        method.role = role
        return method

    return decorate


durable = var
each = Each
action = _make_decorator("action")
receive = _make_decorator("receive")
always = _make_decorator("always")
every_step = _make_decorator("every_step")
sometimes = _make_decorator("sometimes")
