"""Network namespaces for tests that start Ray. They have only loopback, so no traffic can leave them."""

from __future__ import annotations

import os
import shutil
import subprocess
from importlib.util import find_spec

import pytest

ISOLATED = [
    *("unshare", "--net", "--pid", "--mount-proc", "--kill-child"),
    *("sh", "-c", 'ip link set lo up && ip address add 192.0.2.1/24 dev lo && exec "$@"', "sh"),
]
"""The prefix of a command that runs in new namespaces; all of its processes end with it.

`lo` also has addresses outside 127.0.0.0/8 (TEST-NET-1 of RFC 5737), so that Ray acts as on a real network.
"""


def require_isolated_ray(*programs: str) -> None:
    """Skip the test unless Ray, namespaces and these programs are available.

    With DSCHECK_REQUIRE_SYSTEMS it fails instead.
    """
    missing = [name for name in ("unshare", "ip", *programs) if not shutil.which(name)]
    if find_spec("ray") is None:
        reason = "Ray is not installed: pip install '.[cluster]'"
    elif missing:
        reason = f"not installed: {', '.join(missing)}"
    elif (probe := subprocess.run([*ISOLATED, "true"], capture_output=True, text=True)).returncode:
        reason = f"cannot make a network namespace (it takes root): {probe.stderr.strip()}"
    else:
        return
    (pytest.fail if os.environ.get("DSCHECK_REQUIRE_SYSTEMS") else pytest.skip)(reason)
