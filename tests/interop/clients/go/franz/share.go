// A member of a share group, with default settings. Each line of the input is a question, as for ShareWorker.java.
package main

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type question struct {
	Ask       string
	TimeoutMs int `json:"timeout_ms"`
	Outcomes  []kgo.AckStatus
}

func share(brokers, group, topic string) {
	var failures atomic.Int64
	count := func(_ *kgo.Client, results kgo.ShareAckResults) {
		if !results.Ok() {
			failures.Add(1)
		}
	}
	client := must(kgo.NewClient(
		kgo.SeedBrokers(strings.Split(brokers, ",")...), kgo.ShareGroup(group), kgo.ConsumeTopics(topic),
		kgo.ShareAckCallback(count),
	))
	defer client.Close()

	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var polled []*kgo.Record
	for {
		var asked question
		if input.Decode(&asked) != nil {
			return
		}
		if asked.Ask == "poll" {
			ctx, cancel := context.WithTimeout(context.Background(), time.Duration(asked.TimeoutMs)*time.Millisecond)
			polled = client.PollFetches(ctx).Records()
			cancel()
			records := [][]any{}
			for _, record := range polled {
				records = append(records, []any{record.Offset, string(record.Value), record.DeliveryCount()})
			}
			check(output.Encode(map[string]any{"records": records}))
			continue
		}
		before := failures.Load()
		for index, outcome := range asked.Outcomes {
			polled[index].Ack(outcome)
		}
		check(client.FlushAcks(context.Background()))
		check(output.Encode(map[string]any{"answered": failures.Load() == before}))
	}
}
