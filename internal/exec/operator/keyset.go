package operator

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
	"skein/planner"
)

const (
	// MaxKeyWords is 1 MiB of words, an eighth of what one message holds.
	MaxKeyWords = 1 << 17
	// allKeyWords bounds the sets for one exchange together, to half of what a message
	// between nodes may have.
	allKeyWords = 8 * MaxKeyWords
	// smallKeyWords is the size up to which a bitmap is sent however sparse it is.
	smallKeyWords = 512
)

// KeySet is a dynamic filter on one column of an exchange: a superset of the values that the consumer's join can match.
type KeySet struct {
	Column int
	// Exact sets are a bitmap of the values from Low on, which is a multiple of 64;
	// others are a Bloom filter, whose words are a power of two.
	Exact bool
	Low   int64
	Words []uint64
	// List replaces the Words of an exact set. It has each key's distance from the one
	// before as a varint, beginning at Low, which may be any number.
	List []byte
	// Digest identifies a large set. With neither Words nor List, it offers that set to a
	// producer, which may have it from another consumer.
	Digest []byte
}

// Check validates a set received from another node against a schema.
func (k *KeySet) Check(schema *arrow.Schema) error {
	_, err := k.piece(schema)
	return err
}

func (k *KeySet) bytes() int { return 8*len(k.Words) + len(k.List) }

func (k *KeySet) isOffer() bool { return len(k.Digest) > 0 && k.bytes() == 0 }

// piece checks and measures the set. The result shares its memory.
func (k *KeySet) piece(schema *arrow.Schema) (p keyPiece, err error) {
	n := len(k.Words)
	switch {
	case k.Column < 0 || k.Column >= schema.NumFields() || !planner.HasKeySets(schema.Field(k.Column).Type):
		return p, execerr.Malformed("there are no sets of keys for column %d of %s", k.Column, schema)
	case len(k.Digest) != 0 && len(k.Digest) != sha256.Size:
		return p, execerr.Malformed("the digest of a set of keys has %d bytes", len(k.Digest))
	case k.isOffer():
		return p, nil
	case k.bytes() == 0 || k.bytes() > 8*allKeyWords:
		return p, execerr.Malformed("a set of keys has %d bytes", k.bytes())
	case len(k.List) > 0 && (n > 0 || !k.Exact):
		return p, execerr.Malformed("a list of keys is also a bitmap or a Bloom filter")
	case len(k.List) > 0:
		return measureList(k.Low, k.List)
	case k.Exact && (k.Low%64 != 0 || k.Low+int64(n)*64-1 < k.Low):
		return p, execerr.Malformed("a set of keys has %d words from %d on", n, k.Low)
	case k.Exact:
		set := k.set()
		return keyPiece{set: set, count: set.members(), low: k.Low, high: k.Low + int64(n)*64 - 1}, nil
	case n&(n-1) != 0:
		return p, execerr.Malformed("a Bloom filter has %d words", n)
	}
	return keyPiece{set: k.set(), count: uint64(n * 64 / threshold.BloomBitsPerKey.Int())}, nil
}

func (k *KeySet) set() *keySet {
	if k.Exact {
		return &keySet{low: uint64(k.Low), span: uint64(len(k.Words)) * 64, words: k.Words}
	}
	return &keySet{shift: bloomShift(uint64(len(k.Words))), words: k.Words}
}

// digest is equal for equal sets, whatever their columns.
func (k *KeySet) digest() []byte {
	head := binary.LittleEndian.AppendUint64(nil, uint64(k.Low))
	head = binary.LittleEndian.AppendUint64(head, uint64(len(k.Words)))
	if k.Exact {
		head = append(head, 1)
	} else {
		head = append(head, 0)
	}
	h := sha256.New()
	h.Write(head)
	h.Write(columnar.Bytes(k.Words))
	h.Write(k.List)
	return h.Sum(nil)
}

// NoKeys returns dynamic filters that reject every row of an exchange with the given schema.
func NoKeys(schema *arrow.Schema) []KeySet {
	var none []KeySet
	for c, f := range vec.PhysicalSchema(schema).Fields() {
		if planner.HasKeySets(f.Type) {
			none = append(none, KeySet{Column: c, Exact: true, Words: []uint64{0}})
		}
	}
	return none
}

// toKeySet returns the set, uncompacted, as the KeySet of a column.
func (s *keySet) toKeySet(column int) KeySet {
	return KeySet{Column: column, Exact: s.span > 0, Low: int64(s.low), Words: s.words}
}

// compacted encodes the set within a limit of most words: a dense bitmap unchanged, other keys as a list, or as a Bloom
// filter if the list is too long. Lists are preferred because a producer can size their union, whereas a union of Bloom
// filters saturates. consumers is the number of sets in the union. It returns false if acct has no memory.
func (s *keySet) compacted(column, most, consumers int, acct *mem.Account) (KeySet, bool) {
	if bloom := s.bloomForAll(most, consumers, acct); bloom != nil {
		return bloom.toKeySet(column), true
	}
	words := len(s.words)
	if s.span > 0 && words <= most && (words <= smallKeyWords || s.members() >= 2*uint64(words)) {
		return s.toKeySet(column), true
	}
	if low, list := s.list(8*most, acct); list != nil {
		return KeySet{Column: column, Exact: true, Low: low, List: list}, true
	}
	if s.span == 0 && words <= most {
		return s.toKeySet(column), true
	}
	size := uint64(1) << (bits.Len(uint(most)) - 1)
	if s.span > 0 {
		size = min(size, bloomWords(s.members()))
	}
	bloom := newBloomSet(size, acct)
	if bloom == nil {
		return KeySet{}, false
	}
	bloom.include(s)
	return bloom.toKeySet(column), true
}

// bloomForAll returns a Bloom filter sized for the keys of all consumers, if that is smaller than this set's list. That
// is the case for few consumers and sparse keys, such as hashes.
func (s *keySet) bloomForAll(most, consumers int, acct *mem.Account) *keySet {
	if s.keys == nil {
		return nil
	}
	gap := (uint64(s.bounds[1]) - uint64(s.bounds[0])) / s.count
	each := uint64(bits.Len64(gap)+6) / 7 // bytes of a key in the list
	size := max(uint64(len(s.words)), bloomWords(s.count*uint64(consumers)/2))
	switch {
	case each <= 2 || size <= smallKeyWords || size > uint64(most) || 8*size > each*s.count:
		return nil
	case size == uint64(len(s.words)):
		return s
	}
	keys, err := mem.Grow[uint64](acct, nil, s.keys.Len)
	if err != nil {
		return nil
	}
	defer mem.Free(acct, keys)
	bloom := newBloomSet(size, acct)
	if bloom != nil {
		hashing.LoadWords(keys[:s.keys.Len], s.keys, nil)
		for _, key := range keys[:s.keys.Len] { // The values of NULLs do no harm.
			bloom.add(key)
		}
	}
	return bloom
}

// members returns the cardinality of an exact set.
func (s *keySet) members() uint64 {
	n := 0
	for _, w := range s.words {
		n += bits.OnesCount64(w)
	}
	return uint64(n)
}

// each yields the members of an exact set in ascending order.
func (s *keySet) each(yield func(key uint64) bool) {
	for i, w := range s.words {
		for ; w != 0; w &= w - 1 {
			if !yield(s.low + uint64(i)*64 + uint64(bits.TrailingZeros64(w))) {
				return
			}
		}
	}
}

// include adds the members of another set. An exact set takes only exact ones within its range.
func (s *keySet) include(o *keySet) {
	// The top bits of a hash choose the word of a Bloom filter. So each word of a smaller
	// filter stands for some neighbouring words of a larger one.
	switch {
	case o.span == 0 && o.shift >= s.shift:
		for i := range s.words {
			s.words[i] |= o.words[i>>(o.shift-s.shift)]
		}
	case o.span == 0:
		for i, w := range o.words {
			s.words[i>>(s.shift-o.shift)] |= w
		}
	case s.span > 0:
		to := s.words[(o.low-s.low)/64:]
		for i, w := range o.words {
			to[i] |= w
		}
	default:
		for key := range o.each {
			s.add(key)
		}
	}
}
