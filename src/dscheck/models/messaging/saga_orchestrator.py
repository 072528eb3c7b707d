"""A sequential saga, coordinated by orchestration or by choreography.

An order passes through the services in sequence. If one refuses, the earlier ones run their compensating
transactions in reverse order. An orchestrator sends each command and logs the saga's progress, so that it can
resume after a crash. In a choreography, each service reacts to its neighbours' events, and no node has the
state of the whole saga (Richardson, "Microservices Patterns", 2018, chapter 4).

Lost messages are retried, so messages can also arrive twice or late, and a service must record that it has
refused or compensated. `saga` has parallel steps and timeouts instead.

In the choreography, the shop sends the order only once; if it is lost, no step runs, which is a valid
outcome. Left out: steps that cannot be compensated, and isolation between sagas.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    budget,
    choose,
    durable,
    eventually_always,
    mutant,
    param,
    receive,
    require,
    sometimes,
    volatile,
)


class Forward(Message):
    """To a service: run your step. From a service: the step is done."""


class Back(Message):
    """To a service: compensate your step. From a service: the step is compensated or refused."""


class Service(Node):
    part: Literal["open", "done", "undone"] = durable("open")
    """The state of its step: not yet run (open), done, or refused or compensated (undone)."""


class Shop(Node):
    """The origin of the order, and the orchestrator unless there is a choreography."""

    turn: int | None = durable(None)
    """The index of the current service; None if the shop does not track the saga."""
    goes_back: bool = durable(False)
    """Whether the saga is compensating."""


class SagaOrchestrator(Model):
    """Sequential saga, orchestrated or choreographed: eventually all steps are done, or none is."""

    pinned: ClassVar = (
        Count({"choreography": True}, 48, 218),
        Count({}, 816, 6_354),
        Count({"services": 3}, 12_016, 145_866),
    )
    services: int = param(2, "services, in sequence", least=2)
    choreography: bool = param(False, "use a choreography instead of an orchestrator")
    losses: int = budget("lose", 1)
    crashes: int = budget("crash", 1)

    shop: ClassVar[type[Shop]] = Shop

    def setup(self) -> None:
        # `row` holds the services in the order of their steps.
        self.row = self.make(Service, self.services, "s")
        [self.leader] = self.make(self.shop, 1, "shop")
        if self.choreography:
            self.leader.send(self.row[0], Forward())
        else:
            self.leader.turn = 0

    # -- services

    @receive
    def on_forward(self, s: Service, m: Forward) -> None:
        if self.is_new(s):
            s.part = choose(("done", "undone"))
        self.send_outcome(s)

    def is_new(self, s: Service) -> bool:
        return s.part == "open"

    @receive
    def on_back(self, s: Service, m: Back) -> None:
        s.part = "undone"
        self.send_outcome(s)

    def send_outcome(self, s: Service) -> None:
        """Report the outcome to the orchestrator or, in a choreography, to the next service."""
        message, step = (Forward(), 1) if s.part == "done" else (Back(), -1)
        at = self.row.index(s) + step
        if not self.choreography:
            s.send(self.leader, message)
        elif 0 <= at < self.services:
            s.send(self.row[at], message)

    @action
    def resend_outcome(self, s: Service) -> None:
        require(s.part != "open")
        self.send_outcome(s)

    # -- the shop

    @action
    def send_command(self, shop: Shop, s: Service) -> None:
        """Send or retry the current command."""
        require(shop.turn == self.row.index(s))
        shop.send(s, Back() if shop.goes_back else Forward())

    @receive
    def on_answer(self, shop: Shop, m: Forward | Back) -> None:
        """Log the saga's progress."""
        if shop.turn is not None and self.is_awaited(shop, m):
            shop.goes_back = isinstance(m, Back)
            shop.turn += -1 if shop.goes_back else 1

    def is_awaited(self, shop: Shop, m: Forward | Back) -> bool:
        """Return whether this is the reply to the current command, and not a duplicate or a late one."""
        return shop.turn == self.row.index(m.src) and (isinstance(m, Back) or not shop.goes_back)

    # -- properties

    @always
    def log_is_accurate(self, shop: Shop, s: Service) -> bool:
        """The orchestrator's log is accurate for every service but the current one."""
        place = self.row.index(s)
        # Exactly the services before the current one are done. `turn` ends at -1 after a full compensation,
        # and at `services` after success.
        return shop.turn in (None, place) or (s.part == "done") == (place < shop.turn)

    @eventually_always
    def all_or_nothing(self, a: Service, b: Service) -> bool:
        return (a.part == "done") == (b.part == "done")

    @sometimes
    def all_done(self) -> bool:
        return all(s.part == "done" for s in self.row)

    @sometimes
    def compensates(self, s: Service) -> bool:
        return s.part == "undone" and self.in_flight(Back, dst=s) != set()


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=SagaOrchestrator, breaks="all_or_nothing", steps=2, params={"choreography": True})
class NoRetry(SagaOrchestrator):
    """Events are not retried: when one is lost, the saga is stuck, and no service detects it."""

    resend_outcome = None  # type: ignore[assignment]


class ForgetfulShop(Shop):
    """An orchestrator whose progress is volatile."""

    turn: int | None = volatile(None)


@mutant(of=SagaOrchestrator, breaks="all_or_nothing", steps=5)
class VolatileSagaLog(SagaOrchestrator):
    """The orchestrator's progress is volatile, so a crash abandons the order."""

    shop = ForgetfulShop


@mutant(of=SagaOrchestrator, breaks="log_is_accurate", steps=5)
class NoSenderCheck(SagaOrchestrator):
    """The orchestrator does not check a reply's sender, so a duplicate skips a service."""

    def is_awaited(self, shop: Shop, m: Forward | Back) -> bool:
        return shop.turn in range(self.services)


@mutant(of=SagaOrchestrator, breaks="log_is_accurate", steps=5)
class RefusalNotFinal(SagaOrchestrator):
    """A refusal is not final: a declined card is charged when the request arrives again."""

    def is_new(self, s: Service) -> bool:
        return s.part != "done"


@mutant(of=SagaOrchestrator, breaks="all_or_nothing", steps=6, params={"choreography": True})
class CompensationNotFinal(SagaOrchestrator):
    """A refunded order looks like a new one, so it is charged and refunded again forever."""

    def on_back(self, s: Service, m: Back) -> None:
        super().on_back(s, m)
        if s is self.row[0]:
            s.part = "open"
            s.send(s, Forward())
