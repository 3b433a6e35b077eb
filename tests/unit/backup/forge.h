/* The bytes of a backup with any content and right hashes, for what no writer writes. */
#pragma once
#include "common/backup/backup_private.h"
#include "common/base/buf.h"

void forge_head(struct buf *out, const void *head, size_t size);
void forge_packed_head(struct buf *out, const Craton__BackupHead *head);
void forge_record(struct buf *plain, const void *record, size_t size); /* of a block */
void forge_block(struct buf *out, const void *plain, size_t size);
void forge_end(struct buf *out);
