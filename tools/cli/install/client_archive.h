/* The archive that `craton client add` writes, or `craton certificate issue` for the backup job.
 * Root reads it, so all of it is checked in memory before any file is written. */
#pragma once
#include "common/pki/certificate.h"
#include "common/wire/client_config.h"
#include "tools/cli/tar.h"

#define CLIENT_ARCHIVE_SIZE_MAX (4 << 20)
#define CLIENT_ARCHIVE_FILES_MAX 32

struct client_archive {
	struct tar_member files[CLIENT_ARCHIVE_FILES_MAX];
	size_t count;

	/* True if the settings are the backup job's. */
	bool is_backup;

	/* The name of the settings, craton.conf or backup.conf, and their text. */
	const char *settings_name;
	struct bytes settings;

	/* The parsed settings. The files of [tls] are three different names without a folder. */
	struct client_config config;

	pki_certificates *authorities, *chain;
	struct pki_description description;

	/* The key and its owner. Both are NULL if the client was made from a signing request. */
	EVP_PKEY *key;
	const char *user;
};

/* Parses `data`, which must outlive the result. It neither verifies the chain nor compares it with
 * the key. `source` is the archive's path, for messages. The caller calls client_archive_finish
 * also after an error. */
enum err client_archive_parse(struct bytes data, const char *source, struct client_archive *out,
                              struct complaint *complaint);

void client_archive_finish(struct client_archive *archive);

/* Returns the contents of the file `name`, which are empty if there is none. */
struct bytes client_archive_get_file(const struct client_archive *archive, const char *name);

/* Returns true if `name` is the settings or one of the files of their section [tls]. */
bool client_archive_uses_file(const struct client_archive *archive, const char *name);
