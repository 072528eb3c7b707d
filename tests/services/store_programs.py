"""Generated programs for a store, and their outcomes in the model and on a server.

A program has a few calls for each client. An outcome has all their results, and the final data. Each call is
atomic, so a server can run every interleaving, and must have the model's outcome in each.
"""

from __future__ import annotations

from ast import literal_eval
from collections.abc import Iterator, Sequence
from itertools import permutations
from random import Random
from typing import Any, NamedTuple

from dscheck import Model, action, always, choose, explore, remote, require, var
from dscheck.services import WrongType
from dscheck.services.store import Store

KEYS = ("a/1", "a/2", "b/1")
LAST = "the version that the client has read last"
SHORT_TIMEOUT = 0.001
Outcomes = set[tuple[tuple[int, ...], str]]
"""Each with its schedule, which names the client of each call."""


class Call(NamedTuple):
    method: str
    arguments: tuple[Any, ...]
    options: tuple[tuple[str, Any], ...] = ()

    def send(self, store: Any, version: Any = None) -> Any:
        options = {name: version if value == LAST else value for name, value in self.options}
        try:
            return getattr(store, self.method)(*self.arguments, **options)
        except WrongType:
            return "WRONGTYPE"


class Program(NamedTuple):
    setup: tuple[Call, ...]
    clients: tuple[tuple[Call, ...], ...]


def call(method: str, *arguments: Any, **options: Any) -> Call:
    return Call(method, arguments, tuple(options.items()))


def generate_calls(random: Random, product: str, key: str) -> list[Call]:
    """Return a call that the product has, or a read and a write that depends on its version."""
    value, expected = random.choice((1, 2)), random.choice((None, 1, 2))
    ttl = {"expires": True} if product != "s3" and random.random() < 0.4 else {}
    read = call("get_versioned", key)
    options = [
        [call("get", key)],
        [call("list", random.choice(("", "a/", "b/")))],
        [call("put", key, value, **ttl)],
        [call("put", key, value, if_absent=True, **ttl)],
        [call("delete", key)],
        [read, call("put", key, value, if_version=LAST, **ttl)],
        [read, call("delete", key, if_version=LAST)],
        [call("delete", key), call("put", key, value, **ttl)],
        [call("put", key, value, **ttl), call("delete", key)],
    ]
    if product != "s3":
        options += [
            [call("put", key, value, if_exists=True, **ttl)],
            [call("put", key, value, if_value=expected, **ttl)],
            [call("delete", key, if_value=expected)],
            [call("let_expire", key)],
        ]
    if product == "redis":
        options += [
            [call("increment", key, value)],
            [call("renew", key)],
            [call("renew", key, if_value=expected)],
            [call("persist", key)],
        ]
    else:
        options += [[read], [call("put_versioned", key, value, **ttl)]]
    if product == "etcd":
        options.append([call("keep_alive", key)])
    return random.choice(options)


def generate_program(seed: int, product: str) -> Program:
    random = Random(seed)
    ttl = {"expires": True} if product != "s3" and random.random() < 0.5 else {}
    setup = tuple(call("put", key, 1, **ttl) for key in KEYS if random.random() < 0.6)
    clients = []
    for length in random.choice(((3, 3, 0), (2, 2, 1))):
        calls: list[Call] = []
        while len(calls) < length:
            calls += generate_calls(random, product, random.choices(KEYS, (8, 1, 1))[0])
        clients.append(tuple(calls[:length]))
    return Program(setup, tuple(clients))


def generate_list_call(random: Random) -> Call:
    """Return a command for lists, or one that may meet a list."""
    key, other = random.choices(KEYS, (5, 3, 1), k=2)
    value, ends = random.choice((1, 2)), random.choices(("LEFT", "RIGHT"), k=2)
    start, end = random.randint(-4, 3), random.randint(-4, 3)
    options = [
        call(random.choice(("lpush", "rpush")), key, *random.choices((1, 2, 3), k=random.randint(1, 2))),
        call(random.choice(("lpop", "rpop")), key, random.choice((None, None, 0, 1, 2, 9))),
        call(random.choice(("blpop", "brpop")), random.choice((key, (key, other))), SHORT_TIMEOUT),
        call("lmove", key, other, *ends),
        call("blmove", key, other, SHORT_TIMEOUT, *ends),
        call("rpoplpush", key, other),
        call("brpoplpush", key, other, SHORT_TIMEOUT),
        call("lrem", key, random.randint(-2, 2), value),
        call("ltrim", key, start, end),
        call("lrange", key, start, end),
        call("llen", key),
    ]
    return random.choice(options) if random.random() < 0.7 else generate_calls(random, "redis", key)[0]


def generate_list_program(seed: int) -> Program:
    """The third client shows which commands end a WATCH."""
    random, setup = Random(seed), []
    for key in KEYS:
        kind = random.choices(("list", "plain", "absent"), (6, 1, 2))[0]
        if kind == "list":
            setup.append(call("rpush", key, *random.choices((1, 2), k=random.randint(1, 4))))
        elif kind == "plain":
            setup.append(call("put", key, 1))
        if random.random() < 0.4:
            setup.append(call("renew", key))
    if random.random() < 0.3:
        key = random.choice(KEYS[:2])
        watcher = (call("watch", key), call("put", key, 2, if_version=LAST))
        return Program(tuple(setup), ((generate_list_call(random), generate_list_call(random)), (), watcher))
    return Program(tuple(setup), tuple(tuple(generate_list_call(random) for _ in range(n)) for n in (3, 1)))


def get_version(one: Call, result: Any) -> Any:
    """Return the version in the result of a call, or None."""
    if one.method == "get_versioned" and result != "WRONGTYPE":
        return result[1]
    return result if one.method in ("put_versioned", "watch") else None


def normalize(product: str, program: Program, results: Sequence[Sequence[Any]], *final: Any) -> str:
    """Return an outcome in which each version is replaced by what the product promises about it."""
    pairs = [pair for row in zip(program.clients, results, strict=True) for pair in zip(*row, strict=True)]
    normalized = []
    for one, result in pairs:
        version = get_version(one, result)
        if version is None:
            normalized.append(result)
            continue
        others = [get_version(*pair) for pair in pairs if pair[0].arguments[0] == one.arguments[0]]
        if product == "redis":
            rank = None
        elif product == "s3":
            rank = [0, *others].index(version)
        else:
            rank = sorted({0, *filter(None, others)}).index(version)
        normalized.append((result[0] if one.method == "get_versioned" else None, rank))
    return repr((normalized, *final))


def list_schedules(program: Program) -> tuple[tuple[int, ...], ...]:
    turns = [client for client, calls in enumerate(program.clients) for _ in calls]
    return tuple(sorted(set(permutations(turns))))


def run_schedule(store: Any, product: str, program: Program, schedule: Sequence[int]) -> str:
    """Return the outcome of one interleaving, on an empty server or model."""
    for one in program.setup:
        one.send(store)
    results: list[list[Any]] = [[] for _ in program.clients]
    versions = [None for _ in program.clients]
    for client in schedule:
        one = program.clients[client][len(results[client])]
        results[client].append(result := one.send(store, versions[client]))
        versions[client] = get_version(one, result)
    return normalize(product, program, results, store.list(""), store.list_expiring())


def run_on_server(server: Any, product: str, program: Program) -> Outcomes:
    outcomes = set()
    for schedule in list_schedules(program):
        server.clear()
        outcomes.add((schedule, run_schedule(server, product, program, schedule)))
    return outcomes


class Scheduled(Store):
    """A key expires only where the program says so. Otherwise expiry could explain most wrong results."""

    expire = pass_time = None

    @remote
    def let_expire(self, key):
        if key in self.expiring:
            self._expire(key)

    @remote
    def keep_alive(self, key):
        return key in self.expiring and self.renew(key)

    @remote
    def watch(self, key):
        return self._reveal_version(key)

    def list_expiring(self):
        return sorted(self.expiring)


def run_in_model(
    store_class: type[Store], product: str, programs: Sequence[Program], versions: str | None = None
) -> list[Outcomes]:
    """Return the outcomes of each program, from one search. `versions` may be those of another product."""
    programs, schedules = tuple(programs), tuple(map(list_schedules, programs))

    class Programs(Model):
        result: tuple | None = var(None)

        def setup(self):
            [self.store] = self.make(store_class, 1, "store")
            self.store.versions = versions or product

        @action
        def run(self, number: range(len(programs))):
            require(self.result is None)
            schedule = choose(schedules[number])
            self.result = number, schedule, run_schedule(self.store, product, programs[number], schedule)

        @always
        def only_keys_expire(self):
            return all(key in self.store.data for key in self.store.expiring)

    outcomes: list[Outcomes] = [set() for _ in programs]
    for state in list_terminal_states(Programs()):
        number, schedule, outcome = state("result")
        outcomes[number].add((schedule, outcome))
    return outcomes


def list_terminal_states(model: Model) -> Iterator[Any]:
    """Yield, for each terminal state, a function that returns the value of a variable."""
    graph = explore(model, audit="none").to_networkx(limit=200_000)
    assert not graph.graph["incomplete"]
    for state, variables in graph.nodes(data="variables"):
        if not graph.out_degree(state):
            yield lambda name, variables=variables: literal_eval(variables[name])
