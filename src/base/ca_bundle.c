#include "base/ca_bundle.h"

#include <stdlib.h>
#include <unistd.h>

const char *ca_bundle_instead_of(const char *built_in)
{
	static const char *const usual[] = {
		"/etc/ssl/certs/ca-certificates.crt",                /* Debian, Arch */
		"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
		"/etc/ssl/ca-bundle.pem",                            /* SUSE */
		NULL,
	};

	if (!built_in || access(built_in, F_OK) == 0)
		return NULL;
	for (const char *const *path = usual; *path; path++)
		if (access(*path, R_OK) == 0)
			return *path;
	return NULL;
}

const char *ca_bundle_for_openssl(const char *built_in)
{
	return getenv("SSL_CERT_FILE") || getenv("SSL_CERT_DIR") ? NULL
								 : ca_bundle_instead_of(built_in);
}
