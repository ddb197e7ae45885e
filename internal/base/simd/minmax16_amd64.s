#include "textflag.h"

// func minMax16AVX2(values *byte, groups int) (low, high int16)
TEXT ·minMax16AVX2(SB), NOSPLIT, $0-20
	MOVQ    values+0(FP), SI
	MOVQ    groups+8(FP), CX
	VMOVDQU (SI), Y0
	VMOVDQA Y0, Y1

group:
	VMOVDQU (SI), Y2
	VPMINSW 32(SI), Y2, Y3
	VPMAXSW 32(SI), Y2, Y2
	VPMINSW Y3, Y0, Y0
	VPMAXSW Y2, Y1, Y1
	ADDQ    $64, SI
	DECQ    CX
	JNZ     group

// FOLD combines the 16 lanes of a register in its lowest.
#define FOLD(op, y, x) \
	VEXTRACTI128 $1, y, X2; \
	op X2, x, x; \
	VPSRLDQ $8, x, X2; \
	op X2, x, x; \
	VPSRLDQ $4, x, X2; \
	op X2, x, x; \
	VPSRLDQ $2, x, X2; \
	op X2, x, x; \
	VMOVD x, AX

	FOLD(VPMINSW, Y0, X0)
	MOVW AX, low+16(FP)
	FOLD(VPMAXSW, Y1, X1)
	MOVW AX, high+18(FP)
	VZEROUPPER
	RET
