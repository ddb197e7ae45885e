package aggregate

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"unsafe"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// topHeaps keeps the first rows of each group in a heap, whose root is the last of them. A row's sort key is
// a word and a tail of bytes. The heaps share arrays without pointers, which can overflow to mapped files.
type topHeaps struct {
	acct     *mem.Account
	limit    int  // of a group's rows
	inline   bool // there are no tails, and each value fits its entry
	tails    bool
	reversed bool // the greater tail comes first

	groups   []topGroup
	entries  []topEntry
	records  []byte // each has the lengths of a tail and a value, and then both
	spare    []byte // for the next compaction of records
	garbage  int    // bytes of records that no entry refers to
	arrivals uint64
}

// topGroup is a range of entries. They become a heap when there are limit of them.
type topGroup struct {
	bound     uint64 // the complement of the root's word, or 0 before there is a heap
	at        int
	len, room int32
}

// admits is false for most rows that cannot be among the first ones.
func (g *topGroup) admits(word uint64) bool { return word <= ^g.bound }

type topEntry struct {
	word    uint64
	arrival uint64
	value   uint64 // the value itself if inline, otherwise the offset of a record
}

const recordHeader = 8

// Reserve fails when the rows have overdrawn the budget, so that the operator spills.
func (h *topHeaps) Reserve(n int) error {
	if held := len(columnar.Bytes(h.entries)) + len(h.records); n > 1 && held > vec.BatchBytes {
		if err := checkOverdraft(h.acct); err != nil {
			return err
		}
	}
	return mem.Extend(h.acct, &h.groups, n)
}

func (h *topHeaps) Free() {
	h.groups, h.entries = mem.Free(h.acct, h.groups), mem.Free(h.acct, h.entries)
	h.records, h.spare, h.garbage = mem.Free(h.acct, h.records), mem.Free(h.acct, h.spare), 0
}

func (h *topHeaps) clear() {
	h.groups, h.entries, h.records, h.garbage = h.groups[:0], h.entries[:0], h.records[:0], 0
}

// overdraw is mem.Grow within an Update, during which the operator cannot spill. If the budget is
// full, it charges a smaller step nonetheless, up to the size of the node's budget.
func overdraw[T any](acct *mem.Account, s []T, n int) ([]T, error) {
	grown, err := mem.Grow(acct, s, n)
	if err == nil || !mem.IsOutOfMemory(err) || mem.CanOverflow(acct) {
		return grown, err
	}
	size, room := int(unsafe.Sizeof(s[0])), len(s)+n+len(s)/4
	if room*size > 2*mem.ValueLimit(mem.BudgetOf(acct)) {
		return s, err
	}
	mem.Charge(acct, int64((room-cap(s))*size))
	return append(make([]T, 0, room), s...), nil
}

func (h *topHeaps) entriesOf(g *topGroup) []topEntry { return h.entries[g.at:][:g.len] }

// record returns the tail and the value of an entry that is not inline.
func (h *topHeaps) record(e *topEntry) (tail, value []byte) {
	r := h.records[e.value:]
	lengths := binary.LittleEndian.Uint64(r)
	end := recordHeader + uint64(uint32(lengths))
	return r[recordHeader:end], r[end:][:lengths>>32]
}

func (h *topHeaps) recordBytes(e *topEntry) int {
	lengths := binary.LittleEndian.Uint64(h.records[e.value:])
	return recordHeader + int(uint32(lengths)) + int(lengths>>32)
}

func (h *topHeaps) compareTail(tail []byte, e *topEntry) int {
	other, _ := h.record(e)
	if h.reversed {
		tail, other = other, tail
	}
	return bytes.Compare(tail, other)
}

func (h *topHeaps) before(a, b *topEntry) bool {
	if a.word != b.word {
		return a.word < b.word
	}
	return h.winsTie(a, b)
}

func (h *topHeaps) winsTie(a, b *topEntry) bool {
	if h.tails {
		tail, _ := h.record(a)
		if order := h.compareTail(tail, b); order != 0 {
			return order < 0
		}
	}
	return a.arrival < b.arrival
}

// takes reports whether a row that the group admits is among its first ones so far.
func (h *topHeaps) takes(g *topGroup, word uint64, tail []byte) bool {
	return word < ^g.bound || int(g.len) < h.limit || h.tails && h.compareTail(tail, &h.entries[g.at]) < 0
}

// insertRecord is insert for a row that is not inline.
func (h *topHeaps) insertRecord(g *topGroup, word uint64, tail, value []byte) (err error) {
	if size := recordHeader + len(tail) + len(value); size > cap(h.records)-len(h.records) {
		if err := h.compact(); err != nil {
			return err
		}
		h.records, err = overdraw(h.acct, h.records, size)
		if err != nil {
			return err
		}
	}
	if int(g.len) == h.limit {
		h.garbage += h.recordBytes(&h.entries[g.at])
	}
	at := len(h.records)
	h.records = append(append(binary.LittleEndian.AppendUint64(h.records, uint64(len(value))<<32|uint64(len(tail))), tail...), value...)
	return h.insert(g, word, uint64(at))
}

// insert adds a row that the group takes. In a full group it replaces the last row.
func (h *topHeaps) insert(g *topGroup, word, value uint64) error {
	h.arrivals++
	entry := topEntry{word, h.arrivals, value}
	if int(g.len) == h.limit {
		h.siftDown(h.entriesOf(g), 0, entry)
	} else {
		if g.len == g.room {
			if err := h.move(g); err != nil {
				return err
			}
		}
		h.entries[g.at+int(g.len)] = entry
		g.len++
		if int(g.len) < h.limit {
			return nil
		}
		for heap, i := h.entriesOf(g), h.limit/2-1; i >= 0; i-- {
			h.siftDown(heap, i, heap[i])
		}
	}
	g.bound = ^h.entries[g.at].word
	return nil
}

// move gives a group a longer range. The ranges grow geometrically, so those that are left behind need no reuse.
func (h *topHeaps) move(g *topGroup) (err error) {
	at, room := len(h.entries), min(max(3*int(g.room), 5), h.limit)
	h.entries, err = overdraw(h.acct, h.entries, room)
	if err != nil {
		return err
	}
	h.entries = h.entries[:at+room]
	copy(h.entries[at:], h.entriesOf(g))
	g.at, g.room = at, int32(room)
	return nil
}

// siftDown puts an entry in the place of heap[i], or below it.
func (h *topHeaps) siftDown(heap []topEntry, i int, entry topEntry) {
	for child := 2*i + 1; child < len(heap); i, child = child, 2*child+1 {
		if child+1 < len(heap) && h.before(&heap[child], &heap[child+1]) {
			child++
		}
		if h.before(&heap[child], &entry) {
			break
		}
		heap[i] = heap[child]
	}
	heap[i] = entry
}

// compact drops the records of replaced rows, if they are enough to pay for it.
func (h *topHeaps) compact() error {
	live := len(h.records) - h.garbage
	if h.garbage <= max(live, len(h.groups), threshold.TopGarbageBytes.Int()) {
		return nil
	}
	kept, err := overdraw(h.acct, h.spare, live)
	if err != nil {
		return err
	}
	for g := range h.groups {
		entries := h.entriesOf(&h.groups[g])
		for i := range entries {
			e, at := &entries[i], len(kept)
			kept = append(kept, h.records[e.value:][:h.recordBytes(e)]...)
			e.value = uint64(at)
		}
	}
	h.records, h.spare, h.garbage = kept, h.records[:0], 0
	if cap(h.spare) > vec.BatchBytes {
		h.spare = mem.Free(h.acct, h.spare)
	}
	return mem.Interrupted(h.acct)
}

// lastToFirst sorts the entries of a group backwards, in which order they are still a heap.
func (h *topHeaps) lastToFirst(g *topGroup) (entries []topEntry, err error) {
	entries, steps := h.entriesOf(g), 0
	slices.SortFunc(entries, func(a, b topEntry) int {
		if steps++; steps%(1<<20) == 0 {
			err = cmp.Or(err, mem.Interrupted(h.acct))
		}
		switch {
		case err != nil: // Ties end the sort quickly.
			return 0
		case h.before(&b, &a):
			return -1
		}
		return 1
	})
	return entries, err
}
