/* The place that --output names, and the files of one identity that go there. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/path.h"
#include "common/wire/transport/tls.h"

#define SYSTEM_FOLDER "/etc/craton"
#define OUTPUT_FILES_MAX 5
#define OUTPUT_NAME_SIZE (IDENTITY_TEXT_SIZE + 8)

enum output_form {
	OUTPUT_FOLDER,
	OUTPUT_ARCHIVE,     /* FILE.tar, without folders in it */
	OUTPUT_CERTIFICATE, /* FILE.pem or FILE.crt: the certificate and its chain alone */
};

enum output_role { OUTPUT_ROLE_KEY, OUTPUT_ROLE_CERTIFICATE, OUTPUT_ROLE_OTHER };

struct output_file {
	char name[OUTPUT_NAME_SIZE];
	enum output_role role;
	struct bytes content; /* borrowed */
};

struct issue_output {
	enum output_form form;
	char path[PATH_MAX];
	char folder[PATH_MAX];         /* the path itself, or the folder that it is in */
	char stem[IDENTITY_TEXT_SIZE]; /* "client-web" */
	const char *user; /* the key's owner, a name or a number; NULL: see output_write */
	/* its default in an archive and below SYSTEM_FOLDER; NULL: none */
	const char *service_user;
	bool may_replace;
	struct output_file files[OUTPUT_FILES_MAX];
	size_t count;
};

/* ERR_CONFIG for a path or a user that cannot be used. `user` may be NULL. */
enum err output_init(struct issue_output *output, const char *path, const struct identity *identity,
                     const char *user, bool may_replace, struct complaint *complaint);
/* The file's name is `name` followed by `suffix`. */
void output_add(struct issue_output *output, const char *name, const char *suffix,
                enum output_role role, struct bytes content);
/* `name` and `suffix` in output->folder. */
struct path output_locate(const struct issue_output *output, const char *name, const char *suffix);
/* Creates output->folder with mode 0755, whatever the umask is. */
enum err output_make_folder(const struct issue_output *output, struct complaint *complaint);

/* ERR_CONFIG if the folder cannot be written, or if a file with other contents would be replaced
 * without may_replace. Changes nothing. */
enum err output_check(const struct issue_output *output, struct complaint *complaint);
/* Writes all files or none; signals wait until it is done. A key has mode 0600, and other files
 * 0644. Without `user`, a key that replaces another keeps its owner, group and mode. */
enum err output_write(const struct issue_output *output, struct complaint *complaint);
