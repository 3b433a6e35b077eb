/* Keeps secrets out of the archive of `craton debug`, also those that were pasted into the wrong
 * place. There are three rules:
 *
 * 1. Of a settings file, only known keys with values of the expected form are copied.
 * 2. Known secrets, and the values that rule 1 has removed, are replaced in every text.
 * 3. Messages lose the parts that quote a settings file, because the file may have been corrected
 *    since. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#define REDACTED "[removed]"

struct redactor;
struct redactor *redactor_create(void);           /* NULL without memory */
void redactor_destroy(struct redactor *redactor); /* accepts NULL */
/* True if a secret could not be noted: no text may be published then. */
bool redactor_has_failed(const struct redactor *redactor);

/* Note a secret for rule 2. Secrets of less than 4 bytes and files that cannot be read are
 * ignored. */
void redactor_add(struct redactor *redactor, const char *secret, size_t size);
void redactor_add_file(struct redactor *redactor, const char *folder, const char *name);

/* Rule 1. Line numbers stay. Relative paths begin in `folder`. Also notes the contents of the PIN
 * and secret files that the text names. */
void redact_settings(struct redactor *redactor, const char *folder, const char *text, size_t size,
                     FILE *out);
/* For tests: the keys that rule 1 knows for each form of value from 0 on, with a blank before and
 * after each. NULL after the last form. */
const char *redact_list_keys(size_t form);
/* Rule 1 for one path: returns it, or notes it and returns REDACTED. */
const char *redact_path(struct redactor *redactor, const char *path);
/* Rule 2. Numbers and booleans in JSON stay. */
void redact_secrets(const struct redactor *redactor, const char *text, size_t size, FILE *out);
/* Rules 2 and 3, in place, for one line in a buffer of `size` bytes. */
void redact_message(const struct redactor *redactor, char *line, size_t size);
