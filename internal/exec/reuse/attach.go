package reuse

import (
	"context"
	"crypto/sha256"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/join"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/exec/querycache"
	"skein/planner"
)

// Pipeline is a scan with the operators up to a partial aggregate.
type Pipeline struct {
	Scan    Scan
	Planned *planner.TabletScan
	// Steps lie between the scan and the aggregate, and Joins has the build side of each join among them.
	Steps     []planner.Operator
	Joins     []*join.Shared
	Aggregate *planner.PartialAggregate
	// Copy puts the scan's filter and the steps on a result of Scan.Open. It is safe for concurrent use.
	Copy func(scan operator.Operator, only Narrowing) (operator.Operator, error)
	Env  *operator.Env
}

// Run is the reuse of one pipeline. A nil Run does nothing.
type Run struct {
	Pipeline
	cache  *querycache.Cache
	query  string
	rows   int // of the segments that may be cached
	schema *arrow.Schema
	parts  int
	leaves mem.Semaphore // bounds the leaves that are computed at once. A holder waits for no other query.
	roots  queue
	totals totals

	mu        sync.Mutex
	filters   []pushedFilter // those that have reached the usual pipeline from above
	sighted   bool
	pending   []*class // those that have not repeated yet
	buildRows []byte   // the digest of the build sides, once it is needed
}

// pushedFilter is a runtime filter on a group key.
type pushedFilter struct {
	column int
	filter *operator.DynamicFilter
}

// Prepare returns nil unless a pipeline may be cached, and is large enough for that.
func Prepare(p Pipeline) *Run {
	segments := p.Scan.Segments(threshold.ReusedSegmentRows.Int())
	rows := rowsOf(segments)
	if rows < threshold.ReusedScanRows.Int() {
		return nil
	}
	shape := shapeOf(p.Planned, append(slices.Clip(p.Steps), p.Aggregate))
	if shape == nil {
		return nil
	}
	r := &Run{Pipeline: p, rows: rows, pending: shape.classify(segments)}
	r.cache, r.query = p.Scan.Cache()
	return r
}

func rowsOf(segments []Segment) (rows int) {
	for _, s := range segments {
		read, _ := s.Rows()
		rows += read
	}
	return rows
}

// Repeats reports whether another query has asked for the states of most rows, whatever its build sides were. It serves a
// caller that would otherwise have no partial aggregate.
func (r *Run) Repeats() bool {
	if r == nil {
		return false
	}
	repeated := 0
	for _, c := range r.pending {
		for _, p := range c.pieces {
			p.early = r.cache.Sight(p.digest, r.query)
		}
		if c.pieces[0].early.Wanted() {
			repeated += rowsOf(c.segments)
		}
	}
	return 2*repeated > r.rows
}

// Attach replaces the parts of the pipeline's partial aggregate by parts that use the query cache.
func (r *Run) Attach(parts []operator.Operator) {
	if r == nil {
		return
	}
	r.schema, r.parts, r.leaves = parts[0].Schema(), len(parts), make(mem.Semaphore, len(parts))
	r.Scan.BeforeRead(r.takeRepeated)
	for i, usual := range parts {
		parts[i] = &part{usual: usual, cached: reader{run: r, nodes: &r.roots, tier: querycache.Read}}
	}
}

// takeRepeated takes the classes that have repeated out of the scan. Only a part of the scan calls it, so the joins above
// have tried to load by then, and that part goes on to read the roots.
func (r *Run) takeRepeated(from Part) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.sighted {
		r.sighted = true
		r.sight()
	}
	r.pending = slices.DeleteFunc(r.pending, func(c *class) bool {
		repeated := c.pieces[0].sighting.Wanted()
		if repeated {
			r.take(c, from)
		}
		return repeated
	})
}

func (r *Run) sight() {
	fingerprint, usable := buildSides(r.Joins).fingerprint(r.rows)
	if !usable {
		r.abandon()
		return
	}
	for _, c := range r.pending {
		for _, p := range c.pieces {
			if p.early != nil && len(r.Joins) == 0 {
				p.sighting = p.early
			} else {
				p.sighting = r.cache.Sight(sha256.Sum256(slices.Concat(p.digest[:], fingerprint)), r.query)
			}
		}
	}
}

// abandon leaves all segments in the scan. It also keeps the next queries from adding a partial aggregate in vain: see Repeats.
func (r *Run) abandon() {
	for _, c := range r.pending {
		for _, p := range c.pieces {
			if p.early != nil {
				p.early.GiveUp()
			}
		}
	}
	r.pending = nil
}

func (r *Run) take(c *class, from Part) {
	account := r.Env.Budget.Account("query cache")
	defer account.Close()
	if r.buildRows == nil && account.Reserve(buildSides(r.Joins).digestBytes()) != nil {
		return // The scan keeps the segments, and needs no such memory.
	}
	taken := slices.DeleteFunc(c.segments, func(s Segment) bool { return !from.Take(s) })
	if len(taken) == 0 {
		return
	}
	if r.buildRows == nil {
		digest := buildSides(r.Joins).digest()
		r.buildRows = digest[:]
	}
	for _, p := range c.pieces {
		if p.sighting.Wanted() {
			r.roots.add(forest(slices.Concat(p.digest[:], r.buildRows), p, taken))
		} else {
			r.roots.add(streams(p, taken, r.parts))
		}
	}
}

// part returns the states of one part of the usual pipeline, and then those of some roots.
type part struct {
	usual     operator.Operator
	usualDone bool
	cached    reader
}

func (p *part) Schema() *arrow.Schema { return p.usual.Schema() }

func (p *part) Next(ctx context.Context) (*columnar.Batch, error) {
	if !p.usualDone {
		if b, err := p.usual.Next(ctx); b != nil || err != nil {
			return b, err
		}
		p.usualDone = true
	}
	return p.cached.Next(ctx)
}

// Close closes the usual pipeline last, because its joins own the build sides.
func (p *part) Close() error { return operator.CloseAll([]operator.Operator{&p.cached, p.usual}) }

// PushFilter implements operator.FilterPusher. The cached states stay unfiltered, which a runtime filter allows.
func (p *part) PushFilter(col int, f *operator.DynamicFilter) bool {
	pusher, pushes := p.usual.(operator.FilterPusher)
	if !pushes || !pusher.PushFilter(col, f) {
		return false
	}
	run := p.cached.run
	run.mu.Lock()
	defer run.mu.Unlock()
	if pushed := (pushedFilter{col, f}); !slices.Contains(run.filters, pushed) {
		run.filters = append(run.filters, pushed)
	}
	return true
}

func (r *Run) pushedFilters() []pushedFilter {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clip(r.filters)
}
