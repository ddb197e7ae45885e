package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"

	"skein/cmd/skein/internal/backupstore"
	"skein/internal/schema/roworigin"
)

// chunk is the rows whose origins lie in one range of ids of one tablet. Where the order of the rows counts, a split can
// put other rows between its parts, and each run of adjacent parts is then a chunk of its own.
type chunk struct {
	origin, number, rows int64
	// digest stands for the set of ids.
	digest string
	parts  []part
	// marks are those of the tablets of the parts, once they are marked.
	marks []roworigin.Mark
}

// chunksOf joins adjacent parts.
func chunksOf(parts []part) (chunks []chunk) {
	for len(parts) > 0 {
		first, n, hash := parts[0], 0, int64(0)
		for ; n < len(parts) && parts[n].Origin == first.Origin && parts[n].Chunk == first.Chunk; n++ {
			hash ^= parts[n].Hash
		}
		k := chunk{origin: first.Origin, number: first.Chunk, rows: rowsOfParts(parts[:n]), parts: parts[:n]}
		k.digest = fmt.Sprintf("%d:%016x", k.rows, uint64(hash))
		chunks, parts = append(chunks, k), parts[n:]
	}
	return chunks
}

// candidatesFor returns the files with rows of a chunk whose marks the meta group has.
func (tc *tableCopy) candidatesFor(k chunk) []candidate {
	return slices.DeleteFunc(tc.known.ofChunk(chunkKey{tc.shape, k.origin, k.number}), func(c candidate) bool {
		return !tc.proof.holds(c.Source.Mark)
	})
}

// lostByTablet reports whether a tablet may have given the ids of a file to other rows.
func (tc *tableCopy) lostByTablet(c candidate) bool {
	lost := !tc.marks.hold(c.Source.TabletMarks)
	if lost && c.listed {
		tc.note("rows of %s are copied again, because their tablet does not remember the last backup, as after a loss of its latest writes", described(tc.table))
	}
	return lost
}

// filesFor returns files that have exactly the rows of a chunk, in the order of their ids. It writes those that are missing.
func (tc *tableCopy) filesFor(ctx context.Context, k chunk) (files []file, err error) {
	k.marks, err = tc.marks.of(k)
	if err != nil {
		return nil, err
	}
	candidates := slices.DeleteFunc(tc.candidatesFor(k), tc.lostByTablet)
	usable := slices.DeleteFunc(slices.Clone(candidates), func(c candidate) bool { return !c.intact || tc.mustErase(c) })
	files = unchangedFiles(usable, k)
	if files == nil {
		files, err = tc.updateFiles(ctx, k, usable, candidates)
	}
	for i, f := range files {
		source := *f.Source
		source.Mark, source.TabletMarks, source.Digest, files[i].Source = tc.proof.own, k.marks, k.digest, &source
	}
	slices.SortFunc(files, func(a, b file) int { return cmp.Compare(a.Source.First, b.Source.First) })
	return files, err
}

// mustErase reports whether a file has held deleted rows for too long. A clock that has gone back does not prolong that.
func (tc *tableCopy) mustErase(c candidate) bool {
	due := c.Deleted != nil && tc.taken.Sub(c.Deleted.Since).Abs() >= tc.EraseAfter
	if due {
		tc.note("files of %s are copied again without their deleted rows, as --erase-after asks", described(tc.table))
	}
	return due
}

// unchangedFiles returns the files of a chunk that has the same ids as when they were listed, or nil.
func unchangedFiles(usable []candidate, k chunk) (files []file) {
	for _, c := range usable {
		switch {
		case c.Source.Digest != k.digest || c.lostFlags || c.overtaken && c.Deleted != nil:
		case c.Rows == k.rows:
			return []file{c.file}
		case c.listed: // Only the files of one manifest are certain to have no row in common.
			files = append(files, c.file)
		}
	}
	if rows, _ := totals(files); rows != k.rows {
		return nil
	}
	return files
}

// updateFiles compares the ids of a chunk with those of its usable files. It writes the deletions and the missing rows.
func (tc *tableCopy) updateFiles(ctx context.Context, k chunk, usable, all []candidate) (files []file, _ error) {
	stored, err := tc.withIDs(ctx, usable)
	if err != nil {
		return nil, err
	}
	missing := idRange{last: uint32(chunkRows(tc.table) - 1), rows: k.rows}
	if len(stored) > 0 {
		live, err := tc.liveIDs(ctx, k)
		if err != nil {
			return nil, err
		}
		stored, missing = chooseFiles(stored, live, tc.EraseAfter > 0)
		for _, s := range stored {
			f, err := tc.withDeletions(ctx, s, live)
			if err != nil {
				return nil, err
			}
			files = append(files, f)
		}
	}
	if missing.rows == 0 {
		return files, nil
	}
	f, err := tc.copyRange(ctx, k, missing, keyFor(all, k, missing))
	if err != nil {
		return nil, err
	}
	return append(files, f), nil
}

// withIDs reads the ids of those files that have any.
func (tc *tableCopy) withIDs(ctx context.Context, usable []candidate) (stored []storedFile, _ error) {
	for _, c := range usable {
		ids, err := tc.to.store.ReadIDs(ctx, c.file, tc.secret)
		if isUnreadable(err) {
			tc.note("a file is not reused: %s", brief(err))
		} else if err != nil {
			return nil, err
		} else if ids != nil {
			stored = append(stored, storedFile{candidate: c, ids: ids})
		}
	}
	return stored, nil
}

// selectFrom returns a query for those rows of a chunk that have a range of ids. Its last column is the id within the chunk.
// It returns too few rows if a tablet of the chunk has been replaced.
func (tc *tableCopy) selectFrom(k chunk, columns []string, first, last uint32) string {
	var tablets []string
	for _, p := range k.parts {
		tablets = append(tablets, fmt.Sprint(p.Tablet))
	}
	p, id := k.parts[0], "origin_row_id"
	conditions := []string{fmt.Sprintf("tablet IN (%s)", strings.Join(tablets, ", "))}
	if len(k.parts) == 1 { // The planner and the workers skip other tablets and segments by these forms.
		conditions = []string{fmt.Sprintf("tablet = %d AND row_id >= %d AND row_id < %d", p.Tablet, p.First, p.Last+1)}
	}
	switch {
	case p.Renamed:
		id = "row_id"
	case p.Tablet == k.origin:
		id, conditions = "row_id", append(conditions, "origin_tablet IS NULL")
	default:
		conditions = append(conditions, fmt.Sprint("origin_tablet = ", k.origin))
	}
	start := k.number * chunkRows(tc.table)
	conditions = append(conditions, fmt.Sprintf("%s >= %d AND %[1]s < %[3]d", id, start+int64(first), start+int64(last)+1))
	columns = append(slices.Clip(columns), fmt.Sprintf("(%s - %d)::integer AS id", id, start))
	return fmt.Sprintf("SELECT %s FROM %s WHERE %s", strings.Join(columns, ", "), tc.scanOf("backup_rows", tc.table), strings.Join(conditions, " AND "))
}

// liveIDs returns the ids of a chunk. They arrive as words of 32 bits.
func (tc *tableCopy) liveIDs(ctx context.Context, k chunk) (*roaring.Bitmap, error) {
	size := chunkRows(tc.table)
	query := fmt.Sprintf("SELECT (id / 32)::bigint, bit_or(1::bigint << (id %% 32)) FROM (%s) r GROUP BY 1", tc.selectFrom(k, nil, 0, uint32(size-1)))
	words := make([]uint64, size/64)
	err := eachBatch(ctx, tc.client, query, func(batch arrow.RecordBatch) error {
		bits := bigints(batch, 1)
		for i, at := range bigints(batch, 0) {
			words[at/2] |= uint64(bits[i]) << (at % 2 * 32)
		}
		return nil
	})
	live := roaring.FromDense(words, false)
	if err == nil && int64(live.GetCardinality()) != k.rows {
		err = errTabletChanged
	}
	return live, err
}

// withDeletions returns the entry of a file that leaves out the rows whose ids are not live.
func (tc *tableCopy) withDeletions(ctx context.Context, s storedFile, live *roaring.Bitmap) (file, error) {
	f, flags := s.Whole(), make([]byte, bitutil.BytesForBits(int64(len(s.ids))))
	f.Source = s.Source
	deleted := backupstore.Deletions{Since: tc.taken}
	for row, id := range s.ids {
		if !live.Contains(id) {
			bitutil.SetBit(flags, row)
			deleted.Rows++
		}
	}
	if deleted.Rows == 0 {
		return f, nil
	}
	f.Rows, f.Deleted = f.Rows-deleted.Rows, &deleted
	sum := sha256.Sum256(append([]byte(f.Path), flags...))
	key := tc.blindKey(hex.EncodeToString(sum[:keyBytes]))
	if s.Deleted != nil {
		deleted.Since, deleted.Flags = s.Deleted.Since, s.Deleted.Flags
		if !s.lostFlags && keyOf(deleted.Flags) == key {
			return f, nil
		}
	}
	err := tc.to.store.RefusePlaintext(ctx)
	if err != nil {
		return f, err
	}
	deleted.Flags, err = tc.to.store.WriteFlags(ctx, tc.newStem(tc.table, key), flags, len(s.ids))
	if err != nil {
		return f, err
	}
	tc.advance(deleted.Flags.Path)
	return f, tc.to.store.Check(ctx, deleted.Flags, nil)
}

// keyFor returns the key of a new file. If a lost or old file has the same rows, the new one takes its key, and can thus
// stand in for it in earlier backups.
func keyFor(candidates []candidate, k chunk, ids idRange) string {
	for _, c := range candidates {
		within := c.Source.First >= ids.first && c.Source.Last <= ids.last
		if c.Source.Digest == k.digest && c.Deleted == nil && within && c.Rows == ids.rows {
			return keyOf(c.file)
		}
	}
	key := make([]byte, keyBytes)
	rand.Read(key)
	return hex.EncodeToString(key)
}

// copyRange writes a file with the rows of a chunk that have a range of ids.
func (tc *tableCopy) copyRange(ctx context.Context, k chunk, want idRange, key string) (file, error) {
	stem, ids := tc.newStem(tc.table, key), make([]uint32, 0, want.rows)
	query := tc.selectFrom(k, backupstore.ColumnRefs(tc.table), want.first, want.last)
	f, err := tc.writeRows(ctx, tc.client, tc.table, stem, query, want.rows, func(batch arrow.RecordBatch) {
		for _, id := range batch.Column(len(tc.table.Columns)).(*array.Int32).Int32Values() {
			ids = append(ids, uint32(id))
		}
	})
	if err != nil {
		return f, err
	}
	f.Source = &backupstore.Source{
		Mark: tc.proof.own, TabletMarks: k.marks, Shape: tc.shape, Origin: k.origin, Chunk: k.number, Digest: k.digest,
		First: slices.Min(ids), Last: slices.Max(ids),
	}
	switch {
	case isSmall(f):
	case int(f.Source.Last-f.Source.First) == len(ids)-1 && slices.IsSorted(ids):
		f.Source.Consecutive = true
	default:
		f.Source.IDs, err = tc.to.store.WriteIDs(ctx, stem, ids, tc.secret)
		if err != nil {
			return f, err
		}
	}
	return f, tc.noteWritten(ctx, f)
}
