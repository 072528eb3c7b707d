"""Message brokers and replicated logs: `kafka`, `nats` and `rabbitmq`.

A *job* is a message of a queue, with one integer as its content.
"""
