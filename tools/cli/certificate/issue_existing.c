/* --if-missing for `craton client add` and `craton certificate issue`: finds a certificate that an
 * earlier run has issued, and that still works. */
#include "common/base/file.h"
#include "common/messages/bytes.h"
#include "common/pki/csr.h"
#include "common/status/render.h"
#include "common/wire/transport/identity.h"
#include "tools/cli/certificate/issue.h"
#include "tools/cli/credentials/records.h"
#include "tools/cli/tar.h"
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#define ARCHIVE_SIZE_MAX (4 << 20)

/* Sets *out to the key that the options ask for, or leaves it NULL if any key will do. */
static enum err load_wanted_key(const struct options *options, EVP_PKEY **out,
                                struct complaint *complaint)
{
	char *request = NULL;
	pki_certificates *chain = NULL;
	enum err err = ERR_OK;
	if (options->csr)
		err = pki_csr_read(options->csr, out, &request, complaint);
	else if (options->key)
		err = pki_key_load(options->key, options->passphrase_file, out, complaint);
	else if (options->certificate)
		err = pki_certificates_load(options->certificate, options->passphrase_file, &chain,
		                            complaint);

	if (chain)
		*out = X509_get_pubkey(sk_X509_value(chain, 0));
	pki_certificates_free(chain);
	free(request);
	return err;
}

static pki_certificates *read_archived_chain(const struct issue_output *output)
{
	struct path name = path_format("%s.pem", output->stem);
	pki_certificates *chain = NULL;
	struct buf data;
	buf_init(&data, ARCHIVE_SIZE_MAX);

	if (file_read(output->path, &data) == ERR_OK) {
		struct cursor rest = cursor_over(data.data, data.size);
		struct tar_member file;
		while (!chain && tar_read_member(&rest, &file, NULL) == ERR_OK)
			if (strcmp(file.name, name.text) == 0)
				/* `chain` stays NULL. */
				(void)pki_certificates_parse(file.content.data, file.content.size,
				                             file.name, &chain, NULL);
	}
	buf_finish(&data);
	return chain;
}

/* Returns NULL unless the output is complete. A folder's settings are written last. */
static pki_certificates *read_written_chain(const struct issuance *issuance)
{
	const struct issue_output *output = &issuance->output;
	if (output->form == OUTPUT_ARCHIVE)
		return read_archived_chain(output);

	struct path file = path_format("%s", output->path);
	if (output->form == OUTPUT_FOLDER) {
		if (issue_name_settings(issuance->identity.kind) && !issuance->previous.file)
			return NULL;
		file = output_locate(output, output->stem, ".pem");
	}

	pki_certificates *chain = NULL;
	(void)pki_certificates_read(file.text, &chain, NULL); /* `chain` stays NULL */
	return chain;
}

static bool is_revoked(const struct issuance *issuance, const char *identity,
                       const struct key_forms *key)
{
	if (!issuance->records)
		return false;

	const Craton__CertificateListReply *list = issuance->records->certificate_list;
	return certificate_find_revocation(list->entries, list->n_entries, identity, key) !=
	       CRATON__REVOCATION__NOT_REVOKED;
}

static bool is_working(const struct issuance *issuance, const char *identity,
                       pki_certificates *chain)
{
	struct key_forms key;
	pki_certificates *trusted = NULL;
	const char *file = issuance->config->authority_file;
	bool is_trusted = file && pki_certificates_read(file, &trusted, NULL) == ERR_OK &&
	                  pki_chain_verify(chain, trusted, &issuance->identity, "", NULL) == ERR_OK;
	pki_certificates_free(trusted);

	return is_trusted && pki_key_get_forms(X509_get0_pubkey(sk_X509_value(chain, 0)), &key) &&
	       !is_revoked(issuance, identity, &key);
}

static bool find_in_output(const struct issuance *issuance, const char *identity,
                           const EVP_PKEY *wanted)
{
	pki_certificates *chain = read_written_chain(issuance);
	bool is_found = chain && (!wanted || pki_chain_has_key(chain, wanted)) &&
	                is_working(issuance, identity, chain);
	if (is_found) {
		printf("%s has a valid certificate of %s already; no file was written.\n",
		       issuance->output.path, identity);
		records_put_json(json_result(), sk_X509_value(chain, 0));
		json_put_text(json_result(), "output", issuance->output.path);
	}
	pki_certificates_free(chain);
	return is_found;
}

static bool is_entry_working(const struct issuance *issuance, const Craton__CertificateInfo *entry)
{
	struct key_forms key = { .count = 1 };
	if (entry->key.len != SHA256_SIZE || !entry->recorded_ms || entry->revoked_ms ||
	    entry->expires_ms <= clock_wall_ms())
		return false;

	memcpy(key.hashes[0], entry->key.data, SHA256_SIZE);
	return records_is_trusted(issuance->records->certificate_list, entry) &&
	       !is_revoked(issuance, entry->identity, &key);
}

/* An archive is deleted once it is installed, so only the cluster remembers it. */
static bool find_in_records(const struct issuance *issuance, const char *identity,
                            const EVP_PKEY *wanted)
{
	uint8_t hash[SHA256_SIZE];
	if (issuance->output.form != OUTPUT_ARCHIVE || !path_is_absent(issuance->output.path) ||
	    !issuance->records || (wanted && !pki_key_hash(wanted, hash)))
		return false;

	const Craton__CertificateListReply *list = issuance->records->certificate_list;
	for (size_t i = 0; i < list->n_entries; i++) {
		const Craton__CertificateInfo *entry = list->entries[i];
		if (strcmp(entry->identity, identity) != 0 || !is_entry_working(issuance, entry) ||
		    (wanted && memcmp(entry->key.data, hash, SHA256_SIZE) != 0))
			continue;

		printf("%s has a certificate already, which is valid until %s; no archive was "
		       "written. For a further host or new files, leave out --if-missing.\n",
		       identity, status_format_date(entry->expires_ms).text);
		json_put_text(json_result(), "identity", identity);
		return true;
	}
	return false;
}

enum err issue_find_existing(struct issuance *issuance, struct complaint *complaint)
{
	char identity[IDENTITY_TEXT_SIZE];
	EVP_PKEY *wanted = NULL;
	identity_format_short(&issuance->identity, identity);

	enum err err = ERR_OK;
	if (issuance->options->if_missing)
		err = load_wanted_key(issuance->options, &wanted, complaint);
	if (issuance->options->if_missing && err == ERR_OK)
		issuance->is_kept = find_in_output(issuance, identity, wanted) ||
		                    find_in_records(issuance, identity, wanted);

	EVP_PKEY_free(wanted);
	json_put_bool(json_result(), "issued", !issuance->is_kept);
	return err;
}
