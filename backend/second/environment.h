/* The environment of the second token's module. The node's own may hold its secrets, and the
 * settings of its other token, so the module inherits only a few harmless variables. */
#pragma once

/* Returns copies of the variables in `configured`, which may be NULL, and of the inherited ones
 * that they do not replace. The array ends with NULL. Returns NULL if memory runs out. */
char **second_environment_create(const char *const *configured);

/* Accepts NULL. */
void second_environment_destroy(char **environment);
