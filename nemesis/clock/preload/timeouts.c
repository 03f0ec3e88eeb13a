// Wraps sleeps and waits that take a relative timeout, and scales it by the clock's rate.
//
// Without this, the timers of an event loop would fire at the true rate on a fast clock.
#include "preload.h"

#define INT_MAX 2147483647L

// Scales a timeout in milliseconds or microseconds. A negative timeout means none.
static int host_count(int timeout) {
    long rate = clock_rate();
    if (rate == TRUE_RATE || timeout <= 0) return timeout;
    long scaled = host_duration(timeout, rate);
    return (int)(scaled > INT_MAX ? INT_MAX : scaled);
}

// Converts the unslept time of an interrupted sleep back to node time.
static void scale_remainder(struct timespec *left) {
    if (in_range(left, MAX_TIMEOUT_SEC)) *left = from_ns(to_ns(left) / TRUE_RATE * clock_rate());
}

EXPORT int nanosleep(const struct timespec *timeout, struct timespec *left) {
    struct timespec buffer;
    const struct timespec *host = host_timeout(timeout, &buffer);
    int result = NEXT(nanosleep)(host, left);
    if (host != timeout && result && errno == EINTR) scale_remainder(left);
    return result;
}

EXPORT int clock_nanosleep(int clock, int flags, const struct timespec *time, struct timespec *left) {
    struct timespec buffer;
    int result;
    if (flags & TIMER_ABSTIME) {
        do result = NEXT(clock_nanosleep)(clock, flags, host_deadline(clock, time, &buffer), left);
        while (!result && has_time_left(clock, time));
        return result;
    }
    const struct timespec *host = host_timeout(time, &buffer);
    result = NEXT(clock_nanosleep)(clock, flags, host, left);
    if (host != time && result == EINTR) scale_remainder(left);
    return result;
}

EXPORT int usleep(unsigned timeout_us) { return NEXT(usleep)((unsigned)host_count((int)timeout_us)); }

EXPORT int poll(void *fds, unsigned long count, int timeout_ms) {
    return NEXT(poll)(fds, count, host_count(timeout_ms));
}

EXPORT int ppoll(void *fds, unsigned long count, const struct timespec *timeout, const void *mask) {
    struct timespec buffer;
    return NEXT(ppoll)(fds, count, host_timeout(timeout, &buffer), mask);
}

EXPORT int epoll_wait(int fd, void *events, int count, int timeout_ms) {
    return NEXT(epoll_wait)(fd, events, count, host_count(timeout_ms));
}

EXPORT int epoll_pwait(int fd, void *events, int count, int timeout_ms, const void *mask) {
    return NEXT(epoll_pwait)(fd, events, count, host_count(timeout_ms), mask);
}

EXPORT int pselect(int count, void *read, void *write, void *except, const struct timespec *timeout,
                   const void *mask) {
    struct timespec buffer;
    return NEXT(pselect)(count, read, write, except, host_timeout(timeout, &buffer), mask);
}

// Linux stores the unslept time in `timeout`.
EXPORT int select(int count, void *read, void *write, void *except, struct timeval *timeout) {
    struct timespec node, time;
    if (timeout) node = (struct timespec){timeout->sec, timeout->usec * 1000};
    if (!timeout || host_timeout(&node, &time) == &node)
        return NEXT(select)(count, read, write, except, timeout);
    struct timeval host = {time.sec, time.nsec / 1000};
    int result = NEXT(select)(count, read, write, except, &host);
    time = (struct timespec){host.sec, host.usec * 1000};
    scale_remainder(&time);
    *timeout = (struct timeval){time.sec, time.nsec / 1000};
    return result;
}
