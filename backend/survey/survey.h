/* The survey finds out by experiment what a token can do as a member of a domain. For each kind of
 * key, it generates a key, seals it (wraps it under a domain key), unseals it again, and uses it
 * with each mechanism. The sealed keys are kept as the token's samples, which other members try to
 * load (sample.h).
 *
 * A use of a mechanism is offered to applications if it passes its test:
 *
 *   generate          The key can be sealed as a sensitive, unextractable key, unsealed, and used
 *                     with at least one mechanism.
 *   sign, verify      The public or secret key verifies the signature. The same holds for
 *                     signatures with recovery.
 *   encrypt, decrypt  Decryption returns the plaintext.
 *   wrap, unwrap      An AES key can be wrapped. If the token lists CKF_UNWRAP, unwrapping returns
 *                     the same key.
 *   derive            Two derivations give the same key, of the requested length.
 *   encapsulate       Decapsulation gives the encapsulated secret.
 *   parameters        DSA or DH domain parameters of a small size can be generated.
 *
 * The protocol between library and node must also be able to carry the mechanism's parameter. A
 * call whose code gives no reason or may be transient is retried once, and then counts as not
 * supported. SoftHSM uses CKR_GENERAL_ERROR for unsupported calls, and NSS uses
 * CKR_DEVICE_ERROR. */
#pragma once
#include "backend/key/seal.h"
#include "backend/survey/capabilities.h"

/* The maximum number of vendor-defined mechanisms that the operator can declare in
 * survey_settings.bytes. */
#define DECLARED_MAX 64

/* The operator's settings that affect the survey, the test of what a token can do. */
struct survey_settings {
	/* The vendor-defined mechanisms whose parameter the operator has declared to be a plain
	 * byte string. They are offered without a test. */
	CK_MECHANISM_TYPE bytes[DECLARED_MAX];

	size_t bytes_count;

	/* The kinds of keys that the node may generate itself if the token cannot wrap them. It is
	 * a mask of enum held (backend/key/held.h). */
	unsigned node_generated;

	/* The time limits for one step (a group of token calls) in the test of a token, for short
	 * and for long work (enum token_work). A step that takes longer counts as a hang of the
	 * module. A value of 0 means no limit. */
	int64_t limits_ms[TOKEN_WORK_COUNT];
};

/* The position of a running survey (the test of what a token can do), for progress messages. Each
 * kind of key that the token lists is one part of the survey, and domain parameters are the last
 * part. */
struct survey_part {
	/* `number` is the current part, counted from 1, and `count` is the total number of parts.
	 * Both are 0 while the token is being opened. */
	uint32_t number, count;

	/* The index in trial_keys() of the kind of key that is being tested, or NO_TRIAL_KEY for
	 * domain parameters. */
	uint32_t key;
};

/* Tests what the token of `domain` can do, and logs each kind of key that does not work. It calls
 * the module in this process, which should therefore be a worker (survey_worker.h). It continues
 * from the results in `*found`, which is zeroed at first. The caller frees `*found` with
 * capabilities_finish, even after a failure.
 *
 * `settings` may be NULL. This call also stores `settings->node_generated`, the kinds of keys that
 * the node may generate in place of the token, in `domain`, and does not undo that. Returns
 * ERR_TOKEN or ERR_NO_MEMORY on failure, or ERR_CLOSED if the worker's parent process has stopped
 * listening. */
enum err survey_token(struct domain *domain, const struct survey_settings *settings,
                      struct capabilities *found);

/* Opens the token that `config` names, tests what it can do (survey_token), and closes it again.
 * `has_domain` says that the token holds a cluster's wrapping keys. If it is false, the test
 * generates temporary ones (domain_open_trial). If the token cannot be opened, or these keys cannot
 * be used, `why` receives the reason. */
enum err survey_open_and_run(const struct token_config *config, bool has_domain,
                             const struct survey_settings *settings, struct capabilities *found,
                             struct complaint *why);
