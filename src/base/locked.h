/* locked.h -- holds a mutex until the end of a scope. */
#pragma once

#include <pthread.h>

#include "base/attr.h"
#include "base/cleanup.h"

static inline pthread_mutex_t *mutex_acquire(pthread_mutex_t *mutex)
{
	pthread_mutex_lock(mutex);
	return mutex;
}

DEFINE_CLEANUP(pthread_mutex_t, pthread_mutex_unlock)

/* A declaration.  A scope can have one. */
#define LOCKED(mutex) \
	CLEANUP(pthread_mutex_unlock) pthread_mutex_t *held_mutex UNUSED = mutex_acquire(mutex)
