// Command products writes the kernels of the distances between vectors.
package main

import (
	"fmt"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

func main() {
	for _, x := range []uint8{4, 8} {
		for _, y := range []uint8{4, 8} {
			sumProducts(x, y)
		}
	}
	build.Generate()
}

// pointers loads the addresses of an array of four slices.
func pointers(param string) (rows [4]reg.Register) {
	const sliceBytes = 24
	slices := build.Load(build.Param(param), build.GP64())
	for k := range rows {
		rows[k] = build.GP64()
		build.MOVQ(operand.Mem{Base: slices, Disp: k * sliceBytes}, rows[k])
	}
	return rows
}

// transposed loads the elements i to i+3 of four rows as doubles. Each register gets one element of all rows.
func transposed(rows [4]reg.Register, i reg.Register, width uint8) (elements [4]reg.VecVirtual) {
	const prefetchBytes = 4096 // The processor's own prefetcher does not follow four short rows.
	var loaded, pairs [4]reg.VecVirtual
	for k, row := range rows {
		loaded[k], pairs[k], elements[k] = build.YMM(), build.YMM(), build.YMM()
		at := operand.Mem{Base: row, Index: i, Scale: width}
		if width == 4 {
			build.VCVTPS2PD(at, loaded[k])
		} else {
			build.VMOVUPD(at, loaded[k])
		}
		build.PREFETCHT0(at.Offset(prefetchBytes))
	}
	for k := 0; k < 4; k += 2 {
		build.VUNPCKLPD(loaded[k+1], loaded[k], pairs[k])
		build.VUNPCKHPD(loaded[k+1], loaded[k], pairs[k+1])
	}
	for k := range 2 {
		build.VPERM2F128(operand.U8(0x20), pairs[k+2], pairs[k], elements[k])
		build.VPERM2F128(operand.U8(0x31), pairs[k+2], pairs[k], elements[k+2])
	}
	return elements
}

// sumProducts writes the kernel for elements of the given bytes. n is a positive multiple of four.
func sumProducts(xWidth, yWidth uint8) {
	name := fmt.Sprintf("sumProducts%dx%dAVX2", 8*xWidth, 8*yWidth)
	build.TEXT(name, build.NOSPLIT, "func(sums *[4][4]float64, x, y *byte, n int)")
	build.Pragma("noescape")
	x, y := pointers("x"), pointers("y")
	n, i := build.Load(build.Param("n"), build.GP64()), build.GP64()
	var sums [4]reg.VecVirtual
	for k := range sums {
		sums[k] = build.YMM()
		build.VXORPD(sums[k], sums[k], sums[k])
	}
	build.XORQ(i, i)
	build.Label("loop")
	xs, ys := transposed(x, i, xWidth), transposed(y, i, yWidth)
	for e := range 4 {
		d := build.YMM()
		build.VSUBPD(ys[e], xs[e], d)
		for k, factors := range [4][2]reg.VecVirtual{{xs[e], xs[e]}, {ys[e], ys[e]}, {xs[e], ys[e]}, {d, d}} {
			product := build.YMM() // A fused multiplication would round differently from the portable loop.
			build.VMULPD(factors[0], factors[1], product)
			build.VADDPD(product, sums[k], sums[k])
		}
	}
	build.ADDQ(operand.U8(4), i)
	build.CMPQ(i, n)
	build.JLT(operand.LabelRef("loop"))
	out := build.Load(build.Param("sums"), build.GP64())
	for k, sum := range sums {
		build.VMOVUPD(sum, operand.Mem{Base: out, Disp: 32 * k})
	}
	build.VZEROUPPER()
	build.RET()
}
