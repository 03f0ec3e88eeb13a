// The adapter for sarama: dispatch and the producer.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"sync"

	"github.com/IBM/sarama"
)

type transactionOffsets = map[string][]*sarama.PartitionOffsetMetadata

var features = []string{"key", "payload", "headers", "group", "static_membership", "transactions"}

var addOffsets = func(producer sarama.AsyncProducer, offsets transactionOffsets, m *member) error {
	return producer.AddOffsetsToTxn(offsets, m.groupID)
}

type adapter struct {
	*config
	producer sarama.AsyncProducer
	member   *member
	// Ends when the producer has closed and every record has been reported.
	reporting sync.WaitGroup
}

func newAdapter(h hello) *adapter {
	sarama.Logger = log.New(os.Stderr, "", log.Lmicroseconds)
	sarama.DebugLogger = log.New(io.Discard, "", 0)
	a := &adapter{config: newConfig(h.Config)}
	if len(h.Consumer) > 0 {
		a.member = newMember(newConfig(h.Consumer))
	}
	return a
}

func (a *adapter) ready() object {
	return object{"ready": "sarama " + version, "supports": features, "settings": object{
		"acks":                                  fmt.Sprint(int(a.Producer.RequiredAcks)),
		"enable.idempotence":                    fmt.Sprint(a.Producer.Idempotent),
		"retries":                               fmt.Sprint(a.Producer.Retry.Max),
		"max.in.flight.requests.per.connection": fmt.Sprint(a.Net.MaxOpenRequests),
	}}
}

func (a *adapter) handle(r request) (ok object, err error) {
	switch r.Op {
	case "send":
		err = a.send(r)
	case "subscribe":
		go a.member.consume(r.Topics)
	case "poll":
		return a.member.poll(millis(r.TimeoutMs))
	case "commit":
		err = a.member.commit(r.Offsets)
	case "committed":
		offsets, err := a.member.committed(r.Partitions)
		return object{"offsets": offsets}, err
	case "rewind":
		a.member.rewind()
	case "init_transactions":
		err = initTransactions(sarama.ErrConcurrentTransactions, a.connect)
	case "begin_transaction":
		err = fatal(a.producer.BeginTxn())
	case "send_offsets":
		err = a.classify(a.sendOffsets(r.Offsets))
	case "commit_transaction":
		err = a.classify(a.producer.CommitTxn())
	case "abort_transaction":
		err = fatal(a.producer.AbortTxn())
	case "close":
		if a.member != nil {
			err = a.member.close()
		}
		// Close would take the errors that reportDeliveries needs.
		if a.producer != nil {
			a.producer.AsyncClose()
			a.reporting.Wait()
		}
	default:
		err = unsupported(r.Op)
	}
	return nil, err
}

// connect creates the producer on first use, because that also obtains a producer epoch.
func (a *adapter) connect() error {
	if a.producer != nil {
		return nil
	}
	producer, err := sarama.NewAsyncProducer(a.brokers, a.Config)
	if err == nil {
		a.producer = producer
		a.reporting.Add(1)
		go a.reportDeliveries()
	}
	return err
}

func (a *adapter) send(r request) error {
	if err := a.connect(); err != nil {
		return failure{err, "other", true}
	}
	// The offset stays unset with acks=0, and when the broker reports a duplicate.
	message := &sarama.ProducerMessage{
		Topic: r.Topic, Partition: r.Partition, Value: sarama.ByteEncoder(r.payload()), Offset: -1, Metadata: r,
	}
	if r.Key != nil {
		message.Key = sarama.ByteEncoder(raw(*r.Key))
	}
	for _, h := range r.Headers {
		message.Headers = append(message.Headers, sarama.RecordHeader{Key: []byte(h[0]), Value: raw(h[1])})
	}
	a.producer.Input() <- message
	return errPending
}

func (a *adapter) reportDeliveries() {
	defer a.reporting.Done()
	defer guard()
	successes, failures := a.producer.Successes(), a.producer.Errors()
	for successes != nil || failures != nil {
		select {
		case message, isOpen := <-successes:
			if !isOpen {
				successes = nil
				continue
			}
			message.Metadata.(request).respond(object{"offset": message.Offset}, nil)
		case failed, isOpen := <-failures:
			if !isOpen {
				failures = nil
				continue
			}
			// The library's own control messages can fail too.
			if r, isOurs := failed.Msg.Metadata.(request); isOurs {
				r.respond(nil, failed.Err)
			}
		}
	}
}

func (a *adapter) sendOffsets(positions []position) error {
	offsets := transactionOffsets{}
	for _, p := range positions {
		offset := &sarama.PartitionOffsetMetadata{Partition: p.Partition, Offset: p.Offset, LeaderEpoch: -1}
		offsets[p.Topic] = append(offsets[p.Topic], offset)
	}
	return addOffsets(a.producer, offsets, a.member)
}

// classify follows the producer's status, as the library's transaction examples do.
func (a *adapter) classify(err error) error {
	switch status := a.producer.TxnStatus(); {
	case err == nil || status&sarama.ProducerTxnFlagAbortableError != 0:
		return err
	case status&sarama.ProducerTxnFlagFatalError != 0:
		return fatal(err)
	default:
		return failure{err, "retriable", false}
	}
}

func isFenced(err error) bool {
	// Older request versions report fencing as an invalid epoch.
	return errors.Is(err, sarama.ErrProducerFenced) || errors.Is(err, sarama.ErrInvalidProducerEpoch) ||
		errors.Is(err, sarama.ErrFencedInstancedId)
}
