"""Reads the timeout of a sleeping thread from the arguments of its system call."""

import os
import platform
import struct
import time
from math import inf
from typing import Final

_NAMES: Final = {
    "x86_64": {
        7: "poll",
        23: "select",
        35: "nanosleep",
        202: "futex",
        230: "clock_nanosleep",
        232: "epoll_wait",
        270: "pselect6",
        271: "ppoll",
        281: "epoll_wait",
        441: "epoll_pwait2",
    },
    "aarch64": {
        22: "epoll_wait",
        72: "pselect6",
        73: "ppoll",
        98: "futex",
        101: "nanosleep",
        115: "clock_nanosleep",
        441: "epoll_pwait2",
    },
}.get(platform.machine(), {})
"""The system calls that have a timeout, by their numbers."""
_MILLISECONDS: Final = {"poll": 2, "epoll_wait": 3}
"""The position of the argument, for the calls that take a number."""
_POINTERS: Final = {
    "nanosleep": 0,
    "clock_nanosleep": 2,
    "ppoll": 2,
    "futex": 3,
    "epoll_pwait2": 3,
    "select": 4,
    "pselect6": 4,
}
"""The position of the argument, for the calls that take a pointer to seconds and their fraction."""
_TIME: Final = struct.Struct("qq")
_TIMER_ABSTIME: Final = 1
_FUTEX_COMMAND_MASK, _FUTEX_WAIT, _FUTEX_CLOCK_REALTIME = 0x7F, 0, 0x100


def read_timeout(task: str) -> float:
    """Return the seconds after which the thread with this folder in /proc wakes up, or `inf` if unknown."""
    try:
        with open(f"{task}/syscall", "rb", buffering=0) as file:
            number, *arguments = (int(word, 0) for word in file.read().split())
        return _decode_timeout(task, _NAMES.get(number, ""), arguments)
    except OSError, ValueError, struct.error:  # it has woken up or ended, or its user is another
        return inf


def _decode_timeout(task: str, name: str, arguments: list[int]) -> float:
    if name in _MILLISECONDS:
        milliseconds = arguments[_MILLISECONDS[name]] & 0xFFFFFFFF  # -1 becomes 50 days
        return milliseconds / 1000
    if name not in _POINTERS or not (address := arguments[_POINTERS[name]]):
        return inf
    with open(f"{task}/mem", "rb", buffering=0) as memory:
        seconds, fraction = _TIME.unpack(os.pread(memory.fileno(), _TIME.size, address))
    return float(seconds + fraction / (1e6 if name == "select" else 1e9) - _read_origin(name, arguments))


def _read_origin(name: str, arguments: list[int]) -> float:
    """Return the present time if the call has a deadline, and 0 if it has a duration."""
    if name == "clock_nanosleep" and arguments[1] & _TIMER_ABSTIME:
        return time.clock_gettime(arguments[0])
    if name == "futex" and arguments[1] & _FUTEX_COMMAND_MASK != _FUTEX_WAIT:
        is_real = arguments[1] & _FUTEX_CLOCK_REALTIME
        return time.clock_gettime(time.CLOCK_REALTIME if is_real else time.CLOCK_MONOTONIC)
    return 0.0
