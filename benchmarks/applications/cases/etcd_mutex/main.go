// Numbers invoices in the background, under a lock. Usage: etcd_mutex plain|fenced
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func invoice(store *etcd.Client, order string) error {
	ctx := context.Background()
	session, err := concurrency.NewSession(store)
	if err != nil {
		return err
	}
	defer session.Close() // also releases the lock
	lock := concurrency.NewMutex(session, "lock")
	if err := lock.Lock(ctx); err != nil {
		return err
	}
	issued, err := store.Get(ctx, "invoice/", etcd.WithPrefix(), etcd.WithCountOnly())
	if err != nil {
		return err
	}
	key := "invoice/" + order
	write := store.Txn(ctx)
	if os.Args[1] == "fenced" {
		write = write.If(lock.IsOwner())
	}
	// A repeated attempt keeps the number that the order already has.
	isNew := []etcd.Cmp{etcd.Compare(etcd.CreateRevision(key), "=", 0)}
	put := []etcd.Op{etcd.OpPut(key, strconv.FormatInt(issued.Count+1, 10))}
	reply, err := write.Then(etcd.OpTxn(isNew, put, nil)).Commit()
	if err == nil && !reply.Succeeded {
		return errors.New("the lock was lost")
	}
	return err
}

func main() {
	store, err := etcd.New(etcd.Config{Endpoints: []string{os.Getenv("STORE")}})
	if err != nil {
		log.Fatal(err)
	}
	var turn sync.Mutex
	var backlog atomic.Int64
	http.HandleFunc("POST /{order}", func(_ http.ResponseWriter, r *http.Request) {
		order := r.PathValue("order")
		backlog.Add(1)
		go func() {
			defer backlog.Add(-1)
			turn.Lock()
			defer turn.Unlock()
			for err := invoice(store, order); err != nil; err = invoice(store, order) {
				log.Print(err)
				time.Sleep(time.Second)
			}
		}()
	})
	http.HandleFunc("GET /backlog", func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(backlog.Load())
	})
	http.HandleFunc("GET /numbers", func(w http.ResponseWriter, r *http.Request) {
		reply, err := store.Get(r.Context(), "invoice/", etcd.WithPrefix())
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		numbers := []string{}
		for _, pair := range reply.Kvs {
			numbers = append(numbers, string(pair.Value))
		}
		json.NewEncoder(w).Encode(numbers)
	})
	log.Fatal(http.ListenAndServe(os.Getenv("LISTEN"), nil))
}
