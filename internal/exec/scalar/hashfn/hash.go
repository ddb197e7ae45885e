// Package hashfn holds the SQL functions that hash values.
package hashfn

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/vec"
)

func init() {
	scalar.Register(&scalar.Function{
		Name: "skein_hash", NonStrict: true, NeverNull: true,
		Doc: "A 64-bit hash of the arguments. It is not cryptographic, and may differ between releases.",
		Overloads: []scalar.Overload{{
			Params: []scalar.Kind{scalar.Any}, Variadic: true, Match: asTheyAre, Result: scalar.Returns(catalog.BigInt), Make: makeHash,
		}},
	})
}

func asTheyAre(args []arrow.DataType) []arrow.DataType {
	types := slices.Clone(args)
	for i, dt := range types {
		if dt.ID() == arrow.NULL {
			types[i] = catalog.Text
		}
	}
	return types
}

func makeHash(*kernel.CallSite) (kernel.Func, error) {
	var hasher hashing.PartitionHasher
	return func(f *kernel.Frame) error {
		for len(hasher.Keys) < len(f.Args) {
			hasher.Keys = append(hasher.Keys, len(hasher.Keys))
		}
		out := kernel.FixedOut[int64](f)
		for i, hash := range hasher.Hash(&columnar.Batch{Len: f.N, Sel: f.Sel, Cols: f.Args}) {
			out[vec.RowAt(f.Sel, i)] = int64(hash)
		}
		return nil
	}, nil
}
