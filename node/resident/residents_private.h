/* The state that the files of node/resident/ share. */
#pragma once
#include "backend/key/resident/own_source.h"
#include "backend/second/second_token.h"
#include "common/base/file_stamp.h"
#include "node/resident/residents.h"
#include <sys/queue.h>

/* The tests of keys that threads run after their clients' calls have failed. */
struct call_tests {
	bool is_running;
	deadline_ms next_at;

	/* The number of tests that have begun. */
	uint64_t begun;

	/* The threads that wait for a test or run one, with the oldest first. */
	TAILQ_HEAD(, test_waiter) waiters;
};

/* The attached keys that the node has held, and that its token no longer lists. */
struct vanished_keys {
	/* Their entries in the last catalog that had them. Each has a reference to its `key`. */
	struct catalog_entry *entries;
	size_t count;

	/* The time at which the module was last reloaded for them, and the pause after it. */
	int64_t reloaded_ms, pause_ms;
};

struct residents {
	struct node *node;
	struct routine *routine;

	/* `source` is that of `second` if the node has a second token, and otherwise that of
	 * `own`. */
	struct own_source own;
	struct second_token *second;
	struct key_source *source;

	/* The work that is asked of the next turn: a search of the token, and a comparison of the
	 * catalog with the directory's resident keys. */
	_Atomic bool is_search_due, is_binding_due;

	_Atomic bool has_offers, is_stopping;

	/* True if the token has been failing for some seconds. Its keys then count as absent. */
	_Atomic bool is_token_lost;

	/* The lock for the next group of fields, and for the bindings of all catalogs. Only a turn
	 * changes `offers`, `catalog` and the bindings, so it reads them without the lock. */
	pthread_mutex_t lock;
	pthread_cond_t changed;

	bool is_in_turn, is_publishing;
	struct call_tests call_tests;
	struct key_offers offers;
	struct key_catalog *catalog;

	/* The reasons why the settings could not be read and the token could not be searched. Each
	 * is empty after a success. */
	struct complaint settings_trouble, token_trouble;

	/* ---- Only a turn uses the remaining fields. */

	struct file_stamp settings_stamp;

	/* True once the URIs of these settings have been compared with the token. */
	bool are_offers_compared;

	/* The time of the next periodic check of the token, and the number of checks so far. */
	deadline_ms check_at;
	unsigned check_count;

	/* The result of the last search, and the token's generation at that search. */
	CK_RV search_rv;
	uint64_t searched_generation;

	/* The time since which searches have failed, or 0. */
	int64_t failing_since_ms;

	/* The time at which unreadable keys are tried again, and the pause before it. */
	deadline_ms reread_at;
	int64_t reread_pause_ms;

	/* The index of the attached key with which the next test of the device begins. */
	size_t next_tested;

	struct vanished_keys vanished;
};

/* Sets `field`, which is one of the two troubles, under the lock. */
void residents_set_trouble(struct residents *residents, struct complaint *field,
                           const struct complaint *trouble);

/* ---- token_search.c */

/* Checks, searches and tests the token as far as that is due, and sets `is_token_lost`. Returns
 * false if the next turn should come soon. */
bool token_search_follow(struct residents *residents, bool is_fresh);

/* ---- device_test.c */

/* Tests the second token if its recovery asks for that, and tells it the result. Returns false if a
 * test is still to come. Only a turn calls this. */
bool device_test_run(struct residents *residents);

/* ---- vanished.c */

/* Adds the keys that the node has held in the catalog `previous`, and that `next` lacks. */
void vanished_keys_note(struct vanished_keys *vanished, const struct key_catalog *previous,
                        const struct key_catalog *next);

/* Has the token's module reloaded if keys are still missing and that is due. With `is_fresh`, only
 * the shortest pause applies. Only a turn calls this. */
void vanished_keys_follow(struct residents *residents, bool is_fresh);

void vanished_keys_finish(struct vanished_keys *vanished);

/* ---- binding.c */

/* Binds each resident key of the directory to the catalog's entry that is proved to be this key.
 * Appends the ids of the keys that the node holds to `held`, in ascending order.
 *
 * Returns ERR_BUSY if some keys are still undecided, for example at `deadline`. `held` is valid
 * then too, and has those of them that the node has published before. */
enum err binding_update(struct residents *residents, deadline_ms deadline, struct buf *held);

/* ---- report.c */

/* Appends the node's Holdings to `out`, with the key ids in `held`. It appends nothing if the node
 * has neither offers nor a second token. Returns false if memory runs out. */
bool report_pack_holdings(struct residents *residents, const struct buf *held, struct buf *out);

/* Sets a message's string `field` to a copy of `text`. Returns false and leaves the field as it is
 * if memory runs out. */
bool report_set_text(char **field, const char *text);
