#include "remote/protocol.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

char **pb_texts(struct slice_list list, struct arena *mem)
{
	char **texts = arena_new_array(mem, char *, list.n);

	for (size_t i = 0; i < list.n; i++)
		texts[i] = grpc_text(list.at[i], mem);
	return texts;
}

struct slice_list pb_slices(char *const *texts, size_t n, struct arena *mem)
{
	struct slice_list list = { arena_new_array(mem, struct slice, n), n };

	for (size_t i = 0; i < n; i++)
		list.at[i] = slice_str(texts[i]);
	return list;
}

PbClaimToken *pb_of_token(const struct claim_token *token, struct arena *mem)
{
	PbClaimToken *to = PB_NEW(claim_token, mem);

	to->counter = token->counter;
	to->random = token->random;
	to->interval_us = token->interval_us;
	return to;
}

bool pb_to_token(const PbClaimToken *from, struct claim_token *out, struct err *err)
{
	*out = (struct claim_token){ .counter = from->counter,
				     .random = from->random,
				     .interval_us = from->interval_us };
	return claim_token_is_valid(out) ||
	       err_set(err, ERR_INVALID, "the token of a claim is out of range");
}

void pb_set_witnesses(PbUnpinCheck *to, const struct witness *witnesses, size_t n,
		      struct arena *mem)
{
	to->witnesses = arena_new_array(mem, PbWitness *, n);
	to->n_witnesses = n;
	for (size_t i = 0; i < n; i++) {
		to->witnesses[i] = PB_NEW(witness, mem);
		to->witnesses[i]->peer = witnesses[i].peer_no;
		to->witnesses[i]->gen = witnesses[i].gen;
		to->witnesses[i]->mode = witnesses[i].mode;
	}
}

struct witness *pb_witnesses(const PbUnpinCheck *from, struct arena *mem)
{
	struct witness *all = arena_new_array(mem, struct witness, from->n_witnesses);

	for (size_t i = 0; i < from->n_witnesses; i++) {
		const PbWitness *w = from->witnesses[i];

		all[i] = (struct witness){ w->peer, w->gen, w->mode ? PIN_RECURSIVE : PIN_DIRECT };
	}
	return all;
}

static Pinfold__V1__ScrubCounts *pb_of_counts(const struct scrub_counts *counts, struct arena *mem)
{
	Pinfold__V1__ScrubCounts *c = PB_NEW(scrub_counts, mem);

	c->bytes = counts->bytes;
	c->intact = counts->intact;
	c->damaged = counts->damaged;
	c->skipped = counts->skipped;
	c->repaired = counts->repaired;
	return c;
}

static struct scrub_counts pb_to_counts(const Pinfold__V1__ScrubCounts *c)
{
	return c ? (struct scrub_counts){ c->bytes, c->intact, c->damaged, c->skipped, c->repaired }
		 : (struct scrub_counts){ 0 };
}

PbNodeState *pb_of_node(const struct worker_node *node, struct arena *mem)
{
	PbNodeState *s = PB_NEW(node_state, mem);

	s->state = node->state;
	s->gc = node->gc;
	s->verify_state = node->verification.state;
	s->peer_id = arena_printf(mem, "%s", node->peer_id);
	s->url = arena_printf(mem, "%s", node->url);
	s->down_reason = arena_printf(mem, "%s", node->down_reason);
	s->peer = node->peer_no;
	s->queued = node->queued;
	s->retrying = node->retrying;
	s->active = node->active;
	s->failed = node->failed;
	s->lost = node->lost;
	s->foreign = node->foreign;
	s->compared_at = node->compared_at;
	s->free_bytes = node->free_bytes;
	s->used_bytes = node->used_bytes;
	s->gc_at = node->gc_at;
	s->gc_collected = node->gc_collected;
	s->gc_failed = node->gc_failed;
	s->gc_error = arena_printf(mem, "%s", node->gc_error);
	s->gc_postponed = node->gc_postponed;
	s->verify_started_at = node->verification.started_at;
	s->verify_finished_at = node->verification.finished_at;
	s->verify_found = node->verification.found;
	s->verify_foreign = node->verification.foreign;
	s->verify_stray = node->verification.stray;
	s->verify_lost = node->verification.lost;
	s->verify_repaired = node->verification.repaired;
	s->scrubbed = pb_of_counts(&node->scrubbed, mem);
	s->verify_scrubbed =
		node->verification.deep ? pb_of_counts(&node->verification.scrubbed, mem) : NULL;
	s->verify_permille = node->verification.permille;
	s->damaged = node->damaged;
	s->missing = node->missing;
	s->disk_full = node->disk_full;
	s->cannot_write = node->cannot_write;
	s->is_faulty = node->is_faulty;
	s->corrupt_blocks = node->corrupt_blocks;
	s->other_stores = arena_printf(mem, "%s", node->other_stores.text);
	s->replaces = node->replaces;
	s->unpinned_bytes = node->unpinned_bytes;
	s->gc_due = node->gc_verdict.is_due;
	s->gc_hold = node->gc_verdict.hold;
	return s;
}

struct worker_node pb_to_node(const PbNodeState *state)
{
	struct worker_node node = {
		.state = state->state <= NODE_GONE ? state->state : NODE_UNKNOWN,
		.gc = state->gc <= GC_RUNNING ? state->gc : GC_NONE,
		.verification.state =
			state->verify_state < VERIFY_STATES ? state->verify_state : VERIFY_NONE,
		.peer_no = state->peer,
		.queued = state->queued,
		.retrying = state->retrying,
		.active = state->active,
		.failed = state->failed,
		.lost = state->lost,
		.foreign = state->foreign,
		.compared_at = state->compared_at,
		.free_bytes = state->free_bytes,
		.used_bytes = state->used_bytes,
		.gc_at = state->gc_at,
		.gc_collected = state->gc_collected,
		.gc_failed = state->gc_failed,
		.gc_postponed = state->gc_postponed,
		.verification.started_at = state->verify_started_at,
		.verification.finished_at = state->verify_finished_at,
		.verification.found = state->verify_found,
		.verification.foreign = state->verify_foreign,
		.verification.stray = state->verify_stray,
		.verification.lost = state->verify_lost,
		.verification.repaired = state->verify_repaired,
		.verification.deep = state->verify_scrubbed != NULL,
		.verification.permille =
			state->verify_permille < 1000 ? state->verify_permille : 1000,
		.verification.scrubbed = pb_to_counts(state->verify_scrubbed),
		.scrubbed = pb_to_counts(state->scrubbed),
		.damaged = state->damaged,
		.missing = state->missing,
		.disk_full = state->disk_full,
		.cannot_write = state->cannot_write,
		.is_faulty = state->is_faulty,
		.corrupt_blocks = state->corrupt_blocks & INT64_MAX,
		.replaces = state->replaces,
		.unpinned_bytes = state->unpinned_bytes,
		.gc_verdict = { state->gc_due,
				state->gc_hold < GC_HOLDS ? state->gc_hold : GC_UNHELD },
	};

	snprintf(node.peer_id, sizeof(node.peer_id), "%s", state->peer_id);
	snprintf(node.gc_error, sizeof(node.gc_error), "%s", state->gc_error);
	snprintf(node.other_stores.text, sizeof(node.other_stores.text), "%s", state->other_stores);
	snprintf(node.url, sizeof(node.url), "%s", state->url);
	snprintf(node.down_reason, sizeof(node.down_reason), "%s", state->down_reason);
	return node;
}

size_t pb_trim_state(PbWorkerState *state)
{
	size_t size = protobuf_c_message_get_packed_size(&state->base);

	while (size > STATE_BYTES && state->n_fetches > 0) {
		state->n_fetches = state->n_fetches * 3 / 4;
		size = protobuf_c_message_get_packed_size(&state->base);
	}
	return size;
}

struct bus_msg message_with_trace(const struct bus_msg *msg, struct tracer *tracer,
				  char text[TRACEPARENT_LEN + 1])
{
	const struct span_ref span = span_of_cid(tracer, msg->cid);
	struct bus_msg traced = *msg;

	if (span.tracer) {
		traceparent_format(&span.context, text);
		traced.trace = slice_str(text);
	}
	return traced;
}

void message_continue_trace(const struct bus_msg *msg, struct tracer *tracer)
{
	struct span_ref span = { .tracer = tracer };

	if (tracer && msg->trace.len > 0 && traceparent_parse(msg->trace, &span.context)) {
		SPAN_REF_SCOPE(span);

		span_bind_cid(msg->cid);
	}
}

const char *worker_header_text(const char *store_id, int64_t started, struct arena *mem)
{
	return arena_printf(mem, "%d:%.32s:%" PRId64, PINFOLD_PROTOCOL, store_id, started);
}

uint32_t protocol_number_parse(struct slice text, struct arena *mem)
{
	char *end;
	const unsigned long long number = strtoull(grpc_text(text, mem), &end, 10);

	return *end || number > UINT32_MAX ? 0 : (uint32_t)number;
}

struct worker_header worker_header_parse(struct slice text, struct arena *mem)
{
	struct worker_header header = { 0 };

	if (slice_count(text, ':') != 2)
		return header;
	header.protocol = protocol_number_parse(slice_cut(&text, ':'), mem);
	header.store_id = slice_cut(&text, ':');
	header.started = strtoll(grpc_text(text, mem), NULL, 10);
	return header;
}

const char *machine_id(struct arena *mem)
{
	FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
	char id[40] = "";

	if (file && !fgets(id, sizeof(id), file))
		*id = '\0';
	if (file)
		(void)fclose(file);
	return arena_printf(mem, "%.*s", (int)strcspn(id, "\n"), id);
}
