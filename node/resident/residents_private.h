/* The state that the files of node/resident/ share. */
#pragma once
#include "backend/key/resident/own_source.h"
#include "backend/second/second_token.h"
#include "common/base/file_stamp.h"
#include "node/resident/residents.h"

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

	/* True if the token could not be searched for some seconds. Its keys then count as
	 * absent. */
	_Atomic bool is_token_lost;

	/* The lock for the next group of fields, and for the bindings of all catalogs. Only a turn
	 * changes `offers`, `catalog` and the bindings, so it reads them without the lock. */
	pthread_mutex_t lock;
	pthread_cond_t changed;

	bool is_in_turn, is_publishing;
	struct key_offers offers;
	struct key_catalog *catalog;

	/* The reasons why the settings could not be read and the token could not be searched. Each
	 * is empty after a success. */
	struct complaint settings_trouble, token_trouble;

	/* ---- Only a turn uses the remaining fields. */

	struct file_stamp settings_stamp;

	/* True once the URIs of these settings have been compared with the token. */
	bool are_offers_compared;

	deadline_ms search_at;

	/* The time since which searches have failed, or 0. */
	int64_t failing_since_ms;
};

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
