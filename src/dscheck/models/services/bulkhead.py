"""The bulkhead pattern: a separate pool of workers for each dependency.

A call to a slow dependency occupies a worker until it returns. With one shared thread pool, all workers soon
wait for that dependency, and the whole service is down: a cascading failure. Separate pools confine the
damage (Nygard, "Release It!", 2007).

A nested call needs a slot while the outer call holds one. If both use the same pool, all slots can be held by
calls that wait for a second one: a deadlock, although every dependency is healthy. A database's connection
pool has the same problem.

A request that finds no free slot waits without holding one; queues and rejections are left out.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    each,
    eventually,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
)

Pool = Literal["orders", "stock", "reviews"]


class Request(Node):
    places: int = var(0)
    """The number of slots that it holds."""
    is_done: bool = var(False)


class Order(Request):
    """A request to the order service, which makes a nested call to the stock service."""


class Review(Request):
    """A request to the review service, which is slow and may never answer."""


class Bulkhead(Model):
    """Bulkhead pattern: orders are served however slow the reviews are, and no pool deadlocks."""

    pinned: ClassVar = (
        Count({"orders": 1, "reviews": 1}, 12, 21),
        Count({}, 416, 1_776),
        Count({"reviews": 4}, 1_152, 5_568),
    )
    orders: int = param(2, "requests for orders", least=1)
    reviews: int = param(3, "requests for reviews", least=1)
    size: int = param(2, "slots in each pool", least=1)

    taken: dict[Pool, int] = var(each(0))
    """The number of occupied slots in each pool."""

    def setup(self) -> None:
        self.make(Order, self.orders, "order")
        self.make(Review, self.reviews, "review")

    def pools(self, r: Request) -> tuple[Pool, ...]:
        """Return the pools in which the request needs a slot, in order of acquisition."""
        return ("orders", "stock") if isinstance(r, Order) else ("reviews",)

    @action
    def take(self, r: Request) -> None:
        """Acquire a slot in the next pool that the request needs."""
        require(not r.is_done and r.places < len(self.pools(r)))
        pool = self.pools(r)[r.places]
        require(self.taken[pool] < self.size)
        self.taken[pool] += 1
        r.places += 1

    @action
    def answer(self, r: Order) -> None:
        self.finish(r)

    @action(fair=False)
    def answer_late(self, r: Review) -> None:
        """Answer a review. The action is not fair, so this may never happen."""
        self.finish(r)

    @action(fair=False)
    def give_up(self, r: Review) -> None:
        """Time out, and cancel the call."""
        self.finish(r)

    def finish(self, r: Request) -> None:
        require(not r.is_done and r.places == len(self.pools(r)))
        r.places, r.is_done = 0, True
        for pool in self.pools(r):
            self.taken[pool] -= 1

    # -- properties

    @always
    def bounded_review_calls(self) -> bool:
        """The review service has at most `size` concurrent calls."""
        return sum(r.places for r in self.all(Review)) <= self.size

    @recoverable
    def pool_can_drain(self, pool: Pool) -> bool:
        return self.taken[pool] == 0

    @eventually
    def served(self, r: Order) -> bool:
        return r.is_done

    @always
    def within_size(self, pool: Pool) -> bool:
        """No pool is overfilled, and no slot is released that was not taken."""
        return 0 <= self.taken[pool] <= self.size

    @sometimes
    def serves_despite_full_pool(self, r: Order) -> bool:
        """An order is answered while the pool for reviews is exhausted."""
        return r.is_done and self.taken["reviews"] == min(self.size, self.reviews)


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=Bulkhead, breaks="served", steps=2)
class SharesOnePool(Bulkhead):
    """Reviews share the pool for orders, and exhaust it when they are slow."""

    def pools(self, r: Request) -> tuple[Pool, ...]:
        return ("orders", "stock") if isinstance(r, Order) else ("orders",)


@mutant(of=Bulkhead, breaks="pool_can_drain", steps=2)
class NestedCallSharesPool(Bulkhead):
    """The nested call takes a second slot of the same pool, and the orders deadlock."""

    def pools(self, r: Request) -> tuple[Pool, ...]:
        return ("orders", "orders") if isinstance(r, Order) else ("reviews",)


@mutant(of=Bulkhead, breaks="pool_can_drain", steps=2)
class LeaksSlot(Bulkhead):
    """A timeout leaks its slot, so the pool shrinks."""

    def give_up(self, r: Review) -> None:
        require(r.places)
        r.places, r.is_done = 0, True


@mutant(of=Bulkhead, breaks="bounded_review_calls", steps=4)
class NoCancellation(Bulkhead):
    """A timeout frees the slot without cancelling the call, so calls pile up at the slow service."""

    def give_up(self, r: Review) -> None:
        self.finish(r)
        # The pool has its slot back, but the call still counts as running.
        r.places = 1
