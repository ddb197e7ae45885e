package splitter

import (
	"bytes"
	"context"
	"encoding/binary"
	"math/rand/v2"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
	"skein/planner"
)

// maxKeyBytes bounds a sampled key. A prefix of a key divides the rows too.
const maxKeyBytes = 256

// batchKeys holds the sort keys of some rows of a batch.
type batchKeys struct {
	coder *sorting.KeyEncoder
	acct  *mem.Account
	// isWord says that each key is one word. A sample then has its big-endian bytes.
	isWord  bool
	words   []uint64
	encoded sorting.Keys // unless isWord
}

func newBatchKeys(schema *arrow.Schema, keys []planner.SortKey, budget *mem.Budget) (*batchKeys, error) {
	coder, err := sorting.NewKeyEncoder(schema, keys)
	if err != nil {
		return nil, err
	}
	isWord := len(keys) == 1 && vec.ExactPrefixes(schema.Field(keys[0].Column).Type)
	return &batchKeys{coder: coder, acct: budget.Account("range partitioning"), isWord: isWord}, nil
}

// load reads the keys of the selected rows.
func (k *batchKeys) load(b *columnar.Batch) error {
	k.words = vec.Resize(k.words, b.Rows())
	if k.isWord {
		key := k.coder.Order()[0]
		sorting.Prefixes(k.words, b.Cols[key.Column], b.Sel, key)
		return nil
	}
	k.encoded.Reset()
	return k.coder.Encode(&k.encoded, b.Cols, b.Sel, b.Len, k.acct)
}

// sampled returns a copy of key i for a sample.
func (k *batchKeys) sampled(i int) []byte {
	if k.isWord {
		return binary.BigEndian.AppendUint64(nil, k.words[i])
	}
	key := k.encoded.Key(i)
	return bytes.Clone(key[:min(len(key), maxKeyBytes)])
}

// sampleOp takes one in stride rows, at random distances, which periodic data cannot mislead. Whenever the sample is
// full, it drops half of it and doubles the stride.
type sampleOp struct {
	input  operator.Operator
	op     *planner.KeySample
	keys   *batchKeys
	random *rand.Rand
	stride int
	next   int // the position of the next sampled row in the next batch
	sample [][]byte
	ended  bool
}

// NewSample returns the operator for a planner.KeySample.
func NewSample(input operator.Operator, op *planner.KeySample, budget *mem.Budget) (operator.Operator, error) {
	if op.Rows < 1 {
		return nil, execerr.Malformed("a sample of %d rows", op.Rows)
	}
	keys, err := newBatchKeys(input.Schema(), op.Keys, budget)
	if err != nil {
		return nil, err
	}
	return &sampleOp{input: input, op: op, keys: keys, random: rand.New(rand.NewPCG(1, 2)), stride: 1}, nil
}

func (s *sampleOp) Schema() *arrow.Schema { return s.op.Schema() }

func (s *sampleOp) Close() error {
	s.keys.acct.Close()
	return s.input.Close()
}

func (s *sampleOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for !s.ended {
		b, err := s.input.Next(ctx)
		s.ended = b == nil
		if err == nil && !s.ended {
			err = s.add(b)
		}
		if err != nil {
			return nil, err
		}
	}
	n := min(len(s.sample), columnar.BatchRows, vec.BatchBytes/maxKeyBytes)
	if n == 0 {
		return nil, nil
	}
	keys := &columnar.Vector{Type: catalog.Bytea, Len: n, Offsets: []int32{0}}
	for _, key := range s.sample[:n] {
		keys.Data = append(keys.Data, key...)
		keys.Offsets = append(keys.Offsets, int32(len(keys.Data)))
	}
	s.sample = s.sample[n:]
	rows := columnar.NewConst(catalog.BigInt, columnar.Bytes([]int64{int64(s.stride)}), n)
	return &columnar.Batch{Cols: []*columnar.Vector{keys, rows}, Len: n}, nil
}

func (s *sampleOp) add(b *columnar.Batch) error {
	for s.next < b.Rows() {
		var sel []int32
		for ; s.next < b.Rows() && len(s.sample)+len(sel) < 2*s.op.Rows; s.next += 1 + s.random.IntN(2*s.stride-1) {
			sel = append(sel, int32(vec.RowAt(b.Sel, s.next)))
		}
		if err := s.keys.load(&columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: sel}); err != nil {
			return err
		}
		for i := range sel {
			s.sample = append(s.sample, s.keys.sampled(i))
		}
		if len(s.sample) == 2*s.op.Rows {
			for i := range s.op.Rows {
				s.sample[i] = s.sample[2*i+s.random.IntN(2)]
			}
			s.sample, s.stride = s.sample[:s.op.Rows], 2*s.stride
		}
	}
	s.next -= b.Rows()
	return nil
}
