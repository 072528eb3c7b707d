"""Start a Ray head that listens on loopback only and contacts nothing outside.

`ray.init` has no public options for most of this, so some of Ray's internals are replaced while it runs.
tests/product/cluster/test_local.py traces the system calls of all processes to check the result.
"""

import os
import re
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import reduce
from typing import Any, Final

import ray

from dscheck.common.cluster.cluster import ClusterError
from dscheck.common.option_names import format_option

_SETTINGS: Final = {
    # Despite its name this applies to Linux too.  A node then has the address 127.0.0.1 and its servers bind
    # to that.  Otherwise each process finds its address by connecting a UDP socket to 8.8.8.8.
    "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",
    "RAY_USAGE_STATS_ENABLED": "0",
}
"""Environment variables that Ray's processes inherit."""

_FOR_OTHER_CLUSTERS: Final = re.compile(
    r"RAY_.*(ADDR|ADDRESS|_HOST|_IP|_URL|_HOOK)|RAY_(OVERRIDE_RESOURCES|JOB_CONFIG_JSON_ENV_VAR)", re.I
)
"""Environment variables that are hidden from Ray: they can name an external Redis, a collector of events, or
packages to download."""

_INTERNALS: Final = {
    # The first setting above, for this process, where Ray has already read it.
    "_private.ray_constants.ENABLE_RAY_CLUSTER": False,
    # Under `uv run`, every worker would resolve its packages again.
    "_private.ray_constants.RAY_ENABLE_UV_RUN_RUNTIME_ENV": False,
    # The API server runs even without a dashboard.  Its module UsageStatsHead queries the metadata services
    # of Azure, AWS and Google before it checks whether usage statistics are enabled.
    "_private.node.Node.start_api_server": lambda *_, **__: None,
}
"""Attributes below `ray`, and their replacements."""


def start(**options: Any) -> None:
    """Start the head and connect to it; `options` are those of `ray.init`.

    Raises ClusterError, and starts nothing, if this version of Ray lacks one of the internals.
    """
    with ExitStack() as stack:
        stack.enter_context(_environment())
        for path, replacement in _INTERNALS.items():
            *parents, name = path.split(".")
            try:
                owner = reduce(getattr, parents, ray)
                stack.callback(setattr, owner, name, getattr(owner, name))
            except AttributeError:
                raise ClusterError(
                    f"Ray {ray.__version__} cannot be confined to this machine (it has no ray.{path}): "
                    "install Ray 2.61, or start a cluster yourself "
                    f"and use {format_option('cluster', 'auto')}"
                ) from None
            setattr(owner, name, replacement)
        ray.init("local", resources={"TPU": 0}, **options)  # or Ray queries Google's metadata for TPUs


@contextmanager
def _environment() -> Iterator[None]:
    changed = [name for name in os.environ if name in _SETTINGS or _FOR_OTHER_CLUSTERS.fullmatch(name)]
    saved = {name: os.environ.pop(name) for name in changed}
    os.environ.update(_SETTINGS)
    try:
        yield
    finally:
        for name in _SETTINGS:
            os.environ.pop(name, None)
        os.environ.update(saved)
