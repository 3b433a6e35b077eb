/* The node's side of a second token. second_token.c has its state and its thread, supervision.c
 * runs one child process, and source.c makes the calls. */
#pragma once
#include "backend/second/channel_pool.h"
#include "backend/second/login_record.h"
#include "backend/second/second_token.h"

/* The argument with which this program runs as the child process. */
#define SECOND_WORKER_VERB "second-token-worker"

struct second_token {
	struct key_source source;
	struct channel_pool pool;

	/* The settings point into `texts`, and to `pin`. The child gets `environment`. */
	struct second_token_config config;
	struct buf texts;
	struct secret *pin;
	char **environment;

	/* True for a command's token, which is opened only once and logs nothing. */
	bool is_for_command;

	pthread_t thread;
	bool has_thread;
	_Atomic bool is_stopping;

	/* After a login without a clear answer, the thread holds that PIN back until this time. */
	struct pin_version held_pin;
	int64_t held_until_ms;

	/* The lock guards all that follows, and the opening and closing of the pool. */
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct source_description description;

	struct token_recovery recovery;

	/* The reason why the token is out of service, or has yet to pass a test. */
	struct complaint trouble;

	/* The trouble that was last logged, or an empty text. */
	struct complaint reported;

	/* The number of finished attempts to open the token, and the result of the last one. */
	uint64_t attempts;
	enum err attempt_err;

	/* True if the next attempt is to begin without a pause. */
	bool is_awaited;
};

extern const struct key_source_ops second_source_ops;

/* Closes a token that has failed a test, once the pause of its recovery has passed. */
void second_token_close_if_due(struct second_token *token);

/* Returns the reason for giving up a child process after the token has answered `rv`. */
struct complaint second_describe_code(CK_RV rv);

/* Starts a child process, opens the token in it, and returns when that process has ended. Returns
 * ERR_OK if the token has been in service. `complaint` is then empty, unless the process has
 * crashed or was killed from outside. */
enum err second_supervise_child(struct second_token *token, struct complaint *complaint);

/* Puts the token into service on these channels, unless it is stopping. It takes over the
 * mechanisms of `description`. */
void second_token_begin_service(struct second_token *token, const int *fds, size_t count,
                                const struct source_description *description);

/* Logs why the token is out of service and calls the callback, if the reason is new. Only the
 * token's thread calls this. */
void second_token_report(struct second_token *token);

/* Returns the reason for giving up a child process after the failure `err` of a channel. */
const char *second_describe_failure(enum err err);
