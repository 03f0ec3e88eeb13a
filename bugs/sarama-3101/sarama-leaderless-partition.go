// While one partition has no leader, a rebalance stops a whole sarama consumer group, including its healthy partitions.
// ConsumerGroup.Consume returns the error of RefreshMetadata before it joins. See Sarama #3101.
// The control is a rebalance while both partitions have a leader.
//
// Seen with Sarama 1.60.0 and 1.62.0 on Kafka 4.4.0.
// Usage: go run . HOST:PORT. Needs two brokers. Stop the one that it names. Exits with 1 if the bug shows.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

const healthy, leaderless = 0, 1

var (
	name      = fmt.Sprint("t", time.Now().UnixNano())
	received  atomic.Int64
	lastError atomic.Pointer[error]
)

type handler struct{}

func (handler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case message, open := <-claim.Messages():
			if !open {
				return nil
			}
			received.Add(1)
			session.MarkMessage(message, "")
		case <-session.Context().Done():
			return nil
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func connect() sarama.Client {
	config := sarama.NewConfig()
	config.Version = sarama.V2_3_0_0
	config.Producer.Return.Successes, config.Producer.Partitioner = true, sarama.NewManualPartitioner
	return must(sarama.NewClient(os.Args[1:], config))
}

// join starts a member that calls Consume again after every error.
func join() sarama.ConsumerGroup {
	group := must(sarama.NewConsumerGroupFromClient(name, connect()))
	go func() {
		for {
			err := group.Consume(context.Background(), []string{name}, handler{})
			if errors.Is(err, sarama.ErrClosedConsumerGroup) {
				return
			} else if err != nil {
				lastError.Store(&err)
				time.Sleep(100 * time.Millisecond)
			}
		}
	}()
	return group
}

// measure writes to the healthy partition after the group has had time to settle, and returns how many records arrived.
func measure(producer sarama.SyncProducer, phase string) int64 {
	time.Sleep(10 * time.Second)
	received.Store(0)
	lastError.Store(nil)
	for range 10 {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: name, Partition: healthy})
		must(0, err)
	}
	time.Sleep(10 * time.Second)
	fmt.Printf("%s: received %d of 10 records of the healthy partition\n", phase, received.Load())
	if err := lastError.Load(); err != nil {
		fmt.Println("  Consume returned:", *err)
	}
	return received.Load()
}

// createTopic puts the healthy partition on the group's coordinator, and returns the broker of the other.
func createTopic(client sarama.Client) int32 {
	survivor := must(client.Coordinator(name)).ID()
	for _, other := range client.Brokers() {
		if other.ID() != survivor {
			replicas := map[int32][]int32{healthy: {survivor}, leaderless: {other.ID()}}
			detail := &sarama.TopicDetail{NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: replicas}
			must(0, must(sarama.NewClusterAdminFromClient(client)).CreateTopic(name, detail, false))
			time.Sleep(2 * time.Second)
			return other.ID()
		}
	}
	panic("the cluster has only one broker")
}

func main() {
	client := connect()
	victim := createTopic(client)
	producer := must(sarama.NewSyncProducerFromClient(connect()))
	members := []sarama.ConsumerGroup{join(), join(), join(), join()}
	time.Sleep(8 * time.Second)
	members[0].Close()
	if measure(producer, "all leaders, after a rebalance") == 0 {
		panic("the control failed")
	}

	fmt.Println("Now stop broker", victim)
	for len(must(client.WritablePartitions(name))) > 1 {
		time.Sleep(time.Second)
		client.RefreshMetadata(name)
	}
	measure(producer, "one leader missing")
	members[1].Close()
	if measure(producer, "one leader missing, after a rebalance") == 0 {
		os.Exit(1)
	}
}
