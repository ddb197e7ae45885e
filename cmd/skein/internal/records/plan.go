package records

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
)

// plan arranges the rows of a batch in few steps, whose effect is that of the rows in their order.
//
// A row supersedes the earlier rows of its key that it overwrites. It goes into the round after those that remain.
// The rows of one round have distinct keys, so their order does not matter.
//
// The actions of foreign keys let a row affect other keys. The plan then has barriers, across which no row moves or supersedes.
type plan struct {
	shapes  *shapes
	blocks  []planBlock
	changes []change
	latest  map[uint64]int32 // the last change for each hash of a key
	scratch []byte
	records []Record
	places  []KeyPlace
	// floor is the first round after the last barrier, and rounds the first unused one.
	floor, rounds int32
	// moves has the ids of key changes by record, and afterMove the round after the MoveOut of each.
	moves     map[int32]string
	afterMove map[string]int32
}

// keySeed is shared by all plans, so that the hashes of their keys can be compared.
var keySeed = maphash.MakeSeed()

// convertedBlock has the good rows of a block, in the table's types and in those in which they are sent.
type convertedBlock struct {
	rows    []row
	vectors []*columnar.Vector
	sent    *columnar.Batch
	hashes  []KeyHash // or nil
}

type planBlock struct {
	hashes []KeyHash
	sent   *columnar.Batch
	keys   *catalog.Keys // nil if rows are appended
}

type change struct {
	row
	block, at int32
	round     int32 // or superseded
	previous  int32 // the change that must precede it, or -1
}

const superseded = -1

func newPlan(s *shapes, moves map[int32]string, records []Record) *plan {
	return &plan{shapes: s, moves: moves, records: records, changes: make([]change, 0, len(records)),
		latest: map[uint64]int32{}, afterMove: map[string]int32{}}
}

// add adds the rows of a block.
func (p *plan) add(converted convertedBlock) {
	rows, vectors := converted.rows, converted.vectors
	block := planBlock{sent: converted.sent, hashes: converted.hashes}
	if key := p.shapes.target.key; key != nil {
		block.keys = catalog.EncodeKeys(pick(vectors, key), len(rows))
	}
	p.blocks = append(p.blocks, block)
	for i, r := range rows {
		if r.skipped {
			continue
		}
		c := change{row: r, block: int32(len(p.blocks) - 1), at: int32(i), previous: -1}
		switch action := p.shapes.all[r.shape].action; action {
		case Truncate:
			p.changes = p.changes[:0]
			clear(p.latest)
		case Delete, Copy, MoveOut, Update, Upsert, MoveIn:
			if r.oldKey && bytes.Equal(block.keys.Key(i), block.keys.Key(i+1)) {
				continue // The old key is only spelled differently, so nothing is deleted.
			}
			if p.needsBarrier(r) {
				p.floor, p.latest = p.rounds, map[uint64]int32{}
			}
			c.round = p.floor
			hash := p.hashKey(vectors, i)
			if !r.oldKey { // That deletion lies in the partition of the new key.
				p.places = append(p.places, KeyPlace{hash, p.records[r.record].Partition})
			}
			p.order(&c, hash)
			p.orderMove(&c)
			p.rounds = max(p.rounds, c.round+1)
		}
		p.changes = append(p.changes, c)
	}
}

// needsBarrier reports whether the next row must follow all earlier ones.
func (p *plan) needsBarrier(next row) bool {
	t := p.shapes.target
	if len(p.changes) == 0 || !t.cascades && !t.cascadesUpdates {
		return false
	}
	deletes := func(r row) bool { return p.shapes.all[r.shape].action.deletes() }
	return deletes(next) != deletes(p.changes[len(p.changes)-1].row) || t.cascadesUpdates && !deletes(next)
}

func pick(vectors []*columnar.Vector, columns []int) []*columnar.Vector {
	picked := make([]*columnar.Vector, len(columns))
	for i, at := range columns {
		picked[i] = vectors[at]
	}
	return picked
}

// hashKey is equal for keys that may be equal in the table. Trailing spaces count in a varchar(n), but not in a char(n).
func (p *plan) hashKey(vectors []*columnar.Vector, row int) uint64 {
	t := p.shapes.target
	p.scratch = p.scratch[:0]
	for _, at := range t.key {
		if t.columns[at].Type.ID() == arrow.STRING {
			p.scratch = append(append(p.scratch, bytes.TrimRight(vectors[at].BytesAt(row), " ")...), 0)
		} else {
			p.scratch = catalog.AppendKey(p.scratch, vectors[at:at+1], row)
		}
	}
	return maphash.Bytes(keySeed, p.scratch)
}

// order places the next change after the earlier ones of its key.
func (p *plan) order(c *change, hash uint64) {
	if last, ok := p.latest[hash]; ok {
		c.previous = last
	}
	p.latest[hash] = int32(len(p.changes))
	for c.previous >= 0 {
		earlier := &p.changes[c.previous]
		if !p.overwrites(c, earlier) || !bytes.Equal(p.keyOf(c), p.keyOf(earlier)) {
			c.round = earlier.round + 1
			return
		}
		earlier.round, c.previous = superseded, earlier.previous
	}
}

// overwrites reports whether a change makes an earlier one of its key needless.
func (p *plan) overwrites(c, earlier *change) bool {
	action := p.shapes.all[c.shape].action
	if action.Copies() || p.shapes.all[earlier.shape].action.Copies() {
		return false
	}
	return action != Update || c.shape == earlier.shape
}

// orderMove places a MoveIn after its MoveOut.
func (p *plan) orderMove(c *change) {
	switch p.shapes.all[c.shape].action {
	case Copy, MoveOut:
		p.afterMove[p.moves[c.record]] = c.round + 1
	case MoveIn:
		c.round = max(c.round, p.afterMove[p.moves[c.record]])
	}
}

func (p *plan) keyOf(c *change) []byte { return p.blocks[c.block].keys.Key(int(c.at)) }

// steps ends the plan.
func (p *plan) steps() (steps []Step, _ error) {
	changes := slices.DeleteFunc(p.changes, func(c change) bool { return c.round == superseded })
	if slices.ContainsFunc(changes, func(c change) bool { return !sameStep(&c, &changes[0]) }) {
		slices.SortFunc(changes, func(x, y change) int {
			if sameStep(&x, &y) {
				return cmp.Or(int(x.block-y.block), int(x.at-y.at))
			}
			return cmp.Or(int(x.round-y.round), cmp.Compare(p.shapes.all[x.shape].action, p.shapes.all[y.shape].action), int(x.shape-y.shape))
		})
	}
	for len(changes) > 0 {
		n := 1
		for n < len(changes) && sameStep(&changes[0], &changes[n]) {
			n++
		}
		s, err := p.step(changes[:n])
		if err != nil {
			return nil, err
		}
		steps, changes = append(steps, s), changes[n:]
	}
	return steps, nil
}

func sameStep(x, y *change) bool { return x.round == y.round && x.shape == y.shape }

func (p *plan) step(changes []change) (Step, error) {
	shape := p.shapes.all[changes[0].shape]
	columns, gaps := p.shapes.columnsWithGaps(shape, changes)
	s := Step{Action: shape.action, Unavailable: shape.unavailable, Partial: shape.partial, Gaps: gaps, Records: make([]int, len(changes))}
	selected := make([]int32, len(changes))
	for i, c := range changes {
		s.Records[i], selected[i] = int(c.record), c.at
		if hashes := p.blocks[c.block].hashes; hashes != nil {
			s.Keys = append(s.Keys, hashes[c.at])
		}
		if s.Action.Copies() || s.Action == MoveIn {
			s.Moves = append(s.Moves, p.moves[c.record])
		}
	}
	if s.Action == Truncate {
		return s, nil
	}
	s.Schema = p.shapes.target.schemaOf(columns)
	for from, to := 0, 0; from < len(changes); from = to {
		for to < len(changes) && changes[to].block == changes[from].block {
			to++
		}
		sent := p.blocks[changes[from].block].sent
		part := &columnar.Batch{Cols: pick(sent.Cols, columns), Len: sent.Len}
		if to-from < sent.Len {
			part.Sel = selected[from:to]
		}
		rows, err := columnar.ToArrow(part, s.Schema)
		if err != nil {
			return s, err
		}
		s.Rows, s.vectors = append(s.Rows, rows), append(s.vectors, part)
	}
	return s, nil
}
