"""`--cluster local` stays on loopback, and no other address starts a head."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from ipaddress import ip_address
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from product.cluster.isolation import ISOLATED, require_isolated_ray

pytestmark = pytest.mark.cluster

STRACE = ["strace", "-f", "--seccomp-bpf", "-qq", "-e", "trace=bind,listen,connect,sendto,sendmsg,sendmmsg"]
ENDPOINT = re.compile(r'(\w+)\(.*?sin6?_port=htons\((\d+)\),.*?inet_(?:addr\(|pton\(AF_INET6, )"([^"]+)"')
UNUSED = "192.0.2.9:6379"
"""An address of the namespace itself, at which nothing listens."""

PROGRAM = """\
import os, ray, psutil  # Ray brings psutil along
from dscheck import explore
from dscheck.common.cluster import connected

before = dict(os.environ)
with connected("local") as cluster:
    print("states", explore("two_phase_commit", symmetry="off", cluster=cluster, workers=2).states)
    for found in psutil.net_connections("inet"):
        if not found.raddr:
            print("listens", found.laddr.ip)
assert before.items() <= os.environ.items()
"""


def run(*command: object, **environment: str) -> subprocess.CompletedProcess[str]:
    with TemporaryDirectory() as home:  # a short path, because it holds Unix sockets
        environment = {**os.environ, "HOME": home, "RAY_TMPDIR": home, **environment}
        return subprocess.run(
            [*ISOLATED, *map(str, command)], env=environment, capture_output=True, text=True
        )


def is_loopback(text: str) -> bool:
    return ip_address(text.removeprefix("::ffff:")).is_loopback


def test_a_local_cluster_uses_loopback_only(tmp_path: Path) -> None:
    require_isolated_ray("strace")
    trace = tmp_path / "trace"
    environment = {"RAY_ADDRESS": UNUSED, "RAY_REDIS_ADDRESS": UNUSED, "RAY_USAGE_STATS_ENABLED": "1"}
    done = run(*STRACE, "-o", trace, sys.executable, "-c", PROGRAM, **environment)
    assert done.returncode == 0, done.stderr
    assert "states 288" in done.stdout

    listening = re.findall(r"^listens (\S+)", done.stdout, re.MULTILINE)
    assert listening
    assert [address for address in listening if not is_loopback(address)] == []

    lines = [line for line in trace.read_text("utf-8").splitlines() if "sa_family=AF_INET" in line]
    calls = [ENDPOINT.search(line).groups() for line in lines]
    assert {"bind", "connect"} <= {call for call, _, _ in calls}
    assert [call for call in calls if not is_loopback(call[2]) or call[1] == "53"] == []


def test_an_unknown_version_of_ray_is_not_started() -> None:
    require_isolated_ray()
    start = "import ray; del ray._private.node.Node.start_api_server; from dscheck.cli import main; main()"
    done = run(sys.executable, "-c", start, "explore", "peterson", "--cluster", "local")
    assert done.returncode == 4
    assert "cannot be confined to this machine" in done.stderr


@pytest.mark.parametrize(
    ("address", "variable", "message"),
    [
        ("127.0.0.1:1", "", "refused"),
        ("head", "", "HOST:PORT"),
        ("auto", "", "none runs on this machine"),
        ("auto", "local", "RAY_ADDRESS=local names no running cluster"),
    ],
)
def test_a_missing_cluster_is_an_error(address: str, variable: str, message: str) -> None:
    require_isolated_ray()
    done = run(
        sys.executable, "-m", "dscheck", "explore", "peterson", "--cluster", address, RAY_ADDRESS=variable
    )
    assert done.returncode == 4
    assert message in done.stderr
