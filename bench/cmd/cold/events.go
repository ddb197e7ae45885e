package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/bench/internal/skeinproc"
)

const (
	customers = 1500
	month     = 30 * 24 * time.Hour
)

var (
	firstEvent = time.Date(2026, 4, 1, 0, 0, 0, 0, time.UTC)
	systems    = []string{"android", "android", "android", "windows", "windows", "ios", "ios", "macos", "linux"}
	browsers   = []string{"chrome", "chrome", "chrome", "safari", "edge", "firefox"}
	sources    = []string{"newsletter", "search", "social", "partner"}
)

// createEvents returns the definition of the table of events in docs/guides/design-a-table.md.
func createEvents(keyed, cold bool) string {
	key, option := "", ""
	if keyed {
		key = ", id BIGINT PRIMARY KEY"
	}
	if cold {
		option = ", cold_after = '0'"
	}
	return "CREATE TABLE events (customer BIGINT, seen TIMESTAMPTZ NOT NULL, client INET, url TEXT, props JSONB" + key +
		") WITH (sort_key = 'customer, seen', replicas = 3" + option + ")"
}

// events generates a month of page views in time order. Customers, their visitors and items are skewed, and a visitor keeps
// its address and device. No column is random padding, which would make the rows' local share look small.
type events struct {
	keyed                   bool
	next                    int64
	step                    int64 // microseconds between two rows
	random                  *rand.Rand
	customer, visitor, item *rand.Zipf
}

func newEvents(keyed bool, rows int) *events {
	random := rand.New(rand.NewPCG(1, 1))
	return &events{
		keyed: keyed, step: month.Microseconds() / int64(rows), random: random,
		customer: rand.NewZipf(random, 1.1, 10, customers-1),
		visitor:  rand.NewZipf(random, 1.2, 20, 100_000),
		item:     rand.NewZipf(random, 1.2, 5, 50_000),
	}
}

// ingest commits the next n rows.
func (e *events) ingest(ctx context.Context, client *skeinproc.Client, n int) error {
	batch := e.batch(n)
	defer batch.Release()
	reader, err := array.NewRecordReader(batch.Schema(), []arrow.RecordBatch{batch})
	if err != nil {
		return err
	}
	defer reader.Release()
	_, err = client.Ingest(ctx, "events", reader)
	return err
}

func (e *events) batch(n int) arrow.RecordBatch {
	fields := []arrow.Field{
		{Name: "customer", Type: arrow.PrimitiveTypes.Int64}, {Name: "seen", Type: arrow.FixedWidthTypes.Timestamp_us},
		{Name: "client", Type: arrow.BinaryTypes.String}, {Name: "url", Type: arrow.BinaryTypes.String}, {Name: "props", Type: arrow.BinaryTypes.String},
	}
	if e.keyed {
		fields = append(fields, arrow.Field{Name: "id", Type: arrow.PrimitiveTypes.Int64})
	}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
	defer b.Release()
	for range n {
		customer := e.customer.Uint64()
		visitor := (customer<<32 | e.visitor.Uint64()) * 0x9e3779b97f4a7c15
		visitor = (visitor ^ visitor>>32) * 0x9e3779b97f4a7c15 >> 16
		url := fmt.Sprintf("https://shop%d.example/item/%d", customer, e.item.Uint64())
		if e.random.IntN(10) == 0 {
			url += "?utm_source=" + sources[e.random.IntN(len(sources))]
		}
		cents := 0
		if e.random.IntN(20) == 0 {
			cents = 99 + 100*e.random.IntN(200)
		}
		address := [4]byte{byte(1 + visitor>>24%223), byte(visitor >> 16), byte(visitor >> 8), byte(visitor)}
		b.Field(0).(*array.Int64Builder).Append(int64(customer))
		b.Field(1).(*array.TimestampBuilder).Append(arrow.Timestamp(firstEvent.UnixMicro() + e.next*e.step + e.random.Int64N(e.step)))
		b.Field(2).(*array.StringBuilder).Append(netip.AddrFrom4(address).String())
		b.Field(3).(*array.StringBuilder).Append(url)
		b.Field(4).(*array.StringBuilder).Append(fmt.Sprintf(`{"device": {"os": %q, "browser": %q}, "cents": %d, "load_ms": %d}`,
			systems[visitor>>32%uint64(len(systems))], browsers[visitor>>40%uint64(len(browsers))], cents, 40+int(300*e.random.ExpFloat64())))
		if e.keyed {
			b.Field(5).(*array.Int64Builder).Append(e.next)
		}
		e.next++
	}
	return b.NewRecordBatch()
}
