#include "base/overlap.h"

struct share { /* the tasks that are left to one thread */
	struct thread_cache *threads;
	overlap_fn *fn;
	void *ctx;
	size_t next, end;
};

struct runner {
	struct share own, handed_over;
	struct cached_thread *successor; /* runs `handed_over`; may be NULL */
};

/* Thread-local, because the wait is many calls below the task, behind interfaces that know nothing of it. */
static _Thread_local struct runner *current;

static void run_share(void *share)
{
	struct runner r = { .own = *(const struct share *)share }, *outer = current;

	current = &r;
	while (r.own.next < r.own.end)
		r.own.fn(r.own.ctx, r.own.next++);
	current = outer;
	thread_cache_join(r.own.threads, r.successor);
}

void overlap_run(struct thread_cache *threads, size_t n, overlap_fn *fn, void *ctx)
{
	run_share(&(struct share){ .threads = threads, .fn = fn, .ctx = ctx, .end = n });
}

/* If no thread can be started, the tasks stay here. */
void overlap_will_wait(void)
{
	struct runner *r = current;

	if (!r || r->own.next == r->own.end)
		return;
	r->handed_over = r->own;
	r->successor = thread_cache_run(r->own.threads, run_share, &r->handed_over);
	if (r->successor)
		r->own.end = r->own.next;
}
