package rowstore

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vectest"
)

// A store that packs has the rows of one that does not, however far the numbers that
// come later lie from the first ones, and also after it was filled again.
func TestPackingStoresKeepRows(t *testing.T) {
	schema := vectest.Schema(catalog.BigInt, catalog.Integer, catalog.Date, catalog.Double, catalog.Text)
	const seed = 11
	random, g := rand.New(rand.NewPCG(seed, 1)), vectest.NewGenerator(seed)
	budget := mem.NewBudget("query", 0, nil)
	acct := mem.NewWorkingAccount(budget, "test")
	packs := vectest.Must(New(schema, acct))
	packs.Pack(true)
	packed := 0
	for round := range 60 {
		plain := vectest.Must(New(schema, acct))
		for span := range 1 + random.IntN(5) {
			n := 1 + random.IntN(300)
			cols := make([]*columnar.Vector, schema.NumFields())
			for i, f := range schema.Fields() {
				cols[i] = spreadIntegers(g, random, f.Type, n, 8*(1+span))
			}
			var sel []int32
			for i := range n {
				if random.IntN(3) > 0 {
					sel = append(sel, int32(i))
				}
			}
			if random.IntN(2) == 0 || len(sel) == 0 {
				sel = nil
			}
			for _, s := range []*Store{plain, packs} {
				if err := s.Append(cols, sel, n); err != nil {
					t.Fatal(err)
				}
			}
		}
		got, want := packs.PackedBatch(), plain.Batch()
		if got.Packed != nil {
			packed++
		}
		var u columnar.Unpacker
		rows := u.Rows(&got, 0, got.Len)
		if rows.Len != want.Len {
			t.Fatalf("round %d: %d rows, expected %d", round, rows.Len, want.Len)
		}
		for i, w := range want.Cols {
			for row := range want.Len {
				if rows.Cols[i].IsNull(row) != w.IsNull(row) || !w.IsNull(row) && !bytes.Equal(bytesOf(rows.Cols[i], row), bytesOf(w, row)) {
					t.Fatalf("round %d: row %d has another %s", round, row, w.Type)
				}
			}
		}
		plain.Free()
		switch {
		case round%7 == 6:
			packs.Free()
			packs = vectest.Must(New(schema, acct))
			packs.Pack(true)
		case round%2 == 0:
			next := packs.CloneEmpty()
			packs.Free()
			packs = next
		default:
			packs.Reset()
		}
	}
	if packed < 10 {
		t.Errorf("only %d stores had packed columns", packed)
	}
	acct.Close()
	vectest.MustBeEmpty(t, budget)
}

// spreadIntegers is a vector of any type; integers lie within so many bits of each other.
func spreadIntegers(g *vectest.Generator, random *rand.Rand, dt arrow.DataType, n, bits int) *columnar.Vector {
	v := g.Vector(dt, n)
	if !columnar.Packable(dt) || random.IntN(60) == 0 {
		return v
	}
	if columnar.Width(dt) == 4 {
		for i, x := range columnar.Values[int32](v) {
			columnar.Values[int32](v)[i] = int32(uint32(x) >> max(0, 32-bits))
		}
		return v
	}
	for i, x := range columnar.Values[int64](v) {
		columnar.Values[int64](v)[i] = int64(uint64(x) >> max(0, 64-bits))
	}
	return v
}

func bytesOf(v *columnar.Vector, row int) []byte {
	w := columnar.Width(v.Type)
	if w == 0 {
		return v.BytesAt(row)
	}
	if v.Const {
		row = 0
	}
	return v.Data[row*w : (row+1)*w]
}
