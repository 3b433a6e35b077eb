#include "tests/support/standin/known.h"
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct known *keys;
static size_t count, room;
static off_t read_size; /* of the file */

static int open_file(void)
{
	const char *softhsm = getenv("SOFTHSM2_CONF"),
		   *slash = softhsm ? strrchr(softhsm, '/') : NULL;
	char path[4096];
	if (!slash)
		return -1;
	snprintf(path, sizeof path, "%.*s/standin.keys", (int)(slash - softhsm), softhsm);
	return open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

static bool add_locked(const struct known *key)
{
	for (size_t i = 0; i < count; i++)
		if (keys[i].size == key->size && memcmp(keys[i].value, key->value, key->size) == 0)
			return false;
	if (count == room) {
		room = room ? 2 * room : 64;
		void *grown = realloc(keys, room * sizeof *keys);
		if (!grown)
			abort();
		keys = grown;
	}
	keys[count++] = *key;
	return true;
}

/* What other processes have added. True if that is anything. */
static bool read_file_locked(void)
{
	struct known key;
	size_t before = count;
	int fd = open_file();
	while (fd >= 0 && pread(fd, &key, sizeof key, read_size) == (ssize_t)sizeof key) {
		read_size += (off_t)sizeof key;
		add_locked(&key);
	}
	if (fd >= 0)
		close(fd);
	return count > before;
}

void known_add(const void *value, size_t size)
{
	struct known key = { .size = size };
	if (size != 16 && size != 24 && size != 32)
		return;
	memcpy(key.value, value, size);
	pthread_mutex_lock(&lock);
	int fd = add_locked(&key) ? open_file() : -1;
	if (fd >= 0 && write(fd, &key, sizeof key) != (ssize_t)sizeof key)
		fprintf(stderr, "standin: standin.keys can't be written\n");
	if (fd >= 0)
		close(fd);
	pthread_mutex_unlock(&lock);
}

static const EVP_CIPHER *cipher_for(size_t size, bool pads)
{
	switch (size) {
	case 16:
		return pads ? EVP_aes_128_wrap_pad() : EVP_aes_128_wrap();
	case 24:
		return pads ? EVP_aes_192_wrap_pad() : EVP_aes_192_wrap();
	default:
		return pads ? EVP_aes_256_wrap_pad() : EVP_aes_256_wrap();
	}
}

static bool convert(const struct known *key, const uint8_t *data, size_t size, bool pads,
                    bool seals, uint8_t out[SECRET_MAX], size_t *out_size)
{
	int written = 0, rest = 0;
	EVP_CIPHER_CTX *context = size + 16 > SECRET_MAX ? NULL : EVP_CIPHER_CTX_new();
	if (!context)
		return false;
	ERR_set_mark(); /* a wrong key is no error of the process */
	EVP_CIPHER_CTX_set_flags(context, EVP_CIPHER_CTX_FLAG_WRAP_ALLOW);
	bool done = EVP_CipherInit_ex(context, cipher_for(key->size, pads), NULL, key->value, NULL,
	                              seals) == 1 &&
	            EVP_CipherUpdate(context, out, &written, data, (int)size) == 1 &&
	            EVP_CipherFinal_ex(context, out + written, &rest) == 1;
	EVP_CIPHER_CTX_free(context);
	ERR_pop_to_mark();
	*out_size = (size_t)written + (size_t)rest;
	return done && *out_size > 0;
}

static bool open_locked(const uint8_t *wrapped, size_t size, bool pads, size_t from,
                        struct known *key, uint8_t out[SECRET_MAX], size_t *out_size)
{
	for (size_t i = count; i > from; i--)
		if (convert(&keys[i - 1], wrapped, size, pads, false, out, out_size)) {
			*key = keys[i - 1];
			return true;
		}
	return false;
}

bool known_open(const uint8_t *wrapped, size_t size, bool pads, struct known *key,
                uint8_t out[SECRET_MAX], size_t *out_size)
{
	pthread_mutex_lock(&lock);
	size_t before = count;
	bool is_open = open_locked(wrapped, size, pads, 0, key, out, out_size) ||
	               (read_file_locked() &&
	                open_locked(wrapped, size, pads, before, key, out, out_size));
	pthread_mutex_unlock(&lock);
	return is_open;
}

bool known_seal(const struct known *key, const uint8_t *data, size_t size, bool pads,
                uint8_t out[SECRET_MAX], size_t *out_size)
{
	return convert(key, data, size, pads, true, out, out_size);
}
