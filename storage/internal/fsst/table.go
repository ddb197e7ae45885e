// Package fsst compresses strings with a static table of symbols, after the idea of FSST (fast static symbol table).
//
// A code of one byte stands for a symbol, so each string decodes without its neighbours. Unlike in FSST, a symbol has up
// to 32 bytes, which suits the fixed phrases of logs and URLs.
package fsst

import (
	"errors"
	"unsafe"

	"skein/internal/base/simd"
)

const (
	// MaxSymbol is the length of the longest symbol.
	MaxSymbol = simd.SymbolBytes
	// escape is the code that precedes a literal byte. All lower codes may have symbols.
	escape = simd.Escape
)

var errMalformed = errors.New("malformed symbols of compressed text")

// text is the bytes of a symbol, followed by zeros.
type text [MaxSymbol / 8]uint64

func (t *text) bytes() []byte { return (*[MaxSymbol]byte)(unsafe.Pointer(t))[:] }

// Table decodes strings. A code without a symbol has the length 0. It is immutable.
type Table struct{ simd.Symbols }

func (t *Table) text(code int) *text { return (*text)(&t.Texts[code]) }

// TableBytes is the memory of a Table.
const TableBytes = int(unsafe.Sizeof(Table{}))

// Append appends the stored form: each symbol behind its length, in the order of the codes.
func (t *Table) Append(dst []byte) []byte {
	for code := 0; t.Lengths[code] > 0; code++ {
		dst = append(append(dst, t.Lengths[code]), t.text(code).bytes()[:t.Lengths[code]]...)
	}
	return dst
}

// ReadTable reverses Append.
func ReadTable(src []byte) (*Table, error) {
	t := new(Table)
	for code := 0; len(src) > 0; code++ {
		n := int(src[0])
		if fits := 0 < n && n <= MaxSymbol && n < len(src); !fits || code == escape {
			return nil, errMalformed
		}
		copy(t.text(code).bytes(), src[1:1+n])
		t.Lengths[code], src = uint8(n), src[1+n:]
	}
	return t, nil
}
