package storage

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"skein/storage/internal/bucket"
	"skein/storage/internal/command"
	"skein/storage/internal/compaction"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

const (
	// spanRows and spanSegments end a span too. They bound the memory of a switch, and the items of a claim.
	spanRows, spanSegments = compaction.RunMembers * segment.MaxRows, command.MaxItems / 8
	// A span has the rows of a quarter of cold_after, within these bounds.
	shortestSpan, longestSpan = time.Minute, 24 * time.Hour
	// quietSpan is the pause in the writes after which rows that are all due need not wait for more.
	quietSpan = 5 * time.Second
	// compactionPatience is how long due rows wait for their compaction, which steady deletes may never let end.
	compactionPatience = 10 * time.Minute
	// A cold span is compacted once 1/coldGarbageShare of its object is garbage.
	coldGarbageShare = 3
	// smallSpans adjacent cold spans, each below smallSpanBytes, become one.
	smallSpans, smallSpanBytes = 8, 4 << 20
	// recheckMoves is how often an unchanged tablet is searched for garbage that has expired.
	recheckMoves = time.Minute
)

// move is the next step of a cooler. The zero value says that none is due.
type move struct {
	cut *command.Cut

	first, end uint64 // of the span, if end is not 0
	segments   []*manifest.Entry
	returns    bool

	waits bool // a move is due, and awaits compaction
}

// waitingStretch is the first stretch that is due and awaits compaction.
type waitingStretch struct{ end, since uint64 }

// movePlanner chooses the next move of a view that has switched to all installed spans. No result depends on its choice.
type movePlanner struct {
	*cooler
	cfg    *Cooling
	view   *view
	cut    *cutoffs
	scope  *vacuumScope // nil outside a VACUUM
	target compaction.Target

	now, period uint64
	due         uint64 // the commit timestamp up to which rows are to be cold
	urgent      bool   // a disk is short of space, so all rows are
	recheck     uint64 // when the result may change by itself
}

// ticks converts a duration into a difference of timestamps.
func ticks(d time.Duration) uint64 { return uint64(min(d.Microseconds(), 1<<50)) << logicalBits }

func newMovePlanner(c *cooler, cfg *Cooling, v *view, cut *cutoffs, scope *vacuumScope) *movePlanner {
	p := &movePlanner{cooler: c, cfg: cfg, view: v, cut: cut, scope: scope, target: compaction.TargetOf(cut.table), now: cfg.Now()}
	p.recheck = p.now + ticks(recheckMoves)
	if cfg.After == nil {
		return p
	}
	p.due, p.period = p.now-min(p.now, ticks(*cfg.After)), ticks(min(max(*cfg.After/4, shortestSpan), longestSpan))
	store := c.tablet.store
	p.urgent = cfg.Urgent || store.scarcity() > store.BucketUsage().CacheBytes
	if p.urgent {
		p.due = math.MaxUint64
	}
	return p
}

func (p *movePlanner) idle() idleCooling {
	idle := idleCooling{manifest: identityOf(p.view.manifest), spans: p.view.spans, after: p.cfg.after(), from: p.now, until: p.recheck}
	idle.short = p.cfg.Urgent || p.tablet.store.scarce.Load()
	if idle.short || p.scope != nil {
		idle.until = min(idle.until, p.now+ticks(time.Second))
	}
	return idle
}

// hasPassed reports whether some time has passed since a timestamp, and otherwise notes when it will have.
func (p *movePlanner) hasPassed(ts, wait uint64) bool {
	if p.now < ts+wait {
		p.recheck = min(p.recheck, ts+wait)
	}
	return p.now >= ts+wait
}

// isDue reports whether all rows of some segments are to be cold.
func (p *movePlanner) isDue(segments []*manifest.Entry) bool {
	last := uint64(0)
	for _, s := range segments {
		last = max(last, s.MaxTS)
	}
	return p.urgent || p.hasPassed(last, p.now-p.due)
}

// next returns the most important move. Rows cool before any return, so that a compaction of many spans needs room for one.
func (p *movePlanner) next() (move, error) {
	spans := p.view.spans
	switch last := len(spans.cold) - 1; {
	case p.cfg.After != nil:
	case last >= 0:
		return p.returnOf(last, last+1), p.checkRoom(spans.cold[last].object.Size)
	case len(spans.cuts) > 0:
		return move{cut: &command.Cut{DropUpTo: math.MaxUint64}}, nil
	default:
		return move{}, nil
	}
	stretches, waits := p.view.stretches(), false
	if last := len(stretches) - 1; last >= 0 && !stretches[last].closed() && p.needsCut(stretches[last].segments) {
		return move{cut: &command.Cut{DropUpTo: stretches[0].segments[0].FirstRow, Add: true}}, nil
	}
	for _, s := range stretches {
		m := p.dueIn(s)
		if m.end == 0 {
			continue
		}
		if p.isReady(s, !waits) {
			return m, nil
		}
		waits = true
	}
	if waits {
		return move{waits: true}, nil
	}
	return p.compaction()
}

// isFull reports whether segments of a size fill a number of spans.
func (p *movePlanner) isFull(size compaction.Size, spans int) bool {
	return size.Stored >= int64(spans)*min(p.cfg.SpanBytes, MaxSpanBytes) || size.Rows >= spans*spanRows || size.Segments >= spans*spanSegments
}

// needsCut reports whether the newest segments should take no more rows.
func (p *movePlanner) needsCut(tail []*manifest.Entry) bool {
	if !slices.ContainsFunc(tail, p.hasRowsToMove) || len(p.view.spans.cuts) >= maxCuts {
		return false
	}
	size := compaction.SizeOf(tail...)
	size.Segments = 0 // Compaction will merge them.
	if p.scope != nil {
		return tail[0].FirstRow < p.scope.endRow && p.isDue(tail[:1])
	}
	if p.isFull(size, 1) || p.urgent && size.Stored >= smallSpanBytes || p.hasPassed(tail[0].MinTS, p.period) {
		return true
	}
	return p.isDue(tail) && p.hasPassed(tail[len(tail)-1].MaxTS, ticks(quietSpan))
}

// dueIn returns the move of the first segments of a stretch, if they are due.
func (p *movePlanner) dueIn(s stretch) move {
	if !s.closed() || p.scope != nil && s.segments[0].FirstRow >= p.scope.endRow {
		return move{}
	}
	n, full := 0, false
	for from, to := range manifest.Groups(s.segments) {
		// A span may be larger than usual, rather than leave a small rest.
		if full = n > 0 && p.isFull(compaction.SizeOf(s.segments[:to]...), 2); full || !p.isDue(s.segments[from:to]) {
			break
		}
		n = to
	}
	m := move{first: s.first, end: s.end, segments: s.segments[:n]}
	if !slices.ContainsFunc(m.segments, p.hasRowsToMove) {
		if n == 0 || n == len(s.segments) {
			return move{}
		}
		return p.dueIn(stretch{s.segments[n:], s.segments[n].FirstRow, s.end})
	}
	if n < len(s.segments) {
		m.end = s.segments[n].FirstRow
		if othersFollowSoon := !full && p.scope == nil && !p.hasPassed(s.segments[0].MaxTS, p.now-p.due+p.period); othersFollowSoon {
			return move{}
		}
	}
	// Segments that are older than a cut may reach across it.
	m.end = max(m.end, m.segments[n-1].LastRow()+1)
	if at, _ := segmentsIn(p.view.manifest, m.first, m.end); p.view.manifest[at] != m.segments[0] {
		m.first = m.segments[0].FirstRow
	}
	return m
}

func (p *movePlanner) hasRowsToMove(s *manifest.Entry) bool {
	return s.LiveRows() > 0 && slices.ContainsFunc(columnIDs(s.Meta), func(id int) bool { return !staysLocal(p.cut.table, id) })
}

// isReady reports whether a due stretch has the layout in which it should stay.
func (p *movePlanner) isReady(s stretch, first bool) bool {
	if p.urgent || p.scope != nil {
		return true
	}
	if first && p.waiting.end != s.end {
		p.waiting = waitingStretch{s.end, p.now}
	}
	if slices.ContainsFunc(s.segments, p.isUnsorted) { // It would return at once.
		return false
	}
	return first && p.hasPassed(p.waiting.since, ticks(compactionPatience)) || !p.tablet.compactor.hasWork(s, p.cut)
}

func (p *movePlanner) isUnsorted(s *manifest.Entry) bool {
	return p.target.Order != nil && s.LiveRows() > 0 && !p.target.Accepts(s.Order)
}

// isOutdated reports whether a cold segment predates the table's sort key, or a unique index whose columns should be local.
func (p *movePlanner) isOutdated(s *manifest.Entry) bool {
	for i := range s.Meta.Columns {
		if c := &s.Meta.Columns[i]; c.Chunk.IsCold() && s.LiveRows() > 0 && staysLocal(p.cut.table, c.ID) {
			return true
		}
	}
	return p.isUnsorted(s)
}

// compaction returns the move of the first cold spans that are worth a rewrite, or that have no row left.
func (p *movePlanner) compaction() (move, error) {
	cold, small := p.view.spans.cold, 0 // small counts the small spans that end at i
	for i, c := range cold {
		m := p.returnOf(i, i+1)
		if len(m.segments) == 0 {
			return m, nil
		}
		if p.urgent || p.scope != nil && c.claim > p.scope.lastClaim {
			continue
		}
		// If compaction has failed to improve a span, it must not travel back and forth without a pause.
		if at, returned := p.returned[c.first]; returned && p.scope == nil && !p.hasPassed(at, ticks(compactionPatience)) {
			small = 0
			continue
		}
		if p.hasGarbage(c, m.segments) || slices.ContainsFunc(m.segments, p.isOutdated) {
			if err := p.checkRoom(c.object.Size); err == nil || p.scope != nil {
				return m, err
			}
		}
		if small++; c.object.Size >= min(smallSpanBytes, p.cfg.SpanBytes/smallSpans) {
			small = 0
		}
		if small >= smallSpans && p.scope == nil {
			if m, worth := p.joinOf(i+1-smallSpans, i+1); worth {
				return m, nil
			}
		}
	}
	return move{}, nil
}

// returnOf returns the move of the cold spans [from, to) back to the replicas.
func (p *movePlanner) returnOf(from, to int) move {
	m := move{first: p.view.spans.cold[from].first, end: p.view.spans.cold[to-1].end, returns: true}
	at, end := segmentsIn(p.view.manifest, m.first, m.end)
	m.segments = p.view.manifest[at:end]
	return m
}

// joinOf is returnOf for small spans that are to become one. That must double the largest, which bounds how often a row moves.
func (p *movePlanner) joinOf(from, to int) (_ move, worth bool) {
	m := p.returnOf(from, to)
	var total, largest int64
	for _, c := range p.view.spans.cold[from:to] {
		total, largest = total+c.object.Size, max(largest, c.object.Size)
	}
	onlyCold := !slices.ContainsFunc(m.segments, func(s *manifest.Entry) bool { return !p.view.spans.isCold(s.FirstRow) })
	return m, total >= 2*largest && onlyCold && !p.isFull(compaction.SizeOf(m.segments...), 1) && p.checkRoom(total) == nil
}

// hasGarbage reports whether enough of a span's object is no longer needed. For a VACUUM, anything is enough.
func (p *movePlanner) hasGarbage(c coldSpan, segments []*manifest.Entry) bool {
	policy := compaction.Policy{Table: p.cut.table, Horizon: p.cut.expired, Target: p.target, Now: p.tablet.store.opts.Now()}
	policy.Force = p.scope != nil
	stored, dead, lasting := int64(bucket.Start), int64(0), false
	for _, s := range segments {
		stored += int64(s.Meta.ColdBytes())
		if p.scope != nil || s.LiveRows() > 0 && !policy.ExpiresSoon(s) {
			dead, lasting = dead+policy.ColdGarbage(s), true
		}
	}
	garbage := c.object.Size - bucket.StoredSize(stored) + dead
	if p.scope != nil {
		return garbage > 0
	}
	return lasting && garbage*coldGarbageShare > c.object.Size
}

// checkRoom returns error 53100 unless the rows of an object can return, and be compacted, without having to cool early.
func (p *movePlanner) checkRoom(bytes int64) error {
	store, needed := p.tablet.store, 2*bytes
	if p.cfg.After != nil && p.scope == nil {
		space, _ := store.Space()
		needed += max(space.Spare(0)+store.scarcity()-store.BucketUsage().CacheBytes, 0)
	}
	if err := cmp.Or(store.CheckSpaceFor(needed), p.cfg.Room(bytes)); err != nil {
		return fmt.Errorf("the rows cannot return from the bucket: %w", err)
	}
	return nil
}

func columnIDs(m *segment.Meta) []int {
	ids := make([]int, len(m.Columns))
	for i := range ids {
		ids[i] = m.Columns[i].ID
	}
	return ids
}
