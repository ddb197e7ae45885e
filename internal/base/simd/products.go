package simd

//go:generate go run -C gen ./products -out ../productkernels_amd64.s -stubs ../productkernels_amd64.go -pkg simd

// Products has the sums of products of the vectors X, Y and D = X - Y.
type Products struct{ XX, YY, XY, DD float64 }

// SumProducts computes the Products of four pairs of vectors. y[k] must be as long as x[k].
// Each pair takes one lane, so its terms are added in order and the kernel rounds as the portable loop does.
func SumProducts[X, Y float32 | float64](out *[4]Products, x *[4][]X, y *[4][]Y) {
	var sums [4][4]float64
	shortest := len(x[0])
	for k := range x {
		shortest = min(shortest, len(x[k]), len(y[k]))
	}
	done := sumProductsVector(&sums, x, y, shortest)
	for k := range out {
		s, ys := Products{sums[0][k], sums[1][k], sums[2][k], sums[3][k]}, y[k][done:]
		for i, element := range x[k][done:] {
			a, b := float64(element), float64(ys[i])
			s = Products{s.XX + a*a, s.YY + b*b, s.XY + a*b, s.DD + (a-b)*(a-b)}
		}
		out[k] = s
	}
}
