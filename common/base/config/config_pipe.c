#include "common/base/config/config_pipe.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define WRITER_WAIT_MS 60000

/* The result of reading one pipe. It never changes once it is in the list. */
struct piped_text {
	struct piped_text *next;
	dev_t device;
	ino_t inode;
	enum err err;
	struct buf text;
};

/* The list has no lock, because an application may fork at any time. */
static _Atomic(struct piped_text *) piped_texts;

bool config_is_pipe(const char *path)
{
	struct stat status;
	return stat(path, &status) == 0 && S_ISFIFO(status.st_mode);
}

/* A blocking open would wait for ever for a writer. A blocking read waits only while there is
 * one. */
static enum err read_pipe(const char *path, struct buf *out)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return ERR_IO;

	struct pollfd wanted = { .fd = fd, .events = POLLIN };
	deadline_ms deadline = deadline_in(WRITER_WAIT_MS);
	while (poll(&wanted, 1, deadline_left(deadline)) < 0 && errno == EINTR)
		continue;

	fcntl(fd, F_SETFL, 0);
	enum err err = file_read_all(fd, out);
	close(fd);
	return err == ERR_OK && !out->size ? ERR_CLOSED : err;
}

/* Returns NULL, with the reason in errno, if the pipe cannot be read. */
static const struct piped_text *obtain_text(const char *path, const struct stat *status,
                                            size_t size_max)
{
	for (const struct piped_text *known = atomic_load(&piped_texts); known; known = known->next)
		if (known->device == status->st_dev && known->inode == status->st_ino)
			return known;

	struct piped_text *piped = malloc(sizeof *piped);
	if (!piped)
		return NULL;

	*piped = (struct piped_text){ .device = status->st_dev, .inode = status->st_ino };
	buf_init(&piped->text, size_max);
	piped->err = read_pipe(path, &piped->text);
	if (piped->err == ERR_IO) {
		buf_finish(&piped->text);
		free(piped);
		return NULL;
	}

	while (!atomic_compare_exchange_weak(&piped_texts, &piped->next, piped))
		continue;
	return piped;
}

enum err config_read_text(const char *path, struct buf *out)
{
	struct stat status;
	if (stat(path, &status) != 0 || !S_ISFIFO(status.st_mode))
		return file_read(path, out);

	const struct piped_text *piped = obtain_text(path, &status, out->size_max);
	if (!piped)
		return ERR_IO;
	if (piped->err != ERR_OK)
		return piped->err;

	buf_add(out, piped->text.data, piped->text.size);
	return out->failed ? ERR_NO_MEMORY : ERR_OK;
}
