/* The node's side of the cluster's settings (store/cluster/cluster_setting.h), which are stored in
 * the replicated directory. The node keeps a copy of those that every request needs in `struct
 * settings`, so that a request does not query the database for them. */
#pragma once
#include "common/wire/duty.h"
#include "node/propose.h"

/* Refreshes node->settings from the directory, and logs each change. A stored value that this
 * version does not know counts as not set. Any thread may call it. */
void settings_learn(struct node *node);

#define SETTING_TEXT_SIZE 33 /* The size of a buffer for a short value, with its terminator. */

/* Reads the directory's setting `name` as a string. Returns ERR_NOT_FOUND if it was never set. A
 * value that does not fit into `text` is no error, and gives "". */
enum err setting_text(struct node *node, const char *name, char text[SETTING_TEXT_SIZE]);

/* Returns the value that is in force on this node, as `craton cluster show` prints it. The result
 * is `text`, or "" if the directory cannot be read. */
const char *settings_value(const struct node *node, enum cluster_setting_id id,
                           char text[SETTING_TEXT_SIZE]);

/* Returns the duty (active, standby or draining) that the cluster has given to the member `id`.
 * Ids are never reused, so a new member does not inherit the duty of a removed one with its name.
 */
Craton__Duty duty_of(struct node *node, uint64_t id);
