package linear

import (
	"strings"
	"testing"
	"time"
)

// moments is one operation of a test, with those of its call and its answer.
type moments struct {
	from, to time.Duration
	in       Input
	out      Output
}

var (
	a    = [Keys]bool{true, false}
	b    = [Keys]bool{false, true}
	both = [Keys]bool{true, true}
)

// TestCheck: histories that a correct store may show, and others.
func TestCheck(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name    string
		correct bool
		events  []moments
	}{
		{"one after the other", true, []moments{
			{1, 2, Input{Kind: Insert, On: a, Text: "x"}, Output{}},
			{3, 4, Input{Kind: Insert, On: both, Text: "y"}, Output{Exists: true}},
			{5, 6, Input{Kind: Append, On: both, Text: "z"}, Output{Changed: a}},
			{7, 8, Input{Kind: Read, On: both}, Output{Read: Values{"xz", ""}}},
			{9, 10, Input{Kind: Delete, On: a}, Output{Changed: a}},
			{11, 12, Input{Kind: Read, On: a}, Output{}},
		}},
		{"a lost write", false, []moments{
			{1, 2, Input{Kind: Upsert, On: a, Text: "x"}, Output{}},
			{3, 4, Input{Kind: Read, On: a}, Output{}},
		}},
		{"a phantom row", false, []moments{
			{1, 2, Input{Kind: Read, On: b}, Output{Read: Values{"", "x"}}},
			{3, 4, Input{Kind: Upsert, On: b, Text: "x"}, Output{}},
		}},
		{"a row that comes back", false, []moments{
			{1, 2, Input{Kind: Upsert, On: a, Text: "x"}, Output{}},
			{3, 4, Input{Kind: Delete, On: a}, Output{Changed: a}},
			{5, 6, Input{Kind: Read, On: a}, Output{Read: Values{"x", ""}}},
		}},
		{"a stale read", false, []moments{
			{1, 2, Input{Kind: Upsert, On: a, Text: "x"}, Output{}},
			{3, 9, Input{Kind: Upsert, On: a, Text: "y"}, Output{}},
			{4, 5, Input{Kind: Read, On: a}, Output{Read: Values{"y", ""}}},
			{6, 7, Input{Kind: Read, On: a}, Output{Read: Values{"x", ""}}},
		}},
		{"a lost update", false, []moments{
			{1, 2, Input{Kind: Upsert, On: a, Text: "x"}, Output{}},
			{3, 5, Input{Kind: Append, On: a, Text: "y"}, Output{Changed: a}},
			{4, 6, Input{Kind: Append, On: a, Text: "z"}, Output{Changed: a}},
			{7, 8, Input{Kind: Read, On: a}, Output{Read: Values{"xz", ""}}},
		}},
		{"half a transaction", false, []moments{
			{1, 9, Input{Kind: Upsert, On: both, Text: "x"}, Output{}},
			{2, 3, Input{Kind: Read, On: both}, Output{Read: Values{"x", ""}}},
		}},
		{"a row that comes while another one changes", true, []moments{
			{1, 2, Input{Kind: Upsert, On: b, Text: "x"}, Output{}},
			{3, 9, Input{Kind: Append, On: both, Text: "y"}, Output{Changed: b}},
			{4, 5, Input{Kind: Upsert, On: a, Text: "z"}, Output{}},
			{6, 7, Input{Kind: Read, On: both}, Output{Read: Values{"z", "x"}}},
			{10, 11, Input{Kind: Read, On: both}, Output{Read: Values{"z", "xy"}}},
		}},
		{"half a change", false, []moments{
			{1, 2, Input{Kind: Upsert, On: both, Text: "x"}, Output{}},
			{3, 9, Input{Kind: Append, On: both, Text: "y"}, Output{Changed: both}},
			{4, 5, Input{Kind: Read, On: both}, Output{Read: Values{"xy", "x"}}},
		}},
		{"an unknown write that happened late", true, []moments{
			{1, 0, Input{Kind: Upsert, On: a, Text: "x"}, Output{Unknown: true}},
			{3, 4, Input{Kind: Read, On: a}, Output{}},
			{5, 6, Input{Kind: Read, On: a}, Output{Read: Values{"x", ""}}},
		}},
		{"an unknown write that never happened", true, []moments{
			{1, 0, Input{Kind: Delete, On: a}, Output{Unknown: true}},
			{3, 4, Input{Kind: Upsert, On: a, Text: "x"}, Output{}},
			{5, 6, Input{Kind: Read, On: a}, Output{Read: Values{"x", ""}}},
		}},
		{"an unknown write that happened twice", false, []moments{
			{1, 2, Input{Kind: Upsert, On: a, Text: "x"}, Output{}},
			{3, 0, Input{Kind: Append, On: a, Text: "y"}, Output{Unknown: true}},
			{5, 6, Input{Kind: Read, On: a}, Output{Read: Values{"xyy", ""}}},
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			r := NewRecorder()
			for _, e := range tc.events {
				r.Add(0, e.in, e.out, e.from, e.to)
			}
			err := r.Check(t.TempDir(), time.Minute)
			if (err == nil) != tc.correct {
				t.Fatalf("the check says: %v", err)
			}
			if err != nil && !strings.Contains(err.Error(), "not linearizable") {
				t.Fatalf("the check says: %v", err)
			}
		})
	}
}

// Reads that nobody answered are dropped, and other operations counted.
func TestCounts(t *testing.T) {
	t.Parallel()
	r := NewRecorder()
	began := r.Now()
	r.Add(1, Input{Kind: Read, On: a}, Output{Unknown: true}, began, r.Now())
	r.Add(1, Input{Kind: Delete, On: a}, Output{Unknown: true}, began, r.Now())
	r.Add(1, Input{Kind: Delete, On: a}, Output{}, began, r.Now())
	if all, unknown := r.Size(0); all != 2 || unknown != 1 {
		t.Errorf("%d operations, %d unknown", all, unknown)
	}
	if counts := r.Counts(); counts[Delete] != 1 || counts["unknown"] != 1 || len(counts) != 2 {
		t.Errorf("counts %v", counts)
	}
}
