package topic

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/cmd/skein/internal/records"
)

func fetched(logStart, first int64, n int) kgo.FetchPartition {
	p := kgo.FetchPartition{LogStartOffset: logStart}
	for i := range int64(n) {
		p.Records = append(p.Records, &kgo.Record{Offset: first + i})
	}
	return p
}

func TestBatchesAreBounded(t *testing.T) {
	r := &Reader{pending: [][]*kgo.Record{fetched(0, 0, 15).Records, fetched(0, 15, 15).Records}}
	for i, limits := range []Limits{{Bytes: 10 * recordOverhead, Records: 99}, {Bytes: 1 << 20, Records: 10}, {Bytes: 1 << 20, Records: 99}} {
		first := int64(10 * i)
		b, err := r.Read(t.Context(), limits)
		if err != nil || len(b.Records) != 10 {
			t.Fatal(b, err)
		}
		for _, n := range []int{1, 10} {
			if next := b.Through(n)[0].Next.Offset; next != first+int64(n) {
				t.Errorf("%d records from %d lead to %d", n, first, next)
			}
		}
	}
}

func TestFetchesMustContinue(t *testing.T) {
	for name, c := range map[string]struct {
		logStart, first int64
		accepted        bool
	}{"next": {10, 10, true}, "compacted": {10, 12, true}, "expired": {11, 11, false}, "rewound": {0, 9, false}} {
		r := &Reader{state: &State{}, fetched: Positions{0: {Offset: 10}}}
		if err := r.accept(fetched(c.logStart, c.first, 1)); (err == nil) != c.accepted {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// readerOf produces 100 kB records to each of 12 partitions on 6 brokers. They compress to almost nothing.
func readerOf(t *testing.T, perPartition int) (_ *Reader, total int) {
	const partitions = 12
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(6), kfake.SeedTopics(partitions, "t"))
	must(err)
	t.Cleanup(cluster.Close)
	config := Config{Brokers: cluster.ListenAddrs(), Name: "t"}
	producer, err := config.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	must(err)
	defer producer.Close()
	var all []*kgo.Record
	value := make([]byte, 100_000)
	for i := range int32(partitions * perPartition) {
		all = append(all, &kgo.Record{Topic: "t", Partition: i % partitions, Value: value, Headers: []kgo.RecordHeader{{Key: "__debezium.oldkey"}}})
	}
	must(producer.ProduceSync(t.Context(), all...).FirstErr())
	inspector, err := NewInspector(config)
	must(err)
	defer inspector.Close()
	state, err := inspector.State(t.Context())
	must(err)
	r, err := NewReader(config, state, state.Starts())
	must(err)
	t.Cleanup(r.Close)
	return r, len(all)
}

// readAll expects each record once and in order, and a bounded memory.
func readAll(t *testing.T, r *Reader, total int, next map[int32]int64) {
	for total > 0 {
		b, err := r.Read(t.Context(), Limits{Bytes: 1 << 20, Records: 99})
		if err != nil {
			t.Fatal(err)
		}
		for _, record := range b.Records {
			if record.Offset != next[record.Partition] {
				t.Fatalf("partition %d has offset %d in place of %d", record.Partition, record.Offset, next[record.Partition])
			}
			next[record.Partition]++
		}
		total -= len(b.Records)
		size := int(r.client.BufferedFetchBytes()) + r.heldBytes()
		for _, run := range r.pending {
			size += len(run) * sizeOf(run[0])
		}
		if size > maxFetches*budgetBytes {
			t.Fatalf("the reader holds %d MiB", size>>20)
		}
	}
}

func TestFetchedMemoryIsBounded(t *testing.T) {
	r, total := readerOf(t, 500)
	readAll(t, r, total, map[int32]int64{})
}

func TestHeldRecordsAreFetchedAgain(t *testing.T) {
	const perPartition = 100
	r, total := readerOf(t, perPartition)
	next, shed := map[int32]int64{}, false
	r.Admit = func(_ context.Context, record *records.Record) (string, error) {
		h := r.held[record.Partition]
		shed = shed || h != nil && h.stopped
		if record.Partition == 0 || record.Offset != 3 || next[0] == perPartition && shed {
			return "", nil
		}
		return "change", nil
	}
	readAll(t, r, total, next)
}
