"""Batch writes with partial failure: retries that apply each item exactly once.

A bulk request is not a transaction. DynamoDB's BatchWriteItem, Elasticsearch's bulk API and SQS's
SendMessageBatch commit item by item: the response is a success, and lists the items that were refused, mostly
by throttling. Only those need a retry. After a timeout, the outcome is unknown and the server may still be
working. So the client retries all items, and the server deduplicates them by an idempotency key that belongs
to the item, not to the request.

With `--whole` the server applies all items or none. That makes it safe to resend a refused batch, but not one
that timed out.
"""

from typing import ClassVar, Literal

from dscheck import Count, Model, Node, action, always, eventually, mutant, param, require, sometimes, var


class Item(Node):
    """A write that is not idempotent, such as "add 10 to Ann's account"."""

    applied: int = var(0)
    """The number of times that it was applied."""
    is_done: bool = var(False)
    """The client considers it applied."""


class Request(Node):
    state: Literal["new", "sent", "answered", "given up"] = var("new")
    """"given up": the client has timed out, but the server may still work on the request."""
    left: set[Item] = var(set())
    """The items that the server has not processed yet."""
    refused: set[Item] = var(set())
    """The items that the server has throttled, which the response lists."""


class BatchTransactions(Model):
    """Batch writes with partial failure and retries: every item is applied exactly once."""

    pinned: ClassVar = (
        Count({"timeouts": 0}, 35, 40),
        Count({"whole": True}, 157, 366),
        Count({}, 622, 1_368),
    )
    items: int = param(2, "items in the batch", least=1)
    whole: bool = param(False, "the server applies all of them or none")
    refusals: int = param(1, "times that the server throttles an item", least=0)
    timeouts: int = param(1, "times that a request times out", least=0)

    refusals_left: int = var(0)

    def setup(self) -> None:
        self.make(Item, self.items, "i")
        self.make(Request, self.refusals + self.timeouts + 1, "r")
        self.refusals_left = self.refusals

    # -- the client

    @action
    def send(self, r: Request) -> None:
        require(r.state == "new" and all(other.state != "sent" for other in r.peers))
        items = {i for i in self.all(Item) if self.must_send(i)}
        require(not all(i.is_done for i in items))
        r.state, r.left = "sent", items

    def must_send(self, i: Item) -> bool:
        return not i.is_done

    @action
    def receive_response(self, r: Request) -> None:
        require(r.state == "sent" and not r.left)
        r.state = "answered"
        for i in self.all(Item):
            if self.has_succeeded(r, i):
                i.is_done = True

    def has_succeeded(self, r: Request, i: Item) -> bool:
        return i not in r.refused

    @action(fair=False)
    def time_out(self, r: Request) -> None:
        require(r.state == "sent" and sum(other.state == "given up" for other in r.peers) < self.timeouts)
        r.state = "given up"

    # -- the server

    @action
    def apply(self, r: Request, i: Item) -> None:
        for item in self.pop_items(r, i):
            if not self.is_duplicate(item):
                item.applied += 1

    def pop_items(self, r: Request, i: Item) -> set[Item]:
        """Remove and return an item, or with `--whole` all items, of the request."""
        require(i in r.left)
        items = set(r.left) if self.whole else {i}
        r.left -= items
        return items

    def is_duplicate(self, i: Item) -> bool:
        """Deduplicate: the server stores the idempotency keys of applied items."""
        return i.applied > 0

    @action(fair=False)
    def refuse(self, r: Request, i: Item) -> None:
        require(self.refusals_left > 0)
        self.refusals_left -= 1
        r.refused |= self.pop_items(r, i)

    # -- properties

    @always
    def applied_once(self, i: Item) -> bool:
        return i.applied <= 1

    @always
    def acknowledged_is_applied(self, i: Item) -> bool:
        """An item that the client considers done was applied."""
        return not i.is_done or i.applied > 0

    @eventually
    def eventually_acknowledged(self, i: Item) -> bool:
        return i.is_done

    @sometimes
    def all_done(self) -> bool:
        return all(i.is_done for i in self.all(Item))

    @sometimes
    def times_out_in_progress(self, r: Request) -> bool:
        """A request times out while the server is working on it, if timeouts are allowed."""
        return (r.state == "given up" and bool(r.left)) or self.timeouts == 0

    @sometimes
    def is_refused(self, r: Request) -> bool:
        """A response refuses one item, or with `--whole` all, if refusals are allowed."""
        expected = self.items if self.whole else 1
        return (r.state == "answered" and len(r.refused) == expected) or self.refusals == 0


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=BatchTransactions, breaks="applied_once", steps=5)
class NoIdempotencyKey(BatchTransactions):
    """There is no stable idempotency key, so a retry after a timeout applies items again."""

    def is_duplicate(self, i: Item) -> bool:
        return False


@mutant(of=BatchTransactions, breaks="applied_once", steps=6, params={"timeouts": 0})
class ResendsWholeBatch(NoIdempotencyKey):
    """One item was refused, and the client resends the whole batch without idempotency keys."""

    def must_send(self, i: Item) -> bool:
        return True


@mutant(of=BatchTransactions, breaks="acknowledged_is_applied", steps=4)
class IgnoresPartialFailure(BatchTransactions):
    """The client checks only the response's status, and misses the refused items."""

    def has_succeeded(self, r: Request, i: Item) -> bool:
        return True
