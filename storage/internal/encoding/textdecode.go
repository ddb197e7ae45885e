package encoding

import (
	"errors"
	"math"
	"slices"

	"skein/columnar"
	"skein/storage/internal/fsst"
)

var (
	errLongText = errors.New("the strings of a block exceed 2 GiB")
	errSymbols  = errors.New("the symbols of a block do not add up to its text")
)

// holdsStrings reports whether blockReader.appendStrings reads an encoding.
func (e encoding) holdsStrings() bool {
	return e == encText || e == encSymbols || e == encHex || e == encPrefixes
}

// appendTextBlock appends the strings of a block to out.Data, and their ends to out.Offsets. If sel is not nil, it lists
// ascending rows of the block, and the others may be left empty. valid is nil without NULLs, and may alias src.
func appendTextBlock(out *columnar.Vector, rows int, src []byte, sh *shared, sel []int32) (valid []byte, err error) {
	if len(src) >= 2 && encoding(src[0]).holdsStrings() {
		r := openBlock(src, rows, sh)
		valid = r.validity()
		r.appendStrings(out, 0, rows, sel)
		return valid, r.close()
	}
	v := &columnar.Vector{Type: out.Type, Len: rows}
	if err = decodeBlock(v, src, sh); err == nil {
		v, err = v.Flatten()
	}
	if err != nil {
		return nil, err
	}
	if len(out.Data)+valueBytes(v, 0, rows) > math.MaxInt32 {
		return nil, errLongText
	}
	for _, end := range v.Offsets[1 : rows+1] {
		out.Offsets = append(out.Offsets, int32(len(out.Data))+end-v.Offsets[0])
	}
	out.Data = append(out.Data, v.Data[v.Offsets[0]:v.Offsets[rows]]...)
	return v.Valid, nil
}

// appendStrings reads the body of a block of strings, and appends the rows [from, to). Those must be all rows if the block
// is compressed, or if sel is not nil.
func (r *blockReader) appendStrings(out *columnar.Vector, from, to int, sel []int32) {
	if !isText(out.Type) {
		r.fail("strings of type %s", out.Type)
	}
	at := len(out.Offsets)
	out.Offsets = slices.Grow(out.Offsets, to-from)[:at+to-from]
	if r.enc != encPrefixes {
		out.Data = r.appendAfterLengths(out.Data, out.Offsets[at:], from, sel)
	} else if b := r.prefixedBlock(); r.err == nil {
		out.Data = b.appendRows(out.Data, out.Offsets[at:], from, sel)
	}
	if len(out.Data) > math.MaxInt32 {
		r.check(errLongText)
	}
	if to < r.rows {
		r.src = nil // The rest belongs to later rows.
	}
}

// appendAfterLengths is appendStrings for the encodings that begin with a length for each row.
func (r *blockReader) appendAfterLengths(dst []byte, ends []int32, from int, sel []int32) []byte {
	lengths := r.integers(r.rows, 0, from+len(ends))
	rows := stringRows{lengths[from:], ends, r.sum(lengths[:from]), r.sum(lengths[from:]), sel}
	switch {
	case r.err != nil:
		return dst
	case r.enc == encSymbols:
		return r.appendFromSymbols(dst, rows)
	case r.enc == encHex:
		return r.appendFromHex(dst, rows)
	}
	return r.appendFromText(dst, rows)
}

// sum checks and adds lengths.
func (r *blockReader) sum(lengths []int64) int {
	var total, all int64
	for _, n := range lengths {
		total, all = total+n, all|n
	}
	if uint64(total|all) > math.MaxInt32 {
		r.check(errLongText)
	}
	return int(total)
}

// stringRows is the consecutive rows of a block that are being decoded.
type stringRows struct {
	lengths       []int64 // as stored
	ends          []int32 // to be set
	skipped, size int     // the sums of the lengths of the earlier rows, and of these
	sel           []int32 // the wanted rows that are still to come; nil for all
}

// wants must be called for each row in turn.
func (s *stringRows) wants(row int) bool {
	wanted := s.sel == nil
	for len(s.sel) > 0 && int(s.sel[0]) == row {
		wanted, s.sel = true, s.sel[1:]
	}
	return wanted
}

func (r *blockReader) appendFromText(dst []byte, rows stringRows) []byte {
	end := int32(len(dst))
	for i, n := range rows.lengths {
		end += int32(n)
		rows.ends[i] = end
	}
	if r.flags&flagCompressed != 0 {
		dst, err := appendFromZstd(dst, r.bytes(len(r.src)), rows.size)
		r.check(err)
		return dst
	}
	r.bytes(rows.skipped)
	data := r.bytes(rows.size)
	return append(withRoom(dst, len(data)), data...)
}

func (r *blockReader) appendFromSymbols(dst []byte, rows stringRows) []byte {
	noteRead(readSymbols)
	total, table := r.count(math.MaxInt32-fsst.MaxSymbol), r.shared.symbols
	r.bytes(rows.skipped)
	codes := r.bytes(rows.size)
	if r.err != nil || table == nil {
		r.fail("compressed text without its symbols")
		return dst
	}
	room := min(total, fsst.MaxSymbol*len(codes)) + fsst.MaxSymbol
	dst = withRoom(dst, room)
	start := len(dst)
	// ends[i] is the length of the text of i codes.
	ends := r.takeInt32(len(codes) + 1)
	ends[0] = 0
	if rows.sel == nil || 3*len(rows.sel) > r.rows { // A loop for each row would be mispredicted at its end.
		ok := table.Decode(dst[start:start+room], codes, ends[1:])
		at := int64(0)
		for i, n := range rows.lengths {
			at += n
			rows.ends[i] = int32(start) + ends[at]
		}
		if size := int(ends[at]); ok && (size == total || len(rows.lengths) < r.rows) {
			return dst[:start+size]
		}
		r.check(errSymbols)
		return dst
	}
	for i, n := range rows.lengths {
		if rows.wants(i) {
			if !table.Decode(dst[len(dst):start+room], codes[:n], ends[1:]) {
				r.check(errSymbols)
				break
			}
			dst = dst[:len(dst)+int(ends[n])]
		}
		rows.ends[i], codes = int32(len(dst)), codes[n:]
	}
	return dst
}

func (r *blockReader) appendFromHex(dst []byte, rows stringRows) []byte {
	noteRead(readHex)
	pattern := newHexPattern(r.bytes(r.count(maxHexPattern)))
	length, pairs := len(pattern.example), len(pattern.pairs)
	if pairs == 0 {
		r.fail("hexadecimal strings without digits")
		return dst
	}
	r.bytes(rows.skipped / length * pairs)
	digits := r.bytes(rows.size / length * pairs)
	if r.err != nil {
		return dst
	}
	dst = withRoom(dst, rows.size)
	for i, n := range rows.lengths {
		switch wanted := rows.wants(i); {
		case n == 0:
		case n != int64(length):
			r.fail("a hexadecimal string of %d bytes among those of %d", n, length)
			return dst
		case wanted:
			dst, digits = pattern.appendString(dst, digits), digits[pairs:]
		default:
			digits = digits[pairs:]
		}
		rows.ends[i] = int32(len(dst))
	}
	return dst
}
