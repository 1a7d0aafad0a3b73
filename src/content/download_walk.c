/* What is made by walking a UnixFS DAG: a file, a tar, or the blocks of the walk. */
#include <stdio.h>

#include "content/download_forms.h"
#include "interop/tar.h"
#include "model/excerpt.h"

static bool fail_as_malformed(struct download *d, const struct walk_step *step, struct err *err)
{
	d->source.fault = CONTENT_MALFORMED;
	return err_set(err, ERR_INVALID, "cannot read %s: %s; download it as a CAR",
		       step->path.len > 0 ? excerpt(step->path).text : "this content", step->why);
}

/* Whether the last failure concerns only the block that was asked for. */
static bool may_go_on(const struct download *d)
{
	return d->source.fault == CONTENT_DENIED || d->source.fault == CONTENT_ABSENT;
}

static const char *why_unread(const struct download *d, const struct walk_step *want,
			      const struct err *err)
{
	if (d->source.fault == CONTENT_ABSENT)
		return err->text;
	return want->role == WALK_PART ? "a part of it is on the deny list"
				       : "it is on the deny list";
}

/* ---- a file ---- */

/* The content of a link is its target. */
static bool write_file(struct download *d, const struct walk_step *step, struct err *err)
{
	if (step->why)
		return fail_as_malformed(d, step, err);
	if (step->kind == WALK_DATA)
		buf_add_slice(&d->piece, step->data);
	if (step->kind == WALK_ENTER && step->type == UNIXFS_SYMLINK)
		buf_add(&d->piece, step->data.ptr + d->part.offset, d->part.length);
	return true;
}

/* ---- a tar ---- */

/* The header of a file cannot be taken back.  So a small file is held until it is whole, and the DAG of a
 * large one is probed before its header is sent. */

static struct buf *tar_output(struct download *d)
{
	return d->holds_file ? &d->held : &d->piece;
}

static void add_member(struct download *d, struct slice path, struct tar_member member)
{
	CLEANUP(buf_free) struct buf name = { 0 };

	buf_add_slice(&name, d->part.name);
	buf_add_slice(&name, path);
	member.path = buf_slice(&name);
	if (member.mtime == 0)
		member.mtime = d->part.mtime;
	tar_add_header(tar_output(d), &member);
}

/* The note is in the top directory.  It does not use the entry's name, which may be unsafe. */
static void add_note(struct download *d, const char *what, struct slice path, const char *why)
{
	CLEANUP(buf_free) struct buf text = { 0 };
	char name[64];

	(void)snprintf(name, sizeof(name), "/NOT-INCLUDED-%llu.txt",
		       (unsigned long long)++d->n_notes);
	buf_printf(&text, "%s%.*s was left out of this archive: %s.\n", what,
		   SLICE_FMT(path.len > 0 ? path : SLICE_LIT("/")), why);
	add_member(d, slice_str(name),
		   (struct tar_member){ .type = TAR_TYPE_FILE, .size = text.len });
	buf_add_slice(&d->piece, buf_slice(&text));
	tar_add_padding(&d->piece, text.len);
}

static void add_entry(struct download *d, const struct walk_step *step)
{
	struct tar_member member = { .mtime = step->attributes.mtime,
				     .mode = step->attributes.mode };

	switch (step->type) {
	case UNIXFS_FILE:
		member.type = TAR_TYPE_FILE;
		member.size = step->size;
		break;
	case UNIXFS_DIRECTORY:
		member.type = TAR_TYPE_DIRECTORY;
		break;
	case UNIXFS_SYMLINK:
		member.type = TAR_TYPE_SYMLINK;
		member.target = step->data;
		break;
	}
	add_member(d, step->path, member);
}

static bool may_leave_out(const struct download *d, const struct walk_step *entry)
{
	return !d->part.strict && entry->path.len > 0;
}

static void enter(struct download *d, const struct walk_step *step)
{
	d->in_file = step->type == UNIXFS_FILE;
	d->holds_file = d->in_file && step->size < LARGE_BYTES && may_leave_out(d, step);
	add_entry(d, step);
}

static void leave_file(struct download *d, uint64_t size)
{
	tar_add_padding(tar_output(d), size);
	buf_add_slice(&d->piece, buf_slice(&d->held));
	d->held.len = 0;
	d->in_file = d->holds_file = false;
}

/* Notes that the open file, or a part of the open directory, is left out.  False if it is too late. */
static bool leave_out_open(struct download *d, struct slice path, const char *why)
{
	const char *what = d->in_file ? "" : "A part of ";

	if (d->part.strict || (d->in_file && !d->holds_file))
		return false;
	d->held.len = 0;
	d->in_file = d->holds_file = false;
	add_note(d, what, path, why);
	return true;
}

static bool write_tar(struct download *d, const struct walk_step *step, struct err *err)
{
	if (step->kind == WALK_BROKEN)
		return leave_out_open(d, step->path, step->why) || fail_as_malformed(d, step, err);
	if (step->kind == WALK_REFUSED && !may_leave_out(d, step))
		return fail_as_malformed(d, step, err);
	if (step->kind == WALK_REFUSED)
		add_note(d, "", step->path, step->why);
	else if (step->kind == WALK_ENTER)
		enter(d, step);
	else if (step->kind == WALK_DATA)
		buf_add_slice(tar_output(d), step->data);
	else if (step->kind == WALK_LEAVE && d->in_file)
		leave_file(d, step->size);
	else if (step->kind == WALK_END)
		tar_add_end(&d->piece);
	return true;
}

static bool skip_in_tar(struct download *d, const struct walk_step *want, const char *why)
{
	const bool is_part = want->role == WALK_PART;

	if (want->role == WALK_ENTRY) {
		if (!may_leave_out(d, want))
			return false;
		add_note(d, "", want->path, why);
	} else if (!leave_out_open(d, want->path, why)) {
		return false;
	}
	if (is_part)
		walk_abandon(d->walk);
	else
		walk_next(d->walk);
	return true;
}

/* ---- the probe of a large file in a tar ---- */

static void start_probe(struct download *d, const struct cid *cid, struct slice block)
{
	const struct walk_step *step = walk_step(d->walk);

	if (step->kind != WALK_ENTER || step->type != UNIXFS_FILE)
		return;
	if (step->size < LARGE_BYTES || !may_leave_out(d, step))
		return;
	d->probe = walk_new(&(struct walk_options){ .root = *cid });
	walk_give(d->probe, block);
}

static bool leave_out_probed(struct download *d, const char *why)
{
	add_note(d, "", walk_step(d->walk)->path, why);
	walk_free(TAKE(d->probe));
	walk_abandon(d->walk);
	return true;
}

/* A leaf is not read, so that the probe costs a small fraction of the download.  If its link lies,
 * the archive is cut there.  Of a copy that is not whole, the probe reads every block. */
static bool probe_part(struct download *d, const struct walk_step *want, struct err *err)
{
	struct slice block;

	if (failover_kind(&d->source.failover) == HOLDER_WHOLE &&
	    unixfs_claims_leaf(&want->cid, want->size, want->dag_size)) {
		if (!block_source_screen(&d->source, &want->cid, err))
			return false;
		walk_next(d->probe);
		return true;
	}
	if (!block_source_preview(&d->source, &want->cid, &block, err))
		return false;
	walk_give(d->probe, block);
	return true;
}

static bool take_probe_step(struct download *d, struct err *err)
{
	const struct walk_step *step = walk_step(d->probe);

	if (step->why)
		return leave_out_probed(d, step->why);
	if (step->kind == WALK_WANT)
		return probe_part(d, step, err) ||
		       (may_go_on(d) && leave_out_probed(d, why_unread(d, step, err)));
	if (step->kind == WALK_END)
		walk_free(TAKE(d->probe));
	else
		walk_next(d->probe);
	return true;
}

/* ---- the walk ---- */

static bool skip(struct download *d, const struct walk_step *want, const char *why)
{
	if (d->part.format == DOWNLOAD_WALK && d->n_blocks > 0) {
		d->end = true;
		return true;
	}
	return d->part.format == DOWNLOAD_TAR && skip_in_tar(d, want, why);
}

static bool reads_large_file(const struct download *d)
{
	if (d->node.type != DAG_FILE || d->part.single)
		return false;
	return (d->part.format == DOWNLOAD_FILE ? d->part.length : d->node.size) >= LARGE_BYTES;
}

static bool get_block(struct download *d, const struct walk_step *want, struct slice *out,
		      struct err *err)
{
	const struct file_part part = { .cid = want->cid,
					.offset = want->offset,
					.size = want->size };

	if (!reads_large_file(d))
		return block_source_get(&d->source, &want->cid, want->whole && !d->part.single, out,
					err);
	if (want->role == WALK_ENTRY || want->before_start)
		return block_source_get(&d->source, &want->cid, false, out, err);
	return block_source_get_part(&d->source, &d->node.cid, &part, want->whole, out, err);
}

static void send_block(struct download *d, const struct cid *cid, struct slice block)
{
	if (d->n_blocks++ == 0)
		car_add_header(&d->piece, &d->node.cid);
	car_add_block(&d->piece, cid, block);
}

/* Ends the download after the last one. */
static bool take_position(struct download *d, struct err *err)
{
	if (!d->next)
		d->next = arena_new_of(d->mem, struct walk_position);
	d->end = d->part.positions.len == 0;
	if (d->end && d->n_blocks == 0)
		car_add_header(&d->piece, &d->node.cid);
	return d->end || walk_parse_position(slice_cut(&d->part.positions, ','), d->next, err);
}

/* Reads only the blocks that lead to the listed positions.  One that is denied or absent is left out. */
static bool supply_listed(struct download *d, const struct walk_step *want, struct err *err)
{
	const enum walk_order order = d->next ? walk_compare(d->walk, d->next) : WALK_PAST;
	struct slice block;

	if (order == WALK_PAST)
		return take_position(d, err);
	if (order == WALK_BEFORE) {
		walk_next(d->walk);
		return true;
	}
	if (!block_source_get(&d->source, &want->cid, false, &block, err)) {
		walk_next(d->walk);
		return may_go_on(d);
	}
	if (order == WALK_AT)
		send_block(d, &want->cid, block);
	walk_give(d->walk, block);
	return true;
}

static bool supply(struct download *d, const struct walk_step *want, struct err *err)
{
	const struct cid cid = want->cid;
	struct slice block;

	if (d->next || d->part.positions.len > 0)
		return supply_listed(d, want, err);
	if (!get_block(d, want, &block, err))
		return may_go_on(d) && skip(d, want, why_unread(d, want, err));
	if (d->part.format == DOWNLOAD_WALK && !want->before_start) {
		send_block(d, &want->cid, block);
		d->end = d->part.single;
	}
	walk_give(d->walk, block);
	if (d->part.format == DOWNLOAD_TAR)
		start_probe(d, &cid, block);
	return true;
}

static bool take_step(struct download *d, struct err *err)
{
	const struct walk_step *step = walk_step(d->walk);

	if (d->probe)
		return take_probe_step(d, err);
	if (step->kind == WALK_WANT)
		return supply(d, step, err);
	if (d->part.format == DOWNLOAD_FILE && !write_file(d, step, err))
		return false;
	if (d->part.format == DOWNLOAD_TAR && !write_tar(d, step, err))
		return false;
	d->end = step->kind == WALK_END;
	if (d->end && d->part.format == DOWNLOAD_WALK && d->n_blocks == 0)
		car_add_header(&d->piece, &d->node.cid);
	walk_next(d->walk);
	return true;
}

bool download_fill_from_walk(struct download *d, struct err *err)
{
	struct walk_options options = { .root = d->node.cid, .start = d->part.from };

	if (d->part.format == DOWNLOAD_FILE && d->part.length < d->node.size) {
		options.offset = d->part.offset;
		options.length = d->part.length;
	}
	if (!d->walk)
		d->walk = walk_new(&options);
	for (unsigned i = 0; i < PIECE_STEPS && !d->end && d->piece.len < PIECE_BYTES; i++)
		if (!take_step(d, err))
			return false;
	return true;
}
