/* objects_s3.c -- objects in a bucket, by PutObject, GetObject, DeleteObject and ListObjectsV2. */
#include "base/percent.h"
#include "offsite/s3_call.h"
#include "offsite/s3_reply.h"

static bool send_for_key(struct objects *o, const char *key, struct s3_call call, struct err *err)
{
	CLEANUP(arena_free) struct arena *mem = arena_new();
	const char *slash = strrchr(key, '/'), *file = slash ? slash + 1 : key;

	call.path = arena_printf(mem, "%s/%s%.*s%s", o->address.bucket_path, o->address.prefix,
				 (int)(file - key), key, percent_encode(slice_str(file), mem));
	return s3_send(o, &call, err);
}

static bool put_object(struct objects *o, const char *key, struct slice bytes,
		       const struct digest *sha256, struct err *err)
{
	return send_for_key(
		o, key, (struct s3_call){ .method = "PUT", .body = bytes, .sha256 = sha256 }, err);
}

static bool get_object(struct objects *o, const char *key, struct buf *out, bool *found,
		       struct err *err)
{
	*found = false;
	return send_for_key(o, key,
			    (struct s3_call){ .method = "GET", .reply = out, .found = found }, err);
}

static bool delete_object(struct objects *o, const char *key, struct err *err)
{
	return send_for_key(o, key,
			    (struct s3_call){ .method = "DELETE", .found = &(bool){ false } }, err);
}

struct list_call {
	struct s3_address address;
	const char *folder;
	const struct object_cursor *cursor;
	bool is_refused;
};

static bool read_listing(struct objects *o, struct list_call *list, struct arena *mem,
			 struct s3_listing *out, struct err *err)
{
	const char *prefix = arena_printf(mem, "%s%s", list->address.prefix, list->folder);
	CLEANUP(buf_free) struct buf xml = { 0 };
	struct s3_call call = { .method = "GET",
				.path = *list->address.bucket_path ? list->address.bucket_path
								   : "/",
				.query = arena_printf(mem, "%slist-type=2&prefix=%s",
						      list->cursor->is_flat ? "" : "delimiter=%2F&",
						      percent_encode(slice_str(prefix), mem)),
				.reply = &xml,
				.is_refused = &list->is_refused };

	if (list->cursor->token.len > 0)
		call.query = arena_printf(mem, "continuation-token=%s&%s",
					  percent_encode(buf_slice(&list->cursor->token), mem),
					  call.query);
	return s3_send(o, &call, err) && s3_listing_parse(buf_slice(&xml), prefix, mem, out, err);
}

/* A URL does not show whether its host or its path names the bucket.  Only listings differ between the two. */
static bool read_either_listing(struct objects *o, struct list_call list, struct arena *mem,
				struct s3_listing *out, struct err *err)
{
	const bool is_known = o->is_named_by_host || !*o->address.bucket_path;

	list.address = is_known ? s3_address_in_host(o->address, mem) : o->address;
	if (read_listing(o, &list, mem, out, err))
		return true;
	if (is_known || !list.is_refused)
		return false;
	list.address = s3_address_in_host(o->address, mem);
	if (!read_listing(o, &list, mem, out, &(struct err){ 0 }))
		return false;
	o->is_named_by_host = true;
	return true;
}

static bool list_objects(struct objects *o, const char *folder, struct object_cursor *cursor,
			 struct arena *mem, struct object_page *page, struct err *err)
{
	struct s3_listing listing;

	if (!read_either_listing(o, (struct list_call){ .folder = folder, .cursor = cursor }, mem,
				 &listing, err))
		return false;
	if (*listing.token && slice_eq_str(buf_slice(&cursor->token), listing.token))
		return err_set(err, ERR_UNAVAILABLE, "the bucket repeats a page of a listing");
	for (size_t i = 0; i < listing.page.n; i++)
		if (cursor->is_flat ? !listing.page.at[i].is_folder
				    : !strchr(listing.page.at[i].name, '/'))
			object_page_add(page, listing.page.at[i], mem);
	cursor->token.len = 0;
	buf_add_str(&cursor->token, listing.token);
	cursor->is_done = cursor->token.len == 0;
	return true;
}

const struct objects_ops s3_ops = {
	.put = put_object, .get = get_object, .remove = delete_object, .list = list_objects
};
