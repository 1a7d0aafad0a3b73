/*
 * loopback.h -- whether an address, a host or a URL refers to this machine.
 *
 * Loopback is 127.0.0.0/8, also when mapped into IPv6, and ::1.  Names are not resolved.
 */
#pragma once

#include "base/slice.h"

/* `ip` is in network order, with an IPv4 address as ::ffff:a.b.c.d. */
bool ip_is_loopback(const uint8_t ip[16]);

/* True for "localhost" and for the text of a loopback address.  IPv6 may be in brackets. */
bool host_is_loopback(struct slice host);

/* True for an http or https URL of a loopback host, without credentials. */
bool url_is_loopback(const char *url);

/* True for an https URL, or an http URL of a loopback host, without credentials. */
bool url_is_protected(const char *url);
