#include "node/tls/tls_renewal.h"
#include "node/tls/tls_files.h"
#include "common/pki/csr.h"
#include <openssl/err.h>
#include <openssl/x509.h>
#include <stdio.h>

/* ---- Keys */

static enum err create_next_key(const struct node_config *config, EVP_PKEY **out,
                                struct complaint *complaint)
{
	EVP_PKEY *present = NULL;
	struct secret *text = NULL;
	enum err err = tls_files_read_key(config, &present, NULL) == ERR_OK
	                       ? pki_key_create_like(present, out, complaint)
	                       : pki_key_create(out, complaint);
	if (err == ERR_OK)
		err = pki_key_encode(*out, &text, complaint);
	if (err == ERR_OK)
		err = tls_files_save_next_key(config, text, complaint);

	secret_destroy(text);
	EVP_PKEY_free(present);
	return err;
}

/* Returns true if the node already uses `key` for TLS. That can be so for the key of the last
 * signing request, if the node was killed after it had installed that key's certificate but before
 * it had deleted the key's file. */
static bool is_present_key(const struct node_config *config, const EVP_PKEY *key)
{
	EVP_PKEY *present = NULL;
	bool is_same = tls_files_read_key(config, &present, NULL) == ERR_OK &&
	               EVP_PKEY_eq(present, key) == 1;
	EVP_PKEY_free(present);
	ERR_clear_error();
	return is_same;
}

enum err tls_renewal_make_request(const struct node_config *config, struct buf *out,
                                  struct complaint *complaint)
{
	struct identity identity = { .kind = IDENTITY_NODE };
	EVP_PKEY *key = NULL;
	snprintf(identity.name, sizeof identity.name, "%s", config->name);

	enum err err = tls_files_read_next_key(config, &key, complaint);
	if (err == ERR_NOT_FOUND || (err == ERR_OK && is_present_key(config, key))) {
		EVP_PKEY_free(key);
		key = NULL;
		err = create_next_key(config, &key, complaint);
	}

	if (err == ERR_OK)
		err = pki_csr_create(key, &identity, out, complaint);
	EVP_PKEY_free(key);
	return err;
}

/* ---- Certificates */

/* Finds the private key that `chain` certifies. It is either the key of the last signing request,
 * in which case *is_for_next is set to true, or the node's present key. The caller frees *out, also
 * after an error. */
static enum err find_certified_key(const struct node_config *config, const pki_certificates *chain,
                                   const char *name, EVP_PKEY **out, bool *is_for_next,
                                   struct complaint *complaint)
{
	enum err err = tls_files_read_next_key(config, out, complaint);
	*is_for_next = pki_certificates_have_key(chain, *out);
	if (err == ERR_IO || *is_for_next)
		return err;

	EVP_PKEY_free(*out);
	*out = NULL;
	err = tls_files_read_key(config, out, complaint);
	if (err == ERR_OK && !pki_certificates_have_key(chain, *out))
		err = complain(complaint, ERR_CONFIG,
		               "%s: not for the key of node %s or of its signing request; have a "
		               "new request signed",
		               name, config->name);
	return err;
}

/* Fills `texts` with the certificates of `chain` and their key. The caller frees both with
 * finish_texts, also after an error. */
static enum err prepare_texts(const struct node_config *config, struct bytes chain,
                              const char *name, struct tls_texts *texts, bool *is_for_next,
                              struct complaint *complaint)
{
	pki_certificates *certificates = NULL;
	EVP_PKEY *key = NULL;
	*texts = (struct tls_texts){ .key = NULL };
	buf_init(&texts->certificate, PKI_CERTIFICATES_SIZE_MAX);

	enum err err = pki_certificates_parse(chain.data, chain.size, name, &certificates,
	                                      complaint);
	if (err != ERR_OK)
		return err;

	err = find_certified_key(config, certificates, name, &key, is_for_next, complaint);
	if (err == ERR_OK)
		err = pki_certificates_encode(certificates, &texts->certificate, complaint);
	if (err == ERR_OK)
		err = pki_key_encode(key, &texts->key, complaint);

	EVP_PKEY_free(key);
	pki_certificates_free(certificates);
	return err;
}

static void finish_texts(struct tls_texts *texts)
{
	secret_destroy(texts->key);
	buf_finish(&texts->certificate);
}

enum err tls_renewal_try(const struct node_config *config, struct bytes chain, const char *name,
                         struct tls **out, struct complaint *complaint)
{
	struct tls_texts texts;
	bool is_for_next = false;
	enum err err = prepare_texts(config, chain, name, &texts, &is_for_next, complaint);
	if (err == ERR_OK)
		err = tls_files_try(config, &texts, name, out, complaint);

	finish_texts(&texts);
	return err;
}

enum err tls_renewal_install(const struct node_config *config, struct bytes chain, const char *name,
                             struct complaint *complaint)
{
	struct tls_texts texts;
	bool is_for_next = false;
	enum err err = prepare_texts(config, chain, name, &texts, &is_for_next, complaint);
	if (err == ERR_OK)
		err = tls_files_save(config, TLS_FILE_CERTIFICATE, &texts, name, complaint);
	if (err == ERR_OK && is_for_next)
		tls_files_remove(config, TLS_FILE_NEXT_KEY);

	finish_texts(&texts);
	return err;
}

/* ---- Authorities */

static enum err parse_optional(struct bytes text, pki_certificates **out,
                               struct complaint *complaint)
{
	return text.size ? pki_certificates_parse(text.data, text.size, "the change of authorities",
	                                          out, complaint)
	                 : ERR_OK;
}

static enum err encode_changed_list(const pki_certificates *present,
                                    const struct authority_change *change, struct buf *out,
                                    bool *differs, struct complaint *complaint)
{
	pki_certificates *added = NULL, *removed = NULL, *list = NULL;
	enum err err = parse_optional(change->added, &added, complaint);
	if (err == ERR_OK)
		err = parse_optional(change->removed, &removed, complaint);
	if (err == ERR_OK && !(list = authority_list_combine(present, added, removed)))
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK && sk_X509_num(list) == 0)
		err = complain(complaint, ERR_CONFIG,
		               "the node would trust no authority; add the new one first");

	if (err == ERR_OK)
		err = pki_certificates_encode(list, out, complaint);
	if (differs)
		*differs = !authority_list_has_all(present, list) ||
		           !authority_list_has_all(list, present);

	pki_certificates_free(list);
	pki_certificates_free(removed);
	pki_certificates_free(added);
	return err;
}

/* Applies a signed `change` to the list of trusted certificate authorities and saves the list, or
 * only tries the change if `would_differ` is not NULL. The present authorities are read from the
 * files, and not taken from the running node, so that an edit which the operator has just made is
 * not overwritten. */
enum err tls_renewal_change_authorities(const struct node_config *config,
                                        const struct authority_change *change,
                                        struct bytes signature, bool *would_differ,
                                        struct complaint *complaint)
{
	static const char name[] = "the changed list of authorities";
	struct tls *tls = NULL;
	struct tls_credentials present = { .key = NULL };
	struct tls_texts texts = { .key = NULL };
	buf_init(&texts.authority, PKI_CERTIFICATES_SIZE_MAX);

	enum err err = node_load_tls(config, &tls, complaint);
	if (err == ERR_OK && !tls_get_credentials(tls, &present))
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK && !authority_change_is_signed(change, signature, present.authorities))
		err = complain(complaint, ERR_REFUSED,
		               "the change is not signed with the key of an authority that this "
		               "node trusts; make it in %s on its host",
		               config->authority_file);

	if (err == ERR_OK)
		err = encode_changed_list(present.authorities, change, &texts.authority,
		                          would_differ, complaint);
	if (err == ERR_OK)
		err = would_differ
		              ? tls_files_try(config, &texts, name, NULL, complaint)
		              : tls_files_save(config, TLS_FILE_AUTHORITY, &texts, name, complaint);

	buf_finish(&texts.authority);
	tls_release_credentials(&present);
	tls_destroy(tls);
	return err;
}
