//go:build !amd64

package numericvec

// vectorized is always 0 here, so nothing calls these.

func changesAVX2(*[4]int64, *int64, int, int64)                  { panic("unreachable") }
func offsetAVX2(_, _ *int64, _ int, _ int64)                     { panic("unreachable") }
func productsAVX2(_, _ *int64, _ int, _ int64, _ *int64)         { panic("unreachable") }
func sumsAVX2(_, _ *int64, _ int, _ int64, _ *int64, _, _ int64) { panic("unreachable") }
