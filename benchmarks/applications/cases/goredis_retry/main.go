// Charges each order with one increment. Usage: goredis_retry default|once
package main

import (
	"context"
	"log"
	"net/http"
	"os"

	"github.com/redis/go-redis/v9"
)

func main() {
	options := &redis.Options{Addr: os.Getenv("STORE")}
	if os.Args[1] == "once" {
		options.MaxRetries = -1
	}
	store := redis.NewClient(options)
	http.HandleFunc("POST /{order}", func(w http.ResponseWriter, r *http.Request) {
		if err := store.HIncrBy(context.Background(), "charges", r.PathValue("order"), 1).Err(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	log.Fatal(http.ListenAndServe(os.Getenv("LISTEN"), nil))
}
