package main

import (
	"fmt"
	"os"
	"time"
)

const blockSize = 10

// startClockIDs makes ids from the node, the millisecond and a sequence number. It does not survive a restart.
func startClockIDs() handler {
	var last, sequence int64
	return func(request message) {
		now := time.Now().UnixMilli()
		if now > last || (now < last && bug == "ids_from_clock") {
			last, sequence = now, 0
		}
		sequence++
		request.reply(object{"type": "generate_ok", "id": fmt.Sprintf("%s-%d-%d", self, last, sequence)})
	}
}

// startBlockIDs reserves a block of ids on disk before it uses them.
func startBlockIDs() handler {
	reserved := 0
	if data, _ := os.ReadFile("reserved"); len(data) > 0 {
		reserved = decode[int](data)
	}
	last := reserved
	return func(request message) {
		if last == reserved {
			reserved += blockSize
			replaceFile("reserved", encode(reserved))
		}
		last++
		request.reply(object{"type": "generate_ok", "id": fmt.Sprintf("%s-%d", self, last)})
	}
}
