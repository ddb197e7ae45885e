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

// recordOverhead is about the memory of a record without its key and value.
const recordOverhead = 80

// Entry is a record, or the marker that ends a Kafka transaction. A marker only moves the position.
type Entry struct {
	Next Position
	// Time is that of the last record, or zero. A marker has the broker's clock, which may be far ahead of the next records.
	Time time.Time
	// Awaits is set if the entry only announces the record at Next, which waits for this key change. See Admit.
	Awaits string
}

// Batch holds consecutive records of each of some partitions.
type Batch struct {
	Records []records.Record
	// InTimeOrder says that no record has an earlier timestamp than the one before it.
	InTimeOrder bool
	epochs      []int32 // of Records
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
		last[r.Partition] = Entry{Next: Position{r.Offset + 1, b.epochs[i]}, Time: r.Time}
	}
	return last
}

// Split returns the first n records, and the others, or nil if there are none.
func (b *Batch) Split(n int) (head, rest *Batch) {
	if n == len(b.Records) {
		return b, nil
	}
	head = &Batch{Records: b.Records[:n], InTimeOrder: b.InTimeOrder, epochs: b.epochs[:n], last: b.Through(n)}
	rest = &Batch{Records: b.Records[n:], InTimeOrder: b.InTimeOrder, epochs: b.epochs[n:], last: b.last}
	return head, rest
}

// Limits end a batch.
type Limits struct {
	Bytes, Records int
	// Linger counts from the first entry.
	Linger time.Duration
}

func (b *Batch) below(l Limits) bool { return b.bytes < l.Bytes && len(b.Records) < l.Records }

// fill adds records of one partition, until the batch has a size or the next record is part of a key change.
// It takes at least one, and returns the others.
func (b *Batch) fill(from []*kgo.Record, l Limits) []*kgo.Record {
	reached := b.last[from[0].Partition].Time
	for {
		r := from[0]
		b.bytes += recordOverhead + sizeOf(r)
		if !r.Attrs.IsControl() {
			b.Records, b.epochs = append(b.Records, recordOf(r)), append(b.epochs, r.LeaderEpoch)
			reached = r.Timestamp
		}
		if from = from[1:]; len(from) == 0 || !b.below(l) || keyChangeOf(from[0]) != nil {
			b.last[r.Partition] = Entry{Next: Position{r.Offset + 1, r.LeaderEpoch}, Time: reached}
			return from
		}
	}
}

func sizeOf(r *kgo.Record) int {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers { // They share a buffer with the value.
		n += len(h.Key) + len(h.Value)
	}
	return n
}

func recordOf(r *kgo.Record) records.Record {
	record := records.Record{Key: r.Key, Value: r.Value, Time: r.Timestamp, Partition: r.Partition, Offset: r.Offset, KeyChange: keyChangeOf(r)}
	record.KeySchema, record.ValueSchema = schemaHeaders(r)
	return record
}

// Reader reads the committed records of some partitions.
type Reader struct {
	// Admit and Identify may be set before the first Read.
	Admit    Admit
	Identify Identify

	budget *budget
	config Config
	state  *State
	client *kgo.Client
	from   Positions
	// fetched has the positions after pending.
	fetched Positions
	// pending has the records that no batch has taken yet. Each slice is of one partition.
	pending [][]*kgo.Record
	held    map[int32]*hold
	gaps    map[int32]Gap
	// lastLength is the number of records in the previous batch.
	lastLength int
}

// NewReader starts to read from positions, which must be older than the state. Their partitions must be reachable in it.
func NewReader(c Config, s *State, from Positions) (*Reader, error) {
	for p, at := range from {
		if err := s.checkPosition(p, at); err != nil {
			return nil, err
		}
	}
	return newReader(c, s, from, kgo.ReadCommitted())
}

func newReader(c Config, s *State, from Positions, level kgo.IsolationLevel) (*Reader, error) {
	offsets := map[int32]kgo.Offset{}
	for p, at := range from {
		offsets[p] = offsetOf(at)
	}
	budget, err := newBudget(c)
	if err != nil {
		return nil, err
	}
	client, err := c.client(append(budget.options(min(s.brokers, len(from))), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.Name: offsets}), kgo.ConsumeResetOffset(kgo.NoResetOffset()))...)
	return &Reader{config: c, state: s, client: client, budget: budget, from: from, fetched: maps.Clone(from), held: map[int32]*hold{}}, err
}

func offsetOf(at Position) kgo.Offset { return kgo.NoResetOffset().At(at.Offset).WithEpoch(at.Epoch) }

// Close ends the connections.
func (r *Reader) Close() { r.client.Close() }

// Read waits for an entry, and then collects more up to the limits.
// When ctx ends, it returns what it has. The reader is invalid after an error.
func (r *Reader) Read(ctx context.Context, l Limits) (*Batch, error) {
	room := r.lastLength + r.lastLength/16
	b := &Batch{Records: make([]records.Record, 0, room), epochs: make([]int32, 0, room), last: map[int32]Entry{}}
	for len(b.last) == 0 && ctx.Err() == nil {
		if err := r.collect(ctx, forever, b, l); err != nil {
			return nil, err
		}
	}
	for end := time.Now().Add(l.Linger); b.below(l) && time.Now().Before(end) && ctx.Err() == nil; {
		if err := r.collect(ctx, time.Until(end), b, l); err != nil {
			return nil, err
		}
	}
	r.lastLength = len(b.Records)
	return b, nil
}

// collect adds the records at hand to a batch. If there are none, it first waits for a fetch.
func (r *Reader) collect(ctx context.Context, wait time.Duration, b *Batch, l Limits) error {
	if len(r.pending) == 0 && len(r.held) > 0 {
		if err := r.release(ctx); err != nil {
			return err
		}
		wait = min(wait, HoldInterval)
	}
	if len(r.pending) == 0 {
		r.shed()
		waiting, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		if err := r.poll(waiting); err != nil {
			return err
		}
		if err := r.identifyPending(ctx); err != nil {
			return err
		}
	}
	for len(r.pending) > 0 && b.below(l) {
		rest, err := r.take(ctx, r.pending[0], b, l)
		if err != nil {
			return err
		}
		r.pending[0] = rest
		if len(rest) == 0 {
			r.pending[0], r.pending = nil, r.pending[1:]
		}
	}
	return nil
}

// take moves the first records of a run to a batch, or all to their partition's hold. It returns the others.
func (r *Reader) take(ctx context.Context, run []*kgo.Record, b *Batch, l Limits) ([]*kgo.Record, error) {
	first := run[0]
	if h := r.held[first.Partition]; h != nil {
		h.runs = append(h.runs, run)
		return nil, nil
	}
	if r.Admit != nil && keyChangeOf(first) != nil {
		if id, err := r.awaited(ctx, first); err != nil || id != "" {
			r.held[first.Partition] = &hold{runs: [][]*kgo.Record{run}}
			b.last[first.Partition] = Entry{Next: Position{first.Offset, first.LeaderEpoch}, Time: first.Timestamp, Awaits: id}
			return nil, err
		}
	}
	return b.fill(run, l), nil
}

// poll waits for fetched records, or for the end of ctx, which is no error.
func (r *Reader) poll(ctx context.Context) error {
	fetches := r.client.PollFetches(ctx)
	if interrupted := ctx.Err() != nil && errors.Is(fetches.Err0(), ctx.Err()); interrupted && fetches.NumRecords() == 0 {
		return nil
	}
	r.budget.renew(r.client)
	for _, fetch := range fetches {
		for _, t := range fetch.Topics {
			if err := r.state.CheckID(idText(t.TopicID)); err != nil {
				return err
			}
			for _, p := range t.Partitions {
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
	if p.Err != nil && !errors.Is(p.Err, errOverBudget) {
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
	r.noteGaps(r.fetched[p.Partition].Offset, p)
	last := p.Records[len(p.Records)-1]
	r.fetched[p.Partition] = Position{last.Offset + 1, last.LeaderEpoch}
	r.pending = append(r.pending, p.Records)
	return nil
}
