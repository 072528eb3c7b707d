"""A service registry for client-side service discovery, with heartbeats and graceful shutdown.

Instances send heartbeats, or answer health checks. The registry evicts an instance whose heartbeats are
missing, and lists it again at its next one. If most heartbeats are missing at once, the registry is probably
partitioned, and evicts nothing: Netflix's Eureka calls that self-preservation.

Clients cache the list. An instance that shuts down, as in a rolling deployment, therefore deregisters first
and then drains: it serves until no client has it cached and its last request is answered. A crash does fail a
request, which the client retries on another instance.

Left out: replication of the registry, the start of new instances, and timers. The threshold for
self-preservation is one half here, and 85 % by default in Eureka.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    budget,
    choose,
    leads_to,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
)


class Instance(Node):
    state: Literal["working", "leaving", "stopped"] = var("working")


class Client(Node):
    knows: set[Instance] = var(set())
    """Its cached list of instances."""
    waits_for: Instance | None = var(None)
    """The instance that has its pending request."""


class ServiceRegistry(Model):
    """Service discovery with heartbeats: clients find live instances, and shutdown fails no request."""

    pinned: ClassVar = (
        Count({"instances": 2}, 492),
        Count({}, 9_766),
        Count({"instances": 4}, 151_400),
    )
    instances: int = param(3, "instances", least=2)
    clients: int = param(1, "clients", least=1)
    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 0)

    listed: set[Instance] = var(set())
    """The registered instances."""
    heard: set[Instance] = var(set())
    """The registered instances with a recent heartbeat."""

    def setup(self) -> None:
        instances = self.make(Instance, self.instances, "i")
        self.listed, self.heard = set(instances), set(instances)
        for c in self.make(Client, self.clients, "c"):
            c.knows = set(instances)

    # -- the registry

    @action(fair=False)
    def miss(self) -> None:
        """Miss the heartbeats of an instance, which is dead or slow."""
        self.heard.remove(choose(self.heard))

    @action(fair=False)
    def miss_all(self) -> None:
        """Miss all heartbeats, because the registry is partitioned."""
        require(self.heard)
        self.heard = set()

    @action
    def evict(self) -> None:
        """Remove the instances without a recent heartbeat."""
        silent = {i for i in self.listed if i not in self.heard}
        require(silent and self.may_evict(len(self.heard), len(self.listed)))
        self.listed -= silent

    def may_evict(self, heard: int, listed: int) -> bool:
        """Return whether enough heartbeats arrive to allow evictions."""
        return 2 * heard >= listed

    # -- instances

    @action
    def heartbeat(self, i: Instance) -> None:
        """Send a heartbeat, which also registers an evicted instance again."""
        require(self.may_send_heartbeat(i))
        self.listed.add(i)
        self.heard.add(i)

    def may_send_heartbeat(self, i: Instance) -> bool:
        return i.state == "working"

    @action(fair=False)
    def leave(self, i: Instance) -> None:
        """Deregister and start draining, unless no other instance is healthy."""
        require(i.state == "working" and any(other in self.heard for other in i.peers))
        i.state = "leaving"
        self.listed.discard(i)
        self.heard.discard(i)

    @action
    def stop(self, i: Instance) -> None:
        require(i.state == "leaving" and self.may_stop(i))
        i.state = "stopped"

    def may_stop(self, i: Instance) -> bool:
        """Return whether the instance has drained: it is in no client's cache and has no request."""
        return not any(i in c.knows or c.waits_for is i for c in self.all(Client))

    # -- clients

    @action
    def refresh_list(self, c: Client) -> None:
        """Refresh the cached list."""
        c.knows = set(self.listed)

    @action
    def call(self, c: Client) -> None:
        """Send a request to a cached instance, which may be dead."""
        require(c.waits_for is None)
        c.waits_for = choose(c.knows)

    @action
    def answer(self, i: Instance, c: Client) -> None:
        require(c.waits_for is i and i.state != "stopped")
        c.waits_for = None

    @action
    def give_up(self, c: Client) -> None:
        """Time out on a crashed instance, and drop it from the cached list."""
        require(c.waits_for is not None and not c.waits_for.up)
        c.knows.discard(c.waits_for)
        c.waits_for = None

    # -- properties

    @always
    def graceful_shutdown(self, c: Client) -> bool:
        """No request is pending at an instance that has shut down."""
        return c.waits_for is None or c.waits_for.state != "stopped"

    @always
    def never_empty(self) -> bool:
        return len(self.listed) > 0

    @leads_to
    def live_are_relisted(self, i: Instance) -> tuple[bool, bool]:
        """A working instance that was evicted is eventually listed again."""
        works = i.state == "working" and i.up
        return works and i not in self.listed, not works or i in self.listed

    @recoverable
    def dead_can_be_evicted(self, i: Instance) -> bool:
        """A crashed instance can be evicted, unless most listed instances are dead."""
        alive = sum(other.up for other in self.listed)
        return i.up or i not in self.listed or 2 * alive < len(self.listed)

    @always
    def healthy_stay_listed(self, i: Instance) -> bool:
        """An instance with a recent heartbeat is listed."""
        return i not in self.heard or i in self.listed

    @recoverable
    def can_be_called(self, c: Client, i: Instance) -> bool:
        """Every client can discover every working instance."""
        return c.waits_for is i or i.state != "working" or not (c.up and i.up)

    @sometimes
    def evicts_live_instance(self, i: Instance) -> bool:
        return i.state == "working" and i.up and i not in self.listed

    @sometimes
    def stops(self, i: Instance) -> bool:
        return i.state == "stopped"


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ServiceRegistry, breaks="never_empty", steps=2)
class NoSelfPreservation(ServiceRegistry):
    """No self-preservation: a partitioned registry evicts all instances."""

    def may_evict(self, heard: int, listed: int) -> bool:
        return True


@mutant(of=ServiceRegistry, breaks="dead_can_be_evicted", steps=2)
class ThresholdTooHigh(ServiceRegistry):
    """Eureka's threshold of 85 % with only three instances: a dead one is never evicted."""

    def may_evict(self, heard: int, listed: int) -> bool:
        return heard >= 0.85 * listed


@mutant(of=ServiceRegistry, breaks="live_are_relisted", steps=5, params={"crashes": 0})
class RegistersOnce(ServiceRegistry):
    """An instance registers only at start-up, so its heartbeats are ignored after an eviction."""

    def may_send_heartbeat(self, i: Instance) -> bool:
        return super().may_send_heartbeat(i) and i in self.listed


@mutant(of=ServiceRegistry, breaks="graceful_shutdown", steps=6)
class HeartbeatsWhileDraining(ServiceRegistry):
    """A draining instance still sends heartbeats, and so is listed again when it stops."""

    def may_send_heartbeat(self, i: Instance) -> bool:
        return i.state != "stopped"


@mutant(of=ServiceRegistry, breaks="graceful_shutdown", steps=3)
class StopsWhileCached(ServiceRegistry):
    """An instance stops right after deregistering, while clients still have it cached."""

    def may_stop(self, i: Instance) -> bool:
        return all(c.waits_for is not i for c in self.all(Client))


@mutant(of=ServiceRegistry, breaks="graceful_shutdown", steps=4)
class StopsWithPendingRequest(ServiceRegistry):
    """An instance waits for the clients' caches to expire, but not for its pending requests."""

    def may_stop(self, i: Instance) -> bool:
        return all(i not in c.knows for c in self.all(Client))
