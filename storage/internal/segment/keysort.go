package segment

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"skein/catalog"
)

// prefixedRow is a row with the keyPrefix of its key.
type prefixedRow struct {
	prefix uint64
	row    int32
}

// sortKeys returns the rows in key order, equal keys in row order. It calls yield between its steps.
func sortKeys(keys *catalog.Keys, yield func()) []int32 {
	const comparisonsPerYield = 1 << 15
	rows := make([]prefixedRow, keys.Len())
	for i := range rows {
		rows[i] = prefixedRow{keyPrefix(keys.Key(i)), int32(i)}
	}
	rows = sortByPrefix(rows, yield)
	comparisons := 0
	byKey := func(a, b int32) int {
		if comparisons++; comparisons%comparisonsPerYield == 0 {
			yield()
		}
		return cmp.Or(bytes.Compare(keys.Key(int(a)), keys.Key(int(b))), int(a-b))
	}
	perm := make([]int32, len(rows))
	for from, to := 0, 0; from < len(rows); from = to {
		for ; to < len(rows) && rows[to].prefix == rows[from].prefix; to++ {
			perm[to] = rows[to].row
		}
		if to-from > 1 {
			slices.SortFunc(perm[from:to], byKey)
		}
	}
	return perm
}

// sortByPrefix is a radix sort that skips the bytes which all prefixes share. It overwrites rows.
func sortByPrefix(rows []prefixedRow, yield func()) []prefixedRow {
	var differing uint64
	for _, r := range rows {
		differing |= r.prefix ^ rows[0].prefix
	}
	spare := make([]prefixedRow, len(rows))
	for shift := uint(0); shift < 64; shift += 8 {
		if byte(differing>>shift) == 0 {
			continue
		}
		var places [256]int32
		for _, r := range rows {
			places[byte(r.prefix>>shift)]++
		}
		next := int32(0)
		for digit, count := range &places {
			places[digit], next = next, next+count
		}
		for _, r := range rows {
			place := &places[byte(r.prefix>>shift)]
			spare[*place] = r
			*place++
		}
		rows, spare = spare, rows
		yield()
	}
	return rows
}

// keyPrefix packs the bytes after a key's first tag, which is the same for all
// keys as key columns hold no nulls.
func keyPrefix(key []byte) uint64 {
	key = key[1:]
	if len(key) >= 8 {
		return binary.BigEndian.Uint64(key)
	}
	var b [8]byte
	copy(b[:], key)
	return binary.BigEndian.Uint64(b[:])
}

// SortDistinct returns the numbers below n in the order of their keys, which must all differ. It calls yield between its steps.
func SortDistinct(n int, key func(row int) []byte, yield func()) []int32 {
	rows := make([]prefixedRow, n)
	for i := range rows {
		rows[i].row = int32(i)
	}
	sortFrom(0, rows, key, yield)
	perm := make([]int32, n)
	for i, r := range rows {
		perm[i] = r.row
	}
	return perm
}

// sortFrom sorts rows whose keys are equal up to an offset, by eight bytes at a time.
func sortFrom(offset int, rows []prefixedRow, key func(row int) []byte, yield func()) {
	const leastRadixRows, longestRadixKey = 128, 256
	byKey := func(a, b prefixedRow) int { return bytes.Compare(key(int(a.row)), key(int(b.row))) }
	if slices.IsSortedFunc(rows, byKey) {
		return
	}
	if len(rows) < leastRadixRows || offset >= longestRadixKey {
		slices.SortFunc(rows, byKey)
		return
	}
	for i := range rows {
		var word [8]byte
		k := key(int(rows[i].row))
		copy(word[:], k[min(offset, len(k)):])
		rows[i].prefix = binary.BigEndian.Uint64(word[:])
	}
	copy(rows, sortByPrefix(rows, yield))
	for from, to := 0, 0; from < len(rows); from = to {
		for to < len(rows) && rows[to].prefix == rows[from].prefix {
			to++
		}
		sortFrom(offset+8, rows[from:to], key, yield)
	}
}
