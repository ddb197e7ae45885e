#include "textflag.h"

#define BYTES(value, x, y) \
	MOVL $value, AX; \
	VMOVD AX, x; \
	VPBROADCASTB x, y

// func validUTF8AVX2(text *byte, steps int, errors *[3][16]byte) bool
TEXT ·validUTF8AVX2(SB), NOSPLIT, $0-25
	MOVQ text+0(FP), SI
	MOVQ steps+8(FP), CX
	MOVQ errors+16(FP), DX
	VBROADCASTI128 (DX), Y8
	VBROADCASTI128 16(DX), Y9
	VBROADCASTI128 32(DX), Y10
	BYTES(0x0f, X11, Y11)
	BYTES(0x60, X12, Y12)
	BYTES(0x70, X13, Y13)
	BYTES(0x80, X14, Y14)
	VPXOR Y7, Y7, Y7 // the errors so far

step:
	// Y0 gets the errors of each byte and the one before it.
	VMOVDQU -1(SI), Y1
	VMOVDQU (SI), Y2
	VPSRLW  $4, Y1, Y0
	VPSRLW  $4, Y2, Y2
	VPAND   Y11, Y0, Y0
	VPAND   Y11, Y1, Y1
	VPAND   Y11, Y2, Y2
	VPSHUFB Y0, Y8, Y0
	VPSHUFB Y1, Y9, Y1
	VPSHUFB Y2, Y10, Y2
	VPAND   Y1, Y0, Y0
	VPAND   Y2, Y0, Y0

	// A second continuation is due two bytes after a lead from 0xe0, and three after one from 0xf0.
	VMOVDQU  -2(SI), Y3
	VMOVDQU  -3(SI), Y4
	VPSUBUSB Y12, Y3, Y3
	VPSUBUSB Y13, Y4, Y4
	VPOR     Y4, Y3, Y3
	VPAND    Y14, Y3, Y3
	VPXOR    Y3, Y0, Y0
	VPOR     Y0, Y7, Y7

	ADDQ $32, SI
	DECQ CX
	JNZ  step

	VPTEST Y7, Y7
	SETEQ  ret+24(FP)
	VZEROUPPER
	RET
