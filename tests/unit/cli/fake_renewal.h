/* A node that carries renewals without checking anything, as a captured one may. All files are in
 * the current folder: the authority in ca/, the client in web/, and the administrator's settings in
 * admin.conf. The node runs only during a command, so that no thread is alive at a fork. */
#pragma once
#include "common/pki/authority.h"
#include "common/pki/renewal_request.h"

#define FAKE_DAY_S 86400L

extern struct fake_renewal {
	struct authority authority;
	/* the last that came; the node lists it while there is no answer */
	Craton__RenewalRequest *request;
	Craton__RenewalAnswer *answer;
	Craton__CertificateInfo *revoked; /* borrowed; an entry of the node's list, or NULL */
	Craton__Member *listed; /* borrowed; the only one in its list of members, or NULL */
	bool refuses_member_list;
	bool is_contested; /* The node marks the renewal, and still carries its papers. */
	char socket[PATH_MAX];
} fake_renewal;

/* Creates the authority, and a client whose certificate is due. */
void fake_renewal_begin(const char *socket);
void fake_renewal_end(void);
/* runner_run beside the node. */
int fake_renewal_run(const char *words);
/* A chain that was valid from `age_days` ago, until `left_days` from now. */
pki_certificates *fake_renewal_issue(const struct authority *authority, const char *identity,
                                     EVP_PKEY *key, long age_days, long left_days);
/* Writes web/web.pem and web/web.key for a new key. */
void fake_renewal_give_files(long age_days, long left_days);
