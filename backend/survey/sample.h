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

/* The result of sample_kind for a key that resembles none of the kinds of keys with which tokens
 * are tested. */
#define SAMPLE_KIND_NONE SAMPLE_KINDS_MAX

/* The way in which a test key was generated and wrapped for storage. */
enum sample_way {
	/* The token has wrapped the key under the cluster's wrapping key for keys that are
	 * sensitive and not extractable. */
	SAMPLE_CLOSED,

	/* The node has generated the key in its own memory (backend/key/held.h), in place of the
	 * token. The key's plain value was then sealed (wrapped for storage). */
	SAMPLE_HELD,

	/* The token has wrapped the key under the cluster's wrapping key for keys that are
	 * extractable or not sensitive. */
	SAMPLE_OPEN,

	SAMPLE_WAY_COUNT,
};

/* Returns the way in which the key `sealed` was wrapped for storage. The object must hold a wrapped
 * key (its field `sealed`). */
enum sample_way sample_way(const Craton__Object *sealed);

/* Returns the index of the entry that the key `object` resembles in trial_keys(), the table of the
 * key types, sizes and curves with which tokens are tested. A public key gets the same index as its
 * private key. An SLH-DSA key resembles the entry with the same hash. Returns SAMPLE_KIND_NONE if
 * no entry fits, for example if the curve is not tested or the attributes name no curve. */
size_t sample_kind(const Craton__Object *object);

/* Returns the kinds of test keys (a key type with a size or curve) that the key `object` may
 * resemble, as a mask in which bit k stands for entry k of trial_keys(). Usually that is only the
 * result of sample_kind. A private key that is still to be unwrapped may turn out to have any
 * parameter set of its type. */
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

/* Returns true if `kind` is the AES-256 entry of trial_keys(). A node wraps a test key of that kind
 * under each of the cluster's two AES wrapping keys. Another token that can unwrap both test keys
 * therefore has the same wrapping keys. */
bool sample_proves_domain_keys(size_t kind);

/* Returns the identifier of the token calls that generate a test key and wrap it for storage.
 * `kind` is the key's index in trial_keys(), and `way` says how it is wrapped. If the module
 * crashes in these calls, the identifier is recorded so that later tests skip them. */
struct survey_step sample_make_step(size_t kind, enum sample_way way);

/* Returns the identifier of the token calls that unwrap a stored test key. `kind` is the key's
 * index in trial_keys(), and `way` says how it was wrapped. If the module crashes in these calls,
 * the identifier is recorded so that later tests skip them. */
struct survey_step sample_unseal_step(size_t kind, enum sample_way way);

/* Returns the identifier of the token calls that use a test key once, for an output that can be
 * compared between tokens. `kind` is the key's index in trial_keys(). The result's `mechanism` is 0
 * if no operation with such a key gives the same output each time. */
struct survey_step sample_use_step(size_t kind);

/* The arguments of sample_use_key: a test key that is loaded into the token. */
struct sample_use {
	struct domain *domain;

	/* The results of testing this token, which say whether the needed mechanism is safe to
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

/* Builds the message with which other members check that their tokens can unwrap this token's keys.
 * It holds a copy of the wrapped test key `object`. If possible it also holds the output of one
 * operation with `key`, the same key's handle in the token (sample_use_key). The caller frees the
 * result. Returns NULL if memory runs out. */
Craton__KeySample *sample_create(struct domain *domain, const struct capabilities *capabilities,
                                 CK_SESSION_HANDLE session, const Craton__Object *object,
                                 CK_OBJECT_HANDLE key);

/* Removes the usage attributes, such as CKA_DERIVE, from the test key in `sample`, except for the
 * main ones of its key type (key_type.main_uses). A token that refuses an unusual combination of
 * uses can then still load the key. The call borrows a session to renew the MAC over the key's
 * attributes. It also removes the long CKA_PUBLIC_KEY_INFO of a post-quantum key, to keep `sample`
 * small. */
CK_RV sample_restrict(struct domain *domain, Craton__KeySample *sample);

/* Tests whether this token can load `sample`, another token's test key. If `sample` includes the
 * output of an operation with the key, this token must compute the same output. Returns CKR_OK if
 * so. `*is_final` is set if a retry would give the same result, because the token is healthy and
 * its return code is not a transient error.
 *
 * `capabilities` are the results of testing this token. If they say that its module has crashed or
 * hung when unwrapping such a key, the result is CKR_FUNCTION_NOT_SUPPORTED and the key is not
 * tried. */
CK_RV sample_open(struct domain *domain, const struct capabilities *capabilities,
                  const Craton__KeySample *sample, bool *is_final);

/* Tests that the token can load the stored, wrapped key `object`, which need not be a test key. It
 * unwraps the key on a borrowed session, and destroys it again. */
CK_RV sample_unseal(struct domain *domain, const Craton__Object *object);

/* Computes a digest of the token's manufacturer, model, versions, key wrap behaviour and offered
 * mechanisms. Tokens with the same digest are assumed to wrap keys in the same way. */
void sample_model(struct token *token, const struct capabilities *capabilities,
                  uint8_t out[SHA256_SIZE]);

/* Sets the kinds of keys that the node generates in place of the token. `made` is a mask of enum
 * held (backend/key/held.h), and kinds that the operator has not allowed are ignored. The caller
 * chooses the kinds that the token cannot wrap, or that too few other members could load. */
void samples_choose_held(struct domain *domain, unsigned made);
