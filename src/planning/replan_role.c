#include "planning/replan_role.h"

#include "base/alloc.h"

struct replan_role *replan_role_new(void)
{
	struct replan_role *role = xcalloc(1, sizeof(*role));

	pthread_mutex_init(&role->lock, NULL);
	role->marks = single_flight_new();
	return role;
}

void replan_role_free(struct replan_role *role)
{
	if (!role)
		return;
	single_flight_free(role->marks);
	pthread_mutex_destroy(&role->lock);
	xfree(role);
}

void replan_role_see(struct replan_role *role, const struct guard_bounds *bounds, int64_t mono_us,
		     size_t n)
{
	pthread_mutex_lock(&role->lock);
	guard_see(&role->guard, bounds, mono_us, n);
	pthread_mutex_unlock(&role->lock);
}

bool replan_role_give_up(struct replan_role *role, const struct guard_bounds *bounds)
{
	bool allowed;

	pthread_mutex_lock(&role->lock);
	allowed = guard_take(&role->guard, bounds, 1);
	pthread_mutex_unlock(&role->lock);
	return allowed;
}

bool replan_role_claim_log(struct replan_role *role)
{
	bool first;

	pthread_mutex_lock(&role->lock);
	first = !role->guard.told;
	role->guard.told = true;
	pthread_mutex_unlock(&role->lock);
	return first;
}
