#include "funcdata.h"
#include "textflag.h"

// func clone(trap, a1, a2, a3 uintptr, l *launch) syscall.Errno
TEXT ·clone(SB),NOSPLIT,$8-48
	NO_LOCAL_POINTERS
	CALL	runtime·entersyscall(SB)
	MOVQ	trap+0(FP), AX
	MOVQ	a1+8(FP), DI
	MOVQ	a2+16(FP), SI
	MOVQ	a3+24(FP), DX
	XORL	R10, R10
	XORL	R8, R8
	MOVQ	l+32(FP), R12 // the child inherits the registers, but has another stack
	SYSCALL
	NEGQ	AX // the error if positive, and minus the child's pid if negative
	JEQ	child
	JGT	parent
	XORL	AX, AX

parent:
	MOVQ	AX, ret+40(FP)
	CALL	runtime·exitsyscall(SB)
	RET

child:
	MOVQ	R12, 0(SP)
	CALL	·runChild(SB)
	UNDEF
