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
	s := [3]uint32{start, start, start}
	mix := func(a, b, c uint32) {
		s[0], s[1], s[2] = s[0]+a, s[1]+b, s[2]+c
		for i, turn := range [...]int{4, 6, 8, 16, 19, 4} {
			x, y, z := i%3, (i+1)%3, (i+2)%3
			s[x] = (s[x] - s[z]) ^ bits.RotateLeft32(s[z], turn)
			s[z] += s[y]
		}
	}
	if seed != 0 {
		mix(uint32(seed>>32), uint32(seed), 0)
	}
	word := binary.LittleEndian.Uint32
	for ; len(text) >= 12; text = text[12:] {
		mix(word(text), word(text[4:]), word(text[8:]))
	}
	var tail [12]byte
	copy(tail[:], text)
	s[0], s[1], s[2] = s[0]+word(tail[:]), s[1]+word(tail[4:]), s[2]+word(tail[8:])<<8
	for i, turn := range [...]int{14, 11, 25, 16, 4, 14, 24} {
		x, y := (i+2)%3, (i+1)%3
		s[x] = (s[x] ^ s[y]) - bits.RotateLeft32(s[y], turn)
	}
	return uint64(s[1])<<32 | uint64(s[2])
}
