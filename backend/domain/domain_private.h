/* What the rest of backend/ needs of a domain: its keys, and MACs on a session that is already in
 * hand (a thread never waits for a second session while it holds one). */
#pragma once
#include "backend/domain/domain.h"
#include "backend/domain/domain_keys.h"
#include "backend/domain/domain_pair.h"
#include "backend/token/new_keys.h"

struct new_keys *domain_new_keys(struct domain *domain);
struct background *domain_background(struct domain *domain);
/* Initialises the next MACs (mac_sessions.h). Call it after a reply has been sent. */
void domain_prepare_macs(struct domain *domain);

/* Behaviour of the token that shows while it makes applications' keys. An observation holds until
 * the token is restarted. */
enum observation {
	/* it does not tell CKA_VALUE_LEN of an unwrapped or derived secret, but the size of a
	 * readable one's CKA_VALUE */
	OBSERVED_UNTOLD_LENGTH,
	OBSERVED_AES_CHECK, /* it computes the check value of an unsealed AES key */
	/* it does so for an AES key that has CKA_ENCRYPT only for that purpose */
	OBSERVED_AES_CHECK_ONLY,
	OBSERVED_DIGEST_CHECK, /* it computes the check value of a generic secret */
	OBSERVED_EMPTY_CHECK,  /* it generates a key whose template has an empty CKA_CHECK_VALUE */
	OBSERVATION_COUNT,
};
void domain_observe(struct domain *domain, enum observation what, bool is_true);
/* False for both values if nothing was observed yet. */
bool domain_has_observed(const struct domain *domain, enum observation what, bool is_true);

/* Closed keys get CKA_WRAP_WITH_TRUSTED: the closed domain key is trusted. Always so at level
 * trusted, never at level user. */
bool domain_is_trusted(const struct domain *domain);

/* As given to domain_set_held. */
unsigned domain_held_allowed(const struct domain *domain);
unsigned domain_held_made(const struct domain *domain);

/* CKR_DEVICE_ERROR if the token, reopened, has lost them. */
CK_RV domain_key_handle(struct domain *domain, CK_SESSION_HANDLE session, enum domain_key which,
                        CK_OBJECT_HANDLE *out);
/* The domain's RSA pair; handles of 0 where the token has none. */
CK_RV domain_pair_handles(struct domain *domain, CK_SESSION_HANDLE session,
                          struct domain_pair *out);
CK_RV domain_mac_on(struct domain *domain, CK_SESSION_HANDLE session, const char *purpose,
                    const struct bytes *parts, size_t count, uint8_t out[SHA256_SIZE]);
