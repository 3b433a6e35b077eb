/* A request for the automatic renewal of the certificate of a client, an auditor or a backup
 * program (RenewalRequest in common/messages/craton.proto).
 *
 * The request passes through nodes that may be compromised, so it carries its own proof. The key of
 * the present certificate signs it. The new key signs it too, so that an attacker cannot claim the
 * new key for another certificate.
 *
 * An approver (store/approvals.h) sends the same request, but with its present key as the new one,
 * so that its vote never moves. Such a request of any administrator passes renewal_request_verify.
 * The node and the authority each check that the key is an approver's.
 *
 * The signed bytes are "craton renewal request 1\0", followed by the present chain and the
 * certificate signing request. Each of these two is preceded by its size as a u32. */
#pragma once
#include "common/pki/authority_change.h"
#include "common/wire/transport/peer_certificate.h"

/* The largest size of a packed RenewalRequest, in bytes. */
#define RENEWAL_REQUEST_SIZE_MAX 16384

/* The largest size of a packed RenewalAnswer, in bytes. */
#define RENEWAL_ANSWER_SIZE_MAX 49152

/* The message for a host whose renewal is contested. Its argument is the host's identity. */
#define RENEWAL_CONTESTED_FORMAT \
	"the renewal of %s is contested: another successor was requested for this key or an " \
	"earlier one, so a copy of that key is on another host, or stolen. Neither host is " \
	"renewed until an administrator has given the rightful one new files; `craton status` " \
	"shows the commands"

/* Builds a request to renew the certificate in `present` with the new key `next_key`, and signs it
 * with both keys. The caller frees *out with craton__renewal_request__free_unpacked, also after an
 * error. */
enum err renewal_request_create(const struct tls_credentials *present,
                                const struct identity *identity, EVP_PKEY *next_key,
                                Craton__RenewalRequest **out, struct complaint *complaint);

/* The contents of a renewal request, as renewal_request_verify extracts them. */
struct renewal_claim {
	/* The requester's present certificate chain. It has not been verified against any
	 * authority, so the caller must do that. */
	pki_certificates *chain;

	/* The description of the requester's present certificate. */
	struct pki_description holder;

	/* The public key for the new certificate. */
	EVP_PKEY *next_key;

	/* The hashes that identify `next_key` (common/cryptoki/key/key_forms.h). */
	struct key_forms next_forms;

	/* The signing request for `next_key`, from pki_csr_rebuild. */
	char *signing_request;
};

/* Checks a renewal request, and extracts its contents into `out`. The caller calls
 * renewal_claim_finish on `out`, also after an error.
 *
 * Returns ERR_CONFIG unless all of these hold: the present and the new key have both signed the
 * request, the two keys differ, the certificate belongs to a client, an auditor or a backup job
 * (renewal_has_role), and the signing request asks only for the present identity. */
enum err renewal_request_verify(const Craton__RenewalRequest *request, struct renewal_claim *out,
                                struct complaint *complaint);

void renewal_claim_finish(struct renewal_claim *claim);

/* Returns the signed part of `answer`, which is a certificate authority's answer to a request to
 * renew a certificate. That part consists of the requester's `identity`, its new certificate chain
 * and the list of authorities that it is to trust. The three are put into a struct authority_change
 * only so that authority_change_sign can sign them and authority_change_is_signed can verify them.
 * The signer is the requester's present authority. The result points into both arguments. */
struct authority_change renewal_describe_answer(const char *identity,
                                                const Craton__RenewalAnswer *answer);

/* Returns true for the roles whose certificates are renewed by sending a RenewalRequest through the
 * cluster: clients, auditors and backup jobs. Certificates of nodes and administrators are renewed
 * directly, by a command that can sign with the certificate authority's key. */
bool renewal_has_role(enum identity_kind kind);

/* Returns the time at which the certificate is due for renewal, in Unix seconds. That is when two
 * thirds of its lifetime have passed. */
int64_t renewal_find_due_s(const struct pki_description *certificate);

/* Moves the renewals that must wait for an administrator to the front of list->renewals, and
 * returns their number. These are the contested ones, and all later renewals of their successors,
 * since a thief may have had its answer before the contest. Revoking the contested key removes
 * exactly these. */
size_t renewal_select_contested(const Craton__CertificateListReply *list);
