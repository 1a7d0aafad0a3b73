/* transfer_threads.h -- runs the roles that stream content between nodes and other places: the relay and the off-site copy. */
#pragma once

#include "config/config.h"
#include "offsite/objects.h"
#include "reconcile/reconcile.h"

struct server;
struct transfer_threads;

/* Where the off-site copy is. */
struct objects_options offsite_place(const struct config *config);

/* The server has its nodes.  Hints are taken from now on. */
bool transfer_threads_new(struct server *server, struct transfer_threads **out,
			  struct err *err) MUST_CHECK;
/* Starts the threads. */
bool transfer_threads_start(struct transfer_threads *t, struct err *err) MUST_CHECK;

/* The hints, from any thread: a CID has changed, and a copy may wait for blocks. */
void transfers_note_change(struct transfer_threads *t, struct slice cid);
void transfers_note_waiting(struct transfer_threads *t, struct slice cid,
			    const struct wanted_request *requests, size_t n);

/* Cancels running and later deliveries of blocks, and does not wait.  NULL is fine. */
void transfer_threads_cancel(struct transfer_threads *t);

/* Aborts the transfers and joins the threads.  NULL is fine for both. */
void transfer_threads_stop(struct transfer_threads *t);
void transfer_threads_free(struct transfer_threads *t);
