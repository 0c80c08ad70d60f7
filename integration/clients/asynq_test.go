package clients

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/hibiken/asynq"
)

var asynqFramework = framework{name: "asynq", run: runAsynq, streams: []string{"job", "idle"}}

// runAsynq runs a producer, and a server for each stream.
func runAsynq(e endpoint, idleFile string) func(context.Context, func(string)) {
	var redis asynq.RedisConnOpt = asynq.RedisFailoverClientOpt{MasterName: masterName, SentinelAddrs: e.sentinels, DB: e.database}
	if e.proxy != "" {
		redis = asynq.RedisClientOpt{Addr: e.proxy, Username: e.user, Password: e.password, DB: e.database}
	}
	return func(ctx context.Context, say func(string)) {
		finish := asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
			say("done " + string(task.Payload()))
			return nil
		})
		started := position{"job": 0, "idle": 0}
		for queue := range started {
			server := asynq.NewServer(redis, asynq.Config{Queues: map[string]int{queue: 1}, Logger: asynqLogger(say)})
			if err := server.Start(finish); err != nil {
				say(fmt.Sprint("error ", err))
				return
			}
			defer server.Shutdown()
		}
		client := asynq.NewClient(redis)
		defer client.Close()
		for ; ctx.Err() == nil; time.Sleep(pace) {
			for queue := range started {
				if _, err := os.Stat(idleFile); err == nil && queue == "idle" {
					continue
				}
				started[queue]++
				operation := fmt.Sprint(queue, " ", started[queue])
				say("start " + operation)
				if _, err := client.EnqueueContext(ctx, asynq.NewTask("finish", []byte(operation)), asynq.Queue(queue)); err != nil {
					say(fmt.Sprint("error ", operation, " ", err))
				}
			}
		}
	}
}

// asynqLogger prints warnings and errors.
type asynqLogger func(string)

func (asynqLogger) Debug(...any)          {}
func (asynqLogger) Info(...any)           {}
func (say asynqLogger) Warn(args ...any)  { say.Error(args...) }
func (say asynqLogger) Error(args ...any) { say("error " + fmt.Sprint(args...)) }
func (say asynqLogger) Fatal(args ...any) { say.Error(args...) }
