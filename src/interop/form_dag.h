/*
 * form_dag.h -- builds the DAGs that Kubo's `add` makes of a multipart form, as the form arrives.  Pure.
 *
 * Without `wrap`, each top-level entry is a root, and a top-level directory ends at the first part that is not in it.
 */
#pragma once

#include "dag/build_tree.h"

struct form_dag_options {
	struct slice content_type;
	bool wrap;
	struct builder builder;
	built_entry_fn *
		entry; /* with builder.ctx: the files of a root as they end, then its directories */
};

struct form_dag;

/* ERR_INVALID for a form without a boundary. */
bool form_dag_new(const struct form_dag_options *options, struct form_dag **out,
		  struct err *err) MUST_CHECK;
void form_dag_free(struct form_dag *f); /* NULL is fine */
DEFINE_CLEANUP(struct form_dag, form_dag_free)

/* Reads the next bytes.  ERR_INVALID for a malformed form.  Not after a failure. */
bool form_dag_feed(struct form_dag *f, struct slice bytes, bool last, struct err *err) MUST_CHECK;
