// Once a send of a transactional sarama producer has used up its retries, every later transaction fails with
// OUT_OF_ORDER_SEQUENCE_NUMBER, although the application aborts as the library asks it to.
//
// The failed batch leaves a gap in the sequence numbers, and the abort does not bump the epoch that would close it.
// A bump needs a Config.Version of 2.5 or later. With an older one, the library should call the error fatal, and not abortable.
// The only fault: the connection breaks in place of each Produce request of one transaction.
// The control aborts a transaction without a fault.
//
// Seen with Sarama 1.49.0 and 1.62.0 on Kafka 4.4.0. The default version is 2.1 in the first, and 2.8 in the second.
// Usage: go run . HOST:PORT. Needs any Kafka broker. Exits with 1 if the bug shows.
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

const produceKey, tries = 0, 5

var isBroken atomic.Bool

type conn struct{ net.Conn }

func (c conn) Write(request []byte) (int, error) {
	if binary.BigEndian.Uint16(request[4:]) == produceKey && isBroken.Load() {
		c.Close()
		return 0, errors.New("connection reset")
	}
	return c.Conn.Write(request)
}

type dialer struct{}

func (dialer) Dial(network, addr string) (net.Conn, error) {
	c, err := net.Dial(network, addr)
	if err != nil {
		return nil, err
	}
	return conn{c}, nil
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// transact sends one record in a transaction, and returns the result of the send. It aborts if that fails.
func transact(producer sarama.SyncProducer, topic string, commits bool) error {
	must(0, producer.BeginTxn())
	_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder("x")})
	if err == nil && commits {
		must(0, producer.CommitTxn())
	} else {
		must(0, producer.AbortTxn())
	}
	return err
}

// recovers returns whether a new producer commits again after an aborted transaction.
func recovers(title, topic string, hasFault bool) bool {
	c := sarama.NewConfig()
	c.Version = sarama.V2_3_0_0
	c.Producer.Idempotent, c.Producer.RequiredAcks, c.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	c.Producer.Return.Successes, c.Producer.Transaction.ID = true, fmt.Sprint(topic, hasFault)
	c.Net.Proxy.Enable, c.Net.Proxy.Dialer = true, dialer{}
	producer := must(sarama.NewSyncProducer(os.Args[1:2], c))
	must(0, transact(producer, topic, true))
	isBroken.Store(hasFault)
	fmt.Printf("%s: the send of the aborted transaction returned %v\n", title, transact(producer, topic, false))
	isBroken.Store(false)
	for i := 0; i < tries; i++ {
		err := transact(producer, topic, true)
		fmt.Printf("  the next send returned %v\n", err)
		if err == nil {
			return true
		}
	}
	return false
}

func main() {
	topic := fmt.Sprint("sequence-gap-", time.Now().UnixNano())
	admin := must(sarama.NewClusterAdmin(os.Args[1:2], sarama.NewConfig()))
	must(0, admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false))
	time.Sleep(2 * time.Second)
	if !recovers("Control", topic, false) {
		os.Exit(2)
	}
	if !recovers("Broken connections", topic, true) {
		os.Exit(1)
	}
}
