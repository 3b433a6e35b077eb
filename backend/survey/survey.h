/* The survey finds out what a token can do in a domain. For each kind of key it makes one, seals
 * it, unseals it and uses it with each mechanism. The sealed keys are the token's samples
 * (sample.h).
 *
 * A use of a mechanism is offered if:
 *   generate         the key can be sealed as a closed key, unsealed, and used with at least one
 *                    mechanism
 *   sign, verify     the public or secret key verifies the signature; the same with recovery
 *   encrypt, decrypt decryption returns the plaintext
 *   wrap, unwrap     an AES key can be wrapped; if the token lists CKF_UNWRAP, unwrapping returns
 *                    the same key
 *   derive           two derivations give the same key, of the requested length
 *   encapsulate      decapsulation gives the encapsulated secret
 *   parameters       generating DSA or DH domain parameters works for a small size
 *
 * The protocol must be able to carry the mechanism's parameter. A code that gives no reason or may
 * be transient is retried once, and then counts as "not supported": SoftHSM uses CKR_GENERAL_ERROR
 * that way, and NSS CKR_DEVICE_ERROR. */
#pragma once
#include "backend/key/seal.h"
#include "backend/survey/capabilities.h"

#define DECLARED_MAX 64

/* The operator's settings for a token. */
struct survey_settings {
	/* vendor's mechanisms whose parameter is a byte string */
	CK_MECHANISM_TYPE bytes[DECLARED_MAX];
	size_t bytes_count;
	/* enum held: keys that the node may make if the token can't seal them */
	unsigned node_generated;
	int64_t limits_ms[TOKEN_WORK_COUNT]; /* a step that takes longer hangs; 0: no limit */
};

/* Each kind of key that the token lists is one part of a survey. Domain parameters are the last. */
struct survey_part {
	uint32_t number, count; /* from 1; 0: the token is being opened */
	uint32_t key;           /* a row of trial_keys(), or NO_TRIAL_KEY */
};

/* Calls the module in this process, which should be a worker (survey_worker.h). Continues from
 * *found, which is all zero at first, and the caller's to finish in any case. Logs each kind of key
 * that does not work. `settings` may be NULL; the domain follows them afterwards. ERR_TOKEN,
 * ERR_NO_MEMORY; ERR_CLOSED if the worker's supervisor no longer listens. */
enum err survey_token(struct domain *domain, const struct survey_settings *settings,
                      struct capabilities *found);
/* The same with a token that is not open yet. Without `has_domain` it gets trial keys
 * (domain_open_trial). */
enum err survey_open_and_run(const struct token_config *config, bool has_domain,
                             const struct survey_settings *settings, struct capabilities *found,
                             struct complaint *why);
