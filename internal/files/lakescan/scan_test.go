package lakescan_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/files/lake"
	"skein/internal/files/lake/laketest"
	"skein/internal/files/lakescan"
	"skein/internal/files/reader"
	"skein/internal/files/store"
	"skein/planner"
	"skein/sqlstate"
)

var column = laketest.Column

func leaf(id int32, name string, dt arrow.DataType) lake.Field {
	return lake.Field{ID: id, Name: name, Type: dt}
}

func nested(id int32, name string, kind lake.Kind, children ...lake.Field) lake.Field {
	return lake.Field{ID: id, Name: name, Kind: kind, Children: children}
}

func expect(t *testing.T, s *store.Store, snapshot *lake.Snapshot, want ...string) {
	t.Helper()
	if got := laketest.Rows(t, s, snapshot); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func fails(t *testing.T, s *store.Store, snapshot *lake.Snapshot, code sqlstate.Code, text string) {
	t.Helper()
	if _, err := laketest.Read(t.Context(), s, snapshot); err == nil || sqlstate.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

func TestFieldsAreFoundByID(t *testing.T) {
	s, dir := laketest.Store(t)
	point := arrow.StructOf(column(4, "x", catalog.Integer), column(5, "y", catalog.Decimal(3, 1)), column(6, "gone", catalog.Text))
	file := laketest.WriteParquet(t, dir+"/a", `[
		{"a": 1, "b": "one", "p": {"x": 1, "y": "2.5", "gone": "g"}, "l": [{"u": 1, "v": 2}, null], "m": [{"key": "k", "value": {"w": 0.5}}]},
		{"a": 2, "b": null, "p": null, "l": null, "m": []}]`, 10,
		column(1, "a", catalog.Integer), column(2, "b", catalog.Text), column(3, "p", point),
		column(7, "l", arrow.ListOf(arrow.StructOf(column(8, "u", catalog.Integer), column(9, "v", catalog.Integer)))),
		column(10, "m", arrow.MapOf(catalog.Text, arrow.StructOf(column(11, "w", catalog.Real)))))
	added, inner := leaf(20, "b", catalog.Decimal(4, 2)), leaf(21, "gone", catalog.Decimal(2, 1))
	added.Default, inner.Default = decimal128.FromI64(-150), decimal128.FromI64(7)
	expect(t, s, &lake.Snapshot{ByID: true, Files: []lake.DataFile{{File: file, Rows: 2, Constants: map[int32]lake.Value{22: "", 99: "unused"}}}, Fields: []lake.Field{
		leaf(1, "wide", catalog.BigInt), leaf(2, "a", catalog.Text), added, leaf(22, "partition", catalog.Text),
		nested(3, "p", lake.Struct, leaf(5, "x", catalog.Decimal(30, 1)), leaf(4, "y", catalog.BigInt), inner),
		nested(7, "l", lake.List, nested(0, "", lake.Struct, leaf(9, "u", catalog.Integer), leaf(8, "v", catalog.Integer))),
		nested(10, "m", lake.Map, leaf(0, "", catalog.Text), nested(0, "", lake.Struct, leaf(11, "z", catalog.Double))),
		nested(30, "new", lake.List, leaf(0, "", catalog.Date)), leaf(31, "unknown", catalog.Null),
	}}, `1|one|-1.50||(2.5,1,0.7)|{(2,1),NULL}|{(k,(0.5))}|NULL|NULL`, "2|NULL|-1.50||NULL|NULL|{}|NULL|NULL")
}

func TestPromotionAndNames(t *testing.T) {
	s, dir := laketest.Store(t)
	for _, c := range []struct {
		stored, table arrow.DataType
		value, want   string
	}{
		{catalog.Integer, catalog.Decimal(12, 2), "7", "7.00"},
		{catalog.Integer, catalog.Double, "7", "7"},
		{catalog.Real, catalog.Double, "0.1", "0.10000000149011612"},
		{catalog.Decimal(3, 1), catalog.Decimal(20, 3), `"-1.5"`, "-1.500"},
		{catalog.Date, catalog.Timestamp, `"2024-02-29"`, "2024-02-29 00:00:00"},
		{&arrow.TimestampType{Unit: arrow.Millisecond, TimeZone: "UTC"}, catalog.Timestamp, "1500", "1970-01-01 00:00:01.5"},
		{catalog.Bytea, catalog.Text, `"YWI="`, "ab"},
		{catalog.UUID, catalog.Bytea, `"AAAAAAAAAAAAAAAAAAAAAQ=="`, `\x00000000000000000000000000000001`},
		{arrow.Null, catalog.Integer, "null", "NULL"},
	} {
		f := leaf(1, "v", c.table)
		f.Stored = []string{"other", "old"}
		file := laketest.WriteParquet(t, dir+"/a", `[{"old": `+c.value+`}, {}]`, 10, column(0, "old", c.stored))
		want := []string{c.want, "NULL"}
		slices.Sort(want)
		expect(t, s, &lake.Snapshot{ByID: true, Fields: []lake.Field{f}, Files: []lake.DataFile{{File: file, Rows: -1}}}, want...)
	}
}

// The shapes of the table in the tests of deletes.
var (
	fields = []lake.Field{leaf(1, "n", catalog.BigInt), leaf(2, "s", catalog.Text), nested(3, "p", lake.Struct, leaf(4, "x", catalog.Integer))}
	stored = []arrow.Field{
		column(1, "n", catalog.Integer), column(2, "s", catalog.Text), column(3, "p", arrow.StructOf(column(4, "x", catalog.Integer))), column(5, "dropped", catalog.Integer),
	}
	positions = []arrow.Field{column(2147483546, "file_path", catalog.Text), column(2147483545, "pos", catalog.BigInt)}
)

func TestEqualityDeletes(t *testing.T) {
	s, dir := laketest.Store(t)
	const rows = `[{"n": 1, "s": "a", "p": {"x": 1}}, {"n": 2, "p": {"x": 1}}, {"n": 3, "s": ""}, {"n": 4, "s": "a", "p": {}}, {"n": 5, "s": "b", "p": {"x": 2}, "dropped": 9}]`
	data := laketest.WriteParquet(t, dir+"/data", rows, 2, stored...)
	snapshot := &lake.Snapshot{ByID: true, Fields: fields, Dropped: []lake.Field{leaf(5, "dropped", catalog.Integer)}}
	equality := func(name, rows string, ids []int32, fields ...arrow.Field) int32 {
		snapshot.Equalities = append(snapshot.Equalities, lake.Equality{File: laketest.WriteParquet(t, dir+"/"+name, rows, 2, fields...), IDs: ids})
		return int32(len(snapshot.Equalities) - 1)
	}
	one := equality("one", `[{"n": 1}, {"n": 3}]`, []int32{1}, column(1, "n", catalog.BigInt))
	two := equality("two", `[{"n": 2}, {"n": 3}]`, []int32{1}, stored[0])
	null := equality("null", `[{"s": null}]`, []int32{2}, stored[1])
	pair := equality("pair", `[{"s": "a", "p": null}, {"s": "", "p": {"x": null}}, {"s": "b", "p": {"x": 1}}]`, []int32{4, 2}, stored[1:3]...)
	dropped := equality("dropped", `[{"dropped": 9}]`, []int32{5}, stored[3])
	var want []int64
	for _, c := range []struct {
		deletes lake.Runs
		left    []int64
	}{
		{lake.RunsOf(one), []int64{2, 4, 5}}, {lake.RunsOf(two), []int64{1, 4, 5}}, {lake.RunsOf(two, one), []int64{4, 5}},
		{nil, []int64{1, 2, 3, 4, 5}}, {lake.RunsOf(null), []int64{1, 3, 4, 5}}, {lake.RunsOf(pair), []int64{1, 2, 5}},
		{lake.RunsOf(dropped, pair, one), []int64{2}},
	} {
		snapshot.Files, want = append(snapshot.Files, lake.DataFile{File: data, Rows: 5, Deletes: lake.Deletes{Equalities: c.deletes}}), append(want, c.left...)
	}
	budget := mem.NewBudget("query", 1<<20, nil)
	if got, count, err := scan(t, s, snapshot, budget, nil); err != nil || !slices.Equal(got, want) || count != len(want) {
		t.Errorf("got %v, %d rows and %v, want %v", got, count, err, want)
	}
	if budget.Peak() == 0 || budget.Used() != 0 {
		t.Errorf("the deletes have used %d bytes, and still use %d", budget.Peak(), budget.Used())
	}
	if _, _, err := scan(t, s, snapshot, mem.NewBudget("query", 100, nil), nil); !mem.IsOutOfMemory(err) {
		t.Errorf("got %v, want a lack of memory", err)
	}
	snapshot.Equalities[one].IDs[0] = 2
	fails(t, s, snapshot, sqlstate.DataCorrupted, `lacks its field "s"`)
	snapshot.Equalities[one].IDs[0] = 77
	fails(t, s, snapshot, sqlstate.FeatureNotSupported, "field 77")
}

// share returns the files of a plan as one fragment gets them.
func share(t *testing.T, s *store.Store, snapshot *lake.Snapshot) []planner.File {
	plan, err := lakescan.NewPlan(t.Context(), s, snapshot, true)
	if err != nil {
		t.Fatal(err)
	}
	plan.Files[0].Layout = slices.Concat(plan.Header, plan.Files[0].Layout)
	return plan.Files
}

// scan returns the first column of some row groups, or of all for nil. It also counts their
// rows without reading a column.
func scan(t *testing.T, s *store.Store, snapshot *lake.Snapshot, budget *mem.Budget, groups []int) (values []int64, count int, _ error) {
	files := share(t, s, snapshot)
	scanner, err := lakescan.NewScanner(s, files, budget)
	if err != nil {
		t.Fatal(err)
	}
	defer scanner.Close()
	for i, f := range files {
		parts := groups
		for k := 0; groups == nil && k < len(f.Parts); k++ {
			parts = append(parts, k)
		}
		for _, columns := range [][]int{{0}, nil} {
			rows, err := scanner.File(i).Read(t.Context(), lakescan.ReadOptions{Parts: parts, Columns: columns})
			if err != nil {
				return nil, 0, err
			}
			for b, err := rows.Next(); b != nil || err != nil; b, err = rows.Next() {
				if err != nil || len(b.Cols) != len(columns) {
					t.Fatal(b, err)
				} else if columns == nil {
					count += b.Len
				} else {
					values = append(values, columnar.Values[int64](b.Cols[0])[:b.Len]...)
				}
			}
			if err := rows.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
	return values, count, nil
}

func TestPositionDeletes(t *testing.T) {
	const rows, groupRows = 20_000, 5000
	s, dir := laketest.Store(t)
	random := rand.New(rand.NewPCG(1, 2))
	var content, listed []string
	var vector []uint64
	var live []int64
	for n := range rows {
		content = append(content, fmt.Sprintf(`{"n": %d}`, n))
		switch pick := random.IntN(20); {
		case pick == 0, n >= 5000 && n < 9200:
			vector = append(vector, uint64(n))
		case pick == 1, n == rows-1:
			listed = append(listed, fmt.Sprintf(`{"file_path": "mine", "pos": %d}`, n))
		default:
			if live = append(live, int64(n)); pick == 2 {
				listed = append(listed, fmt.Sprintf(`{"file_path": "other", "pos": %d}`, n))
			}
		}
	}
	write := func(name string, rows []string, fields []arrow.Field) lake.File {
		return laketest.WriteParquet(t, dir+"/"+name, "["+strings.Join(rows, ",")+"]", groupRows, fields...)
	}
	framed := laketest.Frame(laketest.Vector(vector...))
	snapshot := &lake.Snapshot{ByID: true, Fields: fields, Files: []lake.DataFile{{File: write("data", content, stored), Rows: rows, Deletes: lake.Deletes{
		Path: "mine", Positions: lake.RunsOf(0, 1),
		Vector: &lake.Vector{File: laketest.WriteFile(t, dir+"/v", append([]byte("PFA1"), framed...)), Offset: 4, Length: int64(len(framed)), Rows: int64(len(vector))},
	}}}, Positions: []lake.File{write("p1", listed[:600], positions), write("p2", listed[500:], positions)}}
	for _, groups := range [][]int{{0, 1, 2, 3}, {1}, {0, 3}} {
		want := slices.DeleteFunc(slices.Clone(live), func(n int64) bool { return !slices.Contains(groups, int(n/groupRows)) })
		budget := mem.NewBudget("query", 1<<20, nil)
		if got, count, err := scan(t, s, snapshot, budget, groups); err != nil || !slices.Equal(got, want) || count != len(want) || budget.Used() != 0 {
			t.Errorf("row groups %v: got %d and %d rows and %v, want %d; %d bytes are in use", groups, len(got), count, err, len(want), budget.Used())
		}
	}
}

func TestMetadataThatDoesNotFit(t *testing.T) {
	s, dir := laketest.Store(t)
	data := laketest.WriteParquet(t, dir+"/data", `[{"n": 1}, {"n": 2}]`, 10, stored...)
	outside := laketest.WriteParquet(t, t.TempDir()+"/data", `[{"n": 1}]`, 10, stored...)
	framed := laketest.Frame(laketest.Vector(0))
	framed[len(framed)-5]++
	damaged := &lake.Vector{File: laketest.WriteFile(t, dir+"/v", framed), Length: int64(len(framed)), Rows: 1}
	for _, c := range []struct {
		change func(*lake.DataFile)
		code   sqlstate.Code
		text   string
	}{
		{func(f *lake.DataFile) { f.File = outside }, sqlstate.InsufficientPrivilege, "file_roots"},
		{func(f *lake.DataFile) { f.Positions = lake.RunsOf(0) }, sqlstate.InsufficientPrivilege, "file_roots"},
		{func(f *lake.DataFile) { f.Equalities = lake.RunsOf(0) }, sqlstate.InsufficientPrivilege, "file_roots"},
		{func(f *lake.DataFile) { f.Vector = &lake.Vector{File: outside} }, sqlstate.InsufficientPrivilege, "file_roots"},
		{func(f *lake.DataFile) { f.URL += "x" }, sqlstate.UndefinedFile, "does not exist"},
		{func(f *lake.DataFile) { f.Size++ }, sqlstate.DataCorrupted, "bytes, but"},
		{func(f *lake.DataFile) { f.Rows++ }, sqlstate.DataCorrupted, "rows, but"},
		{func(f *lake.DataFile) { f.Vector = damaged }, sqlstate.DataCorrupted, "checksum"},
		{func(f *lake.DataFile) { f.Vector = &lake.Vector{Inline: laketest.Vector(0), Rows: 2} }, sqlstate.DataCorrupted, "has 1 rows"},
		{func(f *lake.DataFile) { f.Vector = &lake.Vector{Inline: laketest.Vector(1 << 32), Rows: 1} }, sqlstate.DataCorrupted, "position 4294967296"},
		{func(f *lake.DataFile) { f.Positions = lake.RunsOf(1) }, sqlstate.DataCorrupted, "without file_path"},
		{func(f *lake.DataFile) { f.Constants = map[int32]lake.Value{1: "x"} }, sqlstate.DataCorrupted, "of type bigint"},
		{func(f *lake.DataFile) {
			f.File = laketest.WriteParquet(t, dir+"/text", `[{}, {}]`, 10, column(1, "n", catalog.Text))
		}, sqlstate.DatatypeMismatch, `"n" as text`},
		{func(f *lake.DataFile) {
			f.File = laketest.WriteParquet(t, dir+"/bare", `[{}, {}]`, 10, column(0, "n", catalog.BigInt))
		}, sqlstate.DataCorrupted, "no field ids"},
	} {
		snapshot := &lake.Snapshot{ByID: true, Fields: fields, Files: []lake.DataFile{{File: data, Rows: 2}}}
		snapshot.Positions, snapshot.Equalities = []lake.File{outside, data}, []lake.Equality{{File: outside, IDs: []int32{1}}}
		c.change(&snapshot.Files[0])
		fails(t, s, snapshot, c.code, c.text)
	}
}

func TestWorkersRefuseWhatTheyCannotRead(t *testing.T) {
	s, dir := laketest.Store(t)
	data := lake.DataFile{File: laketest.WriteParquet(t, dir+"/data", `[{"n": 1}]`, 10, stored...), Rows: 1}
	files := share(t, s, &lake.Snapshot{ByID: true, Fields: fields, Files: []lake.DataFile{data, data}})

	// A worker without this package passes every layout to package reader.
	entry, _ := s.Stat(t.Context(), data.URL)
	file, _ := s.File(entry)
	for _, f := range files {
		var l reader.Layout
		if json.Unmarshal(f.Layout, &l) == nil {
			if _, err := reader.Open(t.Context(), file, arrow.NewSchema(stored, nil), &l, reader.ReadOptions{}); err == nil {
				t.Errorf("the layout %s is read as that of a plain file", f.Layout)
			}
		}
	}

	elsewhere, _ := laketest.Store(t)
	scanner, err := lakescan.NewScanner(elsewhere, files, nil)
	if err == nil {
		_, err = scanner.File(0).Read(t.Context(), lakescan.ReadOptions{Parts: []int{0}})
	}
	if sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege {
		t.Errorf("a worker with other roots: %v", err)
	}

	files[1].Layout = []byte(`{"Rows": 1, "LaterDeletes": [0]}`)
	if _, err := lakescan.NewScanner(s, files, nil); sqlstate.CodeOf(err) != sqlstate.ProtocolViolation {
		t.Errorf("a layout with an unknown field: %v", err)
	}
}
