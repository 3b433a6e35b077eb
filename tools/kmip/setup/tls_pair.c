#include "common/base/file.h"
#include "tools/kmip/cipher_suites.h"
#include "tools/kmip/setup/setup_private.h"
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

/* Some older appliances accept no larger key. */
#define RSA_BITS ((size_t)2048)

static enum err generate_key(const struct kmip_setup *setup, EVP_PKEY **out)
{
	bool is_rsa = setup->settings->cipher_suites == KMIP_SUITES_LEGACY;
	if (setup->options->key_type)
		is_rsa = strcmp(setup->options->key_type, "rsa") == 0;
	if (!is_rsa)
		return pki_key_create(out, setup->complaint);

	*out = EVP_PKEY_Q_keygen(digest_context(), NULL, "RSA", RSA_BITS);
	if (!*out)
		return complain(setup->complaint, ERR_CONFIG,
		                "OpenSSL cannot generate an RSA key; check openssl.cnf");
	return ERR_OK;
}

static enum err save_key(const struct kmip_setup *setup, const struct kmip_tls_pair *pair,
                         bool keeps_access)
{
	struct secret *text = NULL;
	enum err err = pki_key_encode(pair->key, &text, setup->complaint);
	if (err != ERR_OK)
		return err;

	if (!keeps_access || path_is_absent(pair->key_file))
		err = kmip_setup_save_file(setup, pair->key_file,
		                           (struct bytes){ text->data, text->size }, pair->access);
	else if (file_replace(pair->key_file, text->data, text->size) != ERR_OK)
		err = complain(setup->complaint, ERR_IO, "%s: cannot be replaced: %s",
		               pair->key_file, strerror(errno));
	secret_destroy(text);
	return err;
}

/* The key is written first, so a certificate without its key is never the result of a kill. */
static enum err provide_key(const struct kmip_setup *setup, struct kmip_tls_pair *pair)
{
	if (!path_is_absent(pair->key_file) || !path_is_absent(pair->certificate_file))
		return pki_key_load(pair->key_file, NULL, &pair->key, setup->complaint);

	enum err err = generate_key(setup, &pair->key);
	return err == ERR_OK ? save_key(setup, pair, false) : err;
}

/* The administrator may have supplied the key, with another owner. */
static enum err certify_key(const struct kmip_setup *setup, const struct kmip_tls_pair *pair)
{
	if (kmip_setup_check_links(setup, pair->key_file) != ERR_OK)
		return ERR_REFUSED;
	if (chown(pair->key_file, pair->access.user, pair->access.group) != 0 ||
	    chmod(pair->key_file, pair->access.mode) != 0)
		return complain(setup->complaint, ERR_IO, "%s: its owner cannot be set: %s",
		                pair->key_file, strerror(errno));
	return pki_save_self_signed(pair->key, &pair->wanted, pair->certificate_file,
	                            setup->complaint);
}

enum err kmip_tls_pair_complete(const struct kmip_setup *setup, struct kmip_tls_pair *pair)
{
	const char *type = setup->options->key_type;
	enum err err = provide_key(setup, pair);
	if (err == ERR_OK && type && !EVP_PKEY_is_a(pair->key, type))
		return complain(setup->complaint, ERR_CONFIG,
		                "%s: is not an %s key; to replace it, run `%s --key-type %s`",
		                pair->key_file, type, pair->renewal.text, type);

	if (err == ERR_OK && path_is_absent(pair->certificate_file))
		err = certify_key(setup, pair);
	if (err == ERR_OK)
		err = pki_certificates_read(pair->certificate_file, &pair->chain, setup->complaint);
	if (err == ERR_NOT_FOUND || (err == ERR_OK && !pki_chain_has_key(pair->chain, pair->key)))
		return complain(
			setup->complaint, ERR_CONFIG,
			"%s: its key is not in %s; restore the key, or replace both with `%s`",
			pair->certificate_file, pair->key_file, pair->renewal.text);
	return err;
}

static enum err generate_next_key(const struct kmip_setup *setup, struct kmip_tls_pair *pair)
{
	pki_certificates *present = NULL;
	struct complaint ignored;
	EVP_PKEY *model = NULL;
	if (!setup->options->key_type &&
	    pki_certificates_read(pair->certificate_file, &present, &ignored) == ERR_OK)
		model = X509_get0_pubkey(sk_X509_value(present, 0));

	enum err err = model ? pki_key_create_like(model, &pair->key, setup->complaint)
	                     : generate_key(setup, &pair->key);
	pki_certificates_free(present);
	return err;
}

enum err kmip_tls_pair_prepare(const struct kmip_setup *setup, struct kmip_tls_pair *pair)
{
	enum err err = kmip_setup_check_links(setup, pair->key_file);
	if (err == ERR_OK)
		err = generate_next_key(setup, pair);
	if (err != ERR_OK)
		return err;
	return pki_make_self_signed(pair->key, &pair->wanted, &pair->chain, setup->complaint);
}

/* Both are written before either replaces its file, so a full disk leaves the present pair. */
enum err kmip_tls_pair_install(const struct kmip_setup *setup, const struct kmip_tls_pair *pair,
                               bool keeps_access)
{
	struct path next = path_format("%s.next", pair->certificate_file);
	enum err err = pki_certificates_save(pair->chain, next.text, setup->complaint);
	if (err == ERR_OK)
		err = save_key(setup, pair, keeps_access);
	if (err == ERR_OK && file_rename(next.text, pair->certificate_file) != ERR_OK)
		err = complain(setup->complaint, ERR_IO, "%s: cannot be replaced: %s",
		               pair->certificate_file, strerror(errno));

	unlink(next.text);
	return err;
}

void kmip_tls_pair_finish(struct kmip_tls_pair *pair)
{
	EVP_PKEY_free(pair->key);
	pki_certificates_free(pair->chain);
}
