#include "go_asm.h"
#include "textflag.h"

// func expandRunsAVX2(out *int64, room int, lengths, values *int64, n int) (done, at int)
// It stops at a run that is empty or would end after room. The next run overwrites the surplus of each.
TEXT ·expandRunsAVX2(SB), NOSPLIT, $0-56
	MOVQ out+0(FP), DI
	MOVQ room+8(FP), R8
	MOVQ lengths+16(FP), SI
	MOVQ values+24(FP), R9
	MOVQ n+32(FP), R10
	XORQ CX, CX
	XORQ DX, DX // where run CX starts

run:
	MOVQ         (SI)(CX*8), AX
	ADDQ         DX, AX
	CMPQ         AX, DX
	JLE          end // also after an overflow
	CMPQ         AX, R8
	JGT          end
	VPBROADCASTQ (R9)(CX*8), Y0

eight:
	VMOVDQU Y0, (DI)(DX*8)
	VMOVDQU Y0, 32(DI)(DX*8)
	ADDQ    $8, DX
	CMPQ    DX, AX
	JLT     eight
	MOVQ    AX, DX
	INCQ    CX
	CMPQ    CX, R10
	JLT     run

end:
	VZEROUPPER
	MOVQ CX, done+40(FP)
	MOVQ DX, at+48(FP)
	RET

// SYMBOL appends the text of code CX + k at offset DX.
#define SYMBOL(k, escaped) \
	MOVBLZX k(SI)(CX*1), AX; \
	CMPL AX, $const_Escape; \
	JEQ escaped; \
	MOVBLZX Symbols_Lengths(R11)(AX*1), BX; \
	SHLL $5, AX; \
	VMOVDQU Symbols_Texts(R11)(AX*1), Y0; \
	VMOVDQU Y0, (DI)(DX*1); \
	ADDQ BX, DX; \
	MOVL DX, (4*k)(R10)(CX*4)

// func expandSymbolsAVX2(dst *byte, last int, codes *byte, n int, ends *int32, s *Symbols) (done, size int)
// A step of four codes starts before code n, and not after offset last.
TEXT ·expandSymbolsAVX2(SB), NOSPLIT, $0-64
	MOVQ dst+0(FP), DI
	MOVQ last+8(FP), R8
	MOVQ codes+16(FP), SI
	MOVQ n+24(FP), R9
	MOVQ ends+32(FP), R10
	MOVQ s+40(FP), R11
	XORQ CX, CX
	XORQ DX, DX

step:
	SYMBOL(0, first)
	SYMBOL(1, second)
	SYMBOL(2, third)
	SYMBOL(3, fourth)
	ADDQ $4, CX

next:
	CMPQ DX, R8
	JGT  end
	CMPQ CX, R9
	JLT  step

end:
	VZEROUPPER
	MOVQ CX, done+48(FP)
	MOVQ DX, size+56(FP)
	RET

fourth:
	INCQ CX

third:
	INCQ CX

second:
	INCQ CX

first:
	MOVL    DX, (R10)(CX*4)
	MOVBLZX 1(SI)(CX*1), AX
	MOVB    AX, (DI)(DX*1)
	INCQ    DX
	MOVL    DX, 4(R10)(CX*4)
	ADDQ    $2, CX
	JMP     next

// SHORT appends the text of code CX + k at offset DX, if it has 1 to 16 bytes. Half of such stores cross no boundary of 32
// bytes, which would take twice as long.
#define SHORT(k, other) \
	MOVBLZX k(SI)(CX*1), AX; \
	MOVBLZX Symbols_Lengths(R11)(AX*1), BX; \
	SHLL $5, AX; \
	LEAL -1(BX), R10; \
	CMPL R10, $16; \
	JAE other; \
	VMOVDQU Symbols_Texts(R11)(AX*1), X0; \
	VMOVDQU X0, (DI)(DX*1); \
	ADDQ BX, DX

// func expandTextAVX2(dst *byte, last int, codes *byte, n int, s *Symbols) (done, size int)
// It has the steps of expandSymbolsAVX2.
TEXT ·expandTextAVX2(SB), NOSPLIT, $0-56
	MOVQ dst+0(FP), DI
	MOVQ last+8(FP), R8
	MOVQ codes+16(FP), SI
	MOVQ n+24(FP), R9
	MOVQ s+32(FP), R11
	XORQ CX, CX
	XORQ DX, DX

step:
	SHORT(0, first)
	SHORT(1, second)
	SHORT(2, third)
	SHORT(3, fourth)
	ADDQ $4, CX

next:
	CMPQ DX, R8
	JGT  end
	CMPQ CX, R9
	JLT  step

end:
	VZEROUPPER
	MOVQ CX, done+40(FP)
	MOVQ DX, size+48(FP)
	RET

fourth:
	INCQ CX

third:
	INCQ CX

second:
	INCQ CX

first:
	CMPL    AX, $(const_Escape*32)
	JEQ     escaped
	VMOVDQU Symbols_Texts(R11)(AX*1), Y0
	VMOVDQU Y0, (DI)(DX*1)
	ADDQ    BX, DX
	INCQ    CX
	JMP     next

escaped:
	MOVBLZX 1(SI)(CX*1), AX
	MOVB    AX, (DI)(DX*1)
	INCQ    DX
	ADDQ    $2, CX
	JMP     next
