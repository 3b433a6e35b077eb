#include "common/pki/pair_files.h"
#include "common/pki/authority_change.h"
#include <string.h>

/* Either `certificates` or `key` may be NULL. */
static enum err write_draft(const struct pki_pair *pair, const pki_certificates *certificates,
                            const EVP_PKEY *key, struct file_draft *out,
                            struct complaint *complaint)
{
	struct buf text = { .size_max = PKI_CERTIFICATES_SIZE_MAX };
	struct secret *key_text = NULL;
	enum err err = pki_certificates_encode(certificates, &text, complaint);
	if (err == ERR_OK && key)
		err = pki_key_encode(key, &key_text, complaint);
	if (key_text)
		buf_add(&text, key_text->data, key_text->size);
	if (text.failed)
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");

	const char *path = key ? pair->key_file : pair->certificate_file;
	struct file_options options = { .access = key ? pair->key_access
		                                      : pair->certificate_access };
	struct bytes content = { text.data, text.size };
	if (err == ERR_OK && !file_draft_write(path, content, &options, out))
		err = file_report(path, complaint);

	secret_destroy(key_text);
	buf_finish(&text);
	return err;
}

/* If the certificate's file is missing or damaged, there is no working pair to preserve. */
static enum err draft_both_certificates(const struct pki_pair *pair, struct file_draft *out,
                                        struct complaint *complaint)
{
	struct complaint ignored;
	pki_certificates *present = NULL;
	if (pki_certificates_read(pair->certificate_file, &present, &ignored) != ERR_OK)
		return ERR_OK;

	pki_certificates *both = authority_list_combine(present, pair->chain, NULL);
	enum err err = both ? write_draft(pair, both, NULL, out, complaint)
	                    : complain(complaint, ERR_NO_MEMORY, "out of memory");
	pki_certificates_free(both);
	pki_certificates_free(present);
	return err;
}

enum err pki_pair_write(const struct pki_pair *pair, struct pki_pair_drafts *out,
                        struct complaint *complaint)
{
	memset(out, 0, sizeof *out);

	bool is_one_file = pair->key_file &&
	                   file_is_same_place(pair->certificate_file, pair->key_file);
	if (is_one_file && !pair->key)
		return complain(
			complaint, ERR_CONFIG,
			"%s also holds the private key, which a new certificate would erase; "
			"give the key a file of its own",
			pair->certificate_file);
	if (is_one_file || !pair->key)
		return write_draft(pair, pair->chain, pair->key, &out->certificate, complaint);

	enum err err = write_draft(pair, pair->chain, NULL, &out->certificate, complaint);
	if (err == ERR_OK)
		err = draft_both_certificates(pair, &out->both_certificates, complaint);
	if (err == ERR_OK)
		err = write_draft(pair, NULL, pair->key, &out->key, complaint);
	return err;
}

enum err pki_pair_commit(struct pki_pair_drafts *drafts, struct complaint *complaint)
{
	struct file_draft *steps[] = { &drafts->both_certificates, &drafts->key,
		                       &drafts->certificate, NULL };
	for (size_t i = 0; steps[i]; i++)
		if (!file_draft_commit(steps[i]))
			return file_report(steps[i]->place.path.text, complaint);
	return ERR_OK;
}

void pki_pair_close(struct pki_pair_drafts *drafts)
{
	file_draft_close(&drafts->both_certificates);
	file_draft_close(&drafts->key);
	file_draft_close(&drafts->certificate);
}

enum err pki_pair_save(const struct pki_pair *pair, struct complaint *complaint)
{
	struct pki_pair_drafts drafts;
	enum err err = pki_pair_write(pair, &drafts, complaint);
	if (err == ERR_OK)
		err = pki_pair_commit(&drafts, complaint);
	pki_pair_close(&drafts);
	return err;
}
