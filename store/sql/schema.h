/* The directory's file: how it is made, and how one is judged before a word of it is believed. */
#pragma once
#include "store/sql/database.h"
#include "store/sql/rows.h"

/* Makes an empty directory at `path`, whole or not at all. */
enum err schema_create(const char *path, const struct row_key *key, struct complaint *complaint);
enum err schema_set_version(struct database *database, uint32_t level);
/* The tables of the audit trail, of destroyed objects and of the objects' history exist from this level on. Creates those that are missing. */
#define ADDED_TABLES_LEVEL 3
enum err schema_add_tables(struct database *database, uint32_t level);
bool schema_has_added_tables(struct database *database);
bool schema_is_intact(struct database *database); /* SQLite's own check */
/* Reads all of it: SQLite's own check, every row's hash, their sum, the seal of the state, and that what objects are
 * found by is what they say. ERR_DAMAGED with what is wrong; `advice` ends the line. ERR_REFUSED: a newer program wrote it. */
enum err schema_check(struct database *database, const char *path, const struct row_key *key,
                      const char *advice, struct state_row *state, struct complaint *complaint);
