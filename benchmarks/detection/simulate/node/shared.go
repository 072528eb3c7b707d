package main

import "time"

const (
	maxAttempts  = 20
	lockDuration = time.Second
)

// A sharedStore keeps the whole state under one key of a service, and changes it by compare-and-set.
type sharedStore struct{ service string }

type snapshot struct {
	State   state
	Applied map[int]bool // the ids of the operations, because the outcome of a compare-and-set can be unknown
}

// read returns `initial` for a missing key.
func (s sharedStore) read(key string, initial any) (value []byte, ok bool) {
	reply := call(s.service, object{"type": "read", "key": key})
	if reply.isError(keyMissing) {
		return encode(initial), true
	}
	return []byte(decode[struct{ Value string }](reply.Body).Value), reply.Type == "read_ok"
}

func (s sharedStore) write(key string, value []byte) bool {
	return call(s.service, object{"type": "write", "key": key, "value": string(value)}).Type == "write_ok"
}

func (s sharedStore) compareAndSet(key string, from, to []byte) bool {
	body := object{"type": "cas", "key": key, "from": string(from), "to": string(to), "create_if_not_exists": true}
	return call(s.service, body).Type == "cas_ok"
}

func (s sharedStore) commit(before, after []byte) bool {
	if bug == "offsets_without_cas" || bug == "lock_without_fencing" {
		return s.write("state", after)
	}
	return s.compareAndSet("state", before, after)
}

// execute also commits reads, which shows that their snapshot was the latest.
func (s sharedStore) execute(op operation) (reply object) {
	id := newID()
	for attempt := 0; attempt < maxAttempts; attempt++ {
		before, ok := s.read("state", snapshot{newState(), map[int]bool{}})
		if !ok {
			continue
		}
		next := decode[snapshot](before)
		if next.Applied[id] && bug != "retry_not_idempotent" {
			return reply
		}
		next.Applied[id] = true
		if result := next.State.apply(op); reply == nil || bug != "retry_keeps_reads" {
			reply = result
		}
		if (op.Type == "read" && bug == "stale_seq_kv_read") || s.commit(before, encode(next)) {
			return reply
		}
	}
	return failure(timedOut)
}

func (s sharedStore) handle(request message) {
	request.reply(s.execute(decode[operation](request.Body)))
}

// handleWithLock first takes a lock that expires. That avoids most conflicts, but not all.
func (s sharedStore) handleWithLock(request message) {
	type lock struct {
		Holder int
		Expiry time.Time
	}
	for attempt := 0; attempt < maxAttempts; attempt++ {
		current, ok := s.read("lock", lock{})
		taken := encode(lock{newID(), time.Now().Add(lockDuration)})
		if ok && time.Now().After(decode[lock](current).Expiry) && s.compareAndSet("lock", current, taken) {
			s.handle(request)
			s.compareAndSet("lock", taken, encode(lock{}))
			return
		}
		unlocked(func() { time.Sleep(50 * time.Millisecond) })
	}
	request.reply(failure(unavailable))
}
