/* From BOUND_KEY_LEVEL on, the directory records the outcome of a client's request under a *bound
 * key*. Such a key depends on the request's content and on its client, not only on the request id.
 * So a request that repeats the id of another one, as after the restore of a virtual machine, finds
 * no record, and is carried out.
 *
 * A bound key is a struct id with two parts:
 *
 *	12 bytes   a digest of the request id and the content (node/request/binding.h)
 *	4 bytes    a hash of the client's name, whose highest bit is set for a local user
 *
 * An application may reach one node through a Unix socket and the next through TLS, and then has
 * two names. So two keys belong to the same request if they are equal, and also if their digests
 * are equal and only one of them is a local user's. Login tickets follow the same rule. */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"

#define BOUND_KEY_DIGEST_SIZE 12

/* The bit, in the first byte after the digest, that marks a local user. */
#define BOUND_KEY_LOCAL 0x80

struct directory;

/* Sets `out` to the key under which an attempt of the request with the bound key `key` is recorded.
 * Returns ERR_NOT_FOUND if none is. Any thread may call this. */
enum err directory_find_bound_key(struct directory *directory, const struct id *key,
                                  struct id *out);
