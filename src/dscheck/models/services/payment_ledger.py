"""Payment retries with an idempotency key, on a double-entry ledger.

After a timeout, the shop cannot determine whether the customer was charged. It must neither report a failure
nor start another payment: it retries the request with the same idempotency key. The service writes the key,
the response and the ledger entries in one transaction. For a known key it replays the first response, even a
refusal (as in Stripe's API, and the IETF draft of the Idempotency-Key header). Each transfer debits one
account and credits another.

Keys never expire, and no external bank takes part. One customer buys one item, and could afford two. A lost
message is modelled as one that is delayed forever.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    each,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    var,
)

Account = Literal["bank", "customer", "shop"]
Answer = Literal["paid", "declined"]


class Request(Node):
    """The shop's first request for the payment, or a retry."""

    state: Literal["new", "sent", "looked up", "paid", "declined"] = var("new")


class PaymentLedger(Model):
    """Payments with idempotency keys: the customer is charged at most once, as reported to the shop."""

    pinned: ClassVar = (
        Count({"requests": 1}, 12, 14),
        Count({}, 60, 113),
        Count({"requests": 4}, 1_212, 4_067),
    )
    requests: int = param(2, "requests for the payment, including retries", least=1)

    told: Answer | None = var(None)
    """The outcome that the shop has received."""
    answers: dict[Request, Answer | None] = var(each(None))
    """The stored response for each idempotency key. A key is represented by its first request."""
    balance: dict[Account, int] = var(each(0))

    def setup(self) -> None:
        self.first, *_ = self.make(Request, self.requests, "r")

    def key(self, r: Request) -> Request:
        """Return the idempotency key of a request. Every retry has that of the first request."""
        return self.first

    # -- the shop and its customer

    @action
    def send(self, r: Request) -> None:
        """Send the first request, or a retry after a timeout."""
        require(r.state == "new" and self.told is None)
        r.state = "sent"

    @action
    def receive_response(self, r: Request, answer: Answer) -> None:
        require(r.state == answer and self.told is None)
        self.told = answer

    @action
    def earn(self) -> None:
        """Deposit enough for two purchases into the customer's account."""
        require(self.balance["bank"] == 0)
        self.transfer("bank", "customer", 2)

    # -- the payment service

    @action
    def look_up(self, r: Request) -> None:
        """Replay the stored response, if there is one."""
        require(r.state == "sent")
        r.state = self.answers[self.key(r)] or "looked up"

    @action
    def pay(self, r: Request) -> None:
        """Check the key again and charge, in one transaction: a concurrent retry may have finished first."""
        require(r.state == "looked up")
        answer = self.answers[self.key(r)] or self.charge()
        r.state = answer
        self.store_response(self.key(r), answer)

    def charge(self) -> Answer:
        if self.balance["customer"] < 1:
            return "declined"
        self.transfer("customer", "shop", 1)
        return "paid"

    def transfer(self, source: Account, target: Account, amount: int) -> None:
        self.balance[source] -= amount
        self.balance[target] += amount

    def store_response(self, key: Request, answer: Answer) -> None:
        self.answers[key] = answer

    # -- properties

    @always
    def charged_once(self) -> bool:
        return self.balance["shop"] <= 1

    @always
    def response_matches_ledger(self) -> bool:
        return self.told is None or (self.told == "paid") == (self.balance["shop"] == 1)

    @always
    def balanced(self) -> bool:
        """The balances of all accounts add up to zero."""
        # The bank is the source of all money, so its balance is never positive.
        return self.balance["customer"] + self.balance["shop"] == -self.balance["bank"]

    @always
    def no_overdraft(self) -> bool:
        return self.balance["customer"] >= 0

    @every_step
    def only_on_request(self, r: Request) -> bool:
        """The service processes only requests that the shop has sent."""
        return before(lambda: r.state) != "new" or r.state in ("new", "sent")

    @sometimes
    def receives_outcome(self, answer: Answer) -> bool:
        return self.told == answer

    @sometimes
    def replays_response(self) -> bool:
        return all(r.state == "paid" for r in self.all(Request))


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=PaymentLedger, breaks="charged_once", steps=7)
class KeyPerRequest(PaymentLedger):
    """The shop generates a key for each request instead of each payment."""

    def key(self, r: Request) -> Request:
        return r


@mutant(of=PaymentLedger, breaks="charged_once", steps=7)
class CheckThenAct(PaymentLedger):
    """The key is checked outside the transaction, so two concurrent requests can both charge."""

    def pay(self, r: Request) -> None:
        require(r.state == "looked up")
        r.state = self.charge()
        self.store_response(self.key(r), r.state)


@mutant(of=PaymentLedger, breaks="response_matches_ledger", steps=5)
class TimeoutAsFailure(PaymentLedger):
    """The shop reports a timeout as a failed payment."""

    @action
    def time_out(self, r: Request) -> None:
        require(r.state != "new" and self.told is None)
        self.told = "declined"


@mutant(of=PaymentLedger, breaks="response_matches_ledger", steps=8)
class StoresOnlySuccesses(PaymentLedger):
    """Only successes are stored, so a retry can be charged after the shop has received a refusal."""

    def store_response(self, key: Request, answer: Answer) -> None:
        if answer == "paid":
            self.answers[key] = answer


@mutant(of=PaymentLedger, breaks="balanced", steps=4)
class NonAtomicTransfer(PaymentLedger):
    """Debit and credit are separate transactions: money is missing in between, or after a crash."""

    debited: bool = var(False)
    """Whether the customer is debited, and the shop not yet credited."""

    def charge(self) -> Answer:
        if self.balance["customer"] < 1:
            return "declined"
        self.balance["customer"] -= 1
        self.debited = True
        return "paid"

    @action
    def credit(self) -> None:
        require(self.debited)
        self.debited = False
        self.balance["shop"] += 1
