/*
 * Wraps and unwraps files under a master key, for `craton key wrap`, `unwrap` and `rewrap`. It adds
 * locked memory and error messages to tools/keys/master.h. It also verifies the checksum in files
 * that the script slot-secret has written. The parameter `name` is the master key's name.
 */
#pragma once
#include "common/base/secret.h"
#include "tools/cli/key/master_name.h"
#include "tools/keys/master.h"

/* Finds the version of the master key `name` that currently wraps new files. */
enum err wrap_find_newest(const struct key_session *session, const char *name,
                          struct key_version *out, struct complaint *complaint);

/*
 * Encrypts `plain` under the newest version of the master key `name`. Sets `*line` to the text of
 * the wrapped file, which the caller frees with free(), and `*key` to the version that was used.
 */
enum err wrap_encrypt(const struct key_session *session, const char *name,
                      const struct secret *plain, char **line, struct key_version *key,
                      struct complaint *complaint);

struct unwrapped {
	/*
	 * The plaintext, which the caller destroys. It is NULL unless the file is authentic. For a
	 * file of the script slot-secret it ends with a newline, as that script prints it.
	 */
	struct secret *plain;

	CK_OBJECT_HANDLE key;

	/* True after an error if the slot has no key with the file's key id that may decrypt. */
	bool lacks_key;
};

/*
 * Decrypts `file` with the key whose id it contains. Unless `name` is NULL, that key must be a
 * version of the master key `name`. A file of the script slot-secret may also use one of that
 * script's keys. The complaint does not name the file.
 */
enum err wrap_decrypt(const struct key_session *session, const char *name,
                      const struct wrapped_file *file, struct unwrapped *out,
                      struct complaint *complaint);

/*
 * Parses the text of a wrapped file with wrapped_file_parse. Returns ERR_MALFORMED, with a
 * complaint, if it is invalid.
 */
enum err wrap_parse(const void *text, size_t size, struct wrapped_file *out,
                    struct complaint *complaint);

/*
 * Adds advice to a complaint about a missing key. `craton key rewrap` keeps the previous copy of
 * the file at `path`, and that copy may still unwrap. The advice is added if the copy exists, or if
 * `path` is NULL because the file's location is unknown.
 */
void wrap_advise_earlier(const char *path, struct complaint *complaint);
