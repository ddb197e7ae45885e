package shred

import (
	"encoding/binary"
	"errors"
	"iter"
	"math"
	"math/bits"
	"slices"

	"skein/columnar"
)

// The presence of a field lists the rows that have it. For each block in field.blocks it has 2 bytes with their number and 2
// with the size of a body. The bodies follow. A body is a bitmap if it has that size, and otherwise codes of one byte. A code
// skips so many rows and then stands for one row, unless it is one of these:
const (
	skipCode = 254 // only skips
	runCode  = 255 // the next byte counts consecutive rows

	presenceHead = 2 + 2
)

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
	var bodies []byte
	for block, rows := range byBlock(rows) {
		start, bitmapBytes := len(bodies), columnar.BitmapBytes(rowsIn(block, total))
		if bodies = appendCodes(bodies, rows); len(bodies)-start >= bitmapBytes {
			bodies = bodies[:start+bitmapBytes]
			clear(bodies[start:])
			for _, row := range rows {
				columnar.SetBit(bodies[start:], int(row%blockRows))
			}
		}
		dst = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(dst, uint16(len(rows))), uint16(len(bodies)-start))
	}
	return append(dst, bodies...)
}

func appendCodes(dst []byte, rows []int32) []byte {
	const leastRun = 4 // A shorter one saves too little for its mispredicted branch.
	for next := rows[0] / blockRows * blockRows; len(rows) > 0; {
		run := int32(0)
		for int(run) < min(len(rows), math.MaxUint8) && rows[run] == next+run {
			run++
		}
		switch gap := rows[0] - next; {
		case run >= leastRun:
			dst, next, rows = append(dst, runCode, byte(run)), next+run, rows[run:]
		case gap >= skipCode:
			dst, next = append(dst, skipCode), next+skipCode
		default:
			dst, next, rows = append(dst, byte(gap)), rows[0]+1, rows[1:]
		}
	}
	return dst
}

// findBlock returns the range of values that one of a field's blocks has, and its body.
func findBlock(f *field, presence []byte, block int) (from, to int, body []byte, _ error) {
	start, end := 0, presenceHead*bits.OnesCount32(f.blocks)
	for i := 0; i <= bits.OnesCount32(f.blocks&(1<<block-1)) && end <= len(presence); i++ {
		head := binary.LittleEndian.Uint32(presence[i*presenceHead:])
		from, to, start, end = to, to+int(uint16(head)), end, end+int(head>>16)
	}
	if end > len(presence) || to > f.count {
		return 0, 0, nil, errPresence
	}
	return from, to, presence[start:end], nil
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
	rank, end, body, err := findBlock(f, src, block)
	if err != nil {
		return err
	}
	if clear(p.words[:]); len(body) == columnar.BitmapBytes(rowsIn(block, total)) {
		copy(columnar.Bytes(p.words[:]), body)
	} else if p.setCodes(body) > uint(rowsIn(block, total)) {
		return errPresence
	}
	for i, word := range &p.words {
		p.before[i], rank = int32(rank), rank+bits.OnesCount64(word)
	}
	p.before[len(p.words)] = int32(rank)
	if rank != end {
		return errPresence
	}
	return nil
}

// setCodes returns the row after the last one.
func (p *blockPresence) setCodes(codes []byte) (row uint) {
	for i := 0; i < len(codes); i++ {
		switch code := uint(codes[i]); {
		case code < skipCode:
			row += code
			p.words[row%blockRows/64] |= 1 << (row % 64)
			row++
		case code == skipCode:
			row += code
		case i+1 < len(codes):
			i++
			for end := row + uint(codes[i]); row < end; {
				inWord := min(end-row, 64-row%64)
				p.words[row%blockRows/64] |= (1<<inWord - 1) << (row % 64)
				row += inWord
			}
		}
	}
	return row
}
