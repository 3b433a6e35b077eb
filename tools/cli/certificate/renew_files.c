#include "tools/cli/certificate/renew_files.h"
#include "common/base/file.h"
#include "common/pki/authority_change.h"
#include "common/wire/transport/tls_texts.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define LOCK_WAIT_MS 30000
#define LOCK_POLL_US 20000

struct path renew_resolve_path(const char *path)
{
	struct path real;
	return realpath(path, real.text) ? real : path_format("%s", path);
}

enum err renew_lock_file(const char *path, int *lock, struct complaint *complaint)
{
	deadline_ms deadline = deadline_in(LOCK_WAIT_MS);
	*lock = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	/* The loop polls, because flock has no timeout. */
	while (*lock >= 0 && flock(*lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
		if (deadline_passed(deadline))
			return complain(
				complaint, ERR_BUSY,
				"%s stays locked by another process, which `lslocks` shows; "
				"repeat the command when that has ended",
				path);
		usleep(LOCK_POLL_US);
	}
	return ERR_OK;
}

enum err renew_replace_file(const char *path, const EVP_PKEY *key,
                            const pki_certificates *certificates, struct complaint *complaint)
{
	struct secret *key_text = NULL;
	struct buf text;
	buf_init(&text, TLS_PEM_SIZE_MAX);
	enum err err = certificates ? pki_certificates_encode(certificates, &text, complaint)
	                            : ERR_OK;
	if (err == ERR_OK && key && (err = pki_key_encode(key, &key_text, complaint)) == ERR_OK)
		buf_add(&text, key_text->data, key_text->size);
	if (err == ERR_OK && (text.failed || file_replace(path, text.data, text.size) != ERR_OK))
		err = complain(complaint, ERR_IO,
		               "%s: cannot be written: %s; correct that, then repeat the command",
		               path, strerror(errno));
	secret_destroy(key_text);
	buf_finish(&text);
	return err;
}

/* Two files cannot be replaced at once. So the certificate's file holds both certificates while the
 * key changes, and a kill leaves a pair that works. */
enum err renew_replace_files(const char *certificate_file, const char *key_file,
                             const pki_certificates *present, const pki_certificates *chain,
                             const EVP_PKEY *key, struct complaint *complaint)
{
	if (!key || strcmp(certificate_file, key_file) == 0)
		return renew_replace_file(certificate_file, key, chain, complaint);
	pki_certificates *both = authority_list_combine(present, chain, NULL);
	enum err err = both ? renew_replace_file(certificate_file, NULL, both, complaint)
	                    : complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		err = renew_replace_file(key_file, key, NULL, complaint);
	pki_certificates_free(both);
	return err == ERR_OK ? renew_replace_file(certificate_file, NULL, chain, complaint) : err;
}
