/* The file `state` of a state folder: which node of which cluster the folder belongs to, and how
 * far its first start came.
 *
 *   craton 1
 *   phase <"making" until the log has been created, then "ready">
 *   node <id>
 *   cluster <16 bytes derived from the cluster secret, in hex; not the cluster id>
 *   incarnation <16 random bytes, in hex>
 *   seal <the first 16 bytes of an HMAC-SHA256 under the cluster secret, in hex>
 *
 * The files `node` and `member` beside it have one line each: "craton node id=ID name=NAME" and
 * "craton member id=ID name=NAME". */
#pragma once
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/base/secret.h"
#include <stdbool.h>
#include <stdint.h>

#define STATE_RECORD_SIZE_MAX 512

struct state_record {
	bool is_complete;
	uint64_t node;
	struct id incarnation;
};

/* Appends the line `seal` to a text, also to that of another file. Returns the size of the
 * whole. */
size_t state_record_seal(const struct secret *secret, const char *purpose,
                         char text[STATE_RECORD_SIZE_MAX]);
/* A text with its NUL, under an HMAC with the cluster's secret. */
void state_record_encode(const struct state_record *record, const struct secret *secret,
                         char text[STATE_RECORD_SIZE_MAX]);
/* Appends a NUL to `text`. ERR_MALFORMED: it was altered; ERR_REFUSED: it was written with another
 * secret, *out is what it says. */
enum err state_record_decode(struct buf *text, const struct secret *secret,
                             struct state_record *out);
