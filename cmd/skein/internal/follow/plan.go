package follow

import (
	"cmp"
	"maps"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/cmd/skein/internal/replay"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
)

// The reasons for a copy.
const (
	reasonNew     = "it was created, replaced, rewritten or undropped, or is no longer excluded"
	reasonValues  = "an enum label was renamed, or a column has another type"
	reasonHistory = "its history has a gap"
)

// interval is what happened in (after, upTo], as far as the archive includes it.
type interval struct {
	after, upTo int64
	catalog     *metastore.MetaSnapshot // as of after
	versions    []archiveproto.Version
	written     []catalog.TableID
	// current says that upTo was the present at the time of the poll.
	current bool
}

// read is one query, without which the moments after its start are not covered.
type read struct {
	table       *catalog.Table // has the columns as of upTo
	after, upTo int64
	// reason is "" for the changes in (after, upTo]. Otherwise the read copies all rows as of upTo.
	reason string
	// until is the moment of the table's drop or next copy, from which the read no longer matters. It is 0 if the
	// interval has neither.
	until int64
}

// loss says that a table's rows are unknown after one moment, and before another. While before is 0, the loss is open.
type loss struct {
	table         *catalog.Table
	after, before int64
	cause         string
}

// plan returns the reads that cover an interval, by table and time. A table with an open loss is not read until the
// loss ends, at the table's drop or next copy. plan returns those ended losses too. It adds a copy for that purpose
// only at the present, because the history of an earlier moment may be gone as well.
func plan(in interval, open map[catalog.TableID]loss) (reads []read, ended []loss) {
	timelines := map[catalog.TableID]*timeline{}
	of := func(id catalog.TableID) *timeline {
		if timelines[id] == nil {
			timelines[id] = &timeline{table: populated(tableOf(in.catalog, id)), position: in.after}
		}
		return timelines[id]
	}
	for id, l := range open {
		of(id).open = &l
	}
	for _, id := range in.written {
		of(id).written = true
	}
	for _, v := range in.versions {
		for _, id := range v.Tables.Dropped {
			of(id).define(v.At, nil)
		}
		for _, t := range v.Tables.Changed {
			of(t.ID).define(v.At, populated(t))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(timelines)) {
		t := timelines[id]
		if t.open != nil && in.current && in.upTo > in.after {
			t.restart(in.upTo, t.table, reasonHistory)
		}
		t.advance(in.upTo)
		reads, ended = append(reads, t.reads...), append(ended, t.ended...)
	}
	return reads, ended
}

// timeline plans the reads of one table id.
type timeline struct {
	table    *catalog.Table // nil while the archive needs no rows of it
	written  bool
	position int64 // up to which reads are planned
	open     *loss

	reads []read
	ended []loss
}

// define takes the definition that is in force from a moment on, which is nil after a drop.
func (t *timeline) define(at int64, next *catalog.Table) {
	switch {
	case t.table == nil || next == nil:
		t.restart(at, next, reasonNew)
	case !sameValues(t.table, next):
		t.restart(at, next, reasonValues)
	case !slices.Equal(replay.ColumnIDs(t.table), replay.ColumnIDs(next)):
		t.advance(at - 1)
	}
	t.table = next
}

// advance plans the changes up to a moment.
func (t *timeline) advance(to int64) {
	if t.table != nil && t.written && t.open == nil && to > t.position {
		t.reads = append(t.reads, read{table: t.table, after: t.position, upTo: to})
	}
	t.position = to
}

// restart ends the table's earlier rows at a moment, and copies those of next, unless that is nil.
func (t *timeline) restart(at int64, next *catalog.Table, reason string) {
	t.advance(at - 1)
	for i := len(t.reads) - 1; i >= 0 && t.reads[i].until == 0; i-- {
		t.reads[i].until = at
	}
	if t.open != nil {
		t.open.before = at
		t.ended, t.open = append(t.ended, *t.open), nil
	}
	t.position = at
	if next != nil {
		t.reads = append(t.reads, read{table: next, after: at - 1, upTo: at, reason: reason})
	}
}

// sameValues reports whether a stored row reads the same under two definitions, in the columns that both have.
func sameValues(was, now *catalog.Table) bool {
	ids := replay.ColumnIDs(was)
	for i, c := range now.Columns {
		if at := slices.Index(ids, now.ColumnID(i)); at >= 0 && (!arrow.TypeEqual(was.Columns[at].Type, c.Type) || !was.Columns[at].SameLabels(c)) {
			return false
		}
	}
	return true
}

func populated(t *catalog.Table) *catalog.Table {
	if t != nil && t.View != nil && t.View.Unpopulated {
		return nil
	}
	return t
}

func tableOf(c *metastore.MetaSnapshot, id catalog.TableID) *catalog.Table {
	at, found := slices.BinarySearchFunc(c.Tables, id, func(t *catalog.Table, id catalog.TableID) int { return cmp.Compare(t.ID, id) })
	if !found {
		return nil
	}
	return c.Tables[at]
}
