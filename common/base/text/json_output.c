#include "common/base/text/json_output.h"
#include "common/base/escape.h"
#include "common/base/text/format.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* A number beyond json_int_t is kept as a string of a NUL and its digits. No text begins so. */
#define LARGE_NUMBER_START "\"\\u0000"

static _Thread_local bool is_incomplete;

/* NULL without memory. */
static char *convert_to_utf8(const char *text)
{
	size_t size_max = strlen(text) * strlen("\\xNN") + 1, size = 0;
	char *out = malloc(size_max);
	while (out && *text) {
		struct text_character character = escape_read_character(text);
		if (character.is_utf8)
			memcpy(out + size, text, character.size);
		else
			snprintf(out + size, size_max - size, "\\x%02" PRIx32, character.code);
		size += character.is_utf8 ? character.size : strlen("\\xNN");
		text += character.size;
	}
	if (out)
		out[size] = '\0';
	return out;
}

json_t *json_from_text(const char *text)
{
	char *utf8 = convert_to_utf8(text);
	json_t *string = json_string(utf8);
	free(utf8);
	return string;
}

json_t *json_from_texts(char *const *texts, size_t count)
{
	json_t *array = json_array();
	for (size_t i = 0; i < count; i++)
		json_append(array, json_from_text(texts[i]));
	return array;
}

json_t *json_from_bytes(const uint8_t *bytes, size_t size)
{
	char *digits = calloc(size + 1, 2);
	json_t *string = digits ? json_string(hex_write(digits, bytes, size)) : NULL;
	free(digits);
	return string;
}

static json_t *json_from_unsigned(uint64_t number)
{
	char text[24] = "";
	if (number <= INT64_MAX)
		return json_integer((json_int_t)number);
	int digits = snprintf(text + 1, sizeof text - 1, "%" PRIu64, number);
	return json_stringn(text, (size_t)digits + 1);
}

json_t *json_put(json_t *object, const char *name, json_t *value)
{
	char *utf8 = convert_to_utf8(name);
	bool has_failed = json_object_set_new(object, utf8, value) != 0;
	free(utf8);
	is_incomplete |= has_failed;
	return has_failed ? NULL : value;
}

json_t *json_append(json_t *array, json_t *value)
{
	bool has_failed = json_array_append_new(array, value) != 0;
	is_incomplete |= has_failed;
	return has_failed ? NULL : value;
}

void json_put_text(json_t *object, const char *name, const char *text)
{
	json_put(object, name, json_from_text(text));
}

void json_put_unsigned(json_t *object, const char *name, uint64_t number)
{
	json_put(object, name, json_from_unsigned(number));
}

void json_put_signed(json_t *object, const char *name, int64_t number)
{
	json_put(object, name, json_integer(number));
}

void json_put_bool(json_t *object, const char *name, bool value)
{
	json_put(object, name, json_boolean(value));
}

/* Control characters have one spelling, \u00nn, which is the one that `craton debug` looks for in a
 * secret. Returns the bytes read. */
static size_t write_escape(FILE *out, const char *at)
{
	static const char letters[] = "bfnrt", codes[] = "\b\f\n\r\t";
	const char *letter = strchr(letters, at[1]);
	if (at[1] == 'u') {
		fprintf(out, "\\u%04lx",
		        strtoul((char[]){ at[2], at[3], at[4], at[5], '\0' }, NULL, 16));
		return strlen("\\uNNNN");
	}
	if (letter)
		fprintf(out, "\\u%04x", (unsigned)codes[letter - letters]);
	else
		fwrite(at, 1, 2, out);
	return 2;
}

/* The next piece of jansson's text. Returns the bytes read. */
static size_t write_piece(FILE *out, const char *at)
{
	if (*at == '\\')
		return write_escape(out, at);
	if (strncmp(at, LARGE_NUMBER_START, strlen(LARGE_NUMBER_START)) == 0) {
		const char *digits = at + strlen(LARGE_NUMBER_START);
		fwrite(digits, 1, strcspn(digits, "\""), out);
		return strlen(LARGE_NUMBER_START) + strcspn(digits, "\"") + 1;
	}
	struct text_character character = escape_read_character(at);
	if (character.is_plain || *at == '\n')
		fwrite(at, 1, character.size, out);
	else
		fprintf(out, "\\u%04" PRIx32, character.code);
	return character.size;
}

bool json_write(FILE *out, json_t *document, size_t flags)
{
	char *text = is_incomplete ? NULL : json_dumps(document, flags | JSON_COMPACT);
	json_decref(document);
	is_incomplete = false;
	if (!text)
		return false;
	for (const char *at = text; *at;)
		at += write_piece(out, at);
	fputc('\n', out);
	free(text);
	return true;
}
