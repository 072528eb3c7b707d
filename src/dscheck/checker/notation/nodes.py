"""Nodes: the processes of a model.

A node object has only its name, its model and its rank, the number by which nodes are ordered. Its variables
and messages are in the state, which its methods reach through the current run.
"""

from __future__ import annotations

from dataclasses import replace
from inspect import isfunction
from typing import TYPE_CHECKING, Self, cast

from dscheck._engine import NodeBase, Packed
from dscheck.checker.notation.annotations import capture_local_names
from dscheck.checker.notation.constants import VariableOwner, check_names, freeze_class_constants
from dscheck.checker.notation.copies import copy_node, restore_nodes
from dscheck.checker.notation.introspection import Ranked
from dscheck.checker.notation.marks import REMOTE
from dscheck.checker.notation.messages import Message, from_packed
from dscheck.checker.notation.parameters import FaultBudget, Param
from dscheck.checker.notation.run import require_run
from dscheck.checker.notation.variables import variables_of
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.model import Model


class Node(NodeBase, Ranked, VariableOwner):
    """A process. Subclass it, declare its variables, and create instances with `Model.make`.

    The object is only an identifier: the values of its variables are stored in the state.
    """

    name: str
    """Its name in traces, such as "s1"."""
    _model: Model

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        capture_local_names(cls)  # for annotations that name a class defined inside a function
        check_names(cls, Node)  # a variable must not hide a member such as `send`
        freeze_class_constants(cls)  # a mutable constant would be state that the search does not see
        if "__init__" in vars(cls):
            raise ModelError(
                f"{cls.__name__}.__init__: a node cannot define a constructor; "
                "declare variables in the class body, such as `term: int = durable(0)`"
            )
        for name, value in vars(cls).items():
            if isinstance(value, (Param, FaultBudget)):
                raise ModelError(
                    f"{cls.__name__}.{name}: parameters and budgets belong to the model; declare it there"
                )
        for name, value in list(vars(cls).items()):
            remote = getattr(getattr(super(cls, cls), name, None), REMOTE, None)
            if remote and isfunction(value) and not hasattr(value, REMOTE):  # an override is remote too
                setattr(cls, name, remote(value))

    def __init__(self) -> None:
        name = type(self).__name__
        raise ModelError(
            f'{name}(): nodes are created by the model; write self.make({name}, 3, "{name[0].lower()}") in '
            "setup"
        )

    @classmethod
    def _create(cls, model: Model, name: str, rank: int) -> Self:
        """Create a node for `Model.make`, without the constructor."""
        if cls.__eq__ is not Node.__eq__ or cls.__hash__ is not Node.__hash__:
            raise ModelError(
                f"{cls.__name__}.__eq__: nodes are compared by identity; "
                "compare their variables in a method with another name"
            )
        node = cls.__new__(cls)
        vars(node).update(_model=model, name=name, _rank=rank)
        return node

    @property
    def layout(self) -> Layout:
        """The layout of its model's state."""
        return self._model.layout

    @property
    def peers(self) -> list[Self]:
        """All other nodes of its class, including subclasses.

        If the model also has nodes of a base class, that class counts instead: with a `Leader(Server)` and
        some plain servers, all of them are peers.
        """
        nodes = self._model.all(Node)
        node_classes = {type(node) for node in nodes}
        # The most general of its classes that some node has as its exact type.
        peer_class = next(base for base in reversed(type(self).__mro__) if base in node_classes)
        return [
            cast(Self, node) for node in nodes if isinstance(node, peer_class) and node._rank != self._rank
        ]

    @property
    def up(self) -> bool:
        """False between a crash and the restart; always True if the model does not allow restarts."""
        place = self.layout.up.get(self)
        return place is None or bool(require_run(f"{self}.up").read(place))

    def send(self, to: Node, m: Message) -> None:
        """Send the message `m` to the node `to`, which may be this node.

        Raises:
            ModelError: An argument has the wrong type, a field is not a valid value, or no handler matches.
        """
        context = f"{self.name}.send(...)"
        run = require_run(context)
        if not isinstance(m, Message):
            name = m.__name__ if isinstance(m, type) else "Vote"
            raise ModelError(
                f"{self}.send({to!r}, {m!r}): {m!r} is not a message; "
                f"declare `class {name}(Message): ...` and send {name}(...)"
            )
        if not isinstance(to, Node):
            raise ModelError(
                f"{self}.send({to!r}, {m!r}): {to!r} is not a node; pass a node from self.make(...), "
                "or answer a received message with reply(m, ...)"
            )
        self.layout.check_present(self)
        self.layout.check_present(to)
        # A message becomes part of the state, which can hold only a node itself, and no copy of it.
        to = restore_nodes(to)
        src = None if m._is_anonymous else restore_nodes(self)
        addressed = m if m.src is src and m.dst is to else replace(m, src=src, dst=to)
        packed = run.pack(addressed, type(m), context)
        addressed = from_packed(run.represent(packed, type(m))) if type(packed) is Packed else packed
        run.send(addressed)
        if not self._model.in_setup:  # the handlers are known only after `setup`
            self._model.handler(addressed)  # raises if there is no handler

    def reply(self, to: Message, m: Message) -> None:
        """Send the message `m` to the sender of the message `to`.

        Raises:
            ModelError: `to` is anonymous, or as for `send`.
        """
        if isinstance(to, Message) and to._is_anonymous:
            raise ModelError(
                f"{self}.reply({to!r}, ...): the message is anonymous, so its sender is unknown; put the "
                "sender into a field of the message, and use send(...)"
            )
        self.send(to.src, m)

    def broadcast(self, m: Message) -> None:
        """Send the message `m` to every node in `peers`."""
        for peer in self.peers:
            self.send(peer, m)

    def __copy__(self) -> Self:
        return cast(Self, copy_node(self, variables_of(type(self)), is_deep=False))

    def __deepcopy__(self, _: object) -> Self:
        return cast(Self, copy_node(self, variables_of(type(self)), is_deep=True))

    def __repr__(self) -> str:
        return self.name
