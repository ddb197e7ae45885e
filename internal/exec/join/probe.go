package join

import (
	"context"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/eval"
	"skein/internal/exec/execerr"
	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/keyindex"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
	"skein/sqlstate"
)

// joinOp is one probing part of a join. It looks up its input's rows in the shared build side, and emits the result in
// batches of about BatchRows rows.
type joinOp struct {
	spec     *joinSpec
	build    *buildSide
	probe    operator.Operator
	coder    *hashing.KeyEncoder // nil without keys
	finder   *keyindex.Finder    // nil unless the build side has such an index
	keyCols  []*columnar.Vector  // scratch of lookUp
	residual *eval.Evaluator
	nullable *eval.Evaluator
	quota    kernel.TextQuota // of all conditions
	phase    joinPhase
	closed   bool
	borrows  bool // it is not among the parts that the build side counts; see Shared

	batchRows int // threshold.BatchRows

	searches   []rangeSearch // by range; nil unless the build side has range indexes
	search     *rangeSearch  // the one that the probe batch is at, or nil before it starts
	nextSearch int
	lookups    int // calls of Search.Next
	nearest    nearestPart
	backward   backwardPart

	patterns []patternRow // scratch of compareNulls
	open     []candidates

	cur    probeState
	pairs  pairList
	out    outputBuffers
	chosen []int32 // scratch: rows that a condition accepted
	rest   []int32 // scratch: rows that are emitted without a partner

	number  int    // index among the parts
	ended   bool   // the probe input has ended
	ownHits bitset // see buildSide.ownHits

	finalAt, finalEnd int32             // the build rows that the part has taken for the final pass
	partition         int               // spilled partition being joined
	sub               operator.Operator // its join
}

// joinPhase is what a joinOp does next.
type joinPhase uint8

const (
	joinStart      joinPhase = iota
	joinFetch                // take a probe batch
	joinMatch                // pair its rows
	joinProbeRows            // emit the probe rows that are selected by whether they matched
	joinWait                 // for the probe inputs of the other parts to end
	joinFinalPass            // emit the build rows that are selected by whether they matched
	joinSpillProbe           // write the probe input to the spilled partitions
	joinSpilled              // join the spilled partitions
	joinDone
)

// prepare compiles the part's own expressions.
func (j *joinOp) prepare() error {
	j.batchRows = threshold.BatchRows.Int()
	var err error
	if len(j.spec.probeKeys) > 0 {
		j.coder, err = hashing.NewKeyEncoder(j.spec.probeKeys, j.spec.keyTypes, j.build.seed)
		if err != nil {
			return err
		}
		if len(j.spec.strictProbe) == len(j.spec.probeKeys) {
			j.coder.AssumeNoNulls()
		}
	}
	if j.spec.residual != nil {
		j.residual, err = eval.Compile(j.spec.residual, j.spec.pairSchema)
		if err != nil {
			return err
		}
	}
	if j.spec.nullable != nil {
		j.nullable, err = eval.Compile(j.spec.nullable, j.spec.pairSchema)
		if err != nil {
			return err
		}
	}
	j.quota.Budget = j.build.env.Budget
	eval.SetQuota(&j.quota, j.residual, j.nullable)
	// The build side's columns are gathered from its store; rejecting what it
	// cannot hold now spares a failure in the middle of the query.
	if _, err := rowstore.New(j.build.input.Schema(), &mem.Account{}); err != nil {
		return err
	}
	if j.coder != nil && !j.spec.streaming {
		j.probe, err = operator.NewGrowingCompact(j.probe, threshold.SmallProbeRows.Int(), j.build.env.Budget)
		if err != nil {
			return err
		}
	}
	j.out = newOutputBuffers(j.probe.Schema(), j.build.input.Schema(), j.spec)
	return nil
}

func (j *joinOp) Schema() *arrow.Schema { return j.spec.schema }

func (j *joinOp) Progress() float64 {
	if j.ended {
		return 0
	}
	return operator.ProgressOf(j.probe)
}

func (j *joinOp) Close() error {
	if j.closed {
		return nil
	}
	j.closed = true
	if !j.ended && !j.borrows {
		j.build.abandon()
	}
	j.quota.Close()
	for _, s := range j.searches {
		s.Close()
	}
	var err error
	if j.sub != nil {
		err = j.sub.Close()
	}
	if e := j.probe.Close(); err == nil {
		err = e
	}
	if j.borrows {
		return err
	}
	if e := j.build.release(); err == nil {
		err = e
	}
	return err
}

func (j *joinOp) Next(ctx context.Context) (*columnar.Batch, error) {
	for j.phase != joinDone {
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		if j.pairs.unsent > 0 {
			return j.assemble(), nil
		}
		var out *columnar.Batch
		var err error
		switch j.phase {
		case joinStart:
			err = j.start(ctx)
		case joinFetch:
			err = j.fetch(ctx)
		case joinMatch:
			out, err = j.match(ctx)
		case joinProbeRows:
			out, err = j.emitProbeRows(ctx, j.cur.batch)
			j.cur.batch, j.phase = nil, joinFetch
		case joinWait:
			err = j.awaitTail(ctx)
		case joinFinalPass:
			out, err = j.finalPass(), nil
		case joinSpillProbe:
			err = j.spillProbe(ctx)
		case joinSpilled:
			out, err = j.joinPartitions(ctx)
		}
		if out != nil || err != nil {
			return out, err
		}
	}
	return nil, nil
}

func (j *joinOp) start(ctx context.Context) error {
	if err := j.build.await(ctx); err != nil {
		return buildFailed(ctx, j, err)
	}
	if j.build.keys != nil {
		j.finder = j.build.keys.NewFinder()
	}
	if j.build.ownHits != nil {
		j.ownHits = j.build.ownHits[j.number]
	}
	switch {
	case j.build.spill != nil:
		j.phase = joinSpillProbe
	case j.build.store.Len() == 0 && !j.spec.markProbe:
		// No probe row can produce output, so the producers need not wait for this part's dynamic filters.
		j.phase = joinDone
		return j.probe.Close()
	case j.build.ranges != nil:
		j.phase = joinFetch
		return j.prepareRange()
	default:
		j.phase = joinFetch
	}
	return nil
}

// fetch takes the next probe batch and looks its keys up.
func (j *joinOp) fetch(ctx context.Context) error {
	b, err := j.probe.Next(ctx)
	if err != nil {
		return err
	}
	if b == nil {
		j.endProbe()
		return nil
	}
	rows := b.Rows()
	if rows == 0 {
		return nil
	}
	j.cur.load(b, j.spec)
	if j.spec.kind == planner.MarkJoin && j.spec.buildLeft {
		j.build.probedRows.Store(true)
		if j.cur.count < rows {
			j.build.probedNull.Store(true)
		}
	}
	j.phase = joinProbeRows
	if j.cur.count == 0 || j.build.store.Len() == 0 {
		return nil
	}
	j.phase = joinMatch
	j.cur.byBuild = j.coder == nil && j.build.store.Len() > j.cur.count
	if j.coder != nil {
		j.lookUp()
	}
	j.search, j.nextSearch = nil, 0
	if j.searches != nil && j.coder != nil && !j.cur.dropUnknownKeys() {
		j.phase = joinProbeRows
	}
	return nil
}

// match pairs the next rows of the probe batch.
func (j *joinOp) match(ctx context.Context) (*columnar.Batch, error) {
	j.pairs.truncate(0)
	switch {
	case j.spec.backward:
		return j.matchBackward(ctx)
	case j.spec.nearest != nil:
		return j.matchNearest(ctx)
	case j.searches != nil:
		return j.matchRange(ctx)
	case j.cur.byBuild:
		return j.matchBuildBlocks(ctx)
	case j.coder == nil:
		return j.matchProbeBlock(ctx)
	case !j.spec.pairs && j.residual == nil:
		j.matchKeys()
	case j.build.starts == nil:
		j.matchUnique()
	case !j.spec.pairs && j.spec.markProbe:
		return nil, j.matchAny(ctx)
	case !j.spec.pairs:
		j.matchOpen()
	default:
		j.matchChains()
	}
	if j.cur.at >= j.cur.count {
		j.phase = joinProbeRows // the batch itself stays valid until probe.Next
	}
	return j.filterAndEmit(ctx, j.residual)
}

// matchKeys marks the rows that have a match, for joins that need no pairs.
func (j *joinOp) matchKeys() {
	ids := j.cur.ids[:j.cur.count]
	switch j.cur.at = j.cur.count; {
	case j.spec.markProbe:
		matched := j.cur.matched
		for i, row := range vec.Rows(j.cur.sel, len(ids)) {
			matched[row] = ids[i] >= 0
		}
	case j.ownHits != nil:
		for _, id := range ids {
			j.ownHits[orZero(id)>>5] |= uint32(^id) >> 31 << (id & 31)
		}
	default:
		for _, id := range ids {
			if id >= 0 {
				j.build.hitKey(id)
			}
		}
	}
}

// matchUnique pairs rows with the one build row of their key.
func (j *joinOp) matchUnique() {
	ids := j.cur.ids[:j.cur.count]
	probe := vec.Resize(j.pairs.probe, len(ids))
	probe = probe[:simd.SelectRange(probe, ids, nil, 0, math.MaxInt32)]
	j.cur.at = j.cur.count
	if len(probe) == len(ids) {
		copy(probe, j.cur.sel)
		j.pairs.probe, j.pairs.build, j.cur.ids = probe, ids, j.pairs.build
		return
	}
	build := vec.Resize(j.pairs.build, len(probe))
	for k, i := range probe {
		build[k] = ids[i]
	}
	if sel := j.cur.sel; sel != nil {
		for k, i := range probe {
			probe[k] = sel[i]
		}
	}
	j.pairs.probe, j.pairs.build = probe, build
}

// matchChains pairs the next probe rows with all build rows of their keys, until the output is full.
func (j *joinOp) matchChains() {
	p := &j.cur
	if p.at == 0 && p.skip == 0 {
		p.loadSpans(j.build.starts)
	}
	const step = 4 // pairs that are written at once, whether or not the key has so many rows
	room, rows, at, n := j.batchRows, vec.Rows(p.sel, p.count), p.at, 0
	spans := p.spans[:len(rows)]
	probe, build := vec.Resize(j.pairs.probe, j.batchRows+step), vec.Resize(j.pairs.build, j.batchRows+step)
	for p.skip = 0; at < len(rows); at++ {
		s, row := spans[at], rows[at]
		end := min(n+int(s.to-s.from), room)
		for k, place := n, s.from; ; k, place = k+step, place+step {
			left, right := (*[step]int32)(probe[k:k+step]), (*[step]int32)(build[k:k+step])
			left[0], left[1], left[2], left[3] = row, row, row, row
			right[0], right[1], right[2], right[3] = place, place+1, place+2, place+3
			if k+step >= end {
				break
			}
		}
		s.from, n = s.from+int32(end-n), end
		if s.from < s.to {
			spans[at], p.skip = s, 1
			break
		}
	}
	listed := j.build.rows
	simd.Prefetch(listed, build[:n])
	for k, place := range build[:n] {
		build[k] = listed[place]
	}
	j.pairs.probe, j.pairs.build, p.at = probe[:n], build[:n], at
}

// filterAndEmit emits the collected pairs that satisfy condition, which may be nil.
func (j *joinOp) filterAndEmit(ctx context.Context, condition *eval.Evaluator) (*columnar.Batch, error) {
	if j.pairs.len() == 0 {
		return nil, nil
	}
	if condition != nil {
		if err := j.filterPairs(ctx, condition); err != nil {
			return nil, err
		}
	}
	return j.finish()
}

// pairsFrom returns up to one batch of the collected pairs, starting at from.
func (j *joinOp) pairsFrom(from int) (probe, build []int32) {
	probe, build = j.pairs.probe[from:], j.pairs.build[from:]
	repeats := j.coder == nil || j.build.starts != nil || j.nullable != nil
	most := threshold.BatchBytes.Int()
	n := vec.Fit(len(probe), most, func(k int) int {
		size := k * j.build.widest
		if size > most/2 {
			size = rowstore.StoredBytes(j.build.store.Cols, build[:k])
		}
		if repeats { // otherwise the probe rows are part of one batch
			size += vec.RowsBytes(j.cur.batch.Cols, probe[:k])
		}
		return size
	})
	return probe[:n], build[:n]
}

// filterPairs keeps the collected pairs that a condition accepts.
func (j *joinOp) filterPairs(ctx context.Context, condition *eval.Evaluator) error {
	kept := 0
	for from := 0; from < j.pairs.len(); {
		probeRows, buildRows := j.pairsFrom(from)
		from += len(probeRows)
		block := j.out.gatherCandidates(j.cur.batch, probeRows, j.build.store, buildRows)
		var err error
		j.chosen, err = j.quota.Filter(ctx, condition, block, j.chosen[:0])
		if err != nil {
			return err
		}
		keptProbe, keptBuild := j.pairs.probe[kept:][:len(j.chosen)], j.pairs.build[kept:][:len(j.chosen)]
		for k, i := range j.chosen {
			keptProbe[k], keptBuild[k] = probeRows[i], buildRows[i]
		}
		kept += len(j.chosen)
	}
	j.pairs.truncate(kept)
	return nil
}

// finish marks the collected pairs as matches, and emits them.
func (j *joinOp) finish() (*columnar.Batch, error) {
	if j.pairs.len() == 0 {
		return nil, nil
	}
	if err := j.markMatches(); err != nil || !j.spec.pairs {
		return nil, err
	}
	j.pairs.unsent = j.pairs.len()
	return j.assemble(), nil
}

// markMatches records which rows have a match.
func (j *joinOp) markMatches() error {
	if j.spec.markProbe && !j.spec.single {
		matched := j.cur.matched
		for _, row := range j.pairs.probe {
			matched[row] = true
		}
	} else if j.spec.markProbe {
		twice := false
		for _, row := range j.pairs.probe {
			twice = twice || j.cur.matched[row]
			j.cur.matched[row] = true
		}
		if twice {
			return tooManyRows()
		}
	}
	if j.ownHits != nil {
		for _, row := range j.pairs.build {
			j.ownHits[row>>5] |= 1 << (row & 31)
		}
	} else if j.spec.markBuild {
		twice := false
		for _, row := range j.pairs.build {
			twice = j.build.hits.add(row) || twice
		}
		if twice && j.spec.single && j.spec.buildLeft {
			return tooManyRows()
		}
	}
	return nil
}

func tooManyRows() error {
	return sqlstate.New(sqlstate.CardinalityViolation, "more than one row returned by a subquery used as an expression").
		WithHint("Make the subquery return one row: add a condition, an aggregate or LIMIT 1.")
}

// assemble makes the next output batch of the collected pairs.
func (j *joinOp) assemble() *columnar.Batch {
	probeRows, buildRows := j.pairsFrom(j.pairs.len() - j.pairs.unsent)
	j.pairs.unsent -= len(probeRows)
	return j.out.gatherPairs(j.cur.batch, probeRows, j.build.store, buildRows)
}
