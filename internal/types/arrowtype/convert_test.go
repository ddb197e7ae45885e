package arrowtype

import (
	"math"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/float16"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/columnar"
)

func TestEachHalfFloatComesBack(t *testing.T) {
	b := array.NewFloat16Builder(memory.DefaultAllocator)
	for bits := range 1 << 16 {
		b.Append(float16.FromBits(uint16(bits)))
	}
	v, err := columnar.FromArrow(b.NewArray(), nil)
	if err != nil {
		t.Fatal(err)
	}
	values := columnar.Values[float32](v)
	if values[1] != 0x1p-24 || values[0x83ff] != -1023*0x1p-24 {
		t.Errorf("subnormal numbers became %g and %g", values[1], values[0x83ff])
	}
	for bits, x := range values {
		if math.IsNaN(float64(x)) {
			continue
		}
		storedByRelease := float16.FromBits(uint16(bits)).Float32()
		for _, stored := range []float32{x, storedByRelease} {
			if got, kept := toHalf(stored); !kept || got != uint16(bits) {
				t.Fatalf("%#x is stored as %g, and comes back as %#x", bits, stored, got)
			}
		}
	}
	if _, kept := toHalf(0x1p-25); kept {
		t.Error("a number between two half floats was accepted")
	}
}
