"""Import hooks that keep the former paths of modules, and the former names in them.

A former and a current path give the same module object, and nothing is imported before it is used:

>>> import dscheck.checker.verdict, dscheck.common.verdict
>>> dscheck.checker.verdict is dscheck.common.verdict
True
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from itertools import accumulate
from types import ModuleType
from typing import Final

from dscheck._compat.module_names import FORMER_NAMES

MOVED: Final[dict[str, str]] = {
    "dscheck.checker.aliases": "dscheck._compat.aliases",
    "dscheck.checker.cluster": "dscheck.common.cluster",
    "dscheck.checker.consistency": "dscheck.consistency",
    "dscheck.checker.errors": "dscheck.common.errors",
    "dscheck.checker.outcome": "dscheck.common.outcome",
    "dscheck.checker.pictures": "dscheck.common.html",
    "dscheck.checker.specifications": "dscheck.specifications",
    "dscheck.checker.stored": "dscheck.common.stored",
    "dscheck.checker.verdict": "dscheck.common.verdict",
    "dscheck.common.aliases": "dscheck._compat.aliases",
    "dscheck.consistency.acknowledgements": "dscheck.consistency.interpretation.acknowledgements",
    "dscheck.consistency.datatypes": "dscheck.consistency.interpretation.datatypes",
    "dscheck.consistency.judgement": "dscheck.consistency.level_result",
    "dscheck.consistency.results": "dscheck.consistency.interpretation.acknowledgements",
    "dscheck.consistency.sessions.picture": "dscheck.consistency.reports.staleness_chart",
    "dscheck.histories.formats.columns.json_rows": "dscheck.histories.formats.columns.readers.json_rows",
    "dscheck.histories.formats.columns.spans": "dscheck.histories.formats.columns.readers.spans",
    "dscheck.histories.formats.columns.tables": "dscheck.histories.formats.columns.reading",
    "dscheck.histories.recorder": "dscheck.histories.capture.recorder",
    "dscheck.models.consensus._raft_parts": "dscheck.models.consensus.raft",
    "dscheck.models.replication._viewstamped_parts": "dscheck.models.replication.viewstamped_replication",
    "dscheck.recording.systems.duckdb": "dscheck.recording.systems.databases.duckdb",
    "dscheck.recording.systems.etcd": "dscheck.recording.systems.key_value.etcd",
    "dscheck.recording.systems.kafka": "dscheck.recording.systems.brokers.kafka",
    "dscheck.recording.systems.mariadb": "dscheck.recording.systems.databases.mariadb",
    "dscheck.recording.systems.memcached": "dscheck.recording.systems.key_value.memcached",
    "dscheck.recording.systems.mysql": "dscheck.recording.systems.databases.mariadb",
    "dscheck.recording.systems.nats": "dscheck.recording.systems.brokers.nats",
    "dscheck.recording.systems.postgres": "dscheck.recording.systems.databases.postgres",
    "dscheck.recording.systems.postgres_replica": "dscheck.recording.systems.databases.postgres_replica",
    "dscheck.recording.systems.rabbitmq": "dscheck.recording.systems.brokers.rabbitmq",
    "dscheck.recording.systems.redis": "dscheck.recording.systems.key_value.redis",
    "dscheck.recording.systems.sql": "dscheck.recording.systems.databases.sql",
    "dscheck.recording.systems.sqlite": "dscheck.recording.systems.databases.sqlite",
    "dscheck.recording.systems.zookeeper": "dscheck.recording.systems.key_value.zookeeper",
    "dscheck.recording.workloads.append": "dscheck.recording.workloads.transactions",
    "dscheck.recording.workloads.bank": "dscheck.recording.workloads.applications",
    "dscheck.recording.workloads.compare_and_set": "dscheck.recording.workloads.objects",
    "dscheck.recording.workloads.counter": "dscheck.recording.workloads.objects",
    "dscheck.recording.workloads.elements": "dscheck.recording.workloads.objects",
    "dscheck.recording.workloads.lease": "dscheck.recording.workloads.locks",
    "dscheck.recording.workloads.lock": "dscheck.recording.workloads.locks",
    "dscheck.recording.workloads.log": "dscheck.recording.workloads.messaging",
    "dscheck.recording.workloads.long_fork": "dscheck.recording.workloads.transactions",
    "dscheck.recording.workloads.lost_update": "dscheck.recording.workloads.transactions",
    "dscheck.recording.workloads.outbox": "dscheck.recording.workloads.messaging",
    "dscheck.recording.workloads.payments": "dscheck.recording.workloads.applications",
    "dscheck.recording.workloads.phantom": "dscheck.recording.workloads.transactions",
    "dscheck.recording.workloads.queue": "dscheck.recording.workloads.messaging",
    "dscheck.recording.workloads.rate_limiter": "dscheck.recording.workloads.applications",
    "dscheck.recording.workloads.read_your_writes": "dscheck.recording.workloads.objects",
    "dscheck.recording.workloads.registers": "dscheck.recording.workloads.transactions",
    "dscheck.recording.workloads.sorted_set": "dscheck.recording.workloads.objects",
    "dscheck.recording.workloads.unique_ids": "dscheck.recording.workloads.objects",
    "dscheck.recording.workloads.write_skew": "dscheck.recording.workloads.transactions",
    "dscheck.specifications.given_out": "dscheck.specifications.unique_ids",
}
"""From former to current path.  A package's entry covers its modules, which may have moved again."""


def current_path(name: str) -> str:
    for former in accumulate(name.split("."), "{}.{}".format):  # its packages, and then the module
        if former in MOVED:
            return current_path(MOVED[former] + name.removeprefix(former))
    return name


class ForwardingImporter:
    def find_spec(self, fullname: str, path: object = None, target: object = None) -> ModuleSpec | None:
        if not fullname.startswith("dscheck.") or current_path(fullname) == fullname:
            return None
        return ModuleSpec(fullname, self)  # type: ignore[arg-type]  # importlib.abc is slow to import

    def create_module(self, spec: ModuleSpec) -> None:
        # None lets Python create an empty module, which `exec_module` replaces.
        return None

    def exec_module(self, module: ModuleType) -> None:
        # An import returns whatever `sys.modules` has under the name after this method.
        sys.modules[module.__name__] = import_module(current_path(module.__name__))


class PackageFinder:
    """A finder for `sys.meta_path` that gives a `FormerNamesLoader` to the modules that need one.

    It finds dscheck's other modules too, so that pytest's finder does not. Since dscheck has a pytest plugin,
    pytest would ignore the cached bytecode of these modules, and compile them again to rewrite assertions.
    """

    def find_spec(
        self, fullname: str, path: Sequence[str] | None = None, target: object = None
    ) -> ModuleSpec | None:
        if not fullname.startswith("dscheck."):
            return None
        spec = PathFinder.find_spec(fullname, path)
        has_former_names = fullname in FORMER_NAMES or _is_in_catalogue(fullname)
        if has_former_names and spec and isinstance(spec.loader, SourceFileLoader):
            spec.loader = FormerNamesLoader(fullname, spec.loader.path)
        return spec


class FormerNamesLoader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        super().exec_module(module)
        for former, current in FORMER_NAMES.get(module.__name__, {}).items():
            setattr(module, former, getattr(module, current))
        if _is_in_catalogue(module.__name__):
            from dscheck._compat.catalogue import add_aliases

            add_aliases(module)


def _is_in_catalogue(module: str) -> bool:
    return module.startswith("dscheck.models.") and "._" not in module


def install() -> None:
    """Put the hooks first: the standard finder would load a second copy of a moved package's modules."""
    sys.meta_path[:0] = [ForwardingImporter(), PackageFinder()]
