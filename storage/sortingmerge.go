package storage

import (
	"cmp"
	"errors"
	"slices"
	"sort"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/compaction"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
	"skein/storage/internal/sortmerge"
)

// sortingMerge replaces adjacent segments of the manifest, the replica's list of committed segments, by one sorted run.
//
// # Sorted runs
//
// A scan can skip a segment only if its zone maps exclude the wanted values. A commit appends its rows in the order of
// their arrival, so each new segment tends to have all values of a table's sort key, and none can be skipped. Each replica
// therefore sorts its rows afterwards, in the background. That is hard for three reasons. The rows do not fit into memory.
// Log entries go on deleting rows, which they name by row id. And readers at older timestamps must still tell the rows of
// different commits apart once those are mixed. The terms are:
//
//   - A sorted run is a list of adjacent segments, its members, whose rows are in the order of the sort key from the
//     first to the last. Equal keys are in the order of their row ids. A full member has [compaction.Policy.MemberRows]
//     rows. The key index and the commit timestamps have "runs" too, which are unrelated.
//   - A plain segment is any other. Its row ids ascend. A member's do not, so it stores them: see [manifest.Places].
//   - A tombstone marks a position in a segment as deleted at a timestamp. The row stays there for older readers.
//   - A history segment keeps deleted rows for those readers, once compaction has taken them out of the manifest's segments.
//     A delete expires when it is older than the history that the table keeps.
//   - The horizon is the oldest timestamp that the replica can read. Discarding an expired row raises it.
//   - A turn is one call of compactor.compact, in which each merge of the tablet takes one step.
//   - A tablet is quiet after Options.QuietAfter without a commit.
//
// The work has these stages:
//
//  1. Choose. sorter.plan asks [compaction.Policy.PickSorting] for inputs of two kinds. A sort takes as many adjacent
//     unsorted segments as fit into one member, and at least one. The newest ones usually wait until they fill half of a
//     member, or the tablet is quiet. A merge takes adjacent runs once there are enough of a similar size, and in a quiet
//     tablet all new ones. Two runs whose keys do not overlap stay apart, unless they fit into one member.
//  2. Order. sortNext sorts the inputs of a sort in memory, in one step. In each step of a merge, mergeNext takes the next
//     member's worth of rows from all input runs. A large run in another order needs both: sortNext turns its members into
//     temporary runs, which mergeNext merges. Deleted rows count like others in this stage.
//  3. Write. write stores the rows as members, which no record names yet. It sees the tombstones from the start of the
//     merge. A row that was deleted at or before cutoffs.moved, usually a minute ago, is left out, and goes to a history
//     segment unless it has expired. A row that was deleted later keeps a tombstone at its new position.
//  4. Install. install gives the run the commit timestamps of its inputs, by ranges of row ids. carryDeletes adds a
//     tombstone for each row that was deleted since the start. Tablet.switchSegments then replaces the inputs by the
//     members. Until then, readers and Apply use only the inputs.
//
// Plain inputs that fit into one member, and are in order already, skip the last two stages. installPlain makes one plain
// segment of them and records its order. Later merges treat that segment as a run.
//
// # Example
//
// A table has one column, which is its sort key, and a full member has 4 rows. 50#0 is the row with key 50 and row id 0.
// Positions count from 0. TestSortedRunsExample runs these values.
//
// Commits at the timestamps 10 and 20 append a plain segment each:
//
//	[50#0 20#1 70#2]  [20#3 60#4 10#5]
//
// Their 6 rows do not fit into one member, and the newest segment fills half of one. The next turn thus sorts each segment
// by itself, which gives two runs of one member:
//
//	[20#1 50#0 70#2]  [10#5 20#3 60#4]
//
// The tablet becomes quiet, and the keys of the runs overlap, so their merge begins. Its first step writes the 4 least rows
// as the member [10#5 20#1 20#3 50#0]. Row id 1 precedes row id 3, which has the same key.
//
// Now a commit at 30 deletes row id 3. The manifest still has the inputs, so Apply puts the tombstone at position 1 of the
// second input. The merge's next step writes the remaining rows, and installs the run. carryDeletes finds a tombstone that
// the second input lacked at the start, reads that its position has id 3, and marks that id at position 2 of the first member:
//
//	[10#5 20#1 20#3 50#0]  [60#4 70#2]    ids 0 to 5; committed at 10 from id 0 on, and at 20 from id 3 on
//	           deleted at 30
//
// A reader sees a row if its id was committed at or before the reader's timestamp, and it was not deleted by then:
//
//	at 15: 20 50 70          at 25: 10 20 20 50 60 70          at 30: 10 20 50 60 70
//
// Once cutoffs.moved has passed the delete, more than a tenth of the first member is garbage. Ordinary compaction (type merge)
// then rewrites it alone as [10#5 20#1 50#0]. The second member stays. If the delete has expired by then, as in the test, the
// horizon rises to its timestamp, 30. Otherwise the row goes to a history segment, and the horizon rises when that is discarded.
//
// # Failures
//
//   - A crash before the switch leaves the inputs in the manifest. The next start deletes the written members as orphans
//     (tabletState.deleteOrphans), and the work begins again.
//   - sorter.plan abandons a merge and frees its output if the sort key changes, a Raft snapshot replaces the state, an input
//     is truncated or removed, the disk lacks room, or the merge has discarded history that is now to be kept. carryDeletes
//     gives up if it finds new deletes of more than a tenth of the rows, and of more than segment.MaxRows rows, because the
//     members would have to be rewritten at once.
//   - Other compaction does not merge or rewrite the inputs meanwhile, because [compaction.Policy.Busy] lists them.
//   - A split or merge of tablets does not wait. Its Copy reads a pinned view, which has either the inputs or the run. The
//     targets get plain segments with new row ids, and sort those themselves.
//
// # Invariants
//
//   - Sorting is no change of data. It writes no log entry. A row keeps its id, its values, and its commit and delete
//     timestamps. A read at or above the horizon is therefore exact before, during and after a merge.
//   - The layout is local. Replicas learn a key and sort at different times. No outcome of a log entry, checksum or set of
//     result rows depends on the layout.
//   - A run covers one range of row ids, in which no other segment of the manifest has a row. This is why the inputs are
//     adjacent, and never a part of a run. The manifest thus stays ordered by row id.
//   - A run is in the order that it records. It stays readable after the table's key has changed.
//   - A run appears at once. One atomic write replaces the inputs, with every delete that has committed during the merge.
//   - A member can be rewritten or removed alone. Deleted rows, dropped columns and a ttl cost no rewrite of the others.
//   - A table that never had a sort key has no runs. It keeps its order and its formats.
//
// docs/internals/sorting.md describes the costs of the policy, and the time windows by which a table with a ttl is ordered first.
type sortingMerge struct {
	tablet   *Tablet
	view     *view               // at the start; later views have the same inputs, with more deleted rows
	inputs   []*manifest.Entry   // as of the last carryDeletes, so their tombstones are those that the members have
	size     compaction.Size     // of the inputs
	commits  []manifest.IDCommit // the commit timestamps of the inputs
	cut      cutoffs
	defaults *columnDefaults
	table    *catalog.Table // with the columns that are written
	in       sortInput
	fits     func(compaction.Size) bool // reports whether so many rows can be sorted in memory

	claim     *compaction.Claim // the disk space that a long merge has reserved; nil for a merge of one step
	endsFresh bool              // it began in a quiet tablet, so its end advances compaction.Policy.FreshFrom
	ended     bool

	unsorted   []*manifest.Entry // the inputs that sortNext has yet to sort
	sorted     []*manifest.Entry // the segments that merger reads: inputs, or members of temporary runs
	merger     sortmerge.Merger
	memberRows int   // the size of a full member
	rowBytes   int64 // the decoded size of a row in the last step

	run       newRun
	history   []*manifest.Entry // new history segments, with the deleted rows that write has left out
	discarded uint64            // the latest delete of a discarded row, which the horizon must reach
	output    unreferenced      // the stored members and history segments, until they are installed
	temporary unreferenced      // the stored members of temporary runs
}

// newRun is a sorted run that is being written.
type newRun struct {
	builder  manifest.RunBuilder
	members  []*manifest.Entry
	segments *unreferenced
}

func newSortingMerge(t *Tablet, v *view, inputs []*manifest.Entry, order *manifest.Order, cut *cutoffs,
	p *compaction.Policy, defaults *columnDefaults) *sortingMerge {
	m := &sortingMerge{tablet: t, view: v, inputs: inputs, size: compaction.SizeOf(inputs...), cut: *cut, defaults: defaults}
	m.in = sortInput{reader: defaults.reader(v), order: order, maxBytes: p.MaxBytes, yield: t.store.yield}
	m.table, m.in.ordinals = presentColumns(cut.table, inputs)
	m.output = unreferenced{tablet: t, instance: v.instance}
	m.temporary = unreferenced{tablet: t, instance: v.instance}
	m.run.segments = &m.output
	m.commits = manifest.CommitsByID(inputs)
	// Members grow beyond the policy's size if the run would otherwise have too many.
	m.memberRows = min(max(p.MemberRows, m.size.Rows/compaction.RunMembers), segment.MaxRows)
	m.rowBytes = m.size.Decoded / int64(m.size.Rows)
	m.fits = p.FitsMember
	if needsSorting := !order.Equal(inputs[0].Order); needsSorting {
		m.unsorted = inputs
		return m
	}
	m.endsFresh = p.Quiet
	for from, to := 0, 0; from < len(inputs); from = to {
		_, to = manifest.Group(inputs, from)
		m.addSorted(inputs[from:to])
	}
	return m
}

// addSorted makes the members of one run an input of mergeNext.
func (m *sortingMerge) addSorted(run []*manifest.Entry) {
	rows := make([]int, len(run))
	for i, s := range run {
		rows[i] = s.Meta.Rows
	}
	m.sorted = append(m.sorted, run...)
	m.merger.AddRun(rows...)
}

// errInOrder says that plain segments need no sorting.
var errInOrder = errors.New("the rows are in order")

// step does the next piece of the work, and sets ended after the last. Steps of different merges may run concurrently.
func (m *sortingMerge) step() error {
	err := m.writeNext()
	switch {
	case errors.Is(err, errInOrder):
		m.ended, err = true, m.installPlain()
	case err == nil && len(m.unsorted)+m.merger.Left() == 0:
		m.ended, err = true, m.install()
	}
	if errors.Is(err, errNoSwitch) { // The inputs have changed. That is no failure, and a later turn chooses again.
		m.ended, err = true, nil
	}
	return err
}

// writeNext orders and writes the rows of one step. All sorting comes before any merging.
func (m *sortingMerge) writeNext() error {
	memory := m.tablet.store.limits.Reserve(m.in.maxBytes) // Only decoding shows the real size.
	defer memory.Release()
	if len(m.unsorted) == 0 {
		return m.mergeNext(memory)
	}
	err := m.sortNext(memory)
	if errors.Is(err, errMergeTooLarge) && m.claim != nil {
		return nil // The next step takes fewer members.
	}
	return err
}

// sortNext sorts as many of the unsorted inputs as fit into memory, and at least one. If those are all inputs, it writes the
// members of the result. Otherwise it writes a temporary run for mergeNext.
func (m *sortingMerge) sortNext(memory *compaction.Reservation) error {
	n := 1 + sort.Search(len(m.unsorted)-1, func(i int) bool { return !m.fits(compaction.SizeOf(m.unsorted[:i+2]...)) })
	segments := m.unsorted[:n]
	rows, err := m.in.sort(segments)
	if err != nil {
		return err
	}
	members := m.cutMembers(rows)
	if m.staysPlain(members[0]) {
		return errInOrder
	}
	decoded, err := m.in.decode(segments, rows, n > 1)
	if err != nil {
		return err
	}
	memory.Shrink(decoded.bytes)
	m.unsorted = m.unsorted[n:]
	if n == len(m.inputs) {
		return m.write(&m.run, segments, decoded, members)
	}
	run := newRun{segments: &m.temporary}
	if err := m.write(&run, segments, decoded, [][]sortmerge.Row{rows}); err != nil || run.members == nil {
		return err
	}
	run.builder.Finish([]manifest.IDCommit{m.commits[0]}) // Nothing reads the timestamps or the map of a temporary run.
	m.addSorted(run.members)
	return nil
}

// mergeNext writes the least rows that the sorted inputs have left, as many as fit into one member.
func (m *sortingMerge) mergeNext(memory *compaction.Reservation) error {
	// Wide rows fill the memory before they fill a member. Their size is an estimate, so an eighth stays free.
	n := int(min(max(m.in.maxBytes*7/8/(m.rowBytes+1), 1), int64(m.memberRows)))
	if m.fits(m.size) {
		n = m.memberRows
	}
	rows, err := m.merger.Peek(n, m.in.keysOf(m.sorted, m.merger.Runs()))
	if err != nil {
		return err
	}
	members := m.cutMembers(rows)
	if m.staysPlain(members[0]) {
		return errInOrder
	}
	// The rows of the last time window wait for the next step, which may have more of them for the same member.
	severalWindows, moreSteps := len(members) > 1, len(rows) < m.merger.Left()
	if severalWindows && moreSteps {
		rows = rows[:len(rows)-len(members[len(members)-1])]
	}
	decoded, err := m.in.decode(m.sorted, rows, len(rows) > 1)
	for errors.Is(err, errMergeTooLarge) { // Peek has consumed nothing, so the next step gets the other half.
		rows = rows[:len(rows)/2]
		decoded, err = m.in.decode(m.sorted, rows, len(rows) > 1)
	}
	if err != nil {
		return err
	}
	memory.Shrink(decoded.bytes)
	m.merger.Advance(rows)
	m.rowBytes = decoded.bytes / int64(len(rows))
	return m.write(&m.run, m.sorted, decoded, m.cutMembers(rows))
}

// cutMembers divides ordered rows into members of up to memberRows rows. In a table with a ttl it also cuts where a time
// window ends, so that old rows expire as whole members. Only a window with at least 1/windowShare of the run, and of a full
// member, is worth that.
func (m *sortingMerge) cutMembers(rows []sortmerge.Row) [][]sortmerge.Row {
	const windowShare = 128
	return sortmerge.Cut(rows, max(m.memberRows, m.size.Rows)/windowShare, m.memberRows)
}

// staysPlain reports whether the first member of the result would have all rows of plain inputs, in their present order. Its
// ids would then ascend, so a plain segment serves as well and need not store them.
func (m *sortingMerge) staysPlain(member []sortmerge.Row) bool {
	hasAllRows, oneStep := len(member) >= m.size.Rows, m.claim == nil
	isMember := func(s *manifest.Entry) bool { return s.Member != nil }
	if !hasAllRows || !oneStep || slices.ContainsFunc(m.inputs, isMember) {
		return false
	}
	return slices.IsSortedFunc(member, func(a, b sortmerge.Row) int { return cmp.Compare(a.ID, b.ID) })
}

// write stores each list of rows as a member of a run, without the rows that were deleted long enough ago. segments are the
// entries that the rows come from, and decoded has their values.
func (m *sortingMerge) write(run *newRun, segments []*manifest.Entry, decoded *decodedRows, members [][]sortmerge.Row) error {
	var past []historyRow
	for _, rows := range members {
		var marks []manifest.Tombstone
		sel, ids := make([]int32, 0, len(rows)), make([]int64, 0, len(rows))
		for _, r := range rows {
			if deleted, ok := segments[r.Segment].Deletes.DeletedAt(int(r.At)); ok {
				switch committed := m.committed(uint64(r.ID)); {
				case deleted == committed: // Its own transaction deleted it, so no reader sees it.
					continue
				case deleted <= m.cut.expired: // Only readers below the new horizon would see it.
					m.discarded = max(m.discarded, deleted)
					continue
				case deleted <= m.cut.moved: // Readers of the past find it in a history segment.
					past = append(past, historyRow{at: decoded.position(r), id: uint64(r.ID), committed: committed, deleted: deleted})
					continue
				}
				marks = append(marks, manifest.Tombstone{Row: uint32(len(sel)), TS: deleted})
			}
			sel, ids = append(sel, decoded.position(r)), append(ids, r.ID)
		}
		if err := m.writeMember(run, decoded, sel, ids, marks); err != nil {
			return err
		}
	}
	archived, err := m.tablet.store.encodeHistory(m.table, past, []columnar.Batch{decoded.Batch})
	for i := 0; i < len(archived) && err == nil; i++ {
		archived[i].entry.ID, err = m.output.store(archived[i].segment.Parts())
		m.history = append(m.history, archived[i].entry)
	}
	return err
}

// committed returns the commit timestamp of an input row.
func (m *sortingMerge) committed(id uint64) uint64 {
	return m.commits[sort.Search(len(m.commits), func(i int) bool { return m.commits[i].ID > id })-1].TS
}

// writeMember stores the rows of decoded that sel selects, with their ids, as the next member. marks are its tombstones.
func (m *sortingMerge) writeMember(run *newRun, decoded *decodedRows, sel []int32, ids []int64, marks []manifest.Tombstone) error {
	if len(sel) == 0 {
		return nil
	}
	encoded, err := segment.EncodeSelected(m.tablet.store.sortedFormat(), m.table, decoded.Cols, sel, m.in.yield)
	if err != nil {
		return err
	}
	entry, stored, err := run.builder.Add(encoded, ids)
	if err != nil {
		return err
	}
	entry.Order, entry.Deletes = m.in.order, manifest.NewDeleteBitmap(len(sel), marks)
	entry.Meta.DecodedBytes.Store(decoded.bytes * int64(len(sel)) / int64(decoded.Len))
	entry.ID, err = run.segments.store(stored.Parts())
	run.members = append(run.members, entry)
	return err
}
