#include "base/json.h"
#include "base/escape.h"
#include <inttypes.h>

void json_text(FILE *out, const char *text)
{
	fputc('"', out);
	while (*text) {
		struct text_character character = escape_read_character(text);
		if (!character.is_utf8)
			fprintf(out, "\\\\x%02" PRIx32, character.code);
		else if (!character.is_plain)
			fprintf(out, "\\u%04" PRIx32, character.code);
		else if (*text == '"' || *text == '\\')
			fprintf(out, "\\%c", *text);
		else
			fwrite(text, 1, character.size, out);
		text += character.size;
	}
	fputc('"', out);
}

void json_member(FILE *out, const char *separator, const char *name, const char *value)
{
	fprintf(out, "%s\"%s\":", separator, name);
	json_text(out, value);
}

void json_number(FILE *out, const char *separator, const char *name, uint64_t value)
{
	fprintf(out, "%s\"%s\":%" PRIu64, separator, name, value);
}
