"""Whole models, for `setup`, the parameters of actions, messages, faults and processes."""

from __future__ import annotations

MESSAGES = """
class Ask(Message):
    term: int

class Urgent(Ask):
    pass

class Answer(Message):
    voters: set[Server]
    leader: Server | None = None

class Server(Node):
    term: int = durable(0)
    votes: set[Server] = volatile(set())
    next: dict[Server, int] = volatile(each(0))
    seen: int = volatile(0)

    @action
    def ask(self):
        require(self.term < 1)
        self.term += 1
        self.broadcast(Ask(self.term))

class Example(Model):
    network = "{network}"
    size: int = param(2)
    {budgets}

    def setup(self):
        self.servers = self.make(Server, self.size, "s")
        self.servers[0].seen = 1
        self.servers[0].send(self.servers[-1], Urgent(term=0))

    @receive
    def on_ask(self, s: Server, m: Ask):
        require(m.term >= s.term or isinstance(m, Urgent))
        s.votes.add(m.src)
        s.reply(m, Answer(s.votes, s if m.term else None))
        s.reply(m, Answer(s.votes, s if m.term else None))
        s.seen = int(any(one.dst is m.src for one in self.in_flight(Answer)))

    @receive
    def on_answer(self, s: Server, m: Answer):
        s.votes |= m.voters
        s.next[m.src] = len(m.voters)
        s.seen = len(self.in_flight(Urgent, term=0))

    @always
    def has_asked(self, s: Server):
        return Ask(1, src=s, dst=self.servers[0]) not in self.in_flight(Ask) or s.seen > 0
"""

DECLARATIONS = """
class Server(Node):
    x: int = var(0)

class Leader(Server):
    pass

class Client(Node):
    values: set[Value] = var(set())

class Example(Model):
    size: int = param(2)
    limit: int = param(2)
    out: object = var(None)
    marks: dict[tuple[Client, Value], bool] = var(each(False))

    def setup(self):
        if self.size > 20:
            raise ValueError
        [self.leader] = self.make(Leader, 1, "l")
        self.servers = self.make(Server, self.size, "s")
        self.make(Client, 2, "c")
        self.domain(Value, range(self.limit))
        for position, server in enumerate(self.servers):
            server.successor = self.servers[(position + 1) % self.size]
            server.x = choose((0, 1)) if position < 2 else 0

    @action
    def mark(self, client: Client, value: Value):
        client.values.add(value)
        self.marks[client, value] = True

    @action
    def look(self, s: Server | None, color: Color):
        self.out = s and (len(s.peers), min(s.peers) is s, s < self.servers[0], color)

    @action
    def follow(self, s: Server):
        if not isinstance(s, Leader):
            s.successor.x = s.x

    @always
    def is_marked(self, client: Client, value: Value):
        return self.marks[client, value] == (value in client.values)
"""

SUBSETS = """
class Example(Model):
    size: int = param(2)
    out: frozenset = var(frozenset())

    def setup(self):
        self.make(Base, self.size, "s")

    @action
    def take(self, some: frozenset[Base], flags: frozenset[bool]):
        require(self.is_majority(some, Base) or len(flags) == 2)
        self.out = some
"""

SUBSETS_OF_PARAMETERS = """
class Example(Model):
    size: int = param(2)
    out: frozenset = var(frozenset())

    def setup(self):
        self.domain(Value, [0, self.size])

    @action
    def take(self, values: frozenset[Value]):
        self.out = values
"""

SUBSETS_OF_ONE_NODE = """
Chosen = NewType("Chosen", Base)

class Example(Model):
    size: int = param(2)
    out: frozenset = var(frozenset())

    def setup(self):
        self.domain(Chosen, [self.make(Base, self.size, "s")[0]])

    @action
    def take(self, nodes: frozenset[Chosen]):
        self.out = nodes
"""

PROCESSES = """
class Ping(Message):
    round: int

class Server(Node):
    x: int = volatile(0)

    @process
    def listen(self):
        while True:
            ping = yield Ping
            self.x = ping.round
            yield "heard"

class Example(Model):
    size: int = param(2)
    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 1)
    lock: Server | None = var(None)
    total: int = var(0)

    def setup(self):
        self.servers = self.make(Server, self.size, "s")

    def acquire(self, s):
        yield "waiting"
        require(self.lock is None)
        self.lock = s
        return self.total

    @process
    def work(self, s: Server):
        for turn in range(2):
            seen = yield from self.acquire(s)
            yield "critical"
            self.total, self.lock = min(seen + 1, 3), None
            s.send(self.servers[0], Ping(turn))

    @process
    def scan(self):
        highest = 0
        for s in self.servers:
            highest = max(highest, s.x)
            yield
        self.total = highest

    @always
    def holds_lock(self, s: Server):
        return not at("critical", self.work, s) or self.lock is s or at(("heard", "done"), s.listen)
"""

EMPTY_TABLE = """
class Example(Model):
    size: int = param(0)
    flags: dict[Value, set[bool]] = var(each(set()))

    def setup(self):
        self.domain(Value, range(self.size))

    @action
    def add(self, value: Value):
        self.flags[value].add(None)
"""
