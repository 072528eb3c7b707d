// The objects of benchmarks/verify/general/objects.py, as Porcupine models. Each has a hash function.
package main

import (
	"hash/maphash"
	"math/bits"
	"slices"

	"github.com/anishathalye/porcupine"
)

const none = -1

var dataTypes = map[string]struct {
	model porcupine.Model
	reads []string
}{
	"Cas":           {numberModel(none, stepCas), []string{"read"}},
	"Register":      {numberModel(none, stepCas), []string{"read"}},
	"Bank":          {listModel([]int{100, 100, 100, 100, 100}, stepBank), []string{"read"}},
	"Append":        {newModel("", stepAppend, hashText), []string{"get"}},
	"Queue":         {listModel(nil, stepQueue), nil},
	"Stream":        {pairModel(pair{}, stepStream), []string{"tail"}},
	"Counter":       {numberModel(0, stepCounter), []string{"read"}},
	"Versioned":     {pairModel(pair{}, stepVersioned), []string{"get"}},
	"AtomicLong":    {numberModel(0, stepAtomicLong), []string{"get"}},
	"Snapshot":      {listModel(make([]int, 4), stepSnapshot), []string{"scan"}},
	"FencedLock":    {pairModel(pair{none, 0}, stepFencedLock), nil},
	"Semaphore":     {numberModel(8, stepSemaphore), []string{"available"}},
	"Channel":       {listModel(nil, stepChannel), []string{"size"}},
	"Stack":         {listModel(nil, stepStack), []string{"peek"}},
	"PriorityQueue": {listModel(nil, stepPriorityQueue), nil},
	"Set":           {numberModel(0, stepSet), []string{"contains", "read"}},
	"Pool":          {pool.ToModel(), []string{"size"}},
	"Directory":     {listModel(make([]int, 6), stepDirectory), []string{"lookup"}},
	"Cache":         {listModel(nil, stepCache), nil},
}

type pair [2]int

func hashText(text string) uint64 { return maphash.String(seed, text) }

func hashNumbers(numbers ...int) uint64 {
	hash := uint64(len(numbers))
	for _, number := range numbers {
		hash = (hash ^ uint64(number)) * 0x9e3779b97f4a7c15
		hash ^= hash >> 32
	}
	return hash
}

func newModel[S any](initial S, step func(S, *request) (bool, S), hash func(S) uint64) porcupine.Model {
	return porcupine.Model{
		Init: func() interface{} { return initial },
		Hash: func(state interface{}) uint64 { return hash(state.(S)) },
		Step: func(state, input, _ interface{}) (bool, interface{}) {
			if fits, next := step(state.(S), input.(*request)); fits {
				return true, next
			}
			return false, state
		},
	}
}

func numberModel(initial int, step func(int, *request) (bool, int)) porcupine.Model {
	return newModel(initial, step, func(state int) uint64 { return hashNumbers(state) })
}

func pairModel(initial pair, step func(pair, *request) (bool, pair)) porcupine.Model {
	return newModel(initial, step, func(state pair) uint64 { return hashNumbers(state[:]...) })
}

func listModel(initial []int, step func([]int, *request) (bool, []int)) porcupine.Model {
	model := newModel(initial, step, func(state []int) uint64 { return hashNumbers(state...) })
	model.Equal = func(a, b interface{}) bool { return slices.Equal(a.([]int), b.([]int)) }
	return model
}

// Appends to a copy, since states are shared.
func appended(list []int, items ...int) []int { return append(slices.Clip(list), items...) }

func takeFirst(list []int, r *request) (bool, []int) {
	if len(list) == 0 {
		return r.returned(), list
	}
	return r.returned(list[0]), list[1:]
}

func compareAndSet(value int, r *request) (bool, int) {
	if value == r.argument.numbers[0] {
		return r.returned(1), r.argument.numbers[1]
	}
	return r.returned(0), value
}

func stepCas(value int, r *request) (bool, int) {
	switch {
	case r.function == "write":
		return true, r.argument.numbers[0]
	case r.function == "cas":
		return compareAndSet(value, r)
	case value == none:
		return r.returned(), value
	}
	return r.returned(value), value
}

func stepBank(balances []int, r *request) (bool, []int) {
	if r.function == "read" {
		return r.returned(balances...), balances
	}
	from, to, amount := r.argument.numbers[0], r.argument.numbers[1], r.argument.numbers[2]
	if balances[from] < amount {
		return r.returned(0), balances
	}
	after := slices.Clone(balances)
	after[from] -= amount
	after[to] += amount
	return r.returned(1), after
}

func stepAppend(text string, r *request) (bool, string) {
	switch r.function {
	case "put":
		return true, r.argument.text
	case "append":
		return true, text + r.argument.text
	}
	return r.result.text == text, text
}

func stepQueue(queue []int, r *request) (bool, []int) {
	if r.function == "enqueue" {
		return true, appended(queue, r.argument.numbers[0])
	}
	return takeFirst(queue, r)
}

func stepStream(state pair, r *request) (bool, pair) {
	length, checksum := state[0], state[1]
	if r.function == "tail" {
		return r.returned(length, checksum), state
	}
	return r.returned(length + 1), pair{length + 1, (checksum*31 + r.argument.numbers[0]) % 1000003}
}

func stepCounter(count int, r *request) (bool, int) {
	if r.function == "read" {
		return r.returned(count), count
	}
	return true, count + r.argument.numbers[0]
}

func stepVersioned(state pair, r *request) (bool, pair) {
	value, version := state[0], state[1]
	if r.function == "get" {
		return r.returned(value, version), state
	}
	if r.argument.numbers[1] != version {
		return r.returned(0), state
	}
	return r.returned(1), pair{r.argument.numbers[0], version + 1}
}

func stepAtomicLong(value int, r *request) (bool, int) {
	switch r.function {
	case "set":
		return true, r.argument.numbers[0]
	case "get_and_set":
		return r.returned(value), r.argument.numbers[0]
	case "get_and_add":
		return r.returned(value), value + r.argument.numbers[0]
	case "compare_and_set":
		return compareAndSet(value, r)
	}
	return r.returned(value), value
}

func stepSnapshot(registers []int, r *request) (bool, []int) {
	if r.function == "scan" {
		return r.returned(registers...), registers
	}
	after := slices.Clone(registers)
	for writes := r.argument.numbers; len(writes) > 0; writes = writes[2:] {
		after[writes[0]] = writes[1]
	}
	return true, after
}

func stepFencedLock(state pair, r *request) (bool, pair) {
	holder, token, client := state[0], state[1], r.argument.numbers[0]
	switch {
	case r.function == "try_lock" && holder == none:
		return r.returned(token + 1), pair{client, token + 1}
	case r.function == "unlock" && holder == client:
		return r.returned(1), pair{none, token}
	}
	return r.returned(0), state
}

func stepSemaphore(permits int, r *request) (bool, int) {
	switch {
	case r.function == "available":
		return r.returned(permits), permits
	case r.function == "acquire" && permits >= r.argument.numbers[0]:
		return r.returned(1), permits - r.argument.numbers[0]
	case r.function == "release" && permits+r.argument.numbers[0] <= 8:
		return r.returned(1), permits + r.argument.numbers[0]
	}
	return r.returned(0), permits
}

func stepChannel(queue []int, r *request) (bool, []int) {
	switch {
	case r.function == "size":
		return r.returned(len(queue)), queue
	case r.function == "poll":
		return takeFirst(queue, r)
	case len(queue) == 4:
		return r.returned(0), queue
	}
	return r.returned(1), appended(queue, r.argument.numbers[0])
}

func stepStack(stack []int, r *request) (bool, []int) {
	top := len(stack) - 1
	switch {
	case r.function == "push":
		return true, appended(stack, r.argument.numbers[0])
	case len(stack) == 0:
		return r.returned(), stack
	case r.function == "peek":
		return r.returned(stack[top]), stack
	}
	return r.returned(stack[top]), stack[:top]
}

func stepPriorityQueue(sorted []int, r *request) (bool, []int) {
	if r.function == "poll" {
		return takeFirst(sorted, r)
	}
	index, _ := slices.BinarySearch(sorted, r.argument.numbers[0])
	return true, slices.Insert(slices.Clip(sorted), index, r.argument.numbers[0])
}

// A set of small numbers has a bit for each.
func stepSet(set int, r *request) (bool, int) {
	if r.function == "read" {
		for _, element := range r.result.numbers {
			if set>>element&1 == 0 {
				return false, set
			}
		}
		return len(r.result.numbers) == bits.OnesCount(uint(set)), set
	}
	mask := 1 << r.argument.numbers[0]
	switch r.function {
	case "add":
		return r.returned(bit(set&mask == 0)), set | mask
	case "remove":
		return r.returned(bit(set&mask != 0)), set &^ mask
	}
	return r.returned(bit(set&mask != 0)), set
}

var pool = porcupine.NondeterministicModel{
	Init: func() []interface{} { return []interface{}{0} },
	Hash: func(state interface{}) uint64 { return hashNumbers(state.(int)) },
	Step: func(state, input, _ interface{}) (next []interface{}) {
		set, r := state.(int), input.(*request)
		switch {
		case r.function == "add":
			if fits, after := stepSet(set, r); fits {
				next = append(next, after)
			}
		case r.function == "size":
			if r.returned(bits.OnesCount(uint(set))) {
				next = append(next, set)
			}
		case set == 0:
			if r.returned() {
				next = append(next, set)
			}
		default:
			for element := range bits.Len(uint(set)) {
				if set>>element&1 == 1 && r.returned(element) {
					next = append(next, set&^(1<<element))
				}
			}
		}
		return next
	},
}

func stepDirectory(inodes []int, r *request) (bool, []int) {
	name := r.argument.numbers[0]
	if r.function == "lookup" {
		return r.returned(inodes[name]), inodes
	}
	succeeds := (inodes[name] == 0) == (r.function == "create")
	if fits := r.returned(bit(succeeds)); !fits || !succeeds {
		return fits, inodes
	}
	after := slices.Clone(inodes)
	switch r.function {
	case "create":
		after[name] = r.argument.numbers[1]
	case "rename":
		after[name], after[r.argument.numbers[1]] = 0, inodes[name]
	case "unlink":
		after[name] = 0
	}
	return true, after
}

// Keys and values alternate in the state, and the most recently used come last.
func stepCache(entries []int, r *request) (bool, []int) {
	key, at := r.argument.numbers[0], 0
	for at < len(entries) && entries[at] != key {
		at += 2
	}
	isCached := at < len(entries)
	switch {
	case r.function == "store" && isCached:
		return true, slices.Concat(entries[:at], entries[at+2:], r.argument.numbers)
	case r.function == "store":
		return true, slices.Concat(entries[max(0, len(entries)-4):], r.argument.numbers)
	case !isCached:
		return r.returned(), entries
	case !r.returned(entries[at+1]):
		return false, entries
	}
	return true, slices.Concat(entries[:at], entries[at+2:], entries[at:at+2])
}
