package encoding

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/uuid"
	"pgregory.net/rapid"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/storage/internal/vectortest"
)

// shape generates a typical column.
type shape struct {
	name  string
	dt    arrow.DataType
	enc   encoding // of its blocks in a large chunk
	bytes float64  // the most that a row may take there
	value func(row int) any
}

// mixed is a random number that depends only on its arguments.
func mixed(n, salt int) uint64 {
	return rand.NewPCG(uint64(n)*0x9e3779b97f4a7c15, uint64(salt)).Uint64()
}

func uuidOf(high, low uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, high), low)
}

func nullUnless(valid bool, value any) any {
	if !valid {
		return nil
	}
	return value
}

// shapes must keep their values, which the fixture has.
var shapes = []shape{
	{"random", catalog.BigInt, encPacked, 2.6, func(i int) any { return int64(mixed(i, 0) >> 44) }},
	{"serial", catalog.Integer, encCascade, 0.01, func(i int) any { return int32(i) }},
	{"milliseconds", catalog.BigInt, encCascade, 1.1, func(i int) any { return 17e14 + 1000*(int64(i)*100+int64(mixed(i, 0)%90)) }},
	{"squares", catalog.BigInt, encCascade, 0.05, func(i int) any { return int64(i * i) }},
	{"runs", catalog.SmallInt, encCascade, 0.07, func(i int) any { return int16(mixed(i/50, 0)) }},
	{"counters", catalog.BigInt, encCascade, 0.8, func(i int) any { return int64(mixed(i/300, 0)>>20 + uint64(i)*99 + mixed(i, 1)%16) }},
	{"gaps", catalog.BigInt, encCascade, 0.05, func(i int) any { return nullUnless(i%2000 < 1300, int64(i)) }},
	{"gauge", catalog.Double, encDecimalCascade, 0.5, func(i int) any { return math.Round(500*math.Sin(float64(i)/200)) / 10 }},
	{"prices", catalog.Double, encDecimals, 2.1, func(i int) any { return float64(mixed(i, 0)%60000) / 100 }},
	{"ratios", catalog.Double, encCodeCascade, 1.1, func(i int) any { return float64(mixed(i, 0)%200) / 7919 }},
	{"few reals", catalog.Real, encCodeCascade, 0.6, func(i int) any { return float32(mixed(i, 0)%16) / 7 }},
	{"tenants", catalog.UUID, encCodeCascade, 1.3, func(i int) any { return uuidOf(mixed(int(mixed(i, 0)%500), 1), 7) }},
	{"random uuids", catalog.UUID, encPlain, 16.1, func(i int) any { return uuidOf(mixed(i, 0), mixed(i, 1)) }},
	{"timed uuids", catalog.UUID, encHalves, 10, func(i int) any { return uuidOf(uint64(i)<<16+mixed(i, 0)%4096, mixed(i, 1)) }},
	{"labels", catalog.Text, encCodes, 0.4, func(i int) any { return fmt.Sprint("label ", mixed(i, 0)%8) }},
	{"flags", catalog.Text, encCodes, 0.3, func(i int) any { return "AB\x00\xff"[mixed(i, 0)%4:][:1] }},
	{"sorted labels", catalog.Text, encCodeCascade, 0.3, func(i int) any { return fmt.Sprint("label ", i/40) }},
	{"uuids as text", catalog.Text, encHex, 16, func(i int) any {
		return nullUnless(i%99 > 0, uuid.UUID(uuidOf(mixed(i, 0), mixed(i, 1))).String())
	}},
	{"log lines", catalog.Text, encSymbols, 11, func(i int) any {
		forms := []string{"user %d opened report %d from the sidebar", "job %d was put back into the queue after %d ms", "größe %d ≠ %d"}
		return fmt.Sprintf(forms[mixed(i, 0)%3], mixed(i, 1)%99999, mixed(i, 2)%999)
	}},
	{"sessions", catalog.Text, encText, 6, func(i int) any { return fmt.Sprintf("session %x%x, step %d", mixed(i/9, 0), mixed(i/9, 1), i%9) }},
}

// prefixedShapes are those for which the Prefixed format has its own encoding. The fixture has their values too.
var prefixedShapes = []shape{
	{"links", catalog.Text, encPrefixes, 9, func(i int) any { return nullUnless(i%97 > 0, link(i/50, i-int(mixed(i, 0)%3)*(i%40))) }},
	{"distinct links", catalog.Text, encPrefixes, 10, func(i int) any { return link(i/50, i) }},
}

// entryShapes are those whose dictionaries are nested chunks in the Prefixed format. The fixture has their values too.
var entryShapes = []shape{
	{"repeated links", catalog.Text, encCodeCascade, 2.5, func(i int) any { return nullUnless(i%97 > 0, link(i/300, i/6)) }},
	{"phrases", catalog.Text, encCodeCascade, 2.5, func(i int) any { return phrase(i / 6) }},
}

// phrase returns some words, or none. Few phrases begin alike.
func phrase(n int) (text string) {
	syllables := strings.Fields("ka ro mi tel sun vor pa lä ne dri os gu ber fa zi hol")
	for i := range int(mixed(n, 0) % 30) {
		text += syllables[mixed(n, i+1)%16] + " "[:i%3/2]
	}
	return text
}

func link(site, page int) string {
	return fmt.Sprintf("https://%x.example/%x/größe/item?id=%d", mixed(site, 0), mixed(site, int(mixed(page, 1)%3)), mixed(page, 2)%1e7)
}

var allShapes = slices.Concat(shapes, prefixedShapes, entryShapes)

func (s shape) vector(t testing.TB, rows int) *columnar.Vector {
	b, err := columnar.NewBuilder(catalog.PhysicalType(s.dt))
	for row := 0; row < rows && err == nil; row++ {
		switch value := s.value(row).(type) {
		case nil:
			b.AppendNull()
		case string:
			err = b.AppendBytes([]byte(value))
		case []byte:
			err = b.AppendBytes(value)
		default:
			one := &columnar.Vector{Type: b.Type(), Len: 1}
			if one.Data, err = binary.Append(nil, binary.LittleEndian, value); err == nil {
				err = b.AppendRow(one, 0)
			}
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.Finish()
}

// plannedChunk is the blocks of a vector, without a directory.
type plannedChunk struct {
	rows, bytes int // of a block, and of all
	blocks      [][]byte
	sharedBytes []byte
	shared      *shared
}

func encodePlanned(t rapid.TB, e *Encoder, v *columnar.Vector) plannedChunk {
	p, err := e.plan(v)
	if err != nil {
		t.Fatal(err)
	}
	c := plannedChunk{rows: p.blockRows, bytes: len(p.shared), sharedBytes: p.shared}
	if len(p.shared) > 0 {
		c.shared, err = readShared(v.Type, p.shared)
	}
	var block []byte
	for from := 0; from < v.Len && err == nil; from += c.rows {
		block, err = p.appendBlock(block[:0], from, min(from+c.rows, v.Len))
		c.blocks, c.bytes = append(c.blocks, slices.Clip(slices.Clone(block))), c.bytes+len(block)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// check reads each block in all ways.
func (c plannedChunk) check(t rapid.TB, rng *rand.Rand, v *columnar.Vector) {
	for i, block := range c.blocks {
		want := v.Slice(i*c.rows, min((i+1)*c.rows, v.Len))
		compare := func(how string, want, got *columnar.Vector, err error) {
			if err == nil && got != nil {
				err = sameBits(want, got)
			}
			if err != nil {
				t.Fatalf("%s, block %d of encoding %d, %s: %v", v.Type, i, block[0], how, err)
			}
		}
		got := &columnar.Vector{Type: v.Type, Len: want.Len}
		compare("whole", want, got, decodeBlock(got, block, c.shared))
		for _, most := range []int{1, 1, 20, want.Len} {
			from := rng.IntN(want.Len + 1)
			to := min(from+1+rng.IntN(most), want.Len)
			got, err := decodeBlockRange(v.Type, want.Len, block, c.shared, from, to)
			compare(fmt.Sprint("rows ", from, to), want.Slice(from, to), got, err)
		}
		if isText(v.Type) {
			sel := slices.Compact([]int32{int32(rng.IntN(want.Len)), int32(want.Len - 1)})
			got := &columnar.Vector{Type: v.Type, Len: want.Len, Data: []byte("x"), Offsets: []int32{1}}
			valid, err := appendTextBlock(got, want.Len, block, c.shared, sel)
			got.Valid = valid
			compare("selected", columnar.Gather(want, sel, nil), columnar.Gather(got, sel, nil), err)
		}
	}
}

// sameBits also tells apart the zeros and NaNs that have equal keys.
func sameBits(want, got *columnar.Vector) error {
	for row, w := 0, columnar.Width(want.Type); row < want.Len && !got.Const; row++ {
		if !want.IsNull(row) && string(want.Data[row*w:][:w]) != string(got.Data[row*w:][:w]) {
			return fmt.Errorf("row %d has other bits", row)
		}
	}
	return vectortest.SameValues(want, got)
}

func TestSamplesChooseEncodings(t *testing.T) {
	ForgetReads()
	var e Encoder
	for i, s := range allShapes {
		if i == len(shapes) {
			e.Format = Prefixed
		}
		v := s.vector(t, MaxRows/2)
		c := encodePlanned(t, &e, v)
		c.check(t, rand.New(rand.NewPCG(1, 1)), v)
		if enc, size := encoding(c.blocks[0][0]), float64(c.bytes)/float64(v.Len); enc != s.enc || size > s.bytes {
			t.Errorf("%s: encoding %d with %.2f bytes a row, want %d with at most %.2f", s.name, enc, size, s.enc, s.bytes)
		}
	}
	if unread := Unread(); unread != nil {
		t.Errorf("no shape has %q", unread)
	}
}

func TestKeyViewReadsSequencesInPlace(t *testing.T) {
	const rows = 3 << maxBlockShift
	narrow, wide := make([]int32, rows), make([]int64, rows)
	for i := range rows {
		narrow[i], wide[i] = int32(5000-i), int64(i-7000)<<40
	}
	for _, v := range []*columnar.Vector{{Type: catalog.Integer, Len: rows, Data: columnar.Bytes(narrow)}, vectortest.Ints(wide...)} {
		for b, block := range encodePlanned(t, new(Encoder), v).blocks {
			var view KeyView
			if ok, err := view.ResetBlock(&Directory{dt: v.Type, rows: rows, shift: maxBlockShift}, b, block); !ok || err != nil {
				t.Fatalf("block %d of %s has no view: %v", b, v.Type, err)
			}
			for row := range 1 << maxBlockShift {
				if key, err := view.AppendKey(nil, row); err != nil || !slices.Equal(key, catalog.AppendKey(nil, []*columnar.Vector{v}, b<<maxBlockShift+row)) {
					t.Fatalf("row %d of block %d of %s has the key %x: %v", row, b, v.Type, key, err)
				}
			}
		}
	}
}

func TestBlocksUnlikeTheSampleUseZstd(t *testing.T) {
	for _, s := range shapes {
		if s.enc != encSymbols && s.enc != encHex {
			continue
		}
		usual := s.value
		s.value = func(row int) any {
			if row == 7 {
				return strings.Repeat("user 1 ", maxSymbolsBlockBytes/6)
			}
			return usual(row)
		}
		v := s.vector(t, MaxRows)
		c := encodePlanned(t, new(Encoder), v)
		if c.check(t, rand.New(rand.NewPCG(1, 1)), v); encoding(c.blocks[0][0]) != encText || encoding(c.blocks[1][0]) != s.enc {
			t.Errorf("%s: the encodings are %d and %d", s.name, c.blocks[0][0], c.blocks[1][0])
		}
	}
}

func TestUnblockedChunksHaveNoNewEncoding(t *testing.T) {
	defer threshold.Shrink()()
	ForgetReads()
	for _, s := range shapes {
		v := s.vector(t, 2000)
		list := &columnar.Vector{Type: arrow.ListOf(v.Type), Len: 1, Offsets: []int32{0, 2000}, Children: []*columnar.Vector{v}}
		chunk, err := Encode(nil, list)
		if err == nil {
			_, err = Decode(list.Type, 1, chunk)
		}
		if err != nil || len(Unread()) != len(readNames) {
			t.Errorf("%s has a new encoding, or fails: %v", s.name, err)
		}
	}
}

// spoiled returns the shape with NULLs and extreme values in about one row of every.
func (s shape) spoiled(seed, every int) shape {
	usual := s.value
	s.value = func(row int) any {
		value, pick := usual(row+seed), mixed(row, seed)
		if pick>>8%uint64(every) != 0 {
			return value
		}
		odd := []any{nil}
		switch value := value.(type) {
		case int32:
			odd = append(odd, int32(math.MinInt32), int32(math.MaxInt32))
		case int64:
			odd = append(odd, int64(math.MinInt64), int64(math.MaxInt64), value+1)
		case float64:
			odd = append(odd, math.Copysign(0, -1), math.Inf(1), math.Float64frombits(0xfff8000000000007), 5e-324)
		case string:
			odd = append(odd, "", "\xff\x00\xff", strings.ToUpper(value), strings.ReplaceAll(value, "-", "_"), strings.Repeat(value, 40))
		}
		return odd[int(uint8(pick))%len(odd)]
	}
	return s
}

func TestPlannedBlocksRoundTrip(t *testing.T) {
	var e Encoder
	rapid.Check(t, func(rt *rapid.T) {
		if rapid.Bool().Draw(rt, "forced") {
			defer threshold.Shrink()()
		}
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1))
		pick := func(from ...int) int { return from[rng.IntN(len(from))] }
		e.Format = []Format{Blocked, Prefixed}[rng.IntN(2)]
		rows, types := pick(1, 2, 3, 9, 64, 513, 1025, 4096, 4097, 9000), vectortest.EveryType()
		for _, v := range []*columnar.Vector{
			allShapes[rng.IntN(len(allShapes))].spoiled(rng.IntN(1e6), pick(2, 50, 3000)).vector(t, rows+3).Slice(3, rows+3),
			vectortest.Random(t, rng, types[rng.IntN(len(types))], rows, pick(1, 10, 500, 1<<30), pick(0, 2, 300)),
		} {
			if v.NullCount() < v.Len {
				encodePlanned(rt, &e, v).check(rt, rng, v)
			}
		}
	})
}

func TestCascadesWrapAround(t *testing.T) {
	defer threshold.Shrink()()
	edge := rapid.OneOf(rapid.Int64(), rapid.SampledFrom([]int64{math.MinInt64, math.MaxInt64, 1 << 62, -1, 0, 1, 1000}))
	rapid.Check(t, func(rt *rapid.T) {
		values, base, factor := rapid.SliceOfN(edge, 1, 200).Draw(rt, "values"), edge.Draw(rt, "base"), edge.Draw(rt, "factor")
		for i := range values {
			values[i] = base + values[i]*factor
		}
		r := blockReader{src: new(stack).appendCascade(nil, values, 0)}
		from := rapid.IntRange(0, len(values)).Draw(rt, "from")
		if got := r.integers(len(values), from, len(values)); r.err != nil || len(r.src) > 0 || !slices.Equal(got, values[from:]) {
			rt.Fatalf("got %v with %d bytes left: %v", got, len(r.src), r.err)
		}
	})
}

func TestZstdKeepsToTheStatedSize(t *testing.T) {
	data := []byte(strings.Repeat("a value that is larger than the window. ", zstdWindow/8))
	frame := appendZstd(nil, data)
	if got, err := appendFromZstd(nil, frame, len(data)); err != nil || string(got) != string(data) {
		t.Fatalf("%d of %d bytes: %v", len(got), len(data), err)
	}
	for _, size := range []int{0, 100, len(data) - 1, len(data) + 1, math.MaxInt32} {
		if got, err := appendFromZstd(nil, frame, size); err == nil || cap(got) > 2*min(size, len(data))+100 {
			t.Errorf("a stated size of %d took %d bytes: %v", size, cap(got), err)
		}
	}
}

func FuzzDecodePlannedBlock(f *testing.F) {
	restore := threshold.Shrink()
	for i, s := range allShapes {
		for _, rows := range []int{20, 21, 22, 90, columnar.BatchRows + 40} {
			c := encodePlanned(f, &Encoder{Format: Prefixed}, s.spoiled(rows, 30).vector(f, rows))
			f.Add(uint8(i), uint16(rows%c.rows), uint16(7), c.sharedBytes, c.blocks[len(c.blocks)-1])
		}
	}
	restore()
	f.Fuzz(func(t *testing.T, which uint8, rows, from uint16, sharedBytes, block []byte) {
		dt := catalog.PhysicalType(allShapes[int(which)%len(allShapes)].dt)
		sh, _ := readShared(dt, sharedBytes)
		v := &columnar.Vector{Type: dt, Len: int(rows) % (columnar.BatchRows + 1)}
		part, _ := decodeBlockRange(dt, v.Len, block, sh, int(from), int(from)+3)
		if part != nil && vectortest.SameValues(part, part) != nil {
			t.Fatal("the decoded rows cannot be read")
		}
		if decodeBlock(v, block, sh) == nil && vectortest.SameValues(v, v) != nil {
			t.Fatal("the decoded block cannot be read")
		}
		coded := &columnar.Vector{Type: dt, Len: v.Len}
		if repeated, err := viewRepeated(coded, nil, block, sh); repeated && err == nil && vectortest.SameValues(coded, coded) != nil {
			t.Fatal("the dictionary of the block cannot be read")
		}
	})
}

// BenchmarkCodecs measures the writing and reading of a whole chunk, and the reading of one row.
func BenchmarkCodecs(b *testing.B) {
	for _, s := range shapes {
		var e Encoder
		v := s.vector(b, MaxRows)
		c := encodePlanned(b, &e, v)
		measure := func(name string, rows int, work func(b *testing.B) error) {
			b.Run(s.name+"/"+name, func(b *testing.B) {
				for b.Loop() {
					if err := work(b); err != nil {
						b.Fatal(err)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/row")
				b.ReportMetric(float64(c.bytes)/MaxRows, "B/row")
			})
		}
		var out columnar.Vector
		decode := func(block []byte) error {
			out = columnar.Vector{Type: v.Type, Len: c.rows, Data: out.Data[:0], Offsets: out.Offsets[:0], Codes: out.Codes[:0]}
			return decodeBlock(&out, block, c.shared)
		}
		measure("encode", v.Len, func(b *testing.B) error { encodePlanned(b, &e, v); return nil })
		measure("decode", v.Len, func(*testing.B) (err error) {
			for i := 0; i < len(c.blocks) && err == nil; i++ {
				err = decode(c.blocks[i])
			}
			return err
		})
		measure("row", 1, func(*testing.B) error {
			if row, err := decodeBlockRange(v.Type, c.rows, c.blocks[0], c.shared, c.rows*4/7, c.rows*4/7+1); row != nil || err != nil {
				return err
			}
			return decode(c.blocks[0])
		})
	}
}
