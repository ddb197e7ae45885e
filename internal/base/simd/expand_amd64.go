package simd

//go:noescape
func expandRunsAVX2(out *int64, room int, lengths, values *int64, n int) (done, at int)

//go:noescape
func expandSymbolsAVX2(dst *byte, last int, codes *byte, n int, ends *int32, s *Symbols) (done, size int)

func expandRunsVector(out, lengths, values []int64) (done, at int) {
	const overhang = 8 // The kernel writes eight values at a time.
	if !enabled || len(out) <= overhang || len(lengths) == 0 {
		return 0, 0
	}
	return expandRunsAVX2(&out[0], len(out)-overhang, &lengths[0], &values[0], len(lengths))
}

func (s *Symbols) expandVector(dst, codes []byte, ends []int32) (done, size int) {
	const step = 4 // codes; one more follows if the last is an escape
	if !enabled || len(dst) < step*SymbolBytes || len(codes) <= step {
		return 0, 0
	}
	return expandSymbolsAVX2(&dst[0], len(dst)-step*SymbolBytes, &codes[0], len(codes)-step, &ends[0], s)
}
