// Command floats writes the AVX-512 kernels of package floats.
package main

import (
	"math"

	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

type (
	op          = operand.Op
	u8          = operand.U8
	instruction = func(...op)
)

// Predicates of VCMPPD and classes of VFPCLASSPD.
const (
	less, notEqual                 = u8(0x11), u8(0x04)
	zero, notFinite, notPlusNormal = u8(0x06), u8(0x99), u8(0xff)
)

func main() {
	for _, k := range []struct {
		name string
		do   instruction
	}{{"add", build.VADDPD}, {"subtract", build.VSUBPD}, {"multiply", build.VMULPD}, {"divide", build.VDIVPD}} {
		begin(k.name, "b *float64")
		b := param("b")
		loop(func(x op, at reg.Register) (op, op) {
			y := load(b, at)
			r := apply(k.do, x, y)
			bad := class(notFinite, r)
			if k.name == "multiply" || k.name == "divide" {
				lost := class(zero, r)
				build.KANDNB(lost, class(zero, x), lost)
				build.KANDNB(lost, class(zero, y), lost)
				build.KORB(lost, bad, bad)
			}
			return r, bad
		})
	}
	begin("sqrt", "")
	nothing := constant(0)
	loop(func(x op, _ reg.Register) (op, op) {
		r := build.ZMM()
		build.VSQRTPD(x, r)
		return r, compare(less, x, nothing)
	})
	for mode, name := range []string{"roundToEven", "floor", "ceil", "trunc"} {
		begin(name, "")
		loop(func(x op, _ reg.Register) (op, op) {
			r := build.ZMM()
			build.VRNDSCALEPD(u8(8|mode), x, r)
			return r, nil
		})
	}
	log()
	build.Generate()
}

func begin(name, more string) {
	build.TEXT(name+"AVX512", build.NOSPLIT, "func(out *float64, a *float64, n int, "+more+") int")
	build.Pragma("noescape")
}

func param(name string) reg.Register { return build.Load(build.Param(name), build.GP64()) }

// loop stores the result of body for each eight values of a. n must be a positive multiple
// of 8. The kernel returns the union of the masks that body returns.
func loop(body func(x op, at reg.Register) (result, mask op)) {
	out, a, n, at, union := param("out"), param("a"), param("n"), build.GP64(), build.K()
	build.XORQ(at, at)
	build.KXORB(union, union, union)
	build.Label("loop")
	result, mask := body(load(a, at), at)
	build.VMOVUPD(result, operand.Mem{Base: out, Index: at, Scale: 8})
	if mask != nil {
		build.KORB(mask, union, union)
	}
	build.ADDQ(u8(8), at)
	build.CMPQ(at, n)
	build.JLT(operand.LabelRef("loop"))
	build.KMOVB(union, at.As32())
	build.Store(at, build.ReturnIndex(0))
	build.VZEROUPPER()
	build.RET()
}

func load(base, at reg.Register) op {
	z := build.ZMM()
	build.VMOVUPD(operand.Mem{Base: base, Index: at, Scale: 8}, z)
	return z
}

func word(bits uint64) op {
	r, z := build.GP64(), build.ZMM()
	build.MOVQ(operand.U64(bits), r)
	build.VPBROADCASTQ(r, z)
	return z
}

func constant(x float64) op { return word(math.Float64bits(x)) }

func apply(do instruction, a, b op) op {
	z := build.ZMM()
	do(b, a, z)
	return z
}

func add(a, b op) op { return apply(build.VADDPD, a, b) }
func sub(a, b op) op { return apply(build.VSUBPD, a, b) }
func mul(a, b op) op { return apply(build.VMULPD, a, b) }

// fused returns a*b + c or a*b - c, rounded once.
func fused(do instruction, a, b, c op) op {
	z := build.ZMM()
	build.VMOVAPD(c, z)
	do(a, b, z)
	return z
}

func fma(a, b, c op) op { return fused(build.VFMADD231PD, a, b, c) }
func fms(a, b, c op) op { return fused(build.VFMSUB231PD, a, b, c) }

func class(classes u8, x op) op {
	k := build.K()
	build.VFPCLASSPDZ(classes, x, k)
	return k
}

func compare(predicate u8, a, b op) op {
	k := build.K()
	build.VCMPPD(predicate, b, a, k)
	return k
}

// log follows logParts and logOne of package floats. Its constants are the rows of a
// logTable, of 16 values each.
func log() {
	begin("log", "table *float64, scale float64, scaleLow float64")
	table := param("table")
	row := func(i int, index op) op {
		z := build.ZMM()
		build.VMOVUPD(operand.Mem{Base: table, Disp: 128 * i}, z)
		build.VPERMT2PD(operand.Mem{Base: table, Disp: 128*i + 64}, index, z)
		return z
	}
	at := func(i int) op {
		z := build.ZMM()
		build.VBROADCASTSD(operand.Mem{Base: table, Disp: 128*3 + 8*i}, z)
		return z
	}
	broadcast := func(name string) op {
		z := build.ZMM()
		build.VBROADCASTSD(build.Load(build.Param(name), build.XMM()), z)
		return z
	}
	scale, scaleLow := broadcast("scale"), broadcast("scaleLow")
	start, one, minusHalf, margin, nan := word(0x3fe6800000000000), constant(1), constant(-0.5), constant(0x1p-61), constant(math.NaN())
	loop(func(x op, _ reg.Register) (op, op) {
		offset, exponent, k := apply(build.VPSUBQ, x, start), build.ZMM(), build.ZMM()
		index := apply(build.VPSRLQ, offset, u8(48))
		build.VPSRAQ(u8(52), offset, exponent)
		build.VCVTQQ2PD(exponent, k)
		z, inverse := apply(build.VPSUBQ, x, apply(build.VPSLLQ, exponent, u8(52))), row(0, index)
		p := mul(z, inverse)
		r := sub(p, one)
		square, half := mul(r, r), mul(r, minusHalf)
		low := mul(mul(fms(z, inverse, p), sub(one, r)), add(one, square))
		base := fma(k, at(0), row(1, index))
		first := add(base, r)
		term := mul(r, half)
		second := add(first, term)
		series := at(2)
		for i := 3; i < 14; i++ {
			series = fma(series, r, at(i))
		}
		low = add(low, fma(k, at(1), row(2, index)))
		low = add(low, add(sub(base, first), r))
		low = add(low, add(add(sub(first, second), term), fms(r, half, term)))
		low = fma(mul(square, r), series, low)
		high := mul(second, scale)
		low = fma(low, scale, fma(second, scaleLow, fms(second, scale, high)))
		result := add(high, fma(high, margin, low))
		unsure := compare(notEqual, result, sub(high, fms(high, margin, low)))
		build.KORB(class(notPlusNormal, x), unsure, unsure)
		build.VMOVAPD(nan, unsure, result)
		return result, unsure
	})
}
