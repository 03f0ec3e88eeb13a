// Interfaces between the files of the preload library.
//
// "Host" time is what the kernel reports. "Node" time is what the program sees.
#pragma once
#include "linux.h"

#define NS_PER_SEC 1000000000L
#define TRUE_RATE 1000L

static inline long to_ns(const struct timespec *time) { return time->sec * NS_PER_SEC + time->nsec; }

static inline struct timespec from_ns(long ns) {
    return (struct timespec){ns / NS_PER_SEC, ns % NS_PER_SEC};
}

// Invalid and huge values go to libc unchanged, which keeps its errors and avoids overflow here.
static inline _Bool in_range(const struct timespec *time, long max_sec) {
    return time && time->sec >= 0 && time->sec <= max_sec && time->nsec >= 0 &&
           time->nsec < NS_PER_SEC;
}

// Converts a duration in any unit. It rounds up so that a wait does not end early.
static inline long host_duration(long node, long rate) {
    return node / rate * TRUE_RATE + (node % rate * TRUE_RATE + rate - 1) / rate;
}

// clock.c

// One instant in host time and node time, and the version of the parameters that relate them.
struct instant { long host_ns, node_ns, rate, sequence; };

// Returns whether the node's clock has ever been changed.
_Bool clock_changed(void);
long clock_rate(void);
// A longer timeout is not scaled.
#define MAX_TIMEOUT_SEC 1000000L
// Returns the timeout to pass to the kernel: `timeout` itself or `buffer`.
const struct timespec *host_timeout(const struct timespec *timeout, struct timespec *buffer);
// Returns false if faults do not apply to `clock`.
_Bool read_instant(int clock, struct instant *now);
int node_clock_gettime(int clock, struct timespec *time);

// deadlines.c

// Returns the deadline to pass to the kernel: `deadline` itself or `buffer`.
const struct timespec *host_deadline(int clock, const struct timespec *deadline,
                                     struct timespec *buffer);
// Returns whether a wait that timed out on the host has time left on the node's clock.
_Bool has_time_left(int clock, const struct timespec *deadline);

// next.c

#define WRAPPED_FUNCTIONS(X)                                                                       \
    X(clock_gettime) X(clock_nanosleep) X(nanosleep) X(usleep)                                     \
    X(poll) X(ppoll) X(select) X(pselect) X(epoll_wait) X(epoll_pwait)                             \
    X(pthread_cond_timedwait) X(pthread_cond_clockwait) X(cnd_timedwait)                           \
    X(pthread_mutex_timedlock) X(pthread_mutex_clocklock) X(mtx_timedlock)                         \
    X(pthread_rwlock_timedrdlock) X(pthread_rwlock_clockrdlock)                                    \
    X(pthread_rwlock_timedwrlock) X(pthread_rwlock_clockwrlock)                                    \
    X(pthread_timedjoin_np) X(pthread_clockjoin_np)                                                \
    X(sem_timedwait) X(sem_clockwait) X(timerfd_settime) X(timer_settime)

#define FUNCTION_ID(name) ID_##name,
enum function { WRAPPED_FUNCTIONS(FUNCTION_ID) FUNCTION_COUNT };

extern void *_Atomic next_functions[FUNCTION_COUNT];
void *next_function(enum function id);

// The definition that the wrapper `name` hides.
#define NEXT(name) ((__typeof__(&name))next_function(ID_##name))
