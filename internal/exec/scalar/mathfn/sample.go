package mathfn

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	scalar.Register(&scalar.Function{
		Name: "sample_row", NonStrict: true, NeverNull: true,
		Doc: "The filter of TABLESAMPLE. The arguments are percentage, seed, tablet and row id.",
		Overloads: []scalar.Overload{{
			Params: []scalar.Kind{scalar.Double, scalar.Double, scalar.Int8, scalar.Int8},
			Result: scalar.Returns(catalog.Boolean), Make: scalar.Plain(sampleRows),
		}},
	})
}

// sampleRows draws one number for each row from the seed and the row's identity.
func sampleRows(f *kernel.Frame) error {
	out := kernel.FixedOut[bool](f)
	return f.Each(func(i int) error {
		percent := kernel.At[float64](f.Args[0], i)
		if f.Args[0].IsNull(i) || !(percent >= 0 && percent <= 100) {
			return sqlstate.New(sqlstate.InvalidSampleArgument, "the percentage of TABLESAMPLE must be between 0 and 100")
		}
		if f.Args[1].IsNull(i) {
			return sqlstate.New(sqlstate.InvalidSampleRepeat, "the seed of REPEATABLE must not be NULL")
		}
		var key [24]byte
		for k, v := range f.Args[1:] {
			binary.LittleEndian.PutUint64(key[8*k:], kernel.At[uint64](v, i))
		}
		out[i] = float64(xxhash.Sum64(key[:])>>11) < percent/100*(1<<53)
		return nil
	})
}
