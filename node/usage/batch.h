/* Encodes counted uses of keys as a batch that can be proposed to the Raft log. A batch is a
 * sequence of blocks (buf_add_block), each a packed UsageCounted event for one log entry. The
 * blocks share a random `run` and are numbered from 1, so that a batch can safely be proposed again
 * from its start. */
#pragma once
#include "common/base/buf.h"
#include "node/usage/sums.h"
#include "store/events.pb-c.h"

/* The greatest size of a batch in bytes. It is more than a full table of sums needs. */
#define BATCH_SIZE_MAX (32u << 20)

/* Appends the sums in `list` to `out` as one batch, the oldest first, and frees them. Returns the
 * number of sums. Sets out->failed if memory runs out. */
size_t batch_pack_sums(struct buf *out, struct sum *list);

/* Appends to `out` a batch that holds only the audit record `record`. Unless `request` is NULL, the
 * event is proposed under that id, so it is applied once even if several nodes propose it. */
void batch_pack_record(struct buf *out, Craton__AuditRecord *record, const struct id *request);

/* Returns the id under which `event` is proposed. */
struct id batch_get_request(const Craton__UsageCounted *event);
