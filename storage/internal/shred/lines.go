package shred

import (
	"math/bits"
	"slices"
	"unsafe"
)

// lines is the text of each row of a strip. One field after another is appended to all its rows, in a loop that has no
// branch on the field's kind.
type lines [stripRows][]byte

// texts is the values that one field has in a strip.
type texts struct {
	data  []byte
	spans [stripRows]span
}

type span struct{ from, to int32 }

// frame is the text around each value of a field.
type frame struct {
	before    []byte // has room for shortText bytes
	after     [4]byte
	afterSize int
}

var noFrame = newFrame(nil, "")

func newFrame(before []byte, after string) (f frame) {
	f.before, f.afterSize = slices.Grow(before, max(shortText-len(before), 0)), copy(f.after[:], after)
	return f
}

// shortText is the most bytes that are copied without a call.
const shortText = 32

// copyShort copies shortText bytes. The caller has checked that both sides have them.
func copyShort(dst, src unsafe.Pointer) {
	to, from := (*[2][shortText / 2]byte)(dst), (*[2][shortText / 2]byte)(src)
	to[0] = from[0]
	to[1] = from[1]
}

func pointer(b []byte, at int) unsafe.Pointer {
	return unsafe.Add(unsafe.Pointer(unsafe.SliceData(b)), at)
}

// append appends one value to each of some rows.
func (l *lines) append(rows uint64, f *frame, values *texts) {
	for i := uint(0); rows != 0; i, rows = i+1, rows&(rows-1) {
		if len(f.before) <= shortText {
			if rows, i = l.appendShort(rows, f, values, i); rows == 0 {
				return
			}
		}
		line, value := &l[bits.TrailingZeros64(rows)], values.data[values.spans[i].from:values.spans[i].to]
		dst := slices.Grow(*line, len(f.before)+len(value)+3*shortText)
		*line = append(append(append(dst, f.before...), value...), f.after[:f.afterSize]...)
	}
}

// appendShort is append from value i on, up to the first that is long or lacks room. It returns where it has stopped.
func (l *lines) appendShort(rows uint64, f *frame, values *texts, i uint) (uint64, uint) {
	for ; rows != 0; i, rows = i+1, rows&(rows-1) {
		line, s := &l[bits.TrailingZeros64(rows)&(stripRows-1)], values.spans[i%stripRows]
		at, from, size := len(*line), int(uint32(s.from)), int(uint32(s.to-s.from))
		if size > shortText || from+shortText > len(values.data) || at+3*shortText > cap(*line) {
			break
		}
		dst := pointer(*line, at)
		copyShort(dst, pointer(f.before, 0))
		dst = unsafe.Add(dst, len(f.before))
		copyShort(dst, pointer(values.data, from))
		*(*[4]byte)(unsafe.Add(dst, size)) = f.after
		*line = (*line)[:at+len(f.before)+size+f.afterSize]
	}
	return rows, i
}

// closeObjects replaces the separator after the last member, if there is one, by the end of a frame.
func (l *lines) closeObjects(rows uint64, f *frame) {
	for ; rows != 0; rows &= rows - 1 {
		line := &l[bits.TrailingZeros64(rows)]
		at := len(*line)
		if (*line)[at-1] != '{' {
			at -= len(separator)
		}
		*line = (*line)[:at]
		*line = append(*line, f.after[0], f.after[1], f.after[2])
		*line = (*line)[:at+f.afterSize]
	}
}
