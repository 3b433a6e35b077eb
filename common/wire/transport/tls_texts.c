#include "common/wire/transport/tls_texts.h"
#include "common/base/file.h"
#include "common/base/file_stamp.h"
#include <stdlib.h>

#define ATTEMPTS_MAX 3 /* a renewal changes the file twice */

static bool read_certificates(const char *path, const struct buf *earlier, struct buf *out)
{
	buf_init(out, TLS_PEM_SIZE_MAX);
	if (path && file_read(path, out) == ERR_OK && out->size)
		return true;
	buf_finish(out);
	buf_init(out, TLS_PEM_SIZE_MAX);
	if (earlier->size)
		buf_add(out, earlier->data, earlier->size);
	return !out->failed;
}

/* The copy is locked in memory again: a forked child does not inherit its parent's locks. */
static bool read_key(const char *path, const struct secret *earlier, struct secret **out)
{
	struct complaint ignored;
	if (path && secret_load(path, NULL, NULL, 1, TLS_KEY_SIZE_MAX, out, &ignored) == ERR_OK)
		return true;
	*out = earlier ? secret_create(earlier->data, earlier->size) : NULL;
	return *out || !earlier;
}

static struct tls_texts *read_texts(const char *authority_file, const char *certificate_file,
                                    const char *key_file, const struct tls_texts *earlier)
{
	static const struct tls_texts none;
	struct tls_texts *texts = calloc(1, sizeof *texts);
	if (!texts)
		return NULL;
	if (!earlier)
		earlier = &none;
	if (read_certificates(authority_file, &earlier->authority, &texts->authority) &&
	    read_certificates(certificate_file, &earlier->certificate, &texts->certificate) &&
	    read_key(key_file, earlier->key, &texts->key))
		return texts;
	tls_texts_destroy(texts);
	return NULL;
}

/* A renewal changes the certificate's file before the key's. So if the former is still the same
 * after the key was read, the two belong together. */
struct tls_texts *tls_texts_read(const char *authority_file, const char *certificate_file,
                                 const char *key_file, const struct tls_texts *earlier)
{
	for (int attempt = 1;; attempt++) {
		struct file_stamp before = file_stamp_take(certificate_file);
		struct tls_texts *texts = read_texts(authority_file, certificate_file, key_file,
		                                     earlier);
		struct file_stamp after = file_stamp_take(certificate_file);
		if (attempt == ATTEMPTS_MAX || file_stamp_equal(&before, &after))
			return texts;
		tls_texts_destroy(texts);
	}
}

bool tls_texts_equal(const struct tls_texts *a, const struct tls_texts *b)
{
	return secret_equal(a->authority.data, a->authority.size, b->authority.data,
	                    b->authority.size) &&
	       secret_equal(a->certificate.data, a->certificate.size, b->certificate.data,
	                    b->certificate.size) &&
	       a->key && b->key &&
	       secret_equal(a->key->data, a->key->size, b->key->data, b->key->size);
}

void tls_texts_destroy(struct tls_texts *texts)
{
	if (!texts)
		return;
	buf_finish(&texts->authority);
	buf_finish(&texts->certificate);
	secret_destroy(texts->key);
	free(texts);
}
