#include "textflag.h"

#define SETUP \
	MOVQ out+0(FP), DI; \
	MOVQ rows+8(FP), R8; \
	MOVQ values+16(FP), SI; \
	MOVQ steps+24(FP), CX; \
	MOVQ set+32(FP), R9; \
	XORQ R10, R10

// KEEP appends the rows in K1 to out, and ends a step. It stores 16 lanes, but never beyond the
// rows that it has read.
#define KEEP(size) \
	VMOVDQU32 (R8), Z0; \
	VPCOMPRESSD Z0, K1, Z0; \
	VMOVDQU32 Z0, (DI)(R10*4); \
	KMOVW K1, AX; \
	POPCNTL AX, AX; \
	ADDQ AX, R10; \
	ADDQ $64, R8; \
	ADDQ $(16*size), SI; \
	DECQ CX

// BITMAP loads the first 1,024 bits of the set into Z10 and Z11. DX is the set's last bit,
// and R11 the first of its last 16 words of 32 bits.
#define BITMAP \
	MOVQ last+48(FP), DX; \
	MOVQ $1023, AX; \
	CMPQ DX, AX; \
	CMOVQLT DX, AX; \
	INCQ AX; \
	SHRQ $5, AX; \
	MOVQ $-1, BX; \
	BZHIQ AX, BX, BX; \
	KMOVW BX, K1; \
	SHRQ $16, BX; \
	KMOVW BX, K2; \
	VMOVDQU32.Z (R9), K1, Z10; \
	VMOVDQU32.Z 64(R9), K2, Z11; \
	MOVQ DX, R11; \
	SHRQ $5, R11; \
	SUBQ $15, R11; \
	MOVL $16, AX; \
	VPBROADCASTD AX, Z14; \
	MOVL $1, AX; \
	VPBROADCASTD AX, Z12

// LOOKUP narrows K1 to the lanes of Z0 whose bit is set. A small set needs no gather, and nor
// do keys that all lie within 16 words from the first one.
#define LOOKUP \
	VPSRLD $5, Z0, Z1; \
	CMPQ DX, $1024; \
	JGE large; \
	VPERMI2D Z11, Z10, Z1; \
	JMP found; \
large: \
	VMOVD X1, AX; \
	CMPQ AX, R11; \
	CMOVQHI R11, AX; \
	VPBROADCASTD AX, Z2; \
	VPSUBD Z2, Z1, Z2; \
	VPCMPUD $5, Z14, Z2, K1, K2; \
	KORTESTW K2, K2; \
	JNZ scattered; \
	VPERMD (R9)(AX*4), Z2, Z1; \
	JMP found; \
scattered: \
	KMOVW K1, K2; \
	VPXORD Z2, Z2, Z2; \
	VPGATHERDD (R9)(Z1*4), K2, Z2; \
	VMOVDQA32 Z2, Z1; \
found: \
	VPRORVD Z0, Z1, Z1; \
	VPTESTMD Z12, Z1, K1, K1

// func keepMembers32AVX512(out, rows *int32, values *byte, steps int, set *uint64, low, last uint64) int
TEXT ·keepMembers32AVX512(SB), NOSPLIT, $0-64
	SETUP
	BITMAP
	MOVQ         low+40(FP), AX
	VPBROADCASTD AX, Z8
	VPBROADCASTD DX, Z9

loop:
	VMOVDQU32 (SI), Z0
	VPSUBD    Z8, Z0, Z0
	VPCMPUD   $2, Z9, Z0, K1
	LOOKUP
	KEEP(4)
	JNZ       loop
	MOVQ      R10, ret+56(FP)
	VZEROUPPER
	RET

// func keepMembers64AVX512(out, rows *int32, values *byte, steps int, set *uint64, low, last uint64) int
TEXT ·keepMembers64AVX512(SB), NOSPLIT, $0-64
	SETUP
	BITMAP
	MOVQ         low+40(FP), AX
	VPBROADCASTQ AX, Z8
	VPBROADCASTQ DX, Z9
	VPMOVZXBD    evenLanes<>(SB), Z13

loop:
	VMOVDQU64 (SI), Z0
	VMOVDQU64 64(SI), Z1
	VPSUBQ    Z8, Z0, Z0
	VPSUBQ    Z8, Z1, Z1
	VPCMPUQ   $2, Z9, Z0, K1
	VPCMPUQ   $2, Z9, Z1, K2
	KUNPCKBW  K1, K2, K1
	VPERMT2D  Z1, Z13, Z0
	LOOKUP
	KEEP(8)
	JNZ       loop
	MOVQ      R10, ret+56(FP)
	VZEROUPPER
	RET

DATA evenLanes<>+0(SB)/8, $0x0e0c0a0806040200
DATA evenLanes<>+8(SB)/8, $0x1e1c1a1816141210
GLOBL evenLanes<>(SB), RODATA|NOPTR, $16

#define BLOOM \
	VPBROADCASTQ shift+40(FP), Z8; \
	VPBROADCASTQ first+48(FP), Z9; \
	VPBROADCASTQ second+56(FP), Z10; \
	MOVL $1, AX; \
	VPBROADCASTQ AX, Z12

// PROBE is BloomPlace for eight keys. It sets the bits of result for those that the filter may hold.
#define PROBE(keys, result) \
	VPMULLQ Z9, keys, keys; \
	VPSRLQ $32, keys, Z2; \
	VPXORQ Z2, keys, keys; \
	VPMULLQ Z10, keys, keys; \
	VPSRLVQ Z8, keys, Z2; \
	KXNORW K0, K0, K3; \
	VPXORQ Z3, Z3, Z3; \
	VPGATHERQQ (R9)(Z2*8), K3, Z3; \
	VPSRLQ $24, keys, Z4; \
	VPSRLQ $30, keys, Z5; \
	VPSRLQ $36, keys, Z6; \
	VPRORVQ Z4, Z3, Z4; \
	VPRORVQ Z5, Z3, Z5; \
	VPRORVQ Z6, Z3, Z6; \
	VPTERNLOGQ $0x80, Z6, Z5, Z4; \
	VPTESTMQ Z12, Z4, result

// func keepBloom32AVX512(out, rows *int32, values *byte, steps int, set *uint64, shift, first, second uint64) int
TEXT ·keepBloom32AVX512(SB), NOSPLIT, $0-72
	SETUP
	BLOOM

loop:
	VPMOVSXDQ (SI), Z0
	VPMOVSXDQ 32(SI), Z1
	PROBE(Z0, K1)
	PROBE(Z1, K2)
	KUNPCKBW  K1, K2, K1
	KEEP(4)
	JNZ       loop
	MOVQ      R10, ret+64(FP)
	VZEROUPPER
	RET

// func keepBloom64AVX512(out, rows *int32, values *byte, steps int, set *uint64, shift, first, second uint64) int
TEXT ·keepBloom64AVX512(SB), NOSPLIT, $0-72
	SETUP
	BLOOM

loop:
	VMOVDQU64 (SI), Z0
	VMOVDQU64 64(SI), Z1
	PROBE(Z0, K1)
	PROBE(Z1, K2)
	KUNPCKBW  K1, K2, K1
	KEEP(8)
	JNZ       loop
	MOVQ      R10, ret+64(FP)
	VZEROUPPER
	RET
