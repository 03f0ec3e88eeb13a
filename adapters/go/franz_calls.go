// The calls that change what franz-go consumes, and where.
package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Shorter than the rebalance timeout, because rebalances are blocked meanwhile.
const listTimeout = time.Second

// An interest is what the client consumes. At most one field is set.
type interest struct {
	topics     []string
	isPattern  bool
	partitions []position
}

// reopen replaces the client, whose group, regular expressions and way of consuming are fixed.
func (a *adapter) reopen(next interest, options []kgo.Opt) (err error) {
	a.markBatch()
	a.client.CloseAllowingRebalance()
	a.interest = next
	a.client, err = kgo.NewClient(options...)
	return fatal(err)
}

func (a *adapter) replaceSubscription(topics []string, pattern string) error {
	switch {
	case pattern != "":
		return a.reopen(interest{isPattern: true}, a.memberOptions(kgo.ConsumeRegex(), kgo.ConsumeTopics(pattern)))
	case a.interest.isPattern || a.interest.partitions != nil:
		return a.reopen(interest{topics: topics}, a.memberOptions(kgo.ConsumeTopics(topics...)))
	}
	dropped := slices.DeleteFunc(a.interest.topics, func(topic string) bool { return slices.Contains(topics, topic) })
	if len(dropped) > 0 {
		a.markBatch()
		// Before version 1.20, a purge waits until rebalances are allowed.
		a.client.AllowRebalance()
		a.client.PurgeTopicsFromConsuming(dropped...)
	}
	a.client.AddConsumeTopics(topics...)
	a.interest.topics = topics
	return nil
}

func (a *adapter) assign(wanted []position) error {
	starts := map[string]map[int32]kgo.Offset{}
	for _, p := range without(wanted, a.interest.partitions) {
		if starts[p.Topic] == nil {
			starts[p.Topic] = map[int32]kgo.Offset{}
		}
		// As in the protocol, -2 is the start and -1 the end.
		starts[p.Topic][p.Partition] = kgo.NewOffset().At(p.Offset)
	}
	if a.interest.partitions == nil {
		return a.reopen(interest{partitions: wanted}, append(slices.Clone(a.options), kgo.ConsumePartitions(starts)))
	}
	a.client.RemoveConsumePartitions(byTopic(without(a.interest.partitions, wanted)))
	a.client.AddConsumePartitions(starts)
	a.interest.partitions = wanted
	return nil
}

// without returns the positions whose partition is not among the others.
func without(positions, others []position) []position {
	return slices.DeleteFunc(slices.Clone(positions), func(p position) bool {
		return slices.ContainsFunc(others, func(o position) bool { return o.Topic == p.Topic && o.Partition == p.Partition })
	})
}

// seek looks up the start or the end of a log itself, because SetOffsets takes only exact offsets.
func (a *adapter) seek(targets []position) (err error) {
	for i, target := range targets {
		if target.Offset < 0 {
			if targets[i].Offset, err = a.listOffset(target); err != nil {
				return failure{err, "other", true}
			}
		}
	}
	a.markBatch()
	a.client.SetOffsets(epochOffsets(targets))
	return nil
}

func (a *adapter) listOffset(target position) (int64, error) {
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Partition, partition.Timestamp = target.Partition, target.Offset
	list := kmsg.NewPtrListOffsetsRequest()
	list.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: target.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}}}
	ctx, cancel := context.WithTimeout(background, listTimeout)
	defer cancel()
	response, err := list.RequestWith(ctx, a.client)
	if err != nil {
		return 0, err
	}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			return p.Offset, firstError(nil, p.ErrorCode)
		}
	}
	return 0, errors.New("the ListOffsets response has no partition")
}

// positions omits those that are committed, because the library does.
func (a *adapter) positions(partitions []position) []position {
	known, found := a.client.UncommittedOffsets(), []position{}
	for _, p := range partitions {
		if at, ok := known[p.Topic][p.Partition]; ok {
			found = append(found, position{p.Topic, p.Partition, at.Offset})
		}
	}
	return found
}
