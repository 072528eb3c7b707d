"""Leader election on a ring: only the highest id gets all the way round, so there is at most one leader.
With --bug, a member that has not yet campaigned passes on lower ids too.
After protocols/ring_leader_election/ring_leader_election.ivy in VeriGu/DuoAI."""

from dscheck import Message, Model, Node, action, always, choose, param, receive, var


class Candidate(Message):
    uid: int


class Member(Node):
    uid: int = var(0)
    campaigning: bool = var(False)
    is_leader: bool = var(False)


class RingElection(Model):
    network = "persistent"

    nodes: int = param(3, "members of the ring", least=2)
    bug: bool = param(False, "filter ids only after campaigning")

    def setup(self) -> None:
        self.ring = self.make(Member, self.nodes, "n")
        unused = list(range(1, self.nodes + 1))
        for n in self.ring:
            n.uid = choose(unused)
            unused.remove(n.uid)

    def after(self, n: Member) -> Member:
        return self.ring[(self.ring.index(n) + 1) % self.nodes]

    @action
    def campaign(self, n: Member) -> None:
        n.campaigning = True
        n.send(self.after(n), Candidate(uid=n.uid))

    @receive
    def on_candidate(self, n: Member, m: Candidate) -> None:
        if m.uid == n.uid:
            n.is_leader = True
        elif m.uid > n.uid or (self.bug and not n.campaigning):
            n.send(self.after(n), Candidate(uid=m.uid))

    @always
    def one_leader(self, a: Member, b: Member) -> bool:
        return a is b or not (a.is_leader and b.is_leader)
