#include "base/alloc.h"
#include "lib/handle.h"

struct pinfold_call *pinfold_call_new(void)
{
	return xcalloc(1, sizeof(struct pinfold_call));
}

void pinfold_call_cancel(struct pinfold_call *call)
{
	call->canceled = true;
}

const char *pinfold_call_error(const struct pinfold_call *call)
{
	return call->err.text;
}

void pinfold_call_free(struct pinfold_call *call)
{
	xfree(call);
}

bool call_continues(struct pinfold_call *call)
{
	return call_accepts(call, 0);
}

bool call_accepts(struct pinfold_call *call, int status)
{
	return (status == 0 && !call->canceled) ||
	       err_set(&call->err, ERR_CANCELED, "the call was cancelled");
}

enum pinfold_result call_result(const struct pinfold_call *call, bool ok)
{
	if (ok)
		return PINFOLD_OK;
	if (call->err.code == ERR_INVALID)
		return PINFOLD_INVALID;
	if (call->err.code == ERR_CANCELED)
		return PINFOLD_CANCELED;
	return call->err.code == ERR_TIMEOUT ? PINFOLD_UNKNOWN : PINFOLD_FAILED;
}
