package main

import (
	"encoding/json"
	"os"
	"time"
)

// The protocol's error codes. Only timedOut leaves the outcome open.
const (
	timedOut           = 0
	unavailable        = 11
	keyMissing         = 20
	preconditionFailed = 22
)

type object = map[string]any

type header struct {
	Type      string
	Code      int
	MsgID     int      `json:"msg_id"`
	InReplyTo int      `json:"in_reply_to"`
	NodeIDs   []string `json:"node_ids"`
}

type message struct {
	Src, Dest string
	Body      json.RawMessage
	header
}

var (
	lastID = random(1 << 50) // so that a restarted node does not use an id again
	calls  = map[int]chan message{}
)

func newID() int {
	lastID++
	return lastID
}

func encode(value any) []byte {
	return must(json.Marshal(value))
}

func decode[T any](data []byte) (value T) {
	check(json.Unmarshal(data, &value))
	return value
}

func failure(code int) object {
	return object{"type": "error", "code": code}
}

func send(dest string, body object) {
	line := encode(object{"src": self, "dest": dest, "body": body})
	if bug == "interleaved_output" {
		unlocked(func() {
			must(os.Stdout.Write(line))
			must(os.Stdout.WriteString("\n"))
		})
		return
	}
	must(os.Stdout.Write(append(line, '\n')))
}

func (request message) reply(body object) {
	body["in_reply_to"] = request.MsgID
	send(request.Src, body)
}

func (request message) acknowledge() {
	request.reply(object{"type": request.Type + "_ok"})
}

func (reply message) isError(code int) bool {
	return reply.Type == "error" && reply.Code == code
}

// call sends a request once, and returns its reply or the error timedOut.
func call(dest string, body object) (reply message) {
	id, replies := newID(), make(chan message, 1)
	body["msg_id"], calls[id] = id, replies
	defer delete(calls, id)
	send(dest, body)
	unlocked(func() {
		select {
		case reply = <-replies:
		case <-time.After(500 * time.Millisecond):
			reply.Body = encode(failure(timedOut))
			reply.header = decode[header](reply.Body)
		}
	})
	return reply
}

func deliverReply(reply message) {
	if replies, ok := calls[reply.InReplyTo]; ok {
		delete(calls, reply.InReplyTo)
		replies <- reply
	}
}
