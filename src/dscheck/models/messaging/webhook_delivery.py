"""At-least-once webhook delivery, to an endpoint with a durable inbox.

A webhook is retried until it is acknowledged, so events arrive late, twice and out of order. Each event
carries the version of the order, and the endpoint ignores older versions. It acknowledges an event only after
storing it, and processes it later.

The endpoint also verifies signatures, so forged events have no effect, and appear only in `NoSignatureCheck`.
There is one order, and retries never end.
"""

from typing import ClassVar, NewType

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    durable,
    eventually_always,
    every_step,
    mutant,
    param,
    receive,
    require,
    sometimes,
    var,
    volatile,
)

Version = NewType("Version", int)


class Changed(Message):
    """The webhook event: the order has a new version."""

    version: Version


class Received(Message):
    """The endpoint's acknowledgement of an event."""

    version: Version


class Service(Node):
    version: int = durable(0)
    """The version of the order."""
    answered: set[Version] = durable(set())
    """The versions whose events the endpoint has acknowledged."""


class Endpoint(Node):
    inbox: set[Version] = durable(set())
    known: int = durable(0)
    """The latest version that it has processed."""


class WebhookDelivery(Model):
    """Webhook delivery: the endpoint converges to the latest version, and never regresses."""

    pinned: ClassVar = (
        Count({"changes": 1}, 36, 106),
        Count({}, 514, 2_500),
        Count({"changes": 3}, 6_740, 45_580),
    )
    changes: int = param(2, "changes of the order", least=1)
    crashes: int = budget("crash", 1)

    endpoint_class: ClassVar[type[Endpoint]] = Endpoint

    def setup(self) -> None:
        self.domain(Version, range(1, self.changes + 1))
        self.make(Service, 1, "service")
        [self.endpoint] = self.make(self.endpoint_class, 1, "endpoint")

    # -- the service

    @action(fair=False)
    def change(self, s: Service) -> None:
        require(s.version < self.changes)
        s.version += 1

    @action
    def send_event(self, s: Service, version: Version) -> None:
        """Send or retry an event."""
        require(version <= s.version and version not in s.answered)
        s.send(self.endpoint, Changed(version=version))

    @receive
    def on_received(self, s: Service, m: Received) -> None:
        s.answered.add(m.version)

    # -- the endpoint

    @receive
    def on_changed(self, e: Endpoint, m: Changed) -> None:
        e.inbox.add(m.version)
        e.reply(m, Received(version=m.version))

    @action
    def work(self, e: Endpoint, version: Version) -> None:
        """Process an event from the inbox."""
        require(version in e.inbox)
        e.inbox.remove(version)
        if self.is_newer(e, version):
            e.known = version

    def is_newer(self, e: Endpoint, version: Version) -> bool:
        return version > e.known

    # -- properties

    @eventually_always
    def converges(self, s: Service, e: Endpoint) -> bool:
        return e.known == s.version

    @every_step
    def monotonic_versions(self, e: Endpoint) -> bool:
        return before(lambda: e.known) <= e.known

    @always
    def nothing_invented(self, s: Service, e: Endpoint) -> bool:
        return e.known <= s.version

    @sometimes
    def receives_stale_event(self, e: Endpoint, version: Version) -> bool:
        return version in e.inbox and version <= e.known

    @sometimes
    def all_acknowledged(self, s: Service) -> bool:
        return len(s.answered) == self.changes


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=WebhookDelivery, breaks="monotonic_versions", steps=8)
class NoVersionCheck(WebhookDelivery):
    """The endpoint ignores versions, so "paid" can overwrite "shipped"."""

    def is_newer(self, e: Endpoint, version: Version) -> bool:
        return True


class HastyEndpoint(Endpoint):
    """An endpoint whose inbox is volatile."""

    inbox: set[Version] = volatile(set())


@mutant(of=WebhookDelivery, breaks="converges", steps=5)
class AcksBeforeStoring(WebhookDelivery):
    """The endpoint acknowledges before storing the event, so a crash loses it."""

    endpoint_class = HastyEndpoint


@mutant(of=WebhookDelivery, breaks="converges", steps=2)
class StopsRetrying(WebhookDelivery):
    """The service stops retrying, and the endpoint never polls for what it missed."""

    @action(fair=False)
    def give_up(self, s: Service, version: Version) -> None:
        require(version <= s.version and version not in s.answered)
        s.answered.add(version)


@mutant(of=WebhookDelivery, breaks="nothing_invented", steps=2)
class NoSignatureCheck(WebhookDelivery):
    """The endpoint does not verify signatures, and accepts a forged event."""

    forgeries: int = param(1, "forged events", least=0)
    forged: int = var(0)

    @action(fair=False)
    def forge(self, e: Endpoint, version: Version) -> None:
        require(self.forged < self.forgeries)
        self.forged += 1
        e.inbox.add(version)
