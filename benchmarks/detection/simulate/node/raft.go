package main

import (
	"encoding/json"
	"log"
	"time"
)

const (
	heartbeatInterval = 100 * time.Millisecond
	electionTimeout   = 400 * time.Millisecond // the least; the most is twice that
	leaseDuration     = 300 * time.Millisecond
)

type entry struct {
	Term, ID  int
	Operation json.RawMessage
}

// A raftRecord has the term and the vote, and the entries that replace the log from an index on.
type raftRecord struct {
	Term     int
	VotedFor string
	From     int
	Entries  []entry
}

type raftMessage struct {
	Term, Index, LogTerm, Commit int
	Entries                      []entry
	OK                           bool
	Sent                         time.Duration // the leader's lease clock, which a reply repeats
}

type follower struct {
	next, match int
	leaseEnd    time.Duration
}

// raft replicates `state`. Reads go through the log, unless the leader has a lease.
type raft struct {
	usesLease bool
	journal   journal[raftRecord]
	term      int
	votedFor  string
	log       []entry // index 0 is a placeholder

	leader    string
	voters    map[string]bool // nil unless this node is a candidate
	votes     int
	followers map[string]*follower

	started, lastContact, electionTime time.Time

	commit  int
	state   state
	results map[int]object
	waiting map[int]message
}

func startRaft(usesLease bool) handler {
	r := &raft{
		usesLease: usesLease, log: []entry{{}}, started: time.Now(), lastContact: time.Now(),
		state: newState(), results: map[int]object{}, waiting: map[int]message{},
	}
	r.journal = openJournal(func(saved raftRecord) {
		r.term, r.votedFor, r.log = saved.Term, saved.VotedFor, append(r.log[:saved.From], saved.Entries...)
	})
	r.postponeElection()
	go every(heartbeatInterval, r.replicate)
	go locked(r.runElections)
	return r.handle
}

// persist saves the term, the vote, and the log from an index on.
func (r *raft) persist(from int) {
	record := raftRecord{r.term, r.votedFor, from, r.log[from:]}
	if bug == "vote_not_persisted" {
		record.VotedFor = ""
	}
	r.journal.append(record)
}

func (r *raft) last() (index, term int) {
	return len(r.log) - 1, r.log[len(r.log)-1].Term
}

func isMajority(count int) bool {
	return 2*count > len(peers)+1
}

// hasQuorum returns whether the leader and the followers that meet a condition are a majority.
func (r *raft) hasQuorum(condition func(*follower) bool) bool {
	count := 1
	for _, f := range r.followers {
		if condition(f) {
			count++
		}
	}
	return isMajority(count)
}

func (r *raft) handle(received message) {
	switch received.Type {
	case "request_vote":
		// A lease relies on the followers electing no other leader while it lasts.
		if !r.usesLease || time.Since(r.lastContact) > electionTimeout {
			r.receive(received, r.onRequestVote)
		}
	case "vote":
		r.receive(received, r.onVote)
	case "append_entries":
		r.receive(received, r.onAppendEntries)
	case "appended":
		r.receive(received, r.onAppended)
	case "new_term":
		r.receive(received, func(string, raftMessage) {})
	case "forward":
		r.propose(received, decode[entry](received.Body))
	default:
		r.onClientRequest(received)
	}
}

// receive steps down for a newer term, and rejects a message of an older one.
func (r *raft) receive(received message, handle func(string, raftMessage)) {
	body := decode[raftMessage](received.Body)
	if body.Term > r.term {
		r.term, r.votedFor, r.leader, r.voters = body.Term, "", "", nil
		r.persist(len(r.log))
	}
	if body.Term == r.term {
		handle(received.Src, body)
	} else {
		send(received.Src, object{"type": "new_term", "term": r.term})
	}
}

// Elections

func (r *raft) postponeElection() {
	r.electionTime = time.Now().Add(electionTimeout + time.Duration(random(int(electionTimeout))))
}

func (r *raft) runElections() {
	for {
		if wait := time.Until(r.electionTime); wait > 0 {
			unlocked(func() { time.Sleep(wait) })
			continue
		}
		r.postponeElection()
		if r.leader == self {
			continue
		}
		r.term++
		r.votedFor, r.leader, r.voters, r.votes = self, "", map[string]bool{}, 1
		r.persist(len(r.log))
		index, term := r.last()
		for _, peer := range peers {
			send(peer, object{"type": "request_vote", "term": r.term, "index": index, "logTerm": term})
		}
	}
}

func (r *raft) onRequestVote(candidate string, body raftMessage) {
	index, term := r.last()
	isUpToDate := body.LogTerm > term || (body.LogTerm == term && body.Index >= index)
	if bug == "longest_log_wins" {
		isUpToDate = body.Index >= index
	}
	if isUpToDate && (r.votedFor == "" || r.votedFor == candidate) {
		r.votedFor = candidate
		r.persist(len(r.log))
		r.postponeElection()
		send(candidate, object{"type": "vote", "term": r.term})
	}
}

func (r *raft) onVote(voter string, _ raftMessage) {
	if r.voters == nil || (r.voters[voter] && bug != "duplicate_votes") {
		return
	}
	r.voters[voter] = true
	r.votes++
	if isMajority(r.votes) {
		log.Printf("leader of term %d", r.term)
		r.leader, r.voters, r.followers = self, nil, map[string]*follower{}
		for _, peer := range peers {
			r.followers[peer] = &follower{next: len(r.log)}
		}
		r.replicate()
	}
}

// Replication

func (r *raft) replicate() {
	if r.leader == self {
		for _, peer := range peers {
			r.sendEntries(peer)
		}
	}
}

func (r *raft) sendEntries(peer string) {
	next := r.followers[peer].next
	send(peer, object{
		"type": "append_entries", "term": r.term, "index": next - 1, "logTerm": r.log[next-1].Term,
		"entries": r.log[next:], "commit": r.commit, "sent": r.leaseClock(),
	})
}

func (r *raft) onAppendEntries(leader string, body raftMessage) {
	r.leader, r.voters, r.lastContact = leader, nil, time.Now()
	r.postponeElection()
	match := r.commit
	logMatches := body.Index < len(r.log) && r.log[body.Index].Term == body.LogTerm
	if logMatches {
		for i, received := range body.Entries {
			index := body.Index + 1 + i
			if index == len(r.log) || r.log[index].Term != received.Term || bug == "late_append_truncates" {
				r.log = append(r.log[:index], body.Entries[i:]...)
				r.persist(index)
				break
			}
		}
		match = body.Index + len(body.Entries)
		for r.commit < body.Commit && r.commit < match {
			r.commitNext()
		}
	}
	send(leader, object{"type": "appended", "term": r.term, "ok": logMatches, "index": match, "sent": body.Sent})
}

func (r *raft) onAppended(peer string, body raftMessage) {
	if r.leader != self {
		return
	}
	f := r.followers[peer]
	f.leaseEnd = body.Sent + leaseDuration
	if !body.OK && body.Index+1 < f.next {
		f.next = body.Index + 1
		r.sendEntries(peer)
	} else if body.OK && body.Index >= f.match {
		f.match, f.next = body.Index, body.Index+1
		isCommittable := r.log[f.match].Term == r.term || bug == "commits_old_term"
		if isCommittable && r.hasQuorum(func(other *follower) bool { return other.match >= f.match }) {
			for r.commit < f.match {
				r.commitNext()
			}
		}
	}
}

func (r *raft) commitNext() {
	r.commit++
	committed := r.log[r.commit]
	if r.results[committed.ID] == nil || bug == "no_deduplication" {
		r.results[committed.ID] = r.state.apply(decode[operation](committed.Operation))
	}
	if request, ok := r.waiting[committed.ID]; ok {
		delete(r.waiting, committed.ID)
		request.reply(r.results[committed.ID])
	}
}

// Clients

func (r *raft) onClientRequest(request message) {
	switch r.leader {
	case "":
		request.reply(failure(unavailable))
	case self:
		r.propose(request, entry{ID: newID(), Operation: request.Body})
	default:
		reply := call(r.leader, object{"type": "forward", "id": newID(), "operation": request.Body})
		if reply.isError(timedOut) && bug == "timeout_as_failure" {
			request.reply(failure(unavailable))
		} else {
			request.reply(decode[object](reply.Body))
		}
	}
}

func (r *raft) propose(request message, proposed entry) {
	op := decode[operation](proposed.Operation)
	switch {
	case r.leader != self:
		request.reply(failure(timedOut)) // not definite: a copy of the request may be in the log
	case op.Type == "read" && r.canReadLocally():
		request.reply(r.state.apply(op))
	default:
		proposed.Term = r.term
		r.log = append(r.log, proposed)
		r.persist(len(r.log) - 1)
		r.waiting[proposed.ID] = request
		r.replicate()
		for bug == "commits_without_quorum" && r.commit < len(r.log)-1 {
			r.commitNext()
		}
	}
}

func (r *raft) leaseClock() time.Duration {
	if bug == "lease_on_wall_clock" {
		return time.Duration(time.Now().UnixNano())
	}
	return time.Since(r.started)
}

func (r *raft) canReadLocally() bool {
	if r.log[r.commit].Term != r.term && bug != "new_leader_read" {
		return false
	}
	now := r.leaseClock()
	hasLease := r.usesLease && r.hasQuorum(func(f *follower) bool { return now < f.leaseEnd })
	return hasLease || bug == "stale_leader_read"
}
