// Translates Kafka's settings into sarama's configuration.
package main

import (
	"strings"

	"github.com/IBM/sarama"
)

var strategies = map[string]sarama.BalanceStrategy{
	"range":      sarama.NewBalanceStrategyRange(),
	"roundrobin": sarama.NewBalanceStrategyRoundRobin(),
}

type config struct {
	*sarama.Config
	brokers    []string
	groupID    string
	recordsMax int
}

func newConfig(settings map[string]string) *config {
	c := &config{Config: sarama.NewConfig(), recordsMax: 500}
	// Older releases default to a protocol version without static membership.
	if !c.Version.IsAtLeast(sarama.V2_3_0_0) {
		c.Version = sarama.V2_3_0_0
	}
	c.Producer.Partitioner = sarama.NewManualPartitioner
	c.Producer.Return.Successes = true
	if settings["enable.idempotence"] == "true" || settings["transactional.id"] != "" {
		// The library requires these together.
		c.Producer.Idempotent, c.Producer.RequiredAcks, c.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	}
	for name, value := range settings {
		c.set(setting{name, value})
	}
	if c.groupID != "" {
		// The read timeout also applies to JoinGroup, which can take a whole rebalance.
		c.Net.ReadTimeout += c.Consumer.Group.Rebalance.Timeout
		// The handshake must not depend on a broker.
		c.Metadata.Full = false
	}
	refuseIf(c.Validate())
	return c
}

func (c *config) set(s setting) {
	producer := &c.Producer
	switch s.name {
	case "bootstrap.servers":
		c.brokers = strings.Split(s.value, ",")
	case "client.id":
		c.ClientID = s.value
	case "client.rack":
		c.RackID = s.value
	case "request.timeout.ms":
		limit := s.duration()
		producer.Timeout, c.Net.DialTimeout, c.Net.ReadTimeout, c.Net.WriteTimeout = limit, limit, limit, limit
	case "metadata.max.age.ms":
		c.Metadata.RefreshFrequency = s.duration()
	case "retry.backoff.ms":
		backoff := s.duration()
		producer.Retry.Backoff, c.Consumer.Retry.Backoff, c.Consumer.Group.Rebalance.Retry.Backoff = backoff, backoff, backoff
	case "acks":
		producer.RequiredAcks = oneOf(s, map[string]sarama.RequiredAcks{"0": 0, "1": 1, "-1": -1, "all": -1})
	case "enable.idempotence":
		producer.Idempotent = s.flag()
	case "retries":
		producer.Retry.Max = s.number()
	case "max.in.flight.requests.per.connection":
		c.Net.MaxOpenRequests = s.number()
	case "compression.type":
		refuseIf(producer.Compression.UnmarshalText([]byte(s.value)))
	case "linger.ms":
		producer.Flush.Frequency = s.duration()
	case "batch.num.messages":
		producer.Flush.MaxMessages = s.number()
	case "message.max.bytes":
		producer.MaxMessageBytes = s.number()
	case "transactional.id":
		producer.Transaction.ID = s.value
	case "transaction.timeout.ms":
		producer.Transaction.Timeout = s.duration()
	case "max.block.ms", "default.api.timeout.ms":
		// The library limits calls by their number of retries.
	default:
		c.setConsumer(s)
	}
}

func (c *config) setConsumer(s setting) {
	consumer := &c.Consumer
	switch s.name {
	case "group.id":
		c.groupID = s.value
	case "group.instance.id":
		consumer.Group.InstanceId = s.value
	case "group.protocol":
		oneOf(s, map[string]bool{"classic": true})
	case "partition.assignment.strategy":
		consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{oneOf(s, strategies)}
	case "enable.auto.commit":
		consumer.Offsets.AutoCommit.Enable = s.flag()
	case "auto.commit.interval.ms":
		consumer.Offsets.AutoCommit.Interval = s.duration()
	case "auto.offset.reset":
		consumer.Offsets.Initial = oneOf(s, map[string]int64{"earliest": sarama.OffsetOldest, "latest": sarama.OffsetNewest})
	case "isolation.level":
		consumer.IsolationLevel = oneOf(s, map[string]sarama.IsolationLevel{
			"read_committed": sarama.ReadCommitted, "read_uncommitted": sarama.ReadUncommitted,
		})
	case "session.timeout.ms":
		consumer.Group.Session.Timeout = s.duration()
	case "heartbeat.interval.ms":
		consumer.Group.Heartbeat.Interval = s.duration()
	case "max.poll.interval.ms":
		consumer.Group.Rebalance.Timeout = s.duration()
	case "max.poll.records":
		c.recordsMax = s.number()
	case "fetch.max.wait.ms":
		consumer.MaxWaitTime = s.duration()
	case "fetch.min.bytes":
		consumer.Fetch.Min = int32(s.number())
	case "max.partition.fetch.bytes":
		consumer.Fetch.Default = int32(s.number())
	default:
		refuseIf(unsupported(s.name))
	}
}
