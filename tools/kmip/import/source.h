/* The TLS connection to the source, which is the KMIP server from which objects are imported. The
 * source is always verified, by an authority, by a fingerprint, or by both. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/crypto/fingerprint.h"
#include "common/wire/transport/dial.h"

/* The caller sets the fields up to `timeout_ms`, and zeroes the others. */
struct kmip_source {
	struct address address;

	/* The files with the client's certificate and key, and with the key's passphrase. Without
	 * the last, an encrypted key's passphrase is read from the terminal. */
	const char *certificate_file, *key_file, *passphrase_file;

	/* The file with the source's authority or its own certificate. It may be NULL if there is a
	 * fingerprint. */
	const char *authority_file;

	/* The host name or IP address that the source's certificate must have. */
	const char *name;

	/* The SHA-256 of the source's certificate. If it has digits, `name` is not checked. */
	struct fingerprint fingerprint;

	/* True if TLS 1.0 and 1.1, SHA-1 and short keys are allowed. */
	bool allows_old_tls;

	/* The time allowed for one request with its reply, including a new connection. */
	int64_t timeout_ms;

	SSL_CTX *context;
	struct resolved where;

	/* The open connection, or NULL. `socket` is valid only while there is one. */
	SSL *ssl;
	struct dial_socket socket;

	/* The end of the time for the current request. */
	deadline_ms deadline;

	/* The reason for which the source's certificate was refused, or an empty text. */
	struct complaint distrust;
};

/* Loads the files and resolves the address, but does not connect. The caller calls
 * kmip_source_finish, also after an error. */
enum err kmip_source_prepare(struct kmip_source *source, struct complaint *complaint);

/* Implements kmip_remote.exchange for the struct kmip_source in `context`, and connects if
 * necessary. A request may be sent twice, so it must not change anything. */
enum err kmip_source_exchange(void *context, struct bytes request, struct buf *reply,
                              struct complaint *complaint);

void kmip_source_finish(struct kmip_source *source);
