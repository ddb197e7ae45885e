package delta

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/files/lake"
	"skein/internal/files/lake/laketest"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// table builds a Delta table with the column n.
type table struct {
	*testing.T
	store *store.Store
	dir   string
}

const (
	version1  = `{"protocol": {"minReaderVersion": 1}}`
	allVector = `{"protocol": {"minReaderVersion": 3, "readerFeatures": ["deletionVectors", "v2Checkpoint", "typeWidening"]}}`
)

// metaData returns the action for a table whose column n has a type.
func metaData(typ string) string {
	return fmt.Sprintf(`{"metaData": {"format": {"provider": "parquet"}, "schemaString": %q}}`, `{"type": "struct", "fields": [{"name": "n", "type": "`+typ+`"}]}`)
}

func add(path string) string    { return fmt.Sprintf(`{"add": {"path": %q}}`, path) }
func remove(path string) string { return fmt.Sprintf(`{"remove": {"path": %q}}`, path) }

// newTable writes the data files "1" to "4", with their number as the only row.
func newTable(t *testing.T) *table {
	s, dir := laketest.Store(t)
	d := &table{t, s, dir}
	for n := 1; n <= 4; n++ {
		d.data(fmt.Sprint(n), n)
	}
	return d
}

func (d *table) data(name string, values ...int) {
	var rows []string
	for _, n := range values {
		rows = append(rows, fmt.Sprintf(`{"N": %d}`, n))
	}
	laketest.WriteParquet(d, d.dir+"/"+name, "["+strings.Join(rows, ",")+"]", 10, laketest.Column(0, "N", catalog.Integer))
}

func (d *table) path(version int, suffix string) string {
	return fmt.Sprintf("%s/_delta_log/%020d.%s", d.dir, version, suffix)
}

func (d *table) commit(version int, actions ...string) {
	d.write(d.path(version, "json"), actions...)
}

// write stores actions as JSON or as a Parquet checkpoint.
func (d *table) write(path string, actions ...string) {
	if !strings.HasSuffix(path, ".parquet") {
		laketest.WriteFile(d, path, []byte(strings.Join(actions, "\n")))
		return
	}
	text := func(name string) arrow.Field { return laketest.Column(0, name, catalog.Text) }
	group := func(name string, fields ...arrow.Field) arrow.Field {
		return laketest.Column(0, name, arrow.StructOf(fields...))
	}
	laketest.WriteParquet(d, path, "["+strings.Join(actions, ",")+"]", 2,
		group("add", text("path")), group("remove", text("path")), group("sidecar", text("path")),
		group("metaData", group("format", text("provider")), text("schemaString")),
		group("protocol", laketest.Column(0, "minReaderVersion", catalog.Integer), laketest.Column(0, "readerFeatures", arrow.ListOf(catalog.Text))))
}

// read returns the rows of a version, or of the latest for -1, or the SQLSTATE and the error.
func (d *table) read(version int64) string {
	request := lake.Request{Path: d.dir}
	if version >= 0 {
		request.At = &version
	}
	var snapshot *lake.Snapshot
	var rows []string
	found, err := Open(d.Context(), d.store, request)
	if err == nil {
		snapshot, err = found.Load(d.Context())
	}
	if err == nil {
		rows, err = laketest.Read(d.Context(), d.store, snapshot)
	}
	if err != nil {
		return fmt.Sprint(sqlstate.CodeOf(err), " ", err)
	}
	return strings.Join(rows, ",")
}

func (d *table) expect(version int64, want string) {
	d.Helper()
	if got := d.read(version); got != want {
		d.Errorf("version %d: got %s, want %s", version, got, want)
	}
}

func (d *table) fails(version int64, code sqlstate.Code, text string) {
	d.Helper()
	if got := d.read(version); !strings.HasPrefix(got, string(code)) || !strings.Contains(got, text) {
		d.Errorf("version %d: got %s, want %s with %q", version, got, code, text)
	}
}

func TestCheckpoints(t *testing.T) {
	const id = "80a083e8-7026-4e79-81be-64bd76c43a11"
	state := []string{allVector, metaData("integer"), add("1"), add("2"), remove("3")}
	sidecars := []string{allVector, metaData("integer"), `{"sidecar": {"path": "a%20b.parquet"}}`, `{"sidecar": {"path": "c.parquet"}}`}
	for name, files := range map[string]map[string][]string{
		"classic":    {"checkpoint.parquet": state},
		"parts":      {"checkpoint.0000000001.0000000002.parquet": state[:3], "checkpoint.0000000002.0000000002.parquet": state[3:], "checkpoint.0000000001.0000000003.parquet": state[:1]},
		"v2 JSON":    {"checkpoint." + id + ".json": sidecars},
		"v2 Parquet": {"checkpoint." + id + ".parquet": sidecars},
		"v2 classic": {"checkpoint.parquet": sidecars},
	} {
		t.Run(name, func(t *testing.T) {
			d := newTable(t)
			d.write(d.dir+"/_delta_log/_sidecars/a b.parquet", add("1"))
			d.write(d.dir+"/_delta_log/_sidecars/c.parquet", add("2"), remove("3"))
			for suffix, actions := range files {
				d.write(d.path(5, suffix), actions...)
			}
			d.expect(-1, "1,2")
			d.commit(6, remove("1"), add("3"))
			d.commit(7, add("4"), add("2"))
			d.write(d.path(7, "checkpoint.0000000001.0000000002.parquet"), state...) // incomplete
			d.write(d.dir+"/_delta_log/_last_checkpoint", `{"version": 7, "parts": 2}`)
			d.expect(-1, "2,3,4")
			d.expect(6, "2,3")
			d.expect(5, "1,2")
			d.fails(4, sqlstate.UndefinedFile, "lacks commit 4")
		})
	}
}

func TestReplay(t *testing.T) {
	d := newTable(t)
	d.data("a b/c+%", 5)
	d.commit(0, version1, metaData("integer"), `{"commitInfo": {"path": 1}}`, add("1"), add("a%20b/c+%25"), add("file:"+d.dir+"/2"), add("file://"+d.dir+"/3"), add("/elsewhere"))
	d.fails(0, sqlstate.InsufficientPrivilege, "file_roots")
	d.commit(1, remove("/elsewhere"), remove("2"), remove(d.dir+"/1"))
	d.expect(1, "3,5")
	for version := 2; version < 40; version += 2 {
		d.commit(version, add("1"))
		d.commit(version+1, remove("1"))
	}
	d.expect(38, "1,3,5")
	d.commit(40, allVector, metaData("decimal(12, 1)"), strings.Repeat(" ", smallCommit), add("4"))
	d.expect(-1, "3.0,4.0,5.0")

	d.write(d.dir+"/_delta_log/_last_checkpoint", `{"version": 50`)
	d.expect(-1, "3.0,4.0,5.0")
	d.write(d.dir+"/_delta_log/_last_checkpoint", `{"version": 50}`)
	d.fails(-1, sqlstate.DataCorrupted, "names version 50")
	if err := os.Remove(d.path(20, "json")); err != nil {
		t.Fatal(err)
	}
	d.fails(40, sqlstate.UndefinedFile, "lacks commit 20")
	d.expect(19, "3,5")
}

func TestRefusals(t *testing.T) {
	d := newTable(t)
	d.fails(-1, sqlstate.UndefinedFile, "not a Delta table")
	d.commit(0, version1, metaData("integer"), add("1"))
	mapped := func(mode string) string {
		return `{"protocol": {"minReaderVersion": 2}}` + "\n" + strings.Replace(metaData("integer"), `"format"`, `"configuration": {"delta.columnMapping.mode": "`+mode+`"}, "format"`, 1)
	}
	for action, text := range map[string]string{
		`{"protocol": {"minReaderVersion": 4}}`:                                       "reader version 4",
		`{"protocol": {"minReaderVersion": 3, "readerFeatures": ["catalogManaged"]}}`: "catalogManaged",
		metaData("decimal(50,1)"):                                                     "decimal(50,1)", mapped("hash"): `mode "hash"`,
		strings.Replace(metaData("long"), "parquet", "orc", 1):           `format "orc"`,
		`{"add": {"path": "2", "deletionVector": {"storageType": "x"}}}`: `storage type "x"`,
	} {
		d.commit(1, action)
		d.fails(-1, sqlstate.FeatureNotSupported, text)
	}
	for action, text := range map[string]string{
		"": "is empty", `{"add": {"path": "2"`: "malformed", add("%zz"): "valid URI", mapped("name"): "no column mapping",
		`{"add": {"path": "1", "deletionVector": {"storageType": "p", "pathOrInlineDv": "v"}}}`:                                                                  "twice",
		`{"add": {"path": "2", "deletionVector": {"storageType": "u"}}}`:                                                                                         "malformed",
		strings.Replace(metaData("long"), `"format"`, `"partitionColumns": ["n"], "format"`, 1) + "\n" + `{"add": {"path": "2", "partitionValues": {"n": "x"}}}`: "partition column",
	} {
		d.commit(1, action)
		d.fails(-1, sqlstate.DataCorrupted, text)
	}
}

func encodeZ85(data []byte) (text string) {
	for data = append(data, 0, 0, 0); len(data) >= 4; data = data[4:] {
		for group, unit := binary.BigEndian.Uint32(data), uint32(85*85*85*85); unit > 0; unit /= 85 {
			text += string(z85[group/unit%85])
		}
	}
	return text
}

func TestDeletionVectors(t *testing.T) {
	d := newTable(t)
	d.data("f", 0, 1, 2, 3)
	d.commit(0, allVector, metaData("integer"), add("f"))
	inline, first, second := laketest.Vector(0), laketest.Vector(0, 1), laketest.Vector(0, 1, 3)
	laketest.WriteFile(t, d.dir+"/xy/deletion_vector_864fd26f-b559-f75b-864f-d26fb559f75b.bin", append(append([]byte{1}, laketest.Frame(first)...), laketest.Frame(second)...))
	const descriptor = `{"path": "f", "deletionVector": {"storageType": %q, "pathOrInlineDv": %q, "offset": %v, "sizeInBytes": %d, "cardinality": %d}}`
	before := `{"path": "f"}`
	for i, c := range [][2]string{
		{fmt.Sprintf(descriptor, "i", encodeZ85(inline), "null", len(inline), 1), "1,2,3"},
		{fmt.Sprintf(descriptor, "u", "xyHelloWorldHelloWorld", 1, len(first), 2), "2,3"},
		{fmt.Sprintf(descriptor, "u", "xyHelloWorldHelloWorld", 1+len(first)+frameBytes, len(second), 3), "2"},
		{before, "0,1,2,3"},
	} {
		d.commit(i+1, `{"add": `+c[0]+`}`, `{"remove": `+before+`}`)
		d.expect(-1, c[1])
		before = c[0]
	}
}

func TestPartitionValues(t *testing.T) {
	for _, c := range []struct {
		dt   arrow.DataType
		text string
		want lake.Value
	}{
		{catalog.Decimal(10, 8), "-1.5E-7", decimal128.FromI64(-15)}, {catalog.Decimal(3, 1), "0.25", nil}, {catalog.Decimal(3, 1), "1/2", nil},
		{catalog.Double, "-Infinity", math.Inf(-1)}, {catalog.SmallInt, "40000", nil}, {catalog.Date, "1969-12-31", int64(-1)},
		{catalog.TimestampTZ, "1970-01-01T01:00:00.000001+01:00", int64(1)}, {catalog.Timestamp, "1970-01-01 00:00:01.5", int64(1500000)},
		{catalog.Bytea, "\x01é", []byte("\x01é")}, {catalog.Bytea, `\u0001\u00FF`, []byte{1, 255}},
	} {
		if got := parseValue(c.dt, c.text); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%q as %s: got %v, want %v", c.text, c.dt, got, c.want)
		}
	}
}

func TestBoundsCoverWhatWritersShorten(t *testing.T) {
	for _, stated := range []string{`"abc"`, `"abc\ufffd"`} {
		if high := parseBound(catalog.Text, []byte(stated), 1).(string); high < "abc\U0010FFFF\U0010FFFF" {
			t.Errorf("the maximum %s gives %q", stated, high)
		}
	}
	if high := parseBound(catalog.TimestampTZ, []byte(`"1970-01-01T00:00:00.001Z"`), 1).(int64); high < 1999 {
		t.Errorf("the maximum of 1 ms gives %d µs", high)
	}
	if low := parseBound(catalog.Double, []byte("0.7"), -1).(float64); low > float64(float32(0.7)) {
		t.Errorf("the minimum of a REAL gives %v", low)
	}
}

func FuzzLog(f *testing.F) {
	f.Add(`{"type": "struct", "fields": [{"name": "n", "type": "decimal(9,2)"}, {"name": "l", "type": {"type": "array", "elementType": "date"}}]}`,
		`{"numRecords": 1, "minValues": {"n": 1.5}, "maxValues": {"n": 2e3}, "nullCount": {"n": 0}}`, "1.5", "u", "HelloWorldHelloWorld")
	f.Fuzz(func(t *testing.T, schemaString, stats, partition, storage, vector string) {
		s, m := &segment{table: "/t/"}, &metadata{SchemaString: schemaString, PartitionColumns: []string{"n"}}
		m.Format.Provider = "parquet"
		of, err := s.schemaOf(&protocol{MinReaderVersion: 1}, m)
		if err == nil {
			of.bounded = of.partitions
			descriptor := &vectorDescriptor{StorageType: storage, PathOrInlineDv: vector, SizeInBytes: 8}
			if _, err = s.dataFile(&fileAction{Path: "f", Stats: stats, DeletionVector: descriptor}, of); err == nil {
				_, err = s.constants("f", map[string]string{"n": partition}, of)
			}
		}
		if err != nil && sqlstate.CodeOf(err) == sqlstate.InternalError {
			t.Fatal(err)
		}
	})
}
