/* A backup's file: a head that says what it is of, and records: the settings, slots and objects of
 * one moment. Written and read in one pass, in memory that does not depend on its size. Independent
 * of the cluster's secret, of its certificates and of how the directory is stored.
 *
 * The file ends with a SHA-256 of all before it, a MAC over that hash which only a token of the
 * domain can make and check, and a checksum of both: every program can tell a damaged file from a
 * whole one, and a restore can tell a genuine one from a forged one.
 *
 * Complaints name the file and say what to do. */
#pragma once
#include "common/backup/backup.pb-c.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include <stdint.h>

#define BACKUP_FORMAT 2
/* lacks the last checksum: only a token can tell that its MAC is damaged */
#define BACKUP_FORMAT_FIRST 1
/* bytes of one, packed: an object is at most a log entry (ENTRY_SIZE_MAX) */
#define BACKUP_RECORD_MAX (17u << 20)
/* of the MAC: domain_mac(domain, BACKUP_PURPOSE, the hash alone) */
#define BACKUP_PURPOSE "backup"

/* The time of the last change, but no later than the backup itself: the log's time may come from a
 * clock that was ahead. */
static inline int64_t backup_head_changed_ms(const Craton__BackupHead *head)
{
	return head->time_ms < head->taken_ms ? head->time_ms : head->taken_ms;
}

/* Without the objects of destroyed slots. */
static inline uint64_t backup_head_count_objects(const Craton__BackupHead *head)
{
	return head->objects > head->shelved ? head->objects - head->shelved : 0;
}

/* ---- writing */

struct backup_writer;
/* `fd` stays the caller's; `name` is the file's, for complaints. The format is BACKUP_FORMAT unless
 * the head names the first one. ERR_NO_MEMORY, ERR_IO. */
enum err backup_writer_begin(int fd, const char *name, const Craton__BackupHead *head,
                             struct backup_writer **out, struct complaint *complaint);
/* In the order and number that the head says. ERR_NO_MEMORY, ERR_IO, ERR_TOO_BIG. */
enum err backup_writer_add(struct backup_writer *writer, const Craton__BackupRecord *record,
                           struct complaint *complaint);
/* After the last record. The hash that is to be authenticated goes to `hash`. */
enum err backup_writer_close(struct backup_writer *writer, uint8_t hash[SHA256_SIZE],
                             struct complaint *complaint);
/* The last bytes; the file is forced to the disk. */
enum err backup_writer_seal(struct backup_writer *writer, const uint8_t mac[SHA256_SIZE],
                            struct complaint *complaint);
void backup_writer_destroy(struct backup_writer *writer); /* accepts NULL */

/* ---- reading */

struct backup_reader;
/* Reads the head. ERR_DAMAGED: no backup, cut short, or altered; ERR_REFUSED: a later format, with
 * the version that wrote it; ERR_IO, ERR_NO_MEMORY. */
enum err backup_reader_open(const char *path, struct backup_reader **out,
                            struct complaint *complaint);
/* The same for a file that is open, from its beginning; `fd` stays the caller's. For a command that
 * goes on as a user who may not open it. */
enum err backup_reader_begin(int fd, const char *name, struct backup_reader **out,
                             struct complaint *complaint);
const Craton__BackupHead *backup_reader_head(const struct backup_reader *reader);
/* The next record, valid until the next call; NULL after the last one: then all of the file has
 * been read, and hash, order and numbers were right. ERR_REFUSED: a kind of record that this
 * program does not know. Otherwise as backup_reader_open. */
enum err backup_reader_next(struct backup_reader *reader, const Craton__BackupRecord **out,
                            struct complaint *complaint);
/* The content of a record of the kind `destroyed`: craton__destroyed__free_unpacked. ERR_MALFORMED,
 * ERR_NO_MEMORY. */
enum err backup_unpack_destroyed(const Craton__BackupRecord *record, Craton__Destroyed **out);
/* After the last record: what a token of the domain has to confirm. */
void backup_reader_seal(const struct backup_reader *reader, uint8_t hash[SHA256_SIZE],
                        uint8_t mac[SHA256_SIZE]);
/* bytes read, of so many: for a progress line */
uint64_t backup_reader_place(const struct backup_reader *reader, uint64_t *size);
void backup_reader_close(struct backup_reader *reader); /* accepts NULL */
