#include "common/base/escape.h"
#include "tools/cli/key/import/import.h"
#include "common/cryptoki/key/curve.h"
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#define TEMPLATE_SIZE_MAX 48 /* attributes */

struct object_template {
	CK_ATTRIBUTE list[TEMPLATE_SIZE_MAX];
	size_t count;
};

static void add_attributes(struct object_template *template, const CK_ATTRIBUTE *list, size_t count)
{
	for (size_t i = 0; i < count && template->count < TEMPLATE_SIZE_MAX; i++)
		template->list[template->count++] = list[i];
}

/* ---- one object for each place */

static CK_RV yield_to_older(const struct key_session *session, CK_OBJECT_HANDLE own,
                            CK_ATTRIBUTE *place, size_t count, bool *is_beaten)
{
	struct key_handles found;
	CK_RV rv = key_slot_find(KEY_SLOT(session), place, count, &found);
	*is_beaten = rv == CKR_OK && found.count && found.list[0] != own;
	free(found.list);
	if (*is_beaten)
		rv = session->p11->C_DestroyObject(session->handle, own);
	return rv == CKR_OBJECT_HANDLE_INVALID ? CKR_OK : rv;
}

/* ---- keys */

CK_KEY_TYPE import_adapt_key_type(const struct key_session *session, CK_KEY_TYPE type)
{
	CK_MECHANISM_INFO info;
	if (type != CKK_EC_MONTGOMERY)
		return type;

	CK_RV rv = session->p11->C_GetMechanismInfo(session->slot, CKM_EC_MONTGOMERY_KEY_PAIR_GEN,
	                                            &info);
	return rv == CKR_MECHANISM_INVALID ? CKK_EC_EDWARDS : type;
}

static void adapt_key_type(struct object_template *template, const struct key_session *session)
{
	for (size_t i = 0; i < template->count; i++) {
		if (template->list[i].type == CKA_KEY_TYPE) {
			CK_KEY_TYPE *type = template->list[i].pValue;
			*type = import_adapt_key_type(session, *type);
		}
	}
}

/* `template` has the attributes beside those of `key` and the name. */
static CK_RV make_key(const struct import *import, const struct key_session *session,
                      const struct attribute_list *key, struct object_template *template,
                      CK_OBJECT_HANDLE *out)
{
	CK_ATTRIBUTE *own = NULL;
	CK_ULONG count = 0;
	unsigned char *subject = NULL;
	int subject_size =
		import->chain.count
			? i2d_X509_NAME(X509_get_subject_name(import->chain.certificates[0]),
	                                &subject)
			: 0;
	CK_ATTRIBUTE name[] = {
		{ CKA_LABEL, (void *)import->label.data, import->label.size },
		{ CKA_ID, (void *)import->id.data, import->id.size },
		{ CKA_SUBJECT, subject, (CK_ULONG)subject_size },
	};
	CK_RV rv = attributes_to_template(key, &own, &count);
	add_attributes(template, own, count);
	add_attributes(template, name, subject_size > 0 ? 3 : 2);
	adapt_key_type(template, session);
	if (rv == CKR_OK)
		rv = session->p11->C_CreateObject(session->handle, template->list, template->count,
		                                  out);
	OPENSSL_free(subject);
	free(own);
	return rv;
}

static CK_RV make_protected_key(const struct import *import, const struct key_session *session,
                                bool is_token_object, CK_OBJECT_HANDLE *out)
{
	struct object_template template = { .count = 0 };
	CK_ATTRIBUTE protection[] = {
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, is_token_object),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, true),
		KEY_ATTRIBUTE_BOOL(CKA_SENSITIVE, true),
		KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, import->is_extractable),
	};
	add_attributes(&template, KEY_TEMPLATE(protection));
	add_attributes(&template, import->secrets.list, import->secrets.count);
	return make_key(import, session, &import->key, &template, out);
}

CK_RV import_try_key(const struct import *import, const struct key_session *session,
                     CK_OBJECT_HANDLE *out)
{
	return make_protected_key(import, session, false, out);
}

enum err import_explain_key(const struct import *import, CK_RV rv, struct complaint *complaint)
{
	const struct parameter_set *set = parameter_set_of(&import->key);
	if (set && (rv == CKR_ATTRIBUTE_VALUE_INVALID || rv == CKR_ATTRIBUTE_TYPE_INVALID ||
	            rv == CKR_PARAMETER_SET_NOT_SUPPORTED))
		return complain(complaint, ERR_REFUSED,
		                "%s: the key is damaged, or too few members have "
		                "%s; " KEY_POST_QUANTUM_REMEDY,
		                import->source, set->name);
	if (rv != CKR_ATTRIBUTE_VALUE_INVALID && rv != CKR_KEY_NOT_WRAPPABLE &&
	    rv != CKR_KEY_FUNCTION_NOT_PERMITTED)
		return key_explain(rv, complaint, "%s: the key cannot be imported", import->source);
	if (curve_algorithm(attribute_list_bytes(&import->public_key, CKA_EC_PARAMS)))
		return complain(complaint, ERR_REFUSED,
		                "%s: the cluster's tokens cannot store keys on this curve; SoftHSM "
		                "needs node_generated, see cratond.conf(5)",
		                import->source);
	return complain(complaint, ERR_REFUSED,
	                "%s: the cluster's tokens cannot store a key of this type or size%s; "
	                "`craton status` shows what they lack",
	                import->source,
	                rv == CKR_ATTRIBUTE_VALUE_INVALID ? ", or the key is damaged" : "");
}

CK_RV import_create_key(const struct import *import, const struct key_session *session,
                        bool *is_beaten)
{
	CK_OBJECT_HANDLE key = 0;
	CK_ATTRIBUTE place[] = {
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, CK_TRUE),
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS,
		                     attribute_list_ulong(&import->key, CKA_CLASS, CKO_DATA)),
		{ CKA_LABEL, (void *)import->label.data, import->label.size },
	};
	CK_RV rv = make_protected_key(import, session, true, &key);
	return rv == CKR_OK ? yield_to_older(session, key, KEY_TEMPLATE(place), is_beaten) : rv;
}

/* The public key has the uses that are the counterparts of the private key's. */
static CK_RV make_public_key(const struct import *import, const struct key_session *session,
                             CK_OBJECT_HANDLE *out)
{
	struct object_template template = { .count = 0 };
	CK_ATTRIBUTE flags[] = {
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, false),
		KEY_ATTRIBUTE_BOOL(CKA_VERIFY, attribute_list_bool(&import->key, CKA_SIGN, true)),
		KEY_ATTRIBUTE_BOOL(CKA_VERIFY_RECOVER,
		                   attribute_list_bool(&import->key, CKA_SIGN_RECOVER, false)),
		KEY_ATTRIBUTE_BOOL(CKA_ENCRYPT,
		                   attribute_list_bool(&import->key, CKA_DECRYPT, false)),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP, attribute_list_bool(&import->key, CKA_UNWRAP, false)),
	};
	CK_ATTRIBUTE encapsulates = KEY_ATTRIBUTE_BOOL(CKA_ENCAPSULATE, true);
	add_attributes(&template, KEY_TEMPLATE(flags));
	if (attribute_list_bool(&import->key, CKA_DECAPSULATE, false))
		add_attributes(&template, &encapsulates, 1);
	return make_key(import, session, &import->public_key, &template, out);
}

/* Its place is its value and the id, so no other public key can stand in for it. */
CK_RV import_create_public_key(const struct import *import, const struct key_session *session,
                               CK_OBJECT_HANDLE *created)
{
	const Craton__Attribute *part = key_parts_find_distinct(&import->public_key);
	CK_ATTRIBUTE place[] = {
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_PUBLIC_KEY),
		{ CKA_ID, (void *)import->id.data, import->id.size },
		{ part->type, part->value.data, part->value.len },
	};
	struct key_handles found;
	bool is_beaten = false;
	CK_RV rv = key_slot_find(KEY_SLOT(session), KEY_TEMPLATE(place), &found);
	free(found.list);
	if (rv == CKR_OK && !found.count &&
	    (rv = make_public_key(import, session, created)) == CKR_OK)
		rv = yield_to_older(session, *created, KEY_TEMPLATE(place), &is_beaten);
	*created = is_beaten ? 0 : *created;
	return rv;
}

/* ---- certificates */

struct subject_text import_format_name(const X509_NAME *name)
{
	struct subject_text subject;
	BIO *bio = BIO_new(BIO_s_mem());
	char *text = "";
	if (bio && X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB) >= 0 &&
	    BIO_write(bio, "", 1) == 1)
		BIO_get_mem_data(bio, &text);
	escape_controls(subject.text, sizeof subject.text, text);
	BIO_free(bio);
	return subject;
}

struct subject_text import_format_subject(const X509 *certificate)
{
	return import_format_name(X509_get_subject_name(certificate));
}

static CK_RV create_once(const struct key_session *session, CK_ATTRIBUTE *template, size_t count,
                         size_t place_count, bool *is_created)
{
	struct key_handles found;
	CK_OBJECT_HANDLE object = 0;
	bool is_beaten = false;
	CK_RV rv = key_slot_find(KEY_SLOT(session), template, place_count, &found);
	free(found.list);
	if (rv != CKR_OK || found.count)
		return rv;
	rv = session->p11->C_CreateObject(session->handle, template, count, &object);
	if (rv == CKR_OK)
		rv = yield_to_older(session, object, template, place_count, &is_beaten);
	*is_created = !is_beaten;
	return rv;
}

/* An authority's certificate serves all keys below it. Programs find it by its subject, and would
 * take it for the key's own if it had the key's name. */
CK_RV import_create_certificate(const struct import *import, const struct key_session *session,
                                X509 *certificate, const struct bytes *label, bool *is_created)
{
	struct subject_text text = import_format_subject(certificate);
	unsigned char *value = NULL, *subject = NULL, *issuer = NULL, *serial = NULL;
	CK_ULONG value_size = (CK_ULONG)i2d_X509(certificate, &value),
		 serial_size = (CK_ULONG)i2d_ASN1_INTEGER(X509_get0_serialNumber(certificate),
	                                                  &serial);
	CK_ULONG subject_size = (CK_ULONG)i2d_X509_NAME(X509_get_subject_name(certificate),
	                                                &subject);
	CK_ULONG issuer_size = (CK_ULONG)i2d_X509_NAME(X509_get_issuer_name(certificate), &issuer);
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_BOOL(CKA_TOKEN, true),
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_CERTIFICATE),
		{ CKA_VALUE, value, value_size },
		{ CKA_SUBJECT, subject, subject_size },
		{ CKA_ID, (void *)import->id.data, label ? import->id.size : 0 },
		{ CKA_LABEL, label ? (void *)label->data : text.text,
		  label ? label->size : strlen(text.text) },
		KEY_ATTRIBUTE_BOOL(CKA_PRIVATE, false),
		KEY_ATTRIBUTE_NUMBER(CKA_CERTIFICATE_TYPE, CKC_X_509),
		{ CKA_ISSUER, issuer, issuer_size },
		{ CKA_SERIAL_NUMBER, serial, serial_size },
	};
	*is_created = false;
	CK_RV rv = value && subject && issuer && serial
	                   ? create_once(session, KEY_TEMPLATE(template), label ? 6 : 4, is_created)
	                   : CKR_HOST_MEMORY;
	OPENSSL_free(value);
	OPENSSL_free(subject);
	OPENSSL_free(issuer);
	OPENSSL_free(serial);
	return rv;
}
