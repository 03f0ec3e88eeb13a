// Translates Kafka's settings into franz-go's options.
package main

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Enables KIP-848 in versions that have no option for it.
var consumerProtocol = kgo.WithContext(context.WithValue(context.Background(), "opt_in_kafka_next_gen_balancer_beta", true))

func (a *adapter) configure(h hello) {
	a.add(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, func() string {
		return time.Now().Format("15:04:05.000 ")
	})))
	for _, settings := range []map[string]string{h.Config, h.Consumer} {
		for name, value := range settings {
			a.set(setting{name, value})
		}
	}
	// As in the Java client, weaker acks turn the default idempotence off.
	if acks := h.Config["acks"]; (acks == "0" || acks == "1") && h.Config["enable.idempotence"] == "" {
		a.add(kgo.DisableIdempotentWrite())
	}
}

func (a *adapter) add(options ...kgo.Opt) { a.options = append(a.options, options...) }

func (a *adapter) set(s setting) {
	switch s.name {
	case "bootstrap.servers":
		a.add(kgo.SeedBrokers(strings.Split(s.value, ",")...))
	case "client.id":
		a.add(kgo.ClientID(s.value))
	case "client.rack":
		a.add(kgo.Rack(s.value))
	case "request.timeout.ms":
		a.add(kgo.ProduceRequestTimeout(s.duration()), kgo.RequestTimeoutOverhead(max(s.duration(), time.Second)))
	case "metadata.max.age.ms":
		a.add(kgo.MetadataMaxAge(s.duration()), kgo.MetadataMinAge(min(s.duration(), 5*time.Second)))
	case "retry.backoff.ms":
		backoff := s.duration()
		a.add(kgo.RetryBackoffFn(func(int) time.Duration { return backoff }))
	case "acks":
		all := kgo.AllISRAcks()
		a.add(kgo.RequiredAcks(oneOf(s, map[string]kgo.Acks{"0": kgo.NoAck(), "1": kgo.LeaderAck(), "-1": all, "all": all})))
	case "enable.idempotence":
		if !s.flag() {
			a.add(kgo.DisableIdempotentWrite())
		}
	case "retries":
		a.add(kgo.RecordRetries(s.number()))
	case "max.in.flight.requests.per.connection":
		a.add(kgo.MaxProduceRequestsInflightPerBroker(s.number()))
	case "compression.type":
		a.add(kgo.ProducerBatchCompression(oneOf(s, map[string]kgo.CompressionCodec{
			"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
			"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
		})))
	case "linger.ms":
		a.add(kgo.ProducerLinger(s.duration()))
	case "message.max.bytes":
		a.add(kgo.ProducerBatchMaxBytes(int32(s.number())))
	case "queue.buffering.max.messages":
		a.add(kgo.MaxBufferedRecords(s.number()))
	case "delivery.timeout.ms":
		a.add(kgo.RecordDeliveryTimeout(s.duration()))
	case "transactional.id":
		a.add(kgo.TransactionalID(s.value))
	case "transaction.timeout.ms":
		a.add(kgo.TransactionTimeout(s.duration()))
	case "max.block.ms":
		// The library advises against canceling a transactional call.
	default:
		a.setConsumer(s)
	}
}

func (a *adapter) setConsumer(s setting) {
	switch s.name {
	case "group.id":
		a.group = s.value
	case "group.instance.id":
		a.add(kgo.InstanceID(s.value))
	case "group.protocol":
		a.usesConsumerProtocol = oneOf(s, map[string]bool{"classic": false, "consumer": true})
	case "partition.assignment.strategy":
		a.add(kgo.Balancers(oneOf(s, map[string]kgo.GroupBalancer{
			"range": kgo.RangeBalancer(), "roundrobin": kgo.RoundRobinBalancer(),
			"cooperative-sticky": kgo.CooperativeStickyBalancer(),
		})))
	case "enable.auto.commit":
		a.autoCommit = s.flag()
	case "auto.commit.interval.ms":
		a.add(kgo.AutoCommitInterval(s.duration()))
	case "auto.offset.reset":
		a.add(kgo.ConsumeResetOffset(oneOf(s, map[string]kgo.Offset{
			"earliest": kgo.NewOffset().AtStart(), "latest": kgo.NewOffset().AtEnd(),
		})))
	case "isolation.level":
		a.add(kgo.FetchIsolationLevel(oneOf(s, map[string]kgo.IsolationLevel{
			"read_committed": kgo.ReadCommitted(), "read_uncommitted": kgo.ReadUncommitted(),
		})))
	case "session.timeout.ms":
		a.add(kgo.SessionTimeout(s.duration()))
	case "heartbeat.interval.ms":
		a.add(kgo.HeartbeatInterval(s.duration()))
	case "max.poll.interval.ms":
		a.add(kgo.RebalanceTimeout(s.duration()))
	case "max.poll.records":
		a.recordsMax = s.number()
	case "fetch.max.wait.ms":
		a.add(kgo.FetchMaxWait(s.duration()))
	case "fetch.min.bytes":
		a.add(kgo.FetchMinBytes(int32(s.number())))
	case "max.partition.fetch.bytes":
		a.add(kgo.FetchMaxPartitionBytes(int32(s.number())))
	case "default.api.timeout.ms":
		a.add(kgo.RetryTimeout(s.duration()))
	default:
		refuseIf(unsupported(s.name))
	}
}
