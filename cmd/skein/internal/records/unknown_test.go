package records

import (
	"fmt"
	"testing"
)

func TestBadRecordsAddNoColumns(t *testing.T) {
	d := decoderOf(t, "id integer KEY", Options{MaxColumns: 3})
	texts := []string{`{"junk":1}`, `{"a":"text","id":"bad"}`, `{"junk":1,"Id":1,"ID":1}`, `{"id":1,"a":1}`, `{"id":2,"x":1,"y":1}`, `{"id":3,"a":1,"b":true}`}
	same(t, outcomes(t, d, texts...), []string{"23502", "22P02", "22P04", "[id=1]", "54000", "[id=3]"})
	same(t, decode(t, d, recordsOf(texts...)).Unknown, []Column{{"a", "bigint", 2, "", 3, false}, {"b", "boolean", 1, "", 5, false}})
}

func TestRecordWithOnlyNewFields(t *testing.T) {
	d := decoderOf(t, "id integer", Options{MaxColumns: 3})
	expect(t, d, `{"a":1}`, "42703", `{}`, "42703", `{"id":1}`, "[id=1]")
	same(t, decode(t, d, recordsOf(`{"a":1}`)).Unknown, []Column{{"a", "bigint", 1, "", 0, false}})
}

func TestUnknownMembers(t *testing.T) {
	d := decoderOf(t, "s struct<x integer, j jsonb, n struct<y integer>>; l struct<x integer>[]", Options{})
	b := decode(t, d, recordsOf(`{"s":{"x":1,"j":{"any":1},"n":{"y":1,"z":1},"none":null}}`, `{"l":[{"X":1},null,{"X":2}]}`, `{"s":{"x":"bad","junk":1}}`))
	same(t, b.Members, []Member{{"s.n.z", 1}, {"l.X", 2}})
	expect(t, d, `{"l":[{"X":1}]}`, `[l=[{"x":null}]]`)
	var texts []string
	for i := range maxMembers + 1 {
		texts = append(texts, fmt.Sprintf(`{"s":{"m%d":1}}`, i))
	}
	same(t, len(decode(t, d, recordsOf(texts...)).Members), maxMembers)
}

func TestSpellingsShareAColumn(t *testing.T) {
	o, sample := Options{MaxColumns: 9}, []string{`{"id":1,"userId":1,"e":"x","E":1}`, `{"id":2,"user_id":1.5,"_e":1}`}
	same(t, decode(t, decoderOf(t, "id integer", o), recordsOf(sample...)).Unknown, []Column{
		{"userId", "double precision", 2, "", 0, false}, {"e", "text", 1, "", 0, false}, {"E", "bigint", 1, "", 0, true}, {"_e", "bigint", 1, "", 1, false},
	})
	for _, o := range []Options{o, {}} {
		same(t, inferred(t, o, nil, sample...), "id bigint; userId double precision; e text; E bigint; _e bigint")
	}
	sample = []string{`{"a_b":1}`, `{"aB":2}`, `{"a_b":3,"aB":4}`}
	same(t, inferred(t, o, nil, sample...), "a_b bigint")
	same(t, inferred(t, Options{}, nil, sample...), "a_b bigint; aB bigint")
}

func TestPlainNamesAgreeWithColumns(t *testing.T) {
	names := []string{"a_b", "aB", "A B", "a-b", "ab_", "_ab", "_A_B", "__ab", "-ab", " _ab", "a.b", "Äb", "ä\tb", "_", "-"}
	for _, column := range names {
		for _, field := range names {
			if finds := findColumn([]Column{{Name: column}}, field) == 0; finds != (plainName(column) == plainName(field)) {
				t.Errorf("the field %q finds the column %q: %t", field, column, finds)
			}
		}
	}
}
