// The calls that older versions of sarama lack.
package main

import "github.com/IBM/sarama"

func init() {
	features = append(features, "cooperative", "group_fencing")
	strategies["cooperative-sticky"] = sarama.NewBalanceStrategyCooperativeSticky()
	addOffsets = func(producer sarama.AsyncProducer, offsets transactionOffsets, m *member) error {
		metadata := &sarama.ConsumerGroupMetadata{GroupID: m.groupID, MemberID: m.memberID, GenerationID: m.generation}
		if id := m.Consumer.Group.InstanceId; id != "" {
			metadata.GroupInstanceID = &id
		}
		return producer.AddOffsetsToTxnWithGroupMetadata(offsets, metadata)
	}
}
