/* JSON for programs that read a command's output, built with jansson. A library of its own
 * (json_output_dep): the PKCS#11 library never links it.
 *
 * Building needs no error checks. Every function accepts NULL for a value or its container, and
 * takes over the reference to the value. If memory runs out, the thread's next json_write fails, so
 * a document is never written with a part missing. */
#pragma once
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* A string of any bytes. UTF-8 keeps its value; any other byte becomes the four characters \xNN. */
json_t *json_from_text(const char *text);
json_t *json_from_texts(char *const *texts, size_t count);
/* Lower-case hex digits. */
json_t *json_from_bytes(const uint8_t *bytes, size_t size);

/* Members keep the order in which they are put. `name` may be any bytes. json_put and json_append
 * return the value, which its container now owns. */
json_t *json_put(json_t *object, const char *name, json_t *value);
json_t *json_append(json_t *array, json_t *value);
void json_put_text(json_t *object, const char *name, const char *text);
/* Exact beyond jansson's 63 bits too, if json_write writes it. */
void json_put_unsigned(json_t *object, const char *name, uint64_t number);
void json_put_signed(json_t *object, const char *name, int64_t number);
void json_put_bool(json_t *object, const char *name, bool value);

/* Writes the document and a line end, and releases it: one line without blanks, or with
 * JSON_INDENT(n) in `flags` a line for each value. A character that is not plain
 * (common/base/escape.h) is written as \uNNNN. False without memory; the stream has its own errors.
 */
bool json_write(FILE *out, json_t *document, size_t flags);
