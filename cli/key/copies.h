/* Copies of a key, as far as the audit trail knows them. A copy is an independent object, so it works on after its source is retired or destroyed. */
#pragma once
#include "cli/key/lookup.h"

/* Names the clients that have made or lately used copies of these keys, and the command that ends session copies; on stderr with --json. If the trail
 * cannot be read, it says on stderr how to find out. */
void key_copies_report(const struct options *options, const struct found_keys *keys);
