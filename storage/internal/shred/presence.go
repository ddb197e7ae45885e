package shred

import (
	"encoding/binary"
	"errors"
	"iter"
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/base/wire"
)

// The presence of a field lists the rows that have it. For each block in field.blocks it has their number, and then bytes
// behind their length. Those are a bitmap if they have its size, and otherwise runs. A run is twice the gap before it, plus 1
// if its length follows.

const blockRows = columnar.BatchRows

var errPresence = errors.New("the list of the rows that have a path is malformed")

// byBlock yields ascending rows in groups of one block, with the block's number.
func byBlock(rows []int32) iter.Seq2[int, []int32] {
	return func(yield func(int, []int32) bool) {
		for len(rows) > 0 {
			block := rows[0] / blockRows
			n, _ := slices.BinarySearch(rows, (block+1)*blockRows)
			if !yield(int(block), rows[:n]) {
				return
			}
			rows = rows[n:]
		}
	}
}

func rowsIn(block, total int) int { return min(blockRows, total-block*blockRows) }

// appendPresence appends some ascending rows of a chunk with a total of rows.
func appendPresence(dst []byte, rows []int32, total int) []byte {
	var room [blockRows/8 + 2*binary.MaxVarintLen16]byte
	for block, rows := range byBlock(rows) {
		body, end, bitmapBytes := room[:0], int32(block*blockRows), columnar.BitmapBytes(rowsIn(block, total))
		for rest := rows; len(rest) > 0 && len(body) < bitmapBytes; {
			n := 1
			for n < len(rest) && rest[n] == rest[n-1]+1 {
				n++
			}
			if gap := int(rest[0] - end); n == 1 {
				body = appendCounts(body, 2*gap)
			} else {
				body = appendCounts(body, 2*gap+1, n)
			}
			end, rest = rest[n-1]+1, rest[n:]
		}
		if len(body) >= bitmapBytes {
			body = room[:bitmapBytes]
			clear(body)
			for _, row := range rows {
				columnar.SetBit(body, int(row%blockRows))
			}
		}
		dst = wire.AppendBytes(appendCounts(dst, len(rows)), body)
	}
	return dst
}

// blockPresence is the rows of one block that have a field.
type blockPresence struct {
	words  [blockRows / 64]uint64
	before [blockRows/64 + 1]int32 // by word: how many earlier rows of the chunk have the field
}

// rank returns the index in a field's values that belongs to a row of the block, or to its end.
func (p *blockPresence) rank(row int) int {
	return int(p.before[row/64]) + bits.OnesCount64(p.words[row/64%len(p.words)]&(1<<(row%64)-1))
}

// read decodes one of the field's blocks from its presence.
func (p *blockPresence) read(f *field, src []byte, block, total int) error {
	r, rank, rows := wire.NewReader(src), 0, rowsIn(block, total)
	for range bits.OnesCount32(f.blocks & (1<<block - 1)) {
		rank += r.Count(blockRows)
		r.Bytes()
	}
	end, body := rank+r.Count(blockRows), r.Bytes()
	if clear(p.words[:]); len(body) == columnar.BitmapBytes(rows) {
		copy(columnar.Bytes(p.words[:]), body)
	} else if !p.setRuns(body, uint64(rows)) {
		return errPresence
	}
	for i, word := range &p.words {
		p.before[i], rank = int32(rank), rank+bits.OnesCount64(word)
	}
	if p.before[len(p.words)] = int32(rank); r.Err() != nil || rank != end || end > f.count {
		return errPresence
	}
	return nil
}

func (p *blockPresence) setRuns(src []byte, rows uint64) bool {
	for row := uint64(0); len(src) > 0; {
		head, n := binary.Uvarint(src)
		length := uint64(1)
		if n > 0 && head&1 != 0 {
			src = src[n:]
			length, n = binary.Uvarint(src)
		}
		if row += head / 2; n <= 0 || row > rows || length > rows-row {
			return false
		}
		for src = src[n:]; length > 0; {
			inWord := min(length, 64-row%64)
			p.words[row/64] |= (1<<inWord - 1) << (row % 64)
			row, length = row+inWord, length-inWord
		}
	}
	return true
}
