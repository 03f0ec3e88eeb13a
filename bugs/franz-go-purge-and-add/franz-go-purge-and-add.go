// A cooperative member never consumes a topic again if it purges that topic and adds it back during the revocation.
//
// The purge stops the partitions, but the member still counts them as assigned. The next assignment has them too, so
// nothing seems to be new, and nothing starts them. The group is stable, and no call returns an error.
// There is no fault. In the control, the member has time to rejoin between the two calls.
//
// Seen with franz-go 1.21.5 on Kafka 4.4.0. It is fixed in 1.22.4.
// Usage: go run . HOST:PORT. Needs a Kafka broker that creates topics. Exits with 1 if the bug shows.
package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	patience       = 15 * time.Second
	revocationTime = time.Second
)

// isConsumed writes a record to topic, and returns whether the member receives it in time.
func isConsumed(client *kgo.Client, topic string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	value := time.Now().String()
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr(); err != nil {
		panic(err)
	}
	for ctx.Err() == nil {
		for _, record := range client.PollFetches(ctx).Records() {
			if string(record.Value) == value {
				return true
			}
		}
	}
	return false
}

// resumes returns whether a new member consumes a topic that it has purged and added back.
func resumes(addsDuringRevocation bool) bool {
	group := fmt.Sprint("purge-", time.Now().UnixNano())
	kept, purged := group+"-kept", group+"-purged"
	revoking := make(chan struct{})
	var first sync.Once
	onRevoked := func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
		if len(lost[purged]) > 0 {
			first.Do(func() { close(revoking) })
			time.Sleep(revocationTime)
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.AllowAutoTopicCreation(), kgo.ConsumerGroup(group),
		kgo.ConsumeTopics(kept, purged), kgo.OnPartitionsRevoked(onRevoked), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		panic(err)
	}
	defer client.Close()
	if !isConsumed(client, kept) || !isConsumed(client, purged) {
		panic("the member did not start")
	}
	client.PurgeTopicsFromConsuming(purged)
	<-revoking
	if !addsDuringRevocation {
		time.Sleep(3 * revocationTime)
	}
	client.AddConsumeTopics(purged)
	hasResumed := isConsumed(client, purged)
	fmt.Printf("added during the revocation: %t; that topic is consumed: %t; the other one is: %t\n",
		addsDuringRevocation, hasResumed, isConsumed(client, kept))
	return hasResumed
}

func main() {
	if !resumes(false) {
		panic("the control failed")
	}
	if !resumes(true) {
		os.Exit(1)
	}
}
