// The adapter for franz-go. One client both produces and consumes.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var background = context.Background()

type adapter struct {
	options, groupOptions            []kgo.Opt
	group                            string
	autoCommit, usesConsumerProtocol bool
	recordsMax                       int

	// A purge resets sequence numbers, so it is not safe for a topic that still exists.
	mayPurge func(topic string) bool
	// The next purge of each topic, as a *sync.Once.
	purges sync.Map

	client *kgo.Client
	// Set if the client both consumes and uses transactions.
	session       *kgo.GroupTransactSession
	inTransaction bool
	interest      interest
	// The records of the last poll.
	batch []*kgo.Record
}

func newAdapter(h hello) *adapter {
	a := &adapter{autoCommit: true, recordsMax: 500}
	a.configure(h)
	a.mayPurge = func(topic string) bool { return topic != h.Topic && h.Config["transactional.id"] == "" }
	needsSession := a.group != "" && h.Config["transactional.id"] != ""
	if a.group != "" {
		a.configureGroup(needsSession)
	}
	var err error
	if !needsSession {
		a.client, err = kgo.NewClient(a.memberOptions()...)
	} else if a.session, err = kgo.NewGroupTransactSession(a.memberOptions()...); err == nil {
		a.client = a.session.Client()
	}
	refuseIf(err)
	return a
}

func (a *adapter) memberOptions(more ...kgo.Opt) []kgo.Opt {
	return append(append(more, a.options...), a.groupOptions...)
}

func (a *adapter) configureGroup(transactional bool) {
	add := func(options ...kgo.Opt) { a.groupOptions = append(a.groupOptions, options...) }
	add(kgo.ConsumerGroup(a.group), kgo.OnPartitionsAssigned(a.listener("assigned")),
		kgo.OnPartitionsRevoked(a.listener("revoked")), kgo.OnPartitionsLost(a.listener("lost")))
	if a.usesConsumerProtocol {
		add(consumerProtocol)
	}
	switch {
	case transactional:
		a.autoCommit = false
		add(kgo.RequireStableFetchOffsets())
	case a.autoCommit:
		add(kgo.BlockRebalanceOnPoll(), kgo.AutoCommitMarks())
	default:
		add(kgo.BlockRebalanceOnPoll(), kgo.DisableAutoCommit())
	}
}

func (a *adapter) ready() object {
	value := a.client.OptValue
	acks := map[any]string{kgo.NoAck(): "0", kgo.LeaderAck(): "1", kgo.AllISRAcks(): "all"}
	idempotent := value(kgo.DisableIdempotentWrite) == false
	settings := object{
		"acks":               acks[value(kgo.RequiredAcks)],
		"enable.idempotence": fmt.Sprint(idempotent),
		// The limit is not strict: a batch with an unknown outcome can be sent again.
		"retries": fmt.Sprint(min(max(value(kgo.RecordRetries).(int64), 1), math.MaxInt32)),
	}
	if !idempotent {
		settings["max.in.flight.requests.per.connection"] = fmt.Sprint(value(kgo.MaxProduceRequestsInflightPerBroker))
	}
	return object{"ready": "franz-go " + version, "settings": settings, "supports": []string{
		"key", "payload", "headers", "cancel", "group", "async_commit", "seek", "cooperative", "consumer_protocol",
		"static_membership", "transactions", "group_fencing", "pause", "full_seek", "assign", "resubscribe",
		"pattern", "batch_poll", "position",
	}}
}

func (a *adapter) handle(r request) (ok object, err error) {
	switch r.Op {
	case "send":
		return nil, a.send(r)
	case "subscribe":
		err = a.subscribe(r.Topics, r.Pattern)
	case "unsubscribe":
		err = a.reopen(interest{}, a.memberOptions())
	case "assign":
		err = a.assign(r.Offsets)
	case "pause":
		a.client.PauseFetchPartitions(byTopic(r.Partitions))
	case "resume":
		a.client.ResumeFetchPartitions(byTopic(r.Partitions))
	case "position":
		return object{"offsets": a.positions(r.Partitions)}, nil
	case "poll":
		return a.poll(millis(r.TimeoutMs), r.Batch)
	case "commit":
		a.client.CommitOffsetsSync(background, epochOffsets(r.Offsets), r.onCommit)
		err = errPending
	case "commit_async":
		a.client.CommitOffsets(background, epochOffsets(r.Offsets), r.onCommit)
		err = errPending
	case "committed":
		offsets, err := a.committed(byTopic(r.Partitions))
		return object{"offsets": offsets}, err
	case "seek":
		err = a.seek(r.Offsets)
	case "rewind":
		err = a.rewind()
	case "init_transactions":
		err = initTransactions(kerr.ConcurrentTransactions, func() error {
			_, _, err := a.client.ProducerID(background)
			return err
		})
	case "begin_transaction":
		err = a.begin()
	case "send_offsets":
		// The session adds the positions after the last poll when it commits.
	case "commit_transaction":
		err = a.end(kgo.TryCommit)
	case "abort_transaction":
		err = a.end(kgo.TryAbort)
	case "close":
		a.markBatch()
		// Closing alone would fail the buffered records.
		err = a.client.Flush(background)
		a.client.CloseAllowingRebalance()
	default:
		err = unsupported(r.Op)
	}
	return nil, err
}

func (a *adapter) send(r request) error {
	record := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Value: r.payload()}
	if r.Key != nil {
		record.Key = raw(*r.Key)
	}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: h[0], Value: raw(h[1])})
	}
	ctx, cancel := background, func() {}
	if r.CancelAfterMs != nil {
		ctx, cancel = context.WithTimeout(ctx, millis(*r.CancelAfterMs))
	}
	// All sends to the old topic share one purge. A second one would hit the new topic.
	purge, _ := a.purges.LoadOrStore(r.Topic, new(sync.Once))
	a.client.Produce(ctx, record, func(record *kgo.Record, err error) {
		defer guard()
		defer cancel()
		if a.client.OptValue(kgo.RequiredAcks) == kgo.NoAck() {
			record.Offset = -1
		}
		// The library follows a name to a new topic only after a purge, which waits for callbacks.
		if errors.Is(err, kerr.UnknownTopicID) && a.mayPurge(r.Topic) {
			go func() {
				defer guard()
				purge.(*sync.Once).Do(func() {
					a.client.PurgeTopicsFromProducing(r.Topic)
					a.purges.Delete(r.Topic)
				})
				r.respond(nil, err)
			}()
			return
		}
		r.respond(object{"offset": record.Offset}, err)
	})
	return errPending
}

func (a *adapter) subscribe(topics []string, pattern string) error {
	// The library would silently fall back to the classic protocol.
	if a.usesConsumerProtocol {
		response, err := kmsg.NewPtrApiVersionsRequest().RequestWith(background, a.client)
		if err != nil {
			return fatal(err)
		}
		found := false
		for _, api := range response.ApiKeys {
			found = found || api.ApiKey == kmsg.ConsumerGroupHeartbeat.Int16() && api.MaxVersion >= 1
		}
		if !found {
			return unsupported("group.protocol=consumer with this broker")
		}
	}
	return a.replaceSubscription(topics, pattern)
}

func (a *adapter) listener(event string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(ctx context.Context, client *kgo.Client, changed map[string][]int32) {
		defer guard()
		// A listener replaces the library's own, which commits.
		if event == "revoked" && a.autoCommit {
			if err := client.CommitMarkedOffsets(ctx); err != nil {
				log.Print(err)
			}
		}
		memberID, generation := client.GroupMetadata()
		emitRebalance(event, changed, memberID, generation)
	}
}

func (a *adapter) markBatch() {
	if a.autoCommit {
		a.client.MarkCommitRecords(a.batch...)
	}
	a.batch = nil
}

func (a *adapter) poll(timeout time.Duration, size int) (object, error) {
	a.markBatch()
	a.client.AllowRebalance()
	ctx, cancel := context.WithTimeout(background, max(timeout, time.Millisecond))
	defer cancel()
	if size == 0 {
		size = a.recordsMax
	}
	fetches := a.client.PollRecords(ctx, size)
	a.batch = fetches.Records()
	if err := fetches.Err(); len(a.batch) == 0 && err != ctx.Err() {
		return nil, err
	}
	records := []object{}
	for _, r := range a.batch {
		headers := []header{}
		for _, h := range r.Headers {
			headers = append(headers, header{h.Key, text(h.Value)})
		}
		records = append(records, consumed(r.Topic, r.Partition, r.Offset, r.Key, r.Value, headers))
	}
	return object{"records": records}, nil
}

func (r request) onCommit(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, err error) {
	defer guard()
	if err == nil {
		for _, topic := range response.Topics {
			for _, partition := range topic.Partitions {
				err = firstError(err, partition.ErrorCode)
			}
		}
	}
	r.respond(nil, err)
}

func (a *adapter) committed(partitions map[string][]int32) ([]position, error) {
	offsets := []position{}
	if len(partitions) == 0 {
		return offsets, nil
	}
	fetch := kmsg.NewPtrOffsetFetchRequest()
	fetch.Group, fetch.RequireStable = a.group, true
	for topic, indexes := range partitions {
		fetch.Topics = append(fetch.Topics, kmsg.OffsetFetchRequestTopic{Topic: topic, Partitions: indexes})
	}
	response, err := fetch.RequestWith(background, a.client)
	if err != nil {
		return nil, err
	}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			err = firstError(err, p.ErrorCode)
			offsets = append(offsets, position{topic.Topic, p.Partition, p.Offset})
		}
	}
	return offsets, firstError(err, response.ErrorCode)
}

func (a *adapter) rewind() error {
	a.batch = nil
	ahead := map[string][]int32{}
	for topic, partitions := range a.client.UncommittedOffsets() {
		for partition := range partitions {
			ahead[topic] = append(ahead[topic], partition)
		}
	}
	// Only an abort moves a session's positions safely, because it does not block rebalances.
	if a.session != nil && len(ahead) > 0 {
		return errors.Join(a.begin(), a.end(kgo.TryAbort))
	}
	offsets, err := a.committed(ahead)
	if err == nil {
		a.client.SetOffsets(epochOffsets(offsets))
	}
	return err
}

func (a *adapter) begin() error {
	a.inTransaction = true
	if a.session != nil {
		return fatal(a.session.Begin())
	}
	return fatal(a.client.BeginTransaction())
}

func (a *adapter) end(commit kgo.TransactionEndTry) error {
	if !a.inTransaction && commit == kgo.TryAbort {
		return nil
	}
	a.inTransaction = false
	if a.session == nil {
		if err := a.client.Flush(background); err != nil {
			return fatal(err)
		}
		return fatal(a.client.EndTransaction(background, commit))
	}
	committed, err := a.session.End(background, commit)
	if err == nil && commit == kgo.TryCommit && !committed {
		return failure{errors.New("the session aborted the transaction"), "other", true}
	}
	return fatal(err)
}

func epochOffsets(positions []position) map[string]map[int32]kgo.EpochOffset {
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for _, p := range positions {
		if offsets[p.Topic] == nil {
			offsets[p.Topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[p.Topic][p.Partition] = kgo.EpochOffset{Epoch: -1, Offset: max(p.Offset, 0)}
	}
	return offsets
}

func firstError(err error, code int16) error {
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(code)
}

func isFenced(err error) bool {
	return errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.FencedInstanceID)
}
