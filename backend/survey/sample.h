/* A sample is a test key that a token has generated and sealed (wrapped under a domain key). The
 * members of a cluster exchange samples to find out whether their tokens can load each other's
 * keys. The survey (survey.h) leaves a sample for each kind of key that it could generate, seal and
 * unseal. A kind is an index into trial_keys(), and stands for a key type with a size or curve,
 * such as EC P-256.
 *
 * A sample belongs to slot 0. No real slot has that number, so no application can use a sample. */
#pragma once
#include "backend/key/seal.h"
#include "backend/survey/capabilities.h"

/* The result of sample_kind for a key that resembles none of the survey's test keys. */
#define SAMPLE_KIND_NONE SAMPLE_KINDS_MAX

/* The way in which a test key was generated and wrapped for storage. */
enum sample_way {
	/* The token has wrapped the key under the closed domain key, which protects sensitive,
	 * unextractable keys. */
	SAMPLE_CLOSED,

	/* The node has generated the key in place of the token (backend/key/held.h), and has sealed
	 * its plain value. */
	SAMPLE_HELD,

	/* The token has wrapped the key under the open domain key, which protects extractable or
	 * readable keys. */
	SAMPLE_OPEN,

	SAMPLE_WAY_COUNT,
};

/* Returns the way in which the key `sealed` was wrapped for storage. The object must have a sealed
 * value. */
enum sample_way sample_way(const Craton__Object *sealed);

/* Returns the index of the entry in trial_keys() that the key `object` resembles. A public key gets
 * the same index as its private key. An SLH-DSA key resembles the entry with the same hash. Returns
 * SAMPLE_KIND_NONE if no entry fits, for example if the curve is not tested or the attributes name
 * no curve. */
size_t sample_kind(const Craton__Object *object);

/* Returns the entries of trial_keys() that the key `object` may resemble, as a mask in which bit k
 * stands for index k. Usually that is only the result of sample_kind. A private key that is still
 * to be unwrapped may turn out to have any parameter set of its type. */
uint64_t sample_possible_kinds(const Craton__Object *object);

/* Returns the name of the entry `kind` of trial_keys(), such as "EC P-256", or "?" if there is no
 * such entry. */
const char *sample_kind_name(size_t kind);

/* Returns the mechanism that generates keys of this `kind`, or CK_UNAVAILABLE_INFORMATION if the
 * kind is unknown. */
CK_MECHANISM_TYPE sample_kind_generation(size_t kind);

/* Returns true if keys of this `kind` have a parameter set, as ML-KEM, ML-DSA and SLH-DSA keys
 * do. */
bool sample_kind_is_post_quantum(size_t kind);

/* Returns the enum held value (backend/key/held.h) for this `kind` of key, if the node can generate
 * such keys in place of a token that cannot wrap them. Otherwise it returns 0. */
unsigned sample_kind_held(size_t kind);

/* Returns true for the kind of test key, AES-256, that the survey wraps under each of the two AES
 * domain keys. A token that loads both of these keys has the right domain keys. */
bool sample_proves_domain_keys(size_t kind);

/* Returns the step of the survey that generates and seals the test key of this `kind` and `way`.
 * The step identifies these token calls if the module crashes in them. */
struct survey_step sample_make_step(size_t kind, enum sample_way way);

/* Returns the step of the survey that unwraps the test key of this `kind` and `way` into the token
 * again. */
struct survey_step sample_unseal_step(size_t kind, enum sample_way way);

/* Returns the step of the survey that uses the test key of this `kind` once, for a result that
 * tokens can compare. The step's mechanism is 0 if no use of such a key gives the same result each
 * time. */
struct survey_step sample_use_step(size_t kind);

/* The arguments of sample_use_key: a test key that is loaded into the token. */
struct sample_use {
	struct domain *domain;

	/* The survey's results for this token, which say whether the needed mechanism is safe to
	 * call. */
	const struct capabilities *capabilities;

	CK_SESSION_HANDLE session;

	/* The test key's attributes and its sealed (wrapped) value. */
	const Craton__Object *object;

	/* The handle of the test key, after it has been unwrapped from `object`. */
	CK_OBJECT_HANDLE key;
};

/* Uses a loaded test key once with a fixed input, and appends the output to `result`. Every token
 * that has loaded the key correctly gives the same output. Returns CKR_MECHANISM_INVALID if this
 * token cannot produce such a comparable output. */
CK_RV sample_use_key(const struct sample_use *use, struct buf *result);

/* Builds a sample for other members from the sealed test key `object`, which is loaded as `key`.
 * The sample holds a copy of `object`, and the output of sample_use_key if there is one. The caller
 * frees it. Returns NULL if memory runs out. */
Craton__KeySample *sample_create(struct domain *domain, const struct capabilities *capabilities,
                                 CK_SESSION_HANDLE session, const Craton__Object *object,
                                 CK_OBJECT_HANDLE key);

/* Removes all but the main uses of its type from the test key in `sample`, and computes its MAC
 * again on a borrowed session. A token that refuses an unusual combination of uses can then still
 * load the key. A post-quantum key also loses its long CKA_PUBLIC_KEY_INFO. */
CK_RV sample_restrict(struct domain *domain, Craton__KeySample *sample);

/* Tests whether this token can load `sample`, another token's test key. If the sample includes the
 * output of a use, this token must compute the same output. Returns CKR_OK if so. `*is_final` is
 * set if a retry would give the same result, because the token is healthy and its code is not
 * transient.
 *
 * `capabilities` are the survey's results for this token. A step in which its module has crashed or
 * hung is refused without a token call. */
CK_RV sample_open(struct domain *domain, const struct capabilities *capabilities,
                  const Craton__KeySample *sample, bool *is_final);

/* Tests that the token can load the sealed key `object`, which may be any key. It unwraps the key
 * on a borrowed session, and destroys it again. */
CK_RV sample_unseal(struct domain *domain, const Craton__Object *object);

/* Computes a digest of the token's manufacturer, model, versions, key wrap behaviour and offered
 * mechanisms. Tokens with the same digest are assumed to wrap keys in the same way. */
void sample_model(struct token *token, const struct capabilities *capabilities,
                  uint8_t out[SHA256_SIZE]);

/* Sets the kinds of keys that the node generates in place of the token. `made` is a mask of enum
 * held (backend/key/held.h), and kinds that the operator has not allowed are ignored. The caller
 * chooses the kinds that the token cannot wrap, or that too few other members could load. */
void samples_choose_held(struct domain *domain, unsigned made);
