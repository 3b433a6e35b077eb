/* Reads a sealed value back for an application, if the object's attributes allow that. It is the
 * value of a private data object, or a secret attribute of a key. */
#include "backend/key/check/opening.h"
#include "backend/key/make/post_quantum.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"
#include "backend/token/answer.h"
#include "common/cryptoki/attribute/attribute_form.h"

/* Appends a private key's number to `out` in its canonical form, which is the same on every member.
 * A token may, for example, drop the leading zeros of an EC key's private value. */
static CK_RV add_number(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type,
                        const struct secret *value, struct buf *out)
{
	struct attribute_list number = { 0 };
	CK_RV rv = attribute_list_set(&number, type, value->data, value->size) == ERR_OK
	                   ? attributes_set_forms(key, &number)
	                   : CKR_HOST_MEMORY;

	if (rv == CKR_OK)
		buf_add(out, number.items[0]->value.data, number.items[0]->value.len);
	attribute_list_finish(&number);
	return rv == CKR_OK || rv == CKR_HOST_MEMORY ? rv : CKR_DEVICE_ERROR;
}

/* Appends a value that was read from a seal to `out`. A secret key is cut to its CKA_VALUE_LEN,
 * because a token may have padded it with zeros. */
static CK_RV add_value(const Craton__Object *object, CK_ATTRIBUTE_TYPE type,
                       const struct secret *value, struct buf *out)
{
	struct attribute_list list = object_list(object);
	CK_OBJECT_CLASS class = object_class(object);
	if (class != CKO_SECRET_KEY && class != CKO_DATA)
		return add_number(&list, type, value, out);

	uint64_t size = class == CKO_SECRET_KEY
	                        ? attribute_list_ulong(&list, CKA_VALUE_LEN, value->size)
	                        : value->size;
	buf_add(out, value->data, size < value->size ? (size_t)size : value->size);
	return CKR_OK;
}

static CK_RV read_part(const struct sealed_key *sealed, CK_OBJECT_HANDLE key,
                       CK_ATTRIBUTE_TYPE type, struct secret **out)
{
	const struct module *module = token_module(domain_token(sealed->domain));
	if (post_quantum_is_private_key(sealed->object))
		return post_quantum_read_value(module, sealed->session, key, sealed->object, type,
		                               out);
	return transfer_read_value(module, sealed->session, key, type, out);
}

/* Unseals the key into `*key`, and reads its attribute `type`. For a checked seal, it also checks
 * that the token has unsealed the right key, and reads the value twice. The application may keep
 * the value or encrypt data with it, so a wrong result of the token would do lasting harm. */
static CK_RV read_key(struct domain *domain, CK_SESSION_HANDLE session,
                      const Craton__Object *object, CK_ATTRIBUTE_TYPE type, CK_OBJECT_HANDLE *key,
                      struct secret **out)
{
	const struct sealed_key sealed = { domain, session, object };
	CK_RV rv = unseal_checked(domain, session, object, key);
	if (rv == CKR_OK && seal_is_checked(domain, object))
		rv = opening_confirm(&sealed, *key);
	if (rv != CKR_OK)
		return rv;

	rv = read_part(&sealed, *key, type, out);
	if (!seal_is_checked(domain, object) || answer_is_transient(rv))
		return rv;

	struct secret *again = NULL;
	CK_RV again_rv = read_part(&sealed, *key, type, &again);
	return transfer_compare_reads(rv, out, again_rv, again);
}

CK_RV unseal_value(struct domain *domain, const Craton__Object *object, CK_ATTRIBUTE_TYPE type,
                   struct buf *out)
{
	struct token *token = domain_token(domain);
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0;
	struct secret *value = NULL;
	bool data = object_class(object) == CKO_DATA;

	if (!data && (object_flag(object, CKA_SENSITIVE, true) ||
	              !object_flag(object, CKA_EXTRACTABLE, false)))
		return CKR_ATTRIBUTE_SENSITIVE;
	if (data && type != CKA_VALUE)
		return CKR_ATTRIBUTE_TYPE_INVALID;

	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;

	rv = seal_check_on(domain, session, object);
	if (rv == CKR_OK)
		rv = data ? unseal_data_confirmed(domain, session, object, &value)
		          : read_key(domain, session, object, type, &key, &value);
	if (rv == CKR_OK)
		rv = add_value(object, type, value, out);

	secret_destroy(value);
	if (rv == CKR_OK && out->failed)
		rv = CKR_HOST_MEMORY;
	seal_session_return(domain, session, rv, &key, 1);
	return rv;
}
