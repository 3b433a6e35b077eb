/* A batch: records on their way into the log. It is a sequence of blocks (buf_add_block), each a
 * packed UsageCounted for one log entry. The blocks have the same random `run` and are numbered
 * from 1, so that a batch may be proposed again from its start. */
#pragma once
#include "common/base/buf.h"
#include "node/usage/sums.h"
#include "store/events.pb-c.h"

#define BATCH_SIZE_MAX (32u << 20) /* bytes; more than a full table gives */

/* Packs the list, oldest first, and frees it. Returns the number of sums. `out` has failed if
 * memory was short. */
size_t batch_pack_sums(struct buf *out, struct sum *list);
void batch_pack_record(struct buf *out, Craton__AuditRecord *record);
