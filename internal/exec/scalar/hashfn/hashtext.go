package hashfn

import (
	"encoding/binary"
	"math/bits"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

func init() {
	scalar.Register(
		&scalar.Function{Name: "hashtext", Total: true, Doc: "PostgreSQL's 32-bit hash of a text.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Text}, Result: scalar.Returns(catalog.Integer), Make: makeTextHash[int32]}}},
		&scalar.Function{Name: "hashtextextended", Total: true, Doc: "PostgreSQL's 64-bit hash of a text, with a seed.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Text, scalar.Int8}, Result: scalar.Returns(catalog.BigInt), Make: makeTextHash[int64]}}},
	)
}

func makeTextHash[T int32 | int64](*kernel.CallSite) (kernel.Func, error) {
	return func(f *kernel.Frame) error {
		out := kernel.FixedOut[T](f)
		return f.Each(func(i int) error {
			var seed int64
			if len(f.Args) == 2 {
				seed = kernel.At[int64](f.Args[1], i)
			}
			out[i] = T(lookup3(f.Args[0].BytesAt(i), uint64(seed)))
			return nil
		})
	}, nil
}

// lookup3 is Bob Jenkins's hash, with the results that PostgreSQL has on little-endian machines.
func lookup3(text []byte, seed uint64) uint64 {
	start := 0x9e3779b9 + 3923095 + uint32(len(text))
	a, b, c := start, start, start
	if seed != 0 {
		a, b, c = lookup3Mix(a+uint32(seed>>32), b+uint32(seed), c)
	}
	for ; len(text) >= 12; text = text[12:] {
		a, b, c = lookup3Mix(a+word(text), b+word(text[4:]), c+word(text[8:]))
	}
	var tail [12]byte
	copy(tail[:], text)
	return lookup3Final(a+word(tail[:]), b+word(tail[4:]), c+word(tail[8:])<<8)
}

func word(b []byte) uint32 { return binary.LittleEndian.Uint32(b) }

// lookup3Mix changes one word in each step, and passes the roles of the words on.
func lookup3Mix(a, b, c uint32) (uint32, uint32, uint32) {
	for _, turn := range [...]int{4, 6, 8, 16, 19, 4} {
		a, b, c = b, c+b, (a-c)^bits.RotateLeft32(c, turn)
	}
	return a, b, c
}

func lookup3Final(a, b, c uint32) uint64 {
	for _, turn := range [...]int{14, 11, 25, 16, 4, 14, 24} {
		a, b, c = b, (c^b)-bits.RotateLeft32(b, turn), a
	}
	return uint64(a)<<32 | uint64(b) // Seven steps have moved the roles on by one.
}
