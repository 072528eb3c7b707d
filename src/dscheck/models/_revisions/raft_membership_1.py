"""Revision 1 of `raft_membership`: `nothing_lost` covers only leaders of later terms."""

from __future__ import annotations

from dscheck.models.consensus.raft_membership import RaftMembership, Server


class RaftMembership1(RaftMembership):
    def nothing_lost(self, s: Server) -> bool:
        is_later = s.leads and s.term > self.committed[-1].term
        return not is_later or s.log[: len(self.committed)] == self.committed


MIXINS = (RaftMembership1,)
