/* The records that a node keeps in its token (marker.h), where they outlast its state folder. Each
 * function returns ERR_TOKEN with a complaint if the token fails or cannot store the record. */
#pragma once
#include "backend/token/token.h"
#include "common/base/id.h"

/* ---- How often the node has started. For the thread that opens the token, while it is shut and
 * was reopened. */

struct run_count {
	struct id folder; /* whose runs; zero: the token has no count */
	uint64_t runs;
};

/* ERR_OK also if there is none. */
enum err run_count_read(struct token *token, struct run_count *out, struct complaint *complaint);
/* In place of any other. */
enum err run_count_write(struct token *token, const struct run_count *count,
                         struct complaint *complaint);

/* ---- The cluster in which the token has served. It keeps a founder that has lost its folder from
 * founding a second cluster. */

/* Sets *cluster to the recorded cluster, or to zero if the token may found one. For the thread that
 * opens the token, while it is shut and before the run is counted.
 *
 * Release 0.2.0 counted runs but recorded no cluster. If the state folder `is_fresh`, such a count
 * stands for a cluster whose id is not known. */
enum err cluster_record_open(struct token *token, bool is_fresh, struct id *cluster,
                             struct complaint *complaint);
/* Records `cluster`, unless the token has that record already. Zero: the token may found a cluster.
 * For a token that admits calls. */
enum err cluster_record_write(struct token *token, const struct id *cluster,
                              struct complaint *complaint);
/* The id as text, or "unknown". */
void cluster_record_text(const struct id *cluster, char text[ID_TEXT_SIZE]);

/* ---- The highest era in which the token has served (store/transfer/refounding.h). Applications
 * refuse a lower one, and an older backup does not know it. For an admitted token. */

/* 0: the token has no record. */
enum err era_record_read(struct token *token, uint64_t *era, struct complaint *complaint);
/* Never lowers the record. */
enum err era_record_raise(struct token *token, uint64_t era, struct complaint *complaint);
