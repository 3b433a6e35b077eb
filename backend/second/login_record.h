/* The record that keeps a node from locking its second token with a wrong PIN.
 *
 * The record knows a PIN only by the inode and the modification time of its file, so it allows no
 * guessing. Each login is recorded as unanswered before the PIN is sent. A refused PIN is never
 * sent again, and neither is one whose first login has had no clear answer. A PIN that the token
 * accepted last time is sent once more after such a login, so that one power failure needs no
 * operator. */
#pragma once
#include "backend/second/protocol.h"

/* One version of a PIN file. */
struct pin_version {
	uint64_t inode, modified_ns;
};

/* The values are stored, so they must not change. */
enum login_state {
	LOGIN_STATE_UNPROVEN, /* The PIN may be sent once. */
	LOGIN_STATE_ACCEPTED,
	LOGIN_STATE_UNANSWERED,
	LOGIN_STATE_REFUSED,
};

struct login_record {
	/* The record's file, or NULL if nothing is recorded. */
	const char *path;

	/* The PIN's file, or NULL if it has none. */
	const char *pin_file;
	struct pin_version version;

	/* The locked file and the earlier state, from login_record_begin to login_record_end. */
	int fd;
	enum login_state state;
};

/* Returns zeros if `pin_file` is NULL or cannot be reached. */
struct pin_version pin_version_take(const char *pin_file);

/* Returns ERR_CONFIG if the PIN must not be sent, and ERR_IO if the record cannot be read. */
enum err login_record_check(struct login_record *record, struct complaint *complaint);

/* Checks in the same way, and durably records that a login begins. The PIN may be sent only after
 * ERR_OK, and login_record_end must then follow. Other processes wait until then. */
enum err login_record_begin(struct login_record *record, struct complaint *complaint);

void login_record_end(struct login_record *record, enum login_outcome outcome);
