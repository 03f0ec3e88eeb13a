// After one retriable error, an idempotent sarama producer fails dozens of sends although it has retries left.
//
// Responses are slow, so that a second batch is in flight when the first is rejected with NOT_LEADER_OR_FOLLOWER.
// The control has the slow responses, and no rejection.
//
// Seen with Sarama 1.46.2 on Kafka 4.4.0, but not with 1.62.0.
// Usage: go run . HOST:PORT. Needs any Kafka broker. Exits with 1 if the bug shows.
package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

const produceKey, records = 0, 300

var (
	topic      = fmt.Sprint("needless-failures-", time.Now().UnixNano())
	mustReject atomic.Bool
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// readFrame returns a message with its length in front.
func readFrame(from net.Conn) ([]byte, error) {
	frame := make([]byte, 4)
	if _, err := io.ReadFull(from, frame); err != nil {
		return nil, err
	}
	frame = append(frame, make([]byte, binary.BigEndian.Uint32(frame))...)
	_, err := io.ReadFull(from, frame[4:])
	return frame, err
}

// relay serves one request at a time, as Kafka does.
func relay(client, broker net.Conn) {
	defer broker.Close()
	for {
		request, err := readFrame(client)
		if err != nil {
			return
		}
		isProduce := binary.BigEndian.Uint16(request[4:]) == produceKey
		rejects := isProduce && mustReject.Swap(false)
		if rejects {
			// The broker refuses a batch whose checksum is wrong, so nothing is stored.
			request[len(request)-1] ^= 1
		}
		must(broker.Write(request))
		response := must(readFrame(broker))
		if rejects {
			// The error follows the topic's name, the number of partitions and the partition's index.
			at := bytes.Index(response, []byte(topic)) + len(topic) + 8
			binary.BigEndian.PutUint16(response[at:], uint16(sarama.ErrNotLeaderForPartition))
		}
		if isProduce {
			time.Sleep(600 * time.Millisecond)
		}
		client.Write(response)
	}
}

type dialer struct{}

func (dialer) Dial(network, addr string) (net.Conn, error) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	client := must(net.Dial("tcp", listener.Addr().String()))
	go relay(must(listener.Accept()), must(net.Dial(network, addr)))
	return client, nil
}

// countFailures sends 100 records/s, and returns how many of them failed.
func countFailures(title string, hasFault bool) int {
	c := sarama.NewConfig()
	c.Version = sarama.V2_3_0_0
	c.Producer.Idempotent, c.Producer.RequiredAcks, c.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	c.Producer.Return.Successes, c.Producer.Retry.Max = true, 20
	c.Net.Proxy.Enable, c.Net.Proxy.Dialer = true, dialer{}
	producer := must(sarama.NewAsyncProducer(os.Args[1:2], c))
	go func() {
		for i := 0; i < records; i++ {
			if i == records/3 {
				mustReject.Store(hasFault)
			}
			producer.Input() <- &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder("x")}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	failures, reasons := 0, map[string]int{}
	for i := 0; i < records; i++ {
		select {
		case <-producer.Successes():
		case failure := <-producer.Errors():
			failures++
			reasons[failure.Err.Error()]++
		case <-time.After(20 * time.Second):
			fmt.Printf("%s: %d sends failed %v, and %d got no result\n", title, failures, reasons, records-i)
			return failures + records - i
		}
	}
	fmt.Printf("%s: %d of %d sends failed %v\n", title, failures, records, reasons)
	return failures
}

func main() {
	admin := must(sarama.NewClusterAdmin(os.Args[1:2], sarama.NewConfig()))
	must(0, admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false))
	time.Sleep(2 * time.Second)
	if countFailures("Control", false) > 0 {
		os.Exit(2)
	}
	if countFailures("One rejected batch", true) > 0 {
		os.Exit(1)
	}
}
