/* A request for the automatic renewal of a client's, auditor's or backup's certificate
 * (RenewalRequest in common/messages/craton.proto). It passes through nodes that may be captured,
 * so it proves itself: the present key signs it, and so does the next one, which therefore cannot
 * be claimed for another certificate.
 *
 * The signed bytes are "craton renewal request 1\0", then the chain and the signing request, each
 * after its u32 size. */
#pragma once
#include "common/pki/authority_change.h"
#include "common/wire/transport/peer_certificate.h"

#define RENEWAL_REQUEST_SIZE_MAX 16384 /* bytes, packed */
#define RENEWAL_ANSWER_SIZE_MAX 49152

/* Free `*out` with craton__renewal_request__free_unpacked. */
enum err renewal_request_create(const struct tls_credentials *present,
                                const struct identity *identity, EVP_PKEY *next_key,
                                Craton__RenewalRequest **out, struct complaint *complaint);

struct renewal_claim {
	pki_certificates *chain; /* the present one; no authority has been consulted */
	struct pki_description holder;
	EVP_PKEY *next_key;
	struct key_forms next_forms;
};

/* ERR_CONFIG unless both keys have signed the request, they differ, the role is renewed this way,
 * and the signing request asks for nothing but that identity. Finish `out` in any case. */
enum err renewal_request_verify(const Craton__RenewalRequest *request, struct renewal_claim *out,
                                struct complaint *complaint);
void renewal_claim_finish(struct renewal_claim *claim);

/* The bytes of an answer that the holder's present authority signs: the list and the new chain. The
 * result borrows both arguments. */
struct authority_change renewal_describe_answer(const char *identity,
                                                const Craton__RenewalAnswer *answer);

/* Nodes and administrators are renewed directly, beside the authority. */
bool renewal_has_role(enum identity_kind kind);
/* The Unix time at which two thirds of the certificate's lifetime have passed. */
int64_t renewal_find_due_s(const struct pki_description *certificate);
