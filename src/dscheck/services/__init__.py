"""Models of databases, stores, queues and logs, for use as nodes of your own models.

Each is written in the public notation, so you can subclass or copy it. Its docstring says what it leaves out.

    sql.py            SQL tables: the calls, and the connections
    sql_engine.py     rows, statements and locks
    sql_postgres.py   the rules of PostgreSQL
    sql_innodb.py     those of MariaDB
    store.py          a key-value or object store, such as Redis, etcd or S3, and a cache that watches it
    queue.py          a work queue, such as RabbitMQ or SQS
    log.py            a partitioned log with consumer groups, such as Kafka
"""

from dscheck.services.log import CommitFailed, Consumer, Log, Record
from dscheck.services.queue import Delivery, Queue
from dscheck.services.sql import MariaDB, Postgres, Sql, Transaction
from dscheck.services.sql_engine import (
    ConnectionLost,
    Deadlock,
    LockNotAvailable,
    Row,
    SerializationFailure,
    SqlError,
    TransactionAborted,
    UniqueViolation,
)
from dscheck.services.store import ETag, Informer, Store

__all__ = [
    "CommitFailed",
    "ConnectionLost",
    "Consumer",
    "Deadlock",
    "Delivery",
    "ETag",
    "Informer",
    "LockNotAvailable",
    "Log",
    "MariaDB",
    "Postgres",
    "Queue",
    "Record",
    "Row",
    "SerializationFailure",
    "Sql",
    "SqlError",
    "Store",
    "Transaction",
    "TransactionAborted",
    "UniqueViolation",
]
