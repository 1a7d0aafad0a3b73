#include "cli/upload_order.h"

#include <assert.h>

void upload_order_start(struct upload_order *o, size_t i, uint64_t bytes)
{
	pthread_mutex_lock(&o->lock);
	while (i > o->n_ended &&
	       (i - o->n_ended >= o->limit || o->bytes + bytes > UPLOAD_BYTES_AT_ONCE))
		pthread_cond_wait(&o->changed, &o->lock);
	o->bytes += bytes;
	pthread_mutex_unlock(&o->lock);
}

bool upload_order_is_first(struct upload_order *o, size_t i)
{
	bool is_first;

	pthread_mutex_lock(&o->lock);
	is_first = i == o->n_ended;
	pthread_mutex_unlock(&o->lock);
	return is_first;
}

void upload_order_await(struct upload_order *o, size_t i)
{
	pthread_mutex_lock(&o->lock);
	while (i > o->n_ended)
		pthread_cond_wait(&o->changed, &o->lock);
	pthread_mutex_unlock(&o->lock);
}

void upload_order_slow_down(struct upload_order *o)
{
	pthread_mutex_lock(&o->lock);
	o->limit -= o->limit > 1;
	pthread_mutex_unlock(&o->lock);
}

void upload_order_end(struct upload_order *o, uint64_t bytes)
{
	pthread_mutex_lock(&o->lock);
	assert(o->bytes >= bytes);
	o->bytes -= bytes;
	o->n_ended++;
	pthread_cond_broadcast(&o->changed);
	pthread_mutex_unlock(&o->lock);
}
