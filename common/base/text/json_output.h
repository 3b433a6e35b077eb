/* Builds and writes the JSON output of commands, with jansson. This is a separate library
 * (json_output_dep), so that the PKCS#11 library never links it.
 *
 * The caller needs no error checks while it builds a document. The functions accept NULL for a JSON
 * value or its container, and take over the caller's reference to the value. If memory runs out,
 * the next json_write in the same thread fails, so an incomplete document is never written. */
#pragma once
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* Returns a new JSON string for `text`, which need not be valid UTF-8. Each invalid byte becomes
 * the four characters \xNN. Returns NULL if memory runs out. */
json_t *json_from_text(const char *text);

/* Returns a new JSON array of strings, each converted by json_from_text. */
json_t *json_from_texts(char *const *texts, size_t count);

/* Returns a new JSON string with `bytes` in lower-case hex digits. */
json_t *json_from_bytes(const uint8_t *bytes, size_t size);

/* Sets the member `name` of `object` to `value`, and passes ownership of the value to the object.
 * Returns `value`, or NULL on failure. Members keep the order in which they were added. `name` need
 * not be valid UTF-8. */
json_t *json_put(json_t *object, const char *name, json_t *value);

/* Appends `value` to `array`, and passes ownership of the value to the array. Returns `value`, or
 * NULL on failure. */
json_t *json_append(json_t *array, json_t *value);

void json_put_text(json_t *object, const char *name, const char *text);

/* Sets the member `name` to an unsigned number. A number above INT64_MAX, which jansson cannot
 * hold, is also exact, provided that the document is written with json_write. */
void json_put_unsigned(json_t *object, const char *name, uint64_t number);

void json_put_signed(json_t *object, const char *name, int64_t number);
void json_put_bool(json_t *object, const char *name, bool value);

/* Writes `document` and a newline to `out`, and releases the caller's reference to the document.
 * The output is one line without spaces, or one line for each value if `flags` has JSON_INDENT(n).
 * Characters that are unsafe to print (common/base/escape.h) are written as \uNNNN.
 *
 * Returns false if memory has run out, here or while the document was built. The caller must check
 * the stream for write errors. */
bool json_write(FILE *out, json_t *document, size_t flags);
