"""The calls of Linux that Python lacks. Each raises OSError."""

import ctypes
import os
from functools import cache
from typing import Final

_PR_SET_NO_NEW_PRIVS: Final = 38

Argument = int | bytes | None


@cache
def _load_libc() -> ctypes.CDLL:
    libc = ctypes.CDLL(None, use_errno=True)
    libc.syscall.restype = ctypes.c_long
    return libc


def call_libc(name: str, *arguments: Argument) -> int:
    return _call(name, name, arguments)


def call_kernel(name: str, number: int, *arguments: Argument | ctypes.Array[ctypes.c_char]) -> int:
    """Make a system call that libc may lack. From 424 on, the numbers are the same on all processors."""
    return _call(name, "syscall", (number, *arguments))


def _call(name: str, function: str, arguments: tuple[object, ...]) -> int:
    words = (ctypes.c_long(one) if isinstance(one, int) else one for one in arguments)
    result: int = getattr(_load_libc(), function)(*words)
    if result == -1:
        number = ctypes.get_errno()
        raise OSError(number, f"{name}: {os.strerror(number)}")
    return result


def renounce_privileges() -> None:
    """Make programs such as `sudo` ineffective, which Landlock and seccomp require of an ordinary user."""
    call_libc("prctl", _PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
