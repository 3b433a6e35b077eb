#include "backend/key/make/plan.h"
#include "backend/domain/domain_pair.h"
#include "backend/key/format/key_info.h"
#include "backend/key/make/learn.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include <stddef.h>

/* ---- The uses of a key */

static CK_FLAGS type_uses(const struct plan_token *token, const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	const struct key_type *type = key_type_of(&list);
	if (type->type == CKK_EC && token->traits.wraps_by_ec)
		return type->uses | CKF_WRAP | CKF_UNWRAP;
	return type->uses;
}

/* Returns the uses for which a key of this `class` has a flag (PKCS#11 3.2, 4.7 to 4.10). */
static CK_FLAGS class_uses(CK_OBJECT_CLASS class)
{
	switch (class) {
	case CKO_PUBLIC_KEY:
		return CKF_VERIFY | CKF_VERIFY_RECOVER | CKF_ENCRYPT | CKF_WRAP | CKF_ENCAPSULATE;
	case CKO_PRIVATE_KEY:
		return CKF_SIGN | CKF_SIGN_RECOVER | CKF_DECRYPT | CKF_UNWRAP | CKF_DERIVE |
		       CKF_DECAPSULATE;
	case CKO_SECRET_KEY:
		return CKF_SIGN | CKF_VERIFY | CKF_ENCRYPT | CKF_DECRYPT | CKF_WRAP | CKF_UNWRAP |
		       CKF_DERIVE;
	default:
		return 0;
	}
}

void plan_identity(struct physical *template_, const struct plan_token *token,
                   const Craton__Object *object)
{
	CK_OBJECT_CLASS class = object_class(object);
	CK_KEY_TYPE type = object_key_type(object);
	CK_FLAGS possible = class_uses(class) & type_uses(token, object);
	struct attribute_list list = object_list(object);

	physical_number(template_, CKA_CLASS, class);
	physical_number(template_, CKA_KEY_TYPE, type);
	physical_flag(template_, CKA_TOKEN, false);

	for (const struct key_use_flag *flag = key_use_flags;
	     flag < key_use_flags + KEY_USE_FLAG_COUNT; flag++) {
		bool is_allowed = attribute_is_true(&list, flag->type);
		/* Not every token knows CKA_SIGN_RECOVER and CKA_VERIFY_RECOVER, so these two are
		 * put into the template only if they are true. */
		bool is_told_if_true = flag->use & (CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER);
		if ((possible & flag->use) && (is_allowed || !is_told_if_true))
			physical_flag(template_, flag->type, is_allowed);
	}
}

/* ---- Templates */

void plan_public_exponent(struct physical *template_, const Craton__Object *object)
{
	static const CK_BYTE f4[] = { 1, 0, 1 };
	bool is_rsa = object_class(object) == CKO_PUBLIC_KEY && object_key_type(object) == CKK_RSA;
	if (is_rsa && !object_get(object, CKA_PUBLIC_EXPONENT))
		physical_bytes(template_, CKA_PUBLIC_EXPONENT, f4, sizeof f4);
}

void plan_parameter_set(struct physical *template_, const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	if (key_type_of(&list)->layout == KEY_LAYOUT_PARAMETER_SET)
		physical_from(template_, object, CKA_PARAMETER_SET);
}

void plan_generation(struct physical *template_, const Craton__Object *object)
{
	static const CK_ATTRIBUTE_TYPE parts[] = {
		CKA_VALUE_LEN, CKA_MODULUS_BITS, CKA_PUBLIC_EXPONENT, CKA_EC_PARAMS, CKA_PRIME,
		CKA_SUBPRIME,  CKA_BASE,
	};

	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
		physical_from(template_, object, parts[i]);
	plan_parameter_set(template_, object);
	plan_public_exponent(template_, object);
}

void plan_generated_public_key(struct physical *template_, const struct plan_token *token,
                               const Craton__Object *object)
{
	plan_identity(template_, token, object);
	physical_flag(template_, CKA_PRIVATE, false);
	plan_generation(template_, object);
}

/* Returns true if this token may pad the key when it wraps it. That concerns a secret key whose
 * length is no multiple of eight bytes, or is not known yet. */
static bool may_change_length(const struct plan_token *token, const Craton__Object *object)
{
	uint64_t size = object_number(object, CKA_VALUE_LEN, 0);
	bool is_whole = has_fixed_length(object_key_type(object)) || (size && size % 8 == 0);
	return !token->traits.keeps_length && object_class(object) == CKO_SECRET_KEY && !is_whole;
}

/* Adds the protective attributes for a key that applications see as non-extractable. In the token
 * such a key is sensitive but has CKA_EXTRACTABLE true, so that the domain key DOMAIN_CLOSED can
 * wrap it. If that domain key is trusted, the key also gets CKA_WRAP_WITH_TRUSTED. */
static void guard_closed(struct physical *template_, const struct plan_token *token)
{
	physical_guard(template_, true, true);
	if (token->is_trusted)
		physical_flag(template_, CKA_WRAP_WITH_TRUSTED, true);
}

/* Returns true if the new key is created in the token with CKA_SENSITIVE false. This applies only
 * to a key that may leave the token (SEAL_OPEN). Such a key is readable if the application asks for
 * that. It is also readable if the token's wrapping may pad it with zeros, because the node then
 * reads the value and seals it itself. */
bool plan_is_made_readable(const struct plan_token *token, const Craton__Object *object)
{
	return seal_kind_for(object) == SEAL_OPEN &&
	       (may_change_length(token, object) || !object_flag(object, CKA_SENSITIVE, true));
}

void plan_new_key(struct physical *template_, const struct plan_token *token,
                  const Craton__Object *object)
{
	plan_identity(template_, token, object);
	if (seal_kind_for(object) == SEAL_CLOSED)
		guard_closed(template_, token);
	else
		physical_guard(template_, !plan_is_made_readable(token, object), true);
}

/* Builds the C_CopyObject template that gives the copy of a new key its final protection. It names
 * CKA_SENSITIVE and CKA_EXTRACTABLE only if they must change, because some tokens refuse to set a
 * flag to the value that it already has. */
void plan_kept_copy(struct physical *template_, const struct plan_token *token,
                    const Craton__Object *object)
{
	physical_flag(template_, CKA_TOKEN, false);

	if (plan_is_made_readable(token, object) && !token->traits.hides_secrets &&
	    object_flag(object, CKA_SENSITIVE, true))
		physical_flag(template_, CKA_SENSITIVE, true);
	if (seal_kind_for(object) == SEAL_OPEN && !object_flag(object, CKA_EXTRACTABLE, false))
		physical_flag(template_, CKA_EXTRACTABLE, false);
}

static void plan_used_key(struct physical *template_, const struct plan_token *token,
                          const Craton__Object *object, bool is_closed)
{
	plan_identity(template_, token, object);
	if (is_closed)
		guard_closed(template_, token);
	else
		physical_guard(template_, object_flag(object, CKA_SENSITIVE, true),
		               object_flag(object, CKA_EXTRACTABLE, false));
}

void plan_kept_key(struct physical *template_, const struct plan_token *token,
                   const Craton__Object *object)
{
	plan_used_key(template_, token, object, seal_kind_for(object) == SEAL_CLOSED);
}

static CK_RV add_public_value(struct physical *template_, const struct plan_token *token,
                              const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	CK_ATTRIBUTE_TYPE type = token->traits.ec_public_value;
	if (!type || object_class(object) != CKO_PRIVATE_KEY || object_key_type(object) != CKK_EC)
		return CKR_OK;

	struct bytes point = key_info_point(&list);
	if (!point.size)
		return CKR_TEMPLATE_INCOMPLETE;

	physical_bytes(template_, type, point.data, point.size);
	return CKR_OK;
}

CK_RV plan_opened_key(struct physical *template_, const struct plan_token *token,
                      const Craton__Object *object)
{
	plan_used_key(template_, token, object, object->sealed->kind == SEAL_CLOSED);
	return add_public_value(template_, token, object);
}

CK_RV plan_closed_key(struct physical *template_, const struct plan_token *token,
                      const Craton__Object *object)
{
	plan_used_key(template_, token, object, true);
	return add_public_value(template_, token, object);
}

void plan_opaque_key(struct physical *template_, const struct plan_token *token, CK_KEY_TYPE type,
                     enum seal_kind kind)
{
	physical_secret(template_, type, true);
	physical_flag(template_, CKA_SIGN, false);
	physical_flag(template_, CKA_VERIFY, false);
	physical_flag(template_, CKA_DERIVE, false);
	if (kind == SEAL_CLOSED && token->is_trusted)
		physical_flag(template_, CKA_WRAP_WITH_TRUSTED, true);
}

/* ---- Sealing */

/* The greatest length in bytes of a non-extractable secret that may be sealed with padding. HMAC
 * itself pads a key with zeros up to its block size, usually 64 bytes or more (RFC 2104), so such a
 * key stays equivalent. A longer key is hashed first, and padding would turn it into a different
 * key. */
#define CLOSED_SIZE_ODD_MAX 64

CK_RV plan_seal(const struct plan_token *token, const Craton__Object *object, struct seal_way *way)
{
	uint64_t size = object_number(object, CKA_VALUE_LEN, 0);
	*way = (struct seal_way){ .kind = seal_kind_for(object) };
	if (size % 8 == 0 || !may_change_length(token, object))
		return CKR_OK;

	/* This token's AES key wrap pads the key with zeros. Where possible, the seal of a short
	 * key has both the padded key and, by RSA-OAEP, the unpadded key. Derivation needs the
	 * unpadded key. It is included even without CKA_DERIVE, because that flag may be set later,
	 * when the key cannot be sealed again. If a seal has only the padded key, a token that
	 * loads it must cut the zeros off. A token that cannot do so leaves the operations that
	 * depend on the length to other members. */
	if (way->kind == SEAL_OPEN)
		way->kind = SEAL_VALUE;
	else if (size <= CLOSED_SIZE_ODD_MAX)
		way->format = token->has_pair ? SEAL_KEY_WRAP_AND_OAEP : SEAL_KEY_WRAP;
	else if (token->has_pair && size <= DOMAIN_PAIR_SECRET_MAX)
		way->format = SEAL_OAEP;
	else
		return CKR_ATTRIBUTE_VALUE_INVALID;
	return CKR_OK;
}

bool plan_may_be_padded(const Craton__Object *object)
{
	uint64_t size = object_number(object, CKA_VALUE_LEN, 0);
	return object->sealed->kind == SEAL_CLOSED && size % 8 != 0 && size <= CLOSED_SIZE_ODD_MAX;
}

bool plan_is_sealed_as_used(const struct plan_token *token, const Craton__Object *object)
{
	return seal_kind_for(object) == SEAL_CLOSED ||
	       (object_flag(object, CKA_EXTRACTABLE, false) && !may_change_length(token, object));
}
