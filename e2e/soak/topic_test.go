//go:build linux

package soak

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

const (
	topicName        = "events"
	partitions       = 3
	recordsPerBatch  = 32 // for each partition
	eventTTL         = time.Minute
	rollupPeriodSecs = 10
	// payloadBytes is large, so that rows which stay on disk soon outweigh the store's own files.
	payloadBytes = 1024
)

// event is what the test remembers of a record. Its index in its partition is its offset, and its column seq.
type event struct {
	at             time.Time
	customer, cost int
	payloadDigest  [md5.Size]byte
}

// topic feeds the table events through `skein consume`. The table has no key, so it would keep a repeated record.
// Its rows expire, and the rollup keeps their totals.
type topic struct {
	cluster            *cluster
	kafka              *kgo.Client
	consumer           *process
	producer, consumed *workload
	events             [partitions][]event // The producer owns them until the load stops.
}

func startTopic(c *cluster) *topic {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, topicName))
	harness.NoError(c.t, err)
	c.t.Cleanup(broker.Close)
	kafka, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.DefaultProduceTopic(topicName), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	harness.NoError(c.t, err)
	c.t.Cleanup(kafka.Close)
	c.exec(fmt.Sprintf(`CREATE TABLE events (part int, seq bigint, at timestamptz, customer int, cost int, payload text)
		WITH (sort_key = 'customer, at', ttl = '%.0f seconds')`, eventTTL.Seconds()))
	consumer := c.addCommand("consumer", "", "consume", "--brokers", broker.ListenAddrs()[0], "--topic", topicName, "--table", "events",
		"--addr", c.gateways[killedGateway].flight)
	c.awaitRows("SELECT count(*) FROM skein_offsets_events", fmt.Sprint(partitions))
	return &topic{cluster: c, kafka: kafka, consumer: consumer}
}

func (p *topic) run(l *load) {
	dial := p.cluster.gateways[steadyGateway].overPostgres
	p.producer = &workload{name: "producer", pace: time.Second, step: p.produce}
	p.consumed = &workload{name: "consumer", pace: 2 * time.Second, dial: dial, step: whenChanged("SELECT sum(next_offset) FROM skein_offsets_events")}
	l.start(p.producer)
	l.start(p.consumed)
	l.start(&workload{name: "retention", pace: 20 * time.Second, dial: dial, step: p.deleteConsumed, slow: true})
	l.start(&workload{name: "expiry", pace: 10 * time.Second, dial: dial, step: whenChanged("SELECT min(at) FROM events HAVING count(*) > 0"), slow: true})
}

func (p *topic) produce(ctx context.Context, _ *session, random *rand.Rand) error {
	var records []*kgo.Record
	for i := range partitions * recordsPerBatch {
		var noise []byte
		for len(noise) < payloadBytes {
			noise = binary.LittleEndian.AppendUint64(noise, random.Uint64())
		}
		part, payload := i%partitions, base64.StdEncoding.AppendEncode(nil, noise)
		e := event{time.Now().Truncate(time.Microsecond), random.IntN(customers), random.IntN(1000), md5.Sum(payload)}
		value := fmt.Appendf(nil, `{"part": %d, "seq": %d, "at": %q, "customer": %d, "cost": %d, "payload": "%s"}`,
			part, len(p.events[part]), e.at.Format(time.RFC3339Nano), e.customer, e.cost, payload)
		records = append(records, &kgo.Record{Partition: int32(part), Timestamp: e.at, Value: value})
		p.events[part] = append(p.events[part], e)
	}
	return p.kafka.ProduceSync(ctx, records...).FirstErr()
}

// deleteConsumed bounds the broker's memory.
func (p *topic) deleteConsumed(ctx context.Context, s *session, _ *rand.Rand) error {
	rows, err := s.query(ctx, "SELECT partition, next_offset FROM skein_offsets_events")
	if err != nil {
		return err
	}
	var consumed kadm.Offsets
	for _, row := range rows {
		var part int32
		var next int64
		if _, err := fmt.Sscanf(row, "%d,%d", &part, &next); err != nil {
			return err
		}
		consumed.AddOffset(topicName, part, next, -1)
	}
	_, err = kadm.NewClient(p.kafka).DeleteRecords(ctx, consumed)
	return err
}

// check ends the expiry, and compares the table and its rollup with the produced records.
func (p *topic) check() {
	c := p.cluster
	c.exec("ALTER TABLE events RESET (ttl)")
	mayHaveExpired := time.Now().Add(-eventTTL)
	var offsets []string
	for part, events := range p.events {
		offsets = append(offsets, fmt.Sprintf("%d,%d,0", part, len(events)))
	}
	c.awaitRows("SELECT partition, next_offset, rejected FROM skein_offsets_events", offsets...)

	got := c.rows("SELECT part, seq, epoch_us(at), customer, cost, md5(payload) FROM events")
	var want []string
	for part, events := range p.events {
		for seq, e := range events {
			row := fmt.Sprintf("%d,%d,%d,%d,%d,%x", part, seq, e.at.UnixMicro(), e.customer, e.cost, e.payloadDigest)
			if _, stored := slices.BinarySearch(got, row); stored || e.at.After(mayHaveExpired) {
				want = append(want, row)
			}
		}
	}
	if err := sameRows("the consumer's table", want, got); err != nil {
		c.t.Error(err)
	}
	c.awaitRows("SELECT extract(epoch FROM period)::bigint, part, n, cost, seqs FROM event_rollup", p.rollup()...)
	c.t.Logf("the rollup has all %d records, and the table the last %d", partitions*len(p.events[0]), len(got))
}

// rollup computes the rows of event_rollup from all produced records.
func (p *topic) rollup() (rows []string) {
	for part, events := range p.events {
		type totals struct{ n, cost, seqs int }
		periods := map[int64]totals{}
		for seq, e := range events {
			period := e.at.Unix() / rollupPeriodSecs * rollupPeriodSecs
			t := periods[period]
			periods[period] = totals{t.n + 1, t.cost + e.cost, t.seqs + seq}
		}
		for period, t := range periods {
			rows = append(rows, fmt.Sprintf("%d,%d,%d,%d,%d", period, part, t.n, t.cost, t.seqs))
		}
	}
	return rows
}
