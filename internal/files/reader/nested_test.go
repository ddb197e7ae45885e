package reader

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
)

var allNested = Extended{Structs: true, Times: true, Nested: textcol.Nested{Lists: true, Times: true}}

// withKeys returns an object with the keys from k<from> to k<to-1>.
func withKeys(from, to int, value string) string {
	var members []string
	for i := from; i < to; i++ {
		members = append(members, fmt.Sprintf(`"k%d":%s`, i, value))
	}
	return "{" + strings.Join(members, ",") + "}"
}

func records(values ...string) []byte {
	return []byte(`{"v":` + strings.Join(values, "}\n"+`{"v":`) + "}\n")
}

func TestNestedTypes(t *testing.T) {
	const entries = `struct<"key" text, "value" %s>[]`
	const tenFields = "struct<k0 bigint, k1 bigint, k2 bigint, k3 bigint, k4 bigint, k5 bigint, k6 bigint, k7 bigint, k8 bigint, k9 bigint>"
	for _, tc := range []struct{ values, want, released string }{
		{`[[1,2],[3]] [[],null] null`, "bigint[][]", "json"},
		{`[[1]] [[2.5]]`, "double precision[][]", "json"},
		{`[1.5,2] [[1,2]]`, "json[]", "json"},
		{`[[1]] [[[1]]]`, "json[][]", "json"},
		{`[] [null]`, "json[]", "json"},
		{`[1,"a",true]`, "json[]", "json"},
		{`[1] 2`, "json", "json"},
		{`[[[[[[[[1]]]]]]]]`, "json[][][][][][]", "json"},
		{`[{"a":[[1]]}]`, `struct<"a" bigint[][]>[]`, `struct<"a" json>[]`},
		{`["9:30"] ["10:15"]`, "time[]", "text[]"},
		{`["9:30"] ["late"]`, "text[]", "text[]"},
		{`{"a":"9:30"}`, `struct<"a" time>`, `struct<"a" text>`},
		{`["2024-01-02"]`, "date[]", "text[]"},
		{`["02.03.2024","13.03.2024"]`, "text[]", "text[]"},
		{withKeys(0, 200, "1") + " " + withKeys(200, 201, "2.5"), fmt.Sprintf(entries, "double precision"), "json"},
		{`{"":1,"A":2,"a":3} ` + withKeys(0, 200, `"x"`), fmt.Sprintf(entries, "json"), "json"},
		{withKeys(0, 300, "[[1]]"), fmt.Sprintf(entries, "bigint[][]"), "json"},
		{withKeys(0, 201, "1") + ` {"a":1,"\u0061":2}`, "json", "json"},
		{withKeys(0, 10, "1") + strings.Repeat(" {}", 9), fmt.Sprintf(entries, "bigint"), tenFields},
		{withKeys(0, 10, "1") + strings.Repeat(" {}", 8), tenFields, tenFields},
		{`{"A":1} {"a":1}`, "json", "json"},
	} {
		values := strings.Fields(tc.values)
		var apart []source.File
		for i, value := range values {
			apart = append(apart, source.Memory(fmt.Sprint(i, ".json"), records(value)))
		}
		for _, files := range [][]source.File{one("a.json", records(values...)), apart} {
			for want, extended := range map[string]Extended{tc.want: allNested, tc.released + " ": {Structs: true, Times: true}} {
				r, err := readAll(files, Options{Extended: extended}, ReadOptions{})
				if want = `v ` + strings.TrimSpace(want); err != nil || strings.ReplaceAll(r.columns, `"`, "") != strings.ReplaceAll(want, `"`, "") || len(r.rows) != len(values) {
					t.Errorf("%.60s in %d files: %s with %d rows, want %s: %v", tc.values, len(files), r.columns, len(r.rows), want, err)
				}
			}
		}
	}
}

func TestNestedTypesOfRanges(t *testing.T) {
	values := []string{
		"null", "[]", "[[1]]", "[[1.5], []]", `[["9:30"]]`, `{"a": ["2024-01-02T03:04:05Z"]}`, `{"a": "9:30"}`, `{"A":1}`,
		withKeys(0, 120, "1"), withKeys(100, 220, "2.5"), withKeys(0, 110, withKeys(0, 10, "1")), withKeys(0, 205, "[]"),
	}
	for seed := range 150 {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		first := random.IntN(len(values) - 2)
		var chosen []string
		for range 2 + random.IntN(8) {
			chosen = append(chosen, pick(random, values[first:first+3]...))
		}
		files, workers := one("a.json", records(chosen...)), &localWorkers{count: 2 + random.IntN(6)}
		compareDivided(t, files, Options{Extended: allNested}, workers)
		describe := func(o Options) string {
			defer threshold.Shrink()()
			d, err := Inspect(t.Context(), files, o)
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprint(catalog.TypeName(d.Schema.Field(0).Type), d.Details)
		}
		if whole, divided := describe(Options{Extended: allNested}), describe(Options{Extended: allNested, Workers: workers}); whole != divided {
			t.Errorf("seed %d: the ranges give %.300s, but the whole file %.300s", seed, divided, whole)
		}
	}
}
