package operator

import (
	"context"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/partition"
	"skein/internal/exec/vec"
)

const (
	// The partitioned rows of one operator take at most this part of the budget.
	partitionedShare = 2
	// A group takes about groupOverhead bytes besides its row, and a table that grows has room for twice its groups.
	groupOverhead = 32
)

// shardLoader hashes the rows of one input. It keeps them by partition, or pushes them to their shards.
type shardLoader struct {
	set     *shardSet
	index   int
	types   []arrow.DataType // of the keys
	keys    []*columnar.Vector
	rows    hashing.RowHasher
	general hashing.PartitionHasher
	kept    *partition.Rows
	sample  partition.KeySample
	sels    [][]int32 // by shard
	halves  []uint32  // by row
	piece   columnar.Batch
}

func newShardLoader(s *shardSet, index int) *shardLoader {
	schema, share := s.schema, mem.Limit(s.env.Budget)/partitionedShare/int64(len(s.inputs))
	l := &shardLoader{
		set: s, index: index, keys: make([]*columnar.Vector, len(s.Keys)), sels: make([][]int32, len(s.shards)),
		general: hashing.PartitionHasher{Keys: s.Keys, Sampled: true},
		kept:    partition.NewRows(schema, s.Keys, s.env.Budget, share, s.env.spill),
	}
	for _, k := range s.Keys {
		l.types = append(l.types, schema.Field(k).Type)
	}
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
			if kept, err := l.keep(ctx, b); err != nil {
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

// keep stores a batch by partition, if it fits in memory or on disk. It switches all inputs to pushing their rows if it
// does not, or if hash tables would be much smaller than the rows.
func (l *shardLoader) keep(ctx context.Context, b *columnar.Batch) (bool, error) {
	s, hashes := l.set, l.hash(b)
	err := l.kept.Add(ctx, b, hashes)
	if err != nil && !mem.IsOutOfMemory(err) {
		return false, err
	}
	if err != nil || l.kept.Full() || s.Grain == 0 && l.suitsTables(hashes) {
		s.pushing.Store(true)
	}
	return err == nil, nil
}

// suitsTables counts the keys of a batch. It reports whether the rows so far have far fewer keys than rows, and their
// groups fit in memory.
func (l *shardLoader) suitsTables(hashes []uint64) bool {
	l.sample.Add(hashes)
	rows, keys := l.kept.Len(), l.sample.Keys()
	if rows < threshold.PartitionTrialRows.Int() || rows <= threshold.PartitionedRowsPerKey.Int()*keys {
		return false
	}
	return 2*int64(keys)*int64(l.kept.RowBytes()+groupOverhead) <= mem.Limit(l.set.env.Budget)/partitionedShare
}

// pushKept moves the stored rows to their shards.
func (l *shardLoader) pushKept(ctx context.Context) error {
	return l.kept.Drain(ctx, func(b *columnar.Batch) error { return l.push(ctx, b) })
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
	if l.set.hashed {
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
