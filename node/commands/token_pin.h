/* The commands of cratond that concern the user PIN of the node's token. */
#pragma once
#include "node/config/config.h"

/* `cratond --check`: node_config_review, and for a node that has run before, one login. A token that cannot be opened is a warning. ERR_CONFIG. */
enum err token_pin_review(const struct node_config *config, struct complaint *complaint);
/* `cratond pin`: gives the token and the PIN file a new PIN, from `new_pin_file` or the terminal. Returns the exit status. */
int token_pin_run(const struct node_config *config, const char *new_pin_file);
