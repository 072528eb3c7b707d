"""Find a specification by name, as in `--model cas-register`, or in a user's file.

>>> register = by_name("register:initial=0")
>>> type(register).__name__, register.initial()
('Register', 0)
"""

import ast
from contextlib import suppress
from difflib import get_close_matches
from pathlib import Path
from typing import Any, Final

from dscheck.common.errors import DscheckError, user_code
from dscheck.common.importing import load_subclass
from dscheck.common.packages import expand_dotted_name
from dscheck.specifications.append_list import AppendList
from dscheck.specifications.bank import Bank
from dscheck.specifications.counter import Counter
from dscheck.specifications.key_value import KeyValue
from dscheck.specifications.lock import FencedLock, Mutex, OwnedLock, ReentrantLock
from dscheck.specifications.log import Log
from dscheck.specifications.payments import Payments
from dscheck.specifications.queue import FifoQueue, PriorityQueue, TotalQueue, UnorderedQueue
from dscheck.specifications.rate_limiter import RateLimiter
from dscheck.specifications.register import CasRegister, MultiRegister, Register
from dscheck.specifications.sets import Set
from dscheck.specifications.sized import SIZED
from dscheck.specifications.sorted_set import SortedSet
from dscheck.specifications.specification import Specification
from dscheck.specifications.stack import Deque, Stack
from dscheck.specifications.unique_ids import Sequence, UniqueIds
from dscheck.specifications.versioned_kv import VersionedKeyValue

SPECIFICATIONS: Final[dict[str, type[Specification]]] = {
    cls.name: cls
    for cls in (
        Register,
        CasRegister,
        MultiRegister,
        Counter,
        Mutex,
        FencedLock,
        OwnedLock,
        ReentrantLock,
        FifoQueue,
        UnorderedQueue,
        TotalQueue,
        PriorityQueue,
        Stack,
        Deque,
        Set,
        SortedSet,
        AppendList,
        Log,
        KeyValue,
        Bank,
        Payments,
        RateLimiter,
        UniqueIds,
        Sequence,
        VersionedKeyValue,
    )
}

ALIASES: Final = {
    "fifo-queue": "queue",
    "bag": "unordered-queue",
    "fenced-lock": "lock",
    "key-value": "kv",
    "list": "append-list",
    "token-bucket": "rate-limiter",
    "zset": "sorted-set",
}

DETECTION_ORDER: Final = (
    "cas-register",
    "bank",
    "queue",
    "priority-queue",
    "stack",
    "deque",
    "lock",
    "append-list",
    "set",
    "counter",
    "kv",
    "rate-limiter",
    "sorted-set",
    "log",
    "payments",
    "unique-ids",
    "sequence",
)
"""The data types that are tried, in this order, if the user names none for a history.

The first one that has all functions of the history is chosen. For example, both a queue and a priority queue
have `enqueue` and `dequeue`, and a history with these two is taken for a queue.
"""


def is_own(model: str | Specification | None) -> bool:
    """Return whether `model`, the value of the option `--model`, is a specification that the user wrote.

    That includes a subclass of a built-in one, which may have inherited its name. A string or None gives
    False.
    """
    if not isinstance(model, Specification):
        return False
    return type(model) not in (SPECIFICATIONS.get(model.name), SIZED.get(model.name))


def by_name(reference: str, **options: Any) -> Specification:
    """Create the specification that a reference names.

    Args:
        reference: `queue`, `register:initial=0,...`, `./mine.py` or `./mine.py:Mine`.
        **options: Arguments of the constructor. Those in the reference take precedence.

    Raises:
        DscheckError: The name or an option is unknown, or the file cannot be imported.
    """
    reference = expand_dotted_name(reference)
    if ".py" in reference:
        # `./mine.py:Mine:size=3` has the path `./mine`, the name `Mine`, and the settings `size=3`.
        path, _, rest = reference.partition(".py")
        name, _, settings = rest.lstrip(":").partition(":")
        cls = load_subclass(Path(f"{path}.py"), name, Specification)
    else:
        name, _, settings = reference.partition(":")
        name = canonical(name)
        if name not in SPECIFICATIONS:
            raise DscheckError(f"no data type is called {name!r}. {_suggest_name(name)}")
        cls = SPECIFICATIONS[name]
    arguments = {**options, **_parse_options(settings)}
    try:
        with user_code(cls.__name__):
            return cls(**arguments)
    except DscheckError:
        raise
    except Exception as error:
        raise DscheckError(
            f"{name or cls.__name__} does not take the options {settings!r}: {type(error).__name__}: {error}"
        ) from error


def canonical(name: str) -> str:
    normalised = name.strip().lower().replace("_", "-")
    return ALIASES.get(normalised, normalised)


def _suggest_name(name: str) -> str:
    similar = get_close_matches(name, [*SPECIFICATIONS, *ALIASES], n=1)
    listing = f"Use one of {', '.join(SPECIFICATIONS)}, or your own file: ./mine.py:Mine"
    return f"Did you mean {similar[0]}?" if similar else listing


def _parse_options(text: str) -> dict[str, Any]:
    """Parse `capacity=10,rate=5`. A value that is not a Python literal is a string."""
    if not text:
        return {}
    # Parsing the text as the arguments of a call keeps the commas of `initial=[1,2]` in one value.
    with suppress(SyntaxError):
        match ast.parse(f"f({text})", mode="eval").body:
            case ast.Call(func=ast.Name(), args=[], keywords=keywords) if all(
                option.arg for option in keywords
            ):
                return {str(option.arg): _parse_literal(option.value) for option in keywords}
    raise DscheckError(f"options of a data type must be written as name=value,name=value, not {text!r}")


def _parse_literal(node: ast.expr) -> Any:
    try:
        return _freeze(ast.literal_eval(node))
    except ValueError:
        return ast.unparse(node)


def _freeze(value: Any) -> Any:
    """Convert lists to tuples and sets to frozensets, as in histories."""
    match value:
        case list() | tuple():
            return tuple(map(_freeze, value))
        case set():
            return frozenset(map(_freeze, value))
        case dict():
            return {_freeze(key): _freeze(item) for key, item in value.items()}
        case _:
            return value
