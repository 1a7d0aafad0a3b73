#include "role/worker/task.h"

#include <stdio.h>

#include "model/heap_text.h"
#include "model/request.h"

struct slice salted_cid(uint64_t salt, struct slice cid, struct salted_cid *key)
{
	key->salt = salt;
	memcpy(key->cid, cid.ptr, cid.len);
	return SLICE_OF(key, sizeof(key->salt) + cid.len);
}

void task_order_free(const struct task_order *order)
{
	heap_texts_free(order->origins);
	heap_text_free(order->owner);
}

struct task *journal_find(const struct journal *j, struct slice cid)
{
	struct salted_cid key;

	return map_get(&j->tasks, salted_cid(j->salt, cid, &key));
}

struct task *journal_add(struct journal *j, const struct cid *cid)
{
	struct salted_cid key;
	struct task *t =
		map_ensure(&j->tasks, salted_cid(j->salt, cid_slice(cid), &key), sizeof(*t));

	t->cid = *cid;
	return t;
}

void journal_remove(struct journal *j, struct task *task)
{
	if (j->cursor == task)
		j->cursor = map_next(task);
	task_order_free(&task->order);
	xfree(task->pin.hidden);
	heap_text_free(task->copy.error);
	heap_text_free(task->copy.finding);
	map_remove(&j->tasks, task);
}

void journal_clear(struct journal *j)
{
	while (j->tasks.n > 0)
		journal_remove(j, map_first(&j->tasks));
	map_free(&j->tasks);
}

/* Only a copy that was pinned has a size, and it keeps that size when it is reported as lost. */
bool copy_was_held(const struct copy *c)
{
	return c->state == COPY_PINNED || c->reason == REASON_LOST || c->size > 0;
}

bool copy_awaits_repin(const struct copy *c)
{
	if (!c->desired || !copy_was_held(c))
		return false;
	if (c->attempts == 0)
		return true;
	if (copy_is_damaged(c) || c->partial.limit != FETCH_LIMIT_NONE)
		return false;
	if (c->failure == FAILURE_UNREACHABLE || c->failure == FAILURE_REFUSED)
		return c->attempts < COPY_FAILED_ATTEMPTS;
	return c->failure == FAILURE_NO_SPACE;
}

void task_join_error(char out[TASK_ERROR_MAX + 1], const char *head, const char *cause)
{
	const size_t head_len = strlen(head);
	const char *gap = "";

	if (head_len + strlen(cause) > TASK_ERROR_MAX) {
		const size_t used = head_len + strlen("...");

		gap = "...";
		cause += strlen(cause) - (used < TASK_ERROR_MAX ? TASK_ERROR_MAX - used : 0);
		while (((unsigned char)*cause & 0xc0) == 0x80) /* within a UTF-8 character */
			cause++;
	}
	(void)snprintf(out, TASK_ERROR_MAX + 1, "%s%s%s", head, gap, cause);
}
