/* Whether virtual slots have CKF_HW_SLOT: they do if the slots of all members' tokens have it. The answer comes from the members' records in the
 * directory, so every member gives the same. Before the version gate opens it is no. */
#pragma once
#include "node/node.h"

/* Reads all records, unless the directory is unchanged since the last call. ERR_NO_MEMORY, ERR_IO. */
enum err hardware_read_flags(struct node *node, CK_FLAGS *out);
