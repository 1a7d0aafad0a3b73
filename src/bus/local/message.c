#include "bus/local/message.h"

#include "base/alloc.h"

static void put_slice(struct slice *s, uint8_t **at)
{
	if (s->len > 0)
		memcpy(*at, s->ptr, s->len);
	s->ptr = *at;
	*at += s->len;
}

struct message *message_new(const struct bus_msg *msg)
{
	size_t list = msg->origins.n * sizeof(struct slice);
	size_t n =
		list + msg->cid.len + msg->owner.len + msg->copy.error.len + msg->copy.finding.len;
	struct message *m;
	uint8_t *at;

	for (size_t i = 0; i < msg->origins.n; i++)
		n += msg->origins.at[i].len;
	m = xmalloc(sizeof(*m) + n);
	m->msg = *msg;
	m->msg.trace = m->msg.sender_id = (struct slice){ 0 };
	at = m->bytes;
	if (msg->origins.n > 0) {
		memcpy(at, msg->origins.at, list);
		m->msg.origins.at = (struct slice *)(void *)at;
		at += list;
	}
	put_slice(&m->msg.cid, &at);
	put_slice(&m->msg.owner, &at);
	put_slice(&m->msg.copy.error, &at);
	put_slice(&m->msg.copy.finding, &at);
	for (size_t i = 0; i < msg->origins.n; i++)
		put_slice(&m->msg.origins.at[i], &at);
	return m;
}

struct message *message_list_pop(struct message_list *list)
{
	struct message *m = STAILQ_FIRST(list);

	if (m)
		STAILQ_REMOVE_HEAD(list, link);
	return m;
}
