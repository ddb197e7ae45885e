package encoding

import (
	"fmt"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/storage/internal/vectortest"
)

// entriesOf encodes and checks a vector. It returns the chunk, and whether its dictionary is a nested chunk.
func entriesOf(t *testing.T, format Format, v *columnar.Vector) (chunk []byte, nested bool) {
	t.Helper()
	chunk, stored, _, err := (&Encoder{Format: format}).EncodeChunk(nil, v)
	if err != nil || stored.Dict == nil {
		t.Fatalf("the chunk has no dictionary: %v", err)
	}
	ForgetReads()
	got, err := Decode(v.Type, v.Len, chunk)
	if err == nil {
		err = vectortest.SameValues(v, got)
	}
	if err != nil {
		t.Fatal(err)
	}
	return chunk, Reads()["entry_blocks"]
}

func TestLargeDictionariesAvoidZstdFromFormat7(t *testing.T) {
	for _, s := range entryShapes {
		v := s.vector(t, MaxRows)
		old, oldIsNested := entriesOf(t, Blocked, v)
		if oldIsNested {
			t.Errorf("%s has an encoding that release 0.6 cannot read", s.name)
		}
		chunk, nested := entriesOf(t, Prefixed, v)
		if !nested || Reads()["zstd"] || len(chunk) > len(old)*11/10 {
			t.Errorf("%s takes %d bytes instead of %d, nested: %t", s.name, len(chunk), len(old), nested)
		}
	}
}

func TestEntriesKeepZstdWhereItLeads(t *testing.T) {
	// No table has symbols for all those ids, but zstd finds each in the entry before.
	ending := func(n int) string { return fmt.Sprintf("%d of %x%x", n, mixed(n/40, 0), mixed(n/40, 1)) }
	for name, entry := range map[string]func(n int) string{
		"in the sample": ending,
		"beside the sample": func(n int) string {
			if middle := MaxRows / 12; n > middle-2500 && n < middle+2500 {
				return link(0, n)
			}
			return ending(n) + phrase(n/40) + ending(n)
		},
	} {
		v := shape{dt: catalog.Text, value: func(row int) any { return entry(row / 6) }}.vector(t, MaxRows)
		if _, nested := entriesOf(t, Prefixed, v); nested {
			t.Errorf("zstd leads %s, but was not chosen", name)
		}
	}
}

func TestDamagedEntriesFailOrStayInBounds(t *testing.T) {
	defer threshold.Shrink()()
	for _, s := range entryShapes {
		var v *columnar.Vector
		var chunk []byte
		nested := false
		for rows := 300; rows < 2000 && !nested; rows += 7 { // The sample of so few entries may not compress.
			v = s.vector(t, rows)
			chunk, nested = entriesOf(t, Prefixed, v)
		}
		d, _, err := openWhole(v.Type, v.Len, chunk)
		if err != nil || !nested {
			t.Fatalf("%s is not nested: %v", s.name, err)
		}
		from, to := d.sharedRange()
		refused := 0
		for at := range to - from {
			damaged := slices.Clone(chunk[from:to])
			damaged[at] ^= 1 << (at % 8)
			_ = new(measurer).setShared(new(*d), damaged) // It must not panic.
			if sh, err := readShared(v.Type, damaged); err != nil {
				refused++
			} else if sh.dict != nil && vectortest.SameValues(sh.dict, sh.dict) != nil {
				t.Fatalf("byte %d gives entries that cannot be read", at)
			}
		}
		if refused == 0 {
			t.Error("no damage was noticed")
		}
	}
}
