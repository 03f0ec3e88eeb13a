// One UNKNOWN_TOPIC_OR_PARTITION on TxnOffsetCommit makes GroupTransactSession.End return an error, although that code
// is retriable. A group coordinator returns it while its metadata does not have the topic yet.
//
// franz-go does not retry the request, and the code is not among those for which End aborts and returns no error.
// End does abort, and the session can commit the next transaction. But the documentation of End says that none of its
// errors is retryable and that the client usually cannot continue, so an application that follows it stops.
// The Java client retries this error (KAFKA-5269).
// The only fault: a proxy answers the first TxnOffsetCommit itself.
// One control has no fault. The other uses COORDINATOR_LOAD_IN_PROGRESS, which franz-go retries.
//
// Seen with franz-go 1.22.4 on Kafka 4.4.0.
// Usage: go run . HOST:PORT. Needs any Kafka broker. Exits with 1 if the bug shows.
package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// proxy rejects the first TxnOffsetCommit with fault, unless that is nil.
type proxy struct {
	fault   *kerr.Error
	commits atomic.Int32
}

func (p *proxy) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	broker, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	near, far := net.Pipe()
	go p.serve(far, broker)
	return near, nil
}

func (p *proxy) serve(client, broker net.Conn) {
	defer client.Close()
	defer broker.Close()
	for {
		request, err := readFrame(client)
		if err != nil {
			return
		}
		isCommit := kmsg.Key(binary.BigEndian.Uint16(request)) == kmsg.TxnOffsetCommit
		if isCommit && p.commits.Add(1) == 1 && p.fault != nil {
			writeFrame(client, rejection(request, p.fault.Code))
			continue
		}
		writeFrame(broker, request)
		response, err := readFrame(broker)
		if err != nil {
			return
		}
		writeFrame(client, response)
	}
}

func readFrame(c net.Conn) ([]byte, error) {
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(c, frame)
	return frame, err
}

// writeFrame ignores errors, because the next read fails too.
func writeFrame(c net.Conn, frame []byte) {
	c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
}

// rejection returns the response to a TxnOffsetCommit, v3 or later, for partition 0 of one topic.
func rejection(frame []byte, code int16) []byte {
	request := kmsg.TxnOffsetCommitRequest{Version: int16(binary.BigEndian.Uint16(frame[2:]))}
	// The header ends with the client ID and an empty list of tagged fields.
	headerSize := 10 + int(binary.BigEndian.Uint16(frame[8:])) + 1
	must(0, request.ReadFrom(frame[headerSize:]))
	response := kmsg.TxnOffsetCommitResponse{Version: request.Version, Topics: []kmsg.TxnOffsetCommitResponseTopic{{
		Topic:      request.Topics[0].Topic,
		TopicID:    request.Topics[0].TopicID,
		Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: code}},
	}}}
	correlationID := frame[4:8:8]
	return response.AppendTo(append(correlationID, 0))
}

// end consumes one record in a transaction, and returns the error of the commit.
func end(title string, fault *kerr.Error) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	topic, p := fmt.Sprint("offsets-", time.Now().UnixNano()), &proxy{fault: fault}
	plain := must(kgo.NewClient(kgo.SeedBrokers(os.Args[1])))
	defer plain.Close()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}
	must(create.RequestWith(ctx, plain))
	must(0, plain.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr())

	session := must(kgo.NewGroupTransactSession(kgo.SeedBrokers(os.Args[1]), kgo.Dialer(p.dial),
		kgo.TransactionalID(topic), kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic)))
	defer session.Close()
	must(0, session.PollFetches(ctx).Err())
	must(0, session.Begin())
	committed, err := session.End(ctx, kgo.TryCommit)
	fmt.Printf("%s: TxnOffsetCommit requests: %d, committed: %t, error: %v\n", title, p.commits.Load(), committed, err)
	return err
}

func main() {
	must(0, end("Control, no fault", nil))
	must(0, end("Control, COORDINATOR_LOAD_IN_PROGRESS", kerr.CoordinatorLoadInProgress))
	err := end("UNKNOWN_TOPIC_OR_PARTITION", kerr.UnknownTopicOrPartition)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		os.Exit(1)
	}
	must(0, err)
}
