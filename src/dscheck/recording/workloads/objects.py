"""Workloads of single operations on registers, counters and sets."""

from contextlib import suppress
from typing import ClassVar

from dscheck.recording.systems.system import NoEffect
from dscheck.recording.workloads.workload import Client, Workload


class RegisterCalls(Workload):
    def finish(self, client: Client) -> None:
        for [key] in self._resume_keys(client):
            _read_register(client, key)


def _read_register(client: Client, key: int) -> int | None:
    with client.call("read", key=key) as call:
        call.result = value = client.session.read(key)
    return value


class CompareAndSet(RegisterCalls):
    """Reads, writes and compare-and-sets. Of two clients that saw the same value, only one may replace it."""

    needs = "registers"
    header: ClassVar = {"datatype": "cas-register"}

    def act(self, client: Client) -> None:
        key, new = self.key(client, uses=50), client.next()
        old = _read_register(client, key)
        choice = client.random.random()
        if choice < 0.25:
            with client.call("write", new, key=key):
                client.session.write(key, new)
        elif choice < 0.5:
            with client.call("cas", (old, new), key=key) as call:
                call.result = client.session.cas(key, old, new)
                # A user's `cas` may return None whether or not it wrote. `new` is unique, so a read of it
                # proves that it did. Otherwise the outcome is unknown.
                if call.result is None and not _has_value(client, key, new):
                    call.outcome = "info"


def _has_value(client: Client, key: int, value: int) -> bool:
    """Return whether a register has this value; False if the system refuses the read (`NoEffect`)."""
    with suppress(NoEffect):
        return bool(client.session.read(key) == value)
    return False


class ReadWrite(RegisterCalls):
    """Reads and writes, for a store without compare-and-set.

    Half of the steps only read, so a node that refuses writes is read as often as any other.
    """

    needs = "registers"
    header: ClassVar = {"datatype": "register"}

    def act(self, client: Client) -> None:
        key = self.key(client, uses=25)
        if client.random.random() < 0.5:
            value = client.next()
            with client.call("write", value, key=key):
                client.session.write(key, value)
        _read_register(client, key)


class ReadYourWrites(RegisterCalls):
    """A client reads a key, writes it, reconnects as if behind a load balancer, and reads it again.

    The second read is stale if the new connection leads to a lagging replica. The first finds a node that
    lags behind the others: a follower that redirects the write, or a node that shows only its own at once.
    """

    needs = "registers"
    header: ClassVar = {"datatype": "register"}

    def act(self, client: Client) -> None:
        key, value = self.key(client, uses=12), client.next()
        _read_register(client, key)
        with client.call("write", value, key=key):
            client.session.write(key, value)
        client.session.close()
        _read_register(client, key)


class Counter(Workload):
    """Increments and reads of one counter. Systems without an atomic increment use read-modify-write."""

    needs = "registers"
    header: ClassVar = {"datatype": "counter"}

    def act(self, client: Client) -> None:
        if client.random.random() < 0.3:
            _read_counter(client)
            return
        with client.call("inc", 1):
            client.session.increment(0)

    def finish(self, client: Client) -> None:
        _read_counter(client)


def _read_counter(client: Client) -> None:
    """Read the counter, which is the register with the key 0."""
    with client.call("read") as call:
        call.result = client.session.read(0)


class UniqueIds(Workload):
    """Each client takes the next number. Two clients that read the same value get the same id."""

    needs = "registers"
    header: ClassVar = {"datatype": "unique-ids"}

    def act(self, client: Client) -> None:
        with client.call("generate") as call:
            call.result = client.session.increment(0)

    def finish(self, client: Client) -> None:
        """Take one more id. If the counter has lost increments, it is a duplicate."""
        self.act(client)


class Elements(Workload):
    """Adds elements and occasionally reads the whole set, less often as the set grows."""

    needs = "set"
    _final_read_fits_any_act = True
    header: ClassVar = {"datatype": "set"}

    def act(self, client: Client) -> None:
        # The cost of a read grows with the set, so from 400 steps on its probability falls in proportion.
        read_probability = min(0.05, 20 / (client.progress.done + 1))
        if client.random.random() < read_probability:
            self.finish(client)
            return
        element = client.next()
        with client.call("add", element):
            client.session.add(element)

    def finish(self, client: Client) -> None:
        with client.call("read") as call:
            call.result = client.session.elements()


class SortedSet(Workload):
    """Leaderboards in an SQL table, with the operations of Redis's sorted sets.

    Clients increment a score by read-modify-write, remove a member, or read a whole board.
    """

    tables = (
        "CREATE TABLE @.scores (board INTEGER, member VARCHAR(8), score INTEGER, "
        "PRIMARY KEY (board, member))",
    )
    header: ClassVar = {"datatype": "sorted-set"}

    def act(self, client: Client) -> None:
        board, member = self.key(client, uses=20), client.random.choice("abcd")
        run = client.session.run_qualified
        match client.random.choices(["zincrby", "zrange", "zrem"], [6, 3, 1]):
            case ["zrange"]:
                _read_board(client, board)
            case ["zrem"]:
                with client.call("zrem", member, key=board) as call:
                    call.result = len(self._read_score(client, board, member))  # the number removed
                    run("DELETE FROM @.scores WHERE board = ? AND member = ?", board, member)
            case _:
                increment = client.random.randint(1, 9)
                with client.call("zincrby", (member, increment), key=board) as call:
                    old_scores = self._read_score(client, board, member)
                    call.result = sum(old_scores) + increment
                    update = "UPDATE @.scores SET score = ? WHERE board = ? AND member = ?"
                    insert = "INSERT INTO @.scores (score, board, member) VALUES (?, ?, ?)"
                    run(update if old_scores else insert, call.result, board, member)

    def finish(self, client: Client) -> None:
        for [board] in self._resume_keys(client):
            _read_board(client, board)

    def _read_score(self, client: Client, board: int, member: str) -> list[int]:
        """Return a list with the member's score, or an empty list if it is not on the board."""
        query = "SELECT score FROM @.scores WHERE board = ? AND member = ?"
        return [score for (score,) in client.session.run_qualified(query, board, member)]


def _read_board(client: Client, board: int) -> None:
    """Read all members in order of score. As in Redis, the range (0, -1) is from the first to the last."""
    query = "SELECT member FROM @.scores WHERE board = ? ORDER BY score, member"
    with client.call("zrange", (0, -1), key=board) as call:
        call.result = [name for (name,) in client.session.run_qualified(query, board)]
