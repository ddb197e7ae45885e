package eval

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
)

// maxPooledBytes is the length of the longest string in a pool.
const maxPooledBytes = 64

// textPool is a bounded dictionary that grows. A string keeps its code, so consumers see one
// dictionary for many batches. The zero value is empty.
type textPool struct {
	codes   map[string]int32
	data    []byte
	offsets []int32
	last    int32            // the code that was asked for last; neighbouring rows often have the same string
	shown   *columnar.Vector // nil if strings were added since the last call of dictionary
}

// code returns the code of a string. It returns false if the pool has no room for it.
func (p *textPool) code(s []byte) (int32, bool) {
	if len(p.codes) > 0 && string(s) == string(p.data[p.offsets[p.last]:p.offsets[p.last+1]]) {
		return p.last, true
	}
	if code, ok := p.codes[string(s)]; ok {
		p.last = code
		return code, true
	}
	if len(s) > maxPooledBytes || len(p.codes) >= threshold.MemoValues.Int() {
		return 0, false
	}
	if p.codes == nil {
		p.codes = map[string]int32{}
	}
	if p.offsets == nil {
		p.offsets, p.data = []int32{0}, []byte{}
	}
	code := int32(len(p.codes))
	p.last = code
	p.codes[string(s)], p.data, p.shown = code, append(p.data, s...), nil
	p.offsets = append(p.offsets, int32(len(p.data)))
	return code, true
}

// reset removes all strings. The dictionaries that were handed out stay valid.
func (p *textPool) reset() {
	clear(p.codes)
	*p = textPool{codes: p.codes}
}

// dictionary returns the strings as a vector that never changes.
func (p *textPool) dictionary(dt arrow.DataType) *columnar.Vector {
	if p.shown == nil {
		n, size := len(p.codes), len(p.data)
		p.shown = &columnar.Vector{Type: dt, Len: n, Offsets: p.offsets[: n+1 : n+1], Data: p.data[:size:size]}
	}
	return p.shown
}
