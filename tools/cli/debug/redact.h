/*
 * The redactor keeps secrets out of the archive of `craton debug`, including secrets that a user
 * has pasted into the wrong place. It applies three rules:
 *
 * - From a settings file it copies only known keys whose values have the expected form.
 * - In every text it replaces the known secrets, and the values that it has removed from settings.
 * - From messages it removes the parts that quote a settings file. The file may have been corrected
 *   since, so a secret in the quote would not be known.
 */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#define REDACTED "[removed]"

struct redactor;

/* Returns a new redactor that knows no secrets, or NULL if memory runs out. */
struct redactor *redactor_create(void);

/* Frees `redactor` and the secrets that it holds. `redactor` may be NULL. */
void redactor_destroy(struct redactor *redactor);

/* Returns true if the redactor could not store a secret. The caller must then publish no text. */
bool redactor_has_failed(const struct redactor *redactor);

/*
 * Stores a copy of `secret`, so that redact_secrets removes it from texts. A secret of fewer than 4
 * bytes is ignored.
 */
void redactor_add(struct redactor *redactor, const char *secret, size_t size);

/*
 * Calls redactor_add with the contents of the file `name`, relative to `folder`. A file that cannot
 * be read is ignored.
 */
void redactor_add_file(struct redactor *redactor, const char *folder, const char *name);

/*
 * Copies the settings file `text` to `out`, keeping only known keys with values of the expected
 * form. Line numbers are preserved. The removed values, and the contents of the PIN and secret
 * files that the settings name, are stored as secrets. Relative paths are resolved in `folder`.
 */
void redact_settings(struct redactor *redactor, const char *folder, const char *text, size_t size,
                     FILE *out);

/*
 * Returns the keys of settings whose values must have the form number `form`, with a space before
 * and after each key. Forms count from 0, and the result is NULL beyond the last. Only tests use
 * this.
 */
const char *redact_list_keys(size_t form);

/*
 * Returns `path` if it exists or looks like a path. Otherwise it stores `path` as a secret and
 * returns REDACTED.
 */
const char *redact_path(struct redactor *redactor, const char *path);

/*
 * Copies `text` to `out`, with each known secret replaced by REDACTED. Numbers and booleans in JSON
 * are left as they are.
 */
void redact_secrets(const struct redactor *redactor, const char *text, size_t size, FILE *out);

/*
 * Removes known secrets, quotes from settings files, and text that looks like a PIN or a key from
 * the message `line`. It works in place, in a buffer of `size` bytes.
 */
void redact_message(const struct redactor *redactor, char *line, size_t size);
