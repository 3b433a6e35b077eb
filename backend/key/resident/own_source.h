/* The node's own token as a source of resident keys (backend/token/key_source.h). Its calls borrow
 * sessions from the token's pool, so the node's health checks watch them like any other. */
#pragma once
#include "backend/token/key_source.h"

struct own_source {
	struct key_source source;
	struct token *token;
};

/* Makes `out->source` a key source for `token`. There is nothing to free. */
void own_source_init(struct own_source *out, struct token *token);
