package join

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/sorting"
	"skein/internal/exec/vec"
)

// This file finds the pairs of a mark join whose comparison is NULL, as in (x, y) NOT IN (...).
// Such a pair has a NULL in some keys and is equal in the others. So rows are grouped by the keys
// in which they are NULL, and each two groups are joined on the keys that remain.

// nullPattern has a bit for each strict key that is NULL. Keys from the 64th on share the last.
type nullPattern uint64

func patternOfKey(i int) nullPattern { return 1 << min(i, 63) }

// nullGroups groups the build rows by NULL pattern. Groups and indexes are built lazily.
type nullGroups struct {
	mu      sync.Mutex // also guards the account of the build side
	groups  []*nullGroup
	entries int // of all indexes
}

// nullGroup is the stored rows of one pattern.
type nullGroup struct {
	pattern nullPattern
	all     nullIndex
	indexes map[nullPattern]*nullIndex // by the keys that they ignore
}

// nullIndex lists rows by the hash of some keys.
type nullIndex struct {
	rows   []int32
	hashes []uint64 // ascending, by position; nil if every row is a candidate
	// passed has, at the first position of each hash, the end of the prefix of rows that are already marked. It is nil
	// unless the build side is the marked one.
	passed []int32
}

// candidates is the positions of an index with the hash of a probe row. Those from at on are untested.
type candidates struct{ row, first, at, end int32 }

// byPattern returns the groups of the build side.
func (s *buildSide) byPattern(ctx context.Context) ([]*nullGroup, error) {
	s.patterns.mu.Lock()
	defer s.patterns.mu.Unlock()
	if s.patterns.groups != nil {
		return s.patterns.groups, nil
	}
	n := s.store.Len()
	words, err := mem.Grow[uint64](s.acct, nil, n)
	if err != nil {
		return nil, err
	}
	defer mem.Free(s.acct, words)
	words = words[:n]
	for _, row := range s.nulls {
		for i, k := range s.spec.strictBuild {
			if s.store.Cols[k].IsNull(int(row)) {
				words[row] |= uint64(patternOfKey(i))
			}
		}
	}
	rows, err := s.orderBy(ctx, words)
	if err != nil {
		return nil, err
	}
	var groups []*nullGroup
	for from, to := 0, 0; from < n; from = to {
		for to < n && words[rows[to]] == words[rows[from]] {
			to++
		}
		groups = append(groups, &nullGroup{pattern: nullPattern(words[rows[from]]), all: nullIndex{rows: rows[from:to], passed: make([]int32, 1)}})
	}
	s.patterns.groups = groups
	return groups, nil
}

// orderBy returns the positions of words in their order.
func (s *buildSide) orderBy(ctx context.Context, words []uint64) ([]int32, error) {
	order, err := mem.Grow[int32](s.acct, nil, len(words))
	if err != nil {
		return nil, err
	}
	order = vec.AppendRange(order, 0, len(words))
	return order, sorting.OrderByWords(ctx, order, words, s.acct)
}

// remainingKeys returns the keys of one side that a pattern lacks, and an encoder for them. That is
// nil if there are none.
func (s *buildSide) remainingKeys(keys []int, ignored nullPattern) ([]int, *hashing.KeyEncoder, error) {
	var columns []int
	var types []arrow.DataType
	strict := 0
	for i, column := range keys {
		if !s.spec.nullSafe[i] {
			if strict++; ignored&patternOfKey(strict-1) != 0 {
				continue
			}
		}
		columns, types = append(columns, column), append(types, s.spec.keyTypes[i])
	}
	if columns == nil {
		return nil, nil, nil
	}
	coder, err := hashing.NewKeyEncoder(columns, types, s.seed)
	return columns, coder, err
}

// indexGroup returns the index of a group by the keys that are not ignored.
func (s *buildSide) indexGroup(ctx context.Context, g *nullGroup, ignored nullPattern) (*nullIndex, error) {
	s.patterns.mu.Lock()
	defer s.patterns.mu.Unlock()
	if x := g.indexes[ignored]; x != nil {
		return x, nil
	}
	n := len(g.all.rows)
	if n < threshold.IndexedCandidates.Int() || s.patterns.entries+n > threshold.NullIndexesPerRow.Int()*s.store.Len() {
		return &g.all, nil
	}
	columns, coder, err := s.remainingKeys(s.spec.buildKeys, ignored)
	if coder == nil || err != nil {
		return &g.all, err
	}
	hashes, err := mem.Grow[uint64](s.acct, nil, n)
	if err != nil {
		return nil, err
	}
	defer mem.Free(s.acct, hashes)
	for cols := vec.ForSchema(s.input.Schema()); len(hashes) < n; {
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		rows := rowstore.BatchRows(s.store.Cols, g.all.rows[len(hashes):])
		for _, c := range columns {
			s.store.Cols[c].Gather(rows, cols[c])
		}
		coder.Encode(cols, nil, len(rows))
		hashes = append(hashes, coder.Hashes()...)
	}
	x := &nullIndex{}
	x.rows, err = s.orderBy(ctx, hashes)
	if err != nil {
		return nil, err
	}
	x.hashes, err = mem.Grow[uint64](s.acct, nil, n)
	if err != nil {
		return nil, err
	}
	for i, at := range x.rows {
		x.rows[i], x.hashes = g.all.rows[at], append(x.hashes, hashes[at])
	}
	if s.spec.markBuild {
		x.passed, err = mem.Grow[int32](s.acct, nil, n)
		if err != nil {
			return nil, err
		}
		x.passed = x.passed[:n]
	}
	if g.indexes == nil {
		g.indexes = map[nullPattern]*nullIndex{}
	}
	g.indexes[ignored], s.patterns.entries = x, s.patterns.entries+n
	return x, nil
}

// patternRow is a probe row and its pattern.
type patternRow struct {
	pattern nullPattern
	row     int32
}

// compareNulls finds the left rows whose comparison with some right row is NULL.
func (j *joinOp) compareNulls(ctx context.Context, b *columnar.Batch) error {
	if j.spec.markProbe {
		j.cur.maybe = vec.Resize(j.cur.maybe, b.Len)
		clear(j.cur.maybe)
	}
	rows := j.patterns[:0]
	for _, row := range vec.Rows(b.Sel, b.Rows()) {
		var pattern nullPattern
		for i, k := range j.spec.strictProbe {
			if b.Cols[k].IsNull(int(row)) {
				pattern |= patternOfKey(i)
			}
		}
		if (pattern != 0 || len(j.build.nulls) > 0) && !j.decided(row) {
			rows = append(rows, patternRow{pattern, row})
		}
	}
	j.patterns = rows
	if len(rows) == 0 || j.build.store.Len() == 0 {
		return nil
	}
	groups, err := j.build.byPattern(ctx)
	if err != nil {
		return err
	}
	slices.SortStableFunc(rows, func(a, b patternRow) int { return cmp.Compare(a.pattern, b.pattern) })
	j.pairs.truncate(0)
	for len(rows) > 0 {
		pattern := rows[0].pattern
		for j.rest = j.rest[:0]; len(rows) > 0 && rows[0].pattern == pattern; rows = rows[1:] {
			j.rest = append(j.rest, rows[0].row)
		}
		for _, g := range slices.Backward(groups) { // groups with many NULLs decide the most rows, so they come first
			j.rest = slices.DeleteFunc(j.rest, j.decided)
			if len(j.rest) == 0 || pattern|g.pattern == 0 {
				break
			}
			if err := j.compareGroup(ctx, b, g, pattern|g.pattern); err != nil {
				return err
			}
		}
	}
	return nil
}

// decided reports whether a probe row needs no more pairs.
func (j *joinOp) decided(row int32) bool {
	return j.spec.markProbe && (j.cur.matched[row] || j.cur.maybe[row])
}

// compareGroup tests the probe rows in j.rest with those of a group that agree in the keys that
// are not ignored.
func (j *joinOp) compareGroup(ctx context.Context, b *columnar.Batch, g *nullGroup, ignored nullPattern) error {
	x, err := j.build.indexGroup(ctx, g, ignored)
	if err != nil {
		return err
	}
	j.open = j.open[:0]
	if x.hashes == nil {
		for _, row := range j.rest {
			j.open = append(j.open, candidates{row: row, end: int32(len(x.rows))})
		}
		return j.testCandidates(ctx, x)
	}
	_, coder, err := j.build.remainingKeys(j.spec.probeKeys, ignored)
	if err != nil {
		return err
	}
	coder.Encode(b.Cols, j.rest, b.Len)
	for i, hash := range coder.Hashes() {
		if first, found := slices.BinarySearch(x.hashes, hash); found {
			n, _ := slices.BinarySearchFunc(x.hashes[first:], hash, func(h, own uint64) int { return cmp.Or(cmp.Compare(h, own), -1) })
			j.open = append(j.open, candidates{j.rest[i], int32(first), int32(first), int32(first + n)})
		}
	}
	return j.testCandidates(ctx, x)
}

// testCandidates pairs each row of j.open with twice as many candidates in each round, until it
// is decided. The first is usually enough.
func (j *joinOp) testCandidates(ctx context.Context, x *nullIndex) error {
	for take := int32(1); len(j.open) > 0; take = min(2*take, int32(j.batchRows)) {
		for i := range j.open {
			c := &j.open[i]
			if j.pairs.len()+int(take) > j.batchRows {
				if err := j.noteNulls(ctx); err != nil {
					return err
				}
			}
			if j.spec.markBuild {
				c.at = max(c.at, j.build.firstUnmarked(x, c))
			}
			end := c.at + min(take, c.end-c.at)
			j.pairs.addAll(c.row, x.rows[c.at:end])
			c.at = end
		}
		if err := j.noteNulls(ctx); err != nil {
			return err
		}
		j.open = slices.DeleteFunc(j.open, func(c candidates) bool { return c.at == c.end || j.decided(c.row) })
	}
	return nil
}

// firstUnmarked returns the first position of the candidates whose mark is still false.
func (s *buildSide) firstUnmarked(x *nullIndex, c *candidates) int32 {
	at := max(c.first, atomic.LoadInt32(&x.passed[c.first]))
	for at < c.end && (s.hits.has(x.rows[at]) || s.maybe.has(x.rows[at])) {
		at++
	}
	atomic.StoreInt32(&x.passed[c.first], at)
	return at
}

// noteNulls tests the collected pairs, and notes the left rows of those whose comparison is not false.
func (j *joinOp) noteNulls(ctx context.Context) error {
	if err := execerr.Canceled(ctx); err != nil {
		return err
	}
	if err := j.filterPairs(ctx, j.nullable); err != nil {
		return err
	}
	for i, row := range j.pairs.probe {
		if j.spec.markProbe {
			j.cur.maybe[row] = true
		} else {
			j.build.maybe.add(j.pairs.build[i])
		}
	}
	j.pairs.truncate(0)
	return nil
}
