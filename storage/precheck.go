package storage

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"

	"skein/internal/base/threshold"
	"skein/internal/types/rowid"
	"skein/storage/internal/chunks"
	"skein/storage/internal/command"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/keysearch"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// A precheck searches for the keys of a staged segment before its commit, without applyMu. It decides nothing. It only
// records which rows have equal keys, which stays true because rows never change. The key check then asks what has become
// of those rows. Its result is therefore the same on a replica that has no prechecks, as after a restart.
//
// Leaving superseded rows aside, a prechecked segment has a match:
//
//   - with each live committed row below prechecks.nextRow that has one of its keys, and
//   - with each such row of the staged segments that were prechecked before it.
type precheck struct {
	entry      *manifest.Entry // the superseded rows are deleted in it
	superseded manifest.Rows   // see keySet.superseded
	partners   map[uint64]bool // the ids of the staged segments with which it has matches
	lists      []matchList     // guarded by applyMu
}

// maxMatches bounds the matches of one precheck. A segment with more, whose keys many staged segments repeat, gets none.
const maxMatches = 8 * segment.MaxRows

// prechecks is the prechecks of a tablet's staged segments.
type prechecks struct {
	bySegment map[uint64]*precheck // nil for a segment that gets none
	nextRow   uint64
	// unmatched are rows from nextRow on that are known to have no match, because they were prechecked themselves.
	unmatched []hashrun.Range
}

func (p *prechecks) of(segment uint64) *precheck { return p.bySegment[segment] }

func (p *prechecks) clone() prechecks {
	return prechecks{maps.Clone(p.bySegment), p.nextRow, slices.Clone(p.unmatched)}
}

// awaits reports whether a segment has yet to be prechecked. A patch needs no search among the committed rows.
func (p *prechecks) awaits(s *stagedSegment) bool {
	_, done := p.bySegment[s.id]
	return !done && s.patch == nil && s.complete() && s.meta.Key != nil
}

// entries returns the prechecked segments by id.
func (p *prechecks) entries() (entries []*manifest.Entry) {
	for _, id := range slices.Sorted(maps.Keys(p.bySegment)) {
		if check := p.of(id); check != nil {
			entries = append(entries, check.entry)
		}
	}
	return entries
}

// lateSegments returns the committed segments that may have matches which the prechecks lack.
func (p *prechecks) lateSegments(committed []*manifest.Entry) (late []*manifest.Entry) {
	for _, seg := range committed[sort.Search(len(committed), func(i int) bool { return committed[i].LastRow() >= p.nextRow }):] {
		ids := idsOf(seg)
		unmatched := slices.ContainsFunc(p.unmatched, func(u hashrun.Range) bool { return u.First <= ids.First && ids.End <= u.End })
		if !unmatched && seg.LiveRows() > 0 {
			late = append(late, seg)
		}
	}
	return late
}

// oneStepOf returns the first of some late segments, as many as one step searches for. It does not end within a sorted
// run, where no row id would divide the searched rows from the others.
func oneStepOf(late []*manifest.Entry) []*manifest.Entry {
	n := 0
	for rows := 0; n < len(late) && (rows < stepRows() || late[n].FirstRow == late[n-1].FirstRow); n++ {
		rows += late[n].Meta.Rows
	}
	return late[:n]
}

// lateMatches returns the matches with the live rows from nextRow on in some late segments, by staged segment. It
// searches for the keys of those rows, so its cost does not grow with the staged ones.
func (p *prechecks) lateMatches(r *chunks.Reader, segments []*manifest.Entry, runs *hashrun.Set) (map[uint64][]keyMatch, error) {
	late, scope := map[uint64][]keyMatch{}, stagedScope(r, p.entries(), runs)
	var ids []int64
	for _, seg := range segments {
		earlier, err := seg.ReadRowsIn(r, 0, p.nextRow) // Compaction has merged them with late rows.
		if err != nil {
			return nil, err
		}
		keys := keySet{reader: r, id: seg.ID, meta: seg.Meta, dead: earlier}
		seg.Deletes.Each(func(d manifest.Tombstone) { keys.dead.Add(int(d.Row)) })
		if keys.dead.Count() == seg.Meta.Rows || !scope.Overlaps(seg.Meta.Key) {
			continue
		}
		if ids, err = seg.ReadIDs(r, ids[:0], 0, seg.Meta.Rows); err != nil {
			return nil, err
		}
		err = keys.find(scope, func(row int, staged *manifest.Entry, stagedRow int, _ uint64) bool {
			late[staged.ID] = append(late[staged.ID], keyMatch{stagedRow, uint64(ids[row])})
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	return late, nil
}

// noteCommit records which of a transaction's segments need no search by lateMatches. Two loads can then commit one
// after the other, without a long check.
func (p *prechecks) noteCommit(segments []*stagedSegment, firstRow uint64) {
	if !slices.ContainsFunc(segments, func(s *stagedSegment) bool { return p.of(s.id) != nil }) {
		return
	}
	own := map[uint64]bool{}
	for _, s := range segments {
		own[s.id] = true
	}
	for _, entry := range p.entries() {
		for partner := range p.of(entry.ID).partners {
			if own[partner] != own[entry.ID] {
				return
			}
		}
	}
	for _, s := range segments {
		ids := hashrun.Range{First: firstRow, End: firstRow + uint64(s.meta.Rows)}
		if firstRow = ids.End; p.of(s.id) != nil {
			p.unmatched = append(p.unmatched, ids)
		}
	}
}

// forgetPrechecks drops the prechecks of a transaction that has ended.
func (w *localWriter) forgetPrechecks(tx *transaction) {
	if len(w.local.prechecks.bySegment) == 0 {
		return
	}
	for _, s := range tx.segments {
		if check := w.local.prechecks.of(s.id); check != nil {
			w.discardMatches(check.lists)
		}
		delete(w.local.prechecks.bySegment, s.id)
	}
}

// precheckRound is what one step of the indexer adds to the prechecks.
type precheckRound struct {
	added   map[uint64]*precheck
	lists   map[uint64][]matchList // of those and of earlier segments
	nextRow uint64
}

// precheck brings the prechecks towards the step's view, and then adds about a full segment's worth. It returns nil if there is
// nothing to do.
func (s *indexStep) precheck() (*precheckRound, error) {
	waiting := slices.DeleteFunc(slices.Clone(s.staged), func(seg *stagedSegment) bool { return !s.prechecks.awaits(seg) })
	if stagedRows(waiting) < threshold.HashRunRows.Int() {
		waiting = nil
	}
	known, runs := s.prechecks.entries(), s.runs[hashrun.PrimaryKey]
	if len(waiting) == 0 && (len(known) == 0 || s.prechecks.nextRow == s.nextRow) {
		return nil, nil
	}
	round := &precheckRound{added: map[uint64]*precheck{}, lists: map[uint64][]matchList{}, nextRow: s.nextRow}
	var segments []*manifest.Entry
	if len(known) > 0 {
		all := s.prechecks.lateSegments(s.view.manifest)
		if segments = oneStepOf(all); len(segments) < len(all) { // A new precheck would be ahead of the others.
			round.nextRow, waiting = all[len(segments)].FirstRow, nil
		}
	}
	late, err := s.prechecks.lateMatches(s.reader, segments, runs)
	for id, matches := range late {
		err = cmp.Or(err, s.keepMatches(round, id, matches))
	}
	for rows := 0; err == nil && len(waiting) > 0 && rows < stepRows()/2; waiting = waiting[1:] {
		slices.SortFunc(known, func(a, b *manifest.Entry) int { return cmp.Compare(a.ID, b.ID) })
		scope := &keysearch.Scope{Reader: s.reader, Segments: slices.Concat(s.view.manifest, known), Runs: runs, At: math.MaxUint64}
		keys := &keySet{reader: s.reader, id: waiting[0].id, meta: waiting[0].meta}
		check, matches, failed := newPrecheck(keys, waiting[0].mode, scope)
		s.hashes[keys.id] = keys.hashes
		round.added[waiting[0].id], err = check, failed
		if check != nil {
			known, err = append(known, check.entry), s.keepMatches(round, waiting[0].id, matches)
		}
		rows += waiting[0].meta.Rows
	}
	return round, err
}

func stagedRows(segments []*stagedSegment) (rows int) {
	for _, s := range segments {
		rows += s.meta.Rows
	}
	return rows
}

// newPrecheck searches a scope for the keys of a segment. It returns nil if the segment is to get no precheck.
func newPrecheck(s *keySet, mode command.ConflictMode, scope *keysearch.Scope) (check *precheck, matches []keyMatch, err error) {
	if mode == command.OnConflictError && len(s.meta.Key.Duplicate) > 0 { // The key check ends at this segment.
		return nil, nil, nil
	}
	s.dead, err = s.superseded(mode)
	if err != nil {
		return nil, nil, err
	}
	check = &precheck{entry: stagedEntry(s.id, s.meta), superseded: s.dead, partners: map[uint64]bool{}}
	if len(s.dead) > 0 {
		check.entry.Deletes, _ = check.entry.Deletes.WithAll(s.meta.Rows, s.dead, minTimestamp)
	}
	err = s.find(scope, func(row int, seg *manifest.Entry, _ int, id uint64) bool {
		if matches = append(matches, keyMatch{row, id}); seg.FirstRow >= rowid.Uncommitted {
			check.partners[seg.ID] = true
		}
		return len(matches) <= maxMatches
	})
	if err != nil || len(matches) > maxMatches {
		return nil, nil, err
	}
	return check, matches, nil
}

// keepMatches adds the matches of a segment to a round.
func (s *indexStep) keepMatches(round *precheckRound, id uint64, matches []keyMatch) error {
	sortMatches(matches)
	for part := range slices.Chunk(matches, segment.MaxRows) {
		var list matchList
		if len(part) < threshold.SpilledKeyMatches.Int() {
			list.matches = slices.Clone(part)
		} else {
			list.spilled = s.newID()
			if err := s.write(chunks.PartKey(list.spilled, 0), encodeMatches(part)); err != nil {
				return err
			}
		}
		round.lists[id] = append(round.lists[id], list)
	}
	return nil
}

// addPrechecks installs a round, except for the segments whose transactions have ended meanwhile.
func (w *localWriter) addPrechecks(round *precheckRound, unfinished map[string]*transaction) {
	p := &w.local.prechecks
	if p.bySegment == nil {
		p.bySegment = map[uint64]*precheck{}
	}
	for _, tx := range unfinished {
		for _, s := range tx.segments {
			check, added := round.added[s.id]
			if added {
				p.bySegment[s.id] = check
			}
			if check != nil && len(check.partners) > 0 { // A partner may have committed since the search.
				p.unmatched = nil
			}
		}
	}
	for id, lists := range round.lists {
		if check := p.of(id); check != nil {
			check.lists = append(check.lists, lists...)
		} else {
			w.discardMatches(lists)
		}
	}
	p.nextRow = round.nextRow
	p.unmatched = slices.DeleteFunc(p.unmatched, func(ids hashrun.Range) bool { return ids.End <= p.nextRow })
}
