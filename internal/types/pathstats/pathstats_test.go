package pathstats

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// events samples 1,000 rows of a million. A tenth are NULL.
func events() []Path {
	var s Sample
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range 1000 {
		if i%50 == 0 {
			s.NextStretch()
		}
		switch {
		case i%10 == 0:
			s.Add(nil)
		case i%10 < 4:
			s.Add(fmt.Appendf(nil, `{"id": %d, "kind": null}`, i))
		default:
			s.Add(fmt.Appendf(nil, `{"id": %d, "kind": "add", "by": {"a\"b": "%d", "tags": [%d]}}`, i, rng.IntN(5000), i%2))
		}
	}
	return s.Paths(1e6)
}

func TestSample(t *testing.T) {
	paths := events()
	kind, id := Find(paths, []string{"kind"}), Find(paths, []string{"id"})
	if kind.Share != 0.9 || kind.Nulls != 0.3 || kind.Distinct != 1 || !reflect.DeepEqual(kind.Common, []Value{{`"add"`, 0.6}}) || kind.Min <= kind.Max {
		t.Errorf("kind: %+v", kind)
	}
	if id.Distinct != 900_000 || id.Min != 1 || id.Max != 999 || len(id.Common) > 0 {
		t.Errorf("id: %+v", id)
	}
	if user := Find(paths, []string{"by", `a"b`}); user.Distinct < 3000 || user.Distinct > 8000 || user.Max < 4900 {
		t.Errorf("5,000 users: %+v", user)
	}
	if tags := Find(paths, []string{"by", "tags"}); tags.Distinct != 2 || len(tags.Common) > 0 {
		t.Errorf("arrays: %+v", tags)
	}
}

func TestSampleOfAdjacentEqualValues(t *testing.T) {
	var s Sample
	for i := range 1000 {
		if i%50 == 0 {
			s.NextStretch()
		}
		s.Add(fmt.Appendf(nil, `{"order": %d}`, i/10))
	}
	if order := s.Paths(1e6)[0]; order.Distinct != 1e5 || len(order.Common) > 0 {
		t.Errorf("orders of ten rows: %+v", order)
	}
}

func TestSampleIsBounded(t *testing.T) {
	var s Sample
	s.Add([]byte(`{"not json`))
	s.Add([]byte(strings.Repeat(`{"a": `, 50) + "1" + strings.Repeat("}", 50)))
	s.Add([]byte(`{"` + strings.Repeat("k", maxKeyBytes+1) + `": 1}`))
	if paths := s.Paths(3); len(paths) != MaxDepth {
		t.Errorf("%d paths", len(paths))
	}
	for row := range 100 {
		document := []byte(`{"kind": 1`)
		for key := range maxSampledPaths + 10 {
			document = fmt.Appendf(document, `, "k%d": %d`, key, row)
		}
		s.Add(append(document, '}'))
	}
	encoded := Encode(s.Paths(1000))
	if s.paths != maxSampledPaths || s.values != maxSampledValues || len(encoded) > maxEncodedBytes {
		t.Errorf("%d paths with %d values take %d bytes", s.paths, s.values, len(encoded))
	}
	if paths, err := Decode(encoded); err != nil || len(paths) < 100 || paths[0].Share < 0.9 {
		t.Errorf("%d paths: %v", len(paths), err)
	}
}

func TestEncoding(t *testing.T) {
	paths := events()
	encoded := Encode(paths)
	decoded, err := Decode(encoded)
	if err != nil || len(decoded) != len(paths) {
		t.Fatalf("%d of %d paths: %v", len(decoded), len(paths), err)
	}
	for i, p := range decoded {
		want := paths[i]
		if !reflect.DeepEqual(p.Keys, want.Keys) || p.Distinct != want.Distinct || p.Max != want.Max || len(p.Common) != len(want.Common) || math.Abs(p.Nulls-want.Nulls) > 1e-6 {
			t.Errorf("%+v, want %+v", p, want)
		}
	}
	if _, err := Decode(encoded[:len(encoded)-1]); err == nil {
		t.Error("a truncated list is read")
	}
}

func TestMerge(t *testing.T) {
	id, kind := []string{"id"}, []string{"kind"}
	got := Merge([]Part{
		{300, []Path{{Keys: id, Share: 1, Distinct: 300, Min: 0, Max: 299}, {Keys: kind, Share: 1, Distinct: 2, Common: []Value{{"1", 0.5}, {"2", 0.5}}}}},
		{100, []Path{{Keys: id, Share: 1, Distinct: 100, Min: 300, Max: 399}, {Keys: kind, Share: 0.5, Distinct: 1, Common: []Value{{"2", 0.5}}}}},
	})
	want := []Path{{Keys: id, Share: 1, Distinct: 400, Max: 399}, {Keys: kind, Share: 0.875, Distinct: 2, Common: []Value{{"2", 0.5}, {"1", 0.375}}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}
