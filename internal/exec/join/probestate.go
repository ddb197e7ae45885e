package join

import (
	"skein/columnar"
	"skein/internal/exec/vec"
)

// probeState is the position of a join in one probe batch. It lets matching stop
// when the output is full and resume at the next call.
type probeState struct {
	batch *columnar.Batch
	sel   []int32 // rows of batch that may match; nil for all
	count int     // number of those rows
	ids   []int32 // key id of each of those rows in the build side; -1 for none
	spans []span  // the places of each of those rows' candidates in buildSide.rows; see loadSpans
	at    int     // index in sel of the current row
	skip  int     // candidates of the current row that are done

	// byBuild is set if a nested-loop join pairs each probe row with blocks of build
	// rows. Otherwise it pairs each build row with the whole probe batch.
	byBuild bool

	matched []bool // by row of batch: the row has a match; kept only with joinSpec.markProbe
	maybe   []bool // by row of batch: a comparison of a mark join was NULL

	keyed, narrowed []int32 // buffers behind sel
}

// load starts on batch b. It leaves out the rows that have a NULL in a strict key.
func (p *probeState) load(b *columnar.Batch, spec *joinSpec) {
	p.batch, p.sel, p.count = b, b.Sel, b.Rows()
	p.at, p.skip = 0, 0
	if spec.markProbe {
		p.matched = vec.Resize(p.matched, b.Len)
		clear(p.matched)
	}
	if len(spec.probeKeys) > 0 {
		p.sel = vec.SelectNonNull(b.Cols, spec.strictProbe, b.Sel, b.Len, &p.keyed)
		if p.sel != nil {
			p.count = len(p.sel)
		}
		if b.Sel == nil && p.count == b.Len {
			p.sel = nil
		}
	}
}

// orZero is max(id, 0) without a branch, which the compiler would keep for the index of a load.
func orZero(id int32) int32 { return id &^ (id >> 31) }

// span is a run of places in buildSide.rows.
type span struct{ from, to int32 }

// loadSpans looks up the candidates of all rows in a loop of its own, in which cache misses overlap.
func (p *probeState) loadSpans(starts []int32) {
	p.spans = vec.Resize(p.spans, p.count)
	for i, id := range p.ids[:len(p.spans)] {
		p.spans[i] = span{starts[orZero(id)], starts[id+1]}
	}
}

// row returns the position of the current row in the batch.
func (p *probeState) row() int32 { return int32(vec.RowAt(p.sel, p.at)) }

// nextRow moves to the first candidate of the next row.
func (p *probeState) nextRow() { p.at, p.skip = p.at+1, 0 }

// dropMatched deselects the rows that have a match. It reports whether rows remain.
func (p *probeState) dropMatched() bool {
	kept := p.narrowed[:0] // may be p.sel itself, which is read ahead of writing
	for i := range p.count {
		if row := vec.RowAt(p.sel, i); !p.matched[row] {
			kept = append(kept, int32(row))
		}
	}
	p.narrowed, p.sel, p.count = kept, kept, len(kept)
	return len(kept) > 0
}

// dropUnknownKeys deselects the rows whose key the build side lacks. It reports whether rows remain.
func (p *probeState) dropUnknownKeys() bool {
	kept := p.narrowed[:0]
	for i, id := range p.ids[:p.count] {
		if id >= 0 {
			p.ids[len(kept)] = id
			kept = append(kept, int32(vec.RowAt(p.sel, i)))
		}
	}
	p.narrowed, p.sel, p.count = kept, kept, len(kept)
	return len(kept) > 0
}

// nextRound restarts with the rows that have no match and more than tried candidates.
// starts is buildSide.starts. It reports whether rows remain.
func (p *probeState) nextRound(starts []int32, tried int) bool {
	kept := p.narrowed[:0] // may be p.sel itself, which is read ahead of writing
	for i, id := range p.ids[:p.count] {
		row := vec.RowAt(p.sel, i)
		if id >= 0 && !p.matched[row] && int(starts[id+1]-starts[id]) > tried {
			p.ids[len(kept)] = id
			kept = append(kept, int32(row))
		}
	}
	p.narrowed, p.sel, p.count = kept, kept, len(kept)
	p.at, p.skip = 0, tried
	return len(kept) > 0
}

// pairList collects pairs of a probe row and a build row for the next output batch.
type pairList struct {
	probe, build []int32
	unsent       int // pairs at the end that did not fit the last output batch
}

func (l *pairList) len() int { return len(l.probe) }

func (l *pairList) truncate(n int) { l.probe, l.build = l.probe[:n], l.build[:n] }

func (l *pairList) add(probe, build int32) {
	l.probe = append(l.probe, probe)
	l.build = append(l.build, build)
}

// addAll pairs one probe row with each of the build rows.
func (l *pairList) addAll(probe int32, build []int32) {
	for range build {
		l.probe = append(l.probe, probe)
	}
	l.build = append(l.build, build...)
}
