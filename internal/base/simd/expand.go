package simd

import "unsafe"

// ExpandRuns fills out with each of the values as often as its length says. It reports false unless all lengths are
// positive and add up to the length of out.
func ExpandRuns(out, lengths, values []int64) bool {
	values = values[:len(lengths)]
	done, at := expandRunsVector(out, lengths, values)
	for i, length := range lengths[done:] {
		if length < 1 || length > int64(len(out)-at) {
			return false
		}
		run, value := out[at:at+int(length)], values[done+i]
		for k := range run {
			run[k] = value
		}
		at += len(run)
	}
	return at == len(out)
}

// SymbolBytes is the greatest length of a symbol.
const SymbolBytes = 32

// Symbols gives each code a short text.
type Symbols struct {
	Texts   [256][SymbolBytes / 8]uint64 // the bytes in the order of memory
	Lengths [256]uint8                   // at most SymbolBytes
}

// Escape is the code that stands for the byte after it. Its length must be 0.
const Escape = 255

// Decode writes the text of some codes to dst, and sets ends[i] to its length after codes[i]. It needs SymbolBytes more bytes
// after the text, which it may overwrite. It reports false if those are missing, or if the codes end in an escape.
func (s *Symbols) Decode(dst, codes []byte, ends []int32) bool {
	out, last := unsafe.Pointer(unsafe.SliceData(dst)), len(dst)-SymbolBytes
	ends = ends[:len(codes)]
	done, n := s.expandVector(dst, codes, ends)
	for i := uint(done); i < uint(len(codes)); i++ {
		if n > last {
			return false
		}
		// The compiler copies 16 bytes inline, but calls a function for more bytes that may overlap.
		code := codes[i]
		to, from := (*[2][16]byte)(unsafe.Add(out, n)), (*[2][16]byte)(unsafe.Pointer(&s.Texts[code]))
		to[0] = from[0]
		to[1] = from[1]
		n += int(s.Lengths[code])
		ends[i] = int32(n)
		if code == Escape {
			if i++; i >= uint(len(codes)) {
				return false
			}
			n++
			to[0][0], ends[i] = codes[i], int32(n)
		}
	}
	return true
}

// DecodeText is Decode for a caller that needs only the whole text, whose length it returns. It is faster, unless many
// symbols have more than half of SymbolBytes.
func (s *Symbols) DecodeText(dst, codes []byte) (size int, ok bool) {
	done, size := s.expandTextVector(dst, codes)
	for i := done; i < len(codes); i++ {
		if size > len(dst)-SymbolBytes {
			return 0, false
		}
		code := codes[i]
		to, from := (*[2][16]byte)(unsafe.Pointer(&dst[size])), (*[2][16]byte)(unsafe.Pointer(&s.Texts[code]))
		to[0] = from[0]
		to[1] = from[1]
		size += int(s.Lengths[code])
		if code == Escape {
			i++
			if i == len(codes) {
				return 0, false
			}
			to[0][0] = codes[i]
			size++
		}
	}
	return size, true
}

// Measure is Decode without the text.
func (s *Symbols) Measure(codes []byte, ends []int32) bool {
	ends, n := ends[:len(codes)], int32(0)
	for i := uint(0); i < uint(len(codes)); i++ {
		code := codes[i]
		n += int32(s.Lengths[code])
		ends[i] = n
		if code == Escape {
			i++
			if i >= uint(len(codes)) {
				return false
			}
			n++
			ends[i] = n
		}
	}
	return true
}
