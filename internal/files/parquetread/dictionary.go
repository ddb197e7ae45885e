package parquetread

import (
	"errors"
	"fmt"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/types/coltype"
)

// maxKeptEntries bounds the dictionaries that vectors keep. Expressions run once for each entry, which is faster only
// if a batch has more rows than entries.
const maxKeptEntries = columnar.BatchRows

// dictionary holds the checked entries of a column chunk, in the leaf's SQL type.
type dictionary struct {
	entries *columnar.Vector
	longest int  // bytes of the longest entry
	keep    bool // vectors hold codes instead of values
}

// emptyVector returns a vector without values for a leaf. It reuses the buffers of old.
func emptyVector(l *leaf, old *columnar.Vector) columnar.Vector {
	v := columnar.Vector{Type: l.typ, Data: old.Data[:0]}
	if coltype.LayoutOf(l.typ) == coltype.Bytes {
		v.Offsets = append(old.Offsets[:0], 0)
	}
	return v
}

// decode appends n values to a vector of the leaf's type. It overwrites scratch.
func decode(l *leaf, d decoder, dst, scratch *columnar.Vector, n int) error {
	if l.convert == nil {
		dst.Len += n
		return d.read(dst, n)
	}
	*scratch = columnar.Vector{Len: n, Data: scratch.Data[:0], Offsets: append(scratch.Offsets[:0], 0)}
	if err := d.read(scratch, n); err != nil {
		return err
	}
	return l.convert(l, dst, scratch)
}

// load replaces the entries with those of a dictionary page.
func (d *dictionary) load(l *leaf, h pageHeader, data []byte, scratch *columnar.Vector) error {
	if h.encoding != encodingPlain && h.encoding != encodingPlainDictionary || h.values > 8*len(data) {
		return errors.New("the dictionary page is malformed")
	}
	values, _, err := newDecoder(l, encodingPlain, data, h.values)
	if err != nil {
		return err
	}
	// A consumer may recognize a dictionary by its address, so kept entries never change.
	old := d.entries
	if old == nil || d.keep {
		old = new(columnar.Vector)
	}
	entries := emptyVector(l, old)
	if err := decode(l, values, &entries, scratch, h.values); err != nil {
		return err
	}
	*d = dictionary{entries: &entries, longest: columnar.Width(l.typ)}
	if entries.Offsets != nil {
		for i := range entries.Len {
			d.longest = max(d.longest, len(entries.BytesAt(i)))
		}
		d.keep = l.rep == 0 && entries.Len > 0 && entries.Len <= maxKeptEntries && distinct(&entries)
	}
	return checkValues(&entries)
}

// distinct reports whether no entry repeats. Operators compare codes in place of values.
func distinct(entries *columnar.Vector) bool {
	all := string(entries.Data)
	seen := make(map[string]struct{}, entries.Len)
	for i := range entries.Len {
		seen[all[entries.Offsets[i]:entries.Offsets[i+1]]] = struct{}{}
	}
	return len(seen) == entries.Len
}

// lookUp appends the entries that codes name to dst, or only checks the codes if the
// dictionary is kept. It returns the size of the entries, or an upper bound that is well below room.
func (d *dictionary) lookUp(dst *columnar.Vector, codes []int32, room int) (size int, err error) {
	ok := true
	switch offsets := d.entries.Offsets; {
	case d.keep && len(codes)*d.longest <= min(room/4, 1<<18): // Short entries need no exact size.
		low, high := simd.MinMax(codes)
		ok, size = low >= 0 && int(high) < d.entries.Len, len(codes)*d.longest
		dst.Len += len(codes)
	case offsets != nil:
		size, ok = entriesSize(offsets[:d.entries.Len+1], codes)
		if ok && !d.keep {
			appendEntries(dst, d.entries, codes, size)
		}
		dst.Len += len(codes)
	default:
		ok, size = gatherers[d.longest](dst, d.entries, codes), len(codes)*d.longest
	}
	if !ok {
		return 0, fmt.Errorf("a code lies outside the dictionary of %d values", d.entries.Len)
	}
	return size, nil
}

// entriesSize returns the total length of the strings that codes name, and whether all of them exist.
func entriesSize(offsets, codes []int32) (size int, ok bool) {
	starts, ends := offsets[:len(offsets)-1], offsets[1:]
	for _, c := range codes {
		if uint(c) >= uint(len(starts)) {
			return 0, false
		}
		size += int(ends[c] - starts[c])
	}
	return size, true
}

// appendEntries appends the strings that codes name, whose total length is size.
func appendEntries(dst, entries *columnar.Vector, codes []int32, size int) {
	at := len(dst.Data)
	dst.Data, dst.Offsets = grow(dst.Data, size), grow(dst.Offsets, len(codes))
	out, ends, data, offsets := dst.Data, dst.Offsets[len(dst.Offsets)-len(codes):], entries.Data, entries.Offsets
	for i, c := range codes {
		if from, to := offsets[c], offsets[c+1]; from < to {
			at += copy(out[at:], data[from:to])
		}
		ends[i] = int32(at)
	}
}

// gatherers has an instance of gather for each width.
var gatherers = [...]func(dst, entries *columnar.Vector, codes []int32) bool{
	1: gather[uint8], 2: gather[uint16], 4: gather[uint32], 8: gather[uint64], 16: gather[[2]uint64],
}

func gather[T any](dst, entries *columnar.Vector, codes []int32) bool {
	values, out := columnar.Values[T](entries), extend[T](dst, len(codes))[:len(codes)]
	low, high := simd.MinMax(codes)
	switch {
	case low < 0 || int(high) >= len(values):
		return false
	case low == high:
		fill(out, values[low])
		return true
	}
	i := 0
	for ; i+4 <= len(codes); i += 4 {
		c, o := (*[4]int32)(codes[i:i+4]), (*[4]T)(out[i:i+4])
		o[0], o[1], o[2], o[3] = values[c[0]], values[c[1]], values[c[2]], values[c[3]]
	}
	for ; i < len(codes); i++ {
		out[i] = values[codes[i]]
	}
	return true
}
