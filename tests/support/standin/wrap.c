/* Wrapping, unwrapping and deriving. What SoftHSM wraps by RFC 5649 is taken apart and wrapped
 * again as the imitated token does it, and the other way round, so SoftHSM's own rules of who may
 * wrap what hold. */
#include "tests/support/standin/attributes.h"
#include "tests/support/standin/known.h"
#include "tests/support/standin/module.h"
#include "tests/support/standin/objects.h"
#include "tests/support/standin/pq_keys.h"
#include <signal.h>
#include <string.h>

static CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
static CK_OBJECT_CLASS secret_class = CKO_SECRET_KEY;
static CK_KEY_TYPE generic_type = CKK_GENERIC_SECRET;
static CK_MECHANISM rfc5649 = { CKM_AES_KEY_WRAP_PAD, NULL, 0 };

/* ---- formats */

/* Bytes without what SoftHSM fills up with: of PKCS#8 as long as its first tag says. */
static size_t exact_size(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, const uint8_t *data,
                         size_t size)
{
	CK_ULONG length = 0;
	CK_ATTRIBUTE attribute = { CKA_VALUE_LEN, &length, sizeof length };
	if (attributes_tell(session, key, &attribute, 1) == CKR_OK && length && length <= size)
		return length;
	size_t told = size < 4 || data[0] != 0x30 ? size
	              : data[1] < 0x80            ? data[1] + 2u
	              : data[1] == 0x81           ? data[2] + 3u
	                                          : ((size_t)data[2] << 8 | data[3]) + 4u;
	return told < size ? told : size;
}

static size_t pad(uint8_t *data, size_t size)
{
	size_t block = switch_number(PKCS7_BLOCK, 8), more = block - size % block;
	memset(data + size, (int)more, more);
	return size + more;
}

static bool unpad(const uint8_t *data, size_t *size)
{
	size_t more = *size ? data[*size - 1] : 0;
	if (!more || more > *size || more > 16)
		return false;
	for (size_t i = 1; i <= more; i++)
		if (data[*size - i] != more)
			return false;
	*size -= more;
	return true;
}

/* ---- wrapping */

static bool is_allowed(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, CK_MECHANISM_TYPE inside)
{
	CK_MECHANISM_TYPE allowed[TEMPLATE_MAX];
	CK_ATTRIBUTE attribute = { CKA_ALLOWED_MECHANISMS, allowed, sizeof allowed };
	if (real->C_GetAttributeValue(session, key, &attribute, 1) != CKR_OK ||
	    !attribute.ulValueLen)
		return true;
	for (size_t i = 0; i < attribute.ulValueLen / sizeof *allowed; i++)
		if (allowed[i] == inside)
			return true;
	return false;
}

static CK_RV wrap_again(CK_SESSION_HANDLE session, bool pads, CK_OBJECT_HANDLE wrapping_key,
                        CK_OBJECT_HANDLE key, CK_BYTE_PTR out, CK_ULONG_PTR out_size)
{
	uint8_t data[SECRET_MAX + 16], wrapped[SECRET_MAX];
	CK_ULONG wrapped_size = sizeof wrapped;
	struct known value;
	size_t size;
	CK_RV rv = real->C_WrapKey(session, &rfc5649, wrapping_key, key, wrapped, &wrapped_size);
	if (rv != CKR_OK)
		return rv;
	if (!known_open(wrapped, wrapped_size, true, &value, data, &size))
		/* a key that the stand-in has never seen in the clear */
		return CKR_WRAPPING_KEY_TYPE_INCONSISTENT;
	size = exact_size(session, key, data, size);
	if (pads)
		size = pad(data, size);
	if (!known_seal(&value, data, size, !pads, wrapped, &size))
		return CKR_KEY_SIZE_RANGE;
	rv = out && *out_size < size ? CKR_BUFFER_TOO_SMALL : CKR_OK;
	if (rv == CKR_OK && out)
		memcpy(out, wrapped, size);
	*out_size = size;
	return rv;
}

/* A secret that does not fit the stand-in's buffers is left to SoftHSM. */
static bool is_huge(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key)
{
	CK_ULONG length = 0;
	return real->C_GetAttributeValue(session, key,
	                                 &(CK_ATTRIBUTE){ CKA_VALUE_LEN, &length, sizeof length },
	                                 1) == CKR_OK &&
	       length + 32 > SECRET_MAX;
}

static CK_RV check_wrapped(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key)
{
	struct kind kind = { 0 };
	CK_ATTRIBUTE class = { CKA_CLASS, &kind.class, sizeof kind.class },
		     type = { CKA_KEY_TYPE, &kind.type, sizeof kind.type };
	if (!switch_on(NO_WRAP) || real->C_GetAttributeValue(session, key, &class, 1) != CKR_OK ||
	    real->C_GetAttributeValue(session, key, &type, 1) != CKR_OK)
		return CKR_OK;
	return kind.class == CKO_PRIVATE_KEY && switch_lists(NO_WRAP, kind.type)
	               ? switch_refuse(NO_WRAP, kind.type, CKR_KEY_NOT_WRAPPABLE)
	               : CKR_OK;
}

static CK_RV check_mechanism(const CK_MECHANISM *mechanism)
{
	if (mechanism->mechanism == CKM_RSA_PKCS_OAEP && switch_on(NO_OAEP_WRAP))
		return switch_refuse(NO_OAEP_WRAP, mechanism->mechanism, CKR_MECHANISM_INVALID);
	return mechanism_is_there(mechanism->mechanism)
	               ? CKR_OK
	               : switch_refuse(LACKS, mechanism->mechanism, CKR_MECHANISM_INVALID);
}

static CK_RV wrap(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                  CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, CK_BYTE_PTR out,
                  CK_ULONG_PTR out_size)
{
	if (!mechanism || !out_size)
		return CKR_ARGUMENTS_BAD;
	CK_MECHANISM inside = { mechanism_inside(mechanism->mechanism), mechanism->pParameter,
		                mechanism->ulParameterLen };
	CK_RV rv = check_mechanism(mechanism);
	if (rv == CKR_OK && !object_is_seen(session, wrapping_key))
		rv = CKR_WRAPPING_KEY_HANDLE_INVALID;
	if (rv == CKR_OK && !object_is_seen(session, key))
		rv = CKR_KEY_HANDLE_INVALID;
	if (rv == CKR_OK)
		rv = check_wrapped(session, key);
	if (rv != CKR_OK)
		return rv;
	if (inside.mechanism == PKCS7_INSIDE)
		return is_allowed(session, wrapping_key, PKCS7_INSIDE)
		               ? wrap_again(session, true, wrapping_key, key, out, out_size)
		               : CKR_MECHANISM_INVALID;
	if (inside.mechanism == CKM_AES_KEY_WRAP_PAD && switch_on(EXACT_LENGTH) &&
	    !is_huge(session, key))
		return wrap_again(session, false, wrapping_key, key, out, out_size);
	return real->C_WrapKey(session, &inside, wrapping_key, key, out, out_size);
}

/* ---- unwrapping */

struct unwrapping {
	CK_SESSION_HANDLE session;
	CK_MECHANISM mechanism; /* SoftHSM's */
	CK_OBJECT_HANDLE key;
	uint8_t wrapped[SECRET_MAX];
	size_t wrapped_size;
	uint8_t value[SECRET_MAX];
	size_t value_size; /* 0: not known */
};

/* Wrapped by RSA-OAEP, or under a key never seen: SoftHSM unwraps it as readable first. */
static void look_into(struct unwrapping *it)
{
	CK_OBJECT_HANDLE readable;
	CK_ATTRIBUTE template_[] = { { CKA_CLASS, &secret_class, sizeof secret_class },
		                     { CKA_KEY_TYPE, &generic_type, sizeof generic_type },
		                     { CKA_TOKEN, &no, 1 },
		                     { CKA_PRIVATE, &no, 1 },
		                     { CKA_SENSITIVE, &no, 1 },
		                     { CKA_EXTRACTABLE, &yes, 1 } };
	CK_ATTRIBUTE value = { CKA_VALUE, it->value, sizeof it->value };
	if (real->C_UnwrapKey(it->session, &it->mechanism, it->key, it->wrapped, it->wrapped_size,
	                      template_, 6, &readable) != CKR_OK)
		return;
	if (real->C_GetAttributeValue(it->session, readable, &value, 1) == CKR_OK)
		it->value_size = value.ulValueLen;
	real->C_DestroyObject(it->session, readable);
}

static CK_RV turn_into_rfc5649(struct unwrapping *it)
{
	struct known key;
	uint8_t data[SECRET_MAX];
	size_t size;
	if (!is_allowed(it->session, it->key, PKCS7_INSIDE))
		return CKR_MECHANISM_INVALID;
	if (!known_open(it->wrapped, it->wrapped_size, false, &key, data, &size) ||
	    !unpad(data, &size))
		return CKR_WRAPPED_KEY_INVALID;
	if (!known_seal(&key, data, size, true, it->wrapped, &it->wrapped_size))
		return CKR_WRAPPED_KEY_LEN_RANGE;
	it->mechanism.mechanism = CKM_AES_KEY_WRAP_PAD;
	return CKR_OK;
}

static void learn_value(struct unwrapping *it, struct kind kind)
{
	struct known key;
	if (!values_are_needed())
		return;
	bool is_known = it->mechanism.mechanism == CKM_AES_KEY_WRAP_PAD &&
	                known_open(it->wrapped, it->wrapped_size, true, &key, it->value,
	                           &it->value_size);
	if (!is_known)
		it->value_size = 0;
	if (!is_known && (kind.class == CKO_SECRET_KEY || pq_is_kind(kind)))
		look_into(it);
	if (kind.class == CKO_SECRET_KEY && kind.type == CKK_AES)
		known_add(it->value, it->value_size);
}

static bool is_on_deaf_curve(const struct unwrapping *it)
{
	static const struct {
		CK_ULONG curve;
		const char *oid;
		size_t size;
	} curves[] = { { 256, "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07", 10 },
		       { 257, "\x06\x05\x2b\x81\x04\x00\x0a", 7 },
		       { 384, "\x06\x05\x2b\x81\x04\x00\x22", 7 },
		       { 521, "\x06\x05\x2b\x81\x04\x00\x23", 7 } };
	for (size_t i = 0; i < sizeof curves / sizeof *curves; i++)
		if (switch_lists(DEAF_CURVE, curves[i].curve) &&
		    memmem(it->value, it->value_size, curves[i].oid, curves[i].size))
			return true;
	return false;
}

static CK_RV check_template(struct template *template_, struct kind kind)
{
	CK_ATTRIBUTE_TYPE wanted = switch_number(EC_UNWRAP_WANTS, 0);
	for (CK_ULONG i = 0; i < template_->count; i++) {
		bool is_false = template_->list[i].ulValueLen == sizeof(CK_BBOOL) &&
		                !*(CK_BBOOL *)template_->list[i].pValue;
		enum setting setting = is_false ? UNWRAP_REFUSES_FALSE : UNWRAP_REFUSES;
		if (switch_lists(setting, template_->list[i].type))
			return switch_refuse(setting, template_->list[i].type,
			                     CKR_ATTRIBUTE_READ_ONLY);
	}
	if (!wanted || kind.class != CKO_PRIVATE_KEY || kind.type != CKK_EC)
		return CKR_OK;
	if (!attribute_find(template_->list, template_->count, wanted))
		return switch_refuse(EC_UNWRAP_WANTS, wanted, CKR_TEMPLATE_INCOMPLETE);
	template_drop(template_, wanted);
	return CKR_OK;
}

/* What openCryptoki makes of a template that says nothing: a key that can be read and wrapped. */
static void preset_open(struct template *template_)
{
	if (switch_lists(UNWRAP_REFUSES, CKA_EXTRACTABLE))
		template_set(template_, CKA_EXTRACTABLE, &yes, sizeof yes);
	if (switch_on(READABLE_KEYS) &&
	    !attribute_find(template_->list, template_->count, CKA_SENSITIVE))
		template_set(template_, CKA_SENSITIVE, &no, sizeof no);
}

/* SoftHSM refuses CKA_VALUE_LEN when it unwraps. */
static CK_RV take_length(struct unwrapping *it, struct template *template_, struct kind kind)
{
	CK_ULONG length = template_number(template_, CKA_VALUE_LEN);
	if (!switch_on(UNWRAP_WANTS_LENGTH) || kind.class != CKO_SECRET_KEY ||
	    kind.type == CKK_DES || kind.type == CKK_DES2 || kind.type == CKK_DES3)
		return CKR_OK;
	if (!length)
		return switch_refuse(UNWRAP_WANTS_LENGTH, CKA_VALUE_LEN,
		                     switch_code(UNWRAP_WANTS_LENGTH, CKR_TEMPLATE_INCOMPLETE));
	if (switch_on(UNWRAP_EXTENDS) && it->value_size && length > it->value_size &&
	    length <= VALUE_MAX) {
		memset(it->value + it->value_size, 0, length - it->value_size);
		it->value_size = length;
	}
	if (it->value_size && it->value_size != length)
		return switch_refuse(UNWRAP_WANTS_LENGTH, length, CKR_TEMPLATE_INCONSISTENT);
	template_drop(template_, CKA_VALUE_LEN);
	return CKR_OK;
}

/* SoftHSM first unwraps a carrier, to apply its rules for the unwrapping key. */
static CK_RV unwrap_post_quantum(struct unwrapping *it, const struct template *template_,
                                 CK_KEY_TYPE type, CK_OBJECT_HANDLE_PTR out)
{
	struct template converted = *template_;
	CK_OBJECT_HANDLE carrier;
	pq_convert_template(&converted);
	CK_RV rv = real->C_UnwrapKey(it->session, &it->mechanism, it->key, it->wrapped,
	                             it->wrapped_size, converted.list, converted.count, &carrier);
	if (rv != CKR_OK)
		return rv;
	real->C_DestroyObject(it->session, carrier);
	return pq_import_pkcs8(it->session, type, it->value, it->value_size, template_, out);
}

/* SoftHSM first unwraps the whole secret, to apply its rules for the unwrapping key. */
static CK_RV unwrap_shortened(struct unwrapping *it, struct template *template_, CK_KEY_TYPE type,
                              CK_OBJECT_HANDLE_PTR out)
{
	CK_ULONG length = template_number(template_, CKA_VALUE_LEN);
	CK_OBJECT_HANDLE whole;
	template_drop(template_, CKA_VALUE_LEN);
	CK_RV rv = real->C_UnwrapKey(it->session, &it->mechanism, it->key, it->wrapped,
	                             it->wrapped_size, template_->list, template_->count, &whole);
	if (rv != CKR_OK)
		return rv;

	real->C_DestroyObject(it->session, whole);
	return key_import_secret(it->session, template_, type, it->value, length, out);
}

static CK_RV unwrap_real(struct unwrapping *it, struct template *template_, struct kind kind,
                         CK_OBJECT_HANDLE_PTR out)
{
	preset_open(template_);
	CK_RV rv = it->mechanism.mechanism == PKCS7_INSIDE ? turn_into_rfc5649(it) : CKR_OK;
	if (rv != CKR_OK)
		return rv;
	learn_value(it, kind);
	if (pq_is_kind(kind))
		return unwrap_post_quantum(it, template_, kind.type, out);
	if (kind.class == CKO_SECRET_KEY &&
	    it->value_size > switch_number(SECRET_MAX_SIZE, SECRET_MAX))
		return switch_refuse(SECRET_MAX_SIZE, it->value_size, CKR_WRAPPED_KEY_LEN_RANGE);
	CK_ULONG length = template_number(template_, CKA_VALUE_LEN);
	if (switch_on(UNWRAP_SHORTENS) && kind.class == CKO_SECRET_KEY && length &&
	    length <= it->value_size)
		return unwrap_shortened(it, template_, kind.type, out);
	rv = take_length(it, template_, kind);
	if (rv != CKR_OK)
		return rv;
	const CK_ATTRIBUTE *sensitive = attribute_find(template_->list, template_->count,
	                                               CKA_SENSITIVE);
	if (kind.class == CKO_PRIVATE_KEY && is_on_deaf_curve(it))
		return switch_refuse(DEAF_CURVE, kind.type, CKR_WRAPPED_KEY_INVALID);
	rv = real->C_UnwrapKey(it->session, &it->mechanism, it->key, it->wrapped, it->wrapped_size,
	                       template_->list, template_->count, out);
	bool is_readable = switch_on(READABLE_KEYS) && it->value_size && sensitive &&
	                   *(CK_BBOOL *)sensitive->pValue;
	if (rv == CKR_OK && is_readable && kind.class == CKO_PRIVATE_KEY)
		key_note_private(it->session, *out, it->value, it->value_size);
	else if (rv == CKR_OK)
		key_note(it->session, *out, kind.class == CKO_SECRET_KEY ? it->value : NULL,
		         it->value_size, is_readable);
	return rv;
}

static CK_RV unwrap_huge(struct unwrapping *it, CK_BYTE *wrapped, struct template *template_,
                         struct kind kind, CK_OBJECT_HANDLE_PTR out)
{
	CK_RV rv = switch_on(SECRET_MAX_SIZE) ? switch_refuse(SECRET_MAX_SIZE, it->wrapped_size,
	                                                      CKR_WRAPPED_KEY_LEN_RANGE)
	                                      : take_length(it, template_, kind);
	preset_open(template_);
	return rv == CKR_OK
	               ? real->C_UnwrapKey(it->session, &it->mechanism, it->key, wrapped,
	                                   it->wrapped_size, template_->list, template_->count, out)
	               : rv;
}

static CK_RV unwrap(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key,
                    CK_BYTE_PTR wrapped, CK_ULONG size, CK_ATTRIBUTE_PTR list, CK_ULONG count,
                    CK_OBJECT_HANDLE_PTR out)
{
	struct template template_;
	struct kind kind = kind_named(list, count,
	                              (struct kind){ CKO_SECRET_KEY, CKK_GENERIC_SECRET });
	struct unwrapping it = { .session = session, .key = key, .wrapped_size = size };
	if (!mechanism || !wrapped)
		return real->C_UnwrapKey(session, mechanism, key, wrapped, size, list, count, out);
	it.mechanism = (CK_MECHANISM){ mechanism_inside(mechanism->mechanism),
		                       mechanism->pParameter, mechanism->ulParameterLen };
	CK_RV rv = check_mechanism(mechanism);
	if (rv == CKR_OK)
		rv = session_may_make(session);
	if (rv == CKR_OK && !object_is_seen(session, key))
		rv = CKR_UNWRAPPING_KEY_HANDLE_INVALID;
	if (rv == CKR_OK)
		rv = template_take(&template_, list, count, kind, session, 0);
	if (rv == CKR_OK)
		rv = check_template(&template_, kind);
	if (rv != CKR_OK)
		return rv;
	if (size > SECRET_MAX)
		return unwrap_huge(&it, wrapped, &template_, kind, out);
	memcpy(it.wrapped, wrapped, size);
	return unwrap_real(&it, &template_, kind, out);
}

static CK_RV derive_leading(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                            CK_OBJECT_HANDLE key, struct template *template_,
                            CK_OBJECT_HANDLE_PTR out)
{
	CK_BYTE secret[32];
	CK_ULONG whole_size = sizeof secret, size = template_number(template_, CKA_VALUE_LEN);
	CK_ATTRIBUTE value = { CKA_VALUE, secret, sizeof secret };
	CK_ATTRIBUTE readable[] = { { CKA_CLASS, &secret_class, sizeof secret_class },
		                    { CKA_KEY_TYPE, &generic_type, sizeof generic_type },
		                    { CKA_SENSITIVE, &no, 1 },
		                    { CKA_EXTRACTABLE, &yes, 1 },
		                    { CKA_VALUE_LEN, &whole_size, sizeof whole_size } };
	CK_OBJECT_HANDLE whole;
	if (!size || size >= whole_size ||
	    real->C_DeriveKey(session, mechanism, key, readable, 5, &whole) != CKR_OK)
		return real->C_DeriveKey(session, mechanism, key, template_->list, template_->count,
		                         out);
	CK_RV rv = real->C_GetAttributeValue(session, whole, &value, 1);
	real->C_DestroyObject(session, whole);
	template_drop(template_, CKA_VALUE_LEN);
	template_set(template_, CKA_VALUE, secret, size);
	return rv == CKR_OK ? real->C_CreateObject(session, template_->list, template_->count, out)
	                    : rv;
}

static CK_RV derive(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE key,
                    CK_ATTRIBUTE_PTR list, CK_ULONG count, CK_OBJECT_HANDLE_PTR out)
{
	struct template template_;
	struct kind kind = kind_named(list, count,
	                              (struct kind){ CKO_SECRET_KEY, CKK_GENERIC_SECRET });
	CK_RV rv = mechanism ? check_mechanism(mechanism) : CKR_ARGUMENTS_BAD;
	if (rv == CKR_OK && !object_is_seen(session, key))
		rv = CKR_KEY_HANDLE_INVALID;
	if (rv == CKR_OK)
		rv = template_take(&template_, list, count, kind, session, 0);
	if (rv == CKR_OK && switch_lists(CRASHES, mechanism->mechanism))
		raise(SIGSEGV);
	if (rv == CKR_OK && derivation_is_there(mechanism->mechanism))
		return derivation_run(session, mechanism, key, &template_, kind.type, out);
	if (rv == CKR_OK && switch_on(LEADING_BYTES) && mechanism->mechanism == CKM_ECDH1_DERIVE)
		rv = derive_leading(session, mechanism, key, &template_, out);
	else if (rv == CKR_OK)
		rv = real->C_DeriveKey(session, mechanism, key, template_.list, template_.count,
		                       out);
	if (rv == CKR_OK && out)
		key_note(session, *out, NULL, 0, false);
	return rv;
}

void wrapping_takes_place(CK_FUNCTION_LIST *list)
{
	list->C_WrapKey = wrap;
	list->C_UnwrapKey = unwrap;
	list->C_DeriveKey = derive;
}
