package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/sqlstate"
)

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func failsWith(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v, want %q", err, text)
	}
}

func equal[T any](t testing.TB, want, got T, about ...any) {
	t.Helper()
	if !reflect.DeepEqual(want, got) {
		t.Fatalf("%v: got %v, want %v", about, got, want)
	}
}

// memoryFiles implements Files.
type memoryFiles struct {
	batches map[string][]arrow.RecordBatch
	onOpen  func(context.Context) error
	opened  atomic.Int64
}

func (m *memoryFiles) Check(context.Context, backupstore.File, *backupstore.Progress) error {
	return nil
}

func (m *memoryFiles) OpenRows(ctx context.Context, f backupstore.File, _ *backupstore.Progress) (array.RecordReader, error) {
	if m.opened.Add(1); m.onOpen != nil {
		if err := m.onOpen(ctx); err != nil {
			return nil, err
		}
	}
	return array.NewRecordReader(m.batches[f.Path][0].Schema(), m.batches[f.Path])
}

// write stores one file of two batches.
func (m *memoryFiles) write(ids []int, columns ...arrow.Array) Rows {
	var fields []arrow.Field
	for _, c := range columns {
		fields = append(fields, arrow.Field{Type: c.DataType(), Nullable: true})
	}
	f := backupstore.File{Path: fmt.Sprint(len(m.batches)), Rows: int64(columns[0].Len()), SHA256: strings.Repeat("0", 64)}
	all := array.NewRecordBatch(arrow.NewSchema(fields, nil), columns, f.Rows)
	m.batches[f.Path] = []arrow.RecordBatch{all.NewSlice(0, f.Rows/3), all.NewSlice(f.Rows/3, f.Rows)}
	return Rows{Columns: ids, Files: []backupstore.File{f}}
}

var textTable = &catalog.Table{Columns: []catalog.Column{{Name: "v", Type: catalog.Text}}}

// texts stores n equal changes of textTable, at the moment 1.
func (m *memoryFiles) texts(t testing.TB, kind, value string, n int) Rows {
	repeat := func(dt arrow.DataType, value string) arrow.Array {
		return arrayOf(t, dt, slices.Repeat([]string{value}, n)...)
	}
	return m.write([]int{1}, repeat(catalog.Text, `"`+kind+`"`), repeat(catalog.TimestampTZ, "1"), repeat(catalog.Text, `"`+value+`"`))
}

func start(t testing.TB, moment int64, memory int) (*memoryFiles, *Changes) {
	files := &memoryFiles{batches: map[string][]arrow.RecordBatch{}}
	r := New(Config{Files: files, Moment: moment, Jobs: 3, Memory: memory})
	t.Cleanup(r.Close)
	return files, r.NewChanges()
}

func printRows(columns []arrow.Array) (rows []string) {
	for i := range int64(columns[0].Len()) {
		row := ""
		for _, c := range columns {
			row += fmt.Sprintf("%t %q ", c.IsNull(int(i)), c.ValueStr(int(i)))
		}
		rows = append(rows, row)
	}
	return rows
}

func eachBatch(ctx context.Context, table *Table, visit func(arrow.RecordBatch)) error {
	return Each(ctx, 1, table.Loads(nil), func(ctx context.Context, l *Load) error {
		r, n := l.Open(ctx), int64(0)
		defer r.Release()
		for r.Next() {
			n += r.RecordBatch().NumRows()
			visit(r.RecordBatch())
		}
		if r.Err() == nil && n != l.Rows {
			return fmt.Errorf("a load of %d rows has %d", l.Rows, n)
		}
		return r.Err()
	})
}

func restoredRows(t *testing.T, c *Changes, definition *catalog.Table, copied Rows) (rows []string) {
	table, err := c.Resolve(t.Context(), definition, copied, nil)
	noError(t, err)
	noError(t, eachBatch(t.Context(), table, func(b arrow.RecordBatch) { rows = append(rows, printRows(b.Columns())...) }))
	equal(t, int64(len(rows)), table.Rows)
	return rows
}

// model is a table whose rows map column ids to JSON.
type model struct {
	*rand.Rand
	table  catalog.Table
	values [][]string // that each column may have, by id - 1
	rows   []map[int]string
}

func (m *model) addColumn() {
	s := samples[m.IntN(len(samples))]
	m.values = append(m.values, strings.Split(s.values, "; "))
	c, missing := catalog.Column{Name: "c", ID: len(m.values), Type: s.dt, Nullable: true}, "null"
	switch s.dt {
	case catalog.Text:
		c.Default, c.Missing, missing = "'later'", "'a'", `"a"`
	case catalog.Double:
		c.Default, missing = "'NaN'", `"NaN"`
	}
	m.table = catalog.Table{Columns: append(slices.Clone(m.table.Columns), c)}
	for _, row := range m.rows {
		row[c.ID] = missing
	}
}

func (m *model) insert() map[int]string {
	row := map[int]string{}
	for i, values := range m.values {
		row[i+1] = values[m.IntN(len(values))]
	}
	m.rows = append(m.rows, row)
	return row
}

func (m *model) arrays(t *testing.T, rows []map[int]string) (columns []arrow.Array) {
	for _, c := range m.table.Columns {
		var values []string
		for _, row := range rows {
			values = append(values, row[c.ID])
		}
		columns = append(columns, arrayOf(t, c.Type, values...))
	}
	return columns
}

// The smallest budgets need several levels of merging, and several windows of the bitmap.
func TestRandomHistories(t *testing.T) {
	for seed := range uint64(60) {
		m := &model{Rand: rand.New(rand.NewPCG(seed, 0))}
		moment, deleteShare := 1+m.Int64N(900), []float64{0, 0.3, 0.6}[seed%3]
		files, changes := start(t, moment, []int{48, 100, 2000, 1 << 20}[seed%4])
		m.addColumn()
		for range m.IntN(200) {
			m.insert()
		}
		copied := files.write(ColumnIDs(&m.table), m.arrays(t, m.rows)...)
		var want []string
		for now := int64(0); now < moment; {
			if n := len(m.table.Columns); m.IntN(4) == 0 {
				m.addColumn()
			} else if at := m.IntN(n); n > 1 && m.IntN(5) == 0 {
				m.table = catalog.Table{Columns: slices.Delete(slices.Clone(m.table.Columns), at, at+1)}
			}
			var kinds, times []string
			var rows []map[int]string
			deletes := int64(0)
			for range m.IntN(60) {
				now++
				if m.Float64() < deleteShare && len(m.rows) > 0 {
					// A delete may precede its insert in a file.
					at, place := m.IntN(len(m.rows)), m.IntN(len(rows)+1)
					kinds, times, rows = slices.Insert(kinds, place, `"delete"`), slices.Insert(times, place, fmt.Sprint(now)), slices.Insert(rows, place, m.rows[at])
					m.rows, deletes = slices.Delete(m.rows, at, at+1), deletes+1
				} else {
					kinds, times, rows = append(kinds, `"insert"`), append(times, fmt.Sprint(now)), append(rows, m.insert())
				}
				if now == moment {
					want = printRows(m.arrays(t, m.rows))
				}
			}
			columns := append([]arrow.Array{arrayOf(t, catalog.Text, kinds...), arrayOf(t, catalog.TimestampTZ, times...)}, m.arrays(t, rows)...)
			noError(t, changes.Add(files.write(ColumnIDs(&m.table), columns...), now, deletes))
		}
		got := restoredRows(t, changes, &m.table, copied)
		if deleteShare > 0 {
			slices.Sort(got)
			slices.Sort(want)
		}
		equal(t, want, got, "seed", seed)
	}
}

func TestDeletesTakeTheEarliestRows(t *testing.T) {
	files, changes := start(t, 1, 1<<20)
	copied := files.write([]int{1}, arrayOf(t, catalog.Text, `"a", "b", "a", "c"`))
	noError(t, changes.Add(files.texts(t, "insert", "a", 1), 1, 0))
	noError(t, changes.Add(files.texts(t, "delete", "a", 2), 1, 2))
	equal(t, printRows([]arrow.Array{arrayOf(t, catalog.Text, `"b", "c", "a"`)}), restoredRows(t, changes, textTable, copied))

	noError(t, changes.Add(files.texts(t, "delete", "b", 3), 1, 3))
	_, err := changes.Resolve(t.Context(), textTable, copied, nil)
	failsWith(t, err, "lacks 2 of the rows")
	equal(t, sqlstate.DataCorrupted, sqlstate.CodeOf(err))
}

func TestFilesThatContradictTheArchive(t *testing.T) {
	for want, spoil := range map[string]func(*memoryFiles, *Rows){
		"the 2 rows":    func(_ *memoryFiles, r *Rows) { r.Files[0].Rows-- },
		"the 4 rows":    func(_ *memoryFiles, r *Rows) { r.Files[0].Rows++ },
		"the columns":   func(_ *memoryFiles, r *Rows) { r.Columns = []int{1, 2} },
		"does not list": func(m *memoryFiles, r *Rows) { *r = m.texts(t, "delete", "a", 1) },
		"type integer": func(m *memoryFiles, r *Rows) {
			*r = m.write(r.Columns, arrayOf(t, catalog.Text, `"insert"`), arrayOf(t, catalog.TimestampTZ, "1"), arrayOf(t, catalog.Integer, "1"))
		},
	} {
		files, changes := start(t, 1, 1<<20)
		rows := files.texts(t, "insert", "a", 3)
		spoil(files, &rows)
		noError(t, changes.Add(rows, 1, 0))
		table, err := changes.Resolve(t.Context(), textTable, Rows{}, nil)
		noError(t, err)
		failsWith(t, eachBatch(t.Context(), table, func(arrow.RecordBatch) {}), want)
	}
}

func liveBytes() int64 {
	var s runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&s)
	return int64(s.HeapAlloc)
}

func TestMillionsOfEqualRowsInManyFiles(t *testing.T) {
	const records, rows = 20_000, 100
	folder := t.TempDir()
	t.Setenv("TMPDIR", folder)
	files, changes := start(t, 1, 1<<20)
	inserts, deletes := files.texts(t, "insert", "secret", rows), files.texts(t, "delete", "secret", rows-1)
	before := liveBytes()
	for range records {
		noError(t, changes.Add(inserts, 1, 0))
		noError(t, changes.Add(deletes, 1, rows-1))
	}
	var opened atomic.Int64
	files.onOpen = func(context.Context) error {
		if opened.Add(1) != 2*records { // All rows but the last have been spilled.
			return nil
		}
		if names, err := os.ReadDir(folder); err != nil || len(names) > 0 {
			return fmt.Errorf("a kill would leave %v: %v", names, err)
		}
		if grown := liveBytes() - before; grown > 4<<20 {
			return fmt.Errorf("the replay holds %d bytes", grown)
		}
		return nil
	}
	equal(t, records, len(restoredRows(t, changes, textTable, Rows{})))
	equal(t, 2*records+records/rows, opened.Load(), "only the files with restored rows are read twice")
}

func TestTemporaryFilesHoldNoValues(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows the open files that have no name")
	}
	folder := t.TempDir()
	t.Setenv("TMPDIR", folder)
	files, changes := start(t, 1, 100)
	for range 100 {
		noError(t, changes.Add(files.texts(t, "insert", "secret", 2), 1, 0))
		noError(t, changes.Add(files.texts(t, "delete", "secret", 1), 1, 1))
	}
	copied := files.write([]int{1}, arrayOf(t, catalog.Text, `"secret"`))
	var temporary []*os.File
	files.onOpen = func(context.Context) error {
		if files.opened.Load() <= changes.files {
			return nil
		}
		links, err := filepath.Glob("/proc/self/fd/*")
		links = slices.DeleteFunc(links, func(link string) bool {
			target, _ := os.Readlink(link)
			return !strings.HasPrefix(target, folder)
		})
		for _, link := range links {
			f, failure := os.Open(link)
			temporary, err = append(temporary, f), errors.Join(err, failure)
		}
		return err
	}
	_, err := changes.Resolve(t.Context(), textTable, copied, nil)
	noError(t, err)
	equal(t, 2, len(temporary))
	for _, f := range temporary {
		content, err := io.ReadAll(f)
		noError(t, errors.Join(err, f.Close()))
		if len(content) == 0 || strings.Contains(string(content), "secret") {
			t.Errorf("a temporary file has %q", content)
		}
	}
}

func TestOnlyALargeReplayNeedsATemporaryFolder(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	for memory, fails := range map[int]bool{1 << 20: false, 100: true} {
		files, changes := start(t, 1, memory)
		noError(t, changes.Add(files.texts(t, "insert", "a", 50), 1, 0))
		noError(t, changes.Add(files.texts(t, "delete", "a", 10), 1, 10))
		if _, err := changes.Resolve(t.Context(), textTable, Rows{}, nil); fails {
			equal(t, sqlstate.IOError, sqlstate.CodeOf(err))
		} else {
			noError(t, err)
		}
	}
}

func TestFilesAreRequestedAhead(t *testing.T) {
	files, changes := start(t, 1, 1<<20)
	for range 3 * readAhead {
		noError(t, changes.Add(files.texts(t, "insert", "a", 1), 1, 0))
	}
	table, err := changes.Resolve(t.Context(), textTable, Rows{}, nil)
	noError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	files.onOpen = func(ctx context.Context) error {
		if files.opened.Load() == readAhead {
			cancel()
		}
		<-ctx.Done()
		return ctx.Err()
	}
	failsWith(t, eachBatch(ctx, table, func(arrow.RecordBatch) {}), "canceled")
	equal(t, readAhead, files.opened.Load())
}

func TestALongDefaultMakesSmallBatches(t *testing.T) {
	const length, rows = 100_000, 400
	files, changes := start(t, 1, 1<<20)
	noError(t, changes.Add(files.texts(t, "insert", "a", rows), 1, 0))
	added := catalog.Column{Name: "long", Type: catalog.Text, Default: "'" + strings.Repeat("x", length) + "'"}
	table, err := changes.Resolve(t.Context(), &catalog.Table{Columns: []catalog.Column{textTable.Columns[0], added}}, Rows{}, nil)
	noError(t, err)
	total, largest := 0, 0
	noError(t, eachBatch(t.Context(), table, func(b arrow.RecordBatch) {
		size := len(b.Column(1).(*array.String).ValueBytes())
		total, largest = total+size, max(largest, size)
	}))
	equal(t, length*rows, total)
	if largest > maxConstantBytes {
		t.Errorf("a batch has %d bytes", largest)
	}
}
