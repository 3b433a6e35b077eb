/* Writes and reads backup files. A file begins with a head, which describes the backup and counts
 * its records. The records follow: the cluster's settings, slots and objects at one moment.
 *
 * A file is written and read in one pass, with memory that does not depend on its size. The format
 * does not depend on the cluster secret, on the cluster's certificates, or on how a node stores its
 * database.
 *
 * The file ends with three values: the SHA-256 of everything before, a MAC over that hash, and a
 * checksum of both. With the hash and the checksum, any program can detect a damaged file. Only a
 * token that holds the domain keys (the keys that all tokens of the cluster share) can compute the
 * MAC, so a restore can also detect a forged file.
 *
 * Error messages name the file and say what to do. */
#pragma once
#include "common/backup/backup.pb-c.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include <stdint.h>

#define BACKUP_FORMAT 2

/* The oldest file format. It lacks the final checksum, so only a token can detect a damaged MAC. */
#define BACKUP_FORMAT_FIRST 1

/* The largest size of one packed record, in bytes. It is enough for any object, because an object
 * must fit into a Raft log entry (ENTRY_SIZE_MAX). */
#define BACKUP_RECORD_MAX (17u << 20)

/* The fixed text that keeps the MAC of a backup file apart from other MACs under the same key. A
 * token computes the MAC over this text and the file's SHA-256 (domain_mac). */
#define BACKUP_PURPOSE "backup"

/* Returns the time of the last change that the backup contains, in Unix milliseconds. The result is
 * never later than the backup itself, even if the leader's clock was ahead at that change. */
static inline int64_t backup_head_changed_ms(const Craton__BackupHead *head)
{
	return head->time_ms < head->taken_ms ? head->time_ms : head->taken_ms;
}

/* Returns the number of objects in the backup, without the objects of slots that were destroyed and
 * are kept only so that they can be brought back. */
static inline uint64_t backup_head_count_objects(const Craton__BackupHead *head)
{
	return head->objects > head->shelved ? head->objects - head->shelved : 0;
}

/* ---- writing */

struct backup_writer;

/* Creates a writer, and writes `head` to `fd`. The caller keeps `fd` open while it writes, and
 * closes it afterwards. `name` is the file's name for error messages. The file gets the format
 * BACKUP_FORMAT.
 *
 * Returns ERR_NO_MEMORY, ERR_IO, or ERR_TOO_BIG if the head is too large. */
enum err backup_writer_begin(int fd, const char *name, const Craton__BackupHead *head,
                             struct backup_writer **out, struct complaint *complaint);

/* Adds one record to the file. The caller adds the records in this order: settings, slots,
 * destroyed objects and slots that can still be brought back, and objects. The file's head states
 * how many there are of each kind. A record that is out of order or exceeds that number gives
 * ERR_MALFORMED. The other errors are ERR_TOO_BIG (beyond BACKUP_RECORD_MAX), ERR_NO_MEMORY and
 * ERR_IO. */
enum err backup_writer_add(struct backup_writer *writer, const Craton__BackupRecord *record,
                           struct complaint *complaint);

/* Ends the records, and stores the file's SHA-256 in `hash`. The caller has a token compute the MAC
 * of this hash, and passes the MAC to backup_writer_seal. Returns ERR_MALFORMED if records that the
 * head announces are missing. */
enum err backup_writer_close(struct backup_writer *writer, uint8_t hash[SHA256_SIZE],
                             struct complaint *complaint);

/* Completes the file after backup_writer_close: writes the hash, `mac` and the final checksum, and
 * syncs the file to disk. Returns ERR_IO on failure. */
enum err backup_writer_seal(struct backup_writer *writer, const uint8_t mac[SHA256_SIZE],
                            struct complaint *complaint);

/* Frees the writer, which may be NULL. The file descriptor stays open. */
void backup_writer_destroy(struct backup_writer *writer);

/* ---- reading */

struct backup_reader;

/* Opens a backup file and reads its head. The caller frees the reader with backup_reader_close.
 *
 * Returns ERR_DAMAGED if the file is not a backup, is truncated or was altered. Returns ERR_REFUSED
 * if the file has a newer format; the error message then names the version that wrote it. The other
 * errors are ERR_IO and ERR_NO_MEMORY. */
enum err backup_reader_open(const char *path, struct backup_reader **out,
                            struct complaint *complaint);

/* Works like backup_reader_open, but reads an open file from its beginning. A command needs this if
 * it opens the file and then changes to a user who may not open it. The caller closes `fd` after
 * the reader. `name` is the file's name for error messages. */
enum err backup_reader_begin(int fd, const char *name, struct backup_reader **out,
                             struct complaint *complaint);

/* Returns the file's head, which is valid until the reader is closed. */
const Craton__BackupHead *backup_reader_head(const struct backup_reader *reader);

/* Stores the next record in *out. The record is valid until the next call. After the last record,
 * the function returns ERR_OK with *out NULL. Only then has it verified the file's hash, and the
 * order and number of the records.
 *
 * Returns ERR_REFUSED for a kind of record that this program does not know. The other errors are
 * those of backup_reader_open. */
enum err backup_reader_next(struct backup_reader *reader, const Craton__BackupRecord **out,
                            struct complaint *complaint);

/* Unpacks a backup record of the kind `destroyed`, which describes an object or a slot that was
 * destroyed but can still be brought back. The caller frees *out with
 * craton__destroyed__free_unpacked. Returns ERR_MALFORMED or ERR_NO_MEMORY on failure. */
enum err backup_unpack_destroyed(const Craton__BackupRecord *record, Craton__Destroyed **out);

/* Copies out the file's hash and MAC, so that the caller can have a token verify the MAC. Call it
 * after backup_reader_next has reached the end of the file. */
void backup_reader_seal(const struct backup_reader *reader, uint8_t hash[SHA256_SIZE],
                        uint8_t mac[SHA256_SIZE]);

/* Returns the number of bytes read so far, and stores the file's size in *size. A command shows its
 * progress with them. */
uint64_t backup_reader_place(const struct backup_reader *reader, uint64_t *size);

/* Frees the reader, which may be NULL. Closes the file only if backup_reader_open has opened it. */
void backup_reader_close(struct backup_reader *reader);
