/* The parts of a domain (domain.h) that only backend/ uses: the handles of the domain keys, what
 * has been learned about the token, and HMACs on a session that the caller already holds. The last
 * is needed because a thread that holds a session must never wait for a second one. */
#pragma once
#include "backend/domain/domain.h"
#include "backend/domain/domain_keys.h"
#include "backend/domain/domain_pair.h"
#include "backend/token/new_keys.h"

/* The domain's id is the HMAC of this purpose, without parts. */
#define DOMAIN_ID_PURPOSE "domain id"

/* Returns the domain's set of newly created keys that stay in the token for their first use. */
struct new_keys *domain_new_keys(struct domain *domain);

/* Returns the background threads that make calls to the domain's token. */
struct background *domain_background(struct domain *domain);

/* Calls C_SignInit with the domain's HMAC key on spare sessions, so that the next HMACs save that
 * call (mac_sessions.h). Call it after a reply has been sent. */
void domain_prepare_macs(struct domain *domain);

/* A behaviour of the token that the node notices while it creates applications' keys. The node
 * remembers each observation until the token is restarted. */
enum observation {
	/* The token does not report CKA_VALUE_LEN of an unwrapped or derived secret key, but does
	 * report the size of CKA_VALUE if the key is readable. */
	OBSERVED_UNTOLD_LENGTH,

	/* The token can compute the check value of an AES key that it has unwrapped from the key's
	 * stored form. */
	OBSERVED_AES_CHECK,

	/* The token can compute the check value of an AES key that is not allowed to encrypt, from
	 * a copy that is unwrapped with CKA_ENCRYPT for that purpose. */
	OBSERVED_AES_CHECK_ONLY,

	/* The token can compute the check value of a generic secret key, with C_DigestKey. */
	OBSERVED_DIGEST_CHECK,

	/* The token accepts an empty CKA_CHECK_VALUE in the template of C_GenerateKey. */
	OBSERVED_EMPTY_CHECK,

	OBSERVATION_COUNT,
};

/* Records whether the token shows the behaviour `what`. The record lasts until the token is
 * restarted. */
void domain_observe(struct domain *domain, enum observation what, bool is_true);

/* Returns true if domain_observe has last recorded the value `is_true` for `what`. If nothing was
 * recorded since the token's last restart, the result is false for both values. */
bool domain_has_observed(const struct domain *domain, enum observation what, bool is_true);

/* Returns true if the domain key that wraps sensitive, unextractable keys has CKA_TRUSTED, so that
 * those keys get CKA_WRAP_WITH_TRUSTED. That is always so at protection level trusted, and never at
 * level user. */
bool domain_is_trusted(const struct domain *domain);

/* Returns the kinds of keys whose values the operator allows in the node's memory, as a mask of
 * enum held (domain_set_held). */
unsigned domain_held_allowed(const struct domain *domain);

/* Returns the kinds of keys that the node generates in place of the token, as a mask of enum held
 * (domain_set_held). */
unsigned domain_held_made(const struct domain *domain);

/* Sets `*out` to the handle of the domain key `which`. After a restart of the token it searches for
 * the keys again on `session`, and returns CKR_DEVICE_ERROR if it does not find them. */
CK_RV domain_key_handle(struct domain *domain, CK_SESSION_HANDLE session, enum domain_key which,
                        CK_OBJECT_HANDLE *out);

/* Sets `*out` to the handles of the domain's RSA pair, which are 0 if the token has none. The
 * errors are those of domain_key_handle. */
CK_RV domain_pair_handles(struct domain *domain, CK_SESSION_HANDLE session,
                          struct domain_pair *out);

/* Computes the same HMAC as domain_mac, for a caller that already holds `session`. It never waits
 * for another session. */
CK_RV domain_mac_on(struct domain *domain, CK_SESSION_HANDLE session, const char *purpose,
                    const struct bytes *parts, size_t count, uint8_t out[SHA256_SIZE]);

/* These work like domain_mac_confirmed and domain_mac_check, on the caller's `session`. */
CK_RV domain_mac_confirmed_on(struct domain *domain, CK_SESSION_HANDLE session, const char *purpose,
                              const struct bytes *parts, size_t count, uint8_t out[SHA256_SIZE]);
CK_RV domain_mac_check_on(struct domain *domain, CK_SESSION_HANDLE session, const char *purpose,
                          const struct bytes *parts, size_t count, const uint8_t mac[SHA256_SIZE]);

/* Counts a wrong result for domain_take_wrong_results. */
void domain_note_wrong_result(struct domain *domain);

/* Returns the sessions that are prepared for the domain's HMACs (mac_sessions.h). */
struct mac_sessions *domain_mac_sessions(struct domain *domain);
