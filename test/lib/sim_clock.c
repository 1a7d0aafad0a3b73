/*
 * sim_clock.c -- preloaded: clocks and timeouts follow a simulated time that the test advances.
 *
 * The processes of a test share that time through the file SIM_CLOCK_FILE.  Each reading of a clock adds a
 * microsecond, so that a loop that waits for a new reading ends.  A timed wait blocks without a timeout,
 * and a thread of this library ends it once the test has advanced the time past its deadline.
 * test/system/support/sim_clock.py is the test's side.
 */
#undef _FORTIFY_SOURCE /* it defines poll() inline */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/queue.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#define NS_PER_US INT64_C(1000)
#define NS_PER_MS INT64_C(1000000)
#define NS_PER_S  INT64_C(1000000000)

struct shared_time {
	_Atomic int64_t mono_ns;
	int64_t wall_ahead_ns;     /* of the monotonic clock */
	_Atomic uint32_t advances; /* a futex */
};

struct waiter {
	LIST_ENTRY(waiter) link;
	int64_t due_ns;
	pthread_cond_t *cond; /* NULL: it polls `event_fd` */
	int event_fd;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of `waiters` */
static LIST_HEAD(, waiter) waiters;

/* The allocator reads a clock before any constructor runs, so the first use maps the file. */
static struct shared_time *shared(void)
{
	static struct shared_time *mapped;

	if (!mapped) {
		const char *path = getenv("SIM_CLOCK_FILE");
		const int fd = path ? open(path, O_RDWR | O_CLOEXEC) : -1;

		mapped = mmap(NULL, sizeof(*mapped), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
		if (mapped == MAP_FAILED)
			abort();
		close(fd);
	}
	return mapped;
}

/* ---- advancing ---- */

/* The test calls this with its own mapping of the file. */
void sim_clock_advance(struct shared_time *time, int64_t ns);
void sim_clock_advance(struct shared_time *time, int64_t ns)
{
	time->mono_ns += ns;
	time->advances++;
	syscall(SYS_futex, &time->advances, FUTEX_WAKE, INT_MAX);
}

/* A waiter that is listed but does not block yet misses a broadcast, and gets the next one. */
static void *wake_due_waiters(void *time_arg)
{
	struct shared_time *time = time_arg;
	const struct waiter *w;

	for (;;) {
		const uint32_t seen = time->advances;

		pthread_mutex_lock(&lock);
		LIST_FOREACH(w, &waiters, link)
		if (w->due_ns <= time->mono_ns)
			(void)(w->cond ? pthread_cond_broadcast(w->cond)
				       : eventfd_write(w->event_fd, 1));
		pthread_mutex_unlock(&lock);
		syscall(SYS_futex, &time->advances, FUTEX_WAIT, seen, NULL);
	}
	return NULL;
}

__attribute__((constructor)) static void start_waking(void)
{
	sigset_t all, before;
	pthread_t thread;

	if (!getenv("SIM_CLOCK_FILE")) /* loaded by the test */
		return;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (pthread_create(&thread, NULL, wake_due_waiters, shared()) != 0)
		abort();
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

/* ---- clocks ---- */

int clock_gettime(clockid_t clock, struct timespec *now)
{
	int64_t ns = 0;

	switch (clock) {
	case CLOCK_REALTIME:
	case CLOCK_REALTIME_COARSE:
		ns = shared()->wall_ahead_ns;
		break;
	case CLOCK_MONOTONIC:
	case CLOCK_MONOTONIC_COARSE:
	case CLOCK_MONOTONIC_RAW:
	case CLOCK_BOOTTIME:
		break;
	default:
		return (int)syscall(SYS_clock_gettime, clock, now);
	}
	ns += atomic_fetch_add(&shared()->mono_ns, NS_PER_US);
	*now = (struct timespec){ .tv_sec = ns / NS_PER_S, .tv_nsec = ns % NS_PER_S };
	return 0;
}

int gettimeofday(struct timeval *now, void *zone __attribute__((unused)))
{
	struct timespec wall;

	clock_gettime(CLOCK_REALTIME, &wall);
	*now = (struct timeval){ .tv_sec = wall.tv_sec, .tv_usec = wall.tv_nsec / NS_PER_US };
	return 0;
}

/* ---- waits ---- */

static int64_t ns_of(const struct timespec *t)
{
	const int64_t most_s = INT64_MAX / NS_PER_S / 2;

	return (t->tv_sec < most_s ? t->tv_sec : most_s) * NS_PER_S + t->tv_nsec;
}

static void add_waiter(struct waiter *w)
{
	pthread_mutex_lock(&lock);
	LIST_INSERT_HEAD(&waiters, w, link);
	pthread_mutex_unlock(&lock);
}

static void remove_waiter(struct waiter *w)
{
	pthread_mutex_lock(&lock);
	LIST_REMOVE(w, link);
	pthread_mutex_unlock(&lock);
}

/* A condition variable does not reveal its clock, but the two clocks are decades apart. */
int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
			   const struct timespec *until)
{
	const struct shared_time *time = shared();
	struct waiter w = { .due_ns = ns_of(until), .cond = cond };

	if (w.due_ns >= time->wall_ahead_ns)
		w.due_ns -= time->wall_ahead_ns;
	add_waiter(&w);
	if (w.due_ns > time->mono_ns)
		pthread_cond_wait(cond, mutex);
	remove_waiter(&w);
	return w.due_ns > time->mono_ns ? 0 : ETIMEDOUT;
}

int pthread_cond_clockwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
			   clockid_t clock __attribute__((unused)), const struct timespec *until)
{
	return pthread_cond_timedwait(cond, mutex, until);
}

static int poll_for(struct pollfd *fds, nfds_t n, int64_t ns)
{
	struct waiter w = { .due_ns = shared()->mono_ns + ns, .event_fd = eventfd(0, EFD_CLOEXEC) };
	struct pollfd *all = calloc(n + 1, sizeof(*all));
	int ready, error;

	if (!all || w.event_fd < 0)
		abort();
	for (nfds_t i = 0; i < n; i++)
		all[i] = fds[i];
	all[n] = (struct pollfd){ .fd = w.event_fd, .events = POLLIN };
	add_waiter(&w);
	ready = ppoll(all, n + 1, NULL, NULL);
	error = errno;
	remove_waiter(&w);
	for (nfds_t i = 0; i < n; i++)
		fds[i] = all[i];
	ready -= ready > 0 && all[n].revents != 0;
	close(w.event_fd);
	free(all);
	errno = error;
	return ready;
}

int poll(struct pollfd *fds, nfds_t n, int ms)
{
	if (ms > 0)
		return poll_for(fds, n, ms * NS_PER_MS);
	return ppoll(fds, n, ms == 0 ? &(struct timespec){ 0 } : NULL, NULL);
}

/* _FORTIFY_SOURCE calls this in place of poll(). */
int __poll_chk(struct pollfd *fds, nfds_t n, int ms, size_t size);
int __poll_chk(struct pollfd *fds, nfds_t n, int ms, size_t size __attribute__((unused)))
{
	return poll(fds, n, ms);
}

int epoll_pwait(int fd, struct epoll_event *events, int n, int ms, const sigset_t *mask)
{
	if (ms > 0 &&
	    poll_for(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, ms * NS_PER_MS) < 0)
		return -1;
	return (int)syscall(SYS_epoll_pwait, fd, events, n, ms > 0 ? 0 : ms, mask, _NSIG / 8);
}

int epoll_wait(int fd, struct epoll_event *events, int n, int ms)
{
	return epoll_pwait(fd, events, n, ms, NULL);
}

int nanosleep(const struct timespec *span, struct timespec *left)
{
	if (left)
		*left = *span;
	return poll_for(NULL, 0, ns_of(span));
}

int usleep(useconds_t us)
{
	return poll_for(NULL, 0, us * NS_PER_US);
}
