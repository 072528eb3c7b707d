package main

import "fmt"

type operation struct {
	Type                      string
	Key, Value, From, To, Msg any
	Delta                     int
	Keys                      []string
	Offsets                   map[string]int
	Txn                       [][3]any
}

// state is the sequential state machine of lin-kv, the counters, kafka and the transactions.
type state struct {
	Counter   int
	Registers object
	Lists     map[string][]any
	Committed map[string]int
}

func newState() state {
	return state{Registers: object{}, Lists: map[string][]any{}, Committed: map[string]int{}}
}

// apply returns the body of the reply.
func (s *state) apply(op operation) object {
	key, reply := fmt.Sprint(op.Key), object{"type": op.Type + "_ok"}
	value, exists := s.Registers[key]
	switch op.Type {
	case "add":
		s.Counter += op.Delta
	case "read":
		if op.Key == nil {
			value = s.Counter
		} else if !exists {
			return failure(keyMissing)
		}
		reply["value"] = value
	case "write":
		s.Registers[key] = op.Value
	case "cas":
		if !exists {
			return failure(keyMissing)
		}
		if value != op.From {
			return failure(preconditionFailed)
		}
		s.Registers[key] = op.To
	case "txn":
		reply["txn"] = s.transact(op.Txn)
	case "send":
		reply["offset"] = len(s.Lists[key])
		s.Lists[key] = append(s.Lists[key], op.Msg)
	case "poll":
		reply["msgs"] = s.poll(op.Offsets)
	case "commit_offsets":
		for key, offset := range op.Offsets {
			if offset >= s.Committed[key] {
				s.Committed[key] = offset
			}
		}
	case "list_committed_offsets":
		offsets := object{}
		for _, key := range op.Keys {
			if offset, ok := s.Committed[key]; ok {
				offsets[key] = offset
			}
		}
		reply["offsets"] = offsets
	}
	return reply
}

func (s *state) poll(offsets map[string]int) map[string][][2]any {
	records := map[string][][2]any{}
	for key, first := range offsets {
		for offset := first; offset < len(s.Lists[key]); offset++ {
			records[key] = append(records[key], [2]any{offset, s.Lists[key][offset]})
		}
	}
	return records
}

func (s *state) transact(steps [][3]any) [][3]any {
	results := [][3]any{}
	for _, step := range steps {
		function, key, value := step[0], fmt.Sprint(step[1]), step[2]
		switch {
		case function == "w":
			s.Registers[key] = value
		case function == "append":
			s.Lists[key] = append(s.Lists[key], value)
		case s.Lists[key] != nil:
			value = s.Lists[key]
		default:
			value = s.Registers[key]
		}
		results = append(results, [3]any{function, step[1], value})
	}
	return results
}
