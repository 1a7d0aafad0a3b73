/* carry.h -- what carry.c, which drives the steps of every task, shares with unpin.c. */
#pragma once

#include "role/worker/node.h"

/* Asks Kubo whether the task's CID has a pin of this type. */
bool task_probe(struct node *node, struct task *t, enum kubo_type type, struct err *err) MUST_CHECK;
/* What the pin protects that the task's last probe has found. */
enum copy_holding task_probed_holding(const struct task *t);
/* Whether the pin has this store's name. */
bool node_owns_pin(const struct node *node, const struct kubo_pin *pin);
/* Remembers the user's direct pin that our pin hides, or is about to; NULL: none. */
void task_hide_pin(struct task *t, const char *name);
/* Reports the final state and frees the task. */
bool task_settle(struct node *node, struct task *t, enum copy_state state,
		 struct err *err) MUST_CHECK;
/* Queues a task whose step has failed with `err`.  Returns true if the error concerns only its CID. */
bool task_defer(struct node *node, struct task *t, struct err *err) MUST_CHECK;

/* The probe of a task that removes its copy has ended. */
bool unpin_probed(struct node *node, struct task *t, const struct kubo_done *done,
		  struct err *err) MUST_CHECK;
/* Its pin/rm has ended. */
bool unpin_removed(struct node *node, struct task *t, const struct kubo_done *done,
		   struct err *err) MUST_CHECK;
/* The call that restores the user's hidden pin has ended. */
bool unpin_restored(struct node *node, struct task *t, const struct kubo_done *done,
		    struct err *err) MUST_CHECK;
