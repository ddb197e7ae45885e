package simd

//go:noescape
func expandRunsAVX2(out *int64, room int, lengths, values *int64, n int) (done, at int)

//go:noescape
func expandSymbolsAVX2(dst *byte, last int, codes *byte, n int, ends *int32, s *Symbols) (done, size int)

//go:noescape
func expandTextAVX2(dst *byte, last int, codes *byte, n int, s *Symbols) (done, size int)

func expandRunsVector(out, lengths, values []int64) (done, at int) {
	const overhang = 8 // The kernel writes eight values at a time.
	if !enabled || len(out) <= overhang || len(lengths) == 0 {
		return 0, 0
	}
	return expandRunsAVX2(&out[0], len(out)-overhang, &lengths[0], &values[0], len(lengths))
}

// symbolStep is the codes in one step of the kernels. One more follows if the last is an escape.
const symbolStep = 4

func hasSymbolStep(dst, codes []byte) bool {
	return enabled && len(dst) >= symbolStep*SymbolBytes && len(codes) > symbolStep
}

func (s *Symbols) expandVector(dst, codes []byte, ends []int32) (done, size int) {
	if !hasSymbolStep(dst, codes) {
		return 0, 0
	}
	return expandSymbolsAVX2(&dst[0], len(dst)-symbolStep*SymbolBytes, &codes[0], len(codes)-symbolStep, &ends[0], s)
}

func (s *Symbols) expandTextVector(dst, codes []byte) (done, size int) {
	if !hasSymbolStep(dst, codes) {
		return 0, 0
	}
	return expandTextAVX2(&dst[0], len(dst)-symbolStep*SymbolBytes, &codes[0], len(codes)-symbolStep, s)
}
