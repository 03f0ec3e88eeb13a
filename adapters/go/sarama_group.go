// Presents sarama's ConsumerGroupHandler as a consumer that is polled. A claim's handler blocks
// from the poll that returns its records until the next one, as if it were processing them.
package main

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

// A batch is a claim that has at least one record, lent to a poll.
type batch struct {
	session  sarama.ConsumerGroupSession
	claim    sarama.ConsumerGroupClaim
	last     *sarama.ConsumerMessage
	released chan struct{}
}

type member struct {
	*config
	client     sarama.Client
	group      sarama.ConsumerGroup
	offers     chan *batch
	failures   chan error
	endSession atomic.Pointer[context.CancelFunc]
	held       []*batch

	// The membership under which the last records were polled.
	session    sarama.ConsumerGroupSession
	memberID   string
	generation int32
}

func newMember(c *config) *member {
	client, err := sarama.NewClient(c.brokers, c.Config)
	refuseIf(err)
	group, err := sarama.NewConsumerGroupFromClient(c.groupID, client)
	refuseIf(err)
	return &member{config: c, client: client, group: group, offers: make(chan *batch), failures: make(chan error)}
}

func (m *member) consume(topics []string) {
	defer guard()
	for {
		ctx, cancel := context.WithCancel(context.Background())
		m.endSession.Store(&cancel)
		if err := m.group.Consume(ctx, topics, m); err != nil && ctx.Err() == nil {
			m.failures <- err
		}
		cancel()
	}
}

func (m *member) Setup(session sarama.ConsumerGroupSession) error {
	defer guard()
	if !m.isCooperative() {
		announce("assigned", session, session.Claims())
	}
	return nil
}

func (m *member) Cleanup(session sarama.ConsumerGroupSession) error {
	defer guard()
	if !m.isCooperative() {
		announce("revoked", session, session.Claims())
	}
	return nil
}

func (m *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	defer guard()
	// A cooperative session outlives rebalances, so only its claims show them.
	if m.isCooperative() {
		partition := map[string][]int32{claim.Topic(): {claim.Partition()}}
		announce("assigned", session, partition)
		defer announce("revoked", session, partition)
	}
	for {
		offer := &batch{session: session, claim: claim, released: make(chan struct{})}
		select {
		case offer.last = <-claim.Messages():
		case <-session.Context().Done():
		}
		if offer.last == nil {
			return nil
		}
		select {
		case m.offers <- offer:
			<-offer.released
		case <-session.Context().Done():
			return nil
		}
	}
}

func (m *member) isCooperative() bool {
	return m.Consumer.Group.Rebalance.GroupStrategies[0].Name() == "cooperative-sticky"
}

func announce(event string, session sarama.ConsumerGroupSession, partitions map[string][]int32) {
	emitRebalance(event, partitions, session.MemberID(), session.GenerationID())
}

func (m *member) poll(timeout time.Duration) (object, error) {
	m.release(true)
	records := []object{}
	select {
	case offer := <-m.offers:
		records = m.take(offer, records)
	case err := <-m.failures:
		return nil, err
	case <-time.After(timeout):
	}
	for more := true; more && len(records) < m.recordsMax; {
		select {
		case offer := <-m.offers:
			records = m.take(offer, records)
		default:
			more = false
		}
	}
	return object{"records": records}, nil
}

// take appends the records that a claim has buffered, unless its session has ended.
func (m *member) take(b *batch, records []object) []object {
	if b.session.Context().Err() != nil {
		close(b.released)
		return records
	}
	m.held = append(m.held, b)
	m.session, m.memberID, m.generation = b.session, b.session.MemberID(), b.session.GenerationID()
	for {
		headers := []header{}
		for _, h := range b.last.Headers {
			headers = append(headers, header{string(h.Key), text(h.Value)})
		}
		records = append(records, consumed(b.last.Topic, b.last.Partition, b.last.Offset, b.last.Key, b.last.Value, headers))
		if len(records) == m.recordsMax || len(b.claim.Messages()) == 0 {
			return records
		}
		b.last = <-b.claim.Messages()
	}
}

func (m *member) release(processed bool) {
	for _, b := range m.held {
		if processed && m.Consumer.Offsets.AutoCommit.Enable {
			b.session.MarkMessage(b.last, "")
		}
		close(b.released)
	}
	m.held = nil
}

// commit reads the offsets back, because the library's Commit reports no result.
func (m *member) commit(offsets []position) error {
	if m.session == nil {
		return failure{errors.New("nothing has been polled"), "other", true}
	}
	for _, p := range offsets {
		// One of these moves only forward, and the other only backward.
		m.session.MarkOffset(p.Topic, p.Partition, p.Offset, "")
		m.session.ResetOffset(p.Topic, p.Partition, p.Offset, "")
	}
	m.session.Commit()
	stored, err := m.committed(offsets)
	if err == nil && !slices.Equal(stored, offsets) {
		return errors.New("the coordinator has other offsets after the commit")
	}
	return err
}

func (m *member) committed(partitions []position) ([]position, error) {
	coordinator, err := m.client.Coordinator(m.groupID)
	if err != nil {
		return nil, err
	}
	// Older releases have no constructor that chooses the version.
	fetch := &sarama.OffsetFetchRequest{Version: 5, ConsumerGroup: m.groupID}
	for _, p := range partitions {
		fetch.AddPartition(p.Topic, p.Partition)
	}
	response, err := coordinator.FetchOffset(fetch)
	if err != nil {
		return nil, err
	}
	offsets := []position{}
	for _, p := range partitions {
		block := response.GetBlock(p.Topic, p.Partition)
		if block == nil || block.Err != sarama.ErrNoError {
			return nil, sarama.ErrIncompleteResponse
		}
		offsets = append(offsets, position{p.Topic, p.Partition, block.Offset})
	}
	return offsets, nil
}

// rewind starts a new session, because a claim cannot seek.
func (m *member) rewind() {
	if cancel := m.endSession.Load(); cancel != nil {
		(*cancel)()
	}
	m.release(false)
}

func (m *member) close() error {
	m.release(true)
	return m.group.Close()
}
