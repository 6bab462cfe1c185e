//go:build linux && (ppc64 || ppc64le)

#include "funcdata.h"
#include "textflag.h"

// func clone(trap, a1, a2, a3 uintptr, l *launch) syscall.Errno
TEXT ·clone(SB),NOSPLIT,$8-48
	NO_LOCAL_POINTERS
	BL	runtime·entersyscall(SB)
	MOVD	trap+0(FP), R9
	MOVD	a1+8(FP), R3
	MOVD	a2+16(FP), R4
	MOVD	a3+24(FP), R5
	MOVD	$0, R6
	MOVD	$0, R7
	MOVD	l+32(FP), R14 // the child inherits the registers, but has another stack
	SYSCALL	R9
	BVS	parent // with the error in R3
	CMP	R3, $0
	BEQ	child
	MOVD	$0, R3

parent:
	MOVD	R3, ret+40(FP)
	BL	runtime·exitsyscall(SB)
	RET

child:
	MOVD	R14, 32(R1) // arguments follow the fixed part of a frame
	BL	·runChild(SB)
	UNDEF
