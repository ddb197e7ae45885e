package export

import (
	"bytes"
	"context"
	"crypto/rand"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/files/iceberg"
	"skein/internal/files/store"
	"skein/internal/files/writer"
	"skein/planner"
)

// maxPartBytes is the size from which a fragment starts another file in a folder. It keeps
// files well below the 5 GiB that S3 can copy in one request. Tests lower it.
var maxPartBytes int64 = 1 << 30

// fileSet writes the files of one fragment, one after the other.
type fileSet struct {
	files   *store.Store
	plan    *planner.FileWrite
	options writer.Options
	columns []int         // the input's columns that the files store
	schema  *arrow.Schema // of the files

	parts  []part // the last one is open unless upload is nil
	upload store.Upload
	writer writer.Writer
	bytes  int64 // written to upload
}

func newFileSet(files *store.Store, plan *planner.FileWrite, parallelism int) *fileSet {
	f := plan.Format
	s := &fileSet{files: files, plan: plan, options: writer.Options{
		Format: writer.Format(f.Name), Compression: writer.Compression(f.Compression),
		Delimiter: f.Delimiter, Null: f.Null, NoHeader: f.NoHeader, ShowDelimiter: true, Parallelism: parallelism, ForceQuote: plan.ForceQuote,
		TextOptions: writer.TextOptions{
			DateFormat: f.DateFormat, TimestampFormat: f.TimestampFormat, Zone: f.Zone, Array: f.Array, Quote: f.Quote, Escape: f.Escape, LineEnd: f.LineEnd,
		},
	}}
	var fields []arrow.Field
	for i, field := range plan.Schema.Fields() {
		if !slices.Contains(plan.PartitionBy, i) {
			s.columns, fields = append(s.columns, i), append(fields, field)
		}
	}
	s.schema = arrow.NewSchema(fields, nil)
	return s
}

// open finishes the open file and starts another.
func (s *fileSet) open(ctx context.Context, partition string) error {
	if err := s.finish(); err != nil {
		return err
	}
	if len(s.parts) == store.MaxFiles {
		return tooManyFiles()
	}
	p := part{partition: partition}
	if hasFinalNames(s.plan) {
		p.name = partition + iceberg.UniqueDataFileName(s.plan.ID)
	} else if isFolder(s.plan) {
		p.name = hiddenPrefix(s.plan) + rand.Text()
	}
	upload, err := s.files.Create(ctx, s.plan.URL+p.name)
	if err != nil {
		return err
	}
	s.parts, s.upload, s.bytes = append(s.parts, p), upload, 0
	s.writer, err = writer.New(s, s.schema, s.options)
	if err != nil {
		s.abort()
	}
	return err
}

func (s *fileSet) Write(p []byte) (int, error) {
	s.bytes += int64(len(p))
	return s.upload.Write(p)
}

// finish commits the open file, if there is one.
func (s *fileSet) finish() error {
	if s.upload == nil {
		return nil
	}
	defer s.abort()
	if err := s.writer.Close(); err != nil {
		return err
	}
	return s.upload.Commit()
}

// abort discards the open file, if there is one.
func (s *fileSet) abort() {
	if s.upload != nil {
		s.upload.Abort()
		s.upload, s.writer = nil, nil
	}
}

// add writes the rows of a batch to the files of their partitions.
func (s *fileSet) add(ctx context.Context, b *columnar.Batch) error {
	data := &columnar.Batch{Len: b.Len, Sel: b.Sel}
	for _, column := range s.columns {
		data.Cols = append(data.Cols, b.Cols[column])
	}
	if len(s.plan.PartitionBy) == 0 {
		return s.addTo(ctx, "", data)
	}
	folders, err := newHiveFolders(s.plan, b)
	if err != nil {
		return err
	}
	rows := b.Sel
	if rows == nil {
		rows = make([]int32, b.Len)
		for i := range rows {
			rows[i] = int32(i)
		}
	}
	var first, next []byte
	for len(rows) > 0 {
		first = folders.append(first[:0], int(rows[0]))
		n := 1
		for ; n < len(rows); n++ {
			if next = folders.append(next[:0], int(rows[n])); !bytes.Equal(first, next) {
				break
			}
		}
		if err := checkFolders(first); err != nil {
			return err
		}
		data.Sel, rows = rows[:n], rows[n:]
		if err := s.addTo(ctx, string(first), data); err != nil {
			return err
		}
	}
	return nil
}

func (s *fileSet) addTo(ctx context.Context, partition string, b *columnar.Batch) error {
	if s.upload == nil || s.parts[len(s.parts)-1].partition != partition || isFolder(s.plan) && s.bytes >= maxPartBytes {
		if err := s.open(ctx, partition); err != nil {
			return err
		}
	}
	s.parts[len(s.parts)-1].rows += int64(b.Rows())
	return s.writer.Write(b)
}
