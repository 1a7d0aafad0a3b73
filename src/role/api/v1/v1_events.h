/* v1_events.h -- the kinds of events in GET /v1/events. */
#pragma once

enum v1_event_type {
	V1_EVENT_READY,
	V1_EVENT_STATUS,
	V1_EVENT_RESET, /* changes may have been missed */
	V1_EVENT_HEARTBEAT,
	V1_EVENT_TYPES
};

/* "ready" and so on. */
const char *v1_event_type_name(enum v1_event_type type);
