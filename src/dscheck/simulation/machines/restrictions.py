"""The system calls that a container or a kernel may deny to the supervisor, and what allows them.

>>> explain(FailedCall("personality", errno.EPERM))
'personality failed: Operation not permitted; in Docker, use `docker run --security-opt seccomp=unconfined`'
"""

import errno
import os
from typing import Final, NamedTuple

from dscheck.common.formatting import join_with_and


class FailedCall(NamedTuple):
    call: str
    errno: int


class _Remedy(NamedTuple):
    general: str = ""
    docker_options: tuple[str, ...] = ()


_NO_SECCOMP: Final = "--security-opt seccomp=unconfined"
_USER_NAMESPACES: Final = (
    _NO_SECCOMP,
    "--security-opt apparmor=unconfined",
    "--security-opt systempaths=unconfined",
)
"""Each lifts one obstacle: seccomp denies `unshare`, AppArmor `mount`, and a masked /proc a new one."""
_ROOT_NAMESPACES: Final = ("--cap-add SYS_ADMIN", "--cap-add NET_ADMIN")
"""With these, root needs no user namespace, which the host may restrict, and which has only one user."""
_PTRACE: Final = "--cap-add SYS_PTRACE"

_ALLOW_NAMESPACES: Final = "outside a container, allow user namespaces or run as root"
_MOUNTS: Final = _Remedy(_ALLOW_NAMESPACES, (*_USER_NAMESPACES, *_ROOT_NAMESPACES))
_OTHER_USER: Final = _Remedy(
    "a server with its own user needs root outside a user namespace", (*_ROOT_NAMESPACES, _PTRACE)
)
_REMEDIES: Final = {
    "personality": _Remedy("", (_NO_SECCOMP,)),
    "unshare": _Remedy(_ALLOW_NAMESPACES, _USER_NAMESPACES),
    "write to uid_map": _MOUNTS,
    "mount": _MOUNTS,
    "mount_setattr": _MOUNTS,
    "ioctl SIOCSIFFLAGS": _Remedy("", _ROOT_NAMESPACES),
    "ptrace": _Remedy("", (_PTRACE,)),
    "process_vm_readv": _Remedy("", (_PTRACE,)),
    "chown": _OTHER_USER,
    "setuid": _OTHER_USER,
}
_SCRIPT: Final = _Remedy("build it for this system; a script needs a valid `#!` line with a Unix line end")
_REMEDIES_BY_ERRNO: Final = {
    FailedCall("unshare", errno.ENOSPC): _Remedy(
        "raise the kernel's limits, such as user.max_user_namespaces"
    ),
    FailedCall("mount_setattr", errno.ENOSYS): _Remedy("namespaces need Linux 5.12"),
    FailedCall("execve", errno.ENOEXEC): _SCRIPT,
    FailedCall("execve", errno.ENOENT): _SCRIPT,
}
_DENIED: Final = (errno.EPERM, errno.EACCES, errno.ENOSYS, errno.EINVAL, errno.EROFS)
"""Any other error, such as ENOMEM, is not a matter of permission."""


def explain(*failures: FailedCall) -> str:
    """Name the calls, and say what allows all of them."""
    calls: dict[str, list[str]] = {}
    for failure in failures:
        calls.setdefault(os.strerror(failure.errno), []).append(failure.call)
    causes = ", and ".join(f"{join_with_and(names)} failed: {error}" for error, names in calls.items())
    remedies = list(map(_find_remedy, failures))
    parts = [causes, *dict.fromkeys(remedy.general for remedy in remedies if remedy.general)]
    if options := dict.fromkeys(option for remedy in remedies for option in remedy.docker_options):
        parts.append(f"in Docker, use `docker run {' '.join(options)}`")
    return "; ".join(parts)


def _find_remedy(failure: FailedCall) -> _Remedy:
    usual = _REMEDIES.get(failure.call) if failure.errno in _DENIED else None
    return _REMEDIES_BY_ERRNO.get(failure) or usual or _Remedy()
