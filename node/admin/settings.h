/* The settings of the cluster: agreed on through the log, kept in the directory, and what every
 * call must know of them kept in struct settings, so that no call asks the directory for it. */
#pragma once
#include "node/propose.h"
#include "common/wire/duty.h"

/* Reads them anew. A name or value that this version does not know is as if it had never been set.
 * Any thread. */
void settings_learn(struct node *node);

/* ERR_NOT_FOUND: never set. A value that is no short text is none that we know: "". */
#define SETTING_TEXT_SIZE 33
enum err setting_text(struct node *node, const char *name, char text[SETTING_TEXT_SIZE]);

/* The settings that a ClusterSetting may name. NULL: there are no more. */
const char *settings_name(size_t i);
/* may return `text` */
const char *settings_value(const struct node *node, size_t i, char text[SETTING_TEXT_SIZE]);

/* The duty that the cluster gave to the node of this id. It is filed under the id, which is never
 * another node's: whoever is removed leaves no duty to a successor of the same name. */
Craton__Duty duty_of(struct node *node, uint64_t id);
