/* The records that a node keeps in its token: how often the node has started, its cluster, and its
 * era. They survive the loss of the node's state folder, so the node can tell that the folder was
 * wiped or replaced by an older copy. Each record is stored as a marker object (marker.h).
 *
 * A function returns ERR_TOKEN, with a message in `complaint`, if the token fails or cannot store
 * the record. */
#pragma once
#include "backend/token/token.h"
#include "common/base/crypto/digest.h"
#include "common/base/id.h"

/* The token's record of how often the node has started. */
struct run_count {
	/* The id of the state folder whose starts are counted. It is zero if the token has no
	 * count. */
	struct id folder;

	/* The number of times that the node has started with that state folder. */
	uint64_t runs;
};

/* Reads the token's count of the node's starts. If the token has none, `*out` is all zeros and the
 * result is ERR_OK. Only the thread that opens the token may call this, between token_reopen and
 * token_admit. */
enum err run_count_read(struct token *token, struct run_count *out, struct complaint *complaint);

/* Stores `count` in the token, in place of any earlier count. Only the thread that opens the token
 * may call this, between token_reopen and token_admit. */
enum err run_count_write(struct token *token, const struct run_count *count,
                         struct complaint *complaint);

/* Sets `*cluster` to the id of the cluster in which the token has served, or to zero if the token
 * may found a new cluster. This record keeps a node that has lost its state folder from founding a
 * second cluster. Only the thread that opens the token may call this, between token_reopen and
 * token_admit, and before run_count_write.
 *
 * `is_fresh` says that the state folder is new. This call then also writes a record with an id of
 * zero, if the token has none. But if such a token holds a count of the node's starts, it has
 * served under release 0.2.0, which recorded no cluster. The record then gets a special id that
 * means "unknown cluster". */
enum err cluster_record_open(struct token *token, bool is_fresh, struct id *cluster,
                             struct complaint *complaint);

/* Records in the token that it serves in `cluster`, unless it has that record already. An id of
 * zero allows the token to found a new cluster. The token must be in service (token_admit). */
enum err cluster_record_write(struct token *token, const struct id *cluster,
                              struct complaint *complaint);

/* Writes an id from cluster_record_open to `text`. It writes "unknown" if the token has served in a
 * cluster whose id was not recorded. */
void cluster_record_text(const struct id *cluster, char text[ID_TEXT_SIZE]);

/* Sets `*era` to the highest era in which the token has served, or to 0 if it has no record. A
 * cluster begins a new era at each restore or recovery (store/transfer/refounding.h). The token
 * keeps the number because applications refuse a lower era, and an old backup does not know the
 * latest one. The token must be in service (token_admit). */
enum err era_record_read(struct token *token, uint64_t *era, struct complaint *complaint);

/* Works like era_record_read, but sets `*era` to 0 unless a node of `cluster` has written the
 * record, and it is undamaged. A copy of a cluster has an id of its own, so it does not count. */
enum err era_record_read_own(struct token *token, const struct id *cluster, uint64_t *era,
                             struct complaint *complaint);

/* Records that the token serves `cluster` in `era`, unless it has served in a higher era. The token
 * must be in service (token_admit). */
enum err era_record_raise(struct token *token, const struct id *cluster, uint64_t era,
                          struct complaint *complaint);

/* Makes the recorded era that of no cluster, and keeps its number. It is for a token that begins to
 * serve a new node, and so no longer the one that wrote the record. Only the thread that opens the
 * token may call this, between token_reopen and token_admit. */
enum err era_record_disown(struct token *token, struct complaint *complaint);

#define TOKEN_RECORD_COUNT 3
extern const char *const token_record_labels[TOKEN_RECORD_COUNT];

/* Sets `*has_served` to whether a record shows that a node has started with this token. The caller
 * has borrowed `session`. */
CK_RV token_records_find_service(struct token *token, CK_SESSION_HANDLE session, bool *has_served);
