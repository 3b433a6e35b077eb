/* The messages between a node and its second token's child process. Both run the same program, so
 * the format has no version. A vendor's module can damage the child's memory, so the node checks
 * each reply like any bytes from outside.
 *
 * A request begins with an enum child_request in one byte. Each reader takes the rest of a message.
 * It returns ERR_MALFORMED or ERR_NO_MEMORY on failure, and then leaves nothing to free. */
#pragma once
#include "backend/token/key_source.h"

/* The maximum size in bytes of a request. A mechanism's parameter can have 16 MiB. */
#define CHILD_REQUEST_SIZE_MAX (KEY_SOURCE_INPUT_SIZE_MAX + (32u << 20))

/* The maximum size in bytes of a reply, beyond the size of an operation's input. */
#define CHILD_REPLY_SIZE_MAX (1u << 20)

enum child_request {
	/* These three steps open the token, in this order and on the first channel. Each reply
	 * begins with a struct child_step. */
	CHILD_OPEN,     /* The request has the settings, without the PIN. */
	CHILD_LOGIN,    /* The request has the settings with the PIN. */
	CHILD_DESCRIBE, /* The reply has the number of sessions, and the description. */

	/* The replies to the other requests begin with a struct child_status. More follows only
	 * after CKR_OK. */
	CHILD_CHECK,   /* The request has an enum second_check. */
	CHILD_FIND,    /* The request has attributes, and the reply has handles. */
	CHILD_READ,    /* The request has a handle and types, and the reply has attributes. */
	CHILD_OPERATE, /* The request has a handle and an operation, the reply an output and an IV.
	                */
};

/* The effect of a login on the token's count of wrong PINs. */
enum login_outcome {
	/* The token has given no answer, or a vague one. It may have counted a wrong PIN. */
	LOGIN_OUTCOME_UNKNOWN,

	/* The token has not looked at the PIN. */
	LOGIN_OUTCOME_NOT_TRIED,

	/* The token is locked. A TPM also locks after power failures, and unlocks by itself. */
	LOGIN_OUTCOME_LOCKED,

	LOGIN_OUTCOME_ACCEPTED,
	LOGIN_OUTCOME_REFUSED,
};

/* The result of one step of opening the token. */
struct child_step {
	enum err err;
	enum login_outcome login;
	struct complaint complaint;
};

enum child_health {
	CHILD_HEALTHY,

	/* The device, the session or the login is gone. */
	CHILD_TOKEN_LOST,

	/* The module's store has changed since the module read it. */
	CHILD_OUTDATED,
};

struct child_status {
	enum child_health health;
	CK_RV rv;
};

/* These two readers take the start of a reply, and leave the rest in `reply`. */
void child_write_step(const struct child_step *step, struct buf *out);
enum err child_read_step(struct cursor *reply, struct child_step *out);
void child_write_status(struct child_status status, struct buf *out);
enum err child_read_status(struct cursor *reply, struct child_status *out);

/* The reader takes the number of channels in `*sessions`, and stores how many have a session. */
void child_write_description(const struct source_description *description, size_t sessions,
                             struct buf *out);
enum err child_read_description(struct cursor message, struct source_description *out,
                                size_t *sessions);

void child_write_handles(const CK_OBJECT_HANDLE *handles, size_t count, struct buf *out);
enum err child_read_handles(struct cursor message, CK_OBJECT_HANDLE **out, size_t *count);

/* Unless `types` is NULL, the reader accepts only these types, and only values up to
 * KEY_SOURCE_VALUE_SIZE_MAX. */
void child_write_attributes(const struct attribute_list *list, struct buf *out);
enum err child_read_attributes(struct cursor message, const CK_ATTRIBUTE_TYPE *types, size_t count,
                               struct attribute_list *out);

/* `iv` is empty unless the token has replaced the IV. The reader appends the output to `out`, and
 * copies a new IV into the operation's mechanism. */
void child_write_output(struct bytes output, struct bytes iv, struct buf *out);
enum err child_read_output(struct cursor message, const struct source_operation *operation,
                           struct buf *out);

/* Reads a block that buf_add_block has written. The result points into the message. */
struct bytes child_read_block(struct cursor *message);
