/* Non-local jumps for escapes: an escape returns to the start of the running expansion or
 * predicate.
 *
 * The signal mask is never saved, because that is a system call on macOS.
 *
 * LANDING_BEGIN returns 0 at first and non-zero after the jump. It must appear in the function that
 * owns the Landing, and only as the whole condition of an `if`. A local variable that changes
 * after LANDING_BEGIN and is read after the jump must be volatile.
 */
#ifndef LANDING_H
#define LANDING_H

#include <setjmp.h>

typedef jmp_buf Landing;
#define LANDING_BEGIN(place) _setjmp(place)
#define LANDING_JUMP(place) _longjmp(place, 1)

/* Marks a function that runs generated code for the owner of a Landing. If it were inlined there,
 * gcc would warn that the jump may clobber its variables. */
#if CAN_ESCAPE
#define MAY_JUMP __attribute__((noinline))
#else
#define MAY_JUMP
#endif

#endif
