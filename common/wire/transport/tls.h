/* TLS 1.3 with certificates on both sides. Who a peer is stands in its certificate as a URI
 * subjectAltName: craton:node:NAME, craton:client:NAME, craton:admin:NAME, craton:backup:NAME or craton:auditor:NAME, under the
 * cluster's authority. Nothing of the process's own OpenSSL configuration is used. */
#pragma once
#include "common/base/clock.h"
#include "common/base/err.h"
#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>

enum identity_kind { IDENTITY_NODE, IDENTITY_CLIENT, IDENTITY_ADMIN, IDENTITY_LOCAL_USER, IDENTITY_BACKUP, IDENTITY_AUDITOR }; /* tickets carry these numbers */

#define IDENTITY_NAME_MAX 64
struct identity {
	enum identity_kind kind;
	char name[IDENTITY_NAME_MAX + 1]; /* of the certificate; "uid:1000" for a local user */
};

#define IDENTITY_TEXT_SIZE (IDENTITY_NAME_MAX + 16)
/* "craton:node:a", or "uid:1000"; for messages and log lines. */
void identity_text(const struct identity *identity, char text[IDENTITY_TEXT_SIZE]);
/* From "craton:node:a" of `size` bytes; false if it is not exactly such. */
bool identity_parse(struct identity *identity, const char *text, size_t size);

/* Authority, certificate and key of this side; may be shared by threads. */
struct tls;
/* Loads and checks: files are readable, the key belongs to the certificate, is private (secret_load), the certificate is
 * within its dates, was issued by the authority for what it is used for (a node's for servers and clients, others for clients)
 * and says `expected` (NULL: any identity; its name may be empty: any name of that kind). Otherwise, with an actionable line,
 * ERR_CONFIG, or ERR_NOT_YET: a file is missing or a certificate out of its dates, which a mount or the clock may put right. */
enum err tls_create(const char *authority_file, const char *certificate_file, const char *key_file,
                    const struct identity *expected, struct tls **out, struct complaint *complaint);
struct tls_texts;
struct tls_source {
	const char *authority_file, *certificate_file, *key_file;
	const struct tls_texts *texts; /* may be NULL; a file whose text is here is not opened */
	bool is_alone;                 /* a node that has no others to connect to: its certificate may be for servers only */
	const char **faulty_file;      /* may be NULL; after an error it gets the one of the three that is at fault */
};
/* The same as tls_create. */
enum err tls_create_from(const struct tls_source *source, const struct identity *expected, struct tls **out, struct complaint *complaint);
/* Works like tls_create_from, but loads certificates that have expired or are not valid yet. Each
 * handshake still checks the dates on both sides, and fails until tls_reload has valid files. */
enum err tls_create_ignoring_dates(const struct tls_source *source, struct tls **out,
                                   struct complaint *complaint);
/* New connections of `tls` use the certificates and key of `fresh`, which has the same identity and is destroyed. From any thread. */
void tls_replace(struct tls *tls, struct tls *fresh);
/* The same files, or others, read anew, for the same identity: connections made from now on show and check what they say; those that
 * are there go on. On an error all stays as it was. `texts` is as in tls_source. From any thread. */
enum err tls_reload(struct tls *tls, const char *authority_file, const char *certificate_file, const char *key_file, const struct tls_texts *texts,
                    struct complaint *complaint);
/* The number of reloads and replacements so far. */
uint64_t tls_generation(const struct tls *tls);
/* `hook` runs before each outgoing handshake, in its thread, and may reload `tls`. NULL: none. Set it while no handshake begins. */
void tls_set_connect_hook(struct tls *tls, void (*hook)(void *context), void *context);
/* Once every SSL and channel made with it is gone; accepts NULL. */
void tls_destroy(struct tls *tls);
/* Who our own certificate says we are. */
const struct identity *tls_identity(const struct tls *tls);

/* The certificates and the key in use. */
struct tls_credentials {
	STACK_OF(X509) *chain;       /* our certificate, its issuer, and so on up to the trusted authority */
	STACK_OF(X509) *authorities; /* all certificates of the authority file */
	EVP_PKEY *key;
};
/* False without memory. Release *out in any case. */
bool tls_get_credentials(struct tls *tls, struct tls_credentials *out);
void tls_release_credentials(struct tls_credentials *credentials);

/* How long our own certificate is good; 0 or less: it has expired. */
int64_t tls_seconds_left(struct tls *tls);
/* From its beginning to its end. */
int64_t tls_lifetime_seconds(struct tls *tls);
/* The same of those that vouch for it: the authority's, and what leads from ours to that, whichever ends first. */
int64_t tls_issuer_seconds_left(struct tls *tls);

/* For raft/'s peers and for channels: a connected non-blocking socket becomes an SSL
 * whose peer is verified and is `*peer`. `expected` may be NULL (any certificate of the authority) or name
 * whom we mean to talk to (an empty name: anybody of that kind). The SSL never closes the socket, which stays the
 * caller's. ERR_REFUSED for a stranger (or where we are the stranger), ERR_TIMEOUT, ERR_CLOSED. A server learns of a
 * client's certificate last: the client's handshake is done by then, and it hears of a refusal at its first read. */
enum err tls_handshake(struct tls *tls, bool is_server, int fd, const struct identity *expected,
                       deadline_ms deadline, SSL **out, struct identity *peer);
/* The same by steps, for a thread that has several in hand. tls_shake: ERR_OK with *events: poll for them, then go
 * on; *events 0: it is done. `cookie` (wire/transport/descriptors.h; 0: none) is compared
 * before each use of the descriptor until then, and afterwards before reads that tls_await has not done. After an error only tls_close is left. */
enum err tls_start(struct tls *tls, bool is_server, int fd, uint64_t cookie, SSL **out);
enum err tls_shake(SSL *ssl, const struct identity *expected, struct identity *peer, short *events);

/* As much as there is (or as fits) without waiting. ERR_OK with *done 0: poll the socket for *events, then
 * call again with the same data. ERR_CLOSED at the end of the stream, ERR_REFUSED if the peer said we are not welcome. A
 * read may find bytes that poll() can't see (OpenSSL reads ahead): poll only after *done was 0. No SIGPIPE; the
 * thread's OpenSSL error queue is left as it was. Calls on one SSL must exclude each other. */
enum err tls_read(SSL *ssl, void *data, size_t size, size_t *done, short *events);
enum err tls_write(SSL *ssl, const void *data, size_t size, size_t *done, short *events);
/* Bytes have come that poll() can't see. */
bool tls_has_unread(const SSL *ssl);
/* Waits for bytes of the peer, where none are left to read, inside the receiving system call (socket_set_wait); tls_read finds them. The
 * reader's: excludes no other call. ERR_OK with *events: none came. */
enum err tls_await(SSL *ssl, short *events);
/* Says goodbye (never waits) and frees; accepts NULL. */
void tls_close(SSL *ssl);

/* Sets suites, groups and signatures (tls_policy.c). NULL, or the name in openssl.cnf of the list that OpenSSL refuses. */
const char *tls_set_algorithms(SSL_CTX *context);
