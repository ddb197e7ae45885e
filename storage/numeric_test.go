package storage

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
	"skein/sqlstate"
	"skein/storage/internal/encoding"
	"skein/storage/internal/vectortest"
)

// numbers returns a vector of a numeric or decimal type. An empty text is NULL.
func numbers(t *testing.T, dt arrow.DataType, texts ...string) *columnar.Vector {
	t.Helper()
	b, _ := columnar.NewBuilder(fixednumeric.NumericType(dt))
	for _, text := range texts {
		if v, err := numeric.Parse([]byte(text)); text == "" {
			b.AppendNull()
		} else if err != nil || b.AppendBytes(v.Append(nil)) != nil {
			t.Fatal(text, err)
		}
	}
	if coltype.IsNumeric(dt) {
		return b.Finish()
	}
	v, exact := fixednumeric.ToDecimals(b.Finish(), catalog.PhysicalType(dt))
	if !exact {
		t.Fatalf("%s cannot hold %v", dt, texts)
	}
	return v
}

func textsOf(v *columnar.Vector) (texts []string) {
	for row := range v.Len {
		texts = append(texts, numericvec.At(v, row).String())
	}
	return texts
}

func TestNumericsOfOneScaleAreWords(t *testing.T) {
	t.Parallel()
	table, texts := vectortest.TableOf(nil, coltype.Numeric), make([]string, 10_000)
	for i := range texts {
		if i%7 != 0 {
			texts[i] = fmt.Sprintf("%d.50", i%100-50)
		}
	}
	tab := mustTablet(t, openQuiet(t, t.TempDir(), epochClock()), table)
	insert(t, tab, "a", 1, vectortest.BatchOf(numbers(t, coltype.Numeric, texts...)))
	mustOutcome(t, tab, Committed, Commit{Txn: "b", Timestamp: 2, InlineDelete: []uint64{5000}})
	if tab.Bytes() > 3*10_000 {
		t.Errorf("the rows take %d bytes", tab.Bytes())
	}
	s := mustSnapshot(t, tab, 2)
	defer s.Release()
	scanners, err := s.Scan(ScanOptions{Columns: []int{0}})
	if err != nil {
		t.Fatal(err)
	}
	scanners[0].ReuseMemory()
	for texts = slices.Delete(texts, 5000, 5001); len(texts) > 0; {
		b, err := scanners[0].Next(t.Context())
		if err != nil || b.Sel != nil {
			t.Fatal(b, err)
		}
		if scale, _, ok := numericvec.OneScale(numericvec.Words(b.Cols[0], b.Len)); !ok || scale != 2 {
			t.Errorf("the batch has the scale %d: %t", scale, ok)
		}
		if err := vectortest.SameValues(b.Cols[0], numbers(t, coltype.Numeric, texts[:b.Len]...)); err != nil {
			t.Fatal(err)
		}
		texts = texts[b.Len:]
	}
}

// In all but the first case, the key of an even row is a prefix of the next row's.
func TestNumericKeys(t *testing.T) {
	t.Parallel()
	for _, fraction := range []string{"5", strings.Repeat("0", 22) + "1", strings.Repeat("0", 50) + "1"} {
		const rows = 9000
		var texts []string
		for i := range rows / 2 {
			texts = append(texts, fmt.Sprint(i, ".0"), fmt.Sprint(i, ".", fraction))
		}
		table := vectortest.TableOf([]int{0, 1}, coltype.Numeric, catalog.BigInt)
		tab, rng := mustTablet(t, openQuiet(t, t.TempDir(), Options{}), table), rand.New(rand.NewPCG(1, 2))
		insert(t, tab, "load", 1, vectortest.BatchOf(numbers(t, coltype.Numeric, texts...), vectortest.Ints(make([]int64, rows)...)))
		for _, row := range append(rng.Perm(rows)[:4], 0, 4095, 4096, rows-1) {
			equal := numbers(t, coltype.Numeric, texts[row]+"00")
			for op, want := range map[Op][]string{OpEqual: texts[row : row+1], OpLessEqual: texts[:row+1], OpGreaterEqual: texts[row:]} {
				got := readAll(t, tab, 1, Predicate{Op: op, Values: []any{equal.BytesAt(0)}},
					Predicate{Column: 1, Op: OpEqual, Values: []any{int64(0)}})
				if got.Len != len(want) || !slices.Contains(textsOf(got.Cols[0]), texts[row]) {
					t.Errorf("operator %d with %s finds %d rows, not %d", op, texts[row], got.Len, len(want))
				}
			}
			again := encoded(t, table, vectortest.BatchOf(equal, vectortest.Ints(0)))
			mustOutcome(t, tab, Aborted, Commit{Txn: fmt.Sprint(row), Timestamp: 2, Inline: again.Parts()[0]})
		}
	}
}

// One replica learns the new types before the rows that have them, and one afterwards.
func TestDecimalsBecomeNumerics(t *testing.T) {
	t.Parallel()
	old := vectortest.TableOf([]int{0}, catalog.Decimal(38, 19), catalog.Decimal(38, 22), catalog.Decimal(10, 2))
	now := vectortest.TableOf([]int{0}, nil, nil, nil)
	for i, c := range old.Columns {
		now.Columns[i].Type = fixednumeric.NumericType(c.Type)
	}
	early := mustTablet(t, openQuiet(t, t.TempDir(), Options{CompactAfter: 2}), old)
	late := mustTablet(t, openQuiet(t, t.TempDir(), Options{CompactAfter: 2}), old)
	must, ts := (&twins{T: t}).must, uint64(0)
	write := func(want Outcome, table *catalog.Table, texts ...string) {
		t.Helper()
		var cols []*columnar.Vector
		for _, c := range table.Columns {
			cols = append(cols, numbers(t, c.Type, texts...))
		}
		part := encodedAs(t, encoding.Unblocked, table, vectortest.BatchOf(cols...)).Parts()[0]
		if version := part[4]; (version == 5) != (table == old) {
			t.Errorf("the segment has the version %d", version)
		}
		ts++
		for _, tab := range []*Tablet{early, late} {
			mustOutcome(t, tab, want, Commit{Txn: fmt.Sprint(ts), Timestamp: ts, Inline: part})
		}
	}
	write(Committed, old, "1.50", "2")
	readAll(t, early, ts) // The cache now has decimals.
	patch := patchOf(t, late, "patch", 1, []uint64{0, 1}, numbers(t, old.Columns[1].Type, "7.10", "8"))
	must(early.SetTable(now))
	for c, want := range []string{"1.5", "1.5", "1.50"} {
		got := readAll(t, early, ts, Predicate{Column: c, Op: OpEqual, Values: []any{numeric.FromInt64(1500, 3).Append(nil)}})
		if !slices.Contains(textsOf(got.Cols[c]), want) {
			t.Errorf("column %d has %v", c, textsOf(got.Cols[c]))
		}
	}
	const long = "2.0000000000000000000000001"
	write(Committed, now, long, "3.00", "NaN")
	write(Aborted, now, "1.500", "9")
	write(Aborted, now, long+"0", "9")
	write(Aborted, old, "3", "9")
	ts++
	for _, tab := range []*Tablet{early, late} {
		must(tab.Vacuum(t.Context()))
		commitStaged(t, tab, "patch", ts, 1, patch)
	}
	pinned := PinRows(late)
	defer pinned.Release()
	if _, _, err := pinned.Checksum(t.Context(), old, unpaced); sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
		t.Errorf("reading NaN as a decimal: %v", err)
	}
	must(late.SetTable(now))
	if checksumOf(t, early, now) != checksumOf(t, late, now) {
		t.Error("the replicas differ")
	}
	expectColumns(t, late, ts, []*columnar.Vector{
		numbers(t, coltype.Numeric, long, "3.00", "NaN", "1.5", "2"),
		numbers(t, coltype.Numeric, long, "3.00", "NaN", "7.1", "8"),
		numbers(t, coltype.Numeric, long, "3.00", "NaN", "1.50", "2.00"),
	})
}
