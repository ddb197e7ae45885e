package manifest

import (
	"slices"

	"skein/internal/base/invariants"
)

// AssertChange checks the entries by which a manifest differs from its predecessor, and returns the change in live rows.
// nextRow is the first RowID that is not yet assigned. Call it only if invariants.Enabled is set.
func AssertChange(before, after []*Entry, nextRow uint64) (gained int) {
	for i, s := range after {
		if len(before) > 0 && before[0] == s {
			before = before[1:]
			continue
		}
		var earlier *Entry // the same segment in the predecessor
		for ; len(before) > 0 && before[0].Key() <= s.Key(); before = before[1:] {
			gained -= before[0].LiveRows()
			if before[0].ID == s.ID {
				earlier = before[0]
			}
		}
		gained += s.LiveRows()
		from, to := Group(after, i)
		if s.Run() != after[from].Run() || s.Run() != after[to-1].Run() || i > 0 && after[i-1].Key() >= s.Key() {
			invariants.Violated("segment %d has the row ids of another sorted run, or is out of order", s.ID)
		}
		if earlier != nil {
			s.assertKeepsDeletes(earlier)
			continue
		}
		first, end := uint64(0), nextRow
		if from > 0 {
			first = after[from-1].LastRow() + 1
		}
		if to < len(after) {
			end = after[to].FirstRow
		}
		if s.FirstRow < first || s.LastRow() >= end {
			invariants.Violated("segment %d has the row ids %d to %d, outside [%d, %d)", s.ID, s.FirstRow, s.LastRow(), first, end)
		}
		s.assertKeepsDeletes(&Entry{})
	}
	for _, s := range before {
		gained -= s.LiveRows()
	}
	return gained
}

// assertKeepsDeletes checks that no deletion is undone, and that the changed pages of the delete bitmap are well formed.
func (s *Entry) assertKeepsDeletes(earlier *Entry) {
	if earlier.Dropped != 0 && (s.Dropped == 0 || s.Dropped > earlier.Dropped) {
		invariants.Violated("segment %d was dropped at %d, and now at %d", s.ID, earlier.Dropped, s.Dropped)
	}
	for k := 0; k*deletePageRows < s.Meta.Rows; k++ {
		was, now := earlier.Deletes.pageOrEmpty(k), s.Deletes.pageOrEmpty(k)
		if was == now {
			continue
		}
		for i, deleted := range now.rows {
			if was.rows[i]&^deleted != 0 {
				invariants.Violated("segment %d: a deleted row of page %d is live again", s.ID, k)
			}
			if deleted&^wordMask(k*deletePageRows+64*i, 0, s.Meta.Rows) != 0 {
				invariants.Violated("segment %d has a tombstone after its %d rows", s.ID, s.Meta.Rows)
			}
		}
		later := now.later
		if later == nil {
			continue
		}
		if len(later.times) != countRows(&later.rows) {
			invariants.Violated("segment %d: page %d has %d timestamps for %d later tombstones", s.ID, k, len(later.times), countRows(&later.rows))
		}
		if slices.Min(later.times) <= now.minTS || slices.Max(later.times) != now.maxTS {
			invariants.Violated("segment %d: page %d has timestamps outside %d to %d", s.ID, k, now.minTS, now.maxTS)
		}
	}
}

func assertDistinctIDs(repeated int) {
	if invariants.Enabled && repeated != 0 {
		invariants.Violated("a sorted run repeats %d row ids", repeated)
	}
}

var emptyPage deletePage

func (d *DeleteBitmap) pageOrEmpty(k int) *deletePage {
	if d == nil || d.pages[k] == nil {
		return &emptyPage
	}
	return d.pages[k]
}

// AssertMerged checks that merged has all live rows of its inputs, in order, and that each of its rows has kept its id
// and its timestamps. A commit timestamp may have risen as far as horizon.
func AssertMerged(inputs []*Entry, merged *Entry, horizon uint64) {
	if !invariants.Enabled {
		return
	}
	out := newRowCursor(merged)
	for _, s := range inputs {
		for in := newRowCursor(s); in.valid(); in.next() {
			id, deleted := in.ids[in.row], in.deleted[in.row]
			if kept := out.valid() && out.ids[out.row] == id; !kept {
				if deleted == 0 {
					invariants.Violated("a merge loses the live row %d of segment %d", id, s.ID)
				}
				continue
			}
			if now := out.deleted[out.row]; now != deleted {
				invariants.Violated("a merge moves the deletion of row %d from %d to %d", id, deleted, now)
			}
			if was, now := in.commits[0].TS, out.commits[0].TS; now < was || now > max(was, horizon) {
				invariants.Violated("a merge moves the commit of row %d from %d to %d, with the horizon at %d", id, was, now, horizon)
			}
			out.next()
		}
	}
	if out.valid() {
		invariants.Violated("a merge has row %d out of order, or from none of its inputs", out.ids[out.row])
	}
}

// rowCursor visits the ids and timestamps of a segment's rows.
type rowCursor struct {
	row     int
	ids     []int64
	deleted []uint64
	commits []CommitRun // from the run of the current row on
}

func newRowCursor(s *Entry) *rowCursor {
	return &rowCursor{ids: s.AppendRowIDs(make([]int64, 0, s.Meta.Rows), 0, s.Meta.Rows), deleted: s.DeleteTimes(), commits: s.Commits}
}

func (c *rowCursor) valid() bool { return c.row < len(c.ids) }

func (c *rowCursor) next() {
	c.row++
	if len(c.commits) > 1 && int(c.commits[1].Row) == c.row {
		c.commits = c.commits[1:]
	}
}
