#include "backend/second/login_record.h"
#include "common/base/pin/pin_record.h"
#include <endian.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The contents of the record's file. The numbers are big-endian. The file is empty before the first
 * login. */
struct stored_login {
	uint64_t inode, modified_ns, state;
};

struct pin_version pin_version_take(const char *pin_file)
{
	struct stat facts;
	if (!pin_file || stat(pin_file, &facts) != 0)
		return (struct pin_version){ 0, 0 };

	uint64_t seconds = (uint64_t)facts.st_mtim.tv_sec;
	return (struct pin_version){ facts.st_ino,
		                     (seconds * 1000000000) + (uint64_t)facts.st_mtim.tv_nsec };
}

static void close_record(struct login_record *record)
{
	if (record->fd >= 0)
		close(record->fd);
	record->fd = -1;
}

/* Opens the record's file, and reads the state of the PIN. A state that was recorded for another
 * version of the PIN's file is ignored. Returns false and sets errno on failure. */
static bool open_record(struct login_record *record)
{
	struct stored_login stored;
	size_t size = sizeof stored;
	record->fd = pin_record_open(record->path, &stored, &size);
	record->state = LOGIN_STATE_UNPROVEN;
	if (record->fd < 0 || size == 0)
		return record->fd >= 0;

	if (size != sizeof stored || be64toh(stored.state) > LOGIN_STATE_REFUSED) {
		errno = EBADMSG;
		return false;
	}

	if (be64toh(stored.inode) == record->version.inode &&
	    be64toh(stored.modified_ns) == record->version.modified_ns)
		record->state = (enum login_state)be64toh(stored.state);
	return true;
}

static struct stored_login encode_state(const struct login_record *record, enum login_state state)
{
	return (struct stored_login){
		.inode = htobe64(record->version.inode),
		.modified_ns = htobe64(record->version.modified_ns),
		.state = htobe64(state),
	};
}

static bool write_state(const struct login_record *record, enum login_state state)
{
	const struct stored_login stored = encode_state(record, state);
	return pin_record_write(record->fd, &stored, sizeof stored);
}

static enum err complain_of_file(const struct login_record *record, struct complaint *complaint)
{
	if (errno == EBADMSG)
		return complain(complaint, ERR_IO,
		                "the record of the second token's logins is damaged; make sure "
		                "that the PIN is right, then remove %s",
		                record->path);
	return complain(complaint, ERR_IO,
	                "the second token is not given its PIN, because a refusal could not be "
	                "recorded: %s: %s; check the disk and the file's owner",
	                record->path, strerror(errno));
}

static enum err complain_of_pin(const struct login_record *record, struct complaint *complaint)
{
	const char *event = "has refused its PIN";
	if (record->state == LOGIN_STATE_UNANSWERED)
		event = "gave no clear answer to its PIN";

	if (!record->pin_file)
		return complain(complaint, ERR_CONFIG,
		                "the second token %s, which is not sent again so that the token "
		                "does not lock; correct the PIN, then remove %s",
		                event, record->path);
	return complain(complaint, ERR_CONFIG,
	                "the second token %s, which is not sent again so that the token does not "
	                "lock; write the right PIN to %s, or touch that file if its PIN is right",
	                event, record->pin_file);
}

/* Opens the record, and returns ERR_OK if it allows the PIN to be sent. The caller closes the
 * record, even after a failure. */
static enum err consult_record(struct login_record *record, struct complaint *complaint)
{
	record->fd = -1;
	if (!record->path)
		return ERR_OK;

	if (!open_record(record))
		return complain_of_file(record, complaint);
	if (record->state == LOGIN_STATE_UNANSWERED || record->state == LOGIN_STATE_REFUSED)
		return complain_of_pin(record, complaint);
	return ERR_OK;
}

enum err login_record_check(struct login_record *record, struct complaint *complaint)
{
	enum err err = consult_record(record, complaint);
	close_record(record);
	return err;
}

/* Writes the record before the PIN is sent. The written state remains if the login gets no answer.
 * If the token accepted the PIN last time, that state allows sending it once more. Otherwise it
 * forbids sending the PIN again. */
static bool write_beginning(struct login_record *record)
{
	if (record->state == LOGIN_STATE_ACCEPTED)
		return write_state(record, LOGIN_STATE_UNPROVEN);

	const struct stored_login stored = encode_state(record, LOGIN_STATE_UNANSWERED);
	record->fd = pin_record_reserve(record->fd, record->path, &stored, sizeof stored);
	return record->fd >= 0;
}

enum err login_record_begin(struct login_record *record, struct complaint *complaint)
{
	enum err err = consult_record(record, complaint);
	if (err == ERR_OK && record->path && !write_beginning(record))
		err = complain_of_file(record, complaint);

	if (err != ERR_OK)
		close_record(record);
	return err;
}

/* Writes the login's outcome to the record, and closes the record. A failure to write is ignored.
 * The record then keeps the state from login_record_begin, as if the login had had no answer. */
void login_record_end(struct login_record *record, enum login_outcome outcome)
{
	if (!record->path)
		return;

	switch (outcome) {
	case LOGIN_OUTCOME_ACCEPTED:
		write_state(record, LOGIN_STATE_ACCEPTED);
		break;
	case LOGIN_OUTCOME_REFUSED:
		write_state(record, LOGIN_STATE_REFUSED);
		break;
	case LOGIN_OUTCOME_NOT_TRIED:
		write_state(record, record->state);
		break;
	case LOGIN_OUTCOME_LOCKED:
		/* The token is locked. If it accepted this PIN last time, the PIN is recorded as
		 * accepted again. Any other PIN may itself have caused the lock, so its login stays
		 * recorded as unanswered, which forbids sending it again. */
		if (record->state == LOGIN_STATE_ACCEPTED)
			write_state(record, record->state);
		break;
	case LOGIN_OUTCOME_UNKNOWN:
		break;
	}
	close_record(record);
}
