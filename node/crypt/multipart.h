/* Operations in parts. Between its FIRST and its LAST an operation has a loaded key and a session of the token to itself, and its
 * connection serves nothing else; a connection holds at most one.
 *
 * Those that are open must not starve the rest: together they hold at most half of the token's sessions. Beyond that, one whose owner
 * has been silent for long is ended for a newcomer's sake, and its owner is told so if it comes back. A client that has none open may
 * still begin one, within the share of backend/token/pool/share.h. */
#pragma once
#include "backend/key/use/key_cache.h"
#include "backend/key/use/parts.h"
#include "common/base/id.h"

#define MULTIPART_SILENCE_MS 5000

struct multipart;   /* one operation; a connection's */
struct multiparts;  /* all of a node's */
struct context;

/* At most `count_max`, and half of the token's sessions, are open at a time; one that was silent for `silence_ms` may be ended for
 * another. NULL without memory. */
struct multiparts *multiparts_create(struct key_cache *key_cache, size_t count_max, int64_t silence_ms);
void multiparts_destroy(struct multiparts *multiparts); /* none may be open; accepts NULL */
size_t multiparts_count(struct multiparts *multiparts);

/* Begins one for a key that may be used so; takes over `key` (borrowed) and `mechanism` (malloc) if it succeeds. FAULT_BUSY: as many as may
 * be open are in use. */
CK_RV multipart_begin(struct context *context, struct loaded_key *key, CK_MECHANISM *mechanism, struct multipart **out);
/* PART or LAST: the data, and for LAST the end, whose result may be more than one answer holds: then *more, and the next LAST brings
 * the next of it. Any answer but CKR_OK, and LAST without more, end it: multipart_end. */
CK_RV multipart_go_on(struct context *context, struct multipart *multipart, struct buf *out, bool *more);
/* How it stands: the mechanism, which the token may have changed. */
const CK_MECHANISM *multipart_mechanism(const struct multipart *multipart);
void multipart_end(struct multiparts *multiparts, struct multipart *multipart); /* accepts NULL */
