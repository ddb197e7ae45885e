package e2e

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

// fakeTopic starts a fake of Kafka whose topic "clicks" has some values, and returns its address.
func fakeTopic(t *testing.T, values ...string) string {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "clicks"))
	harness.NoError(t, err)
	t.Cleanup(cluster.Close)
	address := cluster.ListenAddrs()[0]
	producer, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic("clicks"))
	harness.NoError(t, err)
	defer producer.Close()
	for _, value := range values {
		harness.NoError(t, producer.ProduceSync(harness.Context(t), kgo.StringRecord(value)).FirstErr())
	}
	return address
}
