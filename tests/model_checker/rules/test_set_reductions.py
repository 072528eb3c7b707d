"""The audit of sets skips a loop only if the source shows that its order is discarded."""

from collections import defaultdict
from itertools import chain, count

import pytest

from dscheck import Message, Model, Node, action, always, explore, receive, require, var
from dscheck.checker.rules.audits import set_order
from dscheck.checker.rules.audits.repetition import Effort
from support.set_orders import recording_dependences

pytestmark = pytest.mark.sampled(6)


class Hosts(Model):
    served: int = var(0)
    hosts: frozenset[str] = var(frozenset("ab"))
    loads: frozenset[tuple[str, int]] = var(frozenset({("a", 1), ("b", 2)}))
    links: frozenset[frozenset[str]] = var(frozenset({frozenset("ab")}))

    @action
    def serve(self):
        require(self.served < 4)
        self.served += 1

    @always
    def picks_something(self):
        return self.pick() != "b"

    @property
    def numbered(self):
        return {item for item in enumerate(sorted(self.hosts))}  # noqa: C416

    @property
    def groups(self):
        return {link for link in self.links}  # noqa: C416

    @property
    def yielded(self):
        yield self.hosts


class UnpacksIntoReduction(Hosts):
    def pick(self):
        return min(host for host in ("c", *self.hosts))


class ReducesTemporary(Hosts):
    def pick(self):
        listed = [host for host in self.hosts if host]
        return min(listed)


class ChainsSortedLists(Hosts):
    def pick(self):
        return next(chain(sorted(self.hosts), "c"))


class CountsThroughHelper(Hosts):
    def list_hosts(self):
        yield from self.hosts

    def pick(self):
        total = 0
        for host in self.list_hosts():
            total += len(host)
        return total


class CallsMethodInProperty(Hosts):
    def rename(self, host):
        return host.upper()

    def pick(self):
        return min(self.rename(host) for host in self.hosts)


class UnpacksTuples(Hosts):
    def pick(self):
        return min(host for host, _ in self.loads)


class UnpacksTuplesOfProperty(Hosts):
    def pick(self):
        return min(host for _, host in self.numbered)


class UnpacksGeneratedTuples(Hosts):
    def pick(self):
        pairs = ((first, second) for first in self.hosts for second in self.hosts)
        return min(first for first, _ in pairs)


class Offer(Message):
    position: tuple[int, int]


class Peer(Node):
    seen: frozenset[int] = var(frozenset())


class ReceivesTuple(Model):
    """The cached key of the message has the class `tuple`, which could list a set."""

    def setup(self):
        first, second = self.make(Peer, 2, "p")
        first.send(second, Offer(position=(1, 2)))

    @receive
    def on_offer(self, peer: Peer, offer: Offer):
        peer.seen |= {offer.position[0]}

    @always
    def sees_little(self, peer: Peer):
        return len(peer.seen) < 2


class IndexesTemporary(Hosts):
    def pick(self):
        listed = (*self.hosts,)
        return min(listed) and listed[0]


class ResumesGenerator(Hosts):
    def pick(self):
        rest = (host for host in self.hosts)
        found = [any(host == wanted for host in rest) for wanted in "ab"]
        return "a" if all(found) else "b"


class ResumesGeneratorInLoop(Hosts):
    def pick(self):
        rest = (host for host in self.hosts)
        for wanted in "ab":
            if not any(host == wanted for host in rest):
                return "b"
        return "a"


class PairsWithIterator(Hosts):
    def pick(self):
        ranks = iter(range(2))
        return min((next(ranks), host) for host in self.hosts)[1]


class ShadowsReduction(Hosts):
    def pick(self, sum=next):
        return sum(host for host in self.hosts)


class StopsBeforeError(Hosts):
    def pick(self):
        return any({"a": True}[host] for host in self.hosts)


class StopsBeforeErrorInTemporary(Hosts):
    def pick(self):
        checks = (host != "a" and host + 1 for host in self.hosts)
        return all(checks)


class NumbersWithDefaultdict(Hosts):
    def pick(self):
        ranks = defaultdict(count().__next__)
        return min((ranks[host], host) for host in self.hosts)[1]


class Tickets:
    issued = 0

    @property
    def fresh(self):
        self.issued += 1
        return self.issued

    def find_first(self, hosts):
        return min((self.fresh, host) for host in hosts)[1]


class ChangesHelper(Hosts):
    def pick(self):
        return Tickets().find_first(self.hosts)


class ChangesVariableInProperty(Hosts):
    issued: int = var(0)
    first: str = var("a")

    @property
    def fresh(self):
        self.issued += 1
        return self.issued

    @action
    def serve(self):
        require(not self.issued)
        self.first = min((self.fresh, host) for host in self.hosts)[1]

    def pick(self):
        return self.first


class NestsTuple(Hosts):
    def pick(self):
        return min([(*self.hosts,)])[0]


class UnpacksStoredSets(Hosts):
    def pick(self):
        return min(first for first, _ in self.links)


class UnpacksSetsOfProperty(Hosts):
    def pick(self):
        return min(first for first, _ in self.groups)


class UnpacksYieldedSets(Hosts):
    def pick(self):
        return min(first for first, _ in self.yielded)


class UnpacksGeneratedSets(Hosts):
    def pick(self):
        groups = (link for link in self.links)
        return min(first for first, _ in groups)


class UnpacksAppendedSet(Hosts):
    def pick(self):
        groups = []
        groups.append(self.hosts)
        return min(first for first, _ in groups)


class IteratesLoopVariable(Hosts):
    def pick(self):
        for link in sorted(self.links):
            return next(iter(link))
        return "a"


@pytest.mark.parametrize(
    "model",
    [
        *(UnpacksIntoReduction, ReducesTemporary, UnpacksTuples, UnpacksTuplesOfProperty),
        *(UnpacksGeneratedTuples, ReceivesTuple, CallsMethodInProperty, ChainsSortedLists),
        CountsThroughHelper,
    ],
)
def test_a_discarded_order_is_decided_without_a_sample(model, monkeypatch):
    monkeypatch.setattr(set_order, "_FOR_SMALL_SEARCH", (Effort(0, 0), 0))
    monkeypatch.setattr(set_order, "_FOR_SUSPECT", (Effort(0, 0), 0))
    result = explore(model(), deadlock=False)
    assert result.account.left_out == ()


@pytest.mark.parametrize(
    "model",
    [
        *(IndexesTemporary, ResumesGenerator, ResumesGeneratorInLoop, NestsTuple, UnpacksStoredSets),
        *(UnpacksSetsOfProperty, UnpacksYieldedSets, UnpacksGeneratedSets, UnpacksAppendedSet),
        *(IteratesLoopVariable, PairsWithIterator, ShadowsReduction),
        *(StopsBeforeError, StopsBeforeErrorInTemporary, NumbersWithDefaultdict),
        *(ChangesHelper, ChangesVariableInProperty),
    ],
)
def test_a_similar_loop_that_shows_the_order_is_found(model):
    with recording_dependences() as found:
        explore(model(), deadlock=False)
    assert found
