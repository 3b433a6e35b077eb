/* Signs and verifies the messages of an enrolment, and creates a joining host's provisional
 * certificate. Signing and verifying use the node's TLS context, so they follow a renewal and
 * accept the same certificates as TLS. */
#include "node/enrol/enrol_private.h"
#include "common/wire/transport/tls_texts.h"
#include "common/wire/transport/tls_trust.h"
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#define DAY_S 86400L
#define PROVISIONAL_DAYS 3650

/* Returns the digest for signing with `key`, or NULL for EdDSA, which has its own hash. */
static const char *choose_digest(const EVP_PKEY *key)
{
	return EVP_PKEY_is_a(key, "ED25519") || EVP_PKEY_is_a(key, "ED448") ? NULL : "SHA256";
}

static void append_der(const X509 *certificate, struct buf *out)
{
	int size = i2d_X509(certificate, NULL);
	uint8_t *at = size > 0 ? buf_extend(out, (size_t)size) : NULL;
	if (!at || i2d_X509(certificate, &at) != size)
		out->failed = true;
}

/* Signs `data` with the private key of `tls`. `out` gets the signature, the signer's certificate
 * and all intermediate certificates, because the verifier may know only the root. The intermediates
 * are taken from the TLS context's chain. That chain is complete, whether they were in the
 * certificate's file or in the authority's. */
bool enrol_sign(struct tls *tls, const struct bytes *data, struct buf *storage,
                struct enrol_signature *out)
{
	struct tls_credentials own;
	bool is_signed = tls_get_credentials(tls, &own);
	if (is_signed)
		append_der(sk_X509_value(own.chain, 0), storage);
	size_t certificate_end = storage->size;
	for (int i = 1; i < sk_X509_num(own.chain) - 1; i++)
		append_der(sk_X509_value(own.chain, i), storage);
	size_t chain_end = storage->size;

	is_signed = is_signed && pki_key_sign(own.key, choose_digest(own.key), *data, storage);
	tls_release_credentials(&own);
	ERR_clear_error();
	if (!is_signed)
		return false;

	out->certificate = (struct bytes){ storage->data, certificate_end };
	out->intermediates = (struct bytes){ storage->data + certificate_end,
		                             chain_end - certificate_end };
	out->value = (struct bytes){ storage->data + chain_end, storage->size - chain_end };
	return true;
}

static bool parse_der_list(const struct bytes *der, pki_certificates *out)
{
	const unsigned char *at = der->data;
	for (size_t left = der->size; left;) {
		const unsigned char *start = at;
		X509 *certificate = X509_new_ex(digest_context(), NULL);
		if (!certificate || !d2i_X509(&certificate, &at, (long)left) ||
		    !sk_X509_push(out, certificate)) {
			X509_free(certificate);
			return false;
		}
		left -= (size_t)(at - start);
	}
	return true;
}

/* Verifies `chain` against the authorities of `tls`. Returns X509_V_OK or an X509_V_ERR code. */
static int verify_chain(struct tls *tls, pki_certificates *chain)
{
	struct tls_credentials own;
	X509_STORE *store = X509_STORE_new();
	X509_STORE_CTX *check = X509_STORE_CTX_new_ex(digest_context(), NULL);
	int verdict = X509_V_ERR_OUT_OF_MEM;

	if (tls_get_credentials(tls, &own) && store && check &&
	    tls_trust_add(store, own.authorities) &&
	    X509_STORE_CTX_init(check, store, sk_X509_value(chain, 0), chain) == 1)
		verdict = X509_verify_cert(check) == 1 ? X509_V_OK
		                                       : X509_STORE_CTX_get_error(check);

	X509_STORE_CTX_free(check);
	X509_STORE_free(store);
	tls_release_credentials(&own);
	return verdict;
}

static enum err check_signer(struct tls *tls, pki_certificates *chain,
                             struct pki_description *signer, struct complaint *complaint)
{
	struct complaint ignored;
	int verdict = verify_chain(tls, chain);
	if (verdict != X509_V_OK)
		return complain(complaint, ERR_REFUSED,
		                "the message's certificate was not issued by this cluster's "
		                "authority, or is not valid today (%s); "
		                "compare [tls] authority and the clocks on both hosts",
		                X509_verify_cert_error_string(verdict));

	if (pki_chain_describe(chain, "the message", signer, &ignored) != ERR_OK ||
	    signer->identity.kind != IDENTITY_NODE)
		return complain(
			complaint, ERR_REFUSED,
			"the message's certificate is not a node certificate (craton:node:NAME)");
	return ERR_OK;
}

enum err enrol_verify(struct tls *tls, const struct bytes *data,
                      const struct enrol_signature *signature, struct pki_description *signer,
                      struct complaint *complaint)
{
	pki_certificates *chain = sk_X509_new_null();
	bool is_parsed = chain && parse_der_list(&signature->certificate, chain) &&
	                 sk_X509_num(chain) == 1 &&
	                 parse_der_list(&signature->intermediates, chain);
	enum err err = is_parsed ? check_signer(tls, chain, signer, complaint)
	                         : complain(complaint, ERR_REFUSED,
	                                    "the message's certificate can't be read");

	EVP_PKEY *key = err == ERR_OK ? X509_get0_pubkey(sk_X509_value(chain, 0)) : NULL;
	if (err == ERR_OK &&
	    !(key && pki_key_has_signed(key, choose_digest(key), *data, signature->value)))
		err = complain(complaint, ERR_REFUSED,
		               "the message was not signed by %s, whose certificate it shows",
		               signer->identity.name);

	pki_certificates_free(chain);
	ERR_clear_error();
	return err;
}

static bool fill_provisional(X509 *certificate, const char *name, EVP_PKEY *key)
{
	char uri[IDENTITY_TEXT_SIZE + 8];
	const char *digest = choose_digest(key);
	X509_NAME *subject = X509_NAME_new();
	snprintf(uri, sizeof uri, "URI:craton:node:%s", name);
	X509_EXTENSION *identity = X509V3_EXT_nconf_nid(NULL, NULL, NID_subject_alt_name, uri);

	bool is_filled =
		subject && identity && X509_set_version(certificate, X509_VERSION_3) &&
		ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1) &&
		X509_NAME_add_entry_by_NID(subject, NID_commonName, MBSTRING_ASC,
	                                   (const unsigned char *)INTRODUCTION_CODE_SUBJECT, -1, -1,
	                                   0) &&
		X509_set_subject_name(certificate, subject) &&
		X509_set_issuer_name(certificate, subject) &&
		X509_gmtime_adj(X509_getm_notBefore(certificate), -DAY_S) &&
		X509_gmtime_adj(X509_getm_notAfter(certificate), PROVISIONAL_DAYS * DAY_S) &&
		X509_set_pubkey(certificate, key) && X509_add_ext(certificate, identity, -1) &&
		X509_sign(certificate, key, digest ? digest_algorithm(digest) : NULL) > 0;

	X509_EXTENSION_free(identity);
	X509_NAME_free(subject);
	return is_filled;
}

enum err enrol_create_provisional_tls(const struct node_config *config, EVP_PKEY *key,
                                      struct tls **out, struct complaint *complaint)
{
	struct buf text;
	pki_certificates *chain = sk_X509_new_null();
	X509 *certificate = X509_new_ex(digest_context(), NULL);
	buf_init(&text, ENROL_TEXT_SIZE_MAX);

	bool is_made = chain && certificate && fill_provisional(certificate, config->name, key) &&
	               sk_X509_push(chain, certificate);
	enum err err =
		is_made ? pki_certificates_encode(chain, &text, complaint)
			: complain(complaint, ERR_CONFIG,
	                           "%s: OpenSSL cannot sign with this key; use an EC P-256 key",
	                           config->key_file);

	const struct tls_texts texts = { .authority = text, .certificate = text };
	if (err == ERR_OK)
		err = tls_create_from(&(struct tls_source){ config->key_file, config->key_file,
		                                            config->key_file, .texts = &texts },
		                      NULL, out, complaint);

	X509_free(certificate);
	sk_X509_free(chain);
	buf_finish(&text);
	ERR_clear_error();
	return err;
}
