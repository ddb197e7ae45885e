package lakescan

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"sync"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
	"golang.org/x/sync/semaphore"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/operator"
	"skein/internal/files/lake"
	"skein/internal/files/source"
	"skein/internal/files/store"
	"skein/planner"
	"skein/sqlstate"
)

// Scanner reads some files of a Plan. It keeps the deletes that it has read until Close, in
// memory or on disk. It is safe for concurrent use.
type Scanner struct {
	header
	store   *store.Store
	files   []planner.File
	layouts []layout
	budget  *mem.Budget
	memory  *deleteMemory
	readers *semaphore.Weighted
}

// NewScanner returns a Scanner of files, of which the first has the header. The store checks
// each path against its roots. The deletes count against budget, which may be nil.
func NewScanner(s *store.Store, files []planner.File, budget *mem.Budget) (*Scanner, error) {
	scanner := &Scanner{store: s, files: files, layouts: make([]layout, len(files)), readers: semaphore.NewWeighted(concurrentReads)}
	var positions, equalities []*member
	for i, f := range files {
		if err := scanner.decode(i); err != nil {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "the layout of %s is malformed: %w", f.URL, err)
		}
		positions, equalities = append(positions, &scanner.layouts[i].positions), append(equalities, &scanner.layouts[i].equalities)
	}
	formGroups(positions)
	formGroups(equalities)
	scanner.SpillWith(&operator.Env{Budget: budget})
	return scanner, nil
}

// SpillWith lets the deletes use the budget and the spill space of env. Call it before the first read.
func (s *Scanner) SpillWith(env *operator.Env) { s.budget, s.memory = env.Budget, newDeleteMemory(env) }

// decode reads the layout of a file. It refuses unknown fields, which may describe deletes.
func (s *Scanner) decode(file int) (err error) {
	d := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(s.files[file].Layout, []byte(headerMark))))
	d.DisallowUnknownFields()
	if file == 0 {
		if err := d.Decode(&s.header); err != nil {
			return err
		}
		if err := resolveTypes(s.Fields); err != nil {
			return err
		}
	}
	l := &s.layouts[file]
	if err := d.Decode(l); err != nil {
		return err
	}
	l.positions.file, l.equalities.file = file, file
	l.positions.applies, err = l.Positions.runs(len(s.Positions))
	if err == nil {
		l.equalities.applies, err = l.Equalities.runs(len(s.Equalities))
	}
	return err
}

func within(positions []int, n int) bool {
	return !slices.ContainsFunc(positions, func(at int) bool { return at < 0 || at >= n })
}

// Close releases the memory and the files of the deletes. All streams must be closed.
func (s *Scanner) Close() { s.memory.close() }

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
	rows := &liveRows{counter: rowCounter{starts: file.starts, groups: groups}, width: len(o.Columns), account: s.budget.Account(memoryUser)}
	columns := slices.Clone(o.Columns)
	rows.deleted, err = s.deletedPositions(ctx, file.url, file.rows(), l, rows.account)
	if err == nil {
		rows.probe, err = newProbe(&l.equalities, &columns)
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

// rowCounter follows the batches of some row groups. A batch lies within one row group.
type rowCounter struct {
	starts    []int64
	groups    []int // not yet begun
	next, end int64 // positions in the current row group
}

// advance returns the position in the file of the first of the next n rows.
func (c *rowCounter) advance(n int) int64 {
	for c.next == c.end {
		g := c.groups[0]
		c.next, c.end, c.groups = c.starts[g], c.starts[g+1], c.groups[1:]
	}
	c.next += int64(n)
	return c.next - int64(n)
}

// liveRows leaves the deleted rows out of the batches of a file.
type liveRows struct {
	in      source.Batches
	width   int // the further columns of in serve the probe
	deleted *roaring64.Bitmap
	probe   *probe // may be nil
	account *mem.Account
	counter rowCounter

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
		if r.probe != nil {
			r.sel = r.probe.filter(in, r.sel)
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
	first, ahead := uint64(r.counter.advance(n)), r.deleted.Iterator()
	ahead.AdvanceIfNeeded(first)
	r.sel = r.sel[:0]
	for row := 0; row < n; row++ {
		stop := n
		if ahead.HasNext() && ahead.PeekNext() < first+uint64(n) {
			stop = int(ahead.Next() - first)
		}
		for ; row < stop; row++ {
			r.sel = append(r.sel, int32(row))
		}
	}
}

// Close implements source.Batches.
func (r *liveRows) Close() error {
	r.account.Close()
	return r.in.Close()
}
