package shred

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/types/docpath"
	"skein/storage/internal/encoding"
	"skein/storage/internal/vectortest"
)

func firstAndLast(v *columnar.Vector) (least, most []byte) {
	return catalog.AppendKey(nil, []*columnar.Vector{v}, 0), catalog.AppendKey(nil, []*columnar.Vector{v}, v.Len-1)
}

// roundTrip encodes documents, and checks that they come back.
func roundTrip(t testing.TB, documents *columnar.Vector) *chunkStore {
	t.Helper()
	chunk, ref, err := Encode([]byte("before"), encoding.Prefixed, documents, firstAndLast, func() {})
	if err != nil {
		t.Fatal(err)
	}
	chunk = chunk[len("before"):]
	got, err := Decode(documents.Len, chunk)
	mustEqual(t, "the documents", got, err, documents)
	h, err := ReadHeader(documents.Len, len(chunk), chunk[:ref.Size])
	if err != nil {
		t.Fatal(err)
	}
	return newChunkStore(h, chunk)
}

func mustEqual(t testing.TB, what any, got *columnar.Vector, err error, want *columnar.Vector) {
	t.Helper()
	if err == nil {
		err = vectortest.SameValues(got, want)
	}
	if err != nil {
		t.Fatalf("%+v: %v", what, err)
	}
}

func (s *chunkStore) open(path docpath.Path) *Reader {
	r := new(Reader)
	r.Open(s.header.Plan(path), s)
	return r
}

func checkPaths(t *testing.T, rng *rand.Rand, documents *columnar.Vector, paths int) {
	store := roundTrip(t, documents)
	for range paths {
		path := vectortest.RandomPath(rng)
		want, r := vectortest.PathOf(t, path, documents), store.open(path)
		got, err := Extract(path, documents)
		mustEqual(t, path, got, err, want)
		for i, from, to := 0, 0, want.Len; i < 6; i++ {
			got, err = r.Read(from, to)
			mustEqual(t, path, got, err, want.Slice(from, to))
			from = rng.IntN(want.Len)
			to = from + 1 + rng.IntN(want.Len-from)
		}
	}
}

func TestPathsOfSeveralBlocks(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	checkPaths(t, rng, vectortest.RandomDocuments(t, rng, 2*blockRows+70, true), 10)
}

func TestPathsOfSmallChunks(t *testing.T) {
	defer threshold.Shrink()()
	for seed := range uint64(40) {
		rng := rand.New(rand.NewPCG(seed, 3))
		checkPaths(t, rng, vectortest.RandomDocuments(t, rng, 1+rng.IntN(150), seed%2 == 0), 30)
	}
}

func generate(rows int, document func(row int) string) *columnar.Vector {
	texts := make([]string, rows)
	for row := range texts {
		texts[row] = document(row)
	}
	return vectortest.Documents(texts...)
}

func searches(p *Plan) bool {
	return slices.ContainsFunc(p.steps, func(s step) bool { return s.searches() })
}

func TestNormalDocumentsAreAllShredded(t *testing.T) {
	h := roundTrip(t, vectortest.RandomDocuments(t, rand.New(rand.NewPCG(4, 5)), 2000, false)).header
	for key, form := range map[string]docpath.Form{"n": docpath.AsBigInt, "s": docpath.AsText, "d": docpath.AsDouble} {
		if _, ok := h.Plan(docpath.Path{Keys: []string{key}, Kinds: docpath.Any, As: form}).Piece(); !ok {
			t.Errorf("the path %s is not stored as a column", key)
		}
	}
}

func TestRarePathAmongManyKeys(t *testing.T) {
	documents := generate(10_000, func(row int) string {
		keys := 30
		if row < 5 {
			keys = 20_000 // More than one document may add to the census.
		}
		text := []byte(`{"a": 1`)
		if row%100 == 7 {
			text = append(text, `, "ad": {"price": 5}`...)
		}
		for k := range keys {
			text = fmt.Appendf(text, `, "%d": %d`, 1e9+row*20_000+k, k)
		}
		return string(text) + "}"
	})
	store := roundTrip(t, documents)
	rare := store.header.Plan(docpath.Path{Keys: []string{"ad", "price"}, Kinds: docpath.Any})
	if n := len(store.header.fields); searches(rare) || n != 5 {
		t.Errorf("%d fields, and a path of 1 %% of the rows is searched: %v", n, searches(rare))
	}
	path := docpath.Path{Keys: []string{"1000200003"}, Kinds: docpath.Any, As: docpath.AsBigInt}
	got, err := store.open(path).Read(9, 12)
	mustEqual(t, path, got, err, vectortest.PathOf(t, path, documents.Slice(9, 12)))
}

func TestBoundsOfFields(t *testing.T) {
	var wide []string
	for k := range 3 * maxPaths {
		wide = append(wide, fmt.Sprintf(`"%05d": %d`, k, k))
	}
	for document, want := range map[string]int{
		"{" + strings.Join(wide, ", ") + "}":                           maxPaths + 2,
		strings.Repeat(`{"a": `, 40) + "1" + strings.Repeat("}", 40):   maxDepth + 2,
		strings.Repeat(`{"a": `, 9e3) + "1" + strings.Repeat("}", 9e3): 1,
		`{"` + strings.Repeat("k", maxKeyBytes) + `": 1}`:              2,
	} {
		if got := len(roundTrip(t, generate(8, func(int) string { return document })).header.fields); got != want {
			t.Errorf("%.30s has %d fields, want %d", document, got, want)
		}
	}
}

func TestDecimalsKeepTheirDigits(t *testing.T) {
	rng := rand.New(rand.NewPCG(6, 7))
	documents := generate(20_000, func(row int) string {
		digits, point := fmt.Sprint(1e14+rng.Int64N(9e14)), 1+rng.IntN(14)
		digits = digits[:point+1+rng.IntN(len(digits)-point)]
		return "-"[:row%2] + digits[:point] + "." + digits[point:]
	})
	path := docpath.Path{Kinds: docpath.Decimal, As: docpath.AsDouble}
	got, err := roundTrip(t, documents).open(path).Read(0, documents.Len)
	mustEqual(t, path, got, err, vectortest.PathOf(t, path, documents))
}

// FuzzRoundTrip takes a document per line. Those of the first argument are frequent.
func FuzzRoundTrip(f *testing.F) {
	for _, odd := range vectortest.OddDocuments {
		f.Add(`{"n": 1.50, "o": {"a": [1], "b": null}, "s": "x\n"}`+"\n"+odd, odd[:len(odd)-1]+"\n"+`{"a": true, "n": 2, "p": {}}`)
	}
	f.Fuzz(func(t *testing.T, frequent, rare string) {
		documents := vectortest.Documents(strings.SplitN(strings.Repeat(frequent+"\n", 4)+rare, "\n", 1000)...)
		store, rng := roundTrip(t, documents), rand.New(rand.NewPCG(8, uint64(len(rare))))
		for range 8 {
			path := vectortest.RandomPath(rng)
			want, failed := Extract(path, documents)
			got, err := store.open(path).Read(0, documents.Len)
			mustEqual(t, path, got, errors.Join(err, failed), want)
		}
	})
}

// readMalformed reads a chunk in many ways. Each must fail or give well-formed values.
func readMalformed(t *testing.T, rng *rand.Rand, rows int, chunk []byte) {
	h, err := ReadHeader(rows, len(chunk), chunk)
	if err != nil {
		return
	}
	for _, path := range []docpath.Path{{Kinds: docpath.Any}, vectortest.RandomPath(rng), vectortest.RandomPath(rng)} {
		r := newChunkStore(h, chunk).open(path)
		_, _ = r.plan.Zones(r.store)
		if v, err := r.Read(0, rows); err == nil && (v.Len != rows || !slices.IsSorted(v.Offsets)) {
			t.Fatalf("%+v has %d rows of %d, at %v", path, v.Len, rows, v.Offsets)
		}
	}
}

func TestMalformedChunks(t *testing.T) {
	rng := rand.New(rand.NewPCG(9, 1))
	chunk := roundTrip(t, vectortest.RandomDocuments(t, rng, 40, true)).chunk
	for at := range chunk {
		damaged := slices.Clone(chunk)
		damaged[at] ^= 1 << rng.IntN(8)
		readMalformed(t, rng, 40, damaged)
	}
}

func FuzzDecode(f *testing.F) {
	defer threshold.Shrink()()
	for _, rows := range []uint16{3, 9, 20} {
		f.Add(rows-1, roundTrip(f, vectortest.RandomDocuments(f, rand.New(rand.NewPCG(1, 1)), int(rows), true)).chunk)
	}
	f.Fuzz(func(t *testing.T, rows uint16, chunk []byte) {
		readMalformed(t, rand.New(rand.NewPCG(xxhash.Sum64(chunk), 1)), int(rows)+1, chunk)
	})
}

func TestIntegersOfEveryLength(t *testing.T) {
	roundTrip(t, generate(20_000, func(row int) string {
		return fmt.Sprintf(`{"a": %d, "b": %d, "c": %d}`, row, row*10_001, int64(math.Pow10(row%19))-int64(row%3))
	}))
}

// The file has a chunk of segment format 6. It must stay readable, so never write it again.
func TestStoredChunk(t *testing.T) {
	documents := generate(blockRows+600, func(row int) string {
		switch {
		case row%700 == 1:
			return []string{"", `{"a":1}`, "7"}[row%3]
		case row%300 == 2:
			return fmt.Sprintf(`{"a": 1, "b%d": {"c": 2}, "longer": "y"}`, row)
		case row > blockRows && row%2 == 0:
			return `{"a": 1.50, "b": {"c": null, "d": [1, 2], "e": 1e400}, "longer": "x\n"}`
		}
		return fmt.Sprintf(`{"a": %d, "b": %t, "longer": "v%d"}`, row, row > 99, row/900)
	})
	chunk, err := os.ReadFile("testdata/format6.chunk")
	if err != nil {
		t.Fatal(err)
	}
	got, err := Decode(documents.Len, chunk)
	mustEqual(t, "the stored documents", got, err, documents)
}
