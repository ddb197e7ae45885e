package records

import (
	"fmt"
	"testing"
)

func TestBadRecordsAddNoColumns(t *testing.T) {
	d := decoderOf(t, "id integer KEY", Options{MaxColumns: 3})
	texts := []string{`{"junk":1}`, `{"a":"text","id":"bad"}`, `{"junk":1,"Id":1,"ID":1}`, `{"id":1,"a":1}`, `{"id":2,"x":1,"y":1}`, `{"id":3,"a":1,"b":true}`}
	same(t, outcomes(t, d, texts...), []string{"23502", "22P02", "22P04", "[id=1]", "54000", "[id=3]"})
	same(t, decode(t, d, recordsOf(texts...)).Unknown, []Column{{"a", "bigint", 2, ""}, {"b", "boolean", 1, ""}})
}

func TestRecordWithOnlyNewFields(t *testing.T) {
	d := decoderOf(t, "id integer", Options{MaxColumns: 3})
	expect(t, d, `{"a":1}`, "42703", `{}`, "42703", `{"id":1}`, "[id=1]")
	same(t, decode(t, d, recordsOf(`{"a":1}`)).Unknown, []Column{{"a", "bigint", 1, ""}})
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
