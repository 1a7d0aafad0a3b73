/* skew_clock.c -- preloaded: the wall clock is SKEW_S seconds ahead, or behind if less than 0.
 *
 * While the symbolic link SKEW_LINK exists, its target is the skew instead, so that a test can make
 * the clock jump.  With BOOT_ID_FILE the process seems to run on another machine. */
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now)
{
	const char *skew = getenv("SKEW_S"), *link = getenv("SKEW_LINK");
	int result = (int)syscall(SYS_clock_gettime, clock, now), saved = errno;
	char target[32] = "";

	if (clock == CLOCK_REALTIME && link && readlink(link, target, sizeof(target) - 1) > 0)
		skew = target;
	errno = saved;
	if (result == 0 && clock == CLOCK_REALTIME && skew)
		now->tv_sec += atol(skew);
	return result;
}

FILE *fopen(const char *path, const char *mode)
{
	const char *other = getenv("BOOT_ID_FILE");
	FILE *(*next)(const char *, const char *);

	*(void **)&next = dlsym(RTLD_NEXT, sizeof(off_t) == 8 ? "fopen64" : "fopen");
	return next(other && strcmp(path, "/proc/sys/kernel/random/boot_id") == 0 ? other : path,
		    mode);
}
