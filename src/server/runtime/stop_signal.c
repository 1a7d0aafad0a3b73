#include "server/runtime/stop_signal.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/log.h"

#define POLL_US  (100 * US_PER_MS)
#define GRACE_US (5 * US_PER_S) /* for the start to end by itself and release its leases */

bool stop_signal_pending(void)
{
	sigset_t pending;

	return sigpending(&pending) == 0 &&
	       (sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1);
}

static bool step(void *ctx, int64_t until_us UNUSED, int64_t *due_us, struct err *err UNUSED)
{
	struct start_watch *watch = ctx;
	const int64_t now_us = clock_mono_us(&watch->clock);

	if (watch->exit_at == 0 && stop_signal_pending())
		watch->exit_at = now_us + GRACE_US;
	if (watch->exit_at != 0 && now_us >= watch->exit_at) {
		log_warn("stopped by a signal before the start was complete");
		_exit(EXIT_SUCCESS);
	}
	*due_us = now_us + POLL_US;
	return true;
}

bool start_watch_begin(struct start_watch *watch, struct err *err)
{
	const struct role_thread_options options = {
		.name = "start", .role = watch, .step = step, .clock = &watch->clock
	};

	*watch = (struct start_watch){ 0 };
	clock_init_system(&watch->clock);
	return role_thread_start(&options, &watch->thread, err);
}

void start_watch_end(struct start_watch *watch)
{
	role_thread_stop(TAKE(watch->thread));
}
