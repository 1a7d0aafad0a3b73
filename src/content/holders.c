#include "content/holders.h"

#include <assert.h>
#include <stdatomic.h>

#include "auth/bytes.h"
#include "base/alloc.h"
#include "base/log.h"
#include "kubo/classify.h"
#include "store/fallback.h"

#define LOAD_SLOTS      1024 /* peers that share one are only balanced less well */
#define SUSPECTED_SLOTS 4096
#define RANK_FAILED     (UINT64_C(1) << 32)
#define RANK_PER_KIND   (UINT64_C(1) << 33)
#define RANK_DOWN       (UINT64_C(1) << 35)

/* A node that has a copy under each version of a CID counts with the worse one, as they share blocks. */
static struct holder *add_holder(struct holders *holders, uint32_t peer_no, enum holder_kind kind,
				 struct arena *mem)
{
	for (size_t i = 0; i < holders->n; i++) {
		if (holders->at[i].peer_no != peer_no)
			continue;
		if (kind > holders->at[i].kind)
			holders->at[i].kind = kind;
		return &holders->at[i];
	}
	holders->at = arena_grow(mem, holders->at, holders->n, &holders->cap, sizeof(*holders->at));
	holders->at[holders->n] = (struct holder){ .peer_no = peer_no, .kind = kind };
	return &holders->at[holders->n++];
}

void holders_add(struct holders *holders, const struct request *request,
		 const struct cid_view *view, struct peer_zones zones, struct arena *mem)
{
	/* Whether another owner pays for a copy must not decide whether this request can be read (rule R15). */
	const bool has_none =
		request_copies(request, view->copies, view->n_copies, zones, 0).pinned == 0;
	const bool needs_fallback = has_none || fallback_is_needed(view, request, zones);

	for (size_t i = 0; i < view->n_copies; i++) {
		const struct copy *copy = &view->copies[i];
		const struct peer_zone where = peer_zone(zones, copy->peer_no);
		const bool counts = needs_fallback || request_allows(request, &where);
		const struct copy_use use = request_use(request, copy);

		if (counts && (use.serves || use.serves_damaged))
			add_holder(holders, copy->peer_no,
				   use.serves ? HOLDER_WHOLE : HOLDER_DAMAGED, mem);
	}
}

void holders_add_unfinished(struct holders *holders, const struct request *request,
			    const struct cid_view *view, struct arena *mem)
{
	uint64_t most = 0;

	if (holders_have(*holders, HOLDER_WHOLE))
		return;
	for (size_t i = 0; i < view->n_copies; i++)
		if (view->copies[i].partial.bytes > most)
			most = view->copies[i].partial.bytes;
	for (size_t i = 0; i < view->n_copies; i++) {
		const struct copy *copy = &view->copies[i];
		struct holder *holder;

		if (!request_use(request, copy).serves_unfinished)
			continue;
		holder = add_holder(holders, copy->peer_no, HOLDER_UNFINISHED, mem);
		holder->is_behind = copy->partial.bytes < most;
	}
}

bool holders_have(struct holders holders, enum holder_kind kind)
{
	for (size_t i = 0; i < holders.n; i++)
		if (holders.at[i].kind == kind)
			return true;
	return false;
}

struct holders holders_copy(struct holders from, struct arena *mem)
{
	struct holders copy = { .at = arena_new_array(mem, struct holder, from.n), .cap = from.n };

	for (; copy.n < from.n; copy.n++)
		copy.at[copy.n] = from.at[copy.n];
	return copy;
}

struct node_load {
	atomic_uint transfers;
	_Atomic int64_t avoid_until; /* mono */
};

struct node_loads {
	struct nodes *nodes;
	struct clock *clock;
	struct metrics *metrics;
	atomic_uint turn; /* equal nodes take turns */
	struct node_load at[LOAD_SLOTS];
	_Atomic uint64_t suspected[SUSPECTED_SLOTS]; /* tags of has_just_suspected() */
};

struct node_loads *node_loads_new(struct nodes *nodes, struct clock *clock, struct metrics *metrics)
{
	struct node_loads *loads = xcalloc(1, sizeof(*loads));

	loads->nodes = nodes;
	loads->clock = clock;
	loads->metrics = metrics;
	return loads;
}

void node_loads_free(struct node_loads *loads)
{
	xfree(loads);
}

static struct node_load *load_of(struct node_loads *loads, uint32_t peer_no)
{
	return &loads->at[peer_no % LOAD_SLOTS];
}

static bool is_up(const struct failover *f, uint32_t peer_no)
{
	struct worker_node node;

	return nodes_get(f->loads->nodes, peer_no, &node) && node.state == NODE_UP;
}

static struct holder *current(const struct failover *f)
{
	assert(f->n_tried > 0);
	return &f->left.at[f->left.n];
}

enum holder_kind failover_kind(const struct failover *f)
{
	return current(f)->kind;
}

static void swap(struct holder *a, struct holder *b)
{
	const struct holder was_a = *a;

	*a = *b;
	*b = was_a;
}

/* Lower is better. */
static uint64_t rank(const struct failover *f, const struct holder *holder)
{
	const uint32_t peer_no = holder->peer_no;
	const struct node_load *load = load_of(f->loads, peer_no);
	uint64_t value = load->transfers + (holder->kind + holder->is_behind) * RANK_PER_KIND;

	if (!is_up(f, peer_no))
		return RANK_DOWN;
	if (clock_mono_us(f->loads->clock) < load->avoid_until)
		value += RANK_FAILED;
	return value;
}

static uint32_t take_best(struct failover *f)
{
	struct holders *left = &f->left;
	const size_t first = atomic_fetch_add(&f->loads->turn, 1) % left->n;
	uint64_t lowest = UINT64_MAX;
	size_t best = first;

	for (size_t k = 0; left->n > 1 && k < left->n; k++) {
		const size_t i = (first + k) % left->n;
		const uint64_t value = rank(f, &left->at[i]);

		if (value < lowest) {
			lowest = value;
			best = i;
		}
	}
	swap(&left->at[best], &left->at[--left->n]);
	f->n_tried++;
	return current(f)->peer_no;
}

/* An incomplete copy on a node that is down must not keep a reader from saving what the others have. */
static void note_passing_fault(struct failover *f)
{
	f->met_silence = true;
	f->met_passing_fault |= failover_kind(f) == HOLDER_WHOLE || is_up(f, f->peer_no);
}

void failover_rewind(struct failover *f)
{
	struct holder *at = f->left.at;
	const size_t end = f->left.n + f->n_tried;

	f->met_damage = f->met_gap = false;
	for (size_t i = f->left.n + (f->link != NULL); i < end; i++) {
		if (!at[i].lacks_block)
			continue;
		at[i].lacks_block = false;
		for (size_t k = i; k > f->left.n; k--)
			swap(&at[k], &at[k - 1]);
		f->left.n++;
		f->n_tried--;
	}
}

bool failover_next(struct failover *f)
{
	failover_release(f);
	while (!f->link && f->left.n > 0) {
		f->peer_no = take_best(f);
		f->link = nodes_link(f->loads->nodes, f->peer_no, NODE_SERVE);
		if (!f->link)
			note_passing_fault(f);
	}
	if (f->link)
		load_of(f->loads, f->peer_no)->transfers++;
	return f->link != NULL;
}

/* The period ends all entries. */
static bool has_just_suspected(struct failover *f)
{
	const int64_t numbers[] = { f->peer_no,
				    clock_mono_us(f->loads->clock) / HOLDER_SUSPECT_US };
	const struct slice parts[] = { SLICE_OF(numbers, sizeof(numbers)), f->cid };
	const struct digest digest = digest_of_parts(parts, ARRAY_LEN(parts));
	struct {
		uint64_t slot, tag;
	} key;

	memcpy(&key, digest.bytes, sizeof(key));
	return atomic_exchange(&f->loads->suspected[key.slot % SUSPECTED_SLOTS], key.tag) ==
	       key.tag;
}

/* The copy may be under either version of the CID, and a worker ignores an order for none. */
void failover_suspect(struct failover *f)
{
	struct verify_order order = { .cid = f->cid, .owner = f->owner };
	struct holder *holder = current(f);
	struct cid cid, other;
	struct err ignored;

	f->met_gap |= holder->kind == HOLDER_UNFINISHED;
	f->met_damage |= holder->kind != HOLDER_UNFINISHED;
	if (holder->kind != HOLDER_WHOLE || holder->is_suspected)
		return;
	holder->is_suspected = true;
	if (!cid_decode(f->cid, &cid, &ignored) || (f->via == VIA_GATEWAY && has_just_suspected(f)))
		return;
	(void)nodes_verify(f->loads->nodes, f->peer_no, &order);
	if (!cid_other_version(&cid, &other))
		return;
	order.cid = cid_slice(&other);
	(void)nodes_verify(f->loads->nodes, f->peer_no, &order);
}

int64_t failover_now_us(const struct failover *f)
{
	return clock_mono_us(f->loads->clock);
}

/* It logs once per penalty, because anybody can repeat a request to the gateway. */
void failover_blame(struct failover *f, const struct err *why)
{
	struct node_load *load = load_of(f->loads, f->peer_no);
	const int64_t now = clock_mono_us(f->loads->clock);

	current(f)->lacks_block = kubo_shows_damage(why);
	if (why->code == ERR_DENIED)
		f->refusal = *why;
	else if (current(f)->lacks_block)
		failover_suspect(f);
	else
		note_passing_fault(f);
	/* That is expected of such a copy, and says nothing about the node's other content. */
	if (current(f)->lacks_block && failover_kind(f) != HOLDER_WHOLE)
		return;
	if (why->code == ERR_CANCELED)
		return;
	metrics_add(f->loads->metrics, METRIC_CONTENT_FAILURES, f->via, 0, 1);
	if (now < load->avoid_until)
		return;
	load->avoid_until = now + HOLDER_PENALTY_US;
	log_warn("node %u cannot serve content: %s", f->peer_no, why->text);
}

bool failover_give_up(const struct failover *f, struct err *err)
{
	if (f->met_damage && !f->met_passing_fault)
		return err_set(err, ERR_CORRUPT,
			       "no node has a whole copy: a block is corrupt or missing");
	if (f->refusal.code == ERR_DENIED && !f->met_passing_fault)
		return err_set(err, ERR_DENIED, "%s", f->refusal.text);
	if (f->met_gap && !f->met_passing_fault)
		return err_set(err, ERR_CORRUPT,
			       "no node has a whole copy: a block has not arrived");
	return err_set(err, ERR_UNAVAILABLE,
		       "no node with a copy can serve it now; the server log has the cause");
}

void failover_release(struct failover *f)
{
	if (!f->link)
		return;
	load_of(f->loads, f->peer_no)->transfers--;
	node_link_free(TAKE(f->link));
}
