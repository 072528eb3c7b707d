"""Runs a command with the restrictions of a Docker container, without Docker. It needs root on x86-64.

    python tests/faults/simulation/container.py [OPTION...] -- COMMAND...

The options are those of `docker run`: `--cap-add`, `--user`, and `--security-opt` for seccomp, apparmor and
systempaths. The restrictions follow the sources of Moby (github.com/moby/profiles, commit 3c28324), and apply
only to the command and its descendants:

* the default seccomp profile, as the calls that it does not allow;
* the default capabilities;
* the read-only /proc/sys, which like the masked paths keeps a user namespace from mounting a new /proc;
* of AppArmor's profile, only that `mount` fails with EACCES. The filter stands in for that too.

The command gets a network of its own, with only loopback. Unlike a container, it shares the host's files and
process ids.
"""

from __future__ import annotations

import argparse
import ctypes
import errno
import fcntl
import os
import socket
import struct
import sys
from collections.abc import Collection, Iterator

CAPABILITIES = {"NET_ADMIN": 12, "SYS_PTRACE": 19, "SYS_ADMIN": 21}
DEFAULT_CAPABILITIES = {0, 1, 3, 4, 5, 6, 7, 8, 10, 13, 18, 27, 29, 31}
"""CHOWN, DAC_OVERRIDE, FOWNER, FSETID, KILL, SETGID, SETUID, SETPCAP, NET_BIND_SERVICE, NET_RAW, SYS_CHROOT,
MKNOD, AUDIT_WRITE and SETFCAP."""

# fmt: off
NEVER_ALLOWED = {
    "uselib": 134, "ustat": 136, "sysfs": 139, "vhangup": 153, "pivot_root": 155, "_sysctl": 156, "acct": 163,
    "settimeofday": 164, "swapon": 167, "swapoff": 168, "reboot": 169, "iopl": 172, "ioperm": 173,
    "create_module": 174, "init_module": 175, "delete_module": 176, "get_kernel_syms": 177,
    "query_module": 178, "nfsservctl": 180, "getpmsg": 181, "putpmsg": 182, "afs_syscall": 183,
    "tuxcall": 184, "security": 185, "clock_settime": 227, "vserver": 236, "mbind": 237, "set_mempolicy": 238,
    "get_mempolicy": 239, "kexec_load": 246, "add_key": 248, "request_key": 249, "keyctl": 250,
    "migrate_pages": 256, "move_pages": 279, "open_by_handle_at": 304, "finit_module": 313,
    "kexec_file_load": 320, "userfaultfd": 323, "uprobe": 336, "io_uring_setup": 425, "io_uring_enter": 426,
    "io_uring_register": 427, "set_mempolicy_home_node": 450,
}
"""Some of these are allowed with a capability that `CAPABILITIES` lacks."""
ALLOWED_WITH = {
    "SYS_PTRACE": {"kcmp": 312, "pidfd_getfd": 438, "process_madvise": 440},
    "SYS_ADMIN": {
        "syslog": 103, "mount": 165, "umount2": 166, "sethostname": 170, "setdomainname": 171,
        "quotactl": 179, "lookup_dcookie": 212, "unshare": 272, "perf_event_open": 298, "fanotify_init": 300,
        "setns": 308, "bpf": 321, "open_tree": 428, "move_mount": 429, "fsopen": 430, "fsconfig": 431,
        "fsmount": 432, "fspick": 433, "mount_setattr": 442, "quotactl_fd": 443, "lsm_get_self_attr": 459,
        "lsm_set_self_attr": 460, "lsm_list_modules": 461,
    },
}
# fmt: on
LAST_KNOWN_CALL = 466
SOCKET, CLONE, PERSONALITY, MOUNT, CLONE3 = 41, 56, 135, 165, 435
PERSONALITIES = (0, 0x8, 0x20000, 0x20008, 0xFFFFFFFF)
DENIED_FAMILIES = (38, 40)  # AF_ALG and AF_VSOCK
NAMESPACE_FLAGS = 0x7E020000

# Classic BPF. An instruction has a code, the distances of its jumps if true and if false, and an operand.
Instruction = tuple[int, int, int, int]
LOAD, IF_EQUAL, IF_ABOVE, IF_ANY_BIT, RETURN = 0x20, 0x15, 0x25, 0x45, 0x06
LOAD_CALL, LOAD_ARCHITECTURE, LOAD_ARGUMENT = ((LOAD, 0, 0, offset) for offset in (0, 4, 16))
ALLOW = (RETURN, 0, 0, 0x7FFF0000)
X86_64 = 0xC000003E

libc = ctypes.CDLL(None, use_errno=True)


def call(name: str, *arguments: object) -> None:
    if getattr(libc, name)(*arguments):
        raise OSError(ctypes.get_errno(), f"{name}: {os.strerror(ctypes.get_errno())}")


def fail(number: int = errno.EPERM) -> Instruction:
    return RETURN, 0, 0, 0x50000 | number


def when(test: int, operand: int, *body: Instruction) -> list[Instruction]:
    """Return a block that is skipped unless the test holds. Its body must end with a return."""
    return [(test, 0, len(body), operand), *body]


def list_default_rules(added: Collection[str]) -> Iterator[list[Instruction]]:
    yield when(IF_ABOVE, LAST_KNOWN_CALL, fail())
    for calls in (NEVER_ALLOWED, *(calls for name, calls in ALLOWED_WITH.items() if name not in added)):
        yield from (when(IF_EQUAL, number, fail()) for number in calls.values())
    personalities = (step for value in PERSONALITIES for step in when(IF_EQUAL, value, ALLOW))
    yield when(IF_EQUAL, PERSONALITY, LOAD_ARGUMENT, *personalities, fail())
    families = (step for value in DENIED_FAMILIES for step in when(IF_EQUAL, value, fail()))
    yield when(IF_EQUAL, SOCKET, LOAD_ARGUMENT, *families, ALLOW)
    if "SYS_ADMIN" not in added:
        yield when(IF_EQUAL, CLONE, LOAD_ARGUMENT, *when(IF_ANY_BIT, NAMESPACE_FLAGS, fail()), ALLOW)
        yield when(IF_EQUAL, CLONE3, fail(errno.ENOSYS))


def install_filter(rules: list[list[Instruction]]) -> None:
    program = [LOAD_ARCHITECTURE, (IF_EQUAL, 1, 0, X86_64), fail(), LOAD_CALL]
    program += [*(step for rule in rules for step in rule), ALLOW]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in program))
    call("prctl", 22, 2, struct.pack("HP", len(program), ctypes.addressof(code)), 0, 0)  # PR_SET_SECCOMP


def enter_namespaces(*, protects_proc: bool) -> None:
    call("unshare", 0x40020000)  # CLONE_NEWNET | CLONE_NEWNS
    call("mount", None, b"/", None, 0x44000, None)  # MS_REC | MS_PRIVATE
    with socket.socket() as control:
        fcntl.ioctl(control, 0x8914, struct.pack("16sH22x", b"lo", 1))  # SIOCSIFFLAGS with IFF_UP
    if protects_proc:
        call("mount", b"/proc/sys", b"/proc/sys", None, 0x1000, None)  # MS_BIND
        call("mount", None, b"/proc/sys", None, 0x1021, None)  # MS_BIND | MS_REMOUNT | MS_RDONLY


def drop_privileges(added: Collection[str], user: int) -> None:
    """At `exec`, root gets the capabilities of the bounding set, and any other user none."""
    kept = DEFAULT_CAPABILITIES | {CAPABILITIES[name] for name in added}
    for number in set(range(64)) - kept:
        libc.prctl(24, number, 0, 0, 0)  # PR_CAPBSET_DROP, which fails for unknown ones
    if user:
        os.setgroups([])
        os.setgid(user)
        os.setuid(user)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--cap-add", action="append", default=[], choices=CAPABILITIES)
    lifted = [f"{name}=unconfined" for name in ("seccomp", "apparmor", "systempaths")]
    parser.add_argument("--security-opt", action="append", default=[], choices=lifted)
    parser.add_argument("--user", type=int, default=0)
    parser.add_argument("--device", help="has no effect, since the host's devices are visible")
    parser.add_argument("--deny", type=int, action="append", default=[], help="a further call's number")
    parser.add_argument("command", nargs="+")
    options = parser.parse_args(sys.argv[1:])
    rules = [when(IF_EQUAL, number, fail()) for number in options.deny]
    if "seccomp=unconfined" not in options.security_opt:
        rules += list_default_rules(options.cap_add)
    if "apparmor=unconfined" not in options.security_opt:
        rules.append(when(IF_EQUAL, MOUNT, fail(errno.EACCES)))
    enter_namespaces(protects_proc="systempaths=unconfined" not in options.security_opt)
    install_filter(rules)
    drop_privileges(options.cap_add, options.user)
    os.execvp(options.command[0], options.command)


if __name__ == "__main__":
    main()
