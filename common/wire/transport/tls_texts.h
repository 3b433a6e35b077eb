/* The contents of a client's three TLS files: the authority's certificates, the client's
 * certificate and its private key. They are kept in memory for a process that may be unable to read
 * the files later, for example after it has dropped its privileges. */
#pragma once
#include "common/base/buf.h"
#include "common/base/secret.h"

/* The size of the largest private key file, in bytes. */
#define TLS_KEY_SIZE_MAX (64u << 10)

/* The size of the largest certificate or authority file, in bytes. */
#define TLS_PEM_SIZE_MAX (16u << 20)

struct tls_texts {
	/* The contents of the authority's file and of the client's certificate file. A buffer is
	 * empty if its file could not be read. */
	struct buf authority, certificate;

	/* The contents of the private key's file, or NULL if it could not be read. */
	struct secret *key;
};

/* Reads the three files into memory. If a path is NULL or its file cannot be read, that file's
 * contents are copied from `earlier`, the result of a previous call, which may be NULL. Returns
 * NULL if memory runs out. The caller frees the result with tls_texts_destroy. */
struct tls_texts *tls_texts_read(const char *authority_file, const char *certificate_file,
                                 const char *key_file, const struct tls_texts *earlier);

/* Returns true if all three texts of `a` and `b` are equal. Returns false if either has no key. */
bool tls_texts_equal(const struct tls_texts *a, const struct tls_texts *b);

/* Wipes the private key and frees `texts`. Accepts NULL. */
void tls_texts_destroy(struct tls_texts *texts);
