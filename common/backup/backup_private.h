/* The bytes of a backup, as its writer and its reader share them:
 *
 *   magic ‖ u32 size ‖ BackupHead ‖ SHA-256 of all before it
 *   blocks, each u32 plain size ‖ u32 size ‖ zstd frame; plain: records, each u32 size ‖
 *     BackupRecord
 *   eight zeros
 *   SHA-256 of all before it ‖ MAC
 *   SHA-256 of that hash and the MAC; not in BACKUP_FORMAT_FIRST
 *
 * Every format begins with the first line, so that each program can tell which version wrote a file
 * that it can't read. */
#pragma once
#include "common/backup/file.h"
#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>

#define BACKUP_MAGIC "CRATBKUP"
#define BACKUP_MAGIC_SIZE 8
#define BACKUP_HEAD_MAX (4u << 20)
/* of records, before they are compressed; a larger record is a block of its own */
#define BACKUP_BLOCK_SIZE (1u << 20)
#define BACKUP_BLOCK_MAX (BACKUP_RECORD_MAX + 4)
#define BACKUP_BLOCK_HEAD_SIZE 8

/* Records that are still to come: settings, slots, destroyed, objects. */
#define BACKUP_KINDS 4
struct backup_count {
	uint64_t left[BACKUP_KINDS];
};
struct backup_count backup_count_begin(const Craton__BackupHead *head);
/* false: there are more of them than the head says, or they come too early. */
bool backup_count_record(struct backup_count *count, const Craton__BackupRecord *record);
bool backup_count_is_complete(const struct backup_count *count);

/* SHA-256 of what passes. NULL without memory; EVP_MD_CTX_free. */
EVP_MD_CTX *backup_hash_begin(void);
void backup_hash_seal(const uint8_t hash[SHA256_SIZE], const uint8_t mac[SHA256_SIZE],
                      uint8_t out[SHA256_SIZE]);
