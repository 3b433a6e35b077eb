/* craton authority encrypt. During a change of authority the folder has two keys. Both get the new
 * passphrase, because other commands take only one. */
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/base/secret_text.h"
#include "common/base/terminal/prompt.h"
#include "common/base/write/place.h"
#include "tools/cli/certificate/changeover.h"
#include "tools/cli/command.h"
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* A folder can have the keys of the present, the previous and the next authority. */
#define KEYS_MAX 3

struct authority_encryption {
	/* The key files, with links resolved. */
	struct path paths[KEYS_MAX];
	struct authority keys[KEYS_MAX];
	size_t count;

	struct secret *new_passphrase;
};

static enum err add_key_file(struct authority_encryption *job, const char *path,
                             struct complaint *complaint)
{
	char uri[AUTHORITY_URI_SIZE];
	struct stat file;
	if (path_is_absent(path) || authority_read_uri(path, uri))
		return ERR_OK;

	if (stat(path, &file) != 0 || !S_ISREG(file.st_mode) || file.st_uid != geteuid())
		return complain(complaint, ERR_CONFIG,
		                "%s: is not a regular file of this user; run the command as the "
		                "key's owner",
		                path);

	job->paths[job->count++] = file_resolve(path);
	return file_check_links(path, complaint);
}

static enum err find_key_files(struct authority_encryption *job, const struct options *options,
                               struct complaint *complaint)
{
	char settings[PATH_MAX];
	struct authority_files files;
	struct changeover changeover;
	enum err err = authority_find(options->authority, admin_conf_find(options->conf, settings),
	                              &files, complaint);
	if (err != ERR_OK)
		return err;

	err = changeover_open(&files, NULL, &changeover, complaint);
	const char *paths[KEYS_MAX] = { files.key, changeover.previous.key, changeover.next.key };
	for (size_t i = 0; err == ERR_OK && i < COUNT(paths); i++)
		err = add_key_file(job, paths[i], complaint);
	changeover_close(&changeover);

	if (err == ERR_OK && !job->count)
		return complain(
			complaint, ERR_CONFIG,
			"%s has no key to encrypt: it is in a token, or with a company's PKI",
			files.folder);
	return err;
}

static enum err read_new_passphrase(const char *file, struct secret **out,
                                    struct complaint *complaint)
{
	if (file)
		return secret_text_load(file, NULL, NULL, 1, PKI_PASSPHRASE_SIZE_MAX, out,
		                        complaint);

	enum err err = prompt_new_secret("New passphrase of the authority's key", 1,
	                                 PKI_PASSPHRASE_SIZE_MAX, out, complaint);
	if (err == ERR_CONFIG)
		return complain(
			complaint, err,
			"the new passphrase is missing or too long; type it on a terminal, or "
			"give --new-passphrase-file FILE");
	return err;
}

/* The new passphrase is tried first, because an interrupted run may have changed one of the keys.
 */
static enum err open_keys(struct authority_encryption *job, const char *passphrase_file,
                          struct complaint *complaint)
{
	const struct authority changed = { .passphrase = job->new_passphrase };
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < job->count; i++)
		err = authority_open_key(&job->keys[i], job->paths[i].text, passphrase_file,
		                         &changed, complaint);
	return err;
}

static enum err save_keys(const struct authority_encryption *job, struct complaint *complaint)
{
	for (size_t i = 0; i < job->count; i++) {
		const char *path = job->paths[i].text;
		enum err err = pki_key_save_encrypted(job->keys[i].key, job->new_passphrase, path,
		                                      complaint);
		if (err != ERR_OK)
			return err;

		printf("Encrypted %s.\n", path);
		json_append(json_result_list("keys"), json_from_text(path));
	}

	printf("Earlier copies of the folder are unchanged. The timer that runs `craton "
	       "certificate renew --due` needs the new passphrase in its --passphrase-file.\n");
	return ERR_OK;
}

COMMAND(authority_encrypt_run)(const struct options *options, struct complaint *complaint)
{
	struct authority_encryption job = { .count = 0 };
	enum err err = find_key_files(&job, options, complaint);
	if (err == ERR_OK)
		err = read_new_passphrase(options->new_passphrase_file, &job.new_passphrase,
		                          complaint);
	if (err == ERR_OK)
		err = open_keys(&job, options->passphrase_file, complaint);
	if (err == ERR_OK)
		err = save_keys(&job, complaint);

	for (size_t i = 0; i < job.count; i++)
		authority_close(&job.keys[i]);
	secret_destroy(job.new_passphrase);
	return err;
}
