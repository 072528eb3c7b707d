// The part of dscheck's versioned-kv without versions: get, conditional put and delete, and atomic ranges.
package main

import (
	"encoding/json"
	"hash/maphash"
	"io"
	"log"
	"maps"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"
)

// A line of dscheck's format. Values stay in JSON, and an absent key has the value null.
type call struct {
	F, Key   string
	Call     int64
	Return   *int64
	Argument struct {
		Value              json.RawMessage
		IfValue            json.RawMessage `json:"if_value"`
		IfAbsent           bool            `json:"if_absent"`
		IfPresent          bool            `json:"if_present"`
		Prefix, Start, End string
		Keys               []string
		Limit              int
	}
	Result struct {
		Value           json.RawMessage
		Succeeded, More bool
		Count           int
		Entries         []struct {
			Key   string
			Value json.RawMessage
		}
	}
}

const absent = "null"

func (c *call) stepKey(value string) (bool, string) {
	if c.F == "get" {
		return string(c.Result.Value) == value, value
	}
	in := &c.Argument
	refused := in.IfAbsent && value != absent || in.IfPresent && value == absent ||
		in.IfValue != nil && string(in.IfValue) != value
	fits := c.Return == nil || c.Result.Succeeded != refused
	if refused || !fits {
		return fits, value
	}
	if c.F == "delete" {
		return true, absent
	}
	return true, string(in.Value)
}

func (c *call) selects(key string) bool {
	in := &c.Argument
	if in.Keys != nil {
		return slices.Contains(in.Keys, key)
	}
	return strings.HasPrefix(key, in.Prefix) && in.Start <= key && (in.End == "" || key < in.End)
}

func (c *call) isSnapshot(store map[string]string) bool {
	for _, entry := range c.Result.Entries {
		if store[entry.Key] != string(entry.Value) {
			return false
		}
	}
	keys := []string{}
	for key := range store {
		if c.selects(key) {
			keys = append(keys, key)
		}
	}
	size := len(keys)
	if c.Argument.Limit > 0 {
		size = min(size, c.Argument.Limit)
	}
	if c.Result.Count != len(keys) || c.Result.More != (size < len(keys)) || len(c.Result.Entries) != size {
		return false
	}
	slices.Sort(keys)
	for index, entry := range c.Result.Entries {
		if entry.Key != keys[index] {
			return false
		}
	}
	return true
}

var seed = maphash.MakeSeed()

var eachKey = porcupine.Model{
	Hash:      func(state interface{}) uint64 { return maphash.String(seed, state.(string)) },
	Partition: partitionBy(func(input interface{}) string { return input.(*call).Key }),
	Init:      func() interface{} { return absent },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		return input.(*call).stepKey(state.(string))
	},
}

var wholeStore = porcupine.Model{
	Hash: func(state interface{}) (sum uint64) {
		for _, value := range state.(map[string]string) {
			sum += maphash.String(seed, value)
		}
		return sum
	},
	Init:  func() interface{} { return map[string]string{} },
	Equal: func(a, b interface{}) bool { return maps.Equal(a.(map[string]string), b.(map[string]string)) },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		c, store := input.(*call), state.(map[string]string)
		if c.F == "range" {
			return c.isSnapshot(store), store
		}
		old, exists := store[c.Key]
		if !exists {
			old = absent
		}
		fits, value := c.stepKey(old)
		if value != old {
			store = maps.Clone(store)
			store[c.Key] = value
			if value == absent {
				delete(store, c.Key)
			}
		}
		return fits, store
	},
}

// Reads a history without its timed-out reads. Its model is partitioned by key unless it has a range.
func versioned(path string) (porcupine.Model, []porcupine.Operation) {
	file, err := os.Open(path)
	if err != nil {
		log.Fatal(err)
	}
	defer file.Close()
	model, history := eachKey, []porcupine.Operation{}
	for decoder := json.NewDecoder(file); ; {
		c := &call{}
		if err := decoder.Decode(c); err == io.EOF {
			return model, history
		} else if err != nil {
			log.Fatal(err)
		}
		if c.F == "range" {
			model = wholeStore
		}
		if c.Return != nil {
			history = append(history, porcupine.Operation{Input: c, Call: c.Call, Return: *c.Return})
		} else if c.F == "put" || c.F == "delete" {
			history = append(history, porcupine.Operation{Input: c, Call: c.Call, Return: math.MaxInt64})
		}
	}
}
