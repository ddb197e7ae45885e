package spill

import (
	"errors"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
)

const (
	Fanout   = 16 // number of partitions
	MaxDepth = 4  // most times that rows are partitioned
	// spillGatherBytes is how much of a partition is gathered at most before it is written.
	spillGatherBytes = 64 << 10
)

// Partitions divides rows among Fanout files by a hash of their keys. Goroutines may add
// rows concurrently, each through its own Writer.
type Partitions struct {
	schema *arrow.Schema
	keys   []int
	depth  int
	budget *mem.Budget // that counts the set as a spiller; nil if none does
	mu     [Fanout]sync.Mutex
	files  [Fanout]*File
	stores [Fanout]*rowstore.Store // rows that are not written yet
}

// NewPartitions creates empty partitions. depth is the number of times that the rows
// were partitioned before; each depth uses a different hash.
func NewPartitions(space *mem.SpillSpace, operator string, schema *arrow.Schema, keys []int, depth int) (*Partitions, error) {
	s := &Partitions{schema: schema, keys: keys, depth: depth}
	if depth == 0 {
		s.budget = space.Budget()
		mem.Register(s.budget, mem.Spillers, 1)
	}
	for p := range s.files {
		var err error
		s.files[p], err = Create(space, operator, schema)
		if err != nil {
			return nil, errors.Join(err, s.Close())
		}
		s.stores[p], err = rowstore.New(schema, mem.NewWorkingAccount(space.Budget(), operator))
		if err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}

// Writer adds rows to Partitions. It is not safe for concurrent use.
type Writer struct {
	set    *Partitions
	hasher hashing.PartitionHasher
	sels   [Fanout][]int32
}

// skewFactor is the share of all rows in one partition at which repartitioning is pointless, because most have the same
// key.
const skewFactor = 0.9
