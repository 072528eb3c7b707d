"""A saga with compensating transactions, whose steps run in parallel.

A trip needs a booking from each of several services, and no transaction spans them. Each booking therefore
has a compensating transaction, and an orchestrator that aborts the trip compensates every booking that it has
requested (backward recovery; Garcia-Molina and Salem, "Sagas", SIGMOD 1987). Requests and compensations are
retried until they are acknowledged, so both must be idempotent. A compensation can also overtake its request,
which the service must then reject.

Unlike the paper's sequence T1, ..., Tj, Cj, ..., C1, steps and compensations run in parallel and in any order
here; `saga_orchestrator` has the sequential form. Left out: save-points, forward recovery, and the lack of
isolation between concurrent sagas. A refusal is modelled as a timeout: the orchestrator aborts in both cases.
"""

from typing import ClassVar, Literal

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
    volatile,
)


class Book(Message): ...


class Booked(Message): ...


class Cancel(Message): ...


class Cancelled(Message): ...


class Service(Node):
    """A participant, such as a hotel. It charges for a booking and refunds a cancelled one."""

    state: Literal["free", "booked", "cancelled"] = durable("free")
    paid: int = durable(0)
    """The number of charges minus the number of refunds."""


class Trip(Node):
    """The orchestrator. Its durable variables are the saga log."""

    state: Literal["booking", "booked", "giving up"] = durable("booking")
    asked: set[Service] = durable(set())
    """The services that may have a booking, logged before the request is sent."""
    booked: set[Service] = durable(set())
    """The services that have confirmed their booking."""


class Saga(Model):
    """Saga with parallel steps: eventually all services are booked and paid, or none is."""

    pinned: ClassVar = (
        Count({"services": 1}, 76, 250),
        Count({}, 4_624, 27_936),
        Count({"services": 3}, 263_380, 2_312_116),
    )
    services: int = param(2, "services that belong to a trip", least=1)
    crashes: int = budget("crash", 1)

    trip: ClassVar[type[Trip]] = Trip

    def setup(self) -> None:
        self.make(self.trip, 1, "trip")
        self.make(Service, self.services, "s")

    # -- the trip

    @action
    def book(self, t: Trip, s: Service) -> None:
        """Send or retry a booking request."""
        require(t.state == "booking" and s not in t.booked)
        t.asked.add(s)
        t.send(s, Book())

    @receive
    def on_booked(self, t: Trip, m: Booked) -> None:
        if t.state == "booking":
            t.booked.add(m.src)
            if len(t.booked) == self.services:
                t.state = "booked"

    @action(fair=False)
    def give_up(self, t: Trip) -> None:
        """Abort the saga, after a timeout or a refusal."""
        require(t.state == "booking")
        t.state = "giving up"

    @action
    def cancel(self, t: Trip, s: Service) -> None:
        """Send or retry a compensation."""
        require(t.state == "giving up" and self.must_cancel(t, s))
        t.send(s, Cancel())

    def must_cancel(self, t: Trip, s: Service) -> bool:
        return s in t.asked

    @receive
    def on_cancelled(self, t: Trip, m: Cancelled) -> None:
        t.asked.discard(m.src)

    # -- services

    @receive
    def on_book(self, s: Service, m: Book) -> None:
        if self.must_charge(s):
            s.state = "booked"
            s.paid += 1
        if s.state == "booked":
            s.reply(m, Booked())

    def must_charge(self, s: Service) -> bool:
        return s.state == "free"

    @receive
    def on_cancel(self, s: Service, m: Cancel) -> None:
        if self.must_refund(s):
            s.paid -= 1
        self.record_cancellation(s)
        s.reply(m, Cancelled())

    def must_refund(self, s: Service) -> bool:
        return s.state == "booked"

    def record_cancellation(self, s: Service) -> None:
        """Record the cancellation, so that a late booking request is rejected."""
        s.state = "cancelled"

    # -- properties

    @always
    def paid_once(self, s: Service) -> bool:
        """No service charges twice, or refunds more than it charged."""
        return s.paid in (0, 1)

    @always
    def complete(self, t: Trip, s: Service) -> bool:
        """A committed trip has all its bookings."""
        return t.state != "booked" or s.paid == 1

    @eventually_always
    def all_or_nothing(self, t: Trip, s: Service) -> bool:
        return (s.paid == 1) == (t.state == "booked")

    @every_step
    def outcome_is_final(self, t: Trip) -> bool:
        """A saga that has committed or aborted never changes its outcome."""
        return before(lambda: t.state) in ("booking", t.state)

    @sometimes
    def cancel_overtakes_booking(self, s: Service) -> bool:
        return s.state == "cancelled" and any(m.dst is s for m in self.in_flight(Book))

    @sometimes
    def commits(self, t: Trip) -> bool:
        return t.state == "booked"

    @sometimes
    def compensates(self, t: Trip, s: Service) -> bool:
        """The orchestrator has received the acknowledgement of a compensation."""
        return s.state == "cancelled" and s not in t.asked


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=Saga, breaks="all_or_nothing", steps=7)
class ForgetsTheCancellation(Saga):
    """A service does not record a cancellation that overtakes its booking, and then books."""

    def record_cancellation(self, s: Service) -> None:
        if s.state == "booked":
            s.state = "cancelled"


@mutant(of=Saga, breaks="all_or_nothing", steps=4)
class CompensatesOnlyConfirmed(Saga):
    """Only confirmed bookings are compensated, although a request that timed out may have succeeded."""

    def must_cancel(self, t: Trip, s: Service) -> bool:
        return s in t.asked and s in t.booked


class ForgetfulTrip(Trip):
    """An orchestrator whose log of requests is volatile."""

    asked: set[Service] = volatile(set())


@mutant(of=Saga, breaks="all_or_nothing", steps=5)
class VolatileSagaLog(Saga):
    """The saga log is volatile: after a crash, the orchestrator compensates nothing."""

    trip = ForgetfulTrip


@mutant(of=Saga, breaks="paid_once", steps=4)
class NonIdempotentBooking(Saga):
    """Booking is not idempotent: a retried request is charged again."""

    def must_charge(self, s: Service) -> bool:
        return s.state != "cancelled"


@mutant(of=Saga, breaks="paid_once", steps=4)
class UnconditionalRefund(Saga):
    """A service refunds on every cancellation, even if it has charged nothing."""

    def must_refund(self, s: Service) -> bool:
        return True
