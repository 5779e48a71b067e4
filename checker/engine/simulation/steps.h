/* What generated code needs from its surroundings when the simulator runs it. `steps.c` follows that code. */
#include "calls.h"

#define UNLIKELY(condition) __builtin_expect(!!(condition), 0)

enum { MAX_SITES = 4096 };    /* two for each branch; further branches share them */

typedef struct Worker {
    jmp_buf landing;
    int line;                 /* of the last escape */
    bool has_news;
    bool reached[MAX_SITES];
} Worker;

/* The interpreter's lock is held, so only one worker runs at a time. */
static Worker *asking;

[[noreturn, gnu::cold]] static void escape_at(Worker *w, int line)
{
    w->line = line;
    _longjmp(w->landing, 1);
}
#define escape(w) escape_at(w, __LINE__)

static bool note_branch(int site, bool is_taken)
{
    bool *reached = &asking->reached[(2 * site + is_taken) % MAX_SITES];
    if (!*reached) *reached = asking->has_news = true;
    return is_taken;
}
#define BRANCH(test) note_branch(__COUNTER__, test)
