package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/proto/backupproto"
	"skein/internal/schema/roworigin"
	"skein/internal/types/coltype"
)

// The SQL for the origin of a row of skein.backup_rows. See package roworigin.
const (
	originTablet = "coalesce(origin_tablet, tablet)"
	originID     = "coalesce(origin_row_id, row_id)"
)

// inventory says which rows the tablets of a table had at a backup. It is made from row ids alone. The next backup
// takes the parts of unchanged tablets from it, and so reads nothing of those tablets.
type inventory struct {
	Mark metastore.BackupMark `json:"mark"`
	// TabletMarks has the mark of each tablet. An unchanged tablet keeps that of an earlier backup.
	TabletMarks []roworigin.Mark `json:"tablet_marks,omitempty"`
	// Snapshot is the timestamp of the backup.
	Snapshot uint64 `json:"snapshot"`
	// Shape is as in backupstore.Source.
	Shape string `json:"shape"`
	Parts []part `json:"parts,omitempty"`
}

// part is the rows of a chunk that are in one tablet. A chunk has several parts only after a split.
type part struct {
	Tablet int64 `json:"tablet"`
	// Origin and Chunk are as in backupstore.Source.
	Origin int64 `json:"origin"`
	Chunk  int64 `json:"chunk"`
	Rows   int64 `json:"rows"`
	// Hash is the exclusive or of a hash of each row's id in its origin.
	Hash int64 `json:"hash"`
	// First and Last bound the rows' ids in Tablet.
	First int64 `json:"first"`
	Last  int64 `json:"last"`
	// Renamed says that each row counts as its own origin, although it may store another. See orderParts.
	Renamed bool `json:"renamed,omitempty"`
}

// shapeOf returns a hash of all that decides how the rows of a table become files.
func (b *backup) shapeOf(t *catalog.Table) string {
	sum := sha256.New()
	fmt.Fprintln(sum, chunkRows(t))
	for i, c := range t.Columns {
		fmt.Fprintf(sum, "%d %q %s\n", t.ColumnID(i), c.Name, catalog.TypeDefinition(coltype.MapEnums(c.Type, renamedLabels)))
	}
	return b.blindKey(hex.EncodeToString(sum.Sum(nil)[:keyBytes]))
}

// renamedLabels reduces an enum type to what its files depend on. They hold labels, and a stored value implies its label
// unless that was renamed. So a new value changes no file.
func renamedLabels(t *coltype.EnumType) arrow.DataType {
	renamed := slices.DeleteFunc(slices.Clone(t.Values), func(v coltype.EnumValue) bool {
		_, original, _ := strings.Cut(v.Key, " ")
		return v.Label == original
	})
	return coltype.NewEnum(t.Object, "", "", renamed)
}

// takeInventory returns the parts of the table, and the marks of the tablets that are as in last. That is its inventory in
// an earlier backup, or nil.
func (tc *tableCopy) takeInventory(ctx context.Context, last *inventory) (parts []part, kept []roworigin.Mark, err error) {
	if last != nil {
		var complete bool
		parts, kept, complete, err = tc.updateInventory(ctx, last)
		if complete || err != nil {
			return parts, kept, err
		}
	}
	parts, err = tc.listParts(ctx, "true", false)
	return parts, nil, err
}

// updateInventory lists only the tablets that have had a commit since an earlier inventory, or have lost its mark. The result
// is not complete if one of them was split or merged meanwhile.
func (tc *tableCopy) updateInventory(ctx context.Context, last *inventory) (parts []part, kept []roworigin.Mark, complete bool, _ error) {
	var tablets backupproto.UnchangedReply
	// A base backup may be as of an earlier time than the backup before it.
	request := backupproto.UnchangedRequest{Table: tc.table.ID, After: min(last.Snapshot, tc.proof.snapshot), UpTo: tc.proof.snapshot, Marks: last.TabletMarks}
	if err := runAction(ctx, tc.client, backupproto.ActionUnchanged, request, &tablets); err != nil {
		return nil, nil, false, err
	}
	recorded := map[catalog.TabletID][]part{}
	for _, p := range last.Parts {
		recorded[catalog.TabletID(p.Tablet)] = append(recorded[catalog.TabletID(p.Tablet)], p)
	}
	unknown, unchanged := tablets.Others, map[catalog.TabletID]bool{}
	for _, id := range tablets.Unchanged {
		unchanged[id] = true
		if parts = append(parts, recorded[id]...); recorded[id] == nil { // It is empty, or a split has made it.
			unknown = append(unknown, id)
		}
	}
	if len(parts) == 0 { // One query is faster than one for each tablet.
		return nil, nil, false, nil
	}
	var mu sync.Mutex
	err := each(ctx, tc.Jobs, unknown, func(ctx context.Context, id catalog.TabletID) error {
		listed, err := tc.listParts(ctx, fmt.Sprint("tablet = ", id), false)
		mu.Lock()
		defer mu.Unlock()
		parts = append(parts, listed...)
		return err
	})
	if err != nil {
		return nil, nil, false, err
	}
	kept = slices.DeleteFunc(slices.Clone(last.TabletMarks), func(m roworigin.Mark) bool { return !unchanged[m.Tablet] })
	total, err := tc.client.Ask(ctx, "SELECT count(*) FROM "+tc.scanOf("stored_rows", tc.table))
	return parts, kept, total == strconv.FormatInt(rowsOfParts(parts), 10), err
}

// listParts has the workers summarize the ids of the rows that meet a condition. They read no column of the table.
func (tc *tableCopy) listParts(ctx context.Context, condition string, renamed bool) (parts []part, _ error) {
	origin, id := originTablet, originID
	if renamed {
		origin, id = "tablet", "row_id"
	}
	query := fmt.Sprintf(`SELECT tablet, origin, id / %d, count(*), bit_xor(skein_hash(skein_hash(id))), min(row_id), max(row_id)
		FROM (SELECT tablet, row_id, %s AS origin, %s AS id FROM %s WHERE %s) r GROUP BY 1, 2, 3`,
		chunkRows(tc.table), origin, id, tc.scanOf("backup_rows", tc.table), condition)
	err := eachBatch(ctx, tc.client, query, func(batch arrow.RecordBatch) error {
		for i := range int(batch.NumRows()) {
			value := func(column int) int64 { return bigints(batch, column)[i] }
			parts = append(parts, part{
				Tablet: value(0), Origin: value(1), Chunk: value(2), Rows: value(3), Hash: value(4), First: value(5), Last: value(6), Renamed: renamed,
			})
		}
		return nil
	})
	tc.listed.Store(true)
	tc.effort.ids.Add(rowsOfParts(parts))
	return parts, err
}

func rowsOfParts(parts []part) (rows int64) {
	for _, p := range parts {
		rows += p.Rows
	}
	return rows
}

// orderParts puts parts into the order in which one worker returns their rows.
//
// A merge beside writes, or the split of a formerly sorted tablet, can interleave the rows of two chunks,
// and no order of files would restore that. The rows of such a tablet count as their own origins, so they are copied once more.
func (tc *tableCopy) orderParts(ctx context.Context, parts []part) ([]part, error) {
	slices.SortFunc(parts, byPlace)
	for _, tablet := range interleaved(parts) {
		if !tc.wasRenamed(tablet) {
			tc.note("a part of %s is copied again, because a split or merge has changed the order of its rows", described(tc.table))
		}
		renamed, err := tc.listParts(ctx, fmt.Sprint("tablet = ", tablet), true)
		if err != nil {
			return nil, err
		}
		if len(renamed) == 0 {
			return nil, errTabletChanged
		}
		parts = append(slices.DeleteFunc(parts, func(p part) bool { return p.Tablet == tablet }), renamed...)
	}
	slices.SortFunc(parts, byPlace)
	return parts, sortByTablet(ctx, tc.backup, tc.client, tc.table, parts, func(p part) int64 { return p.Tablet })
}

// wasRenamed reports whether the rows of a tablet were their own origins in the last backup, or there is none.
func (tc *tableCopy) wasRenamed(tablet int64) bool {
	last := tc.known.tables[tc.table.ID]
	return last == nil || last.Inventory == nil || slices.ContainsFunc(last.Inventory.Parts, func(p part) bool { return p.Tablet == tablet && p.Renamed })
}

func byPlace(a, b part) int {
	return cmp.Or(cmp.Compare(a.Tablet, b.Tablet), cmp.Compare(a.First, b.First))
}

func byOrigin(a, b part) int {
	return cmp.Or(cmp.Compare(a.Origin, b.Origin), cmp.Compare(a.Chunk, b.Chunk), cmp.Compare(a.Tablet, b.Tablet))
}

// interleaved returns the tablets in which parts overlap. The parts must be sorted byPlace.
func interleaved(parts []part) (tablets []int64) {
	for i := 1; i < len(parts); i++ {
		if before, p := parts[i-1], parts[i]; p.Tablet == before.Tablet && p.First < before.Last {
			tablets = append(tablets, p.Tablet)
		}
	}
	return slices.Compact(tablets)
}
