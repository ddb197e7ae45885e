package records

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/internal/types/numericconv"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func same[T any](t testing.TB, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// tableOf parses columns such as "id bigint KEY; n integer DEFAULT".
func tableOf(t testing.TB, columns string) (table Table) {
	var fields []arrow.Field
	for c := range strings.SplitSeq(columns, "; ") {
		name, typ, _ := strings.Cut(c, " ")
		f := arrow.Field{Name: name, Nullable: true}
		for suffix, list := range map[string]*[]string{" KEY": &table.Key, " DEFAULT": &table.Defaults, " GENERATED": &table.Generated} {
			if rest, ok := strings.CutSuffix(typ, suffix); ok {
				typ, f.Nullable, *list = rest, false, append(*list, name)
			}
		}
		var err error
		f.Type, err = catalog.ParseType(typ)
		must(t, err)
		f.Metadata = arrow.MetadataFrom(map[string]string{numericconv.TypeKey: typ})
		fields = append(fields, f)
	}
	table.Schema = arrow.NewSchema(fields, nil)
	return table
}

func decoderOf(t testing.TB, columns string, o Options) *Decoder {
	d, err := NewDecoder(tableOf(t, columns), o)
	must(t, err)
	return d
}

// recordsOf parses "VALUE", "KEY => VALUE" and the tombstone "KEY => ".
func recordsOf(texts ...string) (records []Record) {
	for i, text := range texts {
		r := Record{Value: []byte(text), Time: time.UnixMilli(1500), Partition: 3, Offset: int64(100 + i)}
		if key, value, ok := strings.Cut(text, " => "); ok {
			if r.Key, r.Value = []byte(key), []byte(value); value == "" {
				r.Value = nil
			}
		}
		records = append(records, r)
	}
	return records
}

// decode also checks that each record is accounted for once.
func decode(t testing.TB, d *Decoder, records []Record) *Batch {
	t.Helper()
	b, err := d.Decode(t.Context(), records)
	must(t, err)
	must(t, b.Plan(nil))
	counts := make([]int, len(records))
	for _, s := range b.Steps {
		same(t, len(rowsOf(s)), len(s.Records))
		for _, r := range s.Records {
			counts[r] = 1 // A key change has two rows, and a message may have any number.
		}
	}
	for _, r := range b.Rejects {
		counts[r.Record]++
	}
	for _, r := range b.Skipped {
		if counts[r]++; d.target.key == nil && !strings.Contains(string(records[r].Value), "[") { // An empty array has no rows.
			t.Errorf("an append has skipped record %d", r)
		}
	}
	if at := slices.IndexFunc(counts, func(n int) bool { return n != 1 }); at >= 0 {
		t.Fatalf("record %d is listed %d times", at, counts[at])
	}
	return b
}

// rowsOf returns each row as a list of NAME=VALUE.
func rowsOf(s Step) (rows [][]string) {
	if s.Action == Truncate {
		return [][]string{nil}
	}
	for _, batch := range s.Rows {
		for i := range int(batch.NumRows()) {
			var row []string
			for at, c := range batch.Columns() {
				row = append(row, batch.ColumnName(at)+"="+c.ValueStr(i))
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// outcomes returns the row without its NULLs, or the SQLSTATE, of each record.
func outcomes(t testing.TB, d *Decoder, texts ...string) []string {
	t.Helper()
	b, all := decode(t, d, recordsOf(texts...)), make([]string, len(texts))
	for _, s := range b.Steps {
		for i, row := range rowsOf(s) {
			row = slices.DeleteFunc(row, func(c string) bool { return strings.HasSuffix(c, "=(null)") })
			all[s.Records[i]] += map[Action]string{Truncate: "truncate", Delete: "delete", Update: "update"}[s.Action] + fmt.Sprint(row)
		}
	}
	for _, r := range b.Rejects {
		all[r.Record] = string(r.Err.Code)
	}
	return all
}

// expect decodes one batch. The arguments alternate between a record and its outcome.
func expect(t *testing.T, d *Decoder, pairs ...string) {
	t.Helper()
	var texts []string
	for pair := range slices.Chunk(pairs, 2) {
		texts = append(texts, pair[0])
	}
	for i, got := range outcomes(t, d, texts...) {
		if want := pairs[2*i+1]; got != want {
			t.Errorf("%.200q\n got %s %v\nwant %s", texts[i], got, decode(t, d, recordsOf(texts[i])).Rejects, want)
		}
	}
}

// inferred returns the table for some records, as tableOf reads it.
func inferred(t *testing.T, o Options, key []string, texts ...string) string {
	t.Helper()
	columns, key, err := Infer(t.Context(), recordsOf(texts...), o, key)
	must(t, err)
	var all []string
	for _, c := range columns {
		if slices.Contains(key, c.Name) {
			c.Type += " KEY"
		}
		all = append(all, c.Name+" "+c.Type)
	}
	return strings.Join(all, "; ")
}
