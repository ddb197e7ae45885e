#include "textflag.h"

// Each step loads the bytes of one register's values under a mask, so it reads nothing after
// them. The layout moves the bytes of each value to its lane, and then has the lanes' shifts.

#define SETUP \
	MOVQ out+0(FP), DI; \
	MOVQ src+8(FP), SI; \
	MOVQ steps+16(FP), CX; \
	MOVQ stride+24(FP), DX; \
	MOVQ layout+32(FP), AX; \
	VMOVDQU64 (AX), Z1; \
	VMOVDQU64 64(AX), Z2; \
	MOVQ $-1, AX; \
	BZHIQ DX, AX, AX; \
	KMOVQ AX, K1; \
	MOVQ mask+40(FP), AX; \
	MOVQ base+48(FP), BX

#define LOAD \
	PREFETCHT0 1024(SI); \
	VMOVDQU8.Z (SI), K1, Z0; \
	VPERMB Z0, Z1, Z0

#define STORE \
	VMOVDQU64 Z0, (DI); \
	ADDQ DX, SI; \
	ADDQ $64, DI; \
	DECQ CX

// func unpack64AVX512(out, src *byte, steps, stride int, layout *[128]byte, mask, base uint64)
TEXT ·unpack64AVX512(SB), NOSPLIT, $0-56
	SETUP
	VPBROADCASTQ AX, Z3
	VPBROADCASTQ BX, Z4

loop:
	LOAD
	VPSRLVQ Z2, Z0, Z0
	VPANDQ  Z3, Z0, Z0
	VPADDQ  Z4, Z0, Z0
	STORE
	JNZ     loop
	VZEROUPPER
	RET

// func unpack32AVX512(out, src *byte, steps, stride int, layout *[128]byte, mask, base uint64)
TEXT ·unpack32AVX512(SB), NOSPLIT, $0-56
	SETUP
	VPBROADCASTD AX, Z3
	VPBROADCASTD BX, Z4

loop:
	LOAD
	VPSRLVD Z2, Z0, Z0
	VPANDD  Z3, Z0, Z0
	VPADDD  Z4, Z0, Z0
	STORE
	JNZ     loop
	VZEROUPPER
	RET

// func scaleFMA(values *int64, steps int, high, low float64, bias uint64)
TEXT ·scaleFMA(SB), NOSPLIT, $0-40
	MOVQ         values+0(FP), DI
	MOVQ         steps+8(FP), CX
	VBROADCASTSD high+16(FP), Y2
	VBROADCASTSD low+24(FP), Y3
	VBROADCASTSD bias+32(FP), Y4

loop:
	VPADDQ      (DI), Y4, Y0
	VPADDQ      32(DI), Y4, Y5
	VSUBPD      Y4, Y0, Y0
	VSUBPD      Y4, Y5, Y5
	VMULPD      Y3, Y0, Y1
	VMULPD      Y3, Y5, Y6
	VFMADD231PD Y2, Y0, Y1
	VFMADD231PD Y2, Y5, Y6
	VMOVUPD     Y1, (DI)
	VMOVUPD     Y6, 32(DI)
	ADDQ        $64, DI
	DECQ        CX
	JNZ         loop
	VZEROUPPER
	RET
