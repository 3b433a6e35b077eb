/* The parts of a question, for the files that list, name, classify and ask questions. */
#pragma once
#include "backend/survey/question/question.h"
#include "common/cryptoki/key_types.h"
#include "common/cryptoki/mechanism_form.h"

/* ---- variants (question.c) */

#define VARIANT_OTHER 31 /* of a real call; never asked */

/* The hash, KDF or pseudorandom function that a parameter names. */
struct question_variant {
	uint8_t number; /* in ids */
	const char *name;
	CK_ULONG value;         /* as it stands in the parameter */
	CK_MECHANISM_TYPE hash; /* 0: it uses none */
	CK_ULONG mgf;           /* of a hash: its MGF1 */
};
/* The variants that are asked for a mechanism. Without any, `count` is 1 and that variant's number
 * is 0. */
const struct question_variant *question_variants(struct mechanism_row row, size_t *count);
/* The one that most tokens have. */
uint8_t question_usual_variant(struct mechanism_row row);
/* NULL if it is not one of them. */
const struct question_variant *question_find_variant(struct mechanism_row row, uint8_t number);
/* The MGF1 of a hash; 0 if it has none. And the other way round. */
CK_ULONG question_mgf_of_hash(CK_MECHANISM_TYPE hash);
CK_MECHANISM_TYPE question_hash_of_mgf(CK_ULONG mgf);

/* ---- keys (question.c) */

/* The key type by which the mechanism is asked for a key of this type: a generic secret where any
 * secret will do. */
CK_KEY_TYPE question_key_type(struct mechanism_row row, CK_KEY_TYPE type);
uint8_t question_curve_of(const struct key_example *key);
/* The parameter set of the example that stands for this key; 0 if it has none. */
uint8_t question_find_set(const struct attribute_list *key);
/* The example of this type and curve, the largest of a secret; NULL if there is none. */
const struct key_example *question_find_key(CK_KEY_TYPE type, uint8_t curve);

static inline bool question_has_parity(CK_KEY_TYPE type)
{
	return type == CKK_DES || type == CKK_DES2 || type == CKK_DES3;
}

/* ---- mechanisms, and their sizes in bytes (question_cases.c) */

/* of the plain derived key, where the length of the whole result is not known */
#define SIZE_ANY_RESULT 16

static inline enum form_kind question_form(struct mechanism_row row)
{
	return row.form ? row.form->kind : FORM_NOTHING;
}
static inline bool question_has_set(struct mechanism_row row)
{
	return row.facts && row.facts->result == RESULT_PARAMETER_SET;
}
/* The question whose further cases also stand for this one's, or this one. A KDF does not depend on
 * the curve, nor a wrapped key on the parameter's hash. */
struct question question_find_general(struct mechanism_row row, const struct question *question);
bool question_signs_randomly(struct mechanism_row row);
/* The input that ECDSA or DSA takes whole; 0 for other mechanisms. */
size_t question_digest_size(struct mechanism_row row, const struct attribute_list *key);
/* The whole result of a derivation, or one block of its KDF; 0 if it is not known. `data_size`: of
 * the data in the parameter. */
size_t question_derived_size(struct mechanism_row row, const struct question *question,
                             const struct attribute_list *key, size_t data_size);
