package eval

import (
	"math/bits"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// memo memoizes a call with one varying argument. The kernel runs on the first selected row of each new value, so it
// raises the same errors as on all rows. Text results have a dictionary.
//
// The distinct arguments are numbered from 1. A full memo is cleared if its values have repeated, and otherwise backs
// off for some batches.
type memo struct {
	arg int

	table  numberTable      // of fixed-width arguments
	dict   *columnar.Vector // of text arguments
	byCode []int32          // the numbers of its entries, or 0
	count  int32            // of the numbers in use

	results []byte // by number: values, or codes in pool
	pool    textPool

	served        int // rows since the memo was empty
	skip, backoff int // batches left to skip, and the length of the last backoff

	keys                 []int64
	rows, numbers, fresh []int32
	out                  columnar.Vector
	mem                  kernel.Scratch
}

// newMemo returns nil if a call does not qualify.
func newMemo(n *callNode) *memo {
	if n.fn.Kernel == nil || n.fn.NonStrict || n.fn.Volatile || coltype.IsNested(n.dt) {
		return nil
	}
	for k, a := range n.args {
		if _, literal := a.(*literalNode); literal || !n.literalOthers(k) {
			continue
		}
		width := columnar.Width(a.typ())
		costly := n.fn.Costly || isText(n.dt) && !coltype.IsNumeric(n.dt)
		if isText(a.typ()) && !n.fn.Total || width > 0 && width <= 8 && costly {
			return &memo{arg: k}
		}
	}
	return nil
}

// eval returns the result for the loaded frame of n, or nil if the kernel must run on all rows.
func (m *memo) eval(n *callNode) (*columnar.Vector, error) {
	v, rows := n.f.Args[m.arg], vec.Rows(n.f.Sel, n.f.N)
	if len(rows) < threshold.MemoRows.Int() || v.Dict == nil && v.Offsets != nil {
		return nil, nil
	}
	if m.skip > 0 {
		m.skip--
		return nil, nil
	}
	if v.Valid != nil {
		m.rows = kernel.Sized(m.rows, len(rows))
		if rows = m.rows[:bitmap.Keep(m.rows, rows, v.Valid)]; len(rows) == 0 {
			return nil, nil
		}
	}
	if v.Dict == nil && !m.readKeys(n) {
		return nil, nil
	}
	for {
		m.makeRoom(n, v)
		ok, err := m.number(v, rows), error(nil)
		if ok && len(m.fresh) > 0 {
			ok, err = m.compute(n)
		}
		if ok {
			m.served += len(rows)
			return m.spread(n, v), nil
		}
		const leastRepeats, minBackoff, maxBackoff = 3, 8, 1024
		paid := m.served > leastRepeats*int(m.count)
		m.table, m.dict, m.count, m.results, m.pool, m.served = numberTable{}, nil, 0, m.results[:0], textPool{}, 0
		if err != nil {
			return nil, err
		}
		if !paid {
			m.backoff = min(max(2*m.backoff, minBackoff), maxBackoff)
			m.skip = m.backoff
			return nil, nil
		}
	}
}

// makeRoom empties a pool that the results for a new dictionary might overflow. The blocks of a stored column may each
// have a dictionary, and a costly function gains from it even if few rows repeat.
func (m *memo) makeRoom(n *callNode, arg *columnar.Vector) {
	isNew := arg.Dict != nil && arg.Dict != m.dict
	if isNew && n.fn.Costly && len(m.pool.codes)+arg.Dict.Len > threshold.MemoValues.Int() {
		m.pool.reset()
	}
}

// readKeys gives each row a key. Rows with equal keys have equal results.
func (m *memo) readKeys(n *callNode) bool {
	v := n.f.Args[m.arg]
	m.keys = kernel.Sized(m.keys, n.f.N)
	if n.fn.Keys != nil {
		return n.fn.Keys(&n.f, m.keys)
	}
	switch columnar.Width(v.Type) {
	case 1:
		widen(m.keys, v.Data)
	case 2:
		widen(m.keys, columnar.Values[int16](v))
	case 4:
		widen(m.keys, columnar.Values[int32](v))
	default:
		copy(m.keys, columnar.Values[int64](v))
	}
	return true
}

func widen[T uint8 | int16 | int32](keys []int64, values []T) {
	for i, x := range values[:len(keys)] {
		keys[i] = int64(x)
	}
}

// number fills m.numbers, and lists the rows with new values in m.fresh. It returns false if
// there are too many values.
func (m *memo) number(v *columnar.Vector, rows []int32) bool {
	m.numbers, m.fresh = kernel.Sized(m.numbers, v.Len), m.fresh[:0]
	numbers := m.numbers
	if len(rows) < len(numbers) {
		clear(numbers)
	}
	if v.Dict == nil {
		for rows = m.table.find(numbers, m.keys, rows); len(rows) > 0; rows = m.table.find(numbers, m.keys, rows) {
			if int(m.count) >= threshold.MemoValues.Int() {
				return false
			}
			m.count, m.fresh = m.count+1, append(m.fresh, rows[0])
			m.table.add(m.keys[rows[0]], m.count)
		}
		return true
	}
	if v.Dict != m.dict {
		if v.Dict.Len > threshold.MemoEntries.Int() {
			return false
		}
		m.dict, m.count, m.results, m.byCode = v.Dict, 0, m.results[:0], kernel.Sized(m.byCode, v.Dict.Len)
		m.served = 0
		clear(m.byCode)
	}
	m.numberEntries(v.Codes, rows)
	return true
}

// numberEntries is number for a dictionary. New and known entries may alternate at random, so the loop has no branch.
func (m *memo) numberEntries(codes, rows []int32) {
	byCode, numbers, fresh, n := m.byCode, m.numbers, kernel.Sized(m.fresh, len(rows)), int32(0)
	for _, row := range rows {
		number := byCode[codes[row]]
		isNew := int32(kernel.BoolToInt(number == 0))
		fresh[n] = row
		n += isNew
		number |= (m.count + n) & -isNew
		byCode[codes[row]], numbers[row] = number, number
	}
	m.count, m.fresh = m.count+n, fresh[:n]
}

// compute runs the kernel on the fresh rows. It returns false if it cannot keep a result.
func (m *memo) compute(n *callNode) (bool, error) {
	sel := n.f.Sel
	n.f.Sel = m.fresh
	v, err := n.run()
	n.f.Sel = sel
	if err != nil || v.Const || v.Dict != nil {
		return false, err
	}
	width := columnar.Width(n.dt)
	for _, row := range m.fresh {
		if v.IsNull(int(row)) {
			return false, nil
		}
		var value []byte
		if width > 0 {
			value = v.Data[int(row)*width:][:width]
		} else if code, ok := m.pool.code(v.BytesAt(int(row))); ok {
			value = columnar.Bytes([]int32{code})
		} else {
			return false, nil
		}
		if len(m.results) == 0 { // Rows without a value have the number 0.
			m.results = append(m.results, value...)
		}
		m.results = append(m.results, value...)
	}
	return true, nil
}

func (m *memo) spread(n *callNode, arg *columnar.Vector) *columnar.Vector {
	m.out = columnar.Vector{Type: n.dt, Len: n.f.N, Valid: arg.Valid}
	if !isText(n.dt) {
		spreadValues(&m.out, &m.mem, &columnar.Vector{Data: m.results}, m.numbers)
		return &m.out
	}
	spreadFixed(m.numbers, vec.BytesAs[int32](m.results), m.numbers)
	m.out.Dict, m.out.Codes = m.pool.dictionary(n.dt), m.numbers
	return &m.out
}

// numberTable is a hash table from keys to positive numbers. The zero value is empty.
type numberTable struct {
	slots []numberSlot // a power of two
	used  int
}

type numberSlot struct {
	key    int64
	number int32 // 0 in an empty slot
}

func firstSlot(key int64, shift uint) uint64 { return uint64(key) * 0x9e3779b97f4a7c15 >> (shift & 63) }

// find sets the numbers of rows. It returns the rows from the first unknown key on.
func (t *numberTable) find(numbers []int32, keys []int64, rows []int32) []int32 {
	slots := t.slots
	if len(slots) == 0 {
		return rows
	}
	mask := uint64(len(slots) - 1)
	shift := uint(bits.LeadingZeros64(mask))
	for i, row := range rows {
		key := keys[row]
		at := firstSlot(key, shift)
		for slots[at].key != key && slots[at].number != 0 {
			at = (at + 1) & mask
		}
		if slots[at].number == 0 {
			return rows[i:]
		}
		numbers[row] = slots[at].number
	}
	return nil
}

// add inserts a key that the table lacks.
func (t *numberTable) add(key int64, number int32) {
	if old := t.slots; 4*t.used >= len(old) {
		*t = numberTable{slots: make([]numberSlot, max(4*len(old), 64))}
		for _, s := range old {
			if s.number != 0 {
				t.add(s.key, s.number)
			}
		}
	}
	mask := uint64(len(t.slots) - 1)
	at := firstSlot(key, uint(bits.LeadingZeros64(mask)))
	for t.slots[at].number != 0 {
		at = (at + 1) & mask
	}
	t.slots[at], t.used = numberSlot{key, number}, t.used+1
}
