/* The parts of `craton certificate renew`: renew.c has the command and the nodes, renew_admin.c the administrator's own certificate. */
#pragma once
#include "cli/certificate/trust_view.h"

struct renew_job {
	const struct options *options;
	unsigned days;
	struct trust_view view;
	struct authority authority; /* open unless --output or --install is given */
};

/* Writes the signing request to the folder of --output. */
enum err renew_save_request(const struct renew_job *job, const struct identity *identity, struct bytes request, struct complaint *complaint);
/* Reads the certificate from the folder of --install, and verifies it under `authorities`. ERR_NOT_FOUND: there is no such file. */
enum err renew_read_chain(const struct renew_job *job, const struct identity *identity, const pki_certificates *authorities, pki_certificates **chain,
                          struct complaint *complaint);
void renew_print_result(const pki_certificates *chain);

/* Does nothing, but says so, unless the administrator's certificate and key are in the authority's folder. */
enum err renew_admin(const struct renew_job *job, struct complaint *complaint);
