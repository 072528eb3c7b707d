"""The delivery guarantees of queues and logs. `deliveries` checks them."""

from typing import Final

IMPLICATIONS: Final = {"exactly-once": ("at-least-once", "at-most-once")}
DURABLE_ACKS: Final = "durable-acks"
"""This level implies no other, and none implies it: a log can be exactly-once although a group rewinds.

Many clients get no confirmation of an ack, so it determines the verdict only if it is requested.
"""
QUEUE_LEVELS: Final = ("exactly-once", "at-least-once", "at-most-once", DURABLE_ACKS)
"""The levels of queues. They lack `in-order`, because linearizability checks the order of a queue."""
LEVELS: Final = (*QUEUE_LEVELS, "in-order")
"""Strongest first."""
ISOLATION: Final = ("read-committed", "read-uncommitted")
"""Levels of logs that Kafka does not offer, so they are checked only on request."""
