#include "cli/migrate/kept_content.h"

#include "model/cid.h"
#include "service/lost_found.h"
#include "store/kept.h"

/* A lost copy counts, because it may come back with its node. */
static int32_t count_copies(const struct cid_view *view)
{
	int32_t n = 0;

	for (size_t i = 0; i < view->n_copies && n < PIN_REPLICAS_MAX; i++) {
		const struct copy *c = &view->copies[i];
		const struct copy_status status = copy_status(c);

		if (c->desired)
			n += status.holds != HOLDS_NOTHING || status.was_complete || c->size > 0;
	}
	return n;
}

const struct request *kept_content_entry(const struct request *replaced,
					 const struct cid_view *view, struct arena *mem)
{
	const int32_t copies = count_copies(view);
	struct request *entry = arena_new_of(mem, struct request);
	struct fact *create = arena_new_of(mem, struct fact);
	struct fact *revision = arena_new_of(mem, struct fact);
	struct slice *tag = arena_new_of(mem, struct slice);
	static const struct slice off = SLICE_LIT("off");

	if (copies == 0)
		return NULL;
	if (slice_eq(replaced->end->heir_cid, view->cid) && !request_is_kept(replaced))
		return NULL;
	*tag = SLICE_LIT(ENTRY_TAG_REPLACED);
	*create = *replaced->create;
	*revision = *replaced->revision;
	create->owner = revision->owner = SLICE_LIT(LOST_FOUND);
	create->allocations.n = 0;
	revision->settings = (struct pin_settings){
		.name = replaced->revision->name,
		.tags = { .at = tag, .n = 1 },
		.meta = pin_meta_with_gateway((struct pair_list){ 0 }, &off, mem),
		.rf_min = 1,
		.rf_max = copies,
	};
	*entry = (struct request){ .life = REQUEST_LIVE, .create = create, .revision = revision };
	return entry;
}

bool kept_content_warn(struct store_move *s, const struct request *replaced, struct arena *mem,
		       struct err *err)
{
	const struct fact *create = replaced->create;
	const char *outcome = "a separate pin; remove that pin when the new content is pinned";
	char keeper[ULID_TEXT_MAX], text[CID_TEXT_MAX];
	const struct request *last;
	struct cid cid;

	if (s->m->mode == MIGRATION_VERIFY)
		return true;
	if (!cid_decode(create->cid, &cid, err) ||
	    !store_last_replacement(s->from->store, request_ref_of_replacement(replaced), mem,
				    &last, err))
		return false;
	cid_text(&cid, (char)create->cid_base, text);
	ulid_text(last ? &last->create->request_id : &replaced->end->replaced_by, keeper);
	if (!s->m->client.owner)
		outcome = arena_printf(
			mem,
			"an entry of " LOST_FOUND
			"; remove the entry when the new content is pinned, or hand the content "
			"back with `pinfold pin add %s --owner %.*s --gateway off%s`",
			text, SLICE_FMT(create->owner),
			create->mode == PIN_DIRECT ? " --mode direct" : "");
	migration_warns(
		s->m, arena_printf(mem, "%s of %.*s", text, SLICE_FMT(create->owner)),
		arena_printf(mem,
			     "pin %s of the source keeps this replaced content, which moves as %s",
			     keeper, outcome));
	return true;
}
