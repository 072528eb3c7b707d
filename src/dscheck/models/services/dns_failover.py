"""DNS failover: a name gets a new address, and clients follow within the time to live (TTL).

DNS does not push changes to caches. Resolvers and clients keep an answer for its TTL (RFC 1035, section
3.2.1), and a resolver passes on only the remaining time. A failover therefore takes at most one TTL, unless
some cache keeps the answer for longer.

There is one resolver, queries take no time, and all clocks run at the same rate. Left out: negative caching,
and connections that stay open to the old address.
"""

from collections.abc import Sequence
from typing import ClassVar, Literal

from dscheck import (
    Count,
    Counter,
    Model,
    Node,
    action,
    always,
    counter,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Cache(Node):
    """A node that caches the address."""

    address: Literal["old", "new"] = var("old")
    left: Counter = var(counter(0))
    """The remaining TTL."""


class Resolver(Cache): ...


class Client(Cache): ...


class DnsFailover(Model):
    """DNS failover: one TTL after the change, no client uses the old address."""

    pinned: ClassVar = (Count({"clients": 1}, 46, 81), Count({}, 96), Count({"ttl": 10}, 586))
    clients: int = param(2, "clients", least=1)
    ttl: int = param(3, "time to live of the record, in ticks", least=1)

    record: Literal["old", "new"] = var("old")
    since: Counter = var(counter(0))
    """The time since the record was changed, capped at the TTL."""

    def setup(self) -> None:
        [self.resolver] = self.make(Resolver, 1, "resolver")
        self.make(Client, self.clients, "c")

    @action
    def fail_over(self) -> None:
        require(self.record == "old")
        self.record = "new"

    @action
    def tick(self) -> None:
        for cache in self.expiring_caches():
            if cache.left > 0:
                cache.left -= 1
        if self.record == "new" and self.since < self.ttl:
            self.since += 1

    def expiring_caches(self) -> Sequence[Cache]:
        """Return the caches whose entries expire."""
        return self.all(Cache)

    @action
    def resolve(self, r: Resolver) -> None:
        """Query the authoritative server."""
        require(r.left == 0)
        r.address = self.record
        r.left.reset(self.time_to_live())

    def time_to_live(self) -> int:
        """Return the TTL of the authoritative record."""
        return self.ttl

    @action
    def query(self, c: Client, r: Resolver) -> None:
        """Query the resolver."""
        require(c.left == 0 and r.left > 0)
        c.address = r.address
        c.left.reset(self.time_left(r))

    def time_left(self, r: Resolver) -> int:
        """Return the TTL of the resolver's answer."""
        return r.left.value

    # -- properties

    @always
    def fails_over_within_ttl(self, c: Client) -> bool:
        return self.since < self.ttl or c.left == 0 or c.address == "new"

    @sometimes
    def uses_new_address(self, c: Client) -> bool:
        return self.since == self.ttl and c.address == "new"


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=DnsFailover, breaks="fails_over_within_ttl", steps=6)
class NoExpiry(DnsFailover):
    """A client caches the address forever, as Java does by default under a security manager."""

    def expiring_caches(self) -> Sequence[Cache]:
        return self.all(Resolver)


@mutant(of=DnsFailover, breaks="fails_over_within_ttl", steps=6)
class RestartsTtl(DnsFailover):
    """A client restarts the full TTL, although the resolver has already used a part of it."""

    def time_left(self, r: Resolver) -> int:
        return self.ttl


@mutant(of=DnsFailover, breaks="fails_over_within_ttl", steps=6)
class LowersTtlTooLate(DnsFailover):
    """The TTL is lowered only with the failover, so the old address is cached for the old TTL."""

    def time_to_live(self) -> int:
        return self.ttl if self.record == "new" else 2 * self.ttl
