/* The check of a node's whole state folder, which is called a scrub. */
#pragma once
#include "node/node.h"

/* Reads and checks the node's directory, snapshot, log and small files now, without token calls.
 * This takes seconds for a large directory, and other requests go on meanwhile. Returns ERR_DAMAGED
 * if a file is damaged, and starts its repair. The complaint then names the file, and says whether
 * the node repairs it or what the owner must do. Any thread may call this, also on a witness. */
enum err scrub_check_now(struct node *node, struct complaint *complaint);
