// Computes node time from the control file and wraps the functions that read a clock.
//
// Nothing here allocates or calls dlsym. jemalloc reads the clock while it initializes, before any
// constructor of this library has run.
#include <stdatomic.h>

#include "preload.h"

// These definitions must match src/control.rs.
#define CONTROL_VARIABLE "PLIMSOLL_CLOCK"
enum { TIMELINES = 5, REPORTS = 256 };

struct timeline { _Atomic long anchor_ns, offset_ns; };

struct report {
    _Atomic long pid, sequence, wall_offset_ns, monotonic_offset_ns, host_span_ns, node_span_ns;
};

struct control {
    _Atomic long sequence, rate, request, next_report;
    struct timeline timelines[TIMELINES];
    struct report reports[REPORTS];
};

// Long enough to measure the rate to 0.1 per mille.
#define RATE_SPAN_NS 10000

// Stands in for the control file in a process that has none.
static struct control detached = {.rate = TRUE_RATE};
static struct control *_Atomic attached;
static _Atomic long answered_request;

static const char *control_path(void) {
    for (char **entry = environ; *entry; entry++) {
        const char *prefix = CONTROL_VARIABLE "=", *rest = *entry;
        while (*prefix && *prefix == *rest) prefix++, rest++;
        if (!*prefix) return rest;
    }
    return NULL;
}

static struct control *map_control(void) {
    const char *path = control_path();
    if (!path) return &detached;
    long fd = raw_syscall(SYS_openat, AT_FDCWD, (long)path, O_RDWR | O_CLOEXEC, 0, 0, 0);
    if (is_error(fd)) return &detached;
    long address =
        raw_syscall(SYS_mmap, 0, sizeof(struct control), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    raw_syscall(SYS_close, fd, 0, 0, 0, 0, 0);
    return is_error(address) ? &detached : (struct control *)address;
}

static struct control *get_control(void) {
    struct control *current = attached;
    if (current) return current;
    if (!environ) return &detached;
    struct control *mapped = map_control();
    if (atomic_compare_exchange_strong(&attached, &current, mapped)) return mapped;
    if (mapped != &detached) raw_syscall(SYS_munmap, (long)mapped, sizeof *mapped, 0, 0, 0, 0);
    return current;
}

// Programs may overwrite their environment or drop privileges before they first read a clock.
__attribute__((constructor)) static void attach(void) { get_control(); }

_Bool clock_changed(void) { return get_control()->sequence != 0; }

long clock_rate(void) { return get_control()->rate; }

static int host_clock_gettime(int clock, struct timespec *time) {
    int (*next)(int, struct timespec *) = next_functions[ID_clock_gettime];
    if (next) return next(clock, time);
    return (int)with_errno(raw_syscall(SYS_clock_gettime, clock, (long)time, 0, 0, 0, 0));
}

static int precise_clock(int clock) {
    if (clock == CLOCK_REALTIME_COARSE) return CLOCK_REALTIME;
    return clock == CLOCK_MONOTONIC_COARSE ? CLOCK_MONOTONIC : clock;
}

static int timeline_index(int clock) {
    switch (precise_clock(clock)) {
    case CLOCK_REALTIME: return 0;
    case CLOCK_TAI: return 1;
    case CLOCK_MONOTONIC: return 2;
    case CLOCK_MONOTONIC_RAW: return 3;
    case CLOCK_BOOTTIME: return 4;
    default: return -1;
    }
}

static long drift_ns(long elapsed_ns, long rate) {
    long excess = rate - TRUE_RATE;
    return elapsed_ns / TRUE_RATE * excess + elapsed_ns % TRUE_RATE * excess / TRUE_RATE;
}

// The host clock is read inside the sequence lock. Applying an old rate to a time after the change
// would let monotonic time go backwards. So would a coarse time, which can precede the anchor.
_Bool read_instant(int clock, struct instant *now) {
    int index = timeline_index(clock);
    if (index < 0) return 0;
    struct control *control = get_control();
    struct timeline *timeline = &control->timelines[index];
    for (;;) {
        now->sequence = control->sequence;
        if (now->sequence & 1) {
            raw_syscall(SYS_sched_yield, 0, 0, 0, 0, 0, 0);
            continue;
        }
        struct timespec host;
        if (host_clock_gettime(now->sequence ? precise_clock(clock) : clock, &host)) return 0;
        now->host_ns = to_ns(&host);
        now->rate = control->rate;
        now->node_ns = now->host_ns + timeline->offset_ns;
        if (now->rate != TRUE_RATE)
            now->node_ns += drift_ns(now->host_ns - timeline->anchor_ns, now->rate);
        if (control->sequence == now->sequence) return 1;
    }
}

static void write_report(struct control *control) {
    struct instant wall, first, last;
    if (!read_instant(CLOCK_REALTIME, &wall) || !read_instant(CLOCK_MONOTONIC, &first)) return;
    do {
        if (!read_instant(CLOCK_MONOTONIC, &last)) return;
    } while (last.host_ns - first.host_ns < RATE_SPAN_NS);
    // A change in between comes with a new request.
    if (last.sequence != wall.sequence) return;

    struct report *report = &control->reports[(unsigned long)control->next_report++ % REPORTS];
    report->pid = 0;
    report->sequence = wall.sequence;
    report->wall_offset_ns = wall.node_ns - wall.host_ns;
    report->monotonic_offset_ns = first.node_ns - first.host_ns;
    report->host_span_ns = last.host_ns - first.host_ns;
    report->node_span_ns = last.node_ns - first.node_ns;
    report->pid = raw_syscall(SYS_getpid, 0, 0, 0, 0, 0, 0);
}

int node_clock_gettime(int clock, struct timespec *time) {
    struct instant now;
    if (!time || !read_instant(clock, &now)) return host_clock_gettime(clock, time);
    *time = from_ns(now.node_ns);

    struct control *control = get_control();
    long request = control->request;
    if (request != answered_request) {
        answered_request = request;
        write_report(control);
    }
    return 0;
}

EXPORT int clock_gettime(int clock, struct timespec *time) { return node_clock_gettime(clock, time); }

EXPORT int gettimeofday(struct timeval *time, void *zone) {
    if (zone && with_errno(raw_syscall(SYS_gettimeofday, 0, (long)zone, 0, 0, 0, 0))) return -1;
    struct timespec now;
    if (node_clock_gettime(CLOCK_REALTIME, &now)) return -1;
    if (time) *time = (struct timeval){now.sec, now.nsec / 1000};
    return 0;
}

EXPORT long time(long *seconds) {
    struct timespec now;
    if (node_clock_gettime(CLOCK_REALTIME_COARSE, &now)) return -1;
    if (seconds) *seconds = now.sec;
    return now.sec;
}

EXPORT int timespec_get(struct timespec *time, int base) {
    return base == TIME_UTC && !node_clock_gettime(CLOCK_REALTIME, time) ? base : 0;
}

const struct timespec *host_timeout(const struct timespec *timeout, struct timespec *buffer) {
    long rate = clock_rate();
    if (rate == TRUE_RATE || !in_range(timeout, MAX_TIMEOUT_SEC)) return timeout;
    *buffer = from_ns(host_duration(to_ns(timeout), rate));
    return buffer;
}
