package exchange

import (
	"math"
	"math/bits"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// hashRouter gathers rows per partition and sends batches of about threshold.RoutedRows.
type hashRouter struct {
	in     *arrow.Schema
	hasher hashing.PartitionHasher
	grain  uint // see Partitioning
	acct   *mem.Account
	stores []*rowstore.Store
	place  modulus // of hashes: their partition
	parts  []int32 // by row of the batch: its partition
	ends   []int32 // by partition: where its rows end in sel
	sel    []int32 // rows of the batch, by partition; there may be more elements
	runs   []keyRun
	gone   []bool // by partition: nobody wants its rows
	spare  *spareStores

	divider divider // nil: a hash of the keys decides

	frequent *frequentKeys // nil: there are none

	spread bool  // see Partitioning.SpreadNulls
	next   int32 // partition for the next row that may go anywhere
}

// modulus is a divisor whose remainders take no division. A hash modulo the number
// of partitions is a row's partition, which all nodes of a query must agree on.
type modulus struct{ by, inverse uint64 }

func newModulus(by int) modulus {
	return modulus{by: uint64(by), inverse: math.MaxUint64 / uint64(by)}
}

// of is x modulo the divisor: the quotient that the inverse gives is right or one
// too small.
func (m modulus) of(x uint64) uint64 {
	q, _ := bits.Mul64(x, m.inverse)
	r := x - q*m.by
	if r >= m.by {
		r -= m.by
	}
	return r
}

// spareStores are stores whose rows have been read. Filling them again saves
// allocating, clearing and growing memory for every batch.
type spareStores struct {
	limit int

	mu     sync.Mutex
	closed bool
	list   []spareStore
}

type spareStore struct {
	store *rowstore.Store
	acct  *mem.Account // holds its memory
}

// put keeps a store unless there are enough.
func (s *spareStores) put(store *rowstore.Store, acct *mem.Account) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.list) >= s.limit {
		return false
	}
	s.list = append(s.list, spareStore{store, acct})
	return true
}

// take returns an empty store whose memory acct holds from now on, nil if there
// is none.
func (s *spareStores) take(acct *mem.Account) *rowstore.Store {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.list)
	if n == 0 {
		return nil
	}
	last := s.list[n-1]
	s.list = s.list[:n-1]
	mem.Absorb(acct, last.acct)
	last.store.Reset()
	return last.store
}

func (s *spareStores) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for _, spare := range s.list {
		spare.acct.Close()
	}
	s.list = nil
}

func (r *hashRouter) schema() *arrow.Schema { return r.in }

func (r *hashRouter) add(f *Fanout, b *columnar.Batch) error {
	switch {
	case r.divider != nil:
		r.parts = r.divider.divide(b, r.parts[:0])
	case r.frequent != nil:
		if err := r.placeFrequent(f, b); err != nil {
			return err
		}
	case r.spread:
		r.placeRows(r.hasher.HashGrains(b, r.grain))
	default:
		return r.addHashed(f, b)
	}
	if r.spread {
		r.spreadNulls(b)
	}
	return r.addDivided(f, b, r.sortRows(b))
}

// addHashed is add where nothing but the hash of its keys says where a row goes.
func (r *hashRouter) addHashed(f *Fanout, b *columnar.Batch) error {
	if r.grain > 0 && r.findRuns(b) {
		if r.long(b) {
			return r.addRuns(f, b)
		}
		return r.addDivided(f, b, r.divideRuns(b))
	}
	r.placeRows(r.hasher.HashGrains(b, r.grain))
	return r.addDivided(f, b, r.sortRows(b))
}

// spreadNulls changes parts for rows with a NULL among their keys: each goes to the
// partition after that of the one before.
func (r *hashRouter) spreadNulls(b *columnar.Batch) {
	for _, k := range r.hasher.Keys {
		v := b.Cols[k]
		if v.Valid == nil {
			continue
		}
		for i := range r.parts {
			if !v.IsNull(vec.RowAt(b.Sel, i)) {
				continue
			}
			r.parts[i] = r.anywhere()
		}
	}
}

// anywhere is the partition after that of the last row that might go anywhere.
func (r *hashRouter) anywhere() int32 {
	p := r.next
	if r.next++; int(r.next) == len(r.ends) {
		r.next = 0
	}
	return p
}

// addDivided gathers the rows that are sorted into sel by partition; those of each
// end at ends.
func (r *hashRouter) addDivided(f *Fanout, b *columnar.Batch, ends []int32) error {
	from := int32(0)
	for p, to := range ends {
		sel := r.sel[from:to]
		from = to
		if len(sel) == 0 {
			continue
		}
		if err := r.gather(f, p, b.Cols, sel); err != nil {
			return err
		}
	}
	return nil
}

// gather copies the rows of one partition that are at sel.
func (r *hashRouter) gather(f *Fanout, p int, cols []*columnar.Vector, sel []int32) error {
	gone := f.outputs[p].isGone()
	if !gone {
		if err := r.stores[p].Append(cols, sel, len(sel)); err != nil {
			return err
		}
	}
	return r.settle(f, p, gone)
}

// settle sends what was gathered for a partition once that is enough. If nobody wants
// it, it is dropped.
func (r *hashRouter) settle(f *Fanout, p int, gone bool) error {
	switch {
	case gone:
		r.stores[p].Free()
		return nil
	case r.stores[p].Len() < threshold.RoutedRows.Int() && r.stores[p].Size() < f.messageBytes():
		return nil
	}
	return r.send(f, p)
}

// placeRows finds the partition of each row by its hash.
func (r *hashRouter) placeRows(hashes []uint64) {
	r.parts = vec.Resize(r.parts, len(hashes))
	parts, place := r.parts[:len(hashes)], r.place
	for i, h := range hashes {
		parts[i] = int32(place.of(h))
	}
}

// sortRows sorts the rows of a batch into sel by partition and returns where those of
// each end.
func (r *hashRouter) sortRows(b *columnar.Batch) []int32 {
	r.sel = vec.Resize(r.sel, len(r.parts)+1)
	// Counters in memory make every row wait for the one before.
	if len(r.ends) <= threshold.FewPartitions.Int() {
		r.pickRows()
	} else {
		r.countRows()
	}
	if b.Sel != nil {
		for i, row := range r.sel[:len(r.parts)] {
			r.sel[i] = b.Sel[row]
		}
	}
	return r.ends
}

// pickRows fills sel and ends with the rows of one partition after the other. The
// last element of sel is spare.
func (r *hashRouter) pickRows() {
	parts, sel, at := r.parts, r.sel, 0
	for p := range r.ends {
		for i, part := range parts {
			sel[at] = int32(i)
			if part == int32(p) {
				at++
			}
		}
		r.ends[p] = int32(at)
	}
}

// countRows is pickRows in two rounds, however many partitions there are.
func (r *hashRouter) countRows() {
	ends, sel := r.ends, r.sel
	clear(ends)
	for _, p := range r.parts {
		ends[p]++
	}
	toStarts(ends)
	for i, p := range r.parts {
		sel[ends[p]] = int32(i)
		ends[p]++
	}
}

// toStarts turns how many there are of each into where those of each begin.
func toStarts(counts []int32) {
	start := int32(0)
	for p, n := range counts {
		counts[p], start = start, start+n
	}
}

// send sends the rows gathered for a partition and begins with the next ones, which are
// packed if their consumer takes that: who reads them here would only have to unpack them.
func (r *hashRouter) send(f *Fanout, p int) error {
	full := r.stores[p]
	next := r.spare.take(r.acct)
	fresh := next == nil
	if fresh {
		next = full.CloneEmpty()
	}
	next.Pack(f.outputs[p].packs.Load())
	r.stores[p] = next
	if fresh && full.Len() >= threshold.RoutedRows.Int() {
		if err := next.Presize(threshold.RoutedRows.Int() + threshold.BatchRows.Int()); err != nil {
			return err
		}
	}
	return r.handOver(f, p, full)
}

// handOver sends the rows of a store with their memory.
func (r *hashRouter) handOver(f *Fanout, p int, full *rowstore.Store) error {
	acct := mem.Split(r.acct, full.Held())
	b := &ownedBatch{batch: full.PackedBatch(), acct: acct}
	if acct.Held() <= f.queueBytes() { // a store that grew for large rows is not reused
		b.store, b.spare = full, r.spare
	}
	return f.send(b, f.outputs[p:p+1])
}

// end sends what is left.
func (r *hashRouter) end(f *Fanout) error {
	for p, store := range r.stores {
		if store.Len() == 0 {
			continue
		}
		r.stores[p] = nil
		if err := r.handOver(f, p, store); err != nil {
			return err
		}
	}
	return nil
}

func (r *hashRouter) close() {
	r.spare.close()
	r.acct.Close()
}

// teeRouter copies every batch once, for all consumers.
type teeRouter struct {
	in   *arrow.Schema
	acct *mem.Account
}

func (r *teeRouter) schema() *arrow.Schema { return r.in }

func (r *teeRouter) add(f *Fanout, b *columnar.Batch) error {
	store, err := rowstore.New(r.in, r.acct)
	if err != nil {
		return err
	}
	if err := store.Append(b.Cols, b.Sel, b.Len); err != nil {
		return err
	}
	return f.send(&ownedBatch{batch: store.PackedBatch(), acct: mem.Split(r.acct, store.Held())}, f.outputs)
}

func (r *teeRouter) end(*Fanout) error { return nil }
func (r *teeRouter) close()            { r.acct.Close() }
