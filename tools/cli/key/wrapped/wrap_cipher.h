/* tools/keys/master.h for the commands: locked memory, complaints, and the checksum of slot-secret.
 * `name` is the master key's. */
#pragma once
#include "common/base/secret.h"
#include "tools/cli/key/master_name.h"
#include "tools/keys/master.h"

/* The version that wraps now. */
enum err wrap_find_newest(const struct key_session *session, const char *name,
                          struct key_version *out, struct complaint *complaint);
/* *line is the text of a wrapped file, for free(). *key is the version that has wrapped it. */
enum err wrap_encrypt(const struct key_session *session, const char *name,
                      const struct secret *plain, char **line, struct key_version *key,
                      struct complaint *complaint);

struct unwrapped {
	/* set only if the file is authentic; that of slot-secret ends with a newline, as the script
	 * prints it */
	struct secret *plain;
	CK_OBJECT_HANDLE key;
	bool lacks_key; /* after an error: the slot has no key that decrypts under the file's id */
};

/* The file's key must have `name`, unless that is NULL; a file of slot-secret may also have one of
 * that script's keys. The complaint does not name the file. */
enum err wrap_decrypt(const struct key_session *session, const char *name,
                      const struct wrapped_file *file, struct unwrapped *out,
                      struct complaint *complaint);
/* wrapped_file_parse with a complaint. ERR_MALFORMED. */
enum err wrap_parse(const void *text, size_t size, struct wrapped_file *out,
                    struct complaint *complaint);
/* Adds to the complaint about a missing key that the earlier envelope of the file at `path` may
 * open. `path` NULL: the file's place is unknown. */
void wrap_advise_earlier(const char *path, struct complaint *complaint);
