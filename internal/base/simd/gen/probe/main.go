// Command probe writes the kernels that prefetch and search the buckets of hash tables.
package main

import (
	"github.com/mmcloughlin/avo/build"
	"github.com/mmcloughlin/avo/operand"
	"github.com/mmcloughlin/avo/reg"
)

type (
	mem = operand.Mem
	u8  = operand.U8
)

func main() {
	probe("probeWords", 16)
	probe("probeTags", 8)
	prefetch("prefetchPositions", "indexes *int32, n int", false)
	prefetch("prefetchHashes", "indexes *uint64, n int, mask uint64", true)
	build.Generate()
}

func param(name string) reg.Register { return build.Load(build.Param(name), build.GP64()) }

// prefetch writes a loop over n positions, or over n hashes that a mask makes positions.
func prefetch(name, params string, masked bool) {
	build.TEXT(name, build.NOSPLIT, "func(base *byte, size int, "+params+")")
	build.Pragma("noescape")
	base, size, indexes, n, i, at := param("base"), param("size"), param("indexes"), param("n"), build.GP64(), build.GP64()
	var mask reg.Register
	if masked {
		mask = param("mask")
	}
	build.XORQ(i, i)
	build.Label("loop")
	if masked {
		build.MOVQ(mem{Base: indexes, Index: i, Scale: 8}, at)
		build.ANDQ(mask, at)
	} else {
		build.MOVLQSX(mem{Base: indexes, Index: i, Scale: 4}, at)
	}
	build.IMULQ(size, at)
	build.PREFETCHT1(mem{Base: base, Index: at, Scale: 1})
	build.INCQ(i)
	build.CMPQ(i, n)
	build.JLT(operand.LabelRef("loop"))
	build.RET()
}

// probe writes the kernel of ProbeWords, whose slots have 16 bytes, or of ProbeTags.
func probe(name string, slotSize int) {
	build.TEXT(name+"AVX2", build.NOSPLIT, "func(ids *int32, n int, slots *uint64, mask uint64, hashes *uint64, keys *uint64)")
	build.Pragma("noescape")
	ids, n, slots, mask, hashes, keys := param("ids"), param("n"), param("slots"), param("mask"), param("hashes"), param("keys")
	i, at, id, unused := build.GP64(), build.GP64(), build.GP32(), build.GP32()
	zero, key := build.YMM(), build.YMM()
	build.XORQ(i, i)
	build.VPXOR(zero, zero, zero)
	build.Label("loop")
	build.MOVQ(mem{Base: hashes, Index: i, Scale: 8}, at)
	build.ANDQ(mask, at)
	idBits := operand.U32(0x11111111)
	if slotSize == 16 {
		idBits = 0x10101010
		build.ADDQ(at, at)
		build.VPBROADCASTQ(mem{Base: keys, Index: i, Scale: 8}, key)
	} else {
		build.VPBROADCASTD(mem{Base: keys, Index: i, Scale: 8}, key)
	}
	var found, empty [2]reg.VecVirtual
	for half := range 2 {
		line := build.YMM()
		found[half], empty[half] = build.YMM(), build.YMM()
		build.VMOVDQU(mem{Base: slots, Index: at, Scale: 8, Disp: 32 * half}, line)
		if slotSize == 16 {
			build.VPCMPEQQ(key, line, found[half])
			build.VPSLLDQ(u8(8), found[half], found[half])
		} else {
			build.VPCMPEQD(key, line, found[half])
			build.VPSRLQ(u8(32), found[half], found[half])
		}
		build.VPAND(line, found[half], found[half])
		build.VPCMPEQD(zero, line, empty[half])
	}
	best, other := found[0].AsX(), found[1].AsX()
	build.VPMAXUD(found[1], found[0], found[0])
	build.VEXTRACTI128(u8(1), found[0], other)
	build.VPMAXUD(other, best, best)
	build.VPSHUFD(u8(2), best, other)
	if slotSize == 8 {
		build.VPMAXUD(best, other, other)
	}
	build.VMOVD(other, id)
	build.VPACKSSDW(empty[1], empty[0], empty[0])
	build.VPMOVMSKB(empty[0], unused)
	build.ANDL(idBits, unused)
	build.POPCNTL(unused, unused)
	build.SUBL(u8(64/slotSize), unused)
	build.TESTL(id, id)
	build.CMOVLEQ(unused, id)
	build.DECL(id)
	build.MOVL(id, mem{Base: ids, Index: i, Scale: 4})
	build.INCQ(i)
	build.CMPQ(i, n)
	build.JLT(operand.LabelRef("loop"))
	build.VZEROUPPER()
	build.RET()
}
