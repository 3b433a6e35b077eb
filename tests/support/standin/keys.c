/* Objects: made, imported, copied, changed, told and destroyed. */
#include "tests/support/standin/attributes.h"
#include "tests/support/standin/known.h"
#include "tests/support/standin/module.h"
#include "tests/support/standin/objects.h"
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <string.h>

static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY;

static void note(CK_SESSION_HANDLE session, struct object *object)
{
	CK_BBOOL is_token = CK_FALSE;
	CK_ATTRIBUTE attribute = { CKA_TOKEN, &is_token, sizeof is_token };
	bool is_kept = real->C_GetAttributeValue(session, object->handle, &attribute, 1) ==
	                       CKR_OK &&
	               is_token;
	object->session = is_kept ? 0 : session;
	object_note(object);
}

void key_note(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, const void *value, size_t size,
              bool is_readable)
{
	struct object object = { .handle = handle, .is_readable = is_readable };
	if (value && size <= VALUE_MAX) {
		memcpy(object.value, value, size);
		object.size = size;
	}
	note(session, &object);
}

void key_note_private(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, const void *pkcs8,
                      size_t size)
{
	struct object object = { .handle = handle, .is_readable = true, .is_private = true };
	const unsigned char *at = pkcs8;
	BIGNUM *value = NULL;
	EVP_PKEY *key = d2i_AutoPrivateKey(NULL, &at, (long)size);
	bool is_read = key &&
	               EVP_PKEY_get_bn_param(key,
	                                     EVP_PKEY_is_a(key, "RSA") ? OSSL_PKEY_PARAM_RSA_D
	                                                               : OSSL_PKEY_PARAM_PRIV_KEY,
	                                     &value);
	if (is_read && BN_num_bytes(value) <= VALUE_MAX)
		object.size = (size_t)BN_bn2bin(value, object.value);
	BN_clear_free(value);
	EVP_PKEY_free(key);
	note(session, &object);
}

/* ---- values */

/* A key that the wrapping key wraps tells which of the known ones that is. */
static bool find_by_sample(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, struct known *out)
{
	CK_MECHANISM generation = { CKM_AES_KEY_GEN, NULL, 0 },
		     wrapping = { CKM_AES_KEY_WRAP_PAD, NULL, 0 };
	CK_ULONG length = 16, size = 64;
	CK_BYTE wrapped[64], value[SECRET_MAX];
	size_t value_size;
	CK_OBJECT_HANDLE sample;
	CK_ATTRIBUTE template_[] = { { CKA_TOKEN, &no, 1 },
		                     { CKA_PRIVATE, &no, 1 },
		                     { CKA_EXTRACTABLE, &yes, 1 },
		                     { CKA_VALUE_LEN, &length, sizeof length } };
	if (real->C_GenerateKey(session, &generation, template_, 4, &sample) != CKR_OK)
		return false;
	CK_RV rv = real->C_WrapKey(session, &wrapping, handle, sample, wrapped, &size);
	real->C_DestroyObject(session, sample);
	return rv == CKR_OK && known_open(wrapped, size, true, out, value, &value_size);
}

bool key_value(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, void *out, size_t *size)
{
	struct object object;
	struct known key;
	if (object_find(handle, &object) && object.size && !object.is_private) {
		memcpy(out, object.value, object.size);
		*size = object.size;
		return true;
	}
	if (!find_by_sample(session, handle, &key))
		return false;
	memcpy(out, key.value, key.size);
	*size = key.size;
	return true;
}

/* ---- making */

CK_RV key_import_secret(CK_SESSION_HANDLE session, struct template *template_, CK_KEY_TYPE type,
                        void *value, CK_ULONG size, CK_OBJECT_HANDLE_PTR out)
{
	template_drop(template_, CKA_VALUE_LEN);
	template_set(template_, CKA_CLASS, &secret_class, sizeof secret_class);
	template_set(template_, CKA_KEY_TYPE, &type, sizeof type);
	template_set(template_, CKA_VALUE, value, size);
	CK_RV rv = real->C_CreateObject(session, template_->list, template_->count, out);
	if (rv != CKR_OK)
		return rv;
	if (type == CKK_AES)
		known_add(value, size);
	key_note(session, *out, value, size, false);
	return CKR_OK;
}

/* A value that the stand-in knows is imported, instead of one that SoftHSM makes. */
static CK_RV make_known(CK_SESSION_HANDLE session, struct template *template_, CK_KEY_TYPE type,
                        CK_ULONG size, CK_OBJECT_HANDLE_PTR out)
{
	CK_BYTE value[VALUE_MAX];
	CK_RV rv = real->C_GenerateRandom(session, value, size);
	return rv == CKR_OK ? key_import_secret(session, template_, type, value, size, out) : rv;
}

static bool is_to_stay(const struct template *template_)
{
	const CK_ATTRIBUTE *token = attribute_find(template_->list, template_->count, CKA_TOKEN);
	return token && token->ulValueLen == sizeof(CK_BBOOL) && *(const CK_BBOOL *)token->pValue;
}

static CK_RV generate_key(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                          CK_ATTRIBUTE_PTR list, CK_ULONG count, CK_OBJECT_HANDLE_PTR out)
{
	struct template template_;
	bool is_aes = mechanism && mechanism->mechanism == CKM_AES_KEY_GEN;
	bool is_generic = mechanism && mechanism->mechanism == CKM_GENERIC_SECRET_KEY_GEN;
	struct kind kind =
		kind_named(list, count,
	                   (struct kind){ CKO_SECRET_KEY, is_aes ? CKK_AES : CKK_GENERIC_SECRET });
	CK_RV rv = session_may_make(session);
	if (rv == CKR_OK && mechanism && !mechanism_is_there(mechanism->mechanism))
		rv = CKR_MECHANISM_INVALID;
	if (rv == CKR_OK)
		rv = template_take(&template_, list, count, kind, session, 0);
	if (rv != CKR_OK)
		return rv;
	CK_ULONG size = template_number(&template_, CKA_VALUE_LEN);
	bool is_right = is_aes ? size == 16 || size == 24 || size == 32
	                       : is_generic && size > 0 && size <= VALUE_MAX;
	if (values_are_needed() && is_right && out)
		return make_known(session, &template_, kind.type, size, out);
	rv = real->C_GenerateKey(session, mechanism, template_.list, template_.count, out);
	if (is_to_stay(&template_))
		meter_wait_for_storage();
	if (rv == CKR_OK)
		key_note(session, *out, NULL, 0, false);
	return rv;
}

static CK_KEY_TYPE pair_type(CK_MECHANISM_TYPE mechanism)
{
	switch (mechanism) {
	case CKM_EC_KEY_PAIR_GEN:
		return CKK_EC;
	case CKM_DH_PKCS_KEY_PAIR_GEN:
		return CKK_DH;
	case CKM_DSA_KEY_PAIR_GEN:
		return CKK_DSA;
	case CKM_EC_EDWARDS_KEY_PAIR_GEN:
		return CKK_EC_EDWARDS;
	default:
		return CKK_RSA;
	}
}

static CK_RV generate_pair(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                           CK_ATTRIBUTE_PTR public, CK_ULONG public_count, CK_ATTRIBUTE_PTR private,
                           CK_ULONG private_count, CK_OBJECT_HANDLE_PTR public_out,
                           CK_OBJECT_HANDLE_PTR private_out)
{
	struct template templates[2];
	CK_KEY_TYPE type = mechanism ? pair_type(mechanism->mechanism) : CKK_RSA;
	CK_RV rv = session_may_make(session);
	if (rv == CKR_OK && mechanism && !mechanism_is_there(mechanism->mechanism))
		rv = CKR_MECHANISM_INVALID;
	if (rv == CKR_OK)
		rv = template_take(&templates[0], public, public_count,
		                   (struct kind){ CKO_PUBLIC_KEY, type }, session, 0);
	if (rv == CKR_OK)
		rv = template_take(&templates[1], private, private_count,
		                   (struct kind){ CKO_PRIVATE_KEY, type }, session, 0);
	if (rv != CKR_OK)
		return rv;
	meter_wait_ms(switch_number(SLOW_PAIRS, 0));
	if (type == CKK_RSA)
		meter_note_rsa(template_number(&templates[0], CKA_MODULUS_BITS));
	rv = real->C_GenerateKeyPair(session, mechanism, templates[0].list, templates[0].count,
	                             templates[1].list, templates[1].count, public_out,
	                             private_out);
	if (rv == CKR_OK) {
		key_note(session, *public_out, NULL, 0, false);
		key_note(session, *private_out, NULL, 0, false);
	}
	return rv;
}

static CK_RV create(CK_SESSION_HANDLE session, CK_ATTRIBUTE_PTR list, CK_ULONG count,
                    CK_OBJECT_HANDLE_PTR out)
{
	struct template template_;
	struct kind kind = kind_named(list, count, (struct kind){ CKO_DATA, CKK_GENERIC_SECRET });
	const CK_ATTRIBUTE *value = attribute_find(list, count, CKA_VALUE);
	bool is_secret = kind.class == CKO_SECRET_KEY;
	CK_RV rv = session_may_make(session);
	if (rv == CKR_OK && switch_on(NO_CLEAR_SECRETS) &&
	    (is_secret || kind.class == CKO_PRIVATE_KEY))
		rv = switch_refuse(NO_CLEAR_SECRETS, kind.type,
		                   switch_code(NO_CLEAR_SECRETS, CKR_FUNCTION_NOT_SUPPORTED));
	if (rv == CKR_OK && switch_on(NO_DATA) && kind.class == CKO_DATA)
		rv = switch_refuse(NO_DATA, 0, CKR_ATTRIBUTE_VALUE_INVALID);
	if (rv == CKR_OK)
		rv = template_take(&template_, list, count, kind, session, 0);
	if (rv == CKR_OK)
		rv = real->C_CreateObject(session, template_.list, template_.count, out);
	if (rv != CKR_OK)
		return rv;
	bool is_kept = is_secret && value && values_are_needed();
	if (is_kept && kind.type == CKK_AES)
		known_add(value->pValue, value->ulValueLen);
	key_note(session, *out, is_kept ? value->pValue : NULL, is_kept ? value->ulValueLen : 0,
	         false);
	return CKR_OK;
}

/* ---- copying and changing */

#define KEPT_MAX 256

/* A copy with what SoftHSM lets no copy have: made from the value, with the other's attributes. The
 * security officer's CKA_TRUSTED is not among them. */
static CK_RV copy_laxly(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object,
                        const struct template *changes, CK_OBJECT_HANDLE_PTR out)
{
	static const CK_ATTRIBUTE_TYPE types[] = {
		CKA_CLASS,       CKA_KEY_TYPE,   CKA_TOKEN,  CKA_PRIVATE, CKA_SENSITIVE,
		CKA_EXTRACTABLE, CKA_MODIFIABLE, CKA_WRAP,   CKA_UNWRAP,  CKA_ENCRYPT,
		CKA_DECRYPT,     CKA_SIGN,       CKA_VERIFY, CKA_DERIVE,  CKA_WRAP_WITH_TRUSTED,
		CKA_LABEL,       CKA_ID
	};
	CK_BYTE values[sizeof types / sizeof *types][KEPT_MAX], value[VALUE_MAX];
	struct template all = { .count = 0 };
	size_t size;
	if (!key_value(session, object, value, &size))
		return CKR_ATTRIBUTE_READ_ONLY;
	for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
		CK_ATTRIBUTE attribute = { types[i], values[i], KEPT_MAX };
		if (real->C_GetAttributeValue(session, object, &attribute, 1) == CKR_OK &&
		    attribute.ulValueLen)
			template_set(&all, types[i], values[i], attribute.ulValueLen);
	}
	for (CK_ULONG i = 0; i < changes->count; i++)
		template_set(&all, changes->list[i].type, changes->list[i].pValue,
		             changes->list[i].ulValueLen);
	template_set(&all, CKA_VALUE, value, size);
	return real->C_CreateObject(session, all.list, all.count, out);
}

static struct kind kind_read(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle)
{
	struct kind kind = { CKO_DATA, CKK_GENERIC_SECRET };
	CK_ATTRIBUTE class = { CKA_CLASS, &kind.class, sizeof kind.class },
		     type = { CKA_KEY_TYPE, &kind.type, sizeof kind.type };
	real->C_GetAttributeValue(session, handle, &class, 1);
	real->C_GetAttributeValue(session, handle, &type, 1);
	return kind;
}

static CK_RV copy(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, CK_ATTRIBUTE_PTR list,
                  CK_ULONG count, CK_OBJECT_HANDLE_PTR out)
{
	struct template template_;
	struct object object = { .size = 0 };
	if (switch_on(NO_COPY))
		return switch_refuse(NO_COPY, 0, CKR_FUNCTION_NOT_SUPPORTED);
	if (!object_is_seen(session, handle))
		return CKR_OBJECT_HANDLE_INVALID;
	CK_BBOOL is_copyable = CK_TRUE;
	if (attributes_tell(session, handle,
	                    &(CK_ATTRIBUTE){ CKA_COPYABLE, &is_copyable, sizeof is_copyable },
	                    1) == CKR_OK &&
	    !is_copyable)
		return CKR_ACTION_PROHIBITED;
	CK_RV rv = template_take(&template_, list, count, kind_read(session, handle), session,
	                         handle);
	const CK_ATTRIBUTE *modifiable =
		attribute_find(template_.list, rv == CKR_OK ? template_.count : 0, CKA_MODIFIABLE);
	/* last: from then on SoftHSM lets nothing of the copy be set */
	if (modifiable && switch_on(LAX_COPY))
		template_set(&template_, CKA_MODIFIABLE, modifiable->pValue,
		             modifiable->ulValueLen);
	if (rv == CKR_OK)
		rv = real->C_CopyObject(session, handle, template_.list, template_.count, out);
	if (rv == CKR_ATTRIBUTE_READ_ONLY && switch_on(LAX_COPY))
		rv = copy_laxly(session, handle, &template_, out);
	if (rv != CKR_OK)
		return rv;
	const CK_ATTRIBUTE *sensitive = attribute_find(list, count, CKA_SENSITIVE);
	object_find(handle, &object);
	object.handle = *out;
	object.is_readable &= !(sensitive && *(CK_BBOOL *)sensitive->pValue);
	note(session, &object);
	return CKR_OK;
}

/* SoftHSM takes a readable secret for sensitive, and does not let that be set twice. */
static CK_RV close_readable(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle,
                            struct template *template_)
{
	struct object object;
	CK_BBOOL is_modifiable = CK_TRUE;
	CK_ATTRIBUTE modifiable = { CKA_MODIFIABLE, &is_modifiable, sizeof is_modifiable };
	const CK_ATTRIBUTE *sensitive = attribute_find(template_->list, template_->count,
	                                               CKA_SENSITIVE);
	if (!sensitive || !*(CK_BBOOL *)sensitive->pValue || !object_find(handle, &object) ||
	    !object.is_readable)
		return CKR_OK;
	if (real->C_GetAttributeValue(session, handle, &modifiable, 1) == CKR_OK && !is_modifiable)
		return CKR_ACTION_PROHIBITED;
	template_drop(template_, CKA_SENSITIVE);
	object_close(handle);
	return CKR_OK;
}

static CK_RV set(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_PTR list,
                 CK_ULONG count)
{
	struct template template_;
	if (switch_on(NO_SET))
		return switch_refuse(NO_SET, 0, CKR_FUNCTION_NOT_SUPPORTED);
	if (!object_is_seen(session, object))
		return CKR_OBJECT_HANDLE_INVALID;
	CK_RV rv = template_take(&template_, list, count, kind_read(session, object), session,
	                         object);
	if (rv == CKR_OK)
		rv = close_readable(session, object, &template_);
	return rv == CKR_OK
	               ? real->C_SetAttributeValue(session, object, template_.list, template_.count)
	               : rv;
}

static CK_RV get(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_PTR list,
                 CK_ULONG count)
{
	return object_is_seen(session, object) ? attributes_tell(session, object, list, count)
	                                       : CKR_OBJECT_HANDLE_INVALID;
}

static CK_RV destroy(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
	CK_RV rv = object_is_seen(session, object) ? real->C_DestroyObject(session, object)
	                                           : CKR_OBJECT_HANDLE_INVALID;
	if (rv == CKR_OK)
		object_forget(object);
	return rv;
}

static CK_RV get_size(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ULONG_PTR size)
{
	return object_is_seen(session, object) ? real->C_GetObjectSize(session, object, size)
	                                       : CKR_OBJECT_HANDLE_INVALID;
}

static CK_RV find(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE_PTR out, CK_ULONG room,
                  CK_ULONG_PTR count)
{
	CK_ULONG found = 0;
	CK_RV rv = CKR_OK;
	if (!switch_on(OWN_OBJECTS) || !out || !count)
		return real->C_FindObjects(session, out, room, count);
	for (CK_ULONG one = 1; rv == CKR_OK && one && found < room;) {
		rv = real->C_FindObjects(session, &out[found], 1, &one);
		if (rv == CKR_OK && one && object_is_seen(session, out[found]))
			found++;
	}
	*count = found;
	return rv;
}

void keys_take_place(CK_FUNCTION_LIST *list)
{
	list->C_GenerateKey = generate_key;
	list->C_GenerateKeyPair = generate_pair;
	list->C_CreateObject = create;
	list->C_CopyObject = copy;
	list->C_SetAttributeValue = set;
	list->C_GetAttributeValue = get;
	list->C_DestroyObject = destroy;
	list->C_GetObjectSize = get_size;
	list->C_FindObjects = find;
}
