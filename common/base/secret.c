#include "common/base/secret.h"
#include "common/base/log/log.h"
#include "common/base/text/shell_word.h"
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <openssl/crypto.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define FIRST_READ_SIZE 4000 /* bytes; most files fit into one page, and locking each further one takes time */

/* What a secret's pages begin with. */
struct room {
	struct secret secret;
	size_t mapped;
	max_align_t bytes[];
};

/* Locking may be forbidden (RLIMIT_MEMLOCK); then the pages can be swapped, which is
 * worth a line but not a failure. */
static void hide(void *pages, size_t size)
{
	static atomic_bool told;
	if (mlock(pages, size) < 0 && !atomic_exchange(&told, true))
		log_warn("base", "secrets not locked in memory errno=%d do=\"raise LimitMEMLOCK\"", errno);
	madvise(pages, size, MADV_DONTDUMP);
}

struct secret *secret_create_from(const void *data, size_t size, const char *origin)
{
	size_t page = (size_t)sysconf(_SC_PAGESIZE), origin_size = origin ? strlen(origin) + 1 : 0;
	if (size > SIZE_MAX - sizeof(struct room) - origin_size - page)
		return NULL;
	size_t mapped = (sizeof(struct room) + size + origin_size + page - 1) / page * page;
	struct room *room = mmap(NULL, mapped, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (room == MAP_FAILED)
		return NULL;
	hide(room, mapped);
	room->mapped = mapped;
	room->secret = (struct secret){ .data = (uint8_t *)room->bytes, .size = size };
	if (data && size)
		memcpy(room->secret.data, data, size);
	if (origin) /* at the end, so that zeros still follow the data */
		room->secret.origin = memcpy((char *)room + mapped - origin_size, origin, origin_size);
	return &room->secret;
}

struct secret *secret_create(const void *data, size_t size)
{
	return secret_create_from(data, size, NULL);
}

struct secret *secret_copy(const struct secret *secret)
{
	return secret_create_from(secret->data, secret->size, secret->origin);
}

struct complaint secret_name_origin(const struct secret *secret)
{
	struct complaint words = { "" };
	if (secret && secret->origin)
		complaint_set(&words, " (PIN from %.400s)", secret->origin);
	return words;
}

void secret_destroy(struct secret *secret)
{
	if (!secret)
		return;
	struct room *room = (struct room *)secret; /* its first member */
	size_t mapped = room->mapped;
	secret_wipe(room, mapped);
	munmap(room, mapped);
}

bool secret_equal(const void *a, size_t a_size, const void *b, size_t b_size)
{
	return a_size == b_size && (a_size == 0 || CRYPTO_memcmp(a, b, a_size) == 0);
}

/* The barrier keeps the compiler from dropping the stores. OPENSSL_cleanse writes only a word at a time. */
void secret_wipe(void *data, size_t size)
{
	if (!data || !size)
		return;
	memset(data, 0, size);
	__asm__ volatile("" : : "r"(data) : "memory");
}

/* Where a secret came from, and how long it may be. */
struct source {
	const char *what; /* "file /etc/craton/secret", for the complaint */
	size_t size_min, size_max;
	struct complaint *complaint;
};

static enum err keep(const struct source *source, const char *text, size_t size, struct secret **out)
{
	if (size && text[size - 1] == '\n')
		size--;
	if (size < source->size_min || size > source->size_max)
		return complain(source->complaint, ERR_CONFIG, "%s: holds %zu bytes, but must hold %zu to %zu",
		                source->what, size, source->size_min, source->size_max);
	*out = secret_create_from(text, size, source->what);
	return *out ? ERR_OK : complain(source->complaint, ERR_NO_MEMORY, "%s: no memory", source->what);
}

/* Until the end of the file or of `text`, which has *size bytes already. */
static bool read_rest(int fd, struct secret *text, size_t *size)
{
	ssize_t got = 0;
	while (*size < text->size && (got = read(fd, text->data + *size, text->size - *size)) != 0) {
		if (got < 0 && errno != EINTR)
			return false;
		*size += got > 0 ? (size_t)got : 0;
	}
	return true;
}

/* Takes `text` over. NULL without memory. */
static struct secret *enlarge_text(struct secret *text, size_t size)
{
	struct secret *larger = secret_create(NULL, size);
	if (larger)
		memcpy(larger->data, text->data, text->size);
	secret_destroy(text);
	return larger;
}

static enum err keep_file(const struct source *source, int fd, struct secret **out)
{
	size_t size = 0, limit = source->size_max + 2; /* a newline, and one more to see it is too long */
	struct secret *text = secret_create(NULL, limit < FIRST_READ_SIZE ? limit : FIRST_READ_SIZE);
	bool is_read = text && read_rest(fd, text, &size);
	if (is_read && size == text->size && size < limit) {
		text = enlarge_text(text, limit);
		is_read = text && read_rest(fd, text, &size);
	}
	if (!text)
		return complain(source->complaint, ERR_NO_MEMORY, "%s: no memory", source->what);
	enum err err = is_read ? keep(source, (const char *)text->data, size, out)
	                       : complain(source->complaint, ERR_CONFIG, "%s: cannot be read: %s", source->what, strerror(errno));
	secret_destroy(text);
	return err;
}

/* Kubernetes keeps a secret on a read-only tmpfs, where chmod fails. */
static bool is_in_secret_volume(int fd)
{
	struct statfs volume;
	return fstatfs(fd, &volume) == 0 && volume.f_type == TMPFS_MAGIC && (volume.f_flags & ST_RDONLY);
}

/* Who else could read it, or could have put it there? Root may use a service's file, and share its own with one group. No advice changes the owner:
 * this process does not know which service depends on it. */
static enum err judge_file(const struct source *source, int fd, const char *path)
{
	struct stat st;
	if (fstat(fd, &st) < 0)
		return complain(source->complaint, ERR_CONFIG, "%s: %s", source->what, strerror(errno));
	if (!S_ISREG(st.st_mode))
		return complain(source->complaint, ERR_CONFIG, "%s: is not a regular file", source->what);
	if (st.st_uid != 0 && st.st_uid != geteuid() && geteuid() != 0)
		return complain(source->complaint, ERR_CONFIG, "%s: belongs to user %u; use a copy of your own, or a file of root's with mode 0640 "
		                "and a group that all its readers are in", source->what, st.st_uid);
	mode_t forbidden = st.st_uid == 0 ? S_IWGRP | S_IXGRP | S_IRWXO : S_IRWXG | S_IRWXO;
	if (!(st.st_mode & forbidden))
		return ERR_OK;
	if (st.st_uid == 0 && is_in_secret_volume(fd))
		return complain(source->complaint, ERR_CONFIG, "%s: others have access to it (mode %04o); mount it with mode 0440 and the service's group, "
		                "in Kubernetes with defaultMode: 0440 and an fsGroup", source->what, (unsigned)st.st_mode & 07777);
	return complain(source->complaint, ERR_CONFIG, "%s: others may %s it (mode %04o); %s: chmod 600 %s", source->what,
	                st.st_mode & forbidden & (S_IRGRP | S_IROTH) ? "read" : "access", (unsigned)st.st_mode & 07777,
	                st.st_uid == 0 ? "if a service reads it, give it the service's group and mode 0640, else run" : "run",
	                shell_word_quote(path).text);
}

enum err secret_check_file(int fd, const char *path, struct complaint *complaint)
{
	struct stat st;
	return fstat(fd, &st) == 0 && S_ISFIFO(st.st_mode) ? ERR_OK : judge_file(&(struct source){ .what = path, .complaint = complaint }, fd, path);
}

static enum err load_file(const char *path, bool judged, struct source source, struct secret **out)
{
	char what[PATH_MAX + 8];
	snprintf(what, sizeof what, "file %s", path);
	source.what = what;
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd < 0)
		return complain(source.complaint, ERR_CONFIG, "%s: cannot be opened: %s", what, strerror(errno));
	enum err err = judged ? judge_file(&source, fd, path) : ERR_OK;
	if (err == ERR_OK)
		err = keep_file(&source, fd, out);
	close(fd);
	return err;
}

static enum err load_variable(const char *variable, const char *value, struct source source, struct secret **out)
{
	char what[256];
	snprintf(what, sizeof what, "environment variable %s", variable);
	source.what = what;
	return keep(&source, value, strlen(value), out);
}

/* systemd guards the folder, and may give the file mode 0440 with an ACL of its own: not ours to judge. */
static bool credential_path(const char *credential, char path[PATH_MAX])
{
	const char *folder = secure_getenv("CREDENTIALS_DIRECTORY");
	if (!credential || !folder || !*folder)
		return false;
	int size = snprintf(path, PATH_MAX, "%s/%s", folder, credential);
	return size > 0 && size < PATH_MAX && access(path, F_OK) == 0;
}

static enum err nowhere(const char *variable, const char *credential, struct complaint *complaint)
{
	return complain(complaint, ERR_NOT_FOUND, "name a file (mode 0600)%s%s%s%s", variable ? ", or set " : "",
	                variable ? variable : "", credential ? ", or give the credential " : "",
	                credential ? credential : "");
}

enum err secret_load(const char *file, const char *variable, const char *credential,
                     size_t size_min, size_t size_max, struct secret **out,
                     struct complaint *complaint)
{
	struct source source = { .size_min = size_min, .size_max = size_max, .complaint = complaint };
	char path[PATH_MAX];
	if (file)
		return load_file(file, true, source, out);
	const char *value = variable ? secure_getenv(variable) : NULL;
	if (value)
		return load_variable(variable, value, source, out);
	if (credential_path(credential, path))
		return load_file(path, false, source, out);
	return nowhere(variable, credential, complaint);
}
