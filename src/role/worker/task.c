#include "role/worker/task.h"

#include <stdio.h>

#include "base/alloc.h"
#include "model/request.h"

#define SLOTS_MIN 64

void journal_init(struct journal *j, uint64_t salt)
{
	*j = (struct journal){ .n_slots = SLOTS_MIN, .salt = salt };
	j->slots = xcalloc(j->n_slots, sizeof(*j->slots));
}

void task_order_free(const struct task_order *order)
{
	for (size_t i = 0; i < order->origins.n; i++)
		xfree((void *)order->origins.at[i].ptr);
	xfree(order->origins.at);
	xfree((void *)order->owner.ptr);
}

static void task_free(struct task *task)
{
	task_order_free(&task->order);
	xfree(task->pin.hidden);
	xfree((void *)task->copy.error.ptr);
	xfree(task);
}

void journal_deinit(struct journal *j)
{
	for (size_t i = 0; i < j->n_slots; i++) {
		for (struct task *t = j->slots[i], *next; t; t = next) {
			next = t->next;
			task_free(t);
		}
	}
	xfree(j->slots);
	*j = (struct journal){ 0 };
}

/* FNV-1a, salted before and mixed after: the low bits alone would meet whatever the salt is. */
static size_t slot_of(const struct journal *j, struct slice cid)
{
	uint64_t h = 14695981039346656037u ^ j->salt;

	for (size_t i = 0; i < cid.len; i++)
		h = (h ^ cid.ptr[i]) * 1099511628211u;
	h ^= h >> 33;
	h *= UINT64_C(0xff51afd7ed558ccd);
	return (h >> 32) & (j->n_slots - 1);
}

static void widen(struct journal *j)
{
	struct task **old = j->slots;
	size_t n = j->n_slots;

	j->n_slots *= 2;
	j->slots = xcalloc(j->n_slots, sizeof(*j->slots));
	for (size_t i = 0; i < n; i++) {
		for (struct task *t = old[i], *next; t; t = next) {
			size_t slot = slot_of(j, cid_slice(&t->cid));

			next = t->next;
			t->next = j->slots[slot];
			j->slots[slot] = t;
		}
	}
	xfree(old);
}

struct task *journal_find(const struct journal *j, struct slice cid)
{
	for (struct task *t = j->slots[slot_of(j, cid)]; t; t = t->next)
		if (slice_eq(cid_slice(&t->cid), cid))
			return t;
	return NULL;
}

struct task *journal_add(struct journal *j, const struct cid *cid)
{
	struct task *t = xcalloc(1, sizeof(*t));
	size_t slot;

	if (j->n >= j->n_slots)
		widen(j);
	slot = slot_of(j, cid_slice(cid));
	t->cid = *cid;
	t->next = j->slots[slot];
	j->slots[slot] = t;
	j->n++;
	return t;
}

void journal_remove(struct journal *j, struct task *task)
{
	struct task **at = &j->slots[slot_of(j, cid_slice(&task->cid))];

	while (*at != task)
		at = &(*at)->next;
	*at = task->next;
	j->n--;
	task_free(task);
}

void journal_each(struct journal *j, void (*each)(void *ctx, struct task *task), void *ctx)
{
	for (size_t i = 0; i < j->n_slots; i++) {
		for (struct task *t = j->slots[i], *next; t; t = next) {
			next = t->next;
			each(ctx, t);
		}
	}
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
	if (copy_is_damaged(c) || copy_partial(c).limit != FETCH_LIMIT_NONE)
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
