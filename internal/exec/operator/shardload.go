package operator

import (
	"context"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// The partitioned rows of one operator take at most this part of the budget.
const partitionedShare = 4

// shardLoader hashes the rows of one input. It keeps them by partition, or pushes them to their shards.
type shardLoader struct {
	set     *shardSet
	index   int
	types   []arrow.DataType // of the keys
	keys    []*columnar.Vector
	rows    hashing.RowHasher
	general hashing.PartitionHasher
	kept    partitionedRows
	sels    [][]int32 // by shard
	halves  []uint32  // by row
	piece   columnar.Batch
}

func newShardLoader(s *shardSet, index int, grouped bool) *shardLoader {
	schema := s.inputs[index].Schema()
	l := &shardLoader{
		set: s, index: index, keys: make([]*columnar.Vector, len(s.Keys)), sels: make([][]int32, len(s.shards)),
		general: hashing.PartitionHasher{Keys: s.Keys, Sampled: true},
		kept:    partitionedRows{acct: s.env.Budget.Account("partitioned rows"), schema: schema},
	}
	for _, k := range s.Keys {
		l.types = append(l.types, schema.Field(k).Type)
	}
	l.kept.hashed = grouped && hashing.TakesHashes(l.types)
	return l
}

// load reads the whole input.
func (l *shardLoader) load(ctx context.Context) error {
	s := l.set
	for {
		b, err := s.inputs[l.index].Next(ctx)
		if b == nil || err != nil {
			return err
		}
		if b.Rows() == 0 {
			continue
		}
		if !s.pushing.Load() {
			if kept, err := l.keep(b); err != nil {
				return err
			} else if kept {
				continue
			}
		}
		if err := l.pushKept(ctx); err != nil {
			return err
		}
		if err := l.push(ctx, b); err != nil {
			return err
		}
	}
}

// keep stores a batch by partition, if it fits in memory. It switches all inputs to pushing their rows if it does not,
// or if hash tables would be much smaller than the rows.
func (l *shardLoader) keep(b *columnar.Batch) (bool, error) {
	s, hashes := l.set, l.hash(b)
	err := l.kept.add(b, hashes)
	if err != nil && !mem.IsOutOfMemory(err) {
		return false, err
	}
	limit := mem.Limit(s.env.Budget)
	full := err != nil || l.kept.acct.Held() > limit/partitionedShare/int64(len(s.inputs)) || s.env.Budget.Used() > limit/2
	if full || s.Grain == 0 && l.kept.repeats(hashes) {
		s.pushing.Store(true)
	}
	return err == nil, nil
}

// pushKept moves the stored rows to their shards.
func (l *shardLoader) pushKept(ctx context.Context) error {
	if len(l.kept.blocks) == 0 {
		return nil
	}
	var reader partitionReader
	for _, block := range l.kept.blocks {
		if err := reader.read(ctx, block, 0, partitions, func(b *columnar.Batch, _ []uint32) error { return l.push(ctx, b) }); err != nil {
			return err
		}
		block.store.Free()
	}
	l.kept.free()
	return nil
}

// hash returns the hashes of the selected rows. Their highest bits choose the shard or the partition.
func (l *shardLoader) hash(b *columnar.Batch) []uint64 {
	s := l.set
	for i, k := range s.Keys {
		l.keys[i] = b.Cols[k]
	}
	if s.FindGrain && len(l.keys) == 1 {
		s.grainFound.Do(func() { s.Grain = max(s.Grain, hashing.GrainOf(l.keys[0], b.Sel, b.Rows())) })
	}
	if s.Grain == 0 && hashing.HashesRows(l.types) {
		return l.rows.Hash(l.keys, vec.Rows(b.Sel, b.Len))
	}
	hashes := l.general.HashGrains(b, s.Grain)
	for i, hash := range hashes { // An exchange may have routed the rows by this hash, so it is mixed again.
		hashes[i] = hashing.Mix64(hash, hashing.PartitionSeed)
	}
	return hashes
}

// push adds the rows of a batch to their shards.
func (l *shardLoader) push(ctx context.Context, b *columnar.Batch) error {
	rows, sels, hashes := vec.Rows(b.Sel, b.Len), l.sels, l.hash(b)
	for i, hash := range hashes {
		to, _ := bits.Mul64(hash, uint64(len(sels)))
		sels[to] = append(sels[to], rows[i])
	}
	if l.kept.hashed {
		l.halves = vec.Resize(l.halves, b.Len)
		for i, hash := range hashes {
			l.halves[rows[i]] = uint32(hash)
		}
	}
	// The first round skips the shards that are busy.
	for _, wait := range []bool{false, true} {
		for k := range sels {
			to := (l.index*shardsPerPart + k) % len(sels)
			if len(sels[to]) == 0 {
				continue
			}
			l.piece = columnar.Batch{Cols: b.Cols, Len: b.Len, Sel: sels[to]}
			added, err := l.set.shards[to].add(ctx, &l.piece, l.halves, wait)
			if err != nil {
				return err
			}
			if added {
				sels[to] = sels[to][:0]
			}
		}
	}
	return nil
}
