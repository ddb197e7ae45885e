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

// sortingMerge replaces adjacent segments by one sorted run. Each step writes about one member, and the last one installs them.
//
// Unsorted inputs that fit into memory take one step. Sorted runs are merged. A large run in another order takes both
// passes: its members are sorted into temporary runs, which are then merged.
type sortingMerge struct {
	tablet   *Tablet
	view     *view             // at the start; later views have the same inputs, with more deleted rows
	inputs   []*manifest.Entry // the members have the deletes of these entries
	size     compaction.Size   // of the inputs
	commits  []manifest.IDCommit
	cut      cutoffs
	defaults *columnDefaults
	table    *catalog.Table // with the columns that are written
	in       sortInput
	fits     func(compaction.Size) bool // into memory

	claim     *compaction.Claim // nil for a merge of one step
	endsFresh bool              // see compaction.Policy.FreshFrom
	ended     bool

	unsorted   []*manifest.Entry // inputs that await their first pass
	sorted     []*manifest.Entry // the segments of merger
	merger     sortmerge.Merger
	memberRows int
	rowBytes   int64 // the decoded size of a row in the last step

	run       newRun
	history   []*manifest.Entry
	discarded uint64 // the latest delete of a discarded row
	output    unreferenced
	temporary unreferenced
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
	m.temporary, m.run.segments, m.commits = m.output, &m.output, manifest.CommitsByID(inputs)
	m.memberRows = min(max(p.MemberRows, m.size.Rows/compaction.RunMembers), segment.MaxRows)
	m.rowBytes, m.fits = m.size.Decoded/int64(m.size.Rows), p.FitsMember
	if !order.Equal(inputs[0].Order) {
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
	if errors.Is(err, errNoSwitch) {
		m.ended, err = true, nil
	}
	return err
}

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

// sortNext sorts as many inputs as fit into memory.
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

// mergeNext merges as many rows as fit into one member.
func (m *sortingMerge) mergeNext(memory *compaction.Reservation) error {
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
	if len(members) > 1 && len(rows) < m.merger.Left() { // The next step has more rows for the last window.
		rows = rows[:len(rows)-len(members[len(members)-1])]
	}
	decoded, err := m.in.decode(m.sorted, rows, len(rows) > 1)
	for errors.Is(err, errMergeTooLarge) {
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

// cutMembers gives a time window its own members if it has 1/windowShare of the run, and of a full member.
func (m *sortingMerge) cutMembers(rows []sortmerge.Row) [][]sortmerge.Row {
	const windowShare = 128
	return sortmerge.Cut(rows, max(m.memberRows, m.size.Rows)/windowShare, m.memberRows)
}

// staysPlain reports whether a member would be all the inputs as they are, and so needs no stored ids.
func (m *sortingMerge) staysPlain(member []sortmerge.Row) bool {
	if len(member) < m.size.Rows || slices.ContainsFunc(m.inputs, func(s *manifest.Entry) bool { return s.Member != nil }) {
		return false
	}
	return m.claim == nil && slices.IsSortedFunc(member, func(a, b sortmerge.Row) int { return cmp.Compare(a.ID, b.ID) })
}

// write adds members to a run, and moves their old deleted rows to history segments.
func (m *sortingMerge) write(run *newRun, segments []*manifest.Entry, decoded *decodedRows, members [][]sortmerge.Row) error {
	var past []historyRow
	for _, rows := range members {
		var marks []manifest.Tombstone
		sel, ids := make([]int32, 0, len(rows)), make([]int64, 0, len(rows))
		for _, r := range rows {
			if deleted, ok := segments[r.Segment].Deletes.DeletedAt(int(r.At)); ok {
				switch committed := m.committed(uint64(r.ID)); {
				case deleted == committed: // never visible
					continue
				case deleted <= m.cut.expired:
					m.discarded = max(m.discarded, deleted)
					continue
				case deleted <= m.cut.moved:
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

func (m *sortingMerge) committed(id uint64) uint64 {
	return m.commits[sort.Search(len(m.commits), func(i int) bool { return m.commits[i].ID > id })-1].TS
}

func (m *sortingMerge) writeMember(run *newRun, decoded *decodedRows, sel []int32, ids []int64, marks []manifest.Tombstone) error {
	if len(sel) == 0 {
		return nil
	}
	encoded, err := segment.EncodeSelected(m.table, decoded.Cols, sel, m.in.yield)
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
