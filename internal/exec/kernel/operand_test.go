package kernel

import (
	"math"
	"testing"

	"skein/catalog"
	"skein/columnar"
)

func TestConstantOperandKeepsTheSignOfZero(t *testing.T) {
	var o operand[float64]
	for _, x := range []float64{0, math.Copysign(0, -1), 0} {
		v := columnar.NewConst(catalog.Double, columnar.Bytes([]float64{x}), 3)
		if got := o.of(v, 3, nil)[2]; math.Signbit(got) != math.Signbit(x) {
			t.Errorf("the constant %v is read as %v", x, got)
		}
	}
}
