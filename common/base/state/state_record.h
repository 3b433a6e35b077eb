/* The format of the file `state` in a node's state folder. The file records which node and cluster
 * the folder belongs to, and whether the node's first start has finished setting it up.
 *
 *   craton 1
 *   phase <"making" until the log has been created, then "ready">
 *   node <id>
 *   cluster <16 bytes derived from the cluster secret, in hex; not the cluster id>
 *   incarnation <16 random bytes, in hex>
 *   seal <the first 16 bytes of an HMAC-SHA256 under the cluster secret, in hex>
 *
 * The files `node` and `member` in the same folder have one line each:
 * "craton node id=ID name=NAME" and "craton member id=ID name=NAME". */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/base/secret.h"
#include <stdbool.h>
#include <stdint.h>

#define STATE_RECORD_SIZE_MAX 512

struct state_record {
	/* True once the Raft log has been created. The file then has the phase "ready". */
	bool is_complete;

	/* The id of the node that owns the folder. */
	uint64_t node;

	/* A random id that changes when the state folder is wiped and set up again. */
	struct id incarnation;
};

/* Appends the line "seal HMAC" to `text`, and returns the new length of the text. The HMAC covers
 * `purpose` and the text, and its key is `secret`. Other files of the state folder are protected in
 * the same way, each with its own `purpose`. */
size_t state_record_seal(const struct secret *secret, const char *purpose,
                         char text[STATE_RECORD_SIZE_MAX]);

/* Writes the content of the file `state` to `text`, with a final NUL. The content ends with an HMAC
 * under the cluster secret. */
void state_record_encode(const struct state_record *record, const struct secret *secret,
                         char text[STATE_RECORD_SIZE_MAX]);

/* Parses and verifies the content of the file `state`. A NUL is appended to `text`. Returns
 * ERR_MALFORMED if the content was altered. Returns ERR_REFUSED if it was written with another
 * cluster secret; out->node and out->is_complete are then set, but not verified. */
enum err state_record_decode(struct buf *text, const struct secret *secret,
                             struct state_record *out);
