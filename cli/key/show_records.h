/* The records of a key's changes, for `craton key show`. */
#pragma once
#include "base/text/json_output.h"
#include "cli/key/lookup.h"

/* Prints the latest ones, or puts them into `document` if that is not NULL. Does nothing for a client, or while the version gate is closed. */
enum err show_records(struct catalog *catalog, const struct found_keys *keys, json_t *document, struct complaint *complaint);
