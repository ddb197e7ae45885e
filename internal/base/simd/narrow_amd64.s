#include "textflag.h"

// LOW_HALVES loads the low 32 bits of eight values into Y0, in their order.
#define LOW_HALVES \
	VMOVDQU (SI), Y0; \
	VSHUFPS $0x88, 32(SI), Y0, Y0; \
	VPERMQ $0xd8, Y0, Y0; \
	ADDQ $64, SI

// func narrow32AVX2(out *byte, values *int64, steps int)
TEXT ·narrow32AVX2(SB), NOSPLIT, $0-24
	MOVQ out+0(FP), DI
	MOVQ values+8(FP), SI
	MOVQ steps+16(FP), CX

step:
	LOW_HALVES
	VMOVDQU Y0, (DI)
	ADDQ    $32, DI
	DECQ    CX
	JNZ     step
	VZEROUPPER
	RET

// func narrow16AVX2(out *byte, values *int64, steps int)
TEXT ·narrow16AVX2(SB), NOSPLIT, $0-24
	MOVQ  out+0(FP), DI
	MOVQ  values+8(FP), SI
	MOVQ  steps+16(FP), CX
	VPXOR Y2, Y2, Y2

step:
	LOW_HALVES
	VPBLENDW     $0xaa, Y2, Y0, Y0 // Without its high bits, no value saturates.
	VEXTRACTI128 $1, Y0, X1
	VPACKUSDW    X1, X0, X0
	VMOVDQU      X0, (DI)
	ADDQ         $16, DI
	DECQ         CX
	JNZ          step
	VZEROUPPER
	RET
