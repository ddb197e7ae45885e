#include "textflag.h"

// Each step reads 16 rows. The kernels stop before a step that has a row outside [0, limit).

#define SETUP \
	MOVQ rows+8(FP), SI; \
	MOVQ steps+16(FP), CX; \
	MOVQ bits+24(FP), BX; \
	MOVQ limit+32(FP), AX; \
	VPBROADCASTD AX, Z4; \
	MOVL $1, AX; \
	VPBROADCASTD AX, Z5; \
	XORL DX, DX

// LOOKUP leaves the rows in Z0 and their bits in K2.
#define LOOKUP \
	VMOVDQU32 (SI)(DX*4), Z0; \
	VPCMPUD $1, Z4, Z0, K1; \
	KORTESTW K1, K1; \
	JCC end; \
	VPSRLD $5, Z0, Z1; \
	VPXOR X2, X2, X2; \
	VPGATHERDD (BX)(Z1*4), K1, Z2; \
	VPRORVD Z0, Z2, Z2; \
	VPTESTMD Z5, Z2, K2; \
	ADDQ $16, DX

// func keepAVX512(out, rows *int32, steps int, bits *byte, limit int) (done, kept int)
TEXT ·keepAVX512(SB), NOSPLIT, $0-56
	MOVQ out+0(FP), DI
	SETUP
	XORL R8, R8

loop:
	LOOKUP
	VPCOMPRESSD Z0, K2, Z0
	VMOVDQU32   Z0, (DI)(R8*4)
	KMOVW       K2, AX
	POPCNTL     AX, AX
	ADDQ        AX, R8
	DECQ        CX
	JNZ         loop

end:
	MOVQ DX, done+40(FP)
	MOVQ R8, kept+48(FP)
	VZEROUPPER
	RET

// func gatherAVX512(dst *byte, rows *int32, steps int, bits *byte, limit int) (done int)
TEXT ·gatherAVX512(SB), NOSPLIT, $0-48
	MOVQ dst+0(FP), DI
	SETUP

loop:
	LOOKUP
	KMOVW K2, (DI)
	ADDQ  $2, DI
	DECQ  CX
	JNZ   loop

end:
	MOVQ DX, done+40(FP)
	VZEROUPPER
	RET
