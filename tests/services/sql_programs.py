"""Small programs of SQL clients, and their outcomes in the model.

Most use one table, `t(id, name UNIQUE, v)`, which begins with the rows of `SEED`. A `Schema` can change that.
"""

from ast import literal_eval
from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import count
from random import Random
from typing import NamedTuple

from dscheck import Caller, Model, Node, Verdict, action, always, at, explore, process, require, var
from dscheck.services import sql
from dscheck.services.sql_engine import (
    Connection,
    ForeignKey,
    IdCounter,
    Reply,
    Row,
    Statement,
    Storage,
    Table,
    freeze_columns,
)
from dscheck.services.sql_innodb import InnoDbEngine
from dscheck.services.sql_postgres import PostgresEngine
from support.doubts import decide_without_coverage

SEED = ((1, 10, 1), (2, 20, 2))
CHILDREN = ((1, 10, 1),)
COLUMNS = ("id", "name", "v")
LEVELS = {
    "postgres": ("read committed", "repeatable read", "serializable"),
    "mariadb": ("read uncommitted", "read committed", "repeatable read", "serializable"),
    "mariadb-snapshot": ("repeatable read", "serializable", "repeatable read", "read committed"),
}


class PlainStorage(Storage):
    """The variables of a server as attributes. Two are equal if their dicts are, in any order."""

    _DICTS = ("_table_rows", "_id_counters", "_deleted_entries", "_sessions", "_sessions_by_topic")

    def __init__(self, original=None):
        self._tables = original._tables if original else ()
        for name in self._DICTS:
            setattr(self, name, dict(getattr(original, name, {})))

    def __eq__(self, other):
        return vars(self) == vars(other)

    def __hash__(self):
        return hash((frozenset(self._table_rows.items()), frozenset(self._sessions.items())))


class Schema(NamedTuple):
    rows: tuple = SEED
    on_delete: str | None = None
    """If given, there is also a table `c` like `t`, with the rows of `CHILDREN`. Its `v` refers to `t`."""
    has_index: bool = False
    """Whether `t` has an index on `v`."""
    is_deferred: bool = False

    @property
    def seeds(self):
        return {"t": self.rows, "c": CHILDREN} if self.on_delete else {"t": self.rows}

    def create_storage(self):
        storage = PlainStorage()
        for name, seed in self.seeds.items():
            rows = tuple(Row(freeze_columns(dict(zip(COLUMNS, values, strict=True)))) for values in seed)
            keys = (ForeignKey("c", "v", "t", self.on_delete, self.is_deferred),) if name == "c" else ()
            indexes = (("v", "id"),) if keys or self.has_index else ()
            storage._tables += (Table(name, (("name",),), keys, indexes),)
            storage._table_rows[name], storage._id_counters[name] = rows, IdCounter(len(rows))
            storage._deleted_entries[name] = frozenset()
        return storage


ONE_TABLE = Schema()


class SnapshotEngine(InnoDbEngine):
    snapshot_isolation = True


class OlderMariaDB(sql.MariaDB):
    snapshot_isolation = False


ENGINES = {"postgres": PostgresEngine, "mariadb": InnoDbEngine, "mariadb-snapshot": SnapshotEngine}
SERVICES = {"postgres": sql.Postgres, "mariadb": OlderMariaDB, "mariadb-snapshot": sql.MariaDB}
CONDITIONS = {
    "TRUE": {},
    **{f"id = {id_}": {"id": id_} for id_ in (1, 2, 3)},
    **{f"name = {name}": {"name": name} for name in (10, 20, 30, 40)},
    **{f"v = {v}": {"v": v} for v in (1, 2, 3)},
    "id = 1 AND v = 1": {"id": 1, "v": 1},
    "v >= 2": {"where": lambda row: row.v >= 2},
    "id <= 1": {"where": lambda row: row.id <= 1},
    "id >= 2": {"where": lambda row: row.id >= 2},
}
CHANGES = {
    "v = v + 1": lambda row: {"v": row.v + 1},
    "name = name - 10": lambda row: {"name": row.name - 10},
    **{f"v = {v}": {"v": v} for v in range(1, 9)},
    **{f"name = {name}": {"name": name} for name in (10, 30)},
}
SUFFIXES = {
    "": {},
    "LIMIT 1": {"limit": 1},
    "FOR UPDATE": {"for_update": True},
    "FOR NO KEY UPDATE": {"for_no_key_update": True},
    "FOR SHARE": {"for_share": True},
    "LIMIT 1 FOR UPDATE": {"limit": 1, "for_update": True},
    "LIMIT 1 FOR UPDATE SKIP LOCKED": {"limit": 1, "for_update": True, "skip_locked": True},
    "FOR UPDATE NOWAIT": {"for_update": True, "nowait": True},
}


class Select(NamedTuple):
    condition: str = "TRUE"
    suffix: str = ""
    table: str = "t"

    def call(self, target):
        return target.select(self.table, **CONDITIONS[self.condition], **SUFFIXES[self.suffix])

    def to_sql(self, product):
        suffix = (
            self.suffix if product == "postgres" else self.suffix.replace("FOR SHARE", "LOCK IN SHARE MODE")
        )
        return f"SELECT id, name, v FROM {self.table} WHERE {self.condition} ORDER BY id {suffix}"


class Update(NamedTuple):
    change: str
    condition: str
    table: str = "t"

    def call(self, target):
        return target.update(self.table, CHANGES[self.change], **CONDITIONS[self.condition])

    def to_sql(self, product):
        return f"UPDATE {self.table} SET {self.change} WHERE {self.condition}"


class Delete(NamedTuple):
    condition: str
    table: str = "t"

    def call(self, target):
        return target.delete(self.table, **CONDITIONS[self.condition])

    def to_sql(self, product):
        return f"DELETE FROM {self.table} WHERE {self.condition}"


class Insert(NamedTuple):
    id: int | None
    name: int | None
    v: int
    on_conflict: str | None = None
    table: str = "t"

    def call(self, target):
        key = {} if self.id is None else {"id": self.id}
        on_conflict = CHANGES.get(self.on_conflict, self.on_conflict)
        return target.insert(self.table, **key, name=self.name, v=self.v, on_conflict=on_conflict)

    def to_sql(self, product):
        into = f"INTO {self.table} VALUES ({self.id or 'DEFAULT'}, {self.name or 'NULL'}, {self.v})"
        if self.on_conflict == "ignore":
            into = f"{into} ON CONFLICT DO NOTHING" if product == "postgres" else f"IGNORE {into}"
        elif self.on_conflict and product == "postgres":
            change = self.on_conflict.replace("v + 1", f"{self.table}.v + 1")
            into += f" ON CONFLICT ({'id' if self.id else 'name'}) DO UPDATE SET {change}"
        elif self.on_conflict:
            into += f" ON DUPLICATE KEY UPDATE {self.on_conflict}"
        return f"INSERT {into} RETURNING id, name, v"


class Advisory(NamedTuple):
    method: str
    """That of the model, which with `pg_` before it is PostgreSQL's function."""
    key: int = 1
    shared: bool = False

    def call(self, target):
        return getattr(target, self.method)(self.key, shared=self.shared)

    def to_sql(self, product):
        if product == "postgres":
            return f"SELECT pg_{self.method}{'_shared' if self.shared else ''}({self.key})"
        return {
            "advisory_lock": f"SELECT IF(GET_LOCK('{self.key}', 1000), '', NULL)",
            "try_advisory_lock": f"SELECT GET_LOCK('{self.key}', 0)",
            "advisory_unlock": f"SELECT RELEASE_LOCK('{self.key}')",
        }[self.method]


class Close(NamedTuple):
    """The end of a connection outside a transaction. A server's connections are reused instead."""

    def to_sql(self, product):
        return "SELECT pg_advisory_unlock_all()" if product == "postgres" else "DO RELEASE_ALL_LOCKS()"


class End(NamedTuple):
    verb: str

    def call(self, target):
        return target.commit() if self.verb == "COMMIT" else target.rollback()

    def to_sql(self, product):
        return self.verb


COMMIT, ROLLBACK = End("COMMIT"), End("ROLLBACK")


class Client(NamedTuple):
    """Its operations from `begin` up to an `End` are a transaction. Any others run in autocommit mode."""

    isolation: str
    operations: tuple
    begin: int = 0

    @property
    def is_autocommit(self):
        return not self.is_in_transaction(self.begin)

    def is_in_transaction(self, index):
        return index >= self.begin and any(isinstance(one, End) for one in self.operations[index:])


def _make_program(*clients, level="read committed"):
    return tuple(Client(level, operations) for operations in clients)


_EXCLUSIVE, _SHARED = Advisory("advisory_xact_lock"), Advisory("advisory_xact_lock", shared=True)
_LOCK, _TRY, _UNLOCK = map(Advisory, ("advisory_lock", "try_advisory_lock", "advisory_unlock"))
_ADD = Update("v = v + 1", "id = 1")
ADVISORY_PROGRAMS = {
    "queue": (
        ["postgres"],
        _make_program((_SHARED, COMMIT), (_EXCLUSIVE,), (Advisory("try_advisory_xact_lock", shared=True),)),
    ),
    "cycle through a queue": (
        ["postgres"],
        _make_program((_SHARED, _ADD, COMMIT), (_EXCLUSIVE, COMMIT), (_ADD, _SHARED, COMMIT)),
    ),
    "upgrades": (["postgres"], _make_program((_SHARED, _EXCLUSIVE, COMMIT), (_SHARED, _EXCLUSIVE, COMMIT))),
    "attempt with waiters": (
        ["postgres"],
        _make_program((_SHARED, Advisory("try_advisory_xact_lock"), COMMIT), (_EXCLUSIVE,)),
    ),
    "cycle with a row": (["postgres"], _make_program((_EXCLUSIVE, _ADD, COMMIT), (_ADD, _EXCLUSIVE, COMMIT))),
    "snapshot": (
        ["postgres"],
        _make_program(
            (_EXCLUSIVE, _ADD, COMMIT), (_EXCLUSIVE, Select("id = 1"), COMMIT), level="repeatable read"
        ),
    ),
    "aborted transaction": (
        ["postgres"],
        _make_program((_LOCK, Insert(1, None, 1), _UNLOCK, ROLLBACK, Close()), (_TRY, Close())),
    ),
    "two requests": (
        list(LEVELS),
        _make_program((_LOCK, _LOCK, _UNLOCK, _UNLOCK, Close()), (_TRY, _TRY, Close())),
    ),
    "cycle after writes": (
        ["mariadb", "postgres"],
        _make_program(
            (_ADD, _LOCK, _LOCK._replace(key=2), COMMIT, Close()),
            (_LOCK._replace(key=2), _LOCK, Close()),
        ),
    ),
}
"""Cases that few generated programs have, each with the products that can run it."""
MIXED_CYCLE = _make_program((_LOCK, _ADD, COMMIT, Close()), (_ADD, _LOCK, COMMIT, Close()))


def generate_operation(random):
    # Rows 1 and 2 exist, and 3 is the next id.
    conditions = [one for one in CONDITIONS if one != "name = 40"]
    condition = random.choice([*conditions, "TRUE", "id = 1", "id = 1", "id = 2"])
    kind = random.choices(["read", "lock", "update", "delete", "insert"], [3, 2, 4, 1.5, 3])[0]
    if kind == "read":
        return Select(random.choice([condition, "TRUE"]), random.choice(["", "", "", "LIMIT 1"]))
    if kind == "lock":
        suffixes = [suffix for suffix in SUFFIXES if "FOR" in suffix and "KEY" not in suffix]
        return Select(condition, random.choice(suffixes))
    if kind == "update":
        return Update(
            random.choice([*["v = v + 1"] * 4, "v = 1", "v = 2", "name = 10", "name = 30"]), condition
        )
    if kind == "delete":
        return Delete(condition)
    id_, name = random.choice([None, None, None, 1, 3]), random.choice([None, 10, 30, 30])
    return Insert(id_, name, random.choice([1, 2]), random.choice([None, None, "ignore", "v = v + 1"]))


def generate_program(product, seed):
    """Return two or three clients. In most programs, they have one level."""
    random = Random(f"{product} {seed}")
    level = LEVELS[product][seed % len(LEVELS[product])]
    clients = []
    for size in random.choice([(2, 2), (2, 2), (2, 2), (3, 2), (3, 1), (1, 1, 0), (2, 1, 0), (3, 0)]):
        operations = [generate_operation(random) for _ in range(size or 1)]
        if size:
            operations.append(random.choice([COMMIT] * 5 + [ROLLBACK]))
        clients.append(
            Client(level if random.random() < 0.9 else random.choice(LEVELS[product]), tuple(operations))
        )
    return tuple(clients)


def generate_skewed_program(seed):
    """Return three serializable clients that read one row and write another, as few other programs do."""
    random = Random(seed)
    conditions = ["id = 1", "id = 2", "id = 1", "id = 2", "v = 3", "TRUE"]

    def read():
        return Select(random.choice(conditions))

    def write():
        return random.choice(
            [Update("v = v + 1", "id = 1"), Update("v = v + 1", "id = 2"), Insert(3, None, 3)]
        )

    second = random.choice([(write(),), (read(), write(), COMMIT)])
    third = random.choice([(read(),), (Select(),), (write(),)])
    return tuple(Client("serializable", one) for one in ((read(), write(), COMMIT), second, third))


def generate_contended_program(product, seed):
    """Return three clients that use one key, so that two can wait at once."""
    random = Random(f"{product} {seed}")
    level = random.choice(LEVELS[product])
    id_, name = random.choice([(1, 10), (3, 30)])

    def generate():
        condition = random.choice([f"id = {id_}", f"name = {name}"])
        key = random.choice([(id_, None), (None, name), (id_, name)])
        inserts = [Insert(*key, 1, on_conflict) for on_conflict in (None, "ignore", "v = v + 1")]
        selects = [Select(condition, suffix) for suffix in ("FOR UPDATE", "FOR SHARE")]
        return random.choice([*inserts, *selects, Update("v = v + 1", condition), Delete(condition)])

    first = generate(), generate(), random.choice([COMMIT, ROLLBACK])
    return tuple(Client(level, operations) for operations in (first, (generate(),), (generate(),)))


def generate_family_program(product, seed):
    """Return a schema with a foreign key, and its clients. Row 1 of `t` has a child, and row 2 has none."""
    random = Random(f"{product} {seed}")
    level = random.choice(LEVELS[product])
    locks = ["FOR UPDATE", "FOR SHARE", *(["FOR NO KEY UPDATE"] if product == "postgres" else [])]
    usual = random.choice([1, 1, 2, 2, 3])

    def generate():
        parent = random.choice([usual, usual, usual, 1, 2])
        child = random.choice(["id = 1", f"v = {parent}"])
        of_parents = [
            Update(random.choice(["v = v + 1", "v = v + 1", "name = 30"]), f"id = {parent}"),
            Delete(f"id = {parent}"),
            Delete(random.choice([f"id = {parent}", "TRUE"])),
            Select(f"id = {parent}", random.choice(["", *locks])),
            Insert(parent, None, 1, random.choice([None, "v = v + 1"])),
        ]
        of_children = [
            Insert(None, None, parent, table="c"),
            Insert(None, random.choice([10, 30]), parent, random.choice([None, "ignore"]), "c"),
            Update(random.choice([f"v = {parent}", "name = 30"]), child, "c"),
            Delete(child, "c"),
            Select(child, random.choice(["", *locks]), "c"),
        ]
        return random.choice(of_parents + of_children)

    clients = [
        Client(level, (*(generate() for _ in range(size)), random.choice([COMMIT] * 4 + [ROLLBACK])))
        if size
        else Client(level, (generate(),))
        for size in random.choice([(2, 2), (2, 2), (2, 1), (3, 1), (2, 1, 0)])
    ]
    on_delete = random.choice(["restrict", "cascade", "set null"])
    return Schema(on_delete=on_delete, is_deferred=product == "postgres" and seed % 3 == 0), tuple(clients)


def generate_replacing_program(product, seed):
    """Return a schema with four rows, and two clients that each delete a key and insert it again."""
    random = Random(f"{product} {seed}")
    level, names = random.choice(LEVELS[product]), (10, 20, 30, 40)

    def generate():
        name, other = random.sample(names, 2)
        operations = [Delete(f"name = {name}"), Insert(None, name, 1, random.choice([None, "v = v + 1"]))]
        further = [Delete(f"name = {other}"), Select(f"name = {other}", "FOR SHARE"), Insert(None, other, 1)]
        operations.insert(random.randrange(3), random.choice(further))
        return Client(level, (*operations, COMMIT))

    return Schema(tuple((name // 10, name, 1) for name in names)), (generate(), generate())


def generate_indexed_program(product, seed):
    """Return a schema with an index on `v`, and two clients that reach rows through it and by their ids."""
    random = Random(f"{product} {seed}")
    level = random.choice(LEVELS[product])

    def generate():
        condition = random.choice(["id = 1", "id = 1", "id = 2", "v = 1", "v = 1", "v = 2", "v = 3"])
        updates = [Update(change, condition) for change in ("v = 2", "v = 3", "name = 30")]
        selects = [Select(condition, suffix) for suffix in ("FOR UPDATE", "FOR SHARE")]
        return random.choice(
            [*updates, *selects, Delete(condition), Insert(None, None, random.choice([1, 3]))]
        )

    return Schema(has_index=True), tuple(Client(level, (generate(), generate(), COMMIT)) for _ in range(2))


def generate_advisory_program(product, seed):
    """Return clients that take advisory locks and row locks. On MariaDB, they may wait forever."""
    random = Random(f"{product} {seed}")
    level, is_postgres = random.choice(LEVELS[product]), product == "postgres"
    has_shared = is_postgres and random.random() < 0.5

    def lock(*methods):
        return Advisory(
            random.choice(methods), random.choice([1, 1, 2]), has_shared and random.random() < 0.6
        )

    def lock_connection():
        return lock("advisory_lock", "advisory_lock", "try_advisory_lock")

    def generate():
        of_rows = [Update("v = v + 1", "id = 1"), Update("v = v + 1", "id = 1"), Select(), Insert(1, None, 1)]
        of_keys = [lock_connection(), lock("advisory_lock", "advisory_unlock")]
        if is_postgres:
            of_keys += [lock("advisory_xact_lock"), lock("advisory_xact_lock", "try_advisory_xact_lock")]
        return random.choice(random.choice([of_rows, of_keys, of_keys]))

    def generate_client(size):
        before = [lock_connection() for _ in range(size > 1 and random.random() < 0.4)]
        operations = [*before, *(generate() for _ in range(size or 1))]
        if size:
            operations.append(random.choice([COMMIT, COMMIT, ROLLBACK]))
        methods = (one.method for one in operations if isinstance(one, Advisory))
        if any("xact" not in method for method in methods):
            operations.append(Close())
        return Client(level, tuple(operations), len(before))

    return tuple(map(generate_client, random.choice([(2, 2), (2, 2), (3, 1), (3, 2), (2, 0, 0)])))


def list_advisory_programs(product, first_seed=0):
    """Yield those whose clients meet, and never wait forever."""
    for seed in count(first_seed):
        program = generate_advisory_program(product, seed)
        with suppress(WaitsForeverError):
            if len(list_outcomes(ENGINES[product], program)) > 1:
                yield program


def describe(product, program):
    return "\n".join(
        f"{client.isolation}: {'; '.join(operation.to_sql(product) for operation in client.operations)}"
        for client in program
    )


def to_plain(result):
    """Return a result of the model in the form that `sql_servers.py` gives those of a server."""
    if isinstance(result, Row):
        return (tuple(result[column] for column in COLUMNS),)
    if isinstance(result, list | tuple):
        return tuple(sorted((to_plain(row)[0] for row in result), key=repr))
    return () if result is None else result


class WaitsForeverError(Exception):
    """Transactions wait for each other, and the server does not detect it."""


class _Builder(sql.SqlConnection):
    def __init__(self):
        pass

    def _submit(self, statement):
        return statement

    def commit(self):
        return Statement("COMMIT")

    def rollback(self):
        return Statement("ROLLBACK")


def _list_branches(engine_class, state, act):
    """Yield the engine after a statement for each way to choose, and the freedoms that it has used."""

    class Replaying(engine_class):
        def choose(self, options):
            if len(options) == 1:
                return options[0]
            if len(used) == len(picks):
                pending.extend([*picks, index] for index in range(1, len(options)))
                picks.append(0)
            used.append(_name_freedom(str(options[0])))
            return options[picks[len(used) - 1]]

    pending = [[]]
    while pending:
        picks, used = pending.pop(), []
        engine = Replaying(PlainStorage(state))
        act(engine)
        engine.store()
        yield engine, frozenset(used)


def _perform(client, index, connection, engine):
    if isinstance(operation := client.operations[index], Close):
        engine.replies.append((Statement("ADVISORY UNLOCK", connection=connection), Reply()))
        engine.disconnect(connection)
        return
    statement = replace(operation.call(_Builder()), connection=connection, isolation=client.isolation)
    engine.execute(replace(statement, is_autocommit=not client.is_in_transaction(index)))


def _name_freedom(option):
    names = {"victim": "deadlock victim", "SSI": "SSI", "first": "order of waiters", "insert": "race"}
    names |= {"ahead": "order of waiters", "attempt": "version"}
    return next((name for word, name in names.items() if word in option), "plan")


def list_outcomes(engine_class, program, order=None, schema=ONE_TABLE):
    """Return the outcomes of all schedules, each with the fewest freedoms of the product that lead to it.

    An outcome is the results of each client, and the final rows. This steps the engine, which is much faster
    than a search. With `order`, the next statement is that of its first client that does not wait.
    """
    start = schema.create_storage(), ((),) * len(program), frozenset(), order
    outcomes, seen, pending = defaultdict(list), {start}, [start]
    while pending:
        state, results, freedoms, order = pending.pop()
        waiting = {session.connection.number for session in engine_class(state).sessions if session.statement}
        ready = [
            number
            for number, client in enumerate(program)
            if number not in waiting and len(results[number]) < len(client.operations)
        ]
        if not ready:
            if state._sessions:
                raise WaitsForeverError(state._sessions)
            outcomes[results, sum(map(to_plain, state._table_rows.values()), ())].append(freedoms)
        elif order is not None:
            index = next(index for index, number in enumerate(order) if number in ready)
            ready, order = [order[index]], order[:index] + order[index + 1 :]
        for number in ready:
            act = partial(_perform, program[number], len(results[number]), Connection(Caller(None), number))
            for engine, used in _list_branches(engine_class, state, act):
                after = list(results)
                for ended, reply in engine.replies:
                    after[ended.connection.number] += (
                        reply.error.__name__ if reply.error else to_plain(reply.result),
                    )
                successor = engine.storage, tuple(after), freedoms | used, order
                if successor not in seen:
                    seen.add(successor)
                    pending.append(successor)
    return {outcome: min(ways, key=lambda way: (len(way), sorted(way))) for outcome, ways in outcomes.items()}


def explore_outcomes(product, program):
    """Return the outcomes that a search of the service finds."""

    uses_connections = any(Close in map(type, client.operations) for client in program)

    class Runner(Node):
        results: tuple = var(())

    class Program(Model):
        outcome: tuple = var(())

        def setup(self):
            [self.db] = self.make(SERVICES[product], 1, "db")
            self.db.isolation = next((one.isolation for one in program if one.is_autocommit), "serializable")
            self.db.create_table("t", unique=["name"])
            for _, name, v in SEED:
                self.db.insert("t", name=name, v=v)
            self.runners = self.make(Runner, len(program), "c")

        @process
        def run(self, c: Runner):
            number = self.runners.index(c)
            owner = self.db.connect() if uses_connections else self.db
            target = owner
            for index in range(len(program[number].operations)):
                if not program[number].is_in_transaction(index):
                    target = owner
                elif index == program[number].begin:
                    target = owner.transaction(program[number].isolation)
                operation = program[number].operations[index]
                is_of_connection = isinstance(operation, Advisory) and "xact" not in operation.method
                try:
                    if isinstance(operation, Close):
                        result = to_plain(owner.close())
                    else:
                        result = to_plain((yield from operation.call(owner if is_of_connection else target)))
                except sql.SqlError as error:
                    result = error.__class__.__name__
                c.results += (result,)

        @action
        def finish(self):
            require(all(at("done", self.run, c) for c in self.runners) and not self.outcome)
            self.outcome = tuple(c.results for c in self.runners), to_plain(self.db.rows("t"))

        @always
        def has_unique_ids(self):
            return len({row.id for row in self.db.rows("t")}) == len(self.db.rows("t"))

    result = explore(Program())
    assert decide_without_coverage(result) is Verdict.HOLDS, result
    graph = result.to_networkx()
    return {literal_eval(graph.nodes[n]["variables"]["outcome"]) for n in graph if not graph.out_degree(n)}
