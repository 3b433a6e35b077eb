#include "tools/cli/install/client_archive.h"
#include "common/base/array.h"
#include "common/base/text/shell_word.h"
#include <fnmatch.h>
#include <openssl/pem.h>
#include <string.h>

/* A section [client NAME] would lead out of the folder, so it is unknown here. */
static const struct config_group member_sections[] = {
	{ .kind = "member",
	  .item_size = sizeof(struct client_member),
	  .offset_items = offsetof(struct client_config, members),
	  .offset_count = offsetof(struct client_config, member_count),
	  .count_min = 1,
	  .count_max = MEMBERS_MAX },
	{ .kind = NULL },
};

/* ---- files */

static enum err list_files(struct bytes data, struct client_archive *archive,
                           struct complaint *complaint)
{
	struct cursor rest = cursor_over(data.data, data.size);
	for (;;) {
		struct tar_member file;
		enum err err = tar_read_member(&rest, &file, complaint);
		if (err != ERR_OK)
			return err == ERR_NOT_FOUND ? ERR_OK : err;

		if (file.content.size > PKI_CERTIFICATES_SIZE_MAX)
			return complain(complaint, ERR_TOO_BIG, "\"%s\" is larger than 1 MiB",
			                file.name);
		if (archive->count == CLIENT_ARCHIVE_FILES_MAX)
			return complain(complaint, ERR_TOO_BIG, "it has more than %d files",
			                CLIENT_ARCHIVE_FILES_MAX);
		archive->files[archive->count++] = file;
	}
}

/* As in tar, a later file replaces an earlier one of the same name. */
static const struct tar_member *find_file(const struct client_archive *archive, const char *name)
{
	for (size_t i = archive->count; i > 0; i--)
		if (strcmp(archive->files[i - 1].name, name) == 0)
			return &archive->files[i - 1];
	return NULL;
}

struct bytes client_archive_get_file(const struct client_archive *archive, const char *name)
{
	const struct tar_member *file = find_file(archive, name);
	return file ? file->content : (struct bytes){ NULL, 0 };
}

static enum err refuse_other_role(const struct client_archive *archive, const char *source,
                                  struct complaint *complaint)
{
	struct shell_word word = shell_word_quote(source);
	if (find_file(archive, archive->settings_name))
		return ERR_OK;

	if (find_file(archive, "auditor.conf") || find_file(archive, "admin.conf"))
		return complain(
			complaint, ERR_CONFIG,
			"%s is for an auditor or an administrator, not for a client; run as "
			"that user: mkdir -p -m 700 ~/craton-authority && tar -xf %s -C "
			"~/craton-authority",
			source, word.text);
	return ERR_OK;
}

/* ---- settings */

/* With another ending, the user's key could be named like settings that root reads. */
static bool is_tls_name(const char *name)
{
	return fnmatch("*.@(pem|crt|key)", name, FNM_EXTMATCH | FNM_PATHNAME | FNM_PERIOD) == 0;
}

static enum err check_settings(const struct client_config *config, struct complaint *complaint)
{
	const char *const names[] = { config->authority_file, config->certificate_file,
		                      config->key_file };
	if (!names[0] || !names[1] || !names[2])
		return complain(complaint, ERR_CONFIG,
		                "craton.conf lacks authority, certificate or key under [tls]");

	for (size_t i = 0; i < COUNT(names); i++) {
		if (!is_tls_name(names[i]))
			return complain(
				complaint, ERR_CONFIG,
				"craton.conf names \"%.200s\", which is not a .pem, .crt or "
				".key file in the client's own folder",
				names[i]);
		if (strcmp(names[i], names[(i + 1) % COUNT(names)]) == 0)
			return complain(complaint, ERR_CONFIG, "craton.conf names \"%.200s\" twice",
			                names[i]);
	}

	/* The renewal would connect to a socket with root's rights. */
	for (size_t i = 0; i < config->member_count; i++)
		if (strncmp(config->members[i].address_text, "unix:", strlen("unix:")) == 0)
			return complain(complaint, ERR_CONFIG,
			                "craton.conf names a Unix socket for member %s",
			                config->members[i].name);
	return ERR_OK;
}

static enum err parse_settings(struct client_archive *archive, struct complaint *complaint)
{
	const struct tar_member *file = find_file(archive, archive->settings_name);
	if (!file)
		return complain(complaint, ERR_CONFIG, "it has no craton.conf");

	struct config_warnings warnings = { .count = 0 };
	archive->settings = file->content;
	enum err err = config_parse(file->name, file->content.data, file->content.size,
	                            client_config_keys, member_sections, &archive->config,
	                            &warnings, complaint);
	return err == ERR_OK ? check_settings(&archive->config, complaint) : err;
}

/* ---- certificates and the key */

static enum err parse_certificates(const struct client_archive *archive, const char *name,
                                   pki_certificates **out, struct complaint *complaint)
{
	const struct tar_member *file = find_file(archive, name);
	if (!file)
		return complain(complaint, ERR_CONFIG, "it has no %s", name);

	return pki_certificates_parse(file->content.data, file->content.size, name, out, complaint);
}

static enum err parse_key(struct client_archive *archive, struct complaint *complaint)
{
	const struct tar_member *file = find_file(archive, archive->config.key_file);
	if (!file)
		return ERR_OK;

	BIO *text = BIO_new_mem_buf(file->content.data, (int)file->content.size);
	if (text)
		archive->key = PEM_read_bio_PrivateKey_ex(text, NULL, pki_give_passphrase, NULL,
		                                          digest_context(), NULL);
	BIO_free(text);
	if (!archive->key)
		return complain(complaint, ERR_CONFIG, "%s is not a PEM key without a passphrase",
		                file->name);

	archive->user = file->user;
	return ERR_OK;
}

enum err client_archive_parse(struct bytes data, const char *source, struct client_archive *out,
                              struct complaint *complaint)
{
	const struct client_config *config = &out->config;
	struct complaint why = { "" };
	*out = (struct client_archive){ .count = 0 };

	enum err err = list_files(data, out, &why);
	out->is_backup = !find_file(out, "craton.conf") && find_file(out, "backup.conf");
	out->settings_name = out->is_backup ? "backup.conf" : "craton.conf";
	if (err == ERR_OK && refuse_other_role(out, source, complaint) != ERR_OK)
		return ERR_CONFIG;

	if (err == ERR_OK)
		err = parse_settings(out, &why);
	if (err == ERR_OK)
		err = parse_certificates(out, config->authority_file, &out->authorities, &why);
	if (err == ERR_OK)
		err = parse_certificates(out, config->certificate_file, &out->chain, &why);
	if (err == ERR_OK)
		err = pki_chain_describe(out->chain, config->certificate_file, &out->description,
		                         &why);
	if (err == ERR_OK)
		err = parse_key(out, &why);
	if (err == ERR_OK)
		return ERR_OK;

	return complain(complaint, err,
	                "%s: %s; use the archive of `craton client add NAME --output FILE.tar`, or "
	                "pack such files with `tar -cf FILE.tar -C FOLDER .`",
	                source, why.text);
}

void client_archive_finish(struct client_archive *archive)
{
	config_release(client_config_keys, member_sections, &archive->config);
	pki_certificates_free(archive->authorities);
	pki_certificates_free(archive->chain);
	EVP_PKEY_free(archive->key);
}

bool client_archive_uses_file(const struct client_archive *archive, const char *name)
{
	const struct client_config *config = &archive->config;
	return strcmp(name, archive->settings_name) == 0 ||
	       strcmp(name, config->authority_file) == 0 ||
	       strcmp(name, config->certificate_file) == 0 || strcmp(name, config->key_file) == 0;
}
