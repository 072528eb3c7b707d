"""Revision 1 of `idempotent_receiver`: a persistent network stands for retries, losses and duplicates."""

from __future__ import annotations

from dscheck.checker.notation.members import ABSENT
from dscheck.models.messaging.idempotent_receiver import IdempotentReceiver


class IdempotentReceiver1(IdempotentReceiver):
    network = "persistent"

    losses = duplicates = resend = ABSENT


MIXINS = (IdempotentReceiver1,)
