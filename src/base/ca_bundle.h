/*
 * ca_bundle.h -- where this system keeps its trusted certificates.
 *
 * libcurl and OpenSSL have the path of the system that built them.  The tarball carries them to
 * distributions that use another.
 */
#pragma once

/* The bundle to use in place of `built_in`; NULL if that exists, or is NULL, or no other is found. */
const char *ca_bundle_instead_of(const char *built_in);

/* The same for OpenSSL's default directory; NULL also if the environment names certificates. */
const char *ca_bundle_for_openssl(const char *built_in);
