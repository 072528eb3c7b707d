"""specifications/models/acp_nb.py with a variable for each field, and its type invariant in parts."""

from typing import NewType

from dscheck import Model, Node, action, always, before, choose, each, every_step, param, require, var

Pid = NewType("Pid", int)

YES, NO, WAITING = "yes", "no", "waiting"
COMMIT, ABORT, UNDECIDED, NOTSENT = "commit", "abort", "undecided", "notsent"


class Participant(Node):
    vote: str = var(YES)
    alive: bool = var(True)
    decision: str = var(UNDECIDED)
    faulty: bool = var(False)
    vote_sent: bool = var(False)
    forward: dict[Pid, str] = var(each(NOTSENT))


class Coordinator(Node):
    request: dict[Pid, bool] = var(each(False))
    vote: dict[Pid, str] = var(each(WAITING))
    announced: dict[Pid, str] = var(each(NOTSENT))
    decision: str = var(UNDECIDED)
    alive: bool = var(True)
    faulty: bool = var(False)


class AcpNb(Model):
    n: int = param(2, "participants")

    def setup(self):
        self.domain(Pid, range(self.n))
        self.participants = self.make(Participant, self.n, "p")
        (self.coordinator,) = self.make(Coordinator, 1, "c")
        for p in self.participants:
            p.vote = choose([YES, NO])

    def live_coordinator(self):
        require(self.coordinator.alive)
        return self.coordinator

    def live_participant(self, i):
        require(self.participants[i].alive)
        return self.participants[i]

    def decisions(self):
        return [p.decision for p in self.participants]

    # The coordinator

    @action
    def request(self, i: Pid):
        c = self.live_coordinator()
        require(not c.request[i])
        c.request[i] = True

    @action
    def get_vote(self, i: Pid):
        c, p = self.live_coordinator(), self.participants[i]
        require(c.decision == UNDECIDED and all(c.request.values()))
        require(c.vote[i] == WAITING and p.vote_sent)
        c.vote[i] = p.vote

    @action
    def detect_fault(self, i: Pid):
        c, p = self.live_coordinator(), self.participants[i]
        require(c.decision == UNDECIDED and all(c.request.values()))
        require(c.vote[i] == WAITING and not p.alive and not p.vote_sent)
        c.decision = ABORT

    @action
    def make_decision(self):
        c = self.live_coordinator()
        require(c.decision == UNDECIDED and WAITING not in c.vote.values())
        c.decision = ABORT if NO in c.vote.values() else COMMIT

    @action
    def broadcast_decision(self, i: Pid):
        c = self.live_coordinator()
        require(c.decision != UNDECIDED and c.announced[i] == NOTSENT)
        c.announced[i] = c.decision

    @action
    def coordinator_dies(self):
        x = self.live_coordinator()
        x.alive, x.faulty = False, True

    # The participants

    @action
    def send_vote(self, i: Pid):
        p = self.live_participant(i)
        require(self.coordinator.request[i])
        p.vote_sent = True

    @action
    def abort_on_vote(self, i: Pid):
        p = self.live_participant(i)
        require(p.decision == UNDECIDED and p.vote_sent and p.vote == NO)
        p.decision = ABORT

    @action
    def abort_on_timeout_request(self, i: Pid):
        p, c = self.live_participant(i), self.coordinator
        require(p.decision == UNDECIDED and not c.alive and not c.request[i])
        p.decision = ABORT

    @action
    def forward(self, i: Pid, j: Pid):
        require(i != j)
        forward = self.live_participant(i).forward
        require(forward[i] != NOTSENT and forward[j] == NOTSENT)
        forward[j] = forward[i]

    @action
    def predecide_on_forward(self, i: Pid, j: Pid):
        require(i != j)
        p = self.live_participant(i)
        forwarded = self.participants[j].forward[i]
        require(p.forward[i] == NOTSENT and forwarded != NOTSENT)
        p.forward[i] = forwarded

    @action
    def predecide(self, i: Pid):
        p = self.live_participant(i)
        sent = self.coordinator.announced[i]
        require(p.forward[i] == NOTSENT and sent != NOTSENT)
        p.forward[i] = sent

    @action
    def decide(self, i: Pid):
        p = self.live_participant(i)
        require(NOTSENT not in p.forward.values())
        p.decision = p.forward[i]

    @action
    def abort_on_timeout(self, i: Pid):
        p = self.live_participant(i)
        require(p.decision == UNDECIDED and not self.coordinator.alive)
        alive = [j for j, q in enumerate(self.participants) if q.alive]
        dead = [q for q in self.participants if not q.alive]
        require(all(self.coordinator.announced[j] == NOTSENT for j in alive))
        require(all(q.forward[k] == NOTSENT for q in dead for k in alive))
        p.decision = ABORT

    @action
    def participant_dies(self, i: Pid):
        x = self.live_participant(i)
        x.alive, x.faulty = False, True

    # Safety

    @always
    def participant_types(self, p: Participant):
        return (
            p.vote in (YES, NO)
            and p.decision in (UNDECIDED, COMMIT, ABORT)
            and all(isinstance(f, bool) for f in (p.alive, p.faulty, p.vote_sent))
            and set(p.forward.values()) <= {NOTSENT, COMMIT, ABORT}
        )

    @always
    def coordinator_types_0(self, c: Coordinator):
        return all(isinstance(flag, bool) for flag in [*c.request.values(), c.alive, c.faulty])

    @always
    def coordinator_types_1(self, c: Coordinator):
        return set(c.vote.values()) <= {WAITING, YES, NO}

    @always
    def coordinator_types_2(self, c: Coordinator):
        return set(c.announced.values()) <= {NOTSENT, COMMIT, ABORT}

    @always
    def coordinator_types_3(self, c: Coordinator):
        return c.decision in (UNDECIDED, COMMIT, ABORT)

    @always
    def ac1_agreement(self):
        decisions = self.decisions()
        return not (COMMIT in decisions and ABORT in decisions)

    @always
    def ac2_commit_needs_all_yes(self):
        return COMMIT not in self.decisions() or all(p.vote == YES for p in self.participants)

    @always
    def ac3_abort_has_a_reason(self):
        if ABORT not in self.decisions():
            return True
        return any(p.vote == NO or p.faulty for p in self.participants) or self.coordinator.faulty

    @every_step
    def ac4_decisions_are_final(self):
        old = before(lambda: self.decisions())
        return all(was in (UNDECIDED, now) for was, now in zip(old, self.decisions(), strict=True))
