#include "node/last_run.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/path.h"
#include "common/base/state/state_record.h"
#include "common/base/text/format.h"
#include "common/base/write/overwrite.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define FILE_NAME "last-run"
#define TEXT_SIZE_MAX STATE_RECORD_SIZE_MAX

_Static_assert(TEXT_SIZE_MAX <= FILE_SECTOR_SIZE, "the record must be writable on a full disk");

/* Identifies a file, so that a copy of it can be recognised. All fields are 0 if the file does not
 * exist. The birth time is 0 on a file system that keeps none. */
struct file_identity {
	uint64_t inode;
	int64_t born_s;
	uint32_t born_ns;
};

/* The contents of the file `last-run` (last_run.h). */
struct record {
	struct id folder;
	uint64_t run;
	struct file_identity log;
	bool has_ended, votes;
};

struct last_run {
	struct path path, log_path;
	struct secret *secret;
	pthread_mutex_t lock; /* guards all further fields */
	struct record record;
	/* The reason to distrust the state folder if its file is damaged or altered, or else
	 * NULL. */
	const char *wrong;
	bool is_known; /* true if a valid file was read */
	bool is_fresh, has_begun, is_copied;
};

/* ---- The file */

static struct file_identity identify(const char *path)
{
	struct statx found;
	if (statx(AT_FDCWD, path, 0, STATX_INO | STATX_BTIME, &found) != 0)
		return (struct file_identity){ .inode = 0 };
	if (!(found.stx_mask & STATX_BTIME))
		return (struct file_identity){ .inode = found.stx_ino };
	return (struct file_identity){ .inode = found.stx_ino,
		                       .born_s = found.stx_btime.tv_sec,
		                       .born_ns = found.stx_btime.tv_nsec };
}

static bool is_same(const struct file_identity *a, const struct file_identity *b)
{
	return a->inode == b->inode && a->born_s == b->born_s && a->born_ns == b->born_ns;
}

/* Writes the record to `text`, followed by its HMAC, and returns the size of the text. */
static size_t encode_record(const struct secret *secret, const struct record *record,
                            char text[TEXT_SIZE_MAX])
{
	snprintf(text, TEXT_SIZE_MAX,
	         "craton 1\nfolder %s\nrun %" PRIu64 "\nlog %" PRIu64 " %" PRId64 " %" PRIu32
	         "\nended %d\nvotes %d\n",
	         hex_format(record->folder.bytes, ID_SIZE).text, record->run, record->log.inode,
	         record->log.born_s, record->log.born_ns, record->has_ended, record->votes);
	return state_record_seal(secret, "craton last run", text);
}

static enum err save(const struct last_run *last_run)
{
	char text[TEXT_SIZE_MAX];
	size_t size = encode_record(last_run->secret, &last_run->record, text);
	return file_write_sector(last_run->path.text, text, size, 0600);
}

static enum err save_or_complain(const struct last_run *last_run, struct complaint *complaint)
{
	enum err err = save(last_run);
	if (err != ERR_OK)
		complaint_set(complaint, "%s cannot be written: %s", last_run->path.text,
		              strerror(errno));
	return err;
}

/* Parses the file's text, and returns false if it was altered. A record has only one encoding, so
 * the check encodes the parsed record again and compares the texts, including the HMAC. */
static bool parse(const struct last_run *last_run, struct buf *text, struct record *out)
{
	char folder[ID_TEXT_SIZE], run[21], inode[21], born_s[21], born_ns[11], has_ended, votes,
		expected[TEXT_SIZE_MAX];

	buf_add_u8(text, 0);
	const char *found = text->failed ? "" : (const char *)text->data;
	int count = sscanf(found,
	                   "craton 1 folder %32s run %20s log %20s %20s %10s ended %c votes %c",
	                   folder, run, inode, born_s, born_ns, &has_ended, &votes);
	if (count != 7 || !id_parse(&out->folder, folder))
		return false;

	out->run = strtoull(run, NULL, 10);
	out->log = (struct file_identity){ strtoull(inode, NULL, 10), strtoll(born_s, NULL, 10),
		                           (uint32_t)strtoul(born_ns, NULL, 10) };
	out->has_ended = has_ended == '1';
	out->votes = votes == '1';

	size_t size = encode_record(last_run->secret, out, expected);
	return strncmp(found, expected, size - 1) == 0;
}

static enum err load(struct last_run *last_run, struct complaint *complaint)
{
	struct buf text;
	buf_init(&text, TEXT_SIZE_MAX);
	enum err err = last_run->is_fresh ? ERR_NOT_FOUND : file_read(last_run->path.text, &text);

	last_run->record = (struct record){ .folder = id_random(), .votes = true };
	if (err == ERR_OK || err == ERR_TOO_BIG || (err == ERR_IO && errno == EIO)) {
		struct record found;
		last_run->is_known = err == ERR_OK && parse(last_run, &text, &found);
		if (last_run->is_known)
			last_run->record = found;
		else
			last_run->wrong = "its file " FILE_NAME " was altered";
		err = ERR_OK;
	} else if (err == ERR_NOT_FOUND) {
		err = ERR_OK;
	} else {
		complaint_set(complaint, "%s cannot be read: %s", last_run->path.text,
		              strerror(errno));
	}

	buf_finish(&text);
	return err;
}

enum err last_run_open(const char *folder, const struct secret *secret, bool is_fresh,
                       struct last_run **out, struct complaint *complaint)
{
	struct last_run *last_run = calloc(1, sizeof *last_run);
	*out = NULL;
	if (!last_run)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	pthread_mutex_init(&last_run->lock, NULL);
	last_run->is_fresh = is_fresh;
	last_run->path = path_join(folder, FILE_NAME);
	last_run->log_path = path_join(folder, "log.db");
	last_run->secret = secret_create(secret->data, secret->size);

	enum err err = last_run->secret ? load(last_run, complaint)
	                                : complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		*out = last_run;
	else
		last_run_close(last_run);
	return err;
}

void last_run_close(struct last_run *last_run)
{
	if (!last_run)
		return;

	pthread_mutex_destroy(&last_run->lock);
	secret_destroy(last_run->secret);
	free(last_run);
}

/* ---- Judging the state folder */

/* Returns the reason that the state folder may be an outdated copy, or NULL if there is none.
 * `count` is the number of the node's starts (runs) as stored in the token, or NULL if the token
 * cannot be read. The decisions follow the table in last_run.h. */
static const char *judge(const struct last_run *last_run, const struct file_identity *log,
                         const struct run_count *count)
{
	const struct record *record = &last_run->record;
	bool is_counted = count && !id_is_zero(&count->folder);
	if (last_run->is_fresh || last_run->wrong)
		return last_run->wrong;
	if (!last_run->is_known)
		return is_counted ? "the state folder is a copy from before the node's runs were "
		                    "counted"
		                  : NULL;
	if (!record->votes)
		return "the state folder was a copy at an earlier start, and no leader was elected "
		       "since";

	is_counted = is_counted && id_equal(&count->folder, &record->folder);
	if (is_counted && count->runs > record->run)
		return "the state folder is an old copy: the node has run since this copy was made";

	if (!record->log.inode || is_same(log, &record->log))
		return NULL;
	if (!record->has_ended)
		return "the state folder was moved or copied without the node having been stopped";
	return is_counted ? NULL
	                  : "the state folder was moved or copied, and the token can't confirm "
	                    "that it is the newest";
}

const char *last_run_find_doubt(struct last_run *last_run, const struct run_count *count)
{
	struct file_identity log = identify(last_run->log_path.text);

	pthread_mutex_lock(&last_run->lock);
	const char *doubt = judge(last_run, &log, count);
	pthread_mutex_unlock(&last_run->lock);
	return doubt;
}

enum err last_run_begin(struct last_run *last_run, const struct run_count *count,
                        struct complaint *complaint)
{
	enum err err = ERR_OK;
	pthread_mutex_lock(&last_run->lock);
	if (!last_run->has_begun) {
		struct record *record = &last_run->record;
		struct file_identity log = identify(last_run->log_path.text);
		const char *wrong = judge(last_run, &log, count);
		if (wrong)
			log_warn("node",
			         "voting suspended file=%s reason=\"%s\" do=\"keep a majority of "
			         "the other nodes running: this node votes again "
			         "once they have elected a leader\"",
			         last_run->log_path.text, wrong);

		if (count && id_equal(&count->folder, &record->folder) && count->runs > record->run)
			record->run = count->runs;
		last_run->is_copied = record->log.inode && !is_same(&log, &record->log);
		record->run++;
		record->log = log;
		record->has_ended = false;
		record->votes = !wrong;
		last_run->has_begun = true;

		err = save_or_complain(last_run, complaint);
	}
	pthread_mutex_unlock(&last_run->lock);
	return err;
}

struct run_count last_run_count(struct last_run *last_run)
{
	pthread_mutex_lock(&last_run->lock);
	struct run_count count = { last_run->record.folder, last_run->record.run };
	pthread_mutex_unlock(&last_run->lock);
	return count;
}

bool last_run_has_forgotten(struct last_run *last_run)
{
	pthread_mutex_lock(&last_run->lock);
	bool has_forgotten = !last_run->record.votes;
	pthread_mutex_unlock(&last_run->lock);
	return has_forgotten;
}

bool last_run_is_copied(struct last_run *last_run)
{
	pthread_mutex_lock(&last_run->lock);
	bool is_copied = last_run->is_copied;
	pthread_mutex_unlock(&last_run->lock);
	return is_copied;
}

/* Saves the record, and only logs a failure. A lost update is safe. If the file does not show a
 * clean stop, or that the node may vote again, the node at worst abstains from voting after its
 * next start. */
static void save_or_say(const struct last_run *last_run)
{
	if (save(last_run) != ERR_OK)
		log_warn("node", "file write failed file=%s reason=\"%s\"", last_run->path.text,
		         strerror(errno));
}

enum err last_run_note_log(struct last_run *last_run, struct complaint *complaint)
{
	enum err err = ERR_OK;
	pthread_mutex_lock(&last_run->lock);
	struct file_identity log = identify(last_run->log_path.text);
	if (!is_same(&log, &last_run->record.log)) {
		last_run->record.log = log;
		err = save_or_complain(last_run, complaint);
	}
	pthread_mutex_unlock(&last_run->lock);
	return err;
}

void last_run_votes_again(struct last_run *last_run)
{
	pthread_mutex_lock(&last_run->lock);
	last_run->record.votes = true;
	save_or_say(last_run);
	pthread_mutex_unlock(&last_run->lock);
}

void last_run_end(struct last_run *last_run)
{
	if (!last_run)
		return;

	pthread_mutex_lock(&last_run->lock);
	if (last_run->has_begun && !last_run->record.has_ended) {
		last_run->record.has_ended = true;
		save_or_say(last_run);
	}
	pthread_mutex_unlock(&last_run->lock);
}
