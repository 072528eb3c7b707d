// Queues and writes reports. Usage: asynq_lease worker|once|retry
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
)

func serve(broker asynq.RedisClientOpt, retries int) error {
	client := asynq.NewClient(broker)
	http.HandleFunc("POST /{order}", func(w http.ResponseWriter, r *http.Request) {
		task := asynq.NewTask("report", []byte(r.PathValue("order")))
		if _, err := client.Enqueue(task, asynq.MaxRetry(retries)); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	return http.ListenAndServe(os.Getenv("LISTEN"), nil)
}

func work(broker asynq.RedisClientOpt) error {
	store := redis.NewClient(&redis.Options{Addr: broker.Addr})
	server := asynq.NewServer(broker, asynq.Config{
		Concurrency:    10,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 10 * time.Second },
	})
	// The handler retries by itself, so it fails only if Asynq cancels it.
	return server.Run(asynq.HandlerFunc(func(ctx context.Context, task *asynq.Task) error {
		for ctx.Err() == nil {
			if store.SAdd(ctx, "done", task.Payload()).Err() == nil {
				return nil
			}
			time.Sleep(time.Second)
		}
		return ctx.Err()
	}))
}

func main() {
	broker := asynq.RedisClientOpt{Addr: os.Getenv("STORE")}
	var err error
	switch os.Args[1] {
	case "worker":
		err = work(broker)
	case "once":
		err = serve(broker, 0)
	case "retry":
		err = serve(broker, 1000)
	}
	if err != nil {
		log.Fatal(err)
	}
}
