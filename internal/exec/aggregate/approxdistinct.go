package aggregate

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

func init() {
	register(Func{
		Name:              "approx_count_distinct",
		Params:            []Param{orderedParam},
		Result:            always(catalog.BigInt),
		ZeroIfEmpty:       true,
		IgnoresDuplicates: true,
		State:             opaqueState,
		Slide:             &Sliding{New: slideSketch, Distinct: true},
		New: func(in Input) (Accumulator, error) {
			return &hyperLogLog{sliceState: sliceState[uint64]{acct: in.Account}, in: in}, nil
		},
	})
}

const (
	indexBits    = 14 // the standard error is 1.04/sqrt(registers), or 0.8%
	registers    = 1 << indexBits
	denseWords   = registers / 8
	sparseHashes = 512
	listedHashes = 2 * sparseHashes // bounds a list with its duplicates; below denseWords
)

// hyperLogLog estimates the number of distinct values. A group's sketch is a list of up to sparseHashes
// distinct hashes, or one byte per register. A list keeps its duplicates until it is full, because
// a search in the list of each row's group would miss the cache. The result does not depend on the
// order of the rows.
type hyperLogLog struct {
	sliceState[uint64]
	in    Input
	key   []byte
	slots []uint16 // scratch of deduplicate
}

func (s *hyperLogLog) CanReturn(dt arrow.DataType) bool { return dt.ID() == arrow.INT64 }

func (s *hyperLogLog) Update(b *columnar.Batch, ids []int32) error {
	defer s.charge()
	cols := b.Cols[s.in.Columns[0]:][:1]
	if s.in.Merge {
		return forEachState(cols[0], b, ids, s.merge)
	}
	switch v := cols[0]; coltype.LayoutOf(v.Type) {
	case coltype.Int32:
		values := columnar.Values[int32](v)
		forEachValue(v, b, ids, func(row int, id int32) { s.add(id, hashInteger(int64(values[row]))) })
	case coltype.Int64:
		values := columnar.Values[int64](v)
		forEachValue(v, b, ids, func(row int, id int32) { s.add(id, hashInteger(values[row])) })
	case coltype.Float64:
		values := columnar.Values[float64](v)
		forEachValue(v, b, ids, func(row int, id int32) { s.add(id, hashInteger(coltype.FloatKey(values[row]))) })
	default:
		forEachValue(v, b, ids, func(row int, id int32) {
			s.key = catalog.AppendKey(s.key[:0], cols, row)
			s.add(id, xxhash.Sum64(s.key))
		})
	}
	return nil
}

// hashInteger returns the XXH64 of the 9 bytes that catalog.AppendKey writes for x, without storing them.
func hashInteger(x int64) uint64 {
	const p1, p2, p3, p4, p5 = 0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9, 0x85EBCA77C2B2AE63, 0x27D4EB2F165667C5
	const notNull = 1 // the first byte
	key := bits.ReverseBytes64(uint64(x) ^ 1<<63)
	h := (p5 + 9) ^ bits.RotateLeft64((key<<8|notNull)*p2, 31)*p1
	h = bits.RotateLeft64(h, 27)*p1 + p4
	h = bits.RotateLeft64(h^(key>>56)*p5, 11) * p1
	h = (h ^ h>>33) * p2
	h = (h ^ h>>29) * p3
	return h ^ h>>32
}

func (s *hyperLogLog) add(id int32, hash uint64) {
	sketch := s.vals[id]
	if len(sketch) == cap(sketch) && len(sketch) != denseWords {
		sketch = s.makeRoom(id)
	}
	if len(sketch) < denseWords {
		s.vals[id] = append(sketch, hash)
		return
	}
	register := &columnar.Bytes(sketch)[hash%registers]
	*register = max(*register, levelOf(hash))
}

// makeRoom takes a group whose list is full. It returns the registers, or a list that is at most half full.
func (s *hyperLogLog) makeRoom(id int32) []uint64 {
	if list := s.deduplicate(id); len(list) < denseWords && (list == nil || 2*len(list) > cap(list)) {
		s.set(id, append(make([]uint64, 0, min(max(4*cap(list), 4), listedHashes)), list...))
	}
	return s.vals[id]
}

// deduplicate removes the duplicates from the list of a group, and converts it to registers if too many hashes remain.
// It returns the sketch.
func (s *hyperLogLog) deduplicate(id int32) []uint64 {
	list := s.vals[id]
	if len(list) < 2 || len(list) == denseWords {
		return list
	}
	slotBits := bits.Len(uint(len(list)-1)) + 3
	s.slots = vec.Resize(s.slots, 1<<slotBits) // Each has 1 + a position in the list, or 0.
	slots, n := s.slots, uint16(0)
	clear(slots)
	for _, hash := range list {
		at := int(hash >> ((64 - slotBits) & 63))
		for slots[at] != 0 && list[slots[at]-1] != hash {
			at = (at + 1) & (len(slots) - 1)
		}
		if slots[at] == 0 {
			list[n] = hash
			n++
			slots[at] = n
		}
	}
	s.vals[id] = list[:n]
	if n > sparseHashes {
		s.dense(id)
	}
	return s.vals[id]
}

// levelOf returns the value to which a hash raises its register.
func levelOf(hash uint64) byte { return byte(bits.LeadingZeros64(hash|(registers-1)) + 1) }

// dense returns the registers of a group. It converts a sparse sketch.
func (s *hyperLogLog) dense(id int32) []byte {
	if hashes := s.vals[id]; len(hashes) < denseWords {
		s.set(id, make([]uint64, denseWords))
		for _, hash := range hashes {
			s.add(id, hash)
		}
	}
	return columnar.Bytes(s.vals[id])
}

func (s *hyperLogLog) merge(state []byte, id int32) bool {
	if len(state) == registers {
		raiseRegisters(s.dense(id), state)
		return true
	}
	for ; len(state) >= 8; state = state[8:] {
		s.add(id, binary.LittleEndian.Uint64(state))
	}
	return len(state) == 0
}

// raiseRegisters raises each register to that of another sketch, eight at a time. Levels are below 128, so the subtraction
// of one byte borrows nothing from the next.
func raiseRegisters(own, other []byte) {
	const highBits = 0x8080808080808080
	for at := 0; at < registers; at += 8 {
		a, b := binary.LittleEndian.Uint64(own[at:]), binary.LittleEndian.Uint64(other[at:])
		keepsOwn := ((a | highBits) - b) & highBits >> 7 * 0xFF
		binary.LittleEndian.PutUint64(own[at:], a&keepsOwn|b&^keepsOwn)
	}
}

func (s *hyperLogLog) EmitResult(lo, hi int, out *columnar.Vector) error {
	defer s.charge()
	counts := columnar.Values[int64](vec.FixedOutput(out, hi-lo))
	for i := range counts {
		sketch := s.deduplicate(int32(lo + i))
		counts[i] = int64(len(sketch))
		if len(sketch) == denseWords {
			var histogram [64]int
			for _, register := range columnar.Bytes(sketch) {
				histogram[register%64]++
			}
			counts[i] = estimateDistinct(&histogram)
		}
	}
	return nil
}

// estimateDistinct is Ertl's estimator. Its series for the empty registers removes the
// bias of small counts. With 64-bit hashes, large counts need no correction.
func estimateDistinct(histogram *[64]int) int64 {
	sum := 0.0
	for k := len(histogram) - 1; k > 0; k-- {
		sum = (sum + float64(histogram[k])) / 2
	}
	empty := float64(histogram[0]) / registers
	series := empty
	for k := range 32 {
		empty *= empty
		series += empty * float64(int64(1)<<k)
	}
	return int64(math.Round(registers * registers / (2 * math.Ln2) / (sum + registers*series)))
}

// sketchSlider keeps the registers of a frame's distinct values. It counts the values at each level
// of each register, so that a register can fall again.
type sketchSlider struct {
	acct      *mem.Account
	cells     []int32 // by rank: its level times registers, plus its register
	counts    []int32 // by cell
	sketch    [registers]byte
	histogram [64]int // of sketch
	n         int
}

func slideSketch(all Groups) (Slider, error) {
	s := &sketchSlider{acct: all.Account, histogram: [64]int{registers}}
	if err := mem.Extend(s.acct, &s.cells, len(all.Order)); err != nil {
		return nil, err
	}
	var values columnar.Vector
	var key []byte
	highest := int32(0)
	for at := 0; at < len(all.Order); at += values.Len {
		if err := mem.Interrupted(s.acct); err != nil {
			return nil, err
		}
		all.Args[0].Gather(rowstore.BatchRows(all.Args, all.Order[at:]), &values)
		for i := range values.Len {
			key = catalog.AppendKey(key[:0], []*columnar.Vector{&values}, i)
			hash := xxhash.Sum64(key)
			s.cells[at+i] = int32(levelOf(hash))*registers + int32(hash%registers)
			highest = max(highest, s.cells[at+i])
		}
	}
	return s, mem.Extend(s.acct, &s.counts, int(highest)+1)
}

func (s *sketchSlider) Free() {
	s.cells, s.counts = mem.Free(s.acct, s.cells), mem.Free(s.acct, s.counts)
}

func (s *sketchSlider) Add(rank int, count int32) bool {
	cell := s.cells[rank]
	s.counts[cell] += count
	s.n += int(count)
	register := cell % registers
	before := int32(s.sketch[register])
	level := max(before, cell/registers)
	for level > 0 && s.counts[level*registers+register] == 0 {
		level--
	}
	s.sketch[register] = byte(level)
	s.histogram[before]--
	s.histogram[level]++
	return level != before || s.n <= sparseHashes+1
}

func (s *sketchSlider) AppendResult(out *columnar.Vector) error {
	if s.n <= sparseHashes {
		appendFixed(out, int64(s.n))
	} else {
		appendFixed(out, estimateDistinct(&s.histogram))
	}
	return nil
}
