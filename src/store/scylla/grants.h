/* grants.h -- adds the missing GRANT to a refusal of the database.  Pure. */
#pragma once

#include "base/err.h"

/* If the database refused a statement for a missing permission, replaces the text of `err` with the
 * database's reason and the statement that helps.  Any other error stays as it is, and so does one
 * that was explained before.  Always returns false. */
bool grants_explain(struct err *err);
