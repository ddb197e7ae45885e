package topic

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/cmd/skein/internal/records"
	"skein/sqlstate"
)

const (
	// fetchBytes bounds the compressed response of each broker. A larger record batch still arrives, alone.
	fetchBytes          = 4 << 20
	partitionFetchBytes = 1 << 20
	// maxInflatedBytes bounds a record batch after decompression. Any record of it fits into a message to Skein.
	maxInflatedBytes = 128 << 20
	// recordOverhead is about the memory of a record without its key and value.
	recordOverhead = 80
)

// Entry is a record, or the marker that ends a Kafka transaction. A marker only moves the position.
type Entry struct {
	Next Position
	Time time.Time
}

// Batch holds consecutive records of each of some partitions.
type Batch struct {
	Records []records.Record
	epochs  []int32 // of Records
	// last has each partition's last entry.
	last  map[int32]Entry
	bytes int
}

// Through returns each partition's last entry among the first n records. All records include the markers after them.
func (b *Batch) Through(n int) map[int32]Entry {
	if n == len(b.Records) {
		return b.last
	}
	last := map[int32]Entry{}
	for i, r := range b.Records[:n] {
		last[r.Partition] = Entry{Position{r.Offset + 1, b.epochs[i]}, r.Time}
	}
	return last
}

// Split returns the first n records, and the others, or nil if there are none.
func (b *Batch) Split(n int) (head, rest *Batch) {
	if n == len(b.Records) {
		return b, nil
	}
	return &Batch{Records: b.Records[:n], epochs: b.epochs[:n], last: b.Through(n)}, &Batch{Records: b.Records[n:], epochs: b.epochs[n:], last: b.last}
}

// Limits end a batch.
type Limits struct {
	Bytes, Records int
	// Linger counts from the first entry.
	Linger time.Duration
}

func (b *Batch) below(l Limits) bool { return b.bytes < l.Bytes && len(b.Records) < l.Records }

// fill adds records of one partition, until the batch has a size. It returns the others.
func (b *Batch) fill(from []*kgo.Record, l Limits) []*kgo.Record {
	var r *kgo.Record
	for len(from) > 0 && b.below(l) {
		r, from = from[0], from[1:]
		b.bytes += recordOverhead + len(r.Key) + len(r.Value)
		for _, h := range r.Headers { // They share a buffer with the value.
			b.bytes += len(h.Key) + len(h.Value)
		}
		if !r.Attrs.IsControl() {
			b.Records = append(b.Records, records.Record{Key: r.Key, Value: r.Value, Time: r.Timestamp, Partition: r.Partition, Offset: r.Offset})
			b.epochs = append(b.epochs, r.LeaderEpoch)
		}
	}
	if r != nil {
		b.last[r.Partition] = Entry{Position{r.Offset + 1, r.LeaderEpoch}, r.Timestamp}
	}
	return from
}

// Reader reads the committed records of some partitions.
type Reader struct {
	config Config
	state  *State
	client *kgo.Client
	from   Positions
	// fetched has the positions after pending.
	fetched Positions
	// pending has the records that no batch has taken yet. Each slice is of one partition.
	pending [][]*kgo.Record
	// lastLength is the number of records in the previous batch.
	lastLength int
}

// NewReader starts to read from positions, which must be older than the state.
func NewReader(c Config, s *State, from Positions) (*Reader, error) {
	offsets := map[int32]kgo.Offset{}
	for p, at := range from {
		if err := s.checkPosition(p, at); err != nil {
			return nil, err
		}
		offsets[p] = kgo.NoResetOffset().At(at.Offset).WithEpoch(at.Epoch)
	}
	client, err := c.client(
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.Name: offsets}), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.MaxDecompressBatchBytes(maxInflatedBytes),
		kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxPartitionBytes(partitionFetchBytes), kgo.FetchMaxWait(500*time.Millisecond))
	return &Reader{config: c, state: s, client: client, from: from, fetched: maps.Clone(from)}, err
}

// Close ends the connections.
func (r *Reader) Close() { r.client.Close() }

// Read waits for an entry, and then collects more up to the limits.
// When ctx ends, it returns what it has. The reader is invalid after an error.
func (r *Reader) Read(ctx context.Context, l Limits) (*Batch, error) {
	for len(r.pending) == 0 && ctx.Err() == nil {
		if err := r.poll(ctx); err != nil {
			return nil, err
		}
	}
	lingering, cancel := context.WithTimeout(ctx, l.Linger)
	defer cancel()
	room := r.lastLength + r.lastLength/16
	b := &Batch{Records: make([]records.Record, 0, room), epochs: make([]int32, 0, room), last: map[int32]Entry{}}
	for r.drain(b, l); b.below(l) && lingering.Err() == nil; r.drain(b, l) {
		if err := r.poll(lingering); err != nil {
			return nil, err
		}
	}
	r.lastLength = len(b.Records)
	return b, nil
}

// drain moves pending records to a batch.
func (r *Reader) drain(b *Batch, l Limits) {
	for len(r.pending) > 0 && b.below(l) {
		if r.pending[0] = b.fill(r.pending[0], l); len(r.pending[0]) == 0 {
			r.pending[0], r.pending = nil, r.pending[1:]
		}
	}
}

// poll waits for fetched records, or for the end of ctx, which is no error.
func (r *Reader) poll(ctx context.Context) error {
	for _, fetch := range r.client.PollFetches(ctx) {
		for _, t := range fetch.Topics {
			if err := r.state.CheckID(idText(t.TopicID)); err != nil {
				return err
			}
			for _, p := range t.Partitions {
				if interrupted := p.Partition < 0 && errors.Is(p.Err, ctx.Err()); interrupted {
					continue
				}
				if err := r.accept(p); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// accept queues a partition's records if they continue the earlier ones. Compaction and aborted transactions leave gaps.
func (r *Reader) accept(p kgo.FetchPartition) error {
	if loss, ok := errors.AsType[*kgo.ErrDataLoss](p.Err); ok {
		return r.state.truncated(loss.Partition, loss.ConsumedTo, loss.ResetTo)
	}
	if _, ok := errors.AsType[*kgo.ErrDecompressTooLarge](p.Err); ok {
		return sqlstate.New(sqlstate.DataException, "reading topic %s: %w", r.state.Name, p.Err).
			WithHint("To go on without that batch, run the command once with --seek %d=OFFSET and the offset after it.", p.Partition)
	}
	if errors.Is(p.Err, kerr.OffsetOutOfRange) { // If the state is too old to explain it, the next reader's is not.
		return cmp.Or(r.state.checkPosition(p.Partition, Position{r.from[p.Partition].Offset, NoEpoch}), r.config.explain(p.Err))
	}
	if p.Err != nil {
		return r.config.explain(p.Err)
	}
	if len(p.Records) == 0 {
		return nil
	}
	// The client moves a first offset that lies outside the log into it.
	switch next, first := r.fetched[p.Partition].Offset, p.Records[0].Offset; {
	case first < next:
		return r.state.truncated(p.Partition, next, first)
	case first > next && p.LogStartOffset > next:
		return r.state.expired(p.Partition, next, p.LogStartOffset)
	}
	last := p.Records[len(p.Records)-1]
	r.fetched[p.Partition] = Position{last.Offset + 1, last.LeaderEpoch}
	r.pending = append(r.pending, p.Records)
	return nil
}
