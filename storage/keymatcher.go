package storage

import (
	"cmp"
	"math"
	"slices"

	"skein/internal/types/rowid"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/keysearch"
	"skein/storage/internal/manifest"
)

// keyMatcher finds the rows with equal keys for a keyCheck. It takes them from prechecks where it can, and searches for
// the rest. Both ways give the same pairs, in no particular order.
type keyMatcher struct {
	local  *localState
	tx     *transaction
	reader *chunks.Reader
	// emptied has the manifest keys of large segments in which the transaction leaves no row.
	emptied rowid.Set
	// late has the matches of prechecked segments with the rows that were committed after them. It is nil until needed.
	late map[uint64][]keyMatch
}

func newKeyMatcher(a *applier, tx *transaction) (keyMatcher, error) {
	m := keyMatcher{local: a.local, tx: tx, reader: a.chunks()}
	_, _, err := manifest.LocateDense(m.reader, a.local.manifest, &tx.effect.rows, func(i int, rows manifest.Rows) {
		if seg := a.local.manifest[i]; rows.Count() == seg.LiveRows() && !seg.Deletes.HasAny(rows) {
			m.emptied.Add(seg.Key())
		}
	})
	return m, err
}

// stagedKeys is a staged segment during a key check.
type stagedKeys struct {
	keySet
	seq      uint32
	patched  bool          // a patch of the checked transaction
	waiting  manifest.Rows // whose conflict depends on a prepared transaction
	precheck *precheck     // nil if there is none
	matches  []keyMatch    // of precheck, once they are read
}

func (m *keyMatcher) keysOf(s *stagedSegment, dead manifest.Rows) *stagedKeys {
	return &stagedKeys{keySet: keySet{reader: m.reader, id: s.id, meta: s.meta, dead: dead}, seq: s.seq, precheck: m.local.prechecks.of(s.id)}
}

func (s *stagedKeys) unload() {
	s.keySet.unload()
	s.matches = nil
}

func (s *stagedKeys) superseded(mode command.ConflictMode) (manifest.Rows, error) {
	if s.precheck != nil {
		return s.precheck.superseded, nil
	}
	return s.keySet.superseded(mode)
}

// recall returns the matches of the precheck with a range of row ids. It returns false if they must be searched for,
// which also mends a damaged list.
func (s *stagedKeys) recall(ids hashrun.Range) (_ []keyMatch, ok bool) {
	if s.precheck != nil && s.matches == nil {
		var err error
		s.matches, err = readMatches(s.reader, s.precheck.lists)
		if err != nil {
			s.precheck = nil
		}
	}
	return matchesIn(s.matches, ids), s.precheck != nil
}

// committed visits the rows of a set whose key a live committed row has, with the id of that row. It may omit the set's
// dead rows, and the rows that the transaction deletes.
func (m *keyMatcher) committed(set *stagedKeys, visit func(row int, id uint64)) (err error) {
	if m.tx.truncates() {
		return nil
	}
	early, ok := set.recall(hashrun.Range{End: rowid.Prepared})
	if !ok {
		return m.searchCommitted(set, visit)
	}
	if m.late == nil {
		p := &m.local.prechecks
		m.late, err = p.lateMatches(m.reader, p.lateSegments(m.local.manifest), m.local.runs[hashrun.PrimaryKey])
		if err != nil {
			return err
		}
	}
	assertPrecheckComplete(m, set, early)
	ids := make([]uint64, len(early))
	for i, match := range early {
		ids[i] = match.other
	}
	places, err := manifest.Places(m.reader, m.local.manifest, ids)
	if err != nil {
		return err
	}
	var seg *manifest.Entry
	var emptied bool
	for i, place := range places {
		if place.Segment < 0 {
			continue
		}
		if next := m.local.manifest[place.Segment]; next != seg {
			seg, emptied = next, m.empties(next)
		}
		if !emptied && seg.Visible(int(place.Row), math.MaxUint64) {
			visit(early[i].row, ids[i])
		}
	}
	for _, match := range m.late[set.id] {
		visit(match.row, match.other)
	}
	return nil
}

func (m *keyMatcher) empties(seg *manifest.Entry) bool { return m.emptied.Contains(seg.Key()) }

func (m *keyMatcher) searchCommitted(set *stagedKeys, visit func(row int, id uint64)) error {
	scope := keysearch.Scope{
		Reader: m.reader, Segments: m.local.manifest, Tree: m.local.keys, Runs: m.local.runs[hashrun.PrimaryKey],
		At: math.MaxUint64, Skips: m.empties, Unique: true,
	}
	return set.find(&scope, func(row int, _ *manifest.Entry, _ int, id uint64) bool {
		visit(row, id)
		return true
	})
}

// pairFunc receives a row and a row of another staged segment that has the same key.
type pairFunc func(row int, other *stagedKeys, otherRow int)

// staged visits the rows of a set whose key a row of another set has, unless either row is dead.
func (m *keyMatcher) staged(set *stagedKeys, others []*stagedKeys, visit pairFunc) error {
	if len(others) == 0 {
		return nil
	}
	forward := func(row int, other *stagedKeys, otherRow int) {
		if !set.dead.Has(row) && !other.dead.Has(otherRow) {
			visit(row, other, otherRow)
		}
	}
	var searched []*stagedKeys
	for _, other := range others {
		if set.patched && other.patched || !set.meta.Key.Overlaps(other.meta.Key) {
			continue
		}
		backward := func(otherRow int, _ *stagedKeys, row int) { forward(row, other, otherRow) }
		const muchSmaller = 8
		switch {
		case set.recallPairs(other, forward) && other.recallPairs(set, backward):
		case set.probes == nil && other.meta.Rows*muchSmaller < set.meta.Rows: // The larger set need not be decoded.
			if err := m.searchStaged(other, []*stagedKeys{set}, backward); err != nil {
				return err
			}
		default:
			searched = append(searched, other)
		}
		other.unload()
	}
	return m.searchStaged(set, searched, forward)
}

// recallPairs visits the matches of the precheck with another set. Of two prechecked sets, only the later has any.
func (s *stagedKeys) recallPairs(other *stagedKeys, visit pairFunc) (ok bool) {
	if s.precheck == nil || other.precheck == nil {
		return false
	}
	if !s.precheck.partners[other.id] {
		return true
	}
	ids := idsOf(other.precheck.entry)
	matches, ok := s.recall(ids)
	for _, match := range matches {
		visit(match.row, other, int(match.other-ids.First))
	}
	return ok
}

func (m *keyMatcher) searchStaged(set *stagedKeys, others []*stagedKeys, visit pairFunc) error {
	if len(others) == 0 {
		return nil
	}
	slices.SortFunc(others, func(a, b *stagedKeys) int { return cmp.Compare(a.id, b.id) })
	entries := make([]*manifest.Entry, len(others))
	for i, other := range others {
		entries[i] = stagedEntry(other.id, other.meta)
	}
	scope := stagedScope(m.reader, entries, m.local.runs[hashrun.PrimaryKey])
	return set.find(scope, func(row int, seg *manifest.Entry, otherRow int, _ uint64) bool {
		i, _ := slices.BinarySearchFunc(others, seg.ID, func(s *stagedKeys, id uint64) int { return cmp.Compare(s.id, id) })
		visit(row, others[i], otherRow)
		return true
	})
}

// stagedScope returns the scope of some staged segments, which ascend by id.
func stagedScope(r *chunks.Reader, entries []*manifest.Entry, runs *hashrun.Set) *keysearch.Scope {
	if !slices.ContainsFunc(entries, runs.Covers) {
		runs = nil
	}
	return &keysearch.Scope{Reader: r, Segments: entries, Runs: runs, At: math.MaxUint64}
}
