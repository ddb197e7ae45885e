// Command words writes the kernels of package numericvec. Each takes a positive multiple of 8 values.
package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

func main() {
	changes()
	results("offsetAVX2", "", func() step {
		return func(x reg.VecVirtual, _ address) {}
	})
	results("productsAVX2", ", b *int64", func() step {
		b := param("b")
		return func(x reg.VecVirtual, at address) { build.VPMULDQ(at(b), x, x) }
	})
	results("sumsAVX2", ", b *int64, aFactor, bFactor int64", func() step {
		b, aFactor, bFactor := param("b"), broadcast("aFactor"), broadcast("bFactor")
		return func(x reg.VecVirtual, at address) {
			y := build.YMM()
			build.VPMULDQ(at(b), bFactor, y)
			build.VPMULDQ(aFactor, x, x)
			build.VPADDQ(y, x, x)
		}
	})
	build.Generate()
}

type (
	// address returns the current four values of an array.
	address func(array reg.Register) operand.Mem
	// step changes four values in place.
	step func(x reg.VecVirtual, at address)
)

func param(name string) reg.Register { return build.Load(build.Param(name), build.GP64()) }

func broadcast(name string) reg.VecVirtual {
	all := build.YMM()
	build.VMOVQ(param(name), all.AsX())
	build.VPBROADCASTQ(all.AsX(), all)
	return all
}

// forValues runs body on the values of the parameter a.
func forValues(body step) {
	a, n, i := param("a"), param("n"), build.GP64()
	build.XORQ(i, i)
	build.Label("loop")
	for half := range 2 {
		at := func(array reg.Register) operand.Mem {
			return operand.Mem{Base: array, Index: i, Scale: 8, Disp: 32 * half}
		}
		x := build.YMM()
		build.VMOVDQU(at(a), x)
		body(x, at)
	}
	build.ADDQ(operand.U8(8), i)
	build.CMPQ(i, n)
	build.JLT(operand.LabelRef("loop"))
}

// results writes a kernel that applies a step to a, and stores that plus a bias. more has the step's parameters.
func results(name, more string, prepare func() step) {
	build.TEXT(name, build.NOSPLIT, "func(out, a *int64, n int, bias int64"+more+")")
	build.Pragma("noescape")
	out, bias, compute := param("out"), broadcast("bias"), prepare()
	forValues(func(x reg.VecVirtual, at address) {
		compute(x, at)
		build.VPADDQ(bias, x, x)
		build.VMOVDQU(x, at(out))
	})
	build.VZEROUPPER()
	build.RET()
}

// changes collects the bits of a - bias that differ from the next lower bit.
func changes() {
	build.TEXT("changesAVX2", build.NOSPLIT, "func(lanes *[4]int64, a *int64, n int, bias int64)")
	build.Pragma("noescape")
	bias, seen := broadcast("bias"), build.YMM()
	build.VPXOR(seen, seen, seen)
	forValues(func(x reg.VecVirtual, _ address) {
		twice := build.YMM()
		build.VPSUBQ(bias, x, x)
		build.VPADDQ(x, x, twice)
		build.VPXOR(twice, x, x)
		build.VPOR(x, seen, seen)
	})
	build.VMOVDQU(seen, operand.Mem{Base: param("lanes")})
	build.VZEROUPPER()
	build.RET()
}
