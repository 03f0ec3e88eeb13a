// An idempotent sarama producer that is closing fails a batch with ErrShuttingDown instead of retrying it, although
// Close is documented to wait until buffered messages are flushed.
//
// Since Sarama #3645, retryBatch selects between handing the batch to the broker and a channel that the shutdown closes
// at its start. If both are ready, Go picks one at random, so each case runs several times.
// The only fault: the connection breaks in place of the first Produce request.
// One control has no fault. The other waits for the result of the send before it closes the producer.
// Sarama #419 had the same symptom, and was fixed in 2015.
//
// Seen with Sarama 1.60.0, 1.61.0 and 1.62.0, but not 1.46.2, on Kafka 4.4.0.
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

const produceKey, tries = 0, 10

var breaksNext atomic.Bool

type conn struct{ net.Conn }

func (c conn) Write(request []byte) (int, error) {
	if binary.BigEndian.Uint16(request[4:]) == produceKey && breaksNext.Swap(false) {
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

// send sends one record with a new producer, and returns the result that the producer reports.
func send(topic string, hasFault, closesAtOnce bool) error {
	c := sarama.NewConfig()
	c.Version = sarama.V2_3_0_0
	c.Producer.Idempotent, c.Producer.RequiredAcks, c.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	c.Producer.Return.Successes, c.Producer.Retry.Max = true, 100
	c.Net.Proxy.Enable, c.Net.Proxy.Dialer = true, dialer{}
	producer := must(sarama.NewAsyncProducer(os.Args[1:2], c))
	breaksNext.Store(hasFault)
	producer.Input() <- &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder("x")}
	if closesAtOnce {
		producer.AsyncClose()
	} else {
		defer producer.AsyncClose()
	}
	select {
	case <-producer.Successes():
		return nil
	case failure := <-producer.Errors():
		return failure.Err
	}
}

// abandoned returns how many sends failed with ErrShuttingDown.
func abandoned(title, topic string, hasFault, closesAtOnce bool) int {
	count := 0
	for i := 0; i < tries; i++ {
		if err := send(topic, hasFault, closesAtOnce); errors.Is(err, sarama.ErrShuttingDown) {
			count++
		} else if err != nil {
			panic(err)
		}
	}
	fmt.Printf("%s: %d of %d sends failed with ErrShuttingDown\n", title, count, tries)
	return count
}

func main() {
	topic := fmt.Sprint("closing-", time.Now().UnixNano())
	admin := must(sarama.NewClusterAdmin(os.Args[1:2], sarama.NewConfig()))
	must(0, admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false))
	time.Sleep(2 * time.Second)
	if abandoned("Control, a retry before the close", topic, true, false) > 0 ||
		abandoned("Control, a close without a retry", topic, false, true) > 0 {
		os.Exit(2)
	}
	if abandoned("A retry during the close", topic, true, true) > 0 {
		os.Exit(1)
	}
}
