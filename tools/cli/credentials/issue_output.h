/*
 * Writes the files of a newly issued identity (certificate, key, authorities and settings) to the
 * folder, archive or file that --output names.
 */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/path.h"
#include "common/pki/certificate.h"
#include "common/wire/transport/tls.h"
#include <sys/types.h>

#define SYSTEM_FOLDER "/etc/craton"
#define OUTPUT_FILES_MAX 5
#define OUTPUT_NAME_SIZE (IDENTITY_TEXT_SIZE + 8)

enum output_form {
	OUTPUT_FOLDER,

	/* The output is FILE.tar, an archive that holds the files without any folder. */
	OUTPUT_ARCHIVE,

	/* The output is FILE.pem or FILE.crt, which holds only the certificate and its chain. */
	OUTPUT_CERTIFICATE,
};

enum output_role {
	OUTPUT_ROLE_KEY,
	OUTPUT_ROLE_CERTIFICATE,
	OUTPUT_ROLE_AUTHORITY,
	OUTPUT_ROLE_SETTINGS
};

struct output_file {
	char name[OUTPUT_NAME_SIZE];
	enum output_role role;

	/* The file's contents. The caller keeps them valid until the output is written. */
	struct bytes content;
};

struct issue_output {
	enum output_form form;
	char path[PATH_MAX];

	/*
	 * The folder that receives the output: `path` itself, or the folder that contains `path`.
	 */
	char folder[PATH_MAX];

	/* The base of the names of the certificate and key files, such as "client-web". */
	char stem[IDENTITY_TEXT_SIZE];

	/*
	 * The name or number of the user who is to own the key file. If it is NULL, output_write
	 * chooses the owner.
	 */
	const char *user;

	/*
	 * The default owner of the key file in an archive and below SYSTEM_FOLDER, or NULL if this
	 * kind of identity has none.
	 */
	const char *service_user;

	/* True if existing files may be replaced (--force). */
	bool may_replace;

	struct output_file files[OUTPUT_FILES_MAX];
	size_t count;
};

/*
 * Initialises `output` without files, and chooses its form from `path`. `user` is the owner for the
 * key file, or NULL. Returns ERR_CONFIG if the path or the user cannot be used.
 */
enum err output_init(struct issue_output *output, const char *path, const struct identity *identity,
                     const char *user, bool may_replace, struct complaint *complaint);

/* Looks up a user's name, or parses a number. Returns false if this host has no such name. */
bool output_find_user(const char *user, uid_t *uid);

/* Adds a file to the output, named `name` followed by `suffix`. `content` is not copied. */
void output_add(struct issue_output *output, const char *name, const char *suffix,
                enum output_role role, struct bytes content);

/* Returns the path of the file in output->folder that is named `name` followed by `suffix`. */
struct path output_locate(const struct issue_output *output, const char *name, const char *suffix);

/* Creates output->folder with mode 0755, regardless of the umask. */
enum err output_make_folder(const struct issue_output *output, struct complaint *complaint);

/*
 * Checks the destination without changing it. Returns ERR_CONFIG if the folder is not writable, if
 * a file with other contents would be replaced while `may_replace` is false, or if a new key would
 * replace another user's file while `user` is NULL.
 */
enum err output_check(const struct issue_output *output, struct complaint *complaint);

/* Returns ERR_CONFIG if the file `path` belongs to another user, for whom the key is not meant. */
[[nodiscard]] enum err output_check_owner(const struct issue_output *output, const char *path,
                                          struct complaint *complaint);

/* Writes and removes a file of the output's size. Returns ERR_IO if the disk does not take it. */
[[nodiscard]] enum err output_check_space(const struct issue_output *output,
                                          struct complaint *complaint);

/*
 * Writes the files. `chain` and `key` are those that were added as text; `key` may be NULL. A full
 * disk replaces no file except FILE.old, and signals are blocked until the end. A new key file gets
 * mode 0600, and other new files 0644. Replaced files keep their access, unless the key goes to
 * another user. An archive never does. Replaced settings are kept as FILE.old.
 */
enum err output_write(const struct issue_output *output, const pki_certificates *chain,
                      const EVP_PKEY *key, struct complaint *complaint);
