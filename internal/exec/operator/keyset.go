package operator

import (
	"context"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/planner"
)

const (
	// MaxKeyWords bounds the sets of keys that leave their fragment, to 1 MiB: more
	// would cost about as much as the rows that they save.
	MaxKeyWords = 1 << 17
	// allKeyWords bounds those for one exchange together, to half of what a message
	// between nodes may have.
	allKeyWords = 8 * MaxKeyWords
)

// KeySet is which values of one column of an exchange its consumer looks for: rows
// with others are dropped by a join. It may contain more.
type KeySet struct {
	Column int
	// Exact sets are a bitmap of the values from Low on, which is a multiple of 64;
	// others are a Bloom filter, whose words are a power of two.
	Exact bool
	Low   int64
	Words []uint64
}

// Check reports what keeps a set that came from elsewhere from being used with the
// rows of a schema.
func (k *KeySet) Check(schema *arrow.Schema) error {
	n := len(k.Words)
	switch {
	case k.Column < 0 || k.Column >= schema.NumFields() || !planner.HasKeySets(schema.Field(k.Column).Type):
		return execerr.Malformed("there are no sets of keys for column %d of %s", k.Column, schema)
	case n == 0 || n > MaxKeyWords:
		return execerr.Malformed("a set of keys has %d words", n)
	case k.Exact && (k.Low%64 != 0 || k.Low+int64(n)*64-1 < k.Low):
		return execerr.Malformed("a set of keys has %d words from %d on", n, k.Low)
	case !k.Exact && n&(n-1) != 0:
		return execerr.Malformed("a Bloom filter has %d words", n)
	}
	return nil
}

func (k *KeySet) set() *keySet {
	if k.Exact {
		return &keySet{low: uint64(k.Low), span: uint64(len(k.Words)) * 64, words: k.Words}
	}
	return &keySet{shift: bloomShift(uint64(len(k.Words))), words: k.Words}
}

// NoKeys says of an exchange with that schema that no row is looked for.
func NoKeys(schema *arrow.Schema) []KeySet {
	var none []KeySet
	for c, f := range vec.PhysicalSchema(schema).Fields() {
		if planner.HasKeySets(f.Type) {
			none = append(none, KeySet{Column: c, Exact: true, Words: []uint64{0}})
		}
	}
	return none
}

// KeyAwaiter is an exchange whose producer does not begin before its consumers
// have said which keys they look for, or a while has passed.
type KeyAwaiter interface {
	Operator
	// Announce is called once, before the first Next, if there is one. Columns without a
	// set may have any value. The sets are valid during the call, and failing to pass
	// them on harms nobody.
	Announce(ctx context.Context, keys []KeySet)
}

// announceOp reads an exchange whose producer waits for keys. All joins above have
// loaded their stored sides by the time they read from it: what they look for is
// known then, or never will be.
type announceOp struct {
	input KeyAwaiter
	wants []soughtColumn
	asked bool
}

// NewKeyAnnouncer returns an operator that reads an exchange. Before its first read it
// sends the producer the dynamic filters that were pushed down to it.
func NewKeyAnnouncer(input KeyAwaiter) Operator { return &announceOp{input: input} }

// soughtColumn is a runtime filter that could be followed to an exchange.
type soughtColumn struct {
	col    int
	filter *DynamicFilter
}

func (o *announceOp) Schema() *arrow.Schema { return o.input.Schema() }
func (o *announceOp) Close() error          { return o.input.Close() }

func (o *announceOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if !o.asked {
		o.asked = true
		o.input.Announce(ctx, o.keys())
	}
	return o.input.Next(ctx)
}

// ReceivedBytes is what came over the network, for the meter above.
func (o *announceOp) ReceivedBytes() int64 {
	if r, ok := o.input.(interface{ ReceivedBytes() int64 }); ok {
		return r.ReceivedBytes()
	}
	return 0
}

func (o *announceOp) keys() []KeySet {
	var out []KeySet
	words := 0
	for _, w := range o.wants {
		s := w.filter.ready.Load()
		if s == nil || len(s.words) > MaxKeyWords || words+len(s.words) > allKeyWords {
			continue
		}
		words += len(s.words)
		out = append(out, s.told(w.col))
	}
	return out
}

// told is the set as others are told it, for a column of an exchange.
func (s *keySet) told(column int) KeySet {
	return KeySet{Column: column, Exact: s.span > 0, Low: int64(s.low), Words: s.words}
}

// KeyUnion is what all consumers of a fragment look for together. It is used by
// one goroutine at a time.
type KeyUnion struct {
	schema  *arrow.Schema
	acct    *mem.Account
	heard   bool
	columns []*keySet // nil where any value may be wanted
}

// NewKeyUnion is for the rows of a fragment with that schema. Close gives its memory
// back, when the fragment is closed.
func NewKeyUnion(schema *arrow.Schema, budget *mem.Budget) *KeyUnion {
	return &KeyUnion{schema: vec.PhysicalSchema(schema), acct: budget.Account("join keys"), columns: make([]*keySet, schema.NumFields())}
}

// Close gives the memory back.
func (u *KeyUnion) Close() { u.acct.Close() }

// Add adds what one more consumer looks for, and keeps no reference to it. After an
// error nothing has changed.
func (u *KeyUnion) Add(keys []KeySet) error {
	sets := make([]*keySet, len(u.columns))
	for i := range keys {
		if err := keys[i].Check(u.schema); err != nil {
			return err
		}
		sets[keys[i].Column] = keys[i].set()
	}
	for col, set := range sets {
		old := u.columns[col]
		switch {
		case set == nil || u.heard && old == nil:
			u.columns[col] = nil
		case !u.heard:
			u.columns[col] = set.clone(u.acct)
		default:
			u.columns[col] = united(old, set, u.acct)
		}
		if old != nil {
			mem.Free(u.acct, old.words)
		}
	}
	u.heard = true
	return nil
}

// pushKeys puts the filters as deep as possible below an operator that has not begun.
func pushKeys(u *KeyUnion, op Operator) Operator {
	for col, set := range u.columns {
		if set != nil {
			f := &DynamicFilter{}
			f.ready.Store(set)
			op = PushFilter(op, col, f)
		}
	}
	return op
}

// clone is a set of its own with the same members, nil if there is no memory for it.
func (s *keySet) clone(acct *mem.Account) *keySet {
	out := *s
	own := out.withWords(uint64(len(s.words)), acct)
	if own != nil {
		copy(own.words, s.words)
	}
	return own
}

// united is a new set with the members of both, nil if there is no memory for it.
func united(a, b *keySet, acct *mem.Account) *keySet {
	switch { // an empty one may lie anywhere
	case a.span > 0 && a.members() == 0:
		return b.clone(acct)
	case b.span > 0 && b.members() == 0:
		return a.clone(acct)
	}
	out := roomForBoth(a, b, acct)
	if out != nil {
		out.include(a)
		out.include(b)
	}
	return out
}

// roomForBoth is an empty set that can take the members of two: exact if both are
// and lie close enough together.
func roomForBoth(a, b *keySet, acct *mem.Account) *keySet {
	if a.span > 0 && b.span > 0 {
		low, high := min(int64(a.low), int64(b.low)), max(int64(a.low+a.span-1), int64(b.low+b.span-1))
		if uint64(high)-uint64(low) < max(exactSpan(a.members()+b.members()), a.span, b.span) {
			return newExactSet(low, high, acct)
		}
		return newBloomSet(bloomWords(a.members()+b.members()), acct)
	}
	size := uint64(1)
	for _, s := range []*keySet{a, b} {
		if s.span > 0 {
			size = max(size, bloomWords(s.members()))
		} else {
			size = max(size, uint64(len(s.words)))
		}
	}
	return newBloomSet(size, acct)
}

// members counts those of an exact set.
func (s *keySet) members() uint64 {
	n := 0
	for _, w := range s.words {
		n += bits.OnesCount64(w)
	}
	return uint64(n)
}

// include adds the members of a set that this one has room for: a Bloom filter only
// goes into one that is no smaller.
func (s *keySet) include(o *keySet) {
	switch {
	case o.span == 0:
		// The word is chosen by the top bits of a hash: in a larger filter a key is in one
		// of the words that its own has become.
		for i := range s.words {
			s.words[i] |= o.words[i>>(o.shift-s.shift)]
		}
	case s.span > 0:
		to := s.words[(o.low-s.low)/64:]
		for i, w := range o.words {
			to[i] |= w
		}
	default:
		for i, w := range o.words {
			for ; w != 0; w &= w - 1 {
				s.add(o.low + uint64(i)*64 + uint64(bits.TrailingZeros64(w)))
			}
		}
	}
}
