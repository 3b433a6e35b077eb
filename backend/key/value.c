/* Seals plain values: those of private data objects, and of keys that the token cannot wrap
 * unchanged. A value is either wrapped as a generic secret under the domain key DOMAIN_OPEN, or
 * encrypted by the node. It is prefixed with its length, because a secret cannot be empty and some
 * tokens pad it (traits.keeps_length). */
#include "backend/domain/domain_private.h"
#include "backend/key/check/opening.h"
#include "backend/key/format/expansion.h"
#include "backend/key/format/rfc5649.h"
#include "backend/key/held.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"
#include "backend/token/answer.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/parameter_set.h"
#include <openssl/rand.h>
#include <string.h>

#define LENGTH_SIZE 8

/* Turns the token's refusal of a value, which is usually about its length, into
 * CKR_FUNCTION_NOT_SUPPORTED. The request is then left to other members, whose tokens may accept
 * the value. */
static CK_RV decline_refused(CK_RV rv)
{
	if (rv == CKR_OK || rv == CKR_ENCRYPTED_DATA_INVALID)
		return rv;
	return answer_classify(rv) == ANSWER_CALL ? CKR_FUNCTION_NOT_SUPPORTED : rv;
}

/* Returns the value prefixed with its length, or NULL if there is no memory. */
static struct secret *value_frame(const struct bytes *value)
{
	struct secret *framed = secret_create(NULL, LENGTH_SIZE + value->size);
	if (!framed)
		return NULL;

	for (size_t i = 0; i < LENGTH_SIZE; i++)
		framed->data[i] = (uint8_t)((uint64_t)value->size >> (8 * (LENGTH_SIZE - 1 - i)));
	if (value->size)
		memcpy(framed->data + LENGTH_SIZE, value->data, value->size);
	return framed;
}

static CK_RV create_readable(const struct module *module, CK_SESSION_HANDLE session,
                             const struct bytes *value, CK_OBJECT_HANDLE *out)
{
	struct physical physical = { .count = 0 };
	struct secret *framed = value_frame(value);
	if (!framed)
		return CKR_HOST_MEMORY;

	physical_secret(&physical, CKK_GENERIC_SECRET, false);
	physical_bytes(&physical, CKA_VALUE, framed->data, framed->size);
	CK_RV rv = transfer_create_key(module, session, physical.list, physical.count, out);

	secret_destroy(framed);
	return rv;
}

/* Opens the new seal of `object` again. Returns CKR_WRONG_RESULT if it is damaged or does not hold
 * `value`. */
static CK_RV confirm_value(struct domain *domain, CK_SESSION_HANDLE session,
                           const struct bytes *value, const Craton__Object *object)
{
	struct secret *again = NULL;
	CK_RV rv = unseal_data(domain, session, object->sealed, &again);
	if (again && !secret_equal(again->data, again->size, value->data, value->size))
		rv = CKR_WRONG_RESULT;
	secret_destroy(again);

	if (answer_is_refusal(rv) && rv != CKR_ENCRYPTED_DATA_INVALID)
		rv = opening_explain_refusal(&(struct sealed_key){ domain, session, object }, rv);
	return rv == CKR_ENCRYPTED_DATA_INVALID ? CKR_WRONG_RESULT : rv;
}

CK_RV seal_value(struct domain *domain, CK_SESSION_HANDLE session, enum seal_kind kind,
                 const struct bytes *value, Craton__Object *object)
{
	const struct module *module = token_module(domain_token(domain));
	CK_OBJECT_HANDLE framed;
	CK_RV rv = create_readable(module, session, value, &framed);
	if (rv != CKR_OK)
		return decline_refused(rv);

	rv = seal_as(domain, session, (struct seal_way){ .kind = kind }, framed, object);
	rv = decline_refused(rv);

	CK_RV destroyed = module->p11->C_DestroyObject(session, framed);
	if (rv == CKR_OK)
		rv = destroyed;
	if (rv == CKR_OK && seal_is_checked(domain, object))
		rv = confirm_value(domain, session, value, object);
	return rv;
}

/* Reads the value of the secret key `key` from the token, and seals it as a plain value. The node
 * may read it, because the application has asked for a key that may leave the token. The token
 * permits it, because the key was created as extractable (plan_new_key). */
CK_RV seal_value_of(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                    Craton__Object *object)
{
	struct secret *secret = NULL;
	CK_RV rv = transfer_read_twice(token_module(domain_token(domain)), session, key, CKA_VALUE,
	                               &secret);
	if (rv != CKR_OK)
		return rv;

	uint64_t length = object_number(object, CKA_VALUE_LEN, secret->size);
	struct bytes value = { secret->data, length < secret->size ? length : secret->size };
	rv = seal_value(domain, session, SEAL_VALUE, &value, object);

	secret_destroy(secret);
	return rv;
}

/* Removes the length prefix. Returns CKR_ENCRYPTED_DATA_INVALID if that is malformed. */
static CK_RV value_unframe(const struct secret *framed, struct secret **out)
{
	struct cursor cursor = cursor_over(framed->data, framed->size);
	uint64_t size = cursor_u64(&cursor);
	if (cursor.failed || size > cursor.size)
		return CKR_ENCRYPTED_DATA_INVALID;

	*out = secret_create(cursor.data, (size_t)size);
	return *out ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV unseal_bare(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed,
                  struct secret **out)
{
	const struct module *module = token_module(domain_token(domain));
	CK_OBJECT_HANDLE key;
	struct secret *framed = NULL;

	struct physical physical = { .count = 0 };
	physical_secret(&physical, CKK_GENERIC_SECRET, false);
	CK_RV rv = seal_unwrap(domain, session, sealed, &physical, &key);
	if (rv != CKR_OK)
		return decline_refused(rv);

	rv = decline_refused(transfer_read_value(module, session, key, CKA_VALUE, &framed));
	CK_RV destroyed = module->p11->C_DestroyObject(session, key);
	if (rv == CKR_OK)
		rv = destroyed;
	if (rv == CKR_OK)
		rv = value_unframe(framed, out);

	secret_destroy(framed);
	return rv;
}

/* Adds the curve as an object identifier, because not every token knows the name that the
 * application gave. */
static void add_curve(struct physical *physical, const Craton__Object *object)
{
	struct bytes oid = curve_named(attribute_bytes(object_get(object, CKA_EC_PARAMS)));
	if (oid.size)
		physical_bytes(physical, CKA_EC_PARAMS, oid.data, oid.size);
}

/* Creates a key on a Montgomery curve with the type CKK_EC_EDWARDS, the only one under which
 * SoftHSM takes it. Returns `refusal`, the code for the key's own type, if that is refused too. */
static CK_RV create_as_edwards(const struct module *module, CK_SESSION_HANDLE session,
                               const struct physical *physical, CK_RV refusal,
                               CK_OBJECT_HANDLE *out)
{
	CK_KEY_TYPE edwards = CKK_EC_EDWARDS;
	CK_ATTRIBUTE list[PHYSICAL_MAX];
	for (CK_ULONG i = 0; i < physical->count; i++) {
		list[i] = physical->list[i];
		if (list[i].type == CKA_KEY_TYPE)
			list[i].pValue = &edwards;
	}

	CK_RV rv = transfer_create_key(module, session, list, physical->count, out);
	return answer_is_refusal(rv) ? refusal : rv;
}

/* Creates a key in the token from its unsealed `value`. A post-quantum key may be sealed as its
 * seed (held.c). PKCS#11 3.2 lets a token refuse a key that has only its seed or only its expanded
 * value, so the template gets both where possible. */
static CK_RV create_from_value(struct domain *domain, CK_SESSION_HANDLE session,
                               const Craton__Object *object, const struct secret *value,
                               struct physical *physical, CK_OBJECT_HANDLE *out)
{
	struct attribute_list list = object_list(object);
	const struct parameter_set *set = parameter_set_of(&list);
	struct secret *expanded = NULL;
	bool is_seed = set && value->size == set->seed_size;
	if (is_seed) {
		CK_RV expansion_rv = expansion_compute_private(set, view_secret(value), &expanded);
		if (expansion_rv == CKR_HOST_MEMORY)
			return CKR_HOST_MEMORY;
	}

	if (set)
		plan_parameter_set(physical, object);
	else
		add_curve(physical, object);
	physical_bytes(physical, is_seed ? CKA_SEED : CKA_VALUE, value->data, value->size);
	if (expanded)
		physical_bytes(physical, CKA_VALUE, expanded->data, expanded->size);

	const struct module *module = token_module(domain_token(domain));
	CK_RV rv = transfer_create_key(module, session, physical->list, physical->count, out);
	if (answer_is_refusal(rv) && object_key_type(object) == CKK_EC_MONTGOMERY &&
	    (held_kind(object) & (HELD_X25519 | HELD_X448)))
		rv = create_as_edwards(module, session, physical, rv, out);

	secret_destroy(expanded);
	return rv;
}

CK_RV value_import(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object,
                   struct physical *physical, CK_OBJECT_HANDLE *out)
{
	struct secret *value = NULL;
	if (object_class(object) == CKO_PRIVATE_KEY &&
	    !(held_kind(object) & domain_held_allowed(domain)))
		/* This node's configuration does not allow such a key in its memory. */
		return CKR_KEY_FUNCTION_NOT_PERMITTED;

	CK_RV rv = unseal_data_confirmed(domain, session, object, &value);
	if (rv == CKR_OK)
		rv = create_from_value(domain, session, object, value, physical, out);

	secret_destroy(value);
	return rv;
}

/* ---- The value of a private data object. Tokens limit a secret key to a few hundred bytes, and
 * some never reveal one, so the node encrypts the value itself. Each value has its own key: the
 * HMAC of a random salt, which the token computes with a domain key. Decrypting thus needs a token
 * and its user PIN, just as unsealing an extractable key does. It gives no access to
 * non-extractable keys. */

#define KEY_PURPOSE "data key"
#define SALT_SIZE 32
#define ENCRYPTED_SIZE_MAX (ATTRIBUTE_SIZE_MAX + 2 * SALT_SIZE)

static CK_RV derive_data_key(struct domain *domain, CK_SESSION_HANDLE session, const uint8_t *salt,
                             bool must_confirm, struct secret **out)
{
	const struct bytes part = { salt, SALT_SIZE };
	*out = secret_create(NULL, RFC5649_KEY_SIZE);
	if (!*out)
		return CKR_HOST_MEMORY;

	if (must_confirm)
		return domain_mac_confirmed_on(domain, session, KEY_PURPOSE, &part, 1,
		                               (*out)->data);
	return domain_mac_on(domain, session, KEY_PURPOSE, &part, 1, (*out)->data);
}

static CK_RV encrypt_data(struct domain *domain, CK_SESSION_HANDLE session,
                          const struct bytes *value, struct buf *out)
{
	struct secret *key = NULL;
	struct secret *framed = value_frame(value);
	uint8_t *salt = buf_extend(out, SALT_SIZE);
	CK_RV rv = framed && salt ? CKR_OK : CKR_HOST_MEMORY;

	if (rv == CKR_OK && RAND_bytes_ex(digest_context(), salt, SALT_SIZE, 0) != 1)
		rv = CKR_DEVICE_ERROR;
	if (rv == CKR_OK)
		rv = derive_data_key(domain, session, salt, false, &key);
	if (rv == CKR_OK)
		rv = rfc5649_wrap(key, (struct bytes){ framed->data, framed->size }, out);

	secret_destroy(key);
	secret_destroy(framed);
	return rv;
}

static enum seal_kind choose_kind(const Craton__Object *object)
{
	return object_class(object) == CKO_DATA ? SEAL_OPEN : SEAL_VALUE;
}

CK_RV seal_data(struct domain *domain, CK_SESSION_HANDLE session, const struct bytes *value,
                Craton__Object *object)
{
	struct buf encrypted;
	buf_init(&encrypted, ENCRYPTED_SIZE_MAX);

	CK_RV rv = encrypt_data(domain, session, value, &encrypted);
	if (rv == CKR_OK)
		rv = seal_set_wrapped(domain, session,
		                      (struct seal_way){ choose_kind(object), SEAL_ENCRYPTED },
		                      (struct bytes){ encrypted.data, encrypted.size }, object);
	if (rv == CKR_OK && seal_is_checked(domain, object))
		rv = confirm_value(domain, session, value, object);

	buf_finish(&encrypted);
	return rv;
}

static CK_RV decrypt_data(struct domain *domain, CK_SESSION_HANDLE session,
                          const Craton__Sealed *sealed, bool must_confirm, struct secret **out)
{
	struct cursor wrapped = cursor_over(sealed->wrapped.data, sealed->wrapped.len);
	const uint8_t *salt = cursor_bytes(&wrapped, SALT_SIZE);
	struct secret *key = NULL, *framed = NULL;

	CK_RV rv = CKR_ENCRYPTED_DATA_INVALID;
	if (salt)
		rv = derive_data_key(domain, session, salt, must_confirm, &key);
	if (rv == CKR_OK)
		rv = rfc5649_unwrap(key, (struct bytes){ wrapped.data, wrapped.size }, &framed);
	if (rv == CKR_OK)
		rv = value_unframe(framed, out);

	secret_destroy(key);
	secret_destroy(framed);
	return rv;
}

CK_RV unseal_data(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed,
                  struct secret **out)
{
	if (sealed->format != SEAL_ENCRYPTED)
		return unseal_bare(domain, session, sealed, out);

	CK_RV rv = decrypt_data(domain, session, sealed, false, out);
	if (rv != CKR_ENCRYPTED_DATA_INVALID)
		return rv;

	rv = decrypt_data(domain, session, sealed, true, out);
	if (rv == CKR_OK)
		domain_note_wrong_result(domain);
	return rv;
}

CK_RV unseal_data_confirmed(struct domain *domain, CK_SESSION_HANDLE session,
                            const Craton__Object *object, struct secret **out)
{
	/* A checked seal is opened twice and compared, to detect a wrong result of the token.
	 * That is skipped for a value that the node decrypts (SEAL_ENCRYPTED), because the node's
	 * decryption checks its integrity. */
	CK_RV rv = unseal_data(domain, session, object->sealed, out);
	if (object->sealed->format == SEAL_ENCRYPTED || !seal_is_checked(domain, object) ||
	    answer_is_transient(rv))
		return rv;

	struct secret *again = NULL;
	CK_RV again_rv = unseal_data(domain, session, object->sealed, &again);
	return transfer_compare_reads(rv, out, again_rv, again);
}
