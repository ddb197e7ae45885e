package kafka

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
)

// topic is a topic of numbered records. Its name is also that of its table, and so part of the consumer group's.
type topic struct {
	t          *testing.T
	name       string
	partitions int
	admin      *kadm.Client
}

var topics atomic.Int64

func newTopic(t *testing.T, partitions int) *topic {
	k := &topic{t: t, name: fmt.Sprint("events", topics.Add(1)), partitions: partitions}
	k.admin = kadm.NewClient(k.client())
	k.create()
	return k
}

func (k *topic) create() {
	_, err := k.admin.CreateTopic(harness.Context(k.t), int32(k.partitions), 1, nil, k.name)
	harness.NoError(k.t, err)
	k.awaitPartitions()
}

// awaitPartitions waits until the broker serves what the controller has accepted.
func (k *topic) awaitPartitions() {
	harness.Eventually(k.t, "the partitions", func(ctx context.Context) error {
		ends, err := k.admin.ListEndOffsets(ctx, k.name)
		if err != nil || len(ends[k.name]) != k.partitions {
			return fmt.Errorf("offsets %v, error %v", ends, err)
		}
		return ends.Error()
	})
}

// awaitEnd waits until the first partition has so many records and markers.
func (k *topic) awaitEnd(offset int64) {
	harness.Eventually(k.t, "the end of the partition", func(ctx context.Context) error {
		ends, err := k.admin.ListEndOffsets(ctx, k.name)
		if end, _ := ends.Lookup(k.name, 0); err != nil || end.Offset != offset {
			return fmt.Errorf("offsets %v, error %v", ends, err)
		}
		return nil
	})
}

func (k *topic) client(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(broker.Address), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.DefaultProduceTopic(k.name), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	harness.NoError(k.t, err)
	k.t.Cleanup(c.Close)
	return c
}

// produce sends the ids in [from, to) to the partitions in turn, through a new producer.
func (k *topic) produce(from, to int, options ...kgo.Opt) { k.send(k.client(options...), from, to) }

func (k *topic) send(producer *kgo.Client, from, to int) {
	var records []*kgo.Record
	for id := from; id < to; id++ {
		records = append(records, &kgo.Record{Partition: int32(id % k.partitions), Value: fmt.Appendf(nil, `{"id": %d}`, id)})
	}
	harness.NoError(k.t, producer.ProduceSync(harness.Context(k.t), records...).FirstErr())
}

// begin is produce in a transaction, which the returned function ends.
func (k *topic) begin(from, to int) func(kgo.TransactionEndTry) {
	producer := k.client(kgo.TransactionalID(fmt.Sprint(k.name, "-", from)), kgo.TransactionTimeout(5*harness.Timeout))
	harness.NoError(k.t, producer.BeginTransaction())
	k.send(producer, from, to)
	return func(outcome kgo.TransactionEndTry) {
		harness.NoError(k.t, producer.EndTransaction(harness.Context(k.t), outcome))
	}
}

// pipeline is a topic and a server with its table. The table has no key, which would hide a repeated record.
type pipeline struct {
	*topic
	address string
	db      *client.Client
}

func newPipeline(t *testing.T, partitions int) *pipeline {
	address := harness.StartDev(t, ":memory:").Flight
	p := &pipeline{newTopic(t, partitions), address, harness.Dial(t, address)}
	harness.MustExec(t, p.db, "CREATE TABLE "+p.name+" (id bigint)")
	return p
}

func (p *pipeline) arguments(brokers string, flags ...string) []string {
	return append([]string{"consume", "--addr", p.address, "--brokers", brokers, "--topic", p.name, "--table", p.name}, flags...)
}

func (p *pipeline) consume(flags ...string) *harness.Process {
	return harness.Start(p.t, p.arguments(broker.Address, flags...)...)
}

func (p *pipeline) seek(position string) {
	p.t.Helper()
	if _, log, code := harness.Command(p.t, "", p.arguments(broker.Address, "--seek", position)...); code != 0 {
		p.t.Fatal(log)
	}
}

// awaitIDs waits until the table has each id in [0, n) once, and no other.
func (p *pipeline) awaitIDs(n int) {
	p.t.Helper()
	harness.Until(p.t, p.db, "SELECT count(*), count(DISTINCT id), min(id), max(id) FROM "+p.name, fmt.Sprintf("%d,%d,0,%d", n, n, n-1))
}

// awaitOffsets waits for the sum of the stored offsets, and until they show no lag.
func (p *pipeline) awaitOffsets(sum int) {
	p.t.Helper()
	harness.Until(p.t, p.db, "SELECT sum(next_offset), sum(end_offset) FROM skein_offsets_"+p.name, fmt.Sprint(sum, ",", sum))
}
