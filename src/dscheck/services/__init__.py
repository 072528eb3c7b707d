"""Models of databases, stores, queues and logs, for use as nodes of your own models.

Each is written in the public notation, so you can subclass or copy it. Its docstring says what it leaves out.

    sql.py      SQL tables, as PostgreSQL and MariaDB implement them
    store.py    a key-value or object store, such as Redis, etcd or S3
    queue.py    a work queue, such as RabbitMQ or SQS
    log.py      a partitioned log with consumer groups, such as Kafka
"""
