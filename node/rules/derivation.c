#include "node/rules/derivation.h"
#include "common/cryptoki/mechanism/copying.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/mechanism/mechanism_form.h"
#include "common/cryptoki/key/resident_key.h"
#include "node/rules/rules_private.h"

/* The shortest block of the hashes that HMAC is used with, in bytes. */
#define HMAC_BLOCK_SIZE_MIN 64

static bool has_class(const struct attribute_list *key, CK_OBJECT_CLASS class)
{
	return attribute_list_ulong(key, CKA_CLASS, CKO_DATA) == class;
}

static bool has_type(const struct attribute_list *key, CK_KEY_TYPE type)
{
	return attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE) == type;
}

/* Returns true for a secret key whose CKA_EXTRACTABLE is false. An application cannot read the
 * value of such a key, even if CKA_SENSITIVE is false. */
static bool is_unextractable_secret(const struct attribute_list *key)
{
	return has_class(key, CKO_SECRET_KEY) && !attribute_is_true(key, CKA_EXTRACTABLE);
}

static bool is_readable(const struct attribute_list *key)
{
	return attribute_is_true(key, CKA_EXTRACTABLE) && !attribute_is_true(key, CKA_SENSITIVE);
}

/* ---- deriving */

/* Returns true for HKDF with both of its steps, extract and expand, switched off. The derived key
 * would then be the base key itself. */
static bool is_empty_hkdf(const Craton__Mechanism *mechanism)
{
	return mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_HKDF &&
	       !mechanism->hkdf->extract && !mechanism->hkdf->expand;
}

/* Returns true if the derivation is assumed to produce a hash of its base key, as
 * CKM_SHA256_KEY_DERIVATION does. That is assumed of every standard mechanism for which the node
 * knows no parameter structure. */
static bool hashes_key(CK_MECHANISM_TYPE type)
{
	const struct form *form = mechanism_find(type).form;
	return type < CKM_VENDOR_DEFINED && (!form || form->kind == FORM_NOTHING);
}

/* Returns true if the hash of `key` can be used in place of the key, so that deriving the hash
 * gives the key away. HMAC replaces a key that is longer than a block by its hash (RFC 2104, 2),
 * and EdDSA signs with the hash of its key (RFC 8032, 5.1.5). A secret of unknown length counts as
 * long. */
static bool does_hash_work_as_key(const struct attribute_list *key)
{
	if (has_class(key, CKO_PRIVATE_KEY))
		return has_type(key, CKK_EC_EDWARDS);

	bool has_cipher_size = key_type_of(key)->sizes[0] != 0;
	return !has_cipher_size &&
	       attribute_list_ulong(key, CKA_VALUE_LEN, UINT64_MAX) > HMAC_BLOCK_SIZE_MIN;
}

/* Returns true if derivations that could reveal `key` are refused whatever the slot's setting says.
 * That holds for a resident key, and for a key that got CKA_DERIVE only after its creation. */
static bool is_always_guarded(const Craton__Object *key)
{
	struct attribute_list attributes = object_list(key);
	return object_is_resident(key) || attribute_list_get(&attributes, CKA_CRATON_GAINED_DERIVE);
}

enum derivation_verdict derivation_judge_use(const Craton__Object *key,
                                             const Craton__Mechanism *mechanism)
{
	struct attribute_list attributes = object_list(key);
	bool is_private = has_class(&attributes, CKO_PRIVATE_KEY);

	if (is_private && mechanism_copies_key(mechanism->type))
		return DERIVATION_REFUSED;

	if (!rules_has_secret(&attributes) || is_readable(&attributes))
		return DERIVATION_ALLOWED;
	if (is_empty_hkdf(mechanism))
		return DERIVATION_REFUSED;

	bool gives_working_hash = hashes_key(mechanism->type) && does_hash_work_as_key(&attributes);
	if (is_private)
		return gives_working_hash ? DERIVATION_REFUSED : DERIVATION_ALLOWED;
	if (!gives_working_hash && !rules_may_copy_base(mechanism->type))
		return DERIVATION_ALLOWED;
	return is_always_guarded(key) ? DERIVATION_REFUSED : DERIVATION_BY_SETTING;
}

bool derivation_exposes_key(const Craton__Object *key)
{
	struct attribute_list attributes = object_list(key);
	if (!is_unextractable_secret(&attributes) || !attribute_is_true(&attributes, CKA_DERIVE) ||
	    is_always_guarded(key))
		return false;

	for (size_t i = 0; i < COPYING_MECHANISM_COUNT; i++)
		if (key_allows_mechanism(&attributes, copying_mechanisms[i]))
			return true;
	return false;
}

/* ---- gaining CKA_DERIVE */

/* Returns true if `key` is a master key that `craton key` has generated. Its label and id cannot
 * show that, because an application can change them. But every release gives such a key a
 * CKA_WRAP_TEMPLATE whose only attribute is CKA_EXTRACTABLE false. That template cannot be changed,
 * and an application has no reason to set it, because it lets the key wrap nothing. */
static bool is_generated_master(const struct attribute_list *key)
{
	if (!has_type(key, CKK_AES) || !attribute_is_true(key, CKA_LOCAL))
		return false;

	Craton__Attributes *wrappable;
	if (rules_template(key, CKA_WRAP_TEMPLATE, &wrappable) != CKR_OK)
		return true; /* Out of memory. True makes the caller refuse to set CKA_DERIVE. */

	bool wraps_nothing = wrappable && wrappable->n_list == 1 &&
	                     wrappable->list[0]->type == CKA_EXTRACTABLE &&
	                     !rules_is_true(wrappable->list[0]);
	craton__attributes__free_unpacked(wrappable, NULL);
	return wraps_nothing;
}

enum derive_change derivation_judge_change(const Craton__Object *before,
                                           const struct attribute_list *after)
{
	struct attribute_list old = object_list(before);
	bool gains_derive = !attribute_is_true(&old, CKA_DERIVE) &&
	                    attribute_is_true(after, CKA_DERIVE);
	if (!gains_derive || !is_unextractable_secret(after) || object_is_resident(before))
		return DERIVE_CHANGE_ALLOWED;

	if (is_generated_master(&old) || kmip_head_of_object(&old, NULL))
		return DERIVE_CHANGE_REFUSED;
	return DERIVE_CHANGE_NEEDS_MARK;
}
