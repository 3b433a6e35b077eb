/* The layout of a backup file, and the helpers that its writer and its reader share. A file has
 * these parts, in this order (‖ means "followed by"):
 *
 *   1. The head: magic ‖ u32 size ‖ BackupHead ‖ SHA-256 of all bytes before it.
 *   2. The blocks, each: u32 uncompressed size ‖ u32 compressed size ‖ zstd frame.
 *      An uncompressed block is a series of records, each: u32 size ‖ BackupRecord.
 *   3. Eight zero bytes, which end the blocks.
 *   4. The SHA-256 of all bytes before it ‖ the MAC, which a token computes over that hash.
 *   5. The SHA-256 of that hash and the MAC. BACKUP_FORMAT_FIRST lacks this part.
 *
 * Every format begins with part 1. A program can therefore tell which version wrote a file, even if
 * it cannot read the rest. */
#pragma once
#include "common/backup/file.h"
#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>

/* The bytes with which every backup file begins, and their number. */
#define BACKUP_MAGIC "CRATBKUP"
#define BACKUP_MAGIC_SIZE 8

/* The size of the largest encoded BackupHead, in bytes. */
#define BACKUP_HEAD_MAX (4u << 20)

/* The number of bytes of records that the writer collects in one block, before compression. A
 * larger record gets a block of its own. */
#define BACKUP_BLOCK_SIZE (1u << 20)

/* The largest uncompressed size of a block, in bytes: the largest record and its size field. */
#define BACKUP_BLOCK_MAX (BACKUP_RECORD_MAX + 4)

/* The number of bytes in the two size fields that begin a block. */
#define BACKUP_BLOCK_HEAD_SIZE 8

/* The number of kinds of record. A file has them in this order: settings, slots, destroyed objects,
 * objects. */
#define BACKUP_KINDS 4

/* A counter that checks a backup's records against the numbers announced in its head. */
struct backup_count {
	/* The number of records of each kind that are still expected, in the order of the file. */
	uint64_t left[BACKUP_KINDS];
};

/* Returns a counter that expects as many records of each kind as `head` announces. */
struct backup_count backup_count_begin(const Craton__BackupHead *head);

/* Counts `record` as the next record of the file. Returns false if the head announced no further
 * record of its kind, or if records of an earlier kind are still expected. */
bool backup_count_record(struct backup_count *count, const Craton__BackupRecord *record);

/* Returns true if all records that the backup's head announced have been counted. */
bool backup_count_is_complete(const struct backup_count *count);

/* Starts the SHA-256 computation over the bytes of a backup file. The caller frees the result with
 * EVP_MD_CTX_free. Returns NULL if memory runs out. */
EVP_MD_CTX *backup_hash_begin(void);

/* Writes the checksum that ends a backup file to `out`. It is the SHA-256 of the file's `hash`
 * followed by its `mac`, so that damage to the MAC can be detected without a token. */
void backup_hash_seal(const uint8_t hash[SHA256_SIZE], const uint8_t mac[SHA256_SIZE],
                      uint8_t out[SHA256_SIZE]);
