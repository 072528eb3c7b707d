"""Identifies the client or thread to which a choice, a timer or an executed line belongs.

>>> str(client_actor(0)), str(Actor(Role.THREAD, 1))
('client 1', 'thread 2')
"""

from contextvars import ContextVar
from enum import IntEnum, auto
from typing import Final, NamedTuple


class Role(IntEnum):  # unlike an Enum, it is hashed without running Python code
    CLIENT = auto()
    THREAD = auto()
    FACTORY = auto()
    SLEEPER = auto()
    EVENT = auto()


class Actor(NamedTuple):
    role: Role
    number: int = 0
    """Clients and background threads are each numbered from 0."""

    def __str__(self) -> str:
        if self.role is Role.CLIENT:
            return name_client(self.number)
        return f"thread {self.number + 1}" if self.role is Role.THREAD else "own task"


FACTORY: Final = Actor(Role.FACTORY)
"""The code that creates the object and makes the setup calls, with the tasks and timers that it starts."""
SLEEPER: Final = Actor(Role.SLEEPER)
"""In the `actors` of `Choices.pick`, an option that ends a sleep."""
EVENT: Final = Actor(Role.EVENT)
"""In the `actors` of `Choices.pick`, an option that is a timeout or a cancellation."""

current_actor: Final[ContextVar[Actor]] = ContextVar("current_actor", default=FACTORY)
"""The running client or thread. A task inherits its creator's."""


def client_actor(number: int) -> Actor:
    return Actor(Role.CLIENT, number)


def name_client(number: int) -> str:
    return f"client {number + 1}"
