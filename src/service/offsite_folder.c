#include "service/offsite_folder.h"

#include "service/adoption.h"
#include "service/number_setting.h"
#include "service/offsite_state.h"

#define RESERVED_MARK SLICE_LIT("offsite.mark")

#define NAME                                                 \
	((struct doc_name){ .kind = DOCUMENT_OFFSITE_FOLDER, \
			    .scope = SLICE_LIT("all"),       \
			    .key = SLICE_LIT("folder") })

bool offsite_folder_read(const struct documents *docs, struct arena *mem,
			 struct offsite_folder *out, struct err *err)
{
	*out = (struct offsite_folder){ .name = store_id(docs->store) };
	return documents_get_record(docs, NAME, mem, out, &out->is_inherited, err);
}

bool offsite_folder_inherit(const struct documents *docs, struct offsite_folder source,
			    bool has_arrived, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct offsite_folder folder;

	if (!offsite_folder_read(docs, mem, &folder, err))
		return false;
	if (folder.is_inherited && !folder.is_arriving)
		return true;
	if (!folder.is_inherited) {
		folder = source;
		folder.moved_at = clock_wall_us(docs->clock);
	}
	folder.is_arriving = !has_arrived;
	return adoption_finished(docs->store, &folder.finishes, err) &&
	       documents_put_record(docs, NAME, &folder, 0, err) &&
	       offsite_order(docs, ORDER_SCAN, NULL, err) &&
	       store_sync(docs->store, store_mark(docs->store), err);
}

bool offsite_folder_awaits_finish(const struct documents *docs, const struct offsite_folder *folder,
				  bool *out, struct err *err)
{
	uint64_t finishes = 0;

	if (folder->is_inherited && !adoption_finished(docs->store, &finishes, err))
		return false;
	*out = folder->is_inherited && (folder->is_arriving || finishes <= folder->finishes);
	return true;
}

/* Two stores that were never restored have the same epoch. */
uint64_t offsite_writer_id(const struct store *store, const struct offsite_folder *folder,
			   uint64_t epoch)
{
	return folder->is_inherited ? epoch ^ (slice_hash(slice_str(store_id(store))) | 1) : epoch;
}

bool offsite_mark_reserved(struct store *store, uint64_t *serial, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting stored;

	if (!number_setting_read(store, RESERVED_MARK, mem, &stored, err))
		return false;
	*serial = stored.n;
	return true;
}

bool offsite_mark_reserve(struct store *store, uint64_t serial, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	struct number_setting was;

	for (bool done = false; !done;) {
		if (!number_setting_read(store, RESERVED_MARK, mem, &was, err))
			return false;
		done = was.n == serial;
		if (!done && !number_setting_swap(store, RESERVED_MARK, &was, serial, &done, err))
			return false;
	}
	return store_sync(store, store_mark(store), err);
}
