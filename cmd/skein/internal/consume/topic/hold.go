package topic

import (
	"bytes"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"skein/cmd/skein/internal/records"
)

const (
	// maxHeldBytes bounds the records behind those that wait. Beyond it they are dropped, and fetched again.
	maxHeldBytes = 32 << 20
	// HoldInterval is the longest time after which a reader asks again about a record that waits.
	HoldInterval = 100 * time.Millisecond
)

// Admit returns "" if a record with a key change may follow the records that were read so far.
// Otherwise it returns the id of the change, and the partition waits. It may be asked again after it has agreed.
type Admit func(context.Context, *records.Record) (awaited string, _ error)

// hold has the fetched records of a partition that waits, starting with the one that was not admitted.
type hold struct {
	runs [][]*kgo.Record
	// stopped says that the client no longer fetches the partition.
	stopped bool
}

func (r *Reader) awaited(ctx context.Context, fetched *kgo.Record) (string, error) {
	record := recordOf(fetched)
	return r.Admit(ctx, &record)
}

// release queues the partitions whose wait has ended.
func (r *Reader) release(ctx context.Context) error {
	for p, h := range r.held {
		if id, err := r.awaited(ctx, h.runs[0][0]); err != nil {
			return err
		} else if id != "" {
			continue
		}
		r.pending = append(r.pending, h.runs...)
		if delete(r.held, p); h.stopped {
			r.client.AddConsumePartitions(map[string]map[int32]kgo.Offset{r.config.Name: {p: offsetOf(r.fetched[p])}})
		}
	}
	return nil
}

// shed keeps only the first record of each partition that waits, if they have too many. Nothing may be pending.
func (r *Reader) shed() {
	if r.heldBytes() <= maxHeldBytes {
		return
	}
	var partitions []int32
	for p, h := range r.held {
		if !h.stopped {
			first := detached(h.runs[0][0])
			*h = hold{runs: [][]*kgo.Record{{first}}, stopped: true}
			r.fetched[p], partitions = Position{first.Offset + 1, first.LeaderEpoch}, append(partitions, p)
		}
	}
	r.client.RemoveConsumePartitions(map[string][]int32{r.config.Name: partitions})
}

// heldBytes also counts a share of the response that each run keeps in memory.
func (r *Reader) heldBytes() (n int) {
	for _, h := range r.held {
		for i := 0; i < len(h.runs) && !h.stopped; i++ {
			n += partitionFetchBytes
			for _, record := range h.runs[i] {
				n += fetchedOverhead + sizeOf(record)
			}
		}
	}
	return n
}

// detached returns a copy that shares no memory with its fetch.
func detached(r *kgo.Record) *kgo.Record {
	c := *r
	c.Key, c.Value, c.Headers = bytes.Clone(r.Key), bytes.Clone(r.Value), nil
	for _, h := range r.Headers {
		c.Headers = append(c.Headers, kgo.RecordHeader{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	return &c
}
