/* The cluster in which a token has served, as the token itself records it. The record outlasts the node's state folder, and keeps a founder that has lost
 * the folder from founding a second cluster. All functions return ERR_TOKEN with a complaint if the token fails or cannot store the record. */
#pragma once
#include "backend/token/token.h"
#include "base/id.h"

/* Sets *cluster to the recorded cluster, or to zero if the token may found one. For the thread that opens the token, while it is shut and before the run is
 * counted (run_count.h).
 *
 * Release 0.2.0 counted runs but recorded no cluster. If the state folder `is_fresh`, such a count stands for a cluster whose id is not known. */
enum err cluster_record_open(struct token *token, bool is_fresh, struct id *cluster, struct complaint *complaint);
/* Records `cluster`, unless the token has that record already. Zero: the token may found a cluster. For a token that admits calls. */
enum err cluster_record_write(struct token *token, const struct id *cluster, struct complaint *complaint);
/* The id as text, or "unknown". */
void cluster_record_text(const struct id *cluster, char text[ID_TEXT_SIZE]);
