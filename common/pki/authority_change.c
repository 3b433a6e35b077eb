#include "common/pki/authority_change.h"
#include "common/pki/pki_private.h"
#include <openssl/err.h>
#include <string.h>
#include <time.h>

/* No certificate or revocation list begins like this, so the signature means nothing elsewhere. */
#define CONTEXT "craton authority change 1"
#define MESSAGE_SIZE_MAX ((size_t)3 * PKI_CERTIFICATES_SIZE_MAX)

static void encode_change(const struct authority_change *change, struct buf *out)
{
	buf_init(out, MESSAGE_SIZE_MAX);
	buf_add(out, CONTEXT, sizeof CONTEXT);
	buf_add_block(out, change->node, strlen(change->node));
	buf_add_block(out, change->challenge.data, change->challenge.size);
	buf_add_block(out, change->added.data, change->added.size);
	buf_add_block(out, change->removed.data, change->removed.size);
}

enum err authority_change_sign(const struct authority_change *change,
                               const struct authority *signer, struct buf *out,
                               struct complaint *complaint)
{
	struct buf message;
	encode_change(change, &message);
	enum err err = message.failed
	                       ? pki_report_openssl(complaint, "signing the change of authorities")
	                       : authority_sign(signer,
	                                        (struct bytes){ message.data, message.size }, out,
	                                        complaint);
	buf_finish(&message);
	return err;
}

static bool may_issue(X509 *authority)
{
	return X509_check_ca(authority) &&
	       ASN1_TIME_cmp_time_t(X509_get0_notAfter(authority), time(NULL)) > 0;
}

bool authority_change_is_signed(const struct authority_change *change, struct bytes signature,
                                const pki_certificates *authorities)
{
	struct buf message;
	bool is_signed = false;
	encode_change(change, &message);
	for (int i = 0;
	     signature.size && !message.failed && !is_signed && i < sk_X509_num(authorities); i++) {
		X509 *authority = sk_X509_value(authorities, i);
		EVP_PKEY *key = may_issue(authority) ? X509_get0_pubkey(authority) : NULL;
		is_signed = key && pki_key_has_signed(key, pki_name_digest(key),
		                                      (struct bytes){ message.data, message.size },
		                                      signature);
	}
	ERR_clear_error();
	buf_finish(&message);
	return is_signed;
}

/* Lists */

static bool add_others(pki_certificates *list, const pki_certificates *added,
                       const pki_certificates *except)
{
	for (int i = 0; i < sk_X509_num(added); i++) {
		X509 *certificate = sk_X509_value(added, i);
		if (!pki_certificates_contain(except, certificate) &&
		    !X509_add_cert(list, certificate, X509_ADD_FLAG_UP_REF | X509_ADD_FLAG_NO_DUP))
			return false;
	}
	return true;
}

pki_certificates *authority_list_combine(const pki_certificates *present,
                                         const pki_certificates *added,
                                         const pki_certificates *removed)
{
	pki_certificates *list = sk_X509_new_null();
	if (list && add_others(list, present, removed) && add_others(list, added, removed))
		return list;
	pki_certificates_free(list);
	return NULL;
}

bool authority_list_has_any(const pki_certificates *list, const pki_certificates *wanted)
{
	for (int i = 0; i < sk_X509_num(wanted); i++)
		if (pki_certificates_contain(list, sk_X509_value(wanted, i)))
			return true;
	return false;
}

bool authority_list_has_all(const pki_certificates *list, const pki_certificates *wanted)
{
	for (int i = 0; i < sk_X509_num(wanted); i++)
		if (!pki_certificates_contain(list, sk_X509_value(wanted, i)))
			return false;
	return true;
}

bool pki_certificates_have_key(const pki_certificates *certificates, const EVP_PKEY *key)
{
	bool is_found = false;
	for (int i = 0; key && !is_found && i < sk_X509_num(certificates); i++)
		is_found = X509_check_private_key(sk_X509_value(certificates, i), key);
	ERR_clear_error();
	return is_found;
}
