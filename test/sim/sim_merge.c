/* Merges what the fibers of a process write to one partition, as the cluster store does.  A group has one fate. */
#include "base/alloc.h"
#include "sim.h"
#include "store/write_merger.h"

#define GROUP_MAX 4      /* small, so that groups fill up */
#define HURRY_PPM 100000 /* of the turns in which a part waits */

struct sim_merge {
	struct store_ops ops; /* those of `inner`, except for the writes */
	const struct store_ops *inner;
	struct store_backend *backend;
	struct process *process;
	struct write_merger *merger;
};

struct part {
	struct write_part base;
	const struct store_write *write;
	struct write_group *to_send; /* of which it is the first part */
	bool landed, ok;
	struct err err;
};

static struct part *part_of(struct write_part *part)
{
	return CONTAINER_OF(part, struct part, base);
}

static void queue(struct write_group *group)
{
	if (group)
		part_of(STAILQ_FIRST(&group->parts))->to_send = group;
}

/* Nobody else runs between the parts. */
static void send_group(struct sim_merge *m, struct write_group *group)
{
	struct sim *sim = m->process->sim;
	const enum store_mem_fate fate = sim_draw_fate(m->process, STORE_MEM_WRITE,
						       part_of(STAILQ_FIRST(&group->parts))->write);
	struct write_part *each;

	if (group->n_parts > 1 && fate != FATE_LAND)
		sim_trace(sim, "a merged write of %zu parts fails or times out", group->n_parts);
	sim->group_fate = &fate;
	STAILQ_FOREACH(each, &group->parts, link)
	{
		struct part *p = part_of(each);

		p->ok = m->inner->write(m->backend, p->write, 1, &p->err);
		p->landed = true;
	}
	sim->group_fate = NULL;
	queue(write_merger_landed(m->merger, group));
	xfree(group);
}

static void await_parts(struct sim_merge *m, struct part *parts, size_t n)
{
	struct sim *sim = m->process->sim;

	for (size_t left = n; left > 0;) {
		bool sent = false;

		left = 0;
		for (struct part *p = parts; p < parts + n; p++) {
			if (p->base.waits_in && sim_chance(sim, HURRY_PPM))
				queue(write_merger_hurry(m->merger, &p->base));
			sent |= p->to_send != NULL;
			if (p->to_send)
				send_group(m, TAKE(p->to_send));
			left += !p->landed;
		}
		if (left > 0 && !sent)
			sim_yield(sim);
	}
}

static struct slice partition_of(const struct store_write *w, struct arena *mem)
{
	const struct slice first = *(const struct slice *)w->row; /* an owner, or a stream */

	return slice_str(arena_printf(mem, "%d %.*s", (int)w->table, SLICE_FMT(first)));
}

static bool together(struct store_backend *b, const struct store_write *writes, size_t n_writes,
		     const struct store_reading *readings, size_t n_readings, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct sim_merge *m = CONTAINER_OF((struct store_ops *)b->ops, struct sim_merge, ops);
	struct store_write *others = arena_new_array(mem, struct store_write, n_writes);
	struct part *parts = arena_new_array(mem, struct part, n_writes);
	size_t n_others = 0, n = 0;
	bool ok;

	for (size_t i = 0; i < n_writes; i++) {
		const struct store_write *w = &writes[i];

		if (m->process->sim->frozen || !write_merger_applies(w->table)) {
			others[n_others++] = *w;
			continue;
		}
		parts[n] = (struct part){ .base = { .statements = 1 }, .write = w };
		queue(write_merger_add(m->merger, partition_of(w, mem), &parts[n++].base));
	}
	if (n > 0 && sim_chance(m->process->sim, 500000))
		await_parts(m, parts, n);
	ok = m->inner->together(b, others, n_others, readings, n_readings, err);
	await_parts(m, parts, n);
	for (size_t i = 0; i < n; i++) {
		if (!parts[i].ok && (ok || parts[i].err.code == ERR_TIMEOUT))
			*err = parts[i].err;
		ok &= parts[i].ok;
	}
	return ok;
}

static bool write_all(struct store_backend *b, const struct store_write *writes, size_t n,
		      struct err *err)
{
	return together(b, writes, n, NULL, 0, err);
}

static void close_backend(struct store_backend *b)
{
	struct sim_merge *m = CONTAINER_OF((struct store_ops *)b->ops, struct sim_merge, ops);

	m->inner->close(b);
	write_merger_free(m->merger);
	xfree(m);
}

void sim_merge_writes(struct process *p, struct store_backend *backend)
{
	struct sim_merge *m = xmalloc(sizeof(*m));

	*m = (struct sim_merge){ .ops = *backend->ops,
				 .inner = backend->ops,
				 .backend = backend,
				 .process = p,
				 .merger = write_merger_new(GROUP_MAX, SIZE_MAX) };
	m->ops.write = write_all;
	m->ops.together = together;
	m->ops.close = close_backend;
	backend->ops = &m->ops;
}
