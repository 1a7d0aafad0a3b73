/* message.h -- a copy of a bus message in one allocation, and a list of them. */
#pragma once

#include <sys/queue.h>

#include "bus/bus.h"

struct message {
	STAILQ_ENTRY(message) link;
	struct bus_msg msg;
	uint8_t bytes[]; /* what msg's slices point to */
};

STAILQ_HEAD(message_list, message);

/* A copy without the fields that exist only between processes.  The caller frees it with xfree(). */
struct message *message_new(const struct bus_msg *msg);

/* Removes the first message; NULL if the list is empty. */
struct message *message_list_pop(struct message_list *list);
