/* node_threads.h -- runs the roles that check the setup of nodes, and remove denied blocks from them. */
#pragma once

#include "nodes/checkup.h"

struct config;
struct server;
struct node_threads;

/* The options that decide the results of checks. */
struct checkup_policy node_threads_policy(const struct config *config);

/* The server has its nodes. */
bool node_threads_start(struct server *server, struct node_threads **out,
			struct err *err) MUST_CHECK;

/* Aborts their calls and joins the threads.  NULL is fine. */
void node_threads_free(struct node_threads *threads);
