/* The names of the actions that the nodes of this release record. */
#pragma once

/* Returns true if `name` is such an action, or the first word of one. */
bool audit_action_is_known(const char *name);
