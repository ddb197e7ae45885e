package mathfn

import (
	crand "crypto/rand"
	"fmt"
	"math/rand/v2"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() { scalar.Register(randomFunctions()...) }

// randomFunctions draw a new value for every row of every execution. Numbers
// come from the runtime's ChaCha8 generators, which are seeded by the operating
// system; UUIDs from the operating system itself.
func randomFunctions() []*scalar.Function {
	return []*scalar.Function{
		{Name: "random", Volatility: scalar.Volatile, Doc: "A random number, at least 0 and below 1; with two arguments, a whole number from the first to the second.",
			Overloads: []scalar.Overload{
				{Result: scalar.Returns(catalog.Double), Make: scalar.Plain(func(f *kernel.Frame) error {
					out := kernel.FixedOut[float64](f)
					for i := range out {
						out[i] = rand.Float64()
					}
					return nil
				})},
				{Params: []scalar.Kind{scalar.Int4, scalar.Int4}, Result: scalar.Returns(catalog.Integer), Make: scalar.Plain(randomBetween[int32])},
				{Params: []scalar.Kind{scalar.Int8, scalar.Int8}, Result: scalar.Returns(catalog.BigInt), Make: scalar.Plain(randomBetween[int64])},
			}},
		{Name: "gen_random_uuid", Volatility: scalar.Volatile, NeverNull: true, Doc: "A random UUID (version 4).", Overloads: []scalar.Overload{
			{Result: scalar.Returns(catalog.UUID), Make: scalar.Plain(randomUUIDs)}}},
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
