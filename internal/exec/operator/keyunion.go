package operator

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

const (
	// unionBytes bounds the sets that a producer keeps for one column. Beyond it, the column has no filter.
	unionBytes = 64 << 20
	// unionBloomWords bounds the Bloom filter that it makes of them.
	unionBloomWords = 1 << 22
)

// KeyUnion is the union of the dynamic filters of a fragment's consumers. It collects their sets, and merges them once,
// when the fragment starts. It is used by one goroutine at a time.
type KeyUnion struct {
	schema  *arrow.Schema
	acct    *mem.Account
	heard   bool
	columns []columnKeys
}

// columnKeys holds the consumers' sets for one column.
type columnKeys struct {
	any     bool // some consumer may want any value
	pieces  []keyPiece
	bytes   int
	arrived map[string]bool // by digest; false for a set that was only offered
}

// keyPiece is the set of one consumer.
type keyPiece struct {
	set       *keySet // nil for a list
	list      []byte
	count     uint64 // of the keys; of a Bloom filter an estimate
	low, high int64  // their range, which a Bloom filter lacks
}

func (p *keyPiece) isBloom() bool { return p.set != nil && p.set.span == 0 }

// NewKeyUnion returns an empty union for a fragment with the given output schema. Close it after the fragment, to
// release its memory.
func NewKeyUnion(schema *arrow.Schema, budget *mem.Budget) *KeyUnion {
	return &KeyUnion{schema: vec.PhysicalSchema(schema), acct: budget.Account("join keys"), columns: make([]columnKeys, schema.NumFields())}
}

// Close releases the union's memory.
func (u *KeyUnion) Close() { u.acct.Close() }

// Add copies the sets of one more consumer into the union. After an error nothing has changed. A column has no filter
// while a set that was offered for it is missing.
func (u *KeyUnion) Add(keys []KeySet) error {
	sets, pieces := make([]*KeySet, len(u.columns)), make([]keyPiece, len(u.columns))
	for i := range keys {
		p, err := keys[i].piece(u.schema)
		if err != nil {
			return err
		}
		sets[keys[i].Column], pieces[keys[i].Column] = &keys[i], p
	}
	for col, set := range sets {
		if c := &u.columns[col]; !c.any && (set == nil || !c.add(set, pieces[col], u.acct)) {
			c.release(u.acct)
			c.any = true
		}
	}
	u.heard = true
	return nil
}

// RequestKeys returns the columns whose offered sets the consumer must send. The union
// then expects those sets, and asks no other consumer for them.
func RequestKeys(u *KeyUnion, keys []KeySet) (columns []int, err error) {
	offers := make([]*KeySet, len(u.columns))
	for i := range keys {
		if k := &keys[i]; k.isOffer() {
			if err := k.Check(u.schema); err != nil {
				return nil, err
			}
			offers[k.Column] = k
		}
	}
	for col, offer := range offers {
		if c := &u.columns[col]; offer != nil && !c.any && c.expect(offer.Digest) {
			columns = append(columns, col)
		}
	}
	return columns, nil
}

// expect notes a digest, and reports whether it is new.
func (c *columnKeys) expect(digest []byte) bool {
	if _, known := c.arrived[string(digest)]; known {
		return false
	}
	if c.arrived == nil {
		c.arrived = map[string]bool{}
	}
	c.arrived[string(digest)] = false
	return true
}

// add keeps a copy of a set, unless an equal one is there. It returns false if there is no room.
func (c *columnKeys) add(k *KeySet, p keyPiece, acct *mem.Account) bool {
	if len(k.Digest) > 0 {
		if c.expect(k.Digest); k.isOffer() || c.arrived[string(k.Digest)] {
			return true
		}
		c.arrived[string(k.Digest)] = true
	}
	if p.count == 0 { // An empty bitmap may lie anywhere.
		return true
	}
	c.bytes += k.bytes()
	if c.bytes > unionBytes {
		return false
	}
	if p.set == nil {
		own, err := mem.Grow[byte](acct, nil, len(p.list))
		if err != nil {
			return false
		}
		p.list = append(own, p.list...)
	} else {
		if p.set.withWords(uint64(len(k.Words)), acct) == nil {
			return false
		}
		copy(p.set.words, k.Words)
	}
	c.pieces = append(c.pieces, p)
	return true
}

func (c *columnKeys) release(acct *mem.Account) {
	for _, p := range c.pieces {
		if mem.Free(acct, p.list); p.set != nil {
			mem.Free(acct, p.set.words)
		}
	}
	c.pieces = nil
}

// unite replaces the pieces by one set. It returns nil if any value may be wanted, or if there is no memory.
func (c *columnKeys) unite(acct *mem.Account) *keySet {
	for _, arrived := range c.arrived {
		c.any = c.any || !arrived
	}
	if c.any {
		return nil
	}
	if len(c.pieces) == 0 {
		return &keySet{span: 64, words: []uint64{0}}
	}
	if p := c.pieces[0]; len(c.pieces) == 1 && p.set != nil {
		p.set.count = p.count
		return p.set
	}
	all := roomFor(c.pieces, acct)
	if all == nil {
		return nil
	}
	for _, p := range c.pieces {
		if mem.Interrupted(acct) != nil {
			return nil
		}
		if p.set == nil {
			all.includeList(p.low, p.list)
		} else {
			all.include(p.set)
		}
	}
	c.release(acct)
	c.pieces = []keyPiece{{set: all, count: all.count, low: int64(all.low), high: int64(all.low + all.span - 1)}}
	return all
}

// roomFor returns an empty set large enough for all pieces. It is exact if all pieces are exact and their range is
// dense enough.
func roomFor(pieces []keyPiece, acct *mem.Account) *keySet {
	low, high := int64(math.MaxInt64), int64(math.MinInt64)
	var all, count, widest, bloom uint64
	for _, p := range pieces {
		if all += p.count; p.isBloom() {
			bloom = max(bloom, uint64(len(p.set.words)))
			continue
		}
		low, high, count = min(low, p.low), max(high, p.high), count+p.count
		if p.set != nil {
			widest = max(widest, p.set.span)
		}
	}
	// Lists are sorted, so they fill even a sparse bitmap faster than a Bloom filter.
	var s *keySet
	if bloom == 0 && uint64(high)-uint64(low) < max(sparseSpan(count), widest) {
		s = newExactSet(low, high, acct)
	} else {
		s = newBloomSet(max(bloom, min(bloomWords(count), unionBloomWords)), acct)
	}
	if s == nil {
		return nil
	}
	s.count = all
	if bloom == 0 {
		s.bounds = &[2]int64{low, high}
	}
	return s
}

// pushKeys puts the filters as deep as possible below an operator that has not begun.
func pushKeys(u *KeyUnion, op Operator) Operator {
	if !u.heard {
		return op
	}
	for col := range u.columns {
		if set := u.columns[col].unite(u.acct); set != nil {
			f := &DynamicFilter{}
			f.ready.Store(set)
			op = PushFilter(op, col, f)
		}
	}
	return op
}
