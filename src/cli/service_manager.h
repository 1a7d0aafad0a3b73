/* service_manager.h -- reports the state of a long-running command to systemd (Type=notify).
 * Both functions do nothing unless NOTIFY_SOCKET is set. */
#pragma once

/* Reports that start-up is complete. */
void service_manager_ready(void);

/* Reports that shutdown has begun. */
void service_manager_stopping(void);
