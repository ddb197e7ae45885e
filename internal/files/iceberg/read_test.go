package iceberg

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"
	"github.com/google/uuid"
	"github.com/klauspost/compress/gzip"

	"skein/catalog"
	"skein/internal/files/lake"
	"skein/sqlstate"
)

func TestEqualityDeletes(test *testing.T) {
	t := newTestTable(test)
	t.add(1, 1, int32(7), t.data(1, 2, 3, nil)) // from before a promotion of part
	t.add(1, 1, int64(8), t.data(1, 2, 3))
	t.add(1, 2, int64(7), t.data(4, 5))
	t.add(1, 1, nil, t.data(1, 6))
	t.add(2, 1, int64(7), t.data(2), t.equality(2, 4, nil)) // only older rows of its spec and partition
	t.commit()
	t.has(nil, "1|7 1|8 1|NULL 2|7 2|8 3|7 3|8 4|7 5|7 6|NULL")
	t.add(3, 0, nil, t.equality(3, 5)) // all partitions
	t.add(3, 1, nil, t.equality(1))
	t.add(4, 1, int64(8), t.data(3))
	// A rewritten manifest keeps the sequence numbers of its files.
	t.addEntries(5, 1, int64(9), manifestEntry{Status: statusExisting, Sequence: new(int64(1)), File: t.data(3, 9)}, manifestEntry{Status: statusDeleted, File: t.data(10)})
	t.commit()
	t.has(nil, "1|7 1|8 2|7 2|8 3|8 4|7 6|NULL 9|9")

	t.metadata["schemas"] = append(t.metadata["schemas"].([]object), schemaOf(1, column(2, "part", "long")))
	t.metadata["current-schema-id"] = 1
	t.commit()
	t.has(nil, "7 7 7 8 8 8 9 NULL")
}

func TestPositionDeletes(test *testing.T) {
	t := newTestTable(test)
	a, b, c := t.data(1, 2, 3), t.data(4, 5, 6), t.data(7, 8)
	bounded := t.position(b, 2)
	bounded.Lower, bounded.Upper = byField[[]byte]{{filePathID, []byte(b.Path)}}, byField[[]byte]{{filePathID, []byte(b.Path)}}
	t.add(2, 1, int64(0), a, b, c, t.position(a, 0), bounded) // also rows of the same commit
	t.add(1, 1, int64(0), t.position(c, 0))                   // older than the file
	t.commit()
	t.has(nil, "2|0 3|0 4|0 5|0 7|0 8|0")

	t.add(3, 1, int64(0), t.vector(a, 1, 2)) // replaces the position of a
	t.commit()
	t.has(nil, "1|0 4|0 5|0 7|0 8|0")
	t.has(new(int64(1)), "2|0 3|0 4|0 5|0 7|0 8|0")

	moved := *t
	moved.dir += " moved"
	t.check(os.Rename(t.dir, moved.dir))
	moved.has(nil, "1|0 4|0 5|0 7|0 8|0")
	t.check(os.Rename(moved.dir, t.dir))

	t.add(4, 1, int64(0), t.vector(a, 0))
	t.commit()
	t.fails(sqlstate.DataCorrupted, "two deletion vectors")
}

// The files of a table that was migrated from Hive lack the partition columns.
func TestPartitionValuesOfAbsentFields(test *testing.T) {
	t := newTestTable(test)
	byPart := t.parquet(contentEqualities, values{2, "part", []any{7}})
	byPart.EqualityIDs = []int32{2}
	t.add(1, 1, int64(7), t.data(1))
	t.add(1, 1, int64(8), t.data(2))
	t.add(2, 1, int64(7), byPart)
	t.commit()
	t.has(nil, "2|8")
	t.metadata["schemas"] = append(t.metadata["schemas"].([]object), schemaOf(1, column(1, "id", "long")))
	t.metadata["current-schema-id"] = 1
	t.commit()
	t.has(nil, "2")

	t = newTestTable(test)
	t.metadata["schemas"] = []object{schemaOf(0, column(3, "s", object{"type": "struct", "fields": []object{column(1, "id", "long"), column(2, "part", "long")}}))}
	t.add(1, 1, int64(7), t.data(1))
	t.commit()
	s, err := t.snapshot(nil)
	t.check(err)
	s, err = s.Select(t.Context(), lake.Selection{})
	t.check(err)
	if got := s.Files[0].Constants[2]; got != int64(7) {
		t.Errorf("got %v for the field of a struct", got)
	}
}

func TestOwnMetadataFolderIsNoMove(test *testing.T) {
	t := newTestTable(test)
	t.add(1, 0, nil, t.data(1))
	t.commit()
	t.dir += "-catalog"
	t.metadata["properties"] = object{"write.metadata.path": "file:" + t.dir + "/metadata"}
	t.save("00002-a.metadata.json")
	t.has(nil, "1|NULL")
}

func TestManifestListCutAfterHeader(test *testing.T) {
	t := newTestTable(test)
	t.commit()
	t.has(nil, "")
	t.metadata["snapshots"].([]object)[0]["summary"] = object{"added-data-files": "1"}
	t.save("v2.metadata.json")
	t.fails(sqlstate.DataCorrupted, "names no manifest")
}

func TestDefaultsAndNameMapping(test *testing.T) {
	t := newTestTable(test)
	t.add(1, 0, nil, t.data(1), t.parquet(contentData, values{-1, "old", []any{2}}, values{-1, "note", []any{"own"}}))
	t.metadata["properties"] = object{nameMapping: `[{"field-id": 1, "names": ["id", "old"]}, {"field-id": 3, "names": ["note"]}, {"names": ["x"]}]`}
	t.metadata["current-schema-id"] = 0
	t.commit()
	note := column(3, "note", "string")
	note["initial-default"] = "none"
	t.metadata["schemas"] = append(t.metadata["schemas"].([]object), schemaOf(1, note, column(1, "key", "long"), column(4, "id", "unknown")))
	t.metadata["current-schema-id"] = 1
	t.save("v2.metadata.json")
	t.has(nil, "none|1|NULL own|2|NULL")
	t.has(new(int64(1)), "1|NULL 2|NULL")
	if _, err := t.snapshot(new(int64(2))); sqlstate.CodeOf(err) != sqlstate.InvalidParameter {
		t.Errorf("got %v for an unknown snapshot", err)
	}
}

func TestVersion1WithoutManifestList(test *testing.T) {
	t := newTestTable(test)
	t.add(0, 1, int64(5), t.data(1))
	t.metadata = object{
		"format-version": 1, "schema": t.metadata["schemas"].([]object)[0], "partition-specs": t.metadata["partition-specs"],
		"current-snapshot-id": -1, "snapshots": []object{{"snapshot-id": 1, "manifests": []string{t.list[0].Path}}},
	}
	t.save("v1.metadata.json")
	t.has(nil, "")
	t.has(new(int64(1)), "1|5")
}

func TestRefusals(test *testing.T) {
	file := func(content int32, change func(*contentFile)) func(*table) {
		return func(t *table) {
			f := t.equality(1)
			f.Content = content
			change(&f)
			t.add(1, 0, nil, f)
		}
	}
	typed := func(f object) func(*table) {
		return func(t *table) { t.metadata["schemas"] = []object{schemaOf(0, f)} }
	}
	defaulted := column(1, "s", object{"type": "struct", "fields": []object{column(2, "a", "int")}})
	defaulted["initial-default"] = object{}
	for code, cases := range map[sqlstate.Code]map[string]func(*table){
		sqlstate.FeatureNotSupported: {
			"format version 4":               func(t *table) { t.metadata["format-version"] = 4 },
			"encryption":                     file(contentData, func(f *contentFile) { f.Key = []byte{1} }),
			"data file in the format ORC":    file(contentData, func(f *contentFile) { f.Format = "orc" }),
			"delete file in the format AVRO": file(contentEqualities, func(f *contentFile) { f.Format = "avro" }),
			"content type 3":                 file(3, func(*contentFile) {}),
			`"geometry" of column "l.element"`: typed(column(1, "l",
				object{"type": "list", "element-id": 2, "element": "geometry"})),
			"initial default": typed(defaulted),
		},
		sqlstate.DataCorrupted: {
			"names field 9":      file(contentEqualities, func(f *contentFile) { f.EqualityIDs = []int32{9} }),
			"no sequence number": func(t *table) { t.addEntries(2, 0, nil, manifestEntry{File: t.data(1)}) },
			"1 files instead of 2": func(t *table) {
				t.add(1, 0, nil, t.data(1))
				*t.list[0].AddedFiles++
			},
			"lacks partition spec 7": func(t *table) { t.add(1, 7, nil, t.data(1)) },
		},
		sqlstate.InsufficientPrivilege: {
			"file_roots": func(t *table) {
				f := t.data(1)
				f.Path = t.TempDir() + "/other.parquet"
				t.add(1, 0, nil, f)
			},
		},
	} {
		for message, build := range cases {
			t := newTestTable(test)
			build(t)
			t.commit()
			t.fails(code, message)
		}
	}
}

func TestCurrentFile(test *testing.T) {
	const digits, letters = "12345678-9abc-4def-8123-456789abcdef", "f2345678-9abc-4def-8123-456789abcdef"
	for _, c := range []struct {
		files []string
		hint  string
		want  string // a file or a SQLSTATE
	}{
		{[]string{"v9", "v10"}, "", "v10"},
		{[]string{"v1", "v2", "v3"}, "1\n", "v3"},
		{[]string{"v1", "v2"}, "v1", "v2"},
		{[]string{"v1"}, "2", "XX001"},
		{[]string{"v1", "v2.gz"}, "", "v2.gz"},
		{[]string{"v2", "v2.gz"}, "", "55000"},
		{[]string{"00000-a", "00001-a", "00001-b", "00002-a"}, "", "00002-a"},
		{[]string{"00001-a", "00001-b"}, "", "55000"},
		{[]string{"00001-a", "00001-b"}, "00001-b", "00001-b"},
		{[]string{"00001-a", "00002-a"}, "1", "00001-a"},
		{[]string{"00000-a", "00001-a", "00000-other"}, "", "55000"},
		{[]string{"00050-a", "00051-a", "00000-other", "00001-other"}, "", "55000"},
		{[]string{"v50", "v51", "v1-other"}, "1", "55000"},
		{[]string{"00000-a", "00000-b", "00001-a", "00002-a", "00001-other"}, "", "55000"},
		{[]string{"00000-a", "00050-a", "00051-a"}, "", "00051-a"},
		{[]string{"00001-a", "00001-empty", "00002-a"}, "", "00002-a"},
		{[]string{digits, letters}, "", "55000"},
		{[]string{digits, letters}, letters, letters},
		{[]string{"00001-a", letters + ".gz"}, "", "55000"},
		{[]string{"v1", digits, letters}, "1", "v1"},
		{[]string{"v3", "00000-a"}, "3", "55000"},
		{nil, "", "58P01"},
	} {
		t := newTestTable(test)
		for _, name := range c.files {
			if strings.HasSuffix(name, "-other") {
				t.metadata["table-uuid"] = "b"
			}
			t.save(strings.Replace(name, "v1-other", "v1", 1) + ".metadata.json")
			if strings.HasSuffix(name, "-empty") {
				t.write(metadataFolder+name+".metadata.json", nil)
			}
		}
		if c.hint != "" {
			t.write(metadataFolder+hintName, []byte(c.hint))
		}
		e, err := currentFile(t.Context(), t.store, t.dir+"/", nil)
		if e.URL != t.dir+"/metadata/"+c.want+".metadata.json" && (err == nil || string(sqlstate.CodeOf(err)) != c.want) {
			t.Errorf("%v: got %s, %v", c, e.URL, err)
		}
	}
}

func TestCompressedMetadata(test *testing.T) {
	t := newTestTable(test)
	t.add(1, 0, nil, t.data(1))
	t.commit()
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	t.check(json.NewEncoder(w).Encode(t.metadata))
	t.check(w.Close())
	t.write("metadata/v2.gz.metadata.json", packed.Bytes())
	t.has(nil, "1|NULL")
	t.write("metadata/v3.metadata.json.gz", packed.Bytes()[:packed.Len()-5])
	t.fails(sqlstate.DataCorrupted, "v3.metadata.json.gz")
}

func TestTransformBounds(t *testing.T) {
	const day = secondsPerDay * 1_000_000
	for _, c := range []struct {
		dt               arrow.DataType
		transform        string
		value, low, high any
	}{
		{catalog.Date, "year", int32(2), int64(730), int64(1095)},
		{catalog.Date, "month", int32(1), int64(31), int64(58)},
		{catalog.Timestamp, "day", int32(3), int64(3 * day), int64(4*day - 1)},
		{catalog.TimestampTZ, "hour", int32(24), int64(day), int64(day + day/24 - 1)},
		{catalog.Timestamp, "month", int32(0), nil, nil},
		{primitives["timestamp_ns"], "year", int32(292), nil, nil},
		{catalog.BigInt, "truncate[10]", int32(-10), int64(-10), int64(-1)},
		{catalog.Integer, "truncate[10]", int32(math.MaxInt32 - 1), nil, nil},
		{catalog.Text, "truncate[2]", "aé", "aé", "aê"},
		{catalog.Text, "truncate[2]", "é", "é", "é"},
		{catalog.Decimal(4, 2), "truncate[50]", []byte{0xce}, decimal128.FromI64(-50), decimal128.FromI64(-1)},
	} {
		var b lake.Bounds
		if narrow(&b, c.dt, c.transform, c.value); b.Min != c.low || b.Max != c.high || !b.NoNulls {
			t.Errorf("%v: got %+v", c, b)
		}
	}
	for transform, allNull := range map[string]bool{"day": true, "bucket[4]": true, void: false, "zorder": false} {
		var b lake.Bounds
		if narrow(&b, catalog.Date, transform, nil); b.AllNull != allNull || b.NoNulls {
			t.Errorf("%s: got %+v", transform, b)
		}
	}
}

func TestValues(t *testing.T) {
	id := uuid.New()
	for _, c := range []struct {
		dt   arrow.DataType
		text string
		want lake.Value
	}{
		{catalog.Boolean, `true`, true}, {catalog.BigInt, `9007199254740993`, int64(9007199254740993)}, {catalog.Integer, `3000000000`, nil},
		{catalog.Real, `0.1`, float64(float32(0.1))}, {catalog.Bytea, `"00FF"`, []byte{0, 255}}, {catalog.UUID, `"` + id.String() + `"`, id[:]},
		{catalog.Decimal(4, 2), `"-1.50"`, decimal128.FromI64(-150)}, {catalog.Decimal(4, 2), `"100.00"`, nil},
		{catalog.Date, `"1969-12-31"`, int64(-1)}, {catalog.Time, `"00:00:01.5"`, int64(1_500_000)},
		{catalog.TimestampTZ, `"1970-01-01T01:00:00.000002+01:00"`, int64(2)}, {primitives["timestamp_ns"], `"1969-12-31T23:59:59.999999999"`, int64(-1)},
	} {
		if got, err := fromJSON(c.dt, []byte(c.text)); !reflect.DeepEqual(got, c.want) || (err != nil) != (c.want == nil) {
			t.Errorf("%s: got %v, %v", c.text, got, err)
		}
	}
	// Bounds keep the form that they had before a promotion.
	for dt, want := range map[arrow.DataType]lake.Value{catalog.BigInt: int64(-1), catalog.Timestamp: int64(-secondsPerDay * 1_000_000), catalog.Double: nil} {
		if got := fromBound(dt, []byte{255, 255, 255, 255}); got != want {
			t.Errorf("%s: got %v", dt, got)
		}
	}
}

// FuzzMetadata checks that no metadata file and no manifest causes a panic.
func FuzzMetadata(f *testing.F) {
	manifest, err := encodeAvro(manifestSchema([]object{optional(1000, "p", "int")}), nil,
		[]manifestEntry{{Status: statusAdded, File: contentFile{Path: "a", Format: "parquet", Partition: object{"p": 1}}}})
	if err != nil {
		f.Fatal(err)
	}
	for _, transform := range []string{"day", "identity", "truncate[3]", "bucket[2]"} {
		f.Add(`{"format-version": 3, "partition-spec": [{"source-id": 1, "field-id": 1000, "transform": "`+transform+`"}], "schema": {"fields": [
			{"id": 1, "name": "a", "type": "date", "initial-default": "2020-01-01"},
			{"id": 2, "name": "b", "type": {"type": "map", "key-id": 3, "key": "decimal(9, 2)", "value-id": 4, "value": "uuid"}}]}}`, manifest)
	}
	f.Fuzz(func(t *testing.T, text string, manifest []byte) {
		m, err := parseMetadata("t", []byte(text))
		if err != nil || len(m.Schemas) == 0 {
			return
		}
		fields, _ := m.convert(m.Schemas[0].Fields)
		if file, err := parseAvro("m", manifest); err == nil {
			w := &snapshotReader{metadata: m, fields: fields}
			if err := w.manifest(t.Context(), &manifestFile{}, file, func(batch) error { return nil }); err != nil && sqlstate.CodeOf(err) == sqlstate.InternalError {
				t.Fatal(err)
			}
		}
	})
}
