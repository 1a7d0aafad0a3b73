/* cmd_model.c -- `pinfold model`: how large the tables of a store in a cluster get, and how busy. */
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "cli/commands.h"
#include "cli/table.h"
#include "config/option_value.h"
#include "reconcile/request_cost.h"
#include "reconcile/sweep_cost.h"
#include "store/scylla/capacity.h"
#include "json/json_writer.h"

/* ---- what is asked ------------------------------------------------------------------------- */

static const struct amount {
	const char *option;
	size_t offset; /* in struct capacity_load */
	double missing, least, most, unit;
} amounts[] = {
	{ "pins", offsetof(struct capacity_load, pins), 1e9, 1, 1e15, 1 },
	{ "nodes", offsetof(struct capacity_load, peers), 300, 1, 1e6, 1 },
	{ "owners", offsetof(struct capacity_load, owners), 1e5, 1, 1e12, 1 },
	{ "largest-owner", offsetof(struct capacity_load, largest_owner), 10, 0, 100, 0.01 },
	{ "copies", offsetof(struct capacity_load, replicas), 3, 1, 100, 1 },
	{ "expiring", offsetof(struct capacity_load, expiring), 20, 0, 100, 0.01 },
	{ "rate", offsetof(struct capacity_load, rate), 0, 0, 1e9, 1 },
	{ "servers", offsetof(struct capacity_load, servers), 3, 1, 64, 1 },
	{ "replication", offsetof(struct capacity_load, nodes_a_row), 3, 1, 20, 1 },
};

static enum exit_code read_amount(const struct invocation *in, const struct amount *a,
				  struct capacity_load *load)
{
	double *out = (double *)(void *)((char *)load + a->offset), n = a->missing;
	const char *text = given(in, a->option);
	char *end;

	if (text) {
		n = strtod(text, &end);
		if (text[strspn(text, "0123456789.e")] || *end || n < a->least || n > a->most)
			return usage_error(
				in, "--%s: invalid value \"%s\"; expected a number from %g to %g",
				a->option, text, a->least, a->most);
	}
	*out = n * a->unit;
	return EXIT_DONE;
}

static enum exit_code read_load(const struct invocation *in, struct capacity_load *load)
{
	const char *disk = is_given(in, "disk") ? given(in, "disk") : "2TB";
	int64_t kept_us = given_duration(in, "kept", 365 * US_PER_DAY);
	enum exit_code code = EXIT_DONE;
	uint64_t bytes;

	for (size_t i = 0; !code && i < ARRAY_LEN(amounts); i++)
		code = read_amount(in, &amounts[i], load);
	if (code)
		return code;
	if (!size_parse(disk, &bytes) || bytes == 0)
		return usage_error(in, "--disk: invalid value \"%s\"; expected a size such as 2TB",
				   disk);
	if (kept_us < US_PER_DAY)
		return usage_error(in, "--kept: invalid value \"%s\"; expected at least one day",
				   given(in, "kept"));
	load->node_bytes = (double)bytes;
	load->kept_days = (double)kept_us / US_PER_DAY;
	load->largest_owner = fmax(load->largest_owner, 1 / load->owners);
	load->replicas = fmin(load->replicas, load->peers);
	load->peak_rate = load->rate;
	load->rate = fmax(load->rate, load->pins / ((double)kept_us / US_PER_S));
	return EXIT_DONE;
}

/* ---- what is told -------------------------------------------------------------------------- */

static double nodes_for(const struct capacity_load *load, double bytes)
{
	return fmax(ceil(bytes / load->node_bytes), load->nodes_a_row);
}

static const char *mark_of(const struct capacity_table *t)
{
	if (t->too_large)
		return t->too_near ? "large, near" : "large";
	return t->too_near ? "near" : "";
}

#define WEEK_S     (7 * 86400)
#define BUDGET_MAX 10000000 /* of planner.sweep_budget */

struct sweep_estimate {
	double seconds;       /* with the default options */
	uint64_t week_budget; /* the planner.sweep_budget for a week; 0: none is enough */
};

static struct sweep_estimate sweep_estimate_of(const struct capacity_load *load, struct arena *mem)
{
	const double cids = load->pins / load->servers;
	struct config_result defaults = { 0 };
	const struct config *c = &defaults.config;
	struct sweep_pace pace;
	unsigned index_share;
	uint64_t budget;
	struct err err;

	if (!config_load(&(struct config_input){ 0 }, mem, &defaults, &err))
		return (struct sweep_estimate){ 0 };
	index_share = (unsigned)c->planner.index_share;
	pace = (struct sweep_pace){ .pause_us = c->planner.pace_us,
				    .budget = (uint64_t)c->planner.sweep_budget };
	budget = sweep_budget_for(cids, index_share, WEEK_S);
	return (struct sweep_estimate){ .seconds = sweep_seconds(cids, index_share, pace),
					.week_budget = budget <= BUDGET_MAX ? budget : 0 };
}

/* Without --rate, everything is imported in a day. */
static struct request_load request_load_of(const struct capacity_load *load)
{
	const double day_s = (double)US_PER_DAY / US_PER_S;

	return (struct request_load){
		.pins = load->pins,
		.peers = load->peers,
		.replicas = load->replicas,
		.servers = load->servers,
		.import_rate = load->peak_rate > 0 ? load->peak_rate : load->pins / day_s,
		.repair_s = day_s,
	};
}

static void write_rates(const struct capacity_load *load, struct json_writer *w)
{
	const struct request_load requests = request_load_of(load);
	const struct request_rates rates = request_rates_of(&requests);

	json_key(w, "requests_per_second");
	json_begin_object(w);
	json_key_u64(w, "idle", (uint64_t)ceil(rates.idle));
	json_key_u64(w, "import", (uint64_t)ceil(rates.import));
	json_key_u64(w, "repair", (uint64_t)ceil(rates.repair));
	json_end_object(w);
}

static void print_model(const struct capacity_load *load, const struct capacity *c, double sweep_s)
{
	CLEANUP(buf_free) struct buf out = { 0 };
	struct json_writer w = json_writer(&out);

	json_begin_object(&w);
	json_key_u64(&w, "bytes", (uint64_t)c->bytes);
	json_key_u64(&w, "nodes", (uint64_t)c->nodes);
	json_key_u64(&w, "sweep_seconds", (uint64_t)ceil(sweep_s));
	write_rates(load, &w);
	json_key(&w, "tables");
	json_begin_array(&w);
	for (size_t i = 0; i < c->n; i++) {
		const struct capacity_table *t = &c->tables[i];

		json_begin_object(&w);
		json_key_cstr(&w, "table", t->name);
		json_key_u64(&w, "rows", (uint64_t)t->rows);
		json_key_u64(&w, "partitions", (uint64_t)t->partitions);
		json_key_u64(&w, "mean_rows", (uint64_t)ceil(t->mean_rows));
		json_key_u64(&w, "largest_rows", (uint64_t)ceil(t->largest_rows));
		json_key_u64(&w, "mean_bytes", (uint64_t)t->mean_bytes);
		json_key_u64(&w, "largest_bytes", (uint64_t)t->largest_bytes);
		json_key_u64(&w, "bytes", (uint64_t)t->bytes);
		json_key_u64(&w, "nodes", (uint64_t)nodes_for(load, t->bytes));
		json_key_u64(&w, "on_one_node_bytes", (uint64_t)t->beside_bytes);
		if (t->replica_sets > 0)
			json_key_u64(&w, "replica_sets", (uint64_t)t->replica_sets);
		json_key_bool(&w, "too_large", t->too_large);
		json_key_bool(&w, "too_near", t->too_near);
		if (t->bearable < 1)
			json_key_cstr(&w, "remedy", t->remedy);
		json_end_object(&w);
	}
	json_end_array(&w);
	json_end_object(&w);
	printf("%.*s\n", SLICE_FMT(buf_slice(&out)));
}

/* "67.1 M" */
static const char *count_text(double n, struct arena *mem)
{
	static const char *const units[] = { "", " k", " M", " G", " T", " P" };
	unsigned unit = 0;

	if (n < 10000)
		return arena_printf(mem, "%.0f", ceil(n));
	for (; n >= 1000 && unit + 1 < ARRAY_LEN(units); unit++)
		n /= 1000;
	return arena_printf(mem, n < 100 ? "%.1f%s" : "%.0f%s", n, units[unit]);
}

static void print_tables(const struct capacity_load *load, const struct capacity *c,
			 struct arena *mem)
{
	static const char *const heads[] = { "TABLE", ">PARTITIONS", ">ROWS",
					     ">MOST", ">SIZE",       ">LARGEST",
					     ">DISK", ">NODES",      "!PROBLEM" };
	struct table *table = table_new(mem, heads, ARRAY_LEN(heads));

	for (size_t i = 0; i < c->n; i++) {
		const struct capacity_table *t = &c->tables[i];
		const char *cells[] = { t->name,
					count_text(t->partitions, mem),
					count_text(t->mean_rows, mem),
					count_text(t->largest_rows, mem),
					size_text(t->mean_bytes, mem),
					size_text(t->largest_bytes, mem),
					size_text(t->bytes, mem),
					count_text(nodes_for(load, t->bytes), mem),
					mark_of(t) };

		table_add(table, cells, ARRAY_LEN(heads) - 1, TONE_BAD);
	}
	table_add(table,
		  (const char *[]){ "all", "", "", "", "", "", size_text(c->bytes, mem),
				    count_text(c->nodes, mem), "" },
		  0, TONE_PLAIN);
	table_print(table);
}

static void print_replica_sets(const struct capacity *c, struct arena *mem)
{
	printf("\nReplica sets that can share the writes of the largest owner:\n");
	for (const struct capacity_table *t = c->tables; t < c->tables + c->n; t++)
		if (t->replica_sets > 0)
			printf("  %7s  %s\n",
			       t->replica_sets < CAPACITY_RANGES ? count_text(t->replica_sets, mem)
								 : "all",
			       t->name);
}

static void print_sweep(const struct capacity_load *load, struct arena *mem)
{
	const struct sweep_estimate sweep = sweep_estimate_of(load, mem);

	printf("\nA sweep by %.0f server%s takes about %s with the default options.\n",
	       load->servers, load->servers > 1 ? "s" : "", span_text(sweep.seconds, mem));
	if (sweep.seconds <= WEEK_S)
		return;
	if (sweep.week_budget == 0) {
		printf("No setting brings it to a week, in which a server checks at most %s "
		       "CIDs.\n",
		       count_text((double)WEEK_S * US_PER_S / SWEEP_CID_US, mem));
		return;
	}
	printf("For a week, set planner.sweep_pause to 0s and planner.sweep_budget to %" PRIu64
	       ".\n",
	       sweep.week_budget);
}

static void print_rates(const struct capacity_load *load, struct arena *mem)
{
	const struct request_load requests = request_load_of(load);
	const struct request_rates rates = request_rates_of(&requests);

	printf("\nDatabase requests per second, from all servers:\n");
	printf("  %7s  when idle\n", count_text(rates.idle, mem));
	printf("  %7s  more to import %s pins per second\n", count_text(rates.import, mem),
	       count_text(requests.import_rate, mem));
	printf("  %7s  more to replace the copies of one lost node in a day\n",
	       count_text(rates.repair, mem));
}

/* What is wrong with the marked ones, and what helps. */
static void print_remedies(const struct capacity *c, struct arena *mem)
{
	for (size_t i = 0; i < c->n; i++) {
		const struct capacity_table *t = &c->tables[i];

		if (t->bearable == 1)
			continue;
		printf("\n%s supports only %.2g %% of this load.\n", t->name, 100 * t->bearable);
		if (t->too_large)
			printf("  large: a partition of %s rows, %s\n",
			       count_text(t->largest_rows, mem), size_text(t->largest_bytes, mem));
		if (t->too_near)
			printf("  near: one database node must hold %s, whatever the cluster "
			       "size\n",
			       size_text(t->beside_bytes, mem));
		printf("  Remedy: %s.\n", t->remedy);
	}
}

enum exit_code cmd_model(struct invocation *in)
{
	struct capacity_load load;
	enum exit_code code = read_load(in, &load);
	struct capacity c;

	if (code)
		return code;
	capacity_of(&load, &c);
	if (is_given(in, "json")) {
		print_model(&load, &c, sweep_estimate_of(&load, in->mem).seconds);
		return EXIT_DONE;
	}
	print_tables(&load, &c, in->mem);
	print_replica_sets(&c, in->mem);
	print_rates(&load, in->mem);
	print_sweep(&load, in->mem);
	print_remedies(&c, in->mem);
	return EXIT_DONE;
}
