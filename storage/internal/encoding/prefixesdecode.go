package encoding

import (
	"bytes"
	"unsafe"

	"skein/columnar"
	"skein/internal/base/alloc"
)

// This file reads encPrefixes, which prefixes.go describes.

// prefixedBlock is the checked integers of such a block. It is valid while its reader is open.
type prefixedBlock struct {
	r                          *blockReader
	entries                    []int32 // by row; nil if each row has its own
	lengths, prefixes, sources []int64 // by entry
	text, suffixText           int     // the bytes of all entries, and of their suffixes

	groups []int64 // where the codes of each group end
	codes  []byte
}

// entriesOfBlock reads a body up to the lengths. The result is of no use after an error.
func (r *blockReader) entriesOfBlock() (b prefixedBlock) {
	noteRead(readPrefixes)
	b.r = r
	n := r.count(min(r.rows, 1<<maxBlockShift))
	if n == 0 {
		r.fail("a block has no entries")
		return b
	}
	if n < r.rows {
		b.readEntriesOfRows(n)
	}
	b.lengths = r.integers(n, 0, n)
	return b
}

// prefixedBlock is entriesOfBlock for a whole body.
func (r *blockReader) prefixedBlock() prefixedBlock {
	b := r.entriesOfBlock()
	if r.err != nil {
		return b
	}
	n := len(b.lengths)
	b.prefixes, b.sources = r.integers(n, 0, n), r.integers(n, 0, n)
	b.checkEntries()
	b.readCodes()
	return b
}

func (b *prefixedBlock) readEntriesOfRows(n int) {
	r := b.r
	b.entries = r.takeInt32(r.rows)
	defer r.release(r.used)
	firsts, repeats := r.integers(r.rows, 0, r.rows), r.take(r.rows+1)
	r.cascade(repeats[:r.rows-n], r.rows-n, 0, 0)
	// The loop has no branch, which the mix of first and repeated rows would make the processor mispredict.
	var known, highest int64
	for row, first := range firsts {
		first &= 1
		repeated := repeats[int64(row)-known]
		entry := repeated ^ (repeated^known)&-first
		known += first
		b.entries[row], highest = int32(entry), highest|entry|(known-1-entry)
	}
	if outside := highest < 0; outside || known != int64(n) {
		r.fail("the rows of a block do not fit its %d entries", n)
	}
}

// checkEntries checks that each prefix lies within an earlier entry, so that the copies need no checks.
func (b *prefixedBlock) checkEntries() {
	var text, prefixText, negative int64
	lengths, prefixes, sources := b.lengths, b.prefixes[:len(b.lengths)], b.sources[:len(b.lengths)]
	for i, length := range lengths {
		prefix, source := prefixes[i], sources[i]
		if uint64(source) >= uint64(max(i, 1)) {
			negative = -1
			break
		}
		negative |= length | (maxPrefixesBytes - length) | prefix | (length - prefix) | (lengths[source] - prefix)
		text, prefixText = text+length, prefixText+prefix
	}
	if negative < 0 || prefixes[0] != 0 || text > maxPrefixesBytes {
		b.r.fail("the prefixes of a block do not fit its entries")
	}
	b.text, b.suffixText = int(text), int(text-prefixText)
}

func (b *prefixedBlock) readCodes() {
	r := b.r
	n := (len(b.lengths) + suffixGroup - 1) / suffixGroup
	b.groups = r.integers(n, 0, n)
	if r.sum(b.groups) != len(r.src) || r.shared.symbols == nil {
		r.check(errSymbols)
	}
	b.codes = r.bytes(len(r.src))
	for i := 1; i < n; i++ {
		b.groups[i] += b.groups[i-1]
	}
}

func (b *prefixedBlock) entryOf(row int) int {
	if b.entries == nil {
		return row
	}
	return int(b.entries[row])
}

// textOfRows returns the bytes of the rows [from, to).
func (b *prefixedBlock) textOfRows(from, to int) (size int) {
	if b.entries == nil {
		return b.r.sum(b.lengths[from:to])
	}
	for _, entry := range b.entries[from:to] {
		size += int(b.lengths[entry])
	}
	if size > maxPrefixesBytes {
		b.r.check(errLongText)
	}
	return size
}

// decodeGroups writes the suffixes of the groups [from, to) to dst, which has copySlack more bytes, and returns their size.
func (b *prefixedBlock) decodeGroups(dst []byte, from, to int) int {
	r := b.r
	codes := b.codes[:b.groups[to-1]]
	if from > 0 {
		codes = codes[b.groups[from-1]:]
	}
	size, ok := r.shared.symbols.DecodeText(dst, codes)
	if !ok {
		r.check(errSymbols)
	}
	return size
}

// suffixes returns all suffixes in the reader's memory, followed by copySlack bytes.
func (b *prefixedBlock) suffixes() []byte {
	r := b.r
	all := columnar.Bytes(r.take((b.suffixText + copySlack + 7) / 8))
	if b.decodeGroups(all, 0, len(b.groups)) != b.suffixText {
		r.check(errSymbols)
	}
	return all
}

// decodeEntries writes all entries to dst from offsets[0] on, and sets the other offsets. dst has copySlack more bytes.
func (b *prefixedBlock) decodeEntries(dst []byte, offsets []int32) {
	if hasPrefixes := b.suffixText < b.text; !hasPrefixes {
		b.decodeWhole(dst, offsets)
		return
	}
	defer b.r.release(b.r.used)
	suffixes := b.suffixes()
	if b.r.err != nil {
		return
	}
	_ = dst[int(offsets[0])+b.text+copySlack-1]
	out, suffix, at := unsafe.Pointer(&dst[0]), unsafe.Pointer(&suffixes[0]), int64(offsets[0])
	for i, length := range b.lengths {
		prefix := b.prefixes[i]
		copyPadded(unsafe.Add(out, at), unsafe.Add(out, offsets[b.sources[i]]), prefix)
		copyPadded(unsafe.Add(out, at+prefix), suffix, length-prefix)
		suffix, at = unsafe.Add(suffix, length-prefix), at+length
		offsets[i+1] = int32(at)
	}
}

// decodeWhole is decodeEntries if each suffix is a whole entry.
func (b *prefixedBlock) decodeWhole(dst []byte, offsets []int32) {
	end := offsets[0]
	if b.decodeGroups(dst[end:][:b.text+copySlack], 0, len(b.groups)) != b.text {
		b.r.check(errSymbols)
	}
	for i, length := range b.lengths {
		end += int32(length)
		offsets[i+1] = end
	}
}

// copySlack is the most that copyPadded reads and writes past the end. It also covers the decoder of symbols.
const copySlack = 64

// copyPadded copies in steps of a fixed size, because the branches of an exact copy are mispredicted for each string.
// The n bytes must not overlap their copy.
func copyPadded(dst, src unsafe.Pointer, n int64) {
	for at := int64(0); ; {
		to, from := (*[4][16]byte)(unsafe.Add(dst, at)), (*[4][16]byte)(unsafe.Add(src, at))
		to[0] = from[0]
		to[1] = from[1]
		to[2] = from[2]
		to[3] = from[3]
		if at += copySlack; at >= n {
			return
		}
	}
}

// decodeEntry fills dst with one entry, from its end to its start.
func (b *prefixedBlock) decodeEntry(dst []byte, entry int) {
	r := b.r
	for len(dst) > 0 && r.err == nil {
		first, used := entry/suffixGroup*suffixGroup, r.used
		var start, size int64
		for i := first; i < min(first+suffixGroup, len(b.lengths)); i++ {
			if i == entry {
				start = size
			}
			size += b.lengths[i] - b.prefixes[i]
		}
		group := columnar.Bytes(r.take((int(size) + copySlack + 7) / 8))
		if b.decodeGroups(group, entry/suffixGroup, entry/suffixGroup+1) != int(size) {
			r.check(errSymbols)
		}
		prefix := min(int(b.prefixes[entry]), len(dst))
		copy(dst[prefix:], group[start:])
		dst, entry = dst[:prefix], int(b.sources[entry])
		r.release(used)
	}
}

// singleEntryCost is about how many entries decodeEntries yields in the time of one call of decodeEntry.
const singleEntryCost = 24

// appendRows is blockReader.appendStrings for this encoding. It sets the ends of the rows from a row on.
func (b *prefixedBlock) appendRows(dst []byte, ends []int32, from int, sel []int32) []byte {
	r, wanted := b.r, len(ends)
	if sel != nil {
		wanted = len(sel)
	}
	size := b.textOfRows(from, from+len(ends))
	switch {
	case r.err != nil:
		return dst
	case wanted*singleEntryCost <= len(b.lengths):
		return b.appendSingly(dst, stringRows{ends: ends, sel: sel}, from)
	}

	dst = withRoom(dst, size+copySlack)
	offsets := r.takeInt32(len(b.lengths) + 1)
	if isAllEntries := b.entries == nil && len(ends) == r.rows; isAllEntries {
		offsets[0] = int32(len(dst))
		b.decodeEntries(dst[:cap(dst)], offsets)
		copy(ends, offsets[1:])
		return dst[:len(dst)+size]
	}
	entries := columnar.Bytes(r.take((b.text + copySlack + 7) / 8))
	offsets[0] = 0
	if b.decodeEntries(entries, offsets); r.err != nil {
		return dst
	}
	out, in, at := unsafe.Pointer(unsafe.SliceData(dst)), unsafe.Pointer(&entries[0]), int64(len(dst))
	for i := range ends {
		entry := b.entryOf(from + i)
		copyPadded(unsafe.Add(out, at), unsafe.Add(in, offsets[entry]), b.lengths[entry])
		at += b.lengths[entry]
		ends[i] = int32(at)
	}
	return dst[:at]
}

func (b *prefixedBlock) appendSingly(dst []byte, rows stringRows, from int) []byte {
	for i := range rows.ends {
		if rows.wants(i) {
			entry, at := b.entryOf(from+i), len(dst)
			length := int(b.lengths[entry])
			dst = withRoom(dst, length)[:at+length]
			b.decodeEntry(dst[at:], entry)
		}
		rows.ends[i] = int32(len(dst))
	}
	return dst
}

// viewRepeated decodes a block whose rows repeat into codes and a dictionary, so that operators work once for each entry.
// It reports false for any other block. v has only its type and length, and its codes may use room.
func viewRepeated(v *columnar.Vector, room []int32, src []byte, sh *shared) (repeated bool, _ error) {
	if len(src) < 2 || encoding(src[0]) != encPrefixes || !isText(v.Type) {
		return false, nil
	}
	r := openBlock(src, v.Len, sh)
	valid, body := r.validity(), r.src
	if entries := r.count(v.Len); r.err == nil && entries*4 > v.Len*3 {
		r.src = nil
		return false, r.close()
	}
	r.src = body
	if b := r.prefixedBlock(); r.err == nil {
		// An operator may keep a dictionary after its batch, so it gets new memory.
		data, offsets := alloc.Uncleared[byte](b.text+copySlack), alloc.Uncleared[int32](len(b.lengths)+1)
		offsets[0] = 0
		b.decodeEntries(data, offsets)
		v.Dict = &columnar.Vector{Type: v.Type, Len: len(b.lengths), Data: data[:b.text], Offsets: offsets}
		v.Valid, v.Codes = bytes.Clone(valid), append(room[:0], b.entries...)
	}
	return true, r.close()
}
