#include "cli/service_manager.h"

#include <string.h>
#include <systemd/sd-daemon.h>

#include "base/log.h"

static void notify(const char *state)
{
	int result = sd_notify(0, state);

	if (result < 0)
		log_warn("cannot send %s to NOTIFY_SOCKET: %s", state, strerror(-result));
}

void service_manager_ready(void)
{
	notify("READY=1");
}

void service_manager_stopping(void)
{
	notify("STOPPING=1");
}
