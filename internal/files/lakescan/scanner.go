package lakescan

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/files/lake"
	"skein/internal/files/source"
	"skein/internal/files/store"
	"skein/planner"
	"skein/sqlstate"
)

// memoryUser names the deletes in the errors of a budget.
const memoryUser = "the deletes of a table's files"

// Scanner reads some files of a Plan. It reads each delete file once, and holds its content
// until Close. It is safe for concurrent use.
type Scanner struct {
	header
	store   *store.Store
	files   []planner.File
	layouts []layout
	budget  *mem.Budget

	positions []positionFile // by the header's list
	keys      equalityIndex

	mu      sync.Mutex
	account *mem.Account
}

// NewScanner returns a Scanner of files, of which the first has the header. The store checks
// each path against its roots. The deletes count against budget, which may be nil.
func NewScanner(s *store.Store, files []planner.File, budget *mem.Budget) (*Scanner, error) {
	scanner := &Scanner{store: s, files: files, layouts: make([]layout, len(files)), budget: budget}
	for i, f := range files {
		if err := scanner.decode(i); err != nil {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "the layout of %s is malformed: %w", f.URL, err)
		}
	}
	scanner.account = budget.Account(memoryUser)
	return scanner, nil
}

// decode reads the layout of a file. It refuses unknown fields, which may describe deletes.
func (s *Scanner) decode(file int) error {
	d := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(s.files[file].Layout, []byte(headerMark))))
	d.DisallowUnknownFields()
	if file == 0 {
		if err := d.Decode(&s.header); err != nil {
			return err
		}
		if err := resolveTypes(s.Fields); err != nil {
			return err
		}
		s.positions = make([]positionFile, len(s.Positions))
	}
	l := &s.layouts[file]
	if err := d.Decode(l); err != nil {
		return err
	}
	if !within(l.Positions, len(s.Positions)) || !within(l.Equalities, len(s.Equalities)) {
		return errors.New("it names an unknown delete file")
	}
	for _, at := range l.Positions {
		s.positions[at].paths = append(s.positions[at].paths, l.Path)
	}
	return nil
}

func within(positions []int, n int) bool {
	return !slices.ContainsFunc(positions, func(at int) bool { return at < 0 || at >= n })
}

// reserve accounts for memory that is held until Close.
func (s *Scanner) reserve(bytes int) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.account.Reserve(int64(bytes))
}

// Close releases the memory of the deletes. All streams must be closed.
func (s *Scanner) Close() { s.account.Close() }

// File is a data file. Its streams share the footer. It is safe for concurrent use.
type File struct {
	scanner *Scanner
	file    lake.File
	layout  *layout

	mu     sync.Mutex
	opened *parquetFile
}

// File returns one of the Scanner's files, by its position.
func (s *Scanner) File(i int) *File {
	return &File{scanner: s, file: lake.File{URL: s.files[i].URL, Size: s.files[i].Size}, layout: &s.layouts[i]}
}

// ReadOptions select what File.Read reads.
type ReadOptions struct {
	Parts       []int
	Columns     []int // of Plan.Schema; nil for none
	Parallelism int
	// Keep reports which row groups of a file that is one part are read. It may be nil.
	Keep func([]source.Part) []bool
	// Tests, each on one of Columns, let the scan skip files and row groups.
	Tests []Test
}

// Test is a condition on a column of Plan.Schema.
type Test struct {
	Column int
	// MayPass reports false only if no row within the bounds is wanted.
	MayPass func(source.Bounds) bool
}

func (f *File) open(ctx context.Context) (_ *parquetFile, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.opened == nil {
		file, err := openData(ctx, f.scanner.store, f.file, &f.scanner.header, f.layout)
		if err != nil {
			return nil, err
		}
		f.opened = file
	}
	return f.opened, nil
}

// Read returns the rows of the file that are not deleted.
func (f *File) Read(ctx context.Context, o ReadOptions) (source.Batches, error) {
	s, l := f.scanner, f.layout
	if !within(o.Columns, min(s.Width, len(s.Fields))) {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the layout of %s does not match its columns", f.file.URL)
	}
	if rows, err := f.fromMetadata(ctx, o); rows != nil || err != nil {
		return rows, err
	}
	file, err := f.open(ctx)
	if err != nil {
		return nil, err
	}
	groups, err := f.selectGroups(file, o)
	if err != nil {
		return nil, err
	}
	if l.Vector == nil && len(l.Positions)+len(l.Equalities) == 0 || len(groups) == 0 {
		return file.read(ctx, groups, o.Columns, o.Parallelism)
	}
	rows := &liveRows{starts: file.starts, groups: groups, width: len(o.Columns), account: s.budget.Account(memoryUser)}
	columns := slices.Clone(o.Columns)
	if rows.deleted, err = s.deletedPositions(ctx, file.url, file.rows(), l, rows.account); err == nil {
		rows.probes, err = s.probes(ctx, l, &columns)
	}
	if err == nil {
		rows.in, err = file.read(ctx, groups, columns, o.Parallelism)
	}
	if err != nil {
		rows.account.Close()
		return nil, err
	}
	return rows, nil
}

// liveRows leaves the deleted rows out of the batches of a file.
type liveRows struct {
	in      source.Batches // a batch lies within one row group
	width   int            // the further columns of in serve the probes
	deleted *roaring64.Bitmap
	probes  []probe
	account *mem.Account

	starts    []int64
	groups    []int // not yet begun
	next, end int64 // positions in the current row group
	ahead     roaring64.IntPeekable64

	sel     []int32
	buffers []*columnar.Vector
	batch   columnar.Batch
}

// Next implements source.Batches.
func (r *liveRows) Next() (*columnar.Batch, error) {
	for {
		in, err := r.in.Next()
		if in == nil {
			return nil, err
		}
		r.selectByPosition(in.Len)
		for i := range r.probes {
			r.sel = r.probes[i].filter(in, r.sel)
		}
		if len(r.sel) == 0 {
			continue
		}
		r.batch = columnar.Batch{Len: len(r.sel), Cols: in.Cols[:r.width]}
		if len(r.sel) < in.Len {
			if r.buffers == nil {
				r.buffers = make([]*columnar.Vector, r.width)
			}
			for i, v := range r.batch.Cols {
				r.buffers[i] = columnar.Gather(v, r.sel, r.buffers[i])
			}
			r.batch.Cols = r.buffers
		}
		return &r.batch, nil
	}
}

// selectByPosition sets r.sel to those of the next n rows whose positions are not deleted.
func (r *liveRows) selectByPosition(n int) {
	for r.next == r.end {
		g := r.groups[0]
		r.next, r.end, r.groups, r.ahead = r.starts[g], r.starts[g+1], r.groups[1:], r.deleted.Iterator()
		r.ahead.AdvanceIfNeeded(uint64(r.next))
	}
	r.sel = r.sel[:0]
	for row := 0; row < n; row++ {
		stop := n
		if r.ahead.HasNext() && r.ahead.PeekNext() < uint64(r.next)+uint64(n) {
			stop = int(int64(r.ahead.Next()) - r.next)
		}
		for ; row < stop; row++ {
			r.sel = append(r.sel, int32(row))
		}
	}
	r.next += int64(n)
}

// Close implements source.Batches.
func (r *liveRows) Close() error {
	r.account.Close()
	return r.in.Close()
}
