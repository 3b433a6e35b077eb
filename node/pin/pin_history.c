#include "node/pin/pin_history.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

struct id pin_history_digest(const struct secret *cluster_secret, const struct secret *pin)
{
	static const char purpose[] = "craton refused token PIN";
	uint8_t mac[SHA256_SIZE];
	struct id digest;
	hmac_sha256(cluster_secret->data, cluster_secret->size,
	            (struct bytes[]){ { purpose, sizeof purpose }, { pin->data, pin->size } }, 2,
	            mac);
	memcpy(digest.bytes, mac, ID_SIZE);
	return digest;
}

bool pin_history_has_refusal(const struct pin_history *history, const struct id *digest)
{
	for (size_t i = 0; i < PIN_HISTORY_SIZE; i++)
		if (secret_equal(history->refused[i].bytes, ID_SIZE, digest->bytes, ID_SIZE))
			return true;
	return false;
}

void pin_history_add_refusal(struct pin_history *history, const struct id *digest)
{
	if (pin_history_has_refusal(history, digest))
		return;
	memmove(history->refused + 1, history->refused,
	        sizeof history->refused - sizeof *history->refused);
	history->refused[0] = *digest;
}

void pin_history_note_login(struct pin_history *history, const struct id *digest)
{
	history->is_count_low = false;
	for (size_t i = 0; i < PIN_HISTORY_SIZE; i++)
		if (secret_equal(history->refused[i].bytes, ID_SIZE, digest->bytes, ID_SIZE))
			history->refused[i] = (struct id){ { 0 } };
}

void pin_history_forget_refusals(struct pin_history *history)
{
	memset(history->refused, 0, sizeof history->refused);
	history->is_count_low = false;
}

/* In place, so that a refusal can be recorded on a full disk. */
bool pin_history_write(int fd, const struct pin_history *history)
{
	return pwrite(fd, history, sizeof *history, 0) == (ssize_t)sizeof *history &&
	       fdatasync(fd) == 0;
}

static int close_failed(int fd)
{
	int saved = errno;
	close(fd);
	errno = saved;
	return -1;
}

static int open_locked(const char *state_folder, int flags, int lock, struct pin_history *out)
{
	char path[PATH_MAX];
	memset(out, 0, sizeof *out);
	snprintf(path, sizeof path, "%s/" PIN_HISTORY_FILE, state_folder);
	int fd = open(path, flags | O_RDWR | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0)
		return -1;
	return flock(fd, lock) == 0 && pread(fd, out, sizeof *out, 0) >= 0 ? fd : close_failed(fd);
}

int pin_history_open(const char *state_folder, struct pin_history *out)
{
	int fd = open_locked(state_folder, O_CREAT, LOCK_EX, out);
	if (fd < 0)
		return -1;

	/* The file may be new. */
	struct path path = path_join(state_folder, PIN_HISTORY_FILE);
	if (!file_sync_folder_of(path.text) || !pin_history_write(fd, out))
		return close_failed(fd);
	return fd;
}

int pin_history_open_existing(const char *state_folder, struct pin_history *out)
{
	return open_locked(state_folder, 0, LOCK_EX | LOCK_NB, out);
}
