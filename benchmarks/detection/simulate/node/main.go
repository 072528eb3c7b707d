// Node programs that are correct, unless -bug names one of the bugs in ../bugs.py.
//
// Each message is handled in a goroutine that holds one global mutex, except while it waits.
package main

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"log"
	"math/big"
	"os"
	"sync"
	"time"
)

type handler func(message)

var programs = map[string]func() handler{
	"echo":       func() handler { return echo },
	"clock-ids":  startClockIDs,
	"block-ids":  startBlockIDs,
	"set":        startSet,
	"counter":    startCounter,
	"raft":       func() handler { return startRaft(false) },
	"raft-lease": func() handler { return startRaft(true) },
	"seq-kv":     func() handler { return sharedStore{service: "seq-kv"}.handle },
	"lin-kv":     func() handler { return sharedStore{service: "lin-kv"}.handle },
	"lock":       func() handler { return sharedStore{service: "lin-kv"}.handleWithLock },
}

var (
	bug   string
	mutex sync.Mutex
	self  string
	peers []string
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func random(limit int) int {
	return int(must(rand.Int(rand.Reader, big.NewInt(int64(limit)))).Int64())
}

func locked(action func()) {
	mutex.Lock()
	defer mutex.Unlock()
	action()
}

func unlocked(action func()) {
	mutex.Unlock()
	defer mutex.Lock()
	action()
}

func every(interval time.Duration, action func()) {
	for {
		time.Sleep(interval)
		locked(action)
	}
}

func echo(request message) {
	request.reply(object{"type": "echo_ok", "echo": decode[object](request.Body)["echo"]})
}

func main() {
	flag.StringVar(&bug, "bug", "", "the bug to switch on")
	flag.Parse()
	start := programs[flag.Arg(0)]
	if start == nil {
		log.Fatal("usage: node [-bug BUG] PROGRAM")
	}
	var handle handler
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var received message
		check(input.Decode(&received))
		received.header = decode[header](received.Body)
		go locked(func() {
			switch {
			case received.Type == "init":
				self = received.Dest
				for _, name := range received.NodeIDs {
					if name != self {
						peers = append(peers, name)
					}
				}
				handle = start()
				received.acknowledge()
			case received.Type == "topology":
				received.acknowledge()
			case received.InReplyTo != 0:
				deliverReply(received)
			case handle != nil:
				handle(received)
			}
		})
	}
}
