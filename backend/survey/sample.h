/* Samples: sealed keys by which the members of a cluster find out whether their tokens open each
 * other's keys. The survey leaves one for each kind of key that it could make, seal and unseal. A
 * kind is a row of trial_keys(). A sample has slot 0, which no slot has, so no application can use
 * it. */
#pragma once
#include "backend/key/seal.h"
#include "backend/survey/capabilities.h"

#define SAMPLE_KIND_NONE SAMPLE_KINDS_MAX

enum sample_way {
	SAMPLE_CLOSED, /* wrapped by the token under the domain's closed key */
	SAMPLE_HELD,   /* made by the node (held.h), its value wrapped under the open key */
	SAMPLE_OPEN,   /* wrapped by the token under the open key */
	SAMPLE_WAY_COUNT,
};
enum sample_way sample_way(const Craton__Object *sealed);

/* The row of trial_keys() that a key is like, a public key like its private half. SAMPLE_KIND_NONE:
 * no row, as for a curve that is not tried, or one that the attributes do not name. An SLH-DSA key
 * is like the example with its hash. */
size_t sample_kind(const Craton__Object *object);
/* The same as a set: bit k is kind k. A key that is still to be unwrapped may have any parameter
 * set of its type. */
uint64_t sample_possible_kinds(const Craton__Object *object);
/* "EC P-256". */
const char *sample_kind_name(size_t kind);
/* The generation mechanism of a kind. */
CK_MECHANISM_TYPE sample_kind_generation(size_t kind);
bool sample_kind_is_post_quantum(size_t kind);
/* The node can make and hold keys of this kind where the token can't seal them: an enum held, or
 * 0. */
unsigned sample_kind_held(size_t kind);
/* This kind has a sample under each of the domain's wrapping keys. */
bool sample_proves_domain_keys(size_t kind);

/* The survey's steps with a sample. The use has mechanism 0 if no use gives the same result each
 * time. */
struct survey_step sample_make_step(size_t kind, enum sample_way way);
struct survey_step sample_unseal_step(size_t kind, enum sample_way way);
struct survey_step sample_use_step(size_t kind);

struct sample_use {
	struct domain *domain;
	const struct capabilities *capabilities;
	CK_SESSION_HANDLE session;
	const Craton__Object *object;
	CK_OBJECT_HANDLE key; /* `object`, unsealed */
};
/* Adds the result of sample_use_step to `result`. CKR_MECHANISM_INVALID: this token has no result
 * that can be compared. */
CK_RV sample_use_key(const struct sample_use *use, struct buf *result);

/* A copy of a sealed key, which is loaded as `key`, with the result of its use. NULL without
 * memory. */
Craton__KeySample *sample_create(struct domain *domain, const struct capabilities *capabilities,
                                 CK_SESSION_HANDLE session, const Craton__Object *object,
                                 CK_OBJECT_HANDLE key);
/* Leaves the key only the main uses of its type: a token that refuses some combination of uses
 * still opens ordinary keys. Borrows a session. */
CK_RV sample_restrict(struct domain *domain, Craton__KeySample *sample);

/* Opens a sample of another token, and uses the key once if the sample has a result. CKR_OK: it is
 * the same key here. *is_final: the token is well, and would say so again. `capabilities`: of this
 * token; a step that its module did not survive is refused without a call. */
CK_RV sample_open(struct domain *domain, const struct capabilities *capabilities,
                  const Craton__KeySample *sample, bool *is_final);

/* Unseals any key into the token, and destroys it again. */
CK_RV sample_unseal(struct domain *domain, const Craton__Object *object);

/* Tokens with the same digest seal alike: maker, model, versions, traits and what they offer. */
void sample_model(struct token *token, const struct capabilities *capabilities,
                  uint8_t out[SHA256_SIZE]);

/* The kinds (enum held) of which new keys are made by the node: those that the token can't seal, or
 * that too few other members would open. */
void samples_choose_held(struct domain *domain, unsigned made);
