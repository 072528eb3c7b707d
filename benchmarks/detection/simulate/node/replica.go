package main

import (
	"fmt"
	"time"
)

// A cell is written only by its owner, which sends it to each peer until that acknowledges it.
type cell struct {
	Key, Owner     string
	Version, Value int
}

// A replica is an eventually consistent map of cells.
type replica struct {
	journal journal[cell]
	cells   map[string]cell
	outbox  map[string]map[string]cell
}

func startReplica() *replica {
	r := &replica{cells: map[string]cell{}, outbox: map[string]map[string]cell{}}
	for _, peer := range peers {
		r.outbox[peer] = map[string]cell{}
	}
	r.journal = openJournal(func(saved cell) {
		r.cells[saved.Key] = saved
		if saved.Owner == self && bug != "outbox_not_restored" {
			r.enqueue(saved)
		}
	})
	go every(200*time.Millisecond, r.flush)
	return r
}

func (r *replica) enqueue(changed cell) {
	for _, pending := range r.outbox {
		pending[changed.Key] = changed
	}
}

func (r *replica) flush() {
	for peer, pending := range r.outbox {
		if len(pending) > 0 {
			send(peer, object{"type": "merge", "cells": pending})
		}
		if bug == "no_retry" {
			r.outbox[peer] = map[string]cell{}
		}
	}
}

func (r *replica) write(request message, key string, value int) {
	changed := cell{key, self, r.cells[key].Version + 1, value}
	if bug == "ack_before_write" {
		request.acknowledge()
	} else {
		defer request.acknowledge()
	}
	if bug == "lost_update" {
		unlocked(func() { r.journal.append(changed) })
	} else {
		r.journal.append(changed)
	}
	r.cells[key] = changed
	r.enqueue(changed)
}

func (r *replica) isNewer(received cell) bool {
	if bug == "merge_by_maximum" {
		return received.Value > r.cells[received.Key].Value
	}
	return received.Version > r.cells[received.Key].Version || bug == "no_version_check"
}

func (r *replica) handlePeer(received message) {
	cells := decode[struct{ Cells map[string]cell }](received.Body).Cells
	switch received.Type {
	case "merge":
		for key, changed := range cells {
			if r.isNewer(changed) {
				r.journal.append(changed)
				r.cells[key] = changed
			}
		}
		send(received.Src, object{"type": "merged", "cells": cells})
	case "merged":
		for key, pending := range r.outbox[received.Src] {
			if cells[key] == pending || bug == "ack_clears_outbox" {
				delete(r.outbox[received.Src], key)
			}
		}
	}
}

// startSet serves broadcast and g-set, with a cell for each element.
func startSet() handler {
	r := startReplica()
	return func(request message) {
		body := decode[struct{ Message, Element int }](request.Body)
		switch request.Type {
		case "broadcast":
			r.write(request, fmt.Sprint(body.Message), body.Message)
		case "add":
			r.write(request, fmt.Sprint(body.Element), body.Element)
		case "read":
			elements := []int{}
			for _, element := range r.cells {
				elements = append(elements, element.Value)
			}
			request.reply(object{"type": "read_ok", "messages": elements, "value": elements})
		default:
			r.handlePeer(request)
		}
	}
}

// startCounter serves both counters, with a cell for each node's sum.
func startCounter() handler {
	r := startReplica()
	return func(request message) {
		switch request.Type {
		case "add":
			r.write(request, self, r.cells[self].Value+decode[struct{ Delta int }](request.Body).Delta)
		case "read":
			total := 0
			for _, sum := range r.cells {
				total += sum.Value
			}
			request.reply(object{"type": "read_ok", "value": total})
		default:
			r.handlePeer(request)
		}
	}
}
