package shorttext

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

// randomTexts has many common prefixes and zero bytes. Its buffer has no spare capacity.
func randomTexts(random *rand.Rand, n, longest int) *columnar.Vector {
	v := &columnar.Vector{Type: catalog.Text, Len: n, Offsets: []int32{0}}
	for range n {
		s := make([]byte, random.IntN(longest+1))
		if len(s) > 0 {
			s[random.IntN(len(s))] = []byte{0, 1, 0x7f, 0x80, 0xff}[random.IntN(5)]
		}
		v.Data = append(v.Data, s...)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	v.Data = slices.Clip(v.Data)
	return v
}

func randomRows(random *rand.Rand, n, below int) []int32 {
	rows := make([]int32, n)
	for i := range rows {
		rows[i] = int32(random.IntN(below))
	}
	return rows
}

func TestTextsCompareAsTheirBytes(t *testing.T) {
	v := randomTexts(rand.New(rand.NewPCG(1, 1)), 600, MaxLen)
	for i := range v.Len {
		for j := range v.Len {
			a, b := v.BytesAt(i), v.BytesAt(j)
			if order := bytes.Compare(a, b); (Of(a) == Of(b)) != (order == 0) || (Of(a).Less(Of(b)) == 1) != (order < 0) {
				t.Fatalf("%v and %v", a, b)
			}
		}
	}
}

func TestPackAndUnpackInAllEncodings(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	for range 5000 {
		v, rows := randomTexts(random, 8, random.IntN(24)), randomRows(random, random.IntN(12), 8)
		if random.IntN(4) == 0 {
			v = &columnar.Vector{Type: v.Type, Len: 8, Dict: v, Codes: randomRows(random, 8, 8)}
		}
		if v.Const = random.IntN(6) == 0; random.IntN(4) == 0 {
			v.Valid = []byte{byte(random.Uint32())}
		}
		texts := make([]Text, len(rows))
		allShort := Pack(texts, v, rows)
		var short, wantEnds []int32
		var wantData []byte
		for i, row := range rows {
			var want []byte
			if !v.IsNull(int(row)) {
				want = v.BytesAt(int(row))
			}
			if texts[i] != Of(want) || texts[i].IsLong() != (len(want) > MaxLen) {
				t.Fatalf("%v is packed as %x", want, texts[i])
			}
			if len(want) <= MaxLen {
				short, wantData = append(short, int32(i)), append(wantData, want...)
				wantEnds = append(wantEnds, int32(len(wantData)))
			}
		}
		if want := len(short) == len(rows); allShort != want || AllShort(v, rows) != want {
			t.Fatalf("rows %v of %+v: all short should be %t", rows, v, want)
		}
		data, ends := make([]byte, Size*len(short)), make([]int32, len(short))
		if n := Unpack(data, ends, texts, short); !bytes.Equal(data[:n], wantData) || !slices.Equal(ends, wantEnds) {
			t.Fatalf("unpacked %v, %v, want %v, %v", data[:n], ends, wantData, wantEnds)
		}
	}
}

func TestAppendStaysWithinItsBuffer(t *testing.T) {
	random, total := rand.New(rand.NewPCG(3, 3)), 0
	for range 5000 {
		v, rows := randomTexts(random, 20, 18), randomRows(random, 6, 20)
		memory, room := bytes.Repeat([]byte{'x'}, 160), 3+random.IntN(120)
		ends, want := make([]int64, len(rows)), []byte("xxx")
		got, copied := Append(memory[:3:room], ends, v, rows)
		for i, row := range rows[:copied] {
			if want = append(want, v.BytesAt(int(row))...); ends[i] != int64(len(want)) {
				t.Fatalf("end %d is %d, want %d", i, ends[i], len(want))
			}
		}
		if total += copied; !bytes.Equal(got, want) || len(bytes.Trim(memory[room:], "x")) > 0 {
			t.Fatalf("with room for %d bytes: %v, want %v", room, memory, want)
		}
	}
	if total == 0 {
		t.Fatal("nothing was copied")
	}
}
