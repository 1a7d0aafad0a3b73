/* follow_threads.h -- runs the role that follows names, on follows.concurrency threads. */
#pragma once

#include "base/err.h"

struct server;
struct follow_threads;

/* The server has its pins, identity and nodes. */
bool follow_threads_start(struct server *server, struct follow_threads **out,
			  struct err *err) MUST_CHECK;

/* A follow has become due.  Any thread, also after a stop. */
void follow_threads_knock(struct follow_threads *threads);

/* Cancels running and later lookups, and does not wait.  NULL is fine. */
void follow_threads_cancel(struct follow_threads *threads);

/* Cancels running lookups and joins the threads.  NULL is fine. */
void follow_threads_stop(struct follow_threads *threads);

/* Stops them if they still run.  NULL is fine. */
void follow_threads_free(struct follow_threads *threads);
