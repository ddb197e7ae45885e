package backupstore

import (
	"context"
	"encoding/json"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/columnar"
)

// Deletions says which rows of a file are not part of a backup, because they were deleted after the file was written.
type Deletions struct {
	// Flags is a file with the one column "deleted", which has a boolean for each stored row.
	Flags File `json:"flags"`
	// Rows is how many of them are true.
	Rows int64 `json:"rows"`
	// Since is the time of the first backup that left out any row of the file.
	Since time.Time `json:"since"`
}

var flagsSchema = arrow.NewSchema([]arrow.Field{{Name: "deleted", Type: arrow.FixedWidthTypes.Boolean}}, nil)

// Whole returns the file as it is stored, with its deleted rows and without its Source.
func (f File) Whole() File {
	if f.Deleted != nil {
		f.Rows += f.Deleted.Rows
	}
	f.Deleted, f.Source = nil, nil
	return f
}

// fileFields is File without its methods.
type fileFields File

// fileJSON gives the path of a file with deletions another name. A script that reads the files of a manifest, and knows
// nothing of deletions, thus fails instead of returning deleted rows.
type fileJSON struct {
	Path           string `json:"path,omitempty"`
	UnfilteredPath string `json:"unfiltered_path,omitempty"`
	fileFields
}

// MarshalJSON implements json.Marshaler.
func (f File) MarshalJSON() ([]byte, error) {
	if f.Deleted == nil {
		return json.Marshal(fileFields(f))
	}
	return json.Marshal(fileJSON{UnfilteredPath: f.Path, fileFields: fileFields(f)})
}

// UnmarshalJSON implements json.Unmarshaler.
func (f *File) UnmarshalJSON(text []byte) error {
	var stored fileJSON
	err := json.Unmarshal(text, &stored)
	*f = File(stored.fileFields)
	f.Path = stored.Path + stored.UnfilteredPath
	return err
}

// WriteFlags writes the Flags of some Deletions, from a bitmap with a bit for each of so many rows.
func (s *Store) WriteFlags(ctx context.Context, stem string, bitmap []byte, rows int) (File, error) {
	w, err := s.CreateRows(ctx, stem, flagsSchema, nil)
	if err != nil {
		return File{}, err
	}
	defer w.Abort()
	flags := array.NewBoolean(rows, memory.NewBufferBytes(bitmap), nil, 0)
	defer flags.Release()
	batch := array.NewRecordBatch(flagsSchema, []arrow.Array{flags}, int64(rows))
	defer batch.Release()
	if err := w.Write(batch); err != nil {
		return File{}, err
	}
	return w.Commit()
}

// readFlags returns whether each stored row of a file is deleted.
func (s *Store) readFlags(ctx context.Context, f File, p *Progress) ([]bool, error) {
	r, err := s.openStored(ctx, f.Deleted.Flags, p)
	if err != nil {
		return nil, err
	}
	defer r.Release()
	var flags []bool
	var deleted int64
	for r.Schema().Equal(flagsSchema) && r.Next() {
		column := r.RecordBatch().Column(0).(*array.Boolean)
		for i := range column.Len() {
			flags = append(flags, column.Value(i))
			if column.Value(i) {
				deleted++
			}
		}
	}
	if r.Err() == nil && (int64(len(flags)) != f.Whole().Rows || deleted != f.Deleted.Rows) {
		return nil, s.damaged(f.Deleted.Flags, "does not have the deletions that the manifest lists")
	}
	return flags, r.Err()
}

// liveReader leaves the deleted rows out of the batches of a file.
type liveReader struct {
	*rowReader
	deleted []bool // of the rows that are still to come
	live    arrow.RecordBatch
}

func (r *liveReader) Next() bool {
	r.releaseBatch()
	for r.err == nil && r.rowReader.Next() {
		stored := r.rowReader.RecordBatch()
		n := int(stored.NumRows())
		if n > len(r.deleted) {
			r.err = r.file.from.damaged(r.file.file, "has more rows than the manifest lists")
			return false
		}
		rows := make([]int32, 0, n)
		for row, deleted := range r.deleted[:n] {
			if !deleted {
				rows = append(rows, int32(row))
			}
		}
		r.deleted = r.deleted[n:]
		if len(rows) > 0 {
			r.live, r.err = takeRows(stored, rows)
			return r.err == nil
		}
	}
	return false
}

// takeRows returns some ascending rows of a batch. The caller releases the result.
func takeRows(batch arrow.RecordBatch, rows []int32) (arrow.RecordBatch, error) {
	if int64(len(rows)) == batch.NumRows() {
		batch.Retain()
		return batch, nil
	}
	columns := make([]arrow.Array, batch.NumCols())
	for i, column := range batch.Columns() {
		v, err := columnar.FromArrow(column, catalog.PhysicalType(column.DataType()))
		if err != nil {
			return nil, err
		}
		columns[i], err = columnar.ToArray(v, rows, column.DataType())
		if err != nil {
			return nil, err
		}
		defer columns[i].Release()
	}
	return array.NewRecordBatch(batch.Schema(), columns, int64(len(rows))), nil
}

func (r *liveReader) releaseBatch() {
	if r.live != nil {
		r.live.Release()
		r.live = nil
	}
}

func (r *liveReader) RecordBatch() arrow.RecordBatch { return r.live }

func (r *liveReader) Record() arrow.RecordBatch { return r.live }

func (r *liveReader) Release() {
	if r.retained.Load() == 0 {
		r.releaseBatch()
	}
	r.rowReader.Release()
}
