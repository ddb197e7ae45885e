package mathfn

import (
	crand "crypto/rand"
	"fmt"
	"math/big"
	"math/bits"
	"math/rand/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

func init() { scalar.Register(randomFunctions()...) }

// randomFunctions draw a new value for every row of every execution. Numbers
// come from the runtime's ChaCha8 generators, which are seeded by the operating
// system; UUIDs from the operating system itself.
func randomFunctions() []*scalar.Function {
	bounds := []string{"min", "max"}
	decimal, exact := alignedForm(randomDecimal), ofNumerics(randomNumeric)
	decimal.Names, exact.Names = bounds, bounds
	return []*scalar.Function{
		{Name: "random", Volatility: scalar.Volatile, Doc: "A random number, at least 0 and below 1; with two arguments, a number of their scale from the first to the second.",
			Overloads: []scalar.Overload{
				{Result: scalar.Returns(catalog.Double), Make: scalar.Plain(func(f *kernel.Frame) error {
					out := kernel.FixedOut[float64](f)
					for i := range out {
						out[i] = rand.Float64()
					}
					return nil
				})},
				{Params: []scalar.Kind{scalar.Int4, scalar.Int4}, Names: bounds, Result: scalar.Returns(catalog.Integer), Make: scalar.Plain(randomBetween[int32])},
				{Params: []scalar.Kind{scalar.Int8, scalar.Int8}, Names: bounds, Result: scalar.Returns(catalog.BigInt), Make: scalar.Plain(randomBetween[int64])},
				decimal, exact,
			}},
		{Name: "random_normal", Volatility: scalar.Volatile, Doc: "A random number from a normal distribution.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Double, scalar.Double}, Names: []string{"mean", "stddev"}, Defaults: []string{"0", "1"}, Result: scalar.Returns(catalog.Double),
				Make: scalar.Plain(kernel.PerRow2(func(mean, stddev float64) (float64, error) { return mean + stddev*rand.NormFloat64(), nil }))}}},
		{Name: "gen_random_uuid", Volatility: scalar.Volatile, NeverNull: true, Doc: "A random UUID (version 4).", Overloads: []scalar.Overload{
			{Result: scalar.Returns(catalog.UUID), Make: scalar.Plain(randomUUIDs)}}},
		{Name: "uuidv4", Volatility: scalar.Volatile, NeverNull: true, Gate: compat.NewerFunctions, Doc: "The same as gen_random_uuid.",
			Overloads: []scalar.Overload{{Result: scalar.Returns(catalog.UUID), Make: scalar.Plain(randomUUIDs)}}},
	}
}

// randomBetween draws whole numbers from a range, its ends included.
func randomBetween[T int32 | int64](f *kernel.Frame) error {
	out := kernel.FixedOut[T](f)
	return f.Each(func(i int) error {
		low, high := kernel.At[T](f.Args[0], i), kernel.At[T](f.Args[1], i)
		if low > high {
			return sqlstate.New(sqlstate.InvalidParameter, "the lower bound of random, %d, is above the upper one, %d", low, high)
		}
		if span := uint64(int64(high)) - uint64(int64(low)) + 1; span != 0 {
			out[i] = T(uint64(int64(low)) + rand.Uint64N(span))
		} else { // all of BIGINT
			out[i] = T(rand.Uint64())
		}
		return nil
	})
}

func randomDecimal(z, low, high *big.Int) error {
	if low.Cmp(high) > 0 {
		return sqlstate.New(sqlstate.InvalidParameter, "the lower bound of random is above the upper one")
	}
	span := high.Add(high.Sub(high, low), z.SetInt64(1))
	// With 128 bits more than the span, the bias of the remainder is negligible.
	random := z.Bits()[:0]
	for range len(span.Bits()) + 128/bits.UintSize {
		random = append(random, big.Word(rand.Uint()))
	}
	z.Add(z.Mod(z.SetBits(random), span), low)
	return nil
}

func randomNumeric(low, high numeric.Value) (numeric.Value, error) {
	span := high.Plus(low.Neg())
	if !span.IsFinite() {
		return span, sqlstate.New(sqlstate.InvalidParameter, "the bounds of random cannot be NaN or infinite")
	}
	var offset big.Int
	err := randomDecimal(&offset, new(big.Int), new(big.Int).Set(span.Big()))
	return low.Plus(numeric.FromBig(&offset, span.Scale())), err
}

const uuidBytes = 16

// randomUUIDs fills the rows with random bits and sets the version, 4, and the
// variant of RFC 9562.
func randomUUIDs(f *kernel.Frame) error {
	out := kernel.FixedOut[[uuidBytes]byte](f)
	if _, err := crand.Read(columnar.Bytes(out)); err != nil {
		return fmt.Errorf("drawing random UUIDs: %w", err)
	}
	for i := range out {
		out[i][6] = out[i][6]&0x0f | 0x40
		out[i][8] = out[i][8]&0x3f | 0x80
	}
	return nil
}
