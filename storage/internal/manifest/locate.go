package manifest

import (
	"slices"
	"sort"
)

// This file leads from RowIDs to positions. An error means that a row's place is unknown, and never that the row is gone.

// Place is where a row is stored.
type Place struct {
	Segment int32 // the index of the entry, or -1 if none has the row
	Row     int32
}

// eachGroupOf divides ascending ids among the plain segments and sorted runs whose ranges have them, and skips the other ids.
// visit gets entries[from:to], which is one plain segment or the members of one run, and its ids[first:end].
func eachGroupOf(entries []*Entry, ids []uint64, visit func(from, to, first, end int) error) error {
	for first := 0; first < len(ids); {
		// Only the last entry that starts at or before the id can have it. n counts the ids up to the end of its range.
		i := sort.Search(len(entries), func(i int) bool { return entries[i].FirstRow > ids[first] }) - 1
		n := 0
		if i >= 0 {
			n, _ = slices.BinarySearch(ids[first:], entries[i].LastRow()+1)
		}
		if n == 0 { // The id lies in a gap.
			first++
			continue
		}
		from, to := Group(entries, i)
		if err := visit(from, to, first, first+n); err != nil {
			return err
		}
		first += n
	}
	return nil
}

// Places returns the place of each of some ascending ids, which may repeat.
//
// # Row ids
//
// A log entry that deletes or locks a row must name the same row on every replica. A segment and a position cannot do that,
// because each replica merges and sorts its segments on its own. A row therefore gets a number at its commit, its row id,
// and each replica must find the present place of an id. A table in memory with an element per row would be too large.
// The terms are:
//
//   - The manifest is a replica's list of committed segments, with an [Entry] for each.
//   - A place is the index of a segment in the manifest, and a position in that segment. Both count from 0.
//   - In a plain segment the ids ascend with the positions. A sorted run is a list of segments, its members, in the order of a
//     sort key. One range of ids is scattered over them. Package storage explains runs at its type sortingMerge.
//   - Each member stores the id of each row, in frames of 1,024 ids. The zone of a frame is its least and greatest id.
//   - A cell is a range of one member's rows in which at most 16 zones contain the same id. A member of up to 16 frames is
//     thus one cell. Cells are numbered from 0 through the whole run.
//   - The id map of a run lists the ids that its members had when it was built, in ascending order and each with its cell.
//     A run of one cell needs none, and a cold run may do without ([WithoutMap]).
//
// An id passes through these stages. The first two are in package storage.
//
//  1. Staged. A segment gets the tablet's next segment id when its first part arrives (applier.newStaged). Until the commit,
//     its rows have temporary ids: rowid.Uncommitted + segment id * 131,072 + position (firstUncommitted).
//  2. Committed. applier.appendSegment gives the rows the tablet's next row ids. Both counters start at 0 and advance in log
//     order, so all replicas agree. The position of an id is its distance from Entry.FirstRow.
//  3. Merged. Compaction joins adjacent plain segments, and leaves out rows that were deleted a while ago. If that leaves gaps,
//     [RowIDs] keeps the ranges of consecutive ids in memory.
//  4. Sorted. [RunBuilder.Add] stores the ids with each member, which leads from a position to its id ([Entry.ReadIDs]).
//     [RunBuilder.Finish] makes the id map for the way back.
//
// Places first finds the plain segment or the run whose range has an id (eachGroupOf). For a plain segment, [Entry.Row]
// computes the position. For a run, runSearch.find reads the id's cell from the map and finds the member with that cell.
// runSearch.searchRows then decodes those frames of the cell whose zones contain the id. A search for many ids may decode
// all frames instead, with the same result. Places also finds a deleted row that is still stored, so callers check for that.
//
// # Example
//
// A table has one column, and 40#0 is the row with the value 40 and id 0. TestRowIDsExample in package storage runs these
// values, with VACUUM for each compaction.
//
// A first commit adds the values 40, 70 and 30 as segment 0. Another transaction stages 20, 50 and 10 as segment 1, and sees
// them under the ids rowid.Uncommitted + 131,072 and the next two. Its commit gives them the ids 3 to 5:
//
//	[40#0 70#1 30#2]  [20#3 50#4 10#5]
//
// Id 4 is in the second segment, at position 4 - 3 = 1. Its place is {1, 1}.
//
// Id 1 is deleted. Later, compaction merges both segments without it:
//
//	[40#0 30#2 20#3 50#4 10#5]    ranges: from position 0 with id 0, from position 1 with id 2
//
// Id 4 is in the second range, at position 1 + (4 - 2) = 3, so its place is {0, 3}. Id 1 is in neither range. It has no
// place, which Places reports as the segment -1.
//
// The column becomes the sort key, and compaction sorts the segment into members of 2 rows:
//
//	members  [10#5 20#3]  [30#2 40#0]  [50#4]
//	cells    0            1            2
//	id map   0: cell 1,  2: cell 1,  3: cell 0,  4: cell 2,  5: cell 0
//
// For id 0, the map names cell 1, which is the second member. The zone of its only frame is 0 to 2, so the search decodes
// the frame, and finds the id at {1, 1}. Id 1 is not in the map, and has no place.
//
// The ids 2 and 4 are deleted. Later, compaction rewrites the second member ([Entry.Rewritten]) and removes the third. The
// members keep their cells, and the id map stays as it is:
//
//	members  [10#5 20#3]  [40#0]
//	cells    0            1
//
// Id 0 is now at {1, 0}. For id 2 the map still names cell 1, but the member no longer has the id. For id 4 it names cell 2,
// which no member has. Neither has a place.
//
// A split or merge of tablets copies the rows, and each target numbers them anew. These commits and deletes are older than
// the history that the tablet keeps, so only the live rows are copied, in their stored order. In an empty target that gets
// all three, the ids 5, 3 and 0 become 0, 1 and 2.
//
// # Failures
//
//   - A crash changes no id. The counters are stored in the same batch as the applied index, so a replay of the log assigns
//     the same ids again. The members of a run and its id map are stored before one atomic write makes them visible.
//   - An aborted transaction has used up segment ids, but no row ids.
//   - Compaction may remove a deleted row on one replica while another still has it. A command therefore treats an id
//     without a place like a deleted row.
//   - Ids do not survive a split or merge of tablets. storage.Copy states their new order, and its method Locate translates them.
//   - Each read of stored ids verifies its bytes. Damage is the error XX001, and never means that a row is gone.
//
// # Invariants
//
//   - A row has the same id on all replicas of its tablet, and keeps it through compaction. No id is used twice in a tablet.
//     An UPDATE deletes the row, and inserts one with a new id.
//   - The ranges of ids of plain segments and runs ascend through the manifest, and do not overlap. Each member reports
//     the ids and timestamps of its whole run as its bounds, so a binary search by id still works.
//   - The id map never changes. It names a place to search, and the member's own ids decide.
//   - Nothing per row of a run stays in memory. Ids are read in place, and the cache holds only the directories of the frames.
func Places(r IDReader, entries []*Entry, ids []uint64) ([]Place, error) {
	places := slices.Repeat([]Place{{Segment: -1}}, len(ids))
	return places, eachGroupOf(entries, ids, func(from, to, first, end int) error {
		if entries[from].Member != nil {
			return searchRun(r, entries[from:to], from, ids[first:end], places[first:end])
		}
		for i := first; i < end; i++ {
			if row, ok := entries[from].Row(ids[i]); ok {
				places[i] = Place{int32(from), int32(row)}
			}
		}
		return nil
	})
}

// Locate calls visit, once per segment, with the ascending positions of the rows that have the given ascending ids. The
// slice is reused. It returns the number of ids that no segment has, for example because compaction removed their rows.
func Locate(r IDReader, entries []*Entry, ids []uint64, visit func(segment int, rows []uint32)) (missing int, err error) {
	var rows []uint32
	missing = len(ids)
	report := func(segment int) {
		if missing -= len(rows); len(rows) > 0 {
			visit(segment, rows)
		}
		rows = rows[:0]
	}
	err = eachGroupOf(entries, ids, func(from, to, first, end int) error {
		if entries[from].Member == nil {
			rows = entries[from].AppendRows(rows, ids[first:end])
			report(from)
			return nil
		}
		found, err := sortedPlaces(r, entries[from:to], ids[first:end])
		for i, place := range found {
			rows = append(rows, uint32(place))
			lastOfSegment := i+1 == len(found) || found[i+1]>>32 != place>>32
			if lastOfSegment {
				report(from + int(place>>32))
			}
		}
		return err
	})
	return missing, err
}

// sortedPlaces returns the places of the ids that have one in ascending order, each as segment<<32 | row.
func sortedPlaces(r IDReader, entries []*Entry, ids []uint64) ([]uint64, error) {
	places, err := Places(r, entries, ids)
	if err != nil {
		return nil, err
	}
	found := make([]uint64, 0, len(places))
	for _, p := range places {
		if p.Segment >= 0 {
			found = append(found, uint64(p.Segment)<<32|uint64(p.Row))
		}
	}
	slices.Sort(found)
	return found, nil
}
