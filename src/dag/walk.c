#include "dag/walk.h"

#include <assert.h>
#include <stdlib.h>

#include "base/alloc.h"

#define HELD_MAX       ((size_t)64 << 20) /* bytes of all blocks above the current one */
#define NAME_BYTES_MAX 4096
#define TOO_DEEP       "it is nested too deeply"

struct frame {            /* a block whose links are being followed */
	struct buf block; /* empty without links: the node then points into the caller's block */
	struct unixfs_node node; /* its links and sizes are those that are left */
	bool is_entry, data_is_due;
	uint32_t n_taken; /* links */
	size_t path_len;  /* of its entry */
	uint64_t offset;  /* of a file's next byte */
	bool *repeated; /* for each link of a plain directory: its name came before; NULL: none did */
	unsigned bits_above; /* of a shard: the bits that all its names' hashes begin with */
	uint64_t prefix;
	uint32_t next_slot;
};

struct walk {
	struct walk_options options;
	struct walk_step step;
	struct frame *frames;
	size_t depth, cap;
	size_t held;
	unsigned n_directories;
	bool seeking;
	struct buf path;
	struct err why;
};

struct walk *walk_new(const struct walk_options *options)
{
	struct walk *w = xcalloc(1, sizeof(*w));

	w->options = *options;
	w->seeking = options->start && options->start->n > 0;
	w->step = (struct walk_step){
		.kind = WALK_WANT,
		.cid = options->root,
		.role = WALK_ENTRY,
		.whole = !w->seeking && options->offset == 0 && options->length == 0,
		.before_start = w->seeking,
	};
	return w;
}

static struct frame *top(const struct walk *w)
{
	assert(w->depth > 0);
	return &w->frames[w->depth - 1];
}

static void pop(struct walk *w)
{
	struct frame *f = top(w);

	w->held -= f->block.len;
	w->n_directories -= f->is_entry && f->node.kind == UNIXFS_DIRECTORY;
	w->seeking = false;
	w->depth--;
	buf_free(&f->block);
	xfree(f->repeated);
}

void walk_free(struct walk *w)
{
	if (!w)
		return;
	while (w->depth > 0)
		pop(w);
	buf_free(&w->path);
	xfree(w->frames);
	xfree(w);
}

const struct walk_step *walk_step(const struct walk *w)
{
	return &w->step;
}

static struct walk_step *begin_step(struct walk *w, enum walk_kind kind)
{
	const struct slice path = buf_slice(&w->path);
	const uint8_t *slash = path.len > 0 ? memrchr(path.ptr, '/', path.len) : NULL;

	w->step = (struct walk_step){ .kind = kind, .path = path };
	if (slash)
		w->step.name = SLICE_OF(slash + 1, (size_t)(path.ptr + path.len - slash - 1));
	return &w->step;
}

/* ---- links ---- */

/* Makes the link that was taken last the next step. */
static bool want(struct walk *w, const struct dag_link *link, enum walk_role role)
{
	const struct walk_position *start = w->options.start;
	struct walk_step *step = begin_step(w, WALK_WANT);

	w->seeking = w->seeking && w->depth < start->n &&
		     top(w)->n_taken - 1 == start->links[w->depth - 1];
	step->cid = link->cid;
	step->dag_size = link->dag_size;
	step->role = role;
	step->before_start = w->seeking;
	step->whole = !w->seeking;
	return true;
}

static bool is_before_start(const struct walk *w)
{
	return w->seeking && top(w)->n_taken - 1 < w->options.start->links[w->depth - 1];
}

/* The bytes that are wanted of the open file are those from *from on and before *to. */
static void wanted_range(const struct walk *w, uint64_t *from, uint64_t *to)
{
	const bool is_root = w->frames[0].node.kind == UNIXFS_FILE;

	*from = is_root ? w->options.offset : 0;
	*to = is_root && w->options.length > 0 ? *from + w->options.length : UINT64_MAX;
}

/* Empty parts are not read, so that the work is bounded by the size of the file. */
static bool follow_part(struct walk *w, struct frame *f, const struct dag_link *link)
{
	const uint64_t offset = f->offset;
	uint64_t size, from, to;
	const bool has_size = unixfs_next_size(&f->node.sizes, &size);

	assert(has_size);
	f->offset += size;
	wanted_range(w, &from, &to);
	if (size == 0 || is_before_start(w))
		return false;
	if (f->offset <= from || offset >= to)
		return false;
	want(w, link, WALK_PART);
	w->step.offset = offset;
	w->step.size = size;
	w->step.whole &= offset >= from && f->offset <= to;
	return true;
}

static bool is_file_name(struct slice name)
{
	if (name.len == 0 || name.len > NAME_BYTES_MAX)
		return false;
	if (slice_eq_str(name, ".") || slice_eq_str(name, ".."))
		return false;
	return slice_count(name, '/') + slice_count(name, '\0') == 0;
}

/* `why` is NULL unless the entry is refused. */
static bool follow_entry(struct walk *w, const struct dag_link *link, const char *why)
{
	if (is_before_start(w))
		return false;
	buf_add_byte(&w->path, '/');
	buf_add(&w->path, link->name.ptr,
		link->name.len < NAME_BYTES_MAX ? link->name.len : NAME_BYTES_MAX);
	if (!is_file_name(link->name))
		why = "that is not the name of a file";
	if (!why)
		return want(w, link, WALK_ENTRY);
	w->seeking = false;
	begin_step(w, WALK_REFUSED)->why = why;
	w->step.cid = link->cid;
	return true;
}

static bool report_broken(struct walk *w, const char *why)
{
	begin_step(w, WALK_BROKEN)->why = why;
	return true;
}

/* The bits that the hashes of all names in the slot that was taken last begin with. */
static uint64_t slot_prefix(const struct frame *shard)
{
	return shard->prefix << shard->node.slot_bits | (shard->next_slot - 1);
}

/* Each name has only one place, so a shard in which the slots ascend cannot repeat one. */
static bool follow_slot(struct walk *w, struct frame *f, struct dag_link *link)
{
	const unsigned bits = f->bits_above + f->node.slot_bits;
	uint32_t slot;

	if (bits > UNIXFS_HASH_BITS || !unixfs_take_slot(&f->node, &link->name, &slot) ||
	    slot < f->next_slot)
		return report_broken(w, "one of its shards is malformed");
	f->next_slot = slot + 1;
	if (link->name.len == 0)
		return !is_before_start(w) && want(w, link, WALK_SHARD);
	if (unixfs_name_hash(link->name) >> (UNIXFS_HASH_BITS - bits) != slot_prefix(f))
		return follow_entry(w, link, "it is in the wrong shard of its directory");
	return follow_entry(w, link, NULL);
}

/* False if the link leads to no step. */
static bool follow(struct walk *w, struct frame *f, struct dag_link *link)
{
	const uint32_t index = f->n_taken++;

	if (f->node.kind == UNIXFS_FILE)
		return follow_part(w, f, link);
	if (f->node.slot_bits > 0)
		return follow_slot(w, f, link);
	if (f->repeated && f->repeated[index])
		return follow_entry(w, link, "the directory has this name twice");
	return follow_entry(w, link, NULL);
}

/* False if none of the block's own bytes are wanted. */
static bool pass_data(struct walk *w, struct frame *f)
{
	const uint64_t offset = f->offset;
	uint64_t from, to;

	f->data_is_due = false;
	f->offset += f->node.data.len;
	wanted_range(w, &from, &to);
	from = from > offset ? from : offset;
	to = to < f->offset ? to : f->offset;
	if (from >= to)
		return false;
	begin_step(w, WALK_DATA)->offset = from;
	w->step.data = SLICE_OF(f->node.data.ptr + (from - offset), to - from);
	return true;
}

static void leave(struct walk *w)
{
	const struct frame *f = top(w);

	assert(f->is_entry);
	w->path.len = f->path_len;
	begin_step(w, WALK_LEAVE)->type = f->node.kind;
	w->step.size = f->node.size;
	pop(w);
}

void walk_abandon(struct walk *w)
{
	while (!top(w)->is_entry)
		pop(w);
	leave(w);
}

void walk_next(struct walk *w)
{
	if (w->step.kind == WALK_BROKEN) {
		walk_abandon(w);
		return;
	}
	w->seeking &= w->step.kind != WALK_WANT;
	while (w->depth > 0) {
		struct frame *f = top(w);
		struct dag_link link;

		w->path.len = f->path_len;
		if (f->data_is_due && pass_data(w, f))
			return;
		while (dag_pb_next_link(&f->node.links, &link))
			if (follow(w, f, &link))
				return;
		if (f->is_entry) {
			leave(w);
			return;
		}
		pop(w);
	}
	w->path.len = 0;
	begin_step(w, WALK_END);
}

/* ---- blocks ---- */

struct named {
	struct slice name;
	size_t index;
};

static int compare_named(const void *left, const void *right)
{
	const struct named *a = left, *b = right;
	const int order = slice_cmp(a->name, b->name);

	return order ? order : (a->index > b->index) - (a->index < b->index);
}

static bool names_ascend(struct slice links)
{
	struct slice previous = { 0 };
	struct dag_link link;

	for (; dag_pb_next_link(&links, &link); previous = link.name)
		if (slice_cmp(previous, link.name) >= 0)
			return false;
	return true;
}

static bool *find_repeated(const struct unixfs_node *directory)
{
	struct slice links = directory->links;
	struct dag_link link;
	struct named *all;
	bool *repeated;

	if (names_ascend(links))
		return NULL;
	all = xcalloc(directory->n_links, sizeof(*all));
	repeated = xcalloc(directory->n_links, sizeof(*repeated));
	for (size_t i = 0; dag_pb_next_link(&links, &link); i++)
		all[i] = (struct named){ .name = link.name, .index = i };
	qsort(all, directory->n_links, sizeof(*all), compare_named);
	for (size_t i = 1; i < directory->n_links; i++)
		repeated[all[i].index] = slice_eq(all[i].name, all[i - 1].name);
	xfree(all);
	return repeated;
}

/* Why the block cannot be what the current step wants, or NULL. */
static const char *misfit(const struct walk *w, const struct unixfs_node *node, size_t bytes)
{
	if (node->n_links > 0 && (w->depth == WALK_DEPTH_MAX || w->held + bytes > HELD_MAX))
		return TOO_DEEP;
	switch (w->step.role) {
	case WALK_PART:
		return node->kind == UNIXFS_FILE && node->size == w->step.size
			       ? NULL
			       : "one of its parts does not have its declared size";
	case WALK_SHARD:
		/* Empty ones could make a walk endless without any entry. */
		return node->slot_bits > 0 && node->n_links > 0 ? NULL
								: "one of its shards is malformed";
	case WALK_ENTRY:
		break;
	}
	if (node->kind == UNIXFS_DIRECTORY && w->n_directories == WALK_DIRECTORIES_MAX)
		return TOO_DEEP;
	if (node->kind != UNIXFS_SYMLINK)
		return NULL;
	if (node->data.len == 0 || node->data.len >= NAME_BYTES_MAX ||
	    slice_count(node->data, '\0') > 0)
		return "the target of this link is not a path";
	return NULL;
}

static struct frame *push(struct walk *w, const struct unixfs_node *node, struct slice block)
{
	struct frame f = { .node = *node,
			   .is_entry = w->step.role == WALK_ENTRY,
			   .data_is_due = node->kind == UNIXFS_FILE,
			   .path_len = w->path.len,
			   .offset = w->step.offset };

	if (node->n_links > 0) {
		bool same;

		buf_add_slice(&f.block, block);
		same = unixfs_decode(&w->step.cid, buf_slice(&f.block), &f.node, &w->why);
		assert(same);
	}
	if (w->step.role == WALK_SHARD) {
		f.bits_above = top(w)->bits_above + top(w)->node.slot_bits;
		f.prefix = slot_prefix(top(w));
	}
	if (node->kind == UNIXFS_DIRECTORY && node->slot_bits == 0)
		f.repeated = find_repeated(&f.node);
	if (w->depth == w->cap) {
		w->cap = 2 * w->cap + 8;
		w->frames = xrealloc(w->frames, w->cap * sizeof(*w->frames));
	}
	w->held += f.block.len;
	w->n_directories += f.is_entry && node->kind == UNIXFS_DIRECTORY;
	w->frames[w->depth++] = f;
	return top(w);
}

static uint64_t dag_size_of(const struct unixfs_node *node, size_t bytes)
{
	struct slice links = node->links;
	struct dag_link link;
	uint64_t sum = bytes;

	while (dag_pb_next_link(&links, &link))
		if (__builtin_add_overflow(sum, link.dag_size, &sum))
			return 0;
	return sum;
}

void walk_give(struct walk *w, struct slice block)
{
	const enum walk_role role = w->step.role;
	const struct frame *f;
	struct unixfs_node node;
	const char *why;

	assert(w->step.kind == WALK_WANT);
	if (unixfs_decode(&w->step.cid, block, &node, &w->why))
		why = misfit(w, &node, block.len);
	else
		why = role == WALK_ENTRY ? w->why.text : "one of its blocks is malformed";
	if (why) {
		w->seeking = false;
		begin_step(w, role == WALK_ENTRY ? WALK_REFUSED : WALK_BROKEN)->why = why;
		return;
	}
	f = push(w, &node, block);
	begin_step(w, WALK_ENTER)->type = f->node.kind;
	w->step.size = f->node.size;
	w->step.data = f->node.data;
	w->step.attributes = f->node.attributes;
	if (role == WALK_ENTRY)
		w->step.dag_size = dag_size_of(&f->node, block.len);
	else
		walk_next(w);
}

/* ---- positions ---- */

void walk_write_position(const struct walk *w, struct buf *out)
{
	assert(w->step.kind == WALK_WANT);
	for (size_t i = 0; i < w->depth; i++)
		buf_printf(out, "%s%u", i > 0 ? "." : "", w->frames[i].n_taken - 1);
}

enum walk_order walk_compare(const struct walk *w, const struct walk_position *position)
{
	assert(w->step.kind == WALK_WANT);
	for (size_t i = 0; i < w->depth; i++) {
		const uint32_t link = w->frames[i].n_taken - 1;

		if (i == position->n || link > position->links[i])
			return WALK_PAST;
		if (link < position->links[i])
			return WALK_BEFORE;
	}
	return w->depth == position->n ? WALK_AT : WALK_ABOVE;
}

static bool parse_index(struct slice digits, uint32_t *out)
{
	*out = 0;
	for (size_t i = 0; i < digits.len; i++) {
		if (digits.ptr[i] < '0' || digits.ptr[i] > '9')
			return false;
		*out = *out * 10 + (uint32_t)(digits.ptr[i] - '0');
	}
	return digits.len > 0 && digits.len < 10;
}

bool walk_parse_position(struct slice text, struct walk_position *out, struct err *err)
{
	bool ok = !slice_ends_with(text, ".");

	for (out->n = 0; ok && text.len > 0; out->n++)
		ok = out->n < WALK_DEPTH_MAX &&
		     parse_index(slice_cut(&text, '.'), &out->links[out->n]);
	return ok || err_set(err, ERR_INVALID,
			     "a position has up to %d link indexes with dots between them, such "
			     "as 3.17",
			     WALK_DEPTH_MAX);
}
