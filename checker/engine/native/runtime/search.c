/* The search threads, their barrier, and the host's API to start, await and stop them.
 *
 * Generated code includes this file last, and it includes the rest of the runtime. Threads work
 * independently until they run out of work or a halt is requested, then wait at the barrier. The
 * last to arrive decides what they all do next. Threads exit when the search finishes or needs the
 * host, so only the host runs once quorate_wait returns a status other than "running".
 */
#ifdef MODEL_UNIT
#include "model_unit.c"
#else
#include "search.h"
#include "memory.c"
#include "table.c"
#include "growth.c"
#include "properties.c"
#include "batch.c"
#include "expand.c"
#include "breadth_first.c"
#include "depth_first.c"
#include "walks.c"
#include "trace.c"
#include "stuttering.c"
#include "host.c"

/* Run by the last worker at the barrier. It expands small levels itself, because waking the others
 * would cost more. */
static Step barrier_decide(Search *s, Worker *w)
{
    Step step = s->strategy->decide(s, w);
    while (step == STEP_SHARE && s->level_small && s->thread_count > 1) {
        s->strategy->share(w);
        step = s->strategy->decide(s, w);
    }
    return step;
}

/* The barrier: waits for all workers, and returns what they do next. */
static Step barrier_wait(Search *s, Worker *w)
{
    pthread_mutex_lock(&s->barrier);
    uint64_t round = s->round;
    if (++s->arrived == s->thread_count) {
        s->step = barrier_decide(s, w);
        s->arrived = 0;
        s->round++;
        pthread_cond_broadcast(&s->met);
    }
    while (s->round == round) pthread_cond_wait(&s->met, &s->barrier);
    Step step = s->step;
    pthread_mutex_unlock(&s->barrier);
    return step;
}

/* The thread entry point. Work starts once all threads exist, and not at all if one could not be
 * created. */
static void *work(void *argument)
{
    Worker *w = argument;
    Search *s = w->search;
    pthread_mutex_lock(&s->gate);
    bool complete = s->thread_count != 0;
    Step step = complete ? STEP_SHARE : STEP_DONE;
    pthread_mutex_unlock(&s->gate);
    while (step != STEP_DONE) {
        if (step == STEP_REBUILD) table_rebuild(s);
        else s->strategy->share(w);
        step = barrier_wait(s, w);
    }
    return nullptr;
}

static void threads_join(Search *s, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) pthread_join(s->threads[i], nullptr);
    s->joined = true;
}

static int threads_start(Search *s)
{
    uint64_t made = 0, wanted = s->options.order == ORDER_DEPTH ? 1 : s->options.workers;
    pthread_mutex_lock(&s->gate);
    s->thread_count = wanted;
    s->joined = false;
    s->status = STATUS_RUNNING;
    while (made < wanted
           && pthread_create(&s->threads[made], nullptr, work, &s->workers[made]) == 0) made++;
    if (made < wanted) s->thread_count = 0;
    pthread_mutex_unlock(&s->gate);
    if (made == wanted) return ERROR_NONE;
    threads_join(s, made);
    s->status = STATUS_NEEDS_HOST;
    return ERROR_THREADS;
}

/* Starts the threads and returns at once. */
EXPORT int quorate_start(Search *s)
{
    if (s->started || s->thread_count) return ERROR_STATE;
    return threads_start(s);
}

/* Resumes the search. Returns ERROR_STATE if an escape or query is unanswered. A search that was
 * about to end does so, unless the answers raised new queries. */
EXPORT int quorate_resume(Search *s)
{
    if (!s->joined || s->status != STATUS_NEEDS_HOST || !answers_complete(s)) return ERROR_STATE;
    answers_settle(s);
    if (!s->ending) return threads_start(s);
    if (!s->lists) search_finish(s, s->ending);
    return ERROR_NONE;
}

/* Raises the limit of a search that has paused because a level has reached it. */
EXPORT int quorate_extend(Search *s, uint64_t level_states)
{
    if (!s->joined || s->status != STATUS_NEEDS_HOST || s->reason != REASON_STATES) return ERROR_STATE;
    s->options.level_states = level_states;
    s->reason = s->ending = REASON_NONE;
    return ERROR_NONE;
}

/* Ends a search that is waiting for the host, discarding its unanswered escapes and queries. Used
 * when time runs out. */
EXPORT int quorate_leave(Search *s)
{
    if (!s->joined || s->status != STATUS_NEEDS_HOST) return ERROR_STATE;
    s->answering = nullptr;
    STORE(s->lists, 0);
    for (uint64_t i = 0; i < s->options.workers; i++)
        s->workers[i].query_count = s->workers[i].escape_count = 0;
    search_finish(s, s->ending ? s->ending : REASON_STOPPED);
    return ERROR_NONE;
}

/* Stops the search once each worker has finished its current state. Thread-safe. */
EXPORT void quorate_stop(Search *s)
{
    halt_for(s, &s->stop);
}

static struct timespec time_after(uint64_t milliseconds)
{
    struct timespec when;
    clock_gettime(CLOCK_REALTIME, &when);
    when.tv_sec += (time_t)(milliseconds / 1000);
    when.tv_nsec += (long)(milliseconds % 1000) * 1000000;
    if (when.tv_nsec >= 1000000000) {
        when.tv_sec++;
        when.tv_nsec -= 1000000000;
    }
    return when;
}

/* Waits until the search finishes, needs the host or the timeout expires. Returns its status. */
EXPORT int quorate_wait(Search *s, uint64_t milliseconds)
{
    struct timespec until = time_after(milliseconds);
    pthread_mutex_lock(&s->status_lock);
    int waited = 0;
    while (s->status == STATUS_RUNNING && !s->joined && waited != ETIMEDOUT)
        waited = pthread_cond_timedwait(&s->status_changed, &s->status_lock, &until);
    int status = s->status;
    pthread_mutex_unlock(&s->status_lock);
    if (status != STATUS_RUNNING && !s->joined) threads_join(s, s->thread_count);
    return status;
}

#if PARTITIONS
#include "partitions.c"
#include "filter.c"
#include "passes.c"
#include "tally.c"
#endif
#include "api.c"
#endif
