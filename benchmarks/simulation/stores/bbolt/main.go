// The server of ../server.c, on bbolt. The setting is `sync` or `nosync`.
package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"log"
	"net"
	"os"
	"sync"

	bolt "go.etcd.io/bbolt"
)

var (
	db     *bolt.DB
	bucket = []byte("registers")
	// bbolt shows a commit to readers before its sync has ended, so reads wait for writes.
	mutex sync.Mutex
)

func toBytes(number int64) []byte {
	return binary.LittleEndian.AppendUint64(nil, uint64(number))
}

func encode(value int64) []byte {
	return append(toBytes(value), bytes.Repeat([]byte{byte('a' + value%26)}, int(value*997%6000))...)
}

// get returns 0 for a missing key, and -1 for a damaged record.
func get(key int64) (value int64, err error) {
	err = db.View(func(tx *bolt.Tx) error {
		if registers := tx.Bucket(bucket); registers != nil {
			if record := registers.Get(toBytes(key)); record != nil {
				value = int64(binary.LittleEndian.Uint64(record))
				if value <= 0 || !bytes.Equal(record, encode(value)) {
					value = -1
				}
			}
		}
		return nil
	})
	return value, err
}

func put(key, value int64) error {
	return db.Update(func(tx *bolt.Tx) error {
		registers, err := tx.CreateBucketIfNotExists(bucket)
		if err != nil {
			return err
		}
		return registers.Put(toBytes(key), encode(value))
	})
}

func execute(line []byte) (any, error) {
	var name string
	var key, first, second int64 // null leaves a 0
	if err := json.Unmarshal(line, &[]any{&name, &key, &first, &second}); err != nil {
		log.Fatal(err)
	}
	switch name {
	case "write":
		return true, put(key, first)
	case "cas":
		if value, err := get(key); err != nil || value != first {
			return false, err
		}
		return true, put(key, second)
	case "read":
		value, err := get(key)
		if value == 0 {
			return nil, err
		}
		return value, err
	}
	return true, nil
}

func serve(connection net.Conn) {
	defer connection.Close()
	for lines := bufio.NewScanner(connection); lines.Scan(); {
		mutex.Lock()
		result, err := execute(lines.Bytes())
		reply := map[string]any{"ok": result}
		if err != nil {
			log.Print(err)
			if os.Args[4] == "stop" {
				os.Exit(1)
			}
			reply = map[string]any{"error": true}
		}
		mutex.Unlock()
		_ = json.NewEncoder(connection).Encode(reply)
	}
}

func main() {
	var err error
	if db, err = bolt.Open(os.Args[2]+"/db", 0o644, &bolt.Options{NoSync: os.Args[3] == "nosync"}); err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp4", os.Args[1])
	for err == nil {
		var connection net.Conn
		if connection, err = listener.Accept(); err == nil {
			go serve(connection)
		}
	}
	log.Fatal(err)
}
