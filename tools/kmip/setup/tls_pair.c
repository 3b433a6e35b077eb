#include "common/pki/pair_files.h"
#include "tools/kmip/cipher_suites.h"
#include "tools/kmip/setup/setup_private.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/x509.h>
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

static enum err save_key(const struct kmip_setup *setup, const struct kmip_tls_pair *pair)
{
	struct secret *text = NULL;
	enum err err = pki_key_encode(pair->key, &text, setup->complaint);
	if (err == ERR_OK)
		err = file_save(pair->key_file, (struct bytes){ text->data, text->size },
		                &(struct file_options){ .access = pair->access }, setup->complaint);
	secret_destroy(text);
	return err;
}

/* The key is written first, so a certificate without its key is never the result of a kill. */
static enum err provide_key(const struct kmip_setup *setup, struct kmip_tls_pair *pair)
{
	if (file_check_leftover(pair->key_file, setup->complaint) != ERR_OK)
		return ERR_CONFIG;
	if (!path_is_absent(pair->key_file) || !path_is_absent(pair->certificate_file))
		return pki_key_load(pair->key_file, NULL, &pair->key, setup->complaint);

	enum err err = generate_key(setup, &pair->key);
	return err == ERR_OK ? save_key(setup, pair) : err;
}

/* The administrator may have supplied the key, with another owner. */
static enum err certify_key(const struct kmip_setup *setup, const struct kmip_tls_pair *pair)
{
	int fd = file_open(pair->key_file, O_RDONLY | O_NONBLOCK, 0);
	bool is_set = fd >= 0 && fchown(fd, pair->access.user, pair->access.group) == 0 &&
	              fchmod(fd, pair->access.mode) == 0;
	if (fd >= 0)
		close(fd);
	if (!is_set)
		return complain(setup->complaint, ERR_IO, "%s: its owner cannot be set: %s",
		                pair->key_file, file_strerror(errno));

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
	enum err err = file_check_links(pair->key_file, setup->complaint);
	if (err == ERR_OK)
		err = file_check_links(pair->certificate_file, setup->complaint);
	if (err == ERR_OK)
		err = generate_next_key(setup, pair);
	if (err != ERR_OK)
		return err;
	return pki_make_self_signed(pair->key, &pair->wanted, &pair->chain, setup->complaint);
}

bool kmip_tls_files_match(const char *key_file, const char *certificate_file)
{
	struct kmip_tls_pair present = { .key = NULL };
	struct complaint ignored;
	bool is_matching = pki_key_load(key_file, NULL, &present.key, &ignored) == ERR_OK &&
	                   pki_certificates_read(certificate_file, &present.chain, &ignored) ==
	                           ERR_OK &&
	                   pki_chain_has_key(present.chain, present.key);
	kmip_tls_pair_finish(&present);
	return is_matching;
}

/* A killed renewal of release 0.5.0 can leave the new key in place, and its certificate in
 * FILE.next. Any other file of that name may be the operator's. */
static void remove_former_draft(const struct kmip_tls_pair *pair)
{
	struct path next = path_format("%s.next", pair->certificate_file);
	if (kmip_tls_files_match(pair->key_file, next.text) &&
	    !kmip_tls_files_match(pair->key_file, pair->certificate_file))
		unlink(next.text);
}

enum err kmip_tls_pair_install(const struct kmip_setup *setup, const struct kmip_tls_pair *pair,
                               bool keeps_access)
{
	struct pki_pair files = {
		.certificate_file = pair->certificate_file,
		.key_file = pair->key_file,
		.chain = pair->chain,
		.key = pair->key,
		.certificate_access = FILE_ACCESS(0644, FILE_TRY_OWNER),
		.key_access = pair->access,
	};
	files.key_access.rule = keeps_access ? FILE_KEEP_READERS : FILE_RESET_ACCESS;

	/* A new owner of the key must be able to read the certificate. */
	struct stat key;
	bool has_new_owner = setup->options->user &&
	                     (stat(pair->key_file, &key) != 0 || key.st_uid != pair->access.user);
	if (has_new_owner || !keeps_access)
		files.certificate_access.rule = FILE_RESET_ACCESS;

	remove_former_draft(pair);
	return pki_pair_save(&files, setup->complaint);
}

void kmip_tls_pair_finish(struct kmip_tls_pair *pair)
{
	EVP_PKEY_free(pair->key);
	pki_certificates_free(pair->chain);
}
