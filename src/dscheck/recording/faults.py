"""The built-in faults of `dscheck record`, and the network that they need.

Each fault is a context manager that injects it on entry and heals it on exit. A fault of servers, such as
`kill`, is a function in `_SERVER_FAULTS`, and also has the forms `kill:leader` and `kill:all`. A fault of the
network is a set of arguments for `Network.shape`. With node 2 as the leader:

>>> build_shape("drop", [2, 0, 1])
{'loss': 0.3}
>>> build_shape("partition:leader", [2, 0, 1])
{'cut': [(2, 0), (2, 1), (0, 2), (1, 2)]}

The first loses 30 % of the traffic. The second cuts these links, each from one node to another.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from random import Random
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.harness.environment import Fault
from dscheck.harness.partitions import PARTITIONS, list_cut_links
from dscheck.harness.plan import get_fault_kind, list_variants
from dscheck.harness.roles import list_role_faults
from dscheck.recording.clocks import Clock
from dscheck.recording.disks import count_delayed_syncs, delay_syncs, require_strace
from dscheck.recording.network.hosts import Network
from dscheck.recording.network.namespaces import NamespaceNetwork
from dscheck.recording.network.proxies import ProxyNetwork
from dscheck.recording.processes import find_program
from dscheck.recording.systems.steps import list_absent_nodes
from dscheck.recording.systems.system import System

POWER: Final = "power"
"""Power loss always hits all nodes, because they share one disk."""
SLOW_DISK: Final = "slow-disk"
FAILOVER: Final = "failover"
_SLOW_LOG: Final = "slow-disk.log"
_SINGLE_NODE_FAULT_SECONDS: Final = 0.5
"""The duration of a fault in a system of one node. In a cluster, it is the time for an election."""
_CLOCK_SKEW_SECONDS: Final = 60


@contextmanager
def _kill(system: System, nodes: Sequence[int]) -> Iterator[None]:
    for node in nodes:
        system.servers[node].kill()
    yield
    system._restart_after_fault(nodes)


@contextmanager
def _shut_down(system: System, nodes: Sequence[int]) -> Iterator[None]:
    for node in nodes:
        system.servers[node].stop(system.stop_signal)
    yield
    system._restart_after_fault(nodes)


@contextmanager
def _pause(system: System, nodes: Sequence[int]) -> Iterator[None]:
    with ExitStack() as servers:
        for node in nodes:
            servers.enter_context(system.servers[node].paused())
        yield


@contextmanager
def _skew_clocks(system: System, nodes: Sequence[int]) -> Iterator[None]:
    clocks = [clock for node in nodes if (clock := system.network.hosts[node].clock)]
    for clock in clocks:
        clock.set_offset(_CLOCK_SKEW_SECONDS)
    yield
    for clock in clocks:
        clock.set_offset(0)


def _slow_down_disks(system: System, nodes: Sequence[int]) -> AbstractContextManager[None]:
    processes = [process for node in nodes for process in system.servers[node].processes]
    return delay_syncs(processes, system.folder / _SLOW_LOG)


@contextmanager
def _fail_over(system: System, nodes: Sequence[int]) -> Iterator[None]:
    """Isolate the leader, `nodes[0]`, and promote `nodes[1]` just before the partition heals."""
    with _shape_network(system.network, build_shape("partition:leader", nodes)):
        yield
        system.promote(nodes[1])


@contextmanager
def _cut_power(system: System, nodes: Sequence[int]) -> Iterator[None]:
    with _kill(system, nodes):
        assert system.disk is not None
        # The servers' diagnostic output is on the same disk, and is needed to explain a failure.
        logs = {log: log.read_bytes() for log in system.folder.glob("*.log")}
        system.disk.lose_power()
        for log, content in logs.items():
            log.write_bytes(content)
        yield


@contextmanager
def _shape_network(network: Network, faults: Mapping[str, Any]) -> Iterator[None]:
    network.shape(**faults)
    yield
    network.shape()


_SERVER_FAULTS: Final[Mapping[str, Callable[[System, Sequence[int]], AbstractContextManager[None]]]] = {
    "kill": _kill,
    "pause": _pause,
    "restart": _shut_down,
    "clock": _skew_clocks,
    SLOW_DISK: _slow_down_disks,
}


_PACKET_FAULTS: Final[Mapping[str, Mapping[str, Any]]] = {
    "delay": {"delay": 0.1},
    "drop": {"loss": 0.3},
    "reset": {"reset": 0.05},
    "duplicate": {"duplication": 0.3},
}
"""Settings for `Network.shape`: a delay in seconds, or a probability.

They apply between all nodes or, in a system of one node, between that node and its clients.
"""

_MULTI_NODE_FAULTS: Final = ("partition", "duplicate", FAILOVER)
"""The kinds of fault that are meaningless, or reveal nothing, between a single node and its clients."""

_NETWORK_FAULTS: Final = (*PARTITIONS, *_PACKET_FAULTS, FAILOVER)
"""The faults that need `Network.shape`. A failover needs it to isolate the leader."""

FAULTS: Final = (
    *list_variants(_SERVER_FAULTS),
    POWER,
    *_NETWORK_FAULTS,
)


def list_faults(system: type[System]) -> tuple[str, ...]:
    """Return the built-in faults, and those that aim at one of the system's roles."""
    return (*FAULTS, *list_role_faults((*_SERVER_FAULTS, "partition"), system._node_roles))


def _affects_network(fault: str) -> bool:
    return fault in _NETWORK_FAULTS or get_fault_kind(fault) == "partition"


def create_network(faults: Sequence[str], system_type: type[System], size: int) -> Network:
    """Return a network with one host for each of `size` nodes. Raises DscheckError if a fault is not
    possible."""
    if FAILOVER in faults and not system_type.supports_failover:
        raise DscheckError(
            f"failover is not possible: {system_type.name} does not support promoting a replica; redis does"
        )
    if any(fault.startswith(SLOW_DISK) for fault in faults):
        require_strace()
    clocks: list[Clock] = []
    if clock_faults := [fault for fault in faults if fault.startswith("clock")]:
        if not system_type.supports_clock_skew:
            raise DscheckError(
                f"{clock_faults[0]} is not possible: {system_type.name} does not support clock skew"
            )
        library = find_program("libfaketime.so.1", "usr/lib/*/faketime", package="libfaketime")
        clocks = [Clock(library) for _ in range(size)]
    network = _choose_network(faults, system_type, size)
    for host, clock in zip(network.hosts, clocks, strict=False):
        host.clock = clock
    return network


def _choose_network(faults: Sequence[str], system_type: type[System], size: int) -> Network:
    """Return the simplest network that supports the network faults.

    * `Network` is plain loopback, without faults. It suffices unless each node needs an IP address of its
      own, which is so if `shares_address` is false.
    * `NamespaceNetwork` puts each node in a Linux network namespace, which may not be permitted.
    * `ProxyNetwork` passes connections through proxies. It is used for a single node, whose faults are
      between it and its clients, and as the fallback for namespaces. A proxy forwards a stream, so it cannot
      duplicate packets. Peers connect through it only if the system `advertises`: a node can announce another
      address than the one on which it listens.
    """
    network_faults = [fault for fault in faults if _affects_network(fault)]
    if not network_faults and (system_type.shares_address or size == 1):
        return Network(size)
    min_nodes = 3 if "partition:ring" in faults else 2
    impossible = [fault for fault in faults if get_fault_kind(fault) in _MULTI_NODE_FAULTS]
    if size < min_nodes and impossible:
        advice = "add `--nodes 3`" if 3 in system_type.sizes else f"{system_type.name} has only one"
        raise DscheckError(f"{impossible[0]} needs several nodes: {advice}")
    if size == 1:
        return ProxyNetwork(size)
    try:
        return NamespaceNetwork(size)
    except DscheckError as error:
        if "duplicate" in faults or not system_type.advertises:
            obstacle = "duplicate" if "duplicate" in faults else system_type.name
            raise DscheckError(f"{obstacle} does not work through proxies, and {error}") from error
        return ProxyNetwork(size, str(error))


def build_shape(fault: str, nodes: Sequence[int]) -> Mapping[str, Any]:
    """Return the `Network.shape` settings for a network fault. `nodes[0]` is the leader, or the target."""
    if fault in _PACKET_FAULTS:
        return _PACKET_FAULTS[fault]
    return {"cut": list_cut_links(fault if fault in PARTITIONS else "partition:leader", nodes)}


def get_duration(system: System) -> float:
    return _SINGLE_NODE_FAULT_SECONDS if len(system.servers) == 1 else system.election_seconds


def draw_targets(fault: str, names: Sequence[str], rng: Random) -> list[str]:
    """Draw the nodes for a fault when the run is planned, before the leader is known.

    fault                  drawn                      what `prepare` later gets as `targets`
    kill                   one node                   that node
    kill:all               all, in a random order     all
    kill:leader            all, in a random order     the leader alone, which the harness finds at that time
    a partition, failover  all, in a random order     all; the order decides the sides, or the new leader
    """
    return rng.sample(names, 1 if fault in _SERVER_FAULTS else len(names))


def prepare(
    system: System, fault: Fault, targets: Sequence[int], leader: int
) -> tuple[str, AbstractContextManager[None]]:
    """Return the description of a fault for the history, and a context in which the fault is active.

    `targets` are the nodes that a fault of servers hits; the caller has already resolved `:leader`. For any
    other fault, they only give the order of the nodes. In a system without a leader, `leader` is a node that
    takes its place.

    The context sets `fault.has_struck` if the fault took effect. It raises DscheckError if a node does not
    come back.
    """
    name = fault.name
    if _affects_network(name) or name == POWER:  # these involve all nodes, the leader first
        targets = list(dict.fromkeys((leader, *targets, *range(len(system.servers)))))
    # An absent node must stay down, and cannot be promoted.
    absent = list_absent_nodes(system)
    if name == FAILOVER:
        targets = sorted(targets, key=absent.__contains__)
    elif not _affects_network(name):
        targets = [node for node in targets if node not in absent]
    effect: AbstractContextManager[None]
    if not targets or (name == FAILOVER and targets[1] in absent):
        return "no started node", nullcontext()
    if name == FAILOVER:
        description = f"from node {leader + 1} to node {targets[1] + 1}"
        effect = _fail_over(system, targets)
    elif _affects_network(name):
        description = system._name_node(leader)
        if name in _NETWORK_FAULTS:
            description += f" {'was' if system.has_leader else 'took the place of'} the leader"
        effect = _shape_network(system.network, build_shape(name, targets))
    elif name == POWER:
        description, effect = "all nodes", _cut_power(system, targets)
    else:
        description = f"node {', '.join(str(node + 1) for node in sorted(targets))}"
        if system._node_roles:
            description = ", ".join(map(system._name_node, sorted(targets)))
        effect = _SERVER_FAULTS[fault.kind](system, targets)
    return description, _observe(effect, system, fault, targets)


@contextmanager
def _observe(
    effect: AbstractContextManager[None], system: System, fault: Fault, targets: Sequence[int]
) -> Iterator[None]:
    """Apply the effect, and set `fault.has_struck` to whether it did anything.

    A partition, a packet fault or a slow disk has struck if the count of affected packets or syncs has
    changed. Any other fault has struck if one of its targets was running when it began. That includes a
    failover, which promotes a replica even if it cuts off no packet. For a `clock` fault, the running server
    must also have a clock that can be shifted.
    """
    servers = (system.servers[node] for node in targets)
    hits_server = any(server.processes and (server.has_clock or fault.kind != "clock") for server in servers)
    effects_before = _count_effects(fault.name, system)
    with effect:
        yield
    fault.has_struck = (
        hits_server if effects_before is None else _count_effects(fault.name, system) != effects_before
    )


def _count_effects(fault: str, system: System) -> int | None:
    """Return the number of packets or syncs affected so far; None for a fault that acts on servers."""
    if fault.startswith(SLOW_DISK):
        return count_delayed_syncs(system.folder / _SLOW_LOG)
    acts_only_on_packets = _affects_network(fault) and fault != FAILOVER
    return system.network.affected if acts_only_on_packets else None


def suggest_remedy(fault: str) -> str:
    if fault.startswith(SLOW_DISK):
        return "the server did not sync during the fault: record for longer, or make it sync"
    if _affects_network(fault):
        return (
            "no traffic was affected: record for longer or at a higher rate; in a system of your own, "
            "connect with `open_connection(host, address, port)` and start each `Server` with its `host`"
        )
    return "start each node as a `Server` with its `host`, and keep it in `self.servers`"


def require_servers(system: System) -> None:
    if not system.servers:
        raise DscheckError(f"cannot inject faults into {system.name}: it has no server")
