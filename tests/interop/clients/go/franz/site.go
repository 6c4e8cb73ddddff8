// The consumers of tests/support/ordinary_site, with default settings. Each line of the input starts a consumer.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type siteMember struct {
	Story string
	WorkS float64 `json:"work_s"`
}

func site(brokers, journalPath string) {
	journal := must(os.OpenFile(journalPath, os.O_WRONLY|os.O_APPEND, 0))
	input := json.NewDecoder(os.Stdin)
	for member := (siteMember{}); input.Decode(&member) == nil; {
		go member.consume(brokers, journal)
	}
}

func (member siteMember) consume(brokers string, journal *os.File) {
	client := must(kgo.NewClient(
		kgo.SeedBrokers(strings.Split(brokers, ",")...), kgo.ClientID(member.Story),
		kgo.ConsumerGroup(member.Story), kgo.ConsumeTopics(member.Story),
	))
	for {
		client.PollRecords(context.Background(), 500).EachRecord(func(record *kgo.Record) {
			time.Sleep(time.Duration(member.WorkS * float64(time.Second)))
			number, _, _ := strings.Cut(string(record.Value), " ")
			fmt.Fprintf(journal, "%.3f %s processed %s\n", float64(time.Now().UnixMilli())/1000, member.Story, number)
		})
	}
}
