//go:build !purego

#include "textflag.h"

// MIX mixes one word of each key into h (Y3). Lanes with no words left (Y4)
// multiply the word by 0 and h by 1, which leaves h unchanged. It clobbers Y5 and Y6.
#define MIX(word) \
	VPCMPGTD Y11, Y4, Y5; \
	VPAND    Y15, Y5, Y5; \
	VPMULLD  Y5, word, word; \
	VPSRLD   $24, word, Y6; \
	VPXOR    Y6, word, word; \
	VPMULLD  Y15, word, word; \
	VPOR     Y14, Y5, Y5; \
	VPMULLD  Y5, Y3, Y3; \
	VPXOR    word, Y3, Y3; \
	VPSUBD   Y14, Y4, Y4

// func murmur2Groups(hashes *uint32, arena []byte, ends *int, groups int) (done int)
//
//	AX      bytes left in the longest key   Y0, Y1  input words
//	BX      arena                           Y2      tail length in bits
//	CX      groups left                     Y3      h
//	DX      arena + bytes read per key      Y4      whole words left
//	SI      ends                            Y11     0      Y14  1
//	DI      hashes                          Y12     seed   Y15  m
//	R8-R15  offsets of the eight keys       Y13     32
//
// VSHUFPS works within 128-bit halves, so the lanes hold the keys in the order
// 0 1 4 5 2 3 6 7. The final VPERMQ restores the order.
TEXT ·murmur2Groups(SB), NOSPLIT, $0-56
	MOVQ         hashes+0(FP), DI
	MOVQ         arena_base+8(FP), BX
	MOVQ         ends+32(FP), SI
	MOVQ         groups+40(FP), CX
	VPXOR        Y11, Y11, Y11
	MOVL         $0x9747b28c, AX
	VMOVD        AX, X12
	VPBROADCASTD X12, Y12
	VPCMPEQD     Y14, Y14, Y14
	VPSRLD       $31, Y14, Y14
	VPSLLD       $5, Y14, Y13
	MOVL         $0x5bd1e995, AX
	VMOVD        AX, X15
	VPBROADCASTD X15, Y15

group:
	// Compute the lengths and their maximum. They fit in 32 bits if their sum does.
	MOVQ         64(SI), DX
	SUBQ         (SI), DX
	CMPQ         DX, $0x7fffffff
	JGT          done
	VMOVUPS      (SI), Y0
	VSHUFPS      $0x88, 32(SI), Y0, Y0
	VMOVUPS      8(SI), Y2
	VSHUFPS      $0x88, 40(SI), Y2, Y2
	VPSUBD       Y0, Y2, Y2
	VEXTRACTI128 $1, Y2, X0
	VPMAXUD      X2, X0, X0
	VPSHUFD      $0x4e, X0, X1
	VPMAXUD      X1, X0, X0
	VPSHUFD      $0xb1, X0, X1
	VPMAXUD      X1, X0, X0
	VMOVD        X0, AX

	// Every lane runs as long as the longest key, so leave very unequal
	// lengths to the scalar code.
	LEAQ -256(AX*4), R8
	CMPQ R8, DX
	JGT  done

	// Every lane reads as many bytes as the longest key. Stop if the last
	// lane would read past the arena.
	MOVQ (SI), R8
	MOVQ 8(SI), R9
	MOVQ 16(SI), R10
	MOVQ 24(SI), R11
	MOVQ 32(SI), R12
	MOVQ 40(SI), R13
	MOVQ 48(SI), R14
	MOVQ 56(SI), R15
	ADDQ $4, AX
	ANDQ $-8, AX
	LEAQ (R15)(AX*1), DX
	CMPQ DX, arena_len+16(FP)
	JGT  done

	MOVQ   BX, DX
	VPXOR  Y12, Y2, Y3
	VPSRLD $2, Y2, Y4
	VPSLLD $30, Y2, Y2
	VPSRLD $27, Y2, Y2
	SUBQ   $8, AX
	JLT    tail

pair:
	VMOVQ       (DX)(R8*1), X0
	VMOVHPS     (DX)(R9*1), X0, X0
	VMOVQ       (DX)(R10*1), X1
	VMOVHPS     (DX)(R11*1), X1, X1
	VINSERTI128 $1, X1, Y0, Y0
	VMOVQ       (DX)(R12*1), X1
	VMOVHPS     (DX)(R13*1), X1, X1
	VMOVQ       (DX)(R14*1), X5
	VMOVHPS     (DX)(R15*1), X5, X5
	VINSERTI128 $1, X5, Y1, Y1
	VSHUFPS     $0x88, Y1, Y0, Y7
	VSHUFPS     $0xdd, Y1, Y0, Y1
	MIX(Y7)
	MIX(Y1)
	ADDQ        $8, DX
	SUBQ        $8, AX
	JGE         pair

tail:
	// Load the last four bytes of each key and shift out those already hashed.
	VPTEST      Y2, Y2
	JEQ         final
	MOVQ        64(SI), R8
	VMOVD       -4(BX)(R9*1), X0
	VPINSRD     $1, -4(BX)(R10*1), X0, X0
	VPINSRD     $2, -4(BX)(R13*1), X0, X0
	VPINSRD     $3, -4(BX)(R14*1), X0, X0
	VMOVD       -4(BX)(R11*1), X1
	VPINSRD     $1, -4(BX)(R12*1), X1, X1
	VPINSRD     $2, -4(BX)(R15*1), X1, X1
	VPINSRD     $3, -4(BX)(R8*1), X1, X1
	VINSERTI128 $1, X1, Y0, Y0
	VPSUBD      Y2, Y13, Y1
	VPSRLVD     Y1, Y0, Y0             // a shift by 32 gives 0
	VPXOR       Y0, Y3, Y3
	VPCMPGTD    Y11, Y2, Y0
	VPAND       Y15, Y0, Y0
	VPOR        Y14, Y0, Y0            // m, or 1 for keys without a tail
	VPMULLD     Y0, Y3, Y3

final:
	VPSRLD  $13, Y3, Y0
	VPXOR   Y0, Y3, Y3
	VPMULLD Y15, Y3, Y3
	VPSRLD  $15, Y3, Y0
	VPXOR   Y0, Y3, Y3
	VPERMQ  $0xd8, Y3, Y3
	VMOVDQU Y3, (DI)
	ADDQ    $64, SI
	ADDQ    $32, DI
	DECQ    CX
	JNE     group

done:
	VZEROUPPER
	MOVQ groups+40(FP), AX
	SUBQ CX, AX
	MOVQ AX, done+48(FP)
	RET
