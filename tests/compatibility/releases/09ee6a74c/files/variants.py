"""Subclasses of catalogue models that were corrected later, for the stored files of each release."""

from dscheck import durable
from dscheck.models.consensus.raft import Raft, Server
from dscheck.models.messaging.idempotent_receiver import IdempotentReceiver, Number, Receiver


class CountingServer(Server):
    campaigns: int = durable(0)


class CountsCampaigns(Raft):
    server = CountingServer

    def timeout(self, s: Server) -> None:
        super().timeout(s)
        s.campaigns += 1


class ProcessesDuplicates(IdempotentReceiver):
    def is_new(self, r: Receiver, number: Number) -> bool:
        return True
