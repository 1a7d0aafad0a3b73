#include "server/process_metrics.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

/* proc(5): the second number of statm is what is resident, in pages. */
static int64_t resident_bytes(void)
{
	FILE *f = fopen("/proc/self/statm", "re");
	const char *second = NULL;
	char line[160];

	if (!f)
		return 0;
	if (fgets(line, sizeof(line), f))
		second = strchr(line, ' ');
	(void)fclose(f);
	return second ? strtoll(second, NULL, 10) * sysconf(_SC_PAGESIZE) : 0;
}

static int64_t open_fds(void)
{
	DIR *dir = opendir("/proc/self/fd");
	int64_t n = 0;

	if (!dir)
		return 0;
	for (struct dirent *e; (e = readdir(dir));)
		n += e->d_name[0] != '.';
	closedir(dir);
	return n - 1; /* but for the one that looks */
}

static void collect_process(void *ctx UNUSED, struct metrics *m)
{
	struct rusage used;

	getrusage(RUSAGE_SELF, &used);
	metrics_set(m, METRIC_CPU_SECONDS, 0, 0,
		    (used.ru_utime.tv_sec + used.ru_stime.tv_sec) * US_PER_S +
			    used.ru_utime.tv_usec + used.ru_stime.tv_usec);
	metrics_set(m, METRIC_RESIDENT_BYTES, 0, 0, resident_bytes());
	metrics_set(m, METRIC_OPEN_FDS, 0, 0, open_fds());
}

void process_metrics_start(struct metrics *m, struct clock *clock)
{
	metrics_set(m, METRIC_START_TIME, 0, 0, clock_wall_us(clock));
	metrics_collect(m, collect_process, NULL);
}

void process_metrics_bus(struct metrics *m, struct bus *bus, struct nats_link *nats)
{
	struct bus_counters counters;

	bus_counters(bus, &counters);
	for (unsigned i = 0; i < BUS_TOPICS; i++)
		metrics_set(m, METRIC_BUS_LAG, i, 0, (int64_t)counters.waiting[i]);
	metrics_set(m, METRIC_NATS_CONFIGURED, 0, 0, nats != NULL);
	metrics_set(m, METRIC_NATS_UP, 0, 0, nats_link_is_up(nats));
	metrics_set(m, METRIC_DEAD_LETTERS, 0, 0, (int64_t)nats_link_dead_letters(nats));
	metrics_set(m, METRIC_WORKER_FAILURES, METRIC_FAILURE_NATS, 0,
		    (int64_t)nats_link_failures(nats));
}

void process_metrics_round_failed(struct metrics *m, const struct err *why)
{
	static const enum err_code others[] = { ERR_INTERNAL, ERR_INVALID, ERR_EXHAUSTED };
	enum metric_failure kind = METRIC_FAILURE_STORE;

	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (why->code == others[i])
			kind = METRIC_FAILURE_OTHER;
	metrics_add(m, METRIC_WORKER_FAILURES, kind, 0, 1);
}
