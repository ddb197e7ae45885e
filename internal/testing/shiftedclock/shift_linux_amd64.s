#include "go_asm.h"
#include "textflag.h"

// func install()
TEXT ·install(SB), NOSPLIT, $0-0
	MOVQ  runtime·vdsoClockgettimeSym(SB), AX
	TESTQ AX, AX
	JZ    done
	MOVQ  AX, ·original(SB)
	LEAQ  clockGettime<>(SB), AX
	MOVQ  AX, runtime·vdsoClockgettimeSym(SB)

done:
	RET

// clockGettime has the C calling convention: DI is the clock, and SI points to the seconds and nanoseconds.
TEXT clockGettime<>(SB), NOSPLIT|NOFRAME, $0
	MOVQ  ·original(SB), AX
	TESTL DI, DI // 0 is CLOCK_REALTIME.
	JZ    wall
	JMP   AX

wall:
	PUSHQ SI
	CALL  AX
	POPQ  SI
	MOVQ  ·shift(SB), AX
	MOVQ  (AX), AX
	MOVQ  $const_Stopped, CX
	CMPQ  AX, CX
	JGE   store
	MOVQ  (SI), CX
	IMULQ $1000000000, CX
	ADDQ  CX, AX
	ADDQ  8(SI), AX

store:
	XORL DX, DX
	MOVQ $1000000000, CX
	DIVQ CX
	MOVQ AX, (SI)
	MOVQ DX, 8(SI)
	XORL AX, AX
	RET
