package shred

import (
	"encoding/base32"
	"fmt"
	"math/rand/v2"
	"testing"

	"skein/storage/internal/encoding"
)

func TestKeyFieldsGetSymbolsWithinTheirShare(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	random := func(bytes int) string {
		data := make([]byte, bytes)
		for i := range data {
			data[i] = byte(rng.Uint32())
		}
		return base32.StdEncoding.EncodeToString(data)
	}
	for _, c := range []struct {
		name    string
		payload int // random bytes beside the key
		gaps    bool
		grows   bool
	}{{"large documents", 200, false, true}, {"small documents", 5, false, false}, {"an optional key", 200, true, false}} {
		user := ""
		documents := generate(45_000, func(row int) string {
			if row%3 == 0 { // Only zstd gains from what repeats at the end of a string.
				user = random(15)
			}
			if c.gaps && row%50 == 0 {
				return "{}"
			}
			return fmt.Sprintf(`{"body": ["%s"], "user": "%d@%s"}`, random(c.payload), row%3, user)
		})
		size := func(format encoding.Format) int {
			chunk, _, err := Encode(nil, format, documents, firstAndLast, func() {})
			if err != nil {
				t.Fatal(err)
			}
			return len(chunk)
		}
		smallest, got := size(encoding.Blocked), size(encoding.Prefixed)
		if grown := got > smallest+smallest/50; grown != c.grows || got > smallest+smallest/keyFieldShare {
			t.Errorf("%s: %d bytes have become %d", c.name, smallest, got)
		}
		roundTrip(t, documents)
	}
}

// zstd beats both hexadecimal digits and symbols for the entries of this field's dictionary.
func TestKeyFieldWithALargeDictionary(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	ids, machine := make([]string, 12_000), uint64(0)
	for i := range ids {
		if i%20 == 0 {
			machine = rng.Uint64()
		}
		ids[i] = fmt.Sprintf("%04x%016x%016x", rng.IntN(1<<16), machine, machine*31)
	}
	documents := generate(6*len(ids), func(row int) string { return fmt.Sprintf(`{"n": %d, "owner": "%s"}`, row, ids[row/6]) })
	if _, _, err := Encode(nil, encoding.Prefixed, documents, firstAndLast, func() {}); err != nil {
		t.Fatal(err)
	}
	roundTrip(t, documents)
}
