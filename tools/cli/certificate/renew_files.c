#include "tools/cli/certificate/renew_files.h"
#include "common/pki/pair_files.h"
#include "common/base/clock.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#define LOCK_WAIT_MS 30000
#define LOCK_POLL_US 20000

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

enum err renew_replace_files(const char *certificate_file, const pki_certificates *chain,
                             const char *key_file, const EVP_PKEY *key, struct complaint *complaint)
{
	const struct pki_pair pair = {
		.certificate_file = certificate_file,
		.key_file = key_file,
		.chain = chain,
		.key = key,
		.certificate_access = FILE_ACCESS(0644, FILE_KEEP_READERS),
		.key_access = FILE_ACCESS(0600, FILE_KEEP_READERS),
	};
	enum err err = pki_pair_save(&pair, complaint);
	if (err != ERR_OK)
		complaint_set(complaint, "%s; correct that, then repeat the command",
		              complaint->text);
	return err;
}
