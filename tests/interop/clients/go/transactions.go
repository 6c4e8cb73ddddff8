package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/IBM/sarama"
)

// call is one line of tests/support/clients/transactional.py.
type call struct {
	Do, Bootstrap, ID, Topic, Value, Group, Isolation, Until string
	Handle                                                   int
	Partition                                                int32
	Offset                                                   int64
	TimeoutMs                                                int `json:"timeout_ms"`
}

type result struct {
	Error  string   `json:"error,omitempty"`
	Values []string `json:"values"`
}

var producers = map[int]sarama.SyncProducer{}

func newConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.V3_5_0_0
	return config
}

func newProducer(c call) (sarama.SyncProducer, error) {
	config := newConfig()
	config.Net.MaxOpenRequests = 1
	config.Metadata.Retry.Backoff = 10 * time.Millisecond
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Transaction.ID = c.ID
	config.Producer.Transaction.Timeout = time.Duration(c.TimeoutMs) * time.Millisecond
	config.Producer.Transaction.Retry.Backoff = 20 * time.Millisecond
	config.Producer.Transaction.Retry.Max = 1 // at the start it would also repeat a request that is not authorized
	for { // Sarama leaves it to the application to wait for the abort of a predecessor's transaction.
		producer, err := sarama.NewSyncProducer([]string{c.Bootstrap}, config)
		if !errors.Is(err, sarama.ErrConcurrentTransactions) {
			config.Producer.Transaction.Retry.Max = 500
			return producer, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func read(c call, values *[]string) error {
	config := newConfig()
	config.Consumer.MaxWaitTime = 10 * time.Millisecond
	if c.Isolation == "read_committed" {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	consumer, err := sarama.NewConsumer([]string{c.Bootstrap}, config)
	if err != nil {
		return err
	}
	defer consumer.Close()
	partition, err := consumer.ConsumePartition(c.Topic, c.Partition, 0)
	if err != nil {
		return err
	}
	defer partition.Close()
	for timeout := time.After(30 * time.Second); ; {
		select {
		case message := <-partition.Messages():
			if string(message.Value) == c.Until {
				return nil
			}
			*values = append(*values, string(message.Value))
		case <-timeout:
			return errors.New("the last record did not arrive")
		}
	}
}

func run(c call, values *[]string) (err error) {
	producer := producers[c.Handle]
	switch c.Do {
	case "init":
		if producer, err = newProducer(c); err == nil {
			producers[c.Handle] = producer
		}
	case "begin":
		err = producer.BeginTxn()
	case "send":
		message := sarama.ProducerMessage{Topic: c.Topic, Partition: c.Partition, Value: sarama.StringEncoder(c.Value)}
		_, _, err = producer.SendMessage(&message)
	case "send_offset":
		offsets := map[string][]*sarama.PartitionOffsetMetadata{c.Topic: {{Partition: c.Partition, Offset: c.Offset}}}
		err = producer.AddOffsetsToTxn(offsets, c.Group)
	case "commit":
		err = producer.CommitTxn()
	case "abort":
		err = producer.AbortTxn()
	case "close":
		if producer != nil {
			go producer.Close()
		}
	case "read":
		err = read(c, values)
	default:
		err = fmt.Errorf("unknown call %q", c.Do)
	}
	return err
}

func transactions() {
	calls, results := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for calls.More() {
		var c call
		check(calls.Decode(&c))
		r := result{Values: []string{}}
		var code sarama.KError
		if err := run(c, &r.Values); errors.As(err, &code) {
			r.Error = fmt.Sprintf("code %d: %v", int16(code), err)
		} else if err != nil {
			r.Error = err.Error()
		}
		check(results.Encode(r))
	}
}
