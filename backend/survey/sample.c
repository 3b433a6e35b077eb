#include "backend/survey/sample.h"
#include "backend/domain/domain_private.h"
#include "backend/key/held.h"
#include "backend/key/seal_private.h"
#include "backend/key/trial.h"
#include "backend/survey/question/question_private.h"
#include "backend/token/answer.h"
#include "backend/token/module.h"
#include "common/base/array.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include <string.h>

#define RESULT_SIZE_MAX 2048

/* ---- kinds */

static const struct trial_key *find_kind(size_t kind)
{
	size_t count;
	const struct trial_key *keys = trial_keys(&count);
	return kind < count ? &keys[kind] : NULL;
}

const char *sample_kind_name(size_t kind)
{
	const struct trial_key *key = find_kind(kind);
	return key ? key->name : "?";
}

CK_MECHANISM_TYPE sample_kind_generation(size_t kind)
{
	const struct trial_key *key = find_kind(kind);
	return key ? key->generation : CK_UNAVAILABLE_INFORMATION;
}

bool sample_kind_is_post_quantum(size_t kind)
{
	const struct trial_key *key = find_kind(kind);
	return key && key->parameter_set;
}

unsigned sample_kind_held(size_t kind)
{
	return held_named(sample_kind_name(kind));
}

/* Returns true if `object` is on the curve of the test key `key`. For Ed25519, Ed448, X25519 and
 * X448, CKA_EC_PARAMS can hold a name as well as an object identifier. These curves are therefore
 * compared with held_kind, which recognises both forms. */
static bool has_curve(const struct trial_key *key, const Craton__Object *object,
                      const struct attribute_list *list)
{
	const Craton__Attribute *params = attribute_list_get(list, CKA_EC_PARAMS);
	unsigned held = held_kind(object);
	if (held || !params)
		return held && held == held_named(key->name);

	struct curve_oid oid = curve_find_oid(attribute_bytes(params));
	return oid.size == key->curve_size && memcmp(oid.der, key->curve, key->curve_size) == 0;
}

static bool is_like(const struct trial_key *key, const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	if (key->key_type != object_key_type(object) ||
	    key->is_pair != (object_class(object) != CKO_SECRET_KEY))
		return false;

	if (key->parameter_set)
		return question_find_set(&list) == key->parameter_set;
	if (key->curve_size)
		return has_curve(key, object, &list);

	/* If the key type has several example keys, such as AES, the key's length selects one. */
	return !key_type_find(key->key_type)->examples[1].name ||
	       attribute_list_ulong(&list, CKA_VALUE_LEN, 0) == key->size;
}

size_t sample_kind(const Craton__Object *object)
{
	size_t count;
	const struct trial_key *keys = trial_keys(&count);
	CK_OBJECT_CLASS class = object_class(object);
	if (class != CKO_PRIVATE_KEY && class != CKO_PUBLIC_KEY && class != CKO_SECRET_KEY)
		return SAMPLE_KIND_NONE;

	for (size_t i = 0; i < count && i < SAMPLE_KINDS_MAX; i++)
		if (is_like(&keys[i], object))
			return i;
	return SAMPLE_KIND_NONE;
}

uint64_t sample_possible_kinds(const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	size_t kind = sample_kind(object), count;
	const struct trial_key *keys = trial_keys(&count);
	uint64_t kinds = kind == SAMPLE_KIND_NONE ? 0 : UINT64_C(1) << kind;

	for (size_t i = 0;
	     object_class(object) == CKO_PRIVATE_KEY && !question_find_set(&list) && i < count; i++)
		if (keys[i].parameter_set && keys[i].key_type == object_key_type(object))
			kinds |= UINT64_C(1) << i;
	return kinds;
}

bool sample_proves_domain_keys(size_t kind)
{
	const struct trial_key *key = find_kind(kind);
	return key && key->key_type == CKK_AES && key->size == 32;
}

enum sample_way sample_way(const Craton__Object *sealed)
{
	return sealed->sealed->kind == SEAL_VALUE  ? SAMPLE_HELD
	       : sealed->sealed->kind == SEAL_OPEN ? SAMPLE_OPEN
	                                           : SAMPLE_CLOSED;
}

/* ---- steps */

/* Returns the identifier of the survey step that generates and seals a test key. With SAMPLE_HELD,
 * the node generates the key in place of the token, so the step has no CKF_GENERATE flag. */
struct survey_step sample_make_step(size_t kind, enum sample_way way)
{
	const struct trial_key *key = find_kind(kind);
	CK_FLAGS uses = way == SAMPLE_HELD    ? 0
	                : key && key->is_pair ? CKF_GENERATE_KEY_PAIR
	                                      : CKF_GENERATE;
	return (struct survey_step){ sample_kind_generation(kind), uses, kind, way == SAMPLE_OPEN };
}

struct survey_step sample_unseal_step(size_t kind, enum sample_way way)
{
	struct survey_step step = sample_make_step(kind, way);
	step.uses |= CKF_UNWRAP;
	return step;
}

/* Returns a mechanism for this key type that can give the same output each time, or 0. */
static CK_MECHANISM_TYPE find_repeatable(const struct key_type *type)
{
	switch (type->type) {
	case CKK_ML_KEM:
		return CKM_ML_KEM;
	case CKK_ML_DSA:
		return CKM_ML_DSA;
	case CKK_SLH_DSA:
		return CKM_SLH_DSA;
	default:
		return type->repeatable;
	}
}

struct survey_step sample_use_step(size_t kind)
{
	const struct trial_key *key = find_kind(kind);
	const struct key_type *type = key_type_find(key ? key->key_type : CKK_VENDOR_DEFINED);
	return (struct survey_step){ find_repeatable(type), type->main_uses, kind, 0 };
}

/* ---- making */

/* Uses the test key once, and writes the output to `result`. Returns true if a second copy of the
 * key, unsealed from the same seal, gives the same output. Other members compare their tokens'
 * output with this one. If it were wrong, they would conclude that their tokens cannot load such
 * keys. */
static bool use_key_twice(const struct sample_use *use, struct buf *result)
{
	struct sample_use second = *use;
	if (sample_use_key(use, result) != CKR_OK ||
	    unseal_checked(use->domain, use->session, use->object, &second.key) != CKR_OK)
		return false;

	struct buf again;
	buf_init(&again, RESULT_SIZE_MAX);
	bool is_same = sample_use_key(&second, &again) == CKR_OK &&
	               bytes_equal(bytes_of_buf(result), bytes_of_buf(&again));

	buf_finish(&again);
	token_functions(domain_token(use->domain))->C_DestroyObject(use->session, second.key);
	return is_same;
}

Craton__KeySample *sample_create(struct domain *domain, const struct capabilities *capabilities,
                                 CK_SESSION_HANDLE session, const Craton__Object *object,
                                 CK_OBJECT_HANDLE key)
{
	Craton__KeySample sample = CRATON__KEY_SAMPLE__INIT;
	struct buf result;
	buf_init(&result, RESULT_SIZE_MAX);
	sample.object = (Craton__Object *)(uintptr_t)object; /* packing only reads it */
	if (use_key_twice(&(struct sample_use){ domain, capabilities, session, object, key },
	                  &result))
		sample.result = (ProtobufCBinaryData){ result.size, result.data };

	Craton__KeySample *copy = wire_copy(&sample.base);
	buf_finish(&result);
	return copy;
}

static void remove_other_uses(Craton__Object *object)
{
	CK_FLAGS kept = sample_use_step(sample_kind(object)).uses | CKF_ENCAPSULATE |
	                CKF_DECAPSULATE;
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		if (!(kept & key_use_flags[i].use))
			object_remove(object, key_use_flags[i].type);
}

/* Removes the CKA_PUBLIC_KEY_INFO of a post-quantum key, which no token needs for unsealing. A
 * member publishes all of its test keys in one value of the replicated state, whose size is
 * limited. These public keys would take a third of that size. */
static void remove_long_public_key(Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	if (question_find_set(&list))
		object_remove(object, CKA_PUBLIC_KEY_INFO);
}

CK_RV sample_restrict(struct domain *domain, Craton__KeySample *sample)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;

	remove_other_uses(sample->object);
	remove_long_public_key(sample->object);
	rv = seal_set_mac(domain, session, sample->object);
	if (rv == CKR_OK)
		rv = seal_check_on(domain, session, sample->object);

	token_return(domain_token(domain), session, rv);
	return rv;
}

/* ---- opening */

/* Unseals `object`, uses the key once if `result` is not NULL, and destroys it again. Returns the
 * code of the unsealing. If that is CKR_OK, *used has the code of the use. */
static CK_RV open_and_use(struct domain *domain, const struct capabilities *capabilities,
                          const Craton__Object *object, struct buf *result, CK_RV *used)
{
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = token_borrow(domain_token(domain), &session);
	if (rv != CKR_OK)
		return rv;

	rv = unseal_key(domain, session, object, &key);
	*used = rv == CKR_OK && result
	                ? sample_use_key(&(struct sample_use){ domain, capabilities, session,
	                                                       object, key },
	                                 result)
	                : rv;

	seal_session_return(domain, session, *used, &key, 1);
	return rv;
}

/* Unseals `sample`, another member's test key, and uses it once. The output must equal the output
 * that the other member has published with the sample. If this token lacks the mechanism for that
 * use, a successful unsealing is enough. */
static CK_RV open_once(struct domain *domain, const struct capabilities *capabilities,
                       const Craton__KeySample *sample)
{
	struct buf result;
	CK_RV used;
	buf_init(&result, RESULT_SIZE_MAX);
	CK_RV rv = open_and_use(domain, capabilities, sample->object, &result, &used);
	if (rv == CKR_OK && sample->result.len && used != CKR_MECHANISM_INVALID)
		rv = used;
	if (rv == CKR_OK && sample->result.len && used == CKR_OK &&
	    !secret_equal(result.data, result.size, sample->result.data, sample->result.len))
		rv = CKR_WRAPPED_KEY_INVALID;

	buf_finish(&result);
	return rv;
}

/* Returns true if the test key `kind` is a post-quantum key whose generation mechanism the token
 * does not list. Most tokens have no such keys, and their modules might crash on the unknown key
 * type. So another member's key of that type is not tried. */
static bool is_unknown_to_token(const struct capabilities *capabilities, size_t kind)
{
	return sample_kind_is_post_quantum(kind) &&
	       !capabilities_find(capabilities, sample_kind_generation(kind)) &&
	       capabilities->shortfalls[kind].why == CKR_OK;
}

CK_RV sample_open(struct domain *domain, const struct capabilities *capabilities,
                  const Craton__KeySample *sample, bool *is_final)
{
	const struct survey_step step = sample_unseal_step(sample_kind(sample->object),
	                                                   sample_way(sample->object));
	*is_final = is_unknown_to_token(capabilities, step.key);
	if (*is_final)
		return CKR_MECHANISM_INVALID;

	CK_RV rv = capabilities_exclude(capabilities, &step)
	                   ? CKR_FUNCTION_NOT_SUPPORTED
	                   : open_once(domain, capabilities, sample);
	if (answer_classify(rv) == ANSWER_AMBIGUOUS || rv == CKR_WRAPPED_KEY_INVALID)
		rv = open_once(domain, capabilities, sample);

	*is_final = rv == CKR_OK || (!answer_is_inconclusive(rv) && domain_probe(domain) == CKR_OK);
	return rv;
}

CK_RV sample_unseal(struct domain *domain, const Craton__Object *object)
{
	CK_RV used;
	return open_and_use(domain, NULL, object, NULL, &used);
}

/* ---- models */

void sample_model(struct token *token, const struct capabilities *capabilities,
                  uint8_t out[SHA256_SIZE])
{
	struct traits traits = token_traits(token);
	CK_TOKEN_INFO info = token_info(token);
	struct buf offered;
	buf_init(&offered, (capabilities->count + 1) * 4 * sizeof(uint64_t));
	buf_add_u64(&offered, traits.key_wrap);
	buf_add_u8(&offered, traits.keeps_length);
	for (size_t i = 0; i < capabilities->count; i++) {
		buf_add_u64(&offered, capabilities->list[i].type);
		buf_add_u64(&offered, capabilities->list[i].flags);
	}

	struct bytes parts[] = {
		{ info.manufacturerID, sizeof info.manufacturerID },
		{ info.model, sizeof info.model },
		{ &info.hardwareVersion, sizeof info.hardwareVersion },
		{ &info.firmwareVersion, sizeof info.firmwareVersion },
		{ offered.data, offered.size },
	};
	sha256(parts, COUNT(parts), out);
	buf_finish(&offered);
}

void samples_choose_held(struct domain *domain, unsigned made)
{
	domain_set_held(domain, domain_held_allowed(domain), made & domain_held_allowed(domain));
}
