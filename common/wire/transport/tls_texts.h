/* The contents of a client's three TLS files, for a process that may be unable to read them
 * later. */
#pragma once
#include "common/base/buf.h"
#include "common/base/secret.h"

#define TLS_KEY_SIZE_MAX (64u << 10)
#define TLS_PEM_SIZE_MAX (16u << 20)

struct tls_texts {
	struct buf authority, certificate; /* empty: not read */
	struct secret *key;                /* NULL: not read */
};

/* A file that cannot be read, or whose path is NULL, gets its text from `earlier`, which may be
 * NULL. NULL without memory. */
struct tls_texts *tls_texts_read(const char *authority_file, const char *certificate_file,
                                 const char *key_file, const struct tls_texts *earlier);
bool tls_texts_equal(const struct tls_texts *a, const struct tls_texts *b);
void tls_texts_destroy(struct tls_texts *texts); /* accepts NULL */
