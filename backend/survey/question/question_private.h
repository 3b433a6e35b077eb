/* Helpers for the files that list, name, classify and ask questions. A question is one test call of
 * the token survey (question.h). */
#pragma once
#include "backend/survey/question/question.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/mechanism/mechanism_form.h"

/* ---- Variants (question.c) */

/* The variant number of an application's call whose hash or KDF the survey does not test. */
#define VARIANT_OTHER 31

/* A variant of a mechanism: the hash, KDF or pseudorandom function that its parameter names. */
struct question_variant {
	/* The number that stands for this variant in the ids of questions. */
	uint8_t number;

	const char *name;

	/* The PKCS#11 constant that selects this variant in the mechanism's parameter. */
	CK_ULONG value;

	/* The hash that this variant uses, or 0 if it uses none. */
	CK_MECHANISM_TYPE hash;
};

/* Returns the static list of variants (hashes or KDFs) with which the mechanism is tested, and sets
 * *count. A mechanism without variants has one entry, whose number is 0. */
const struct question_variant *question_variants(struct mechanism_row row, size_t *count);

/* Returns the number of the mechanism's variant (hash or KDF) that most tokens support. */
uint8_t question_usual_variant(struct mechanism_row row);

/* Returns the mechanism's variant with this `number`, or NULL if the survey tests no such
 * variant. */
const struct question_variant *question_find_variant(struct mechanism_row row, uint8_t number);

/* ---- Keys (question.c) */

/* Returns the key type with which the survey tests the mechanism for keys of `type`. That is
 * CKK_GENERIC_SECRET if the mechanism takes any secret key, and otherwise `type`. */
CK_KEY_TYPE question_key_type(struct mechanism_row row, CK_KEY_TYPE type);

/* Returns the number by which questions identify the curve or parameter set of `key`. For a curve,
 * that is the last byte of its CKA_EC_PARAMS. Returns 0 if the key has neither. */
uint8_t question_curve_of(const struct key_example *key);

/* Returns the parameter set that the survey tests on behalf of `key`, or 0 if `key` has none. All
 * SLH-DSA sets with the same hash family are represented by one set. */
uint8_t question_find_set(const struct attribute_list *key);

/* Returns the example key of this type and curve (see question_curve_of), or NULL if there is none.
 * For a secret key type, it returns the largest example. */
const struct key_example *question_find_key(CK_KEY_TYPE type, uint8_t curve);

static inline bool question_has_parity(CK_KEY_TYPE type)
{
	return type == CKK_DES || type == CKK_DES2 || type == CKK_DES3;
}

/* ---- Mechanisms, and their sizes in bytes (question_cases.c) */

/* The length in bytes of the key that a test derives if the length of the mechanism's whole result
 * is unknown. */
#define SIZE_ANY_RESULT 16

/* Returns the form of the mechanism's parameter, or FORM_NOTHING if the row describes none. */
static inline enum form_kind question_form(struct mechanism_row row)
{
	return row.form ? row.form->kind : FORM_NOTHING;
}

/* Returns true if the mechanism works with post-quantum keys, which have a parameter set. */
static inline bool question_has_set(struct mechanism_row row)
{
	return row.facts && row.facts->result == RESULT_PARAMETER_SET;
}

/* Returns the question whose special cases are tested on behalf of `question` too, which may be
 * `question` itself. This saves test calls, because a KDF does not depend on the curve, and the
 * handling of a wrapped key does not depend on the hash in the parameter. */
struct question question_find_general(struct mechanism_row row, const struct question *question);

/* Returns true if the mechanism's signatures may differ for the same key and data. */
bool question_signs_randomly(struct mechanism_row row);

/* Returns the size in bytes of the digest that raw ECDSA or DSA signs with `key` without truncating
 * it, but at most 64. Returns 0 for other mechanisms. */
size_t question_digest_size(struct mechanism_row row, const struct attribute_list *key);

/* Returns the size in bytes of a derivation's whole result, or of one block of its KDF. Returns 0
 * if the size is unknown. `data_size` is the size of the data in the mechanism's parameter. */
size_t question_derived_size(struct mechanism_row row, const struct question *question,
                             const struct attribute_list *key, size_t data_size);
