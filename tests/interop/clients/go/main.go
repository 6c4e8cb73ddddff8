// Sarama for tests: `sarama BROKER produce TOPIC CODEC` writes the JSON records of its input with an idempotent
// producer, and `sarama BROKER consume TOPIC COUNT` reads through a group, commits, and prints the records.
// `sarama transactions` takes the calls of transactions.go.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/IBM/sarama"
)

type record struct {
	Key       string `json:"key"`
	Value     string `json:"value"`
	Timestamp int64  `json:"timestamp"`
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func produce(brokers []string, config *sarama.Config, topic, codec string) {
	var records []record
	check(json.NewDecoder(os.Stdin).Decode(&records))
	check(config.Producer.Compression.UnmarshalText([]byte(codec)))
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Flush.Frequency = 50 * time.Millisecond
	config.Net.MaxOpenRequests = 1
	producer, err := sarama.NewSyncProducer(brokers, config)
	check(err)
	var messages []*sarama.ProducerMessage
	for _, each := range records {
		messages = append(messages, &sarama.ProducerMessage{
			Topic:     topic,
			Key:       sarama.StringEncoder(each.Key),
			Value:     sarama.StringEncoder(each.Value),
			Timestamp: time.UnixMilli(each.Timestamp),
		})
	}
	check(producer.SendMessages(messages))
	check(producer.Close())
}

type member struct {
	wanted  int
	records []record
}

func (*member) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (m *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		m.records = append(m.records, record{string(message.Key), string(message.Value), message.Timestamp.UnixMilli()})
		session.MarkMessage(message, "")
		if len(m.records) == m.wanted {
			break
		}
	}
	session.Commit()
	return nil
}

func consume(brokers []string, config *sarama.Config, topic, count string) {
	wanted, err := strconv.Atoi(count)
	check(err)
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	config.Metadata.Retry.Max = 60 // the first group waits for __consumer_offsets
	config.Consumer.Group.Rebalance.Retry.Max = 60
	group, err := sarama.NewConsumerGroup(brokers, "group-of-"+topic, config)
	check(err)
	reader := &member{wanted: wanted}
	check(group.Consume(context.Background(), []string{topic}, reader))
	check(group.Close())
	check(json.NewEncoder(os.Stdout).Encode(reader.records))
}

func main() {
	if os.Args[1] == "transactions" {
		transactions()
		return
	}
	config := newConfig()
	verbs := map[string]func([]string, *sarama.Config, string, string){"produce": produce, "consume": consume}
	verbs[os.Args[2]]([]string{os.Args[1]}, config, os.Args[3], os.Args[4])
}
