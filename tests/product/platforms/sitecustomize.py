"""Makes Python on Linux look like the platform in `EMULATED_PLATFORM`, `win32` or `darwin`.

Python imports this file at its start if this folder is in PYTHONPATH, so child processes are emulated too.
Names and modules are hidden only from dscheck's own code, since the standard library needs them on Linux.
The syntax of paths, the sharing of open files and the engine's system calls stay those of Linux.
"""

import builtins
import errno
import fcntl
import multiprocessing
import os
import re
import sys
from importlib import import_module
from importlib.util import find_spec
from types import ModuleType, SimpleNamespace

PACKAGE = os.path.dirname(find_spec("dscheck").origin)
LINUX_NAMES = {
    "dscheck._engine": "Supervisor share_code_searches .*_namespaces mount_aliases",
    "errno": "EBADFD ECOMM EKEY.* ENOKEY ENOMEDIUM ENONET EREMOTEIO ERESTART EUCLEAN",
    "fcntl": "F_.ETPIPE_SZ F_.*SEAL.* FICLONE.*",
    "mmap": "MAP_POPULATE MAP_STACK MADV_(DONTFORK|HUGEPAGE|REMOVE)",
    "os": """sched_[gs]et.* .*xattr pipe2 fdatasync posix_fa.* memfd_create eventfd.* pidfd_open splice
        copy_file_range getrandom [gs]etres[ug]id unshare setns waitid CLONE_.*
        O_(DIRECT|NOATIME|PATH|TMPFILE)""",
    "resource": "prlimit RUSAGE_THREAD",
    "select": "epoll EPOLL.*",
    "selectors": "EpollSelector",
    "signal": "SIG(CLD|POLL|PWR|RT.*|STKFLT) sigtimedwait sigwaitinfo pidfd_send_signal",
    "socket": """AF_(NETLINK|PACKET) MSG_(MORE|NOSIGNAL) SOCK_(CLOEXEC|NONBLOCK) SO_P.*CRED
        TCP_(CORK|KEEPIDLE|QUICKACK|USER_TIMEOUT)""",
    "time": "CLOCK_(BOOTTIME|TAI) pthread_getcpuclockid",
}
"""For each module, patterns for the names that both platforms lack."""
POSIX_NAMES = {
    "mmap": "MAP_.* PROT_.* MADV_.*",
    "os": """fork.* register_at_fork [gs]et(e|re)?[ug]id .*groups [gs]et(pgid|pgrp|sid|priority) killpg nice
        wait[34]? W[A-Z]+ p(read|write)v? (read|write)v [gs]et_blocking [fl]?chown fchmod fchdir chroot
        sysconf.* confstr.* f?pathconf.* f?statvfs getloadavg uname mkfifo mknod openpty ttyname lockf sync
        sendfile fwalk posix_.* sched_.* O_(CLOEXEC|DIRECTORY|D?SYNC|NOCTTY|NOFOLLOW|NONBLOCK)""",
    "select": "poll POLL.* PIPE_BUF",
    "selectors": "PollSelector",
    "signal": """SIG(?!ABRT|FPE|ILL|INT|SEGV|TERM|_DFL|_IGN).* ITIMER_.* [gs]etitimer pthread_.* alarm pause
        sig(interrupt|pending|wait)""",
    "socket": "AF_UNIX CMSG_.* MSG_DONTWAIT SCM_.* SO_REUSEPORT (send|recv)_fds",
    "time": "clock_.* CLOCK_.* tzset",
}
"""Likewise, the further names that Windows lacks."""
POSIX_MODULES = {"curses", "fcntl", "grp", "posix", "pty", "pwd", "readline", "resource", "termios", "tty"}
MSVCRT = SimpleNamespace(
    LK_NBLCK=fcntl.LOCK_EX | fcntl.LOCK_NB, locking=lambda file, mode, _: fcntl.flock(file, mode)
)


def is_called_by_dscheck():
    return sys._getframe(2).f_code.co_filename.startswith(PACKAGE)


def refuse_attribute(module, name):
    raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")


def override(module, name, value=None):
    """Give dscheck another value for an attribute of a module, or without a value, hide it."""

    def get(_):
        if not is_called_by_dscheck():
            return vars(module)[name]
        if value is None:
            raise AttributeError(name)
        return value

    if type(module) is ModuleType:
        # Without `__getattr__`, CPython would specialize repeated reads, and skip the properties.
        module.__class__ = type("EmulatedModule", (ModuleType,), {"__getattr__": refuse_attribute})
    setattr(type(module), name, property(get, lambda _, new: vars(module).update({name: new})))


def hide(patterns_by_module):
    for module_name, patterns in patterns_by_module.items():
        module, pattern = import_module(module_name), re.compile("|".join(patterns.split()))
        for name in filter(pattern.fullmatch, dir(module)):
            override(module, name)


def refuse_linux_path(path):
    if re.match(r"/(proc|sys|dev/shm|dev/net)\b", str(path)):
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), str(path))


def audit(event, arguments):
    if event in ("open", "os.listdir", "os.scandir"):
        refuse_linux_path(arguments[0])


def stat(path, *, original=os.stat, **options):
    refuse_linux_path(path)
    return original(path, **options)


def import_on_windows(name, *arguments, original=builtins.__import__, **options):
    if name in POSIX_MODULES and is_called_by_dscheck():
        raise ModuleNotFoundError(f"No module named {name!r}", name=name)
    if name == "msvcrt" and is_called_by_dscheck():
        return MSVCRT
    return original(name, *arguments, **options)


def emulate(platform):
    override(sys, "platform", platform)
    sys.addaudithook(audit)
    os.stat = stat
    if platform == "win32":
        override(os, "name", "nt")
        override(multiprocessing, "get_all_start_methods", lambda: ["spawn"])
        del multiprocessing.context._concrete_contexts["fork"]
        builtins.__import__ = import_on_windows
        hide(POSIX_NAMES)
    hide(LINUX_NAMES)


emulate(os.environ["EMULATED_PLATFORM"])
