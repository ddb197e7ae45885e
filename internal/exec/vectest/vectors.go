package vectest

import (
	"math/rand/v2"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
)

// IntBatch returns a batch with one BIGINT column.
func IntBatch(vals ...int64) *columnar.Batch {
	return &columnar.Batch{Len: len(vals), Cols: []*columnar.Vector{{Type: catalog.BigInt, Len: len(vals), Data: columnar.Bytes(vals)}}}
}

// Ints returns a vector of a 4-byte or 8-byte type in which value i is f(i).
func Ints(t arrow.DataType, n int, f func(i int) int64) *columnar.Vector {
	v := &columnar.Vector{Type: t, Len: n}
	if columnar.Width(t) == 4 {
		s := make([]int32, n)
		for i := range s {
			s[i] = int32(f(i))
		}
		v.Data = columnar.Bytes(s)
		return v
	}
	s := make([]int64, n)
	for i := range s {
		s[i] = f(i)
	}
	v.Data = columnar.Bytes(s)
	return v
}

// Flags returns a dictionary-encoded vector of n random characters from values.
func Flags(n int, values string) *columnar.Vector {
	dict := &columnar.Vector{Type: catalog.Text, Offsets: []int32{0}, Data: []byte(values), Len: len(values)}
	v := &columnar.Vector{Type: catalog.Text, Dict: dict, Len: n, Codes: make([]int32, n)}
	for i := range values {
		dict.Offsets = append(dict.Offsets, int32(i+1))
	}
	for i := range v.Codes {
		v.Codes[i] = int32(rand.IntN(len(values)))
	}
	return v
}

// IntVector returns a BIGINT vector.
func IntVector(vals []int64) *columnar.Vector {
	return &columnar.Vector{Type: catalog.BigInt, Len: len(vals), Data: columnar.Bytes(vals)}
}
