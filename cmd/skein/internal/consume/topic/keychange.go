package topic

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/cmd/skein/internal/records"
)

const (
	oldKeyHeader = "__debezium.oldkey"
	newKeyHeader = "__debezium.newkey"
	// idHeader is added by the reader, so that the result of Identify stays with a fetched record.
	idHeader = "skein.move"
	// maxIdentified bounds the records of one call of Identify.
	maxIdentified = 4096
)

// Identify sets KeyChange.ID in records, which are in the order of their partitions. It may see a record again.
type Identify func(context.Context, []records.Record) error

func keyChangeOf(r *kgo.Record) (change *records.KeyChange) {
	for _, h := range r.Headers {
		switch {
		case change == nil && (h.Key == oldKeyHeader || h.Key == newKeyHeader):
			change = &records.KeyChange{OtherKey: h.Value, Creates: h.Key == oldKeyHeader}
		case change != nil && h.Key == idHeader:
			change.ID = string(h.Value)
		}
	}
	return change
}

// identifyPending passes the key changes of the last fetch to Identify.
func (r *Reader) identifyPending(ctx context.Context) error {
	if r.Identify == nil {
		return nil
	}
	var all []*kgo.Record
	for _, run := range r.pending {
		for _, fetched := range run {
			if keyChangeOf(fetched) != nil {
				all = append(all, fetched)
			}
		}
	}
	for some := range slices.Chunk(all, maxIdentified) {
		halves := make([]records.Record, len(some))
		for i, fetched := range some {
			halves[i] = recordOf(fetched)
		}
		if err := r.Identify(ctx, halves); err != nil {
			return err
		}
		for i, fetched := range some {
			fetched.Headers = append(slices.Clip(fetched.Headers), kgo.RecordHeader{Key: idHeader, Value: []byte(halves[i].KeyChange.ID)})
		}
	}
	return nil
}
