"""Models of databases, stores, queues and logs, for use as nodes of your own models.

Each is a node, which you can subclass. Its methods marked @simplification say what it leaves out.

    sql.py            SQL tables: the calls, and the connections
    sql_engine.py     rows, statements and locks
    sql_advisory.py   advisory locks
    sql_postgres.py   the rules of PostgreSQL
    sql_innodb.py     those of MariaDB
    store.py          a key-value or object store, and a cache that watches it
    retries.py        the retries that a client library makes by itself
    recovery.py       the step in which a crashed server forgets its memory
    redis.py, etcd.py, s3.py, dynamodb.py, kubernetes.py    the stores of these systems
    redis_lists.py    the list commands of Redis
    queue.py          a work queue
    rabbitmq.py, sqs.py, beanstalkd.py                      the queues of these systems
    log.py            a partitioned log with consumer groups
    kafka.py          the defaults and the producer of Kafka
    display/          how traces show them
"""

from dscheck.services.beanstalkd import Beanstalkd
from dscheck.services.dynamodb import DynamoDB
from dscheck.services.etcd import Etcd
from dscheck.services.kafka import Kafka
from dscheck.services.kubernetes import Kubernetes
from dscheck.services.log import CommitFailed, Consumer, Log, Record
from dscheck.services.queue import Delivery, Queue, ReceiptExpired
from dscheck.services.rabbitmq import RabbitMQ
from dscheck.services.redis import Redis
from dscheck.services.redis_lists import WrongType
from dscheck.services.s3 import S3
from dscheck.services.sql import MariaDB, Postgres, Sql, SqlConnection, Transaction
from dscheck.services.sql_engine import (
    ConnectionLost,
    Deadlock,
    ForeignKeyViolation,
    LockNotAvailable,
    Row,
    SerializationFailure,
    SqlError,
    TransactionAborted,
    UniqueViolation,
)
from dscheck.services.sqs import SQS, SQSFifo
from dscheck.services.store import ETag, Informer, Store

__all__ = [
    "S3",
    "SQS",
    "Beanstalkd",
    "CommitFailed",
    "ConnectionLost",
    "Consumer",
    "Deadlock",
    "Delivery",
    "DynamoDB",
    "ETag",
    "Etcd",
    "ForeignKeyViolation",
    "Informer",
    "Kafka",
    "Kubernetes",
    "LockNotAvailable",
    "Log",
    "MariaDB",
    "Postgres",
    "Queue",
    "RabbitMQ",
    "ReceiptExpired",
    "Record",
    "Redis",
    "Row",
    "SQSFifo",
    "SerializationFailure",
    "Sql",
    "SqlConnection",
    "SqlError",
    "Store",
    "Transaction",
    "TransactionAborted",
    "UniqueViolation",
    "WrongType",
]
