#include "common/base/text/shell_word.h"
#include "common/base/escape.h"
#include <ctype.h>
#include <string.h>

#define PIECE_SIZE 24 /* bytes for one quoted character */

/* A character that is not plain is written as $'\xNN' (POSIX.1-2024, 2.2.4). */
static void quote_character(const char *at, struct text_character character, char piece[PIECE_SIZE])
{
	char raw[5] = "", escaped[4 * 4 + 1];
	memcpy(raw, at, character.size);
	escape_controls(escaped, sizeof escaped, raw);
	bool is_special = character.code < 0x80 && !isalnum((int)character.code) &&
	                  !strchr("/._-:@+,", *at);
	if (character.is_plain)
		snprintf(piece, PIECE_SIZE, "%s%s", is_special ? "\\" : "", raw);
	else
		snprintf(piece, PIECE_SIZE, "$'%s'", escaped);
}

struct shell_word shell_word_quote(const char *text)
{
	struct shell_word word = { "''" };
	for (size_t used = 0; *text;) {
		struct text_character character = escape_read_character(text);
		char piece[PIECE_SIZE];
		quote_character(text, character, piece);
		size_t size = strlen(piece);
		if (used + size >= sizeof word.text)
			break;
		memcpy(word.text + used, piece, size + 1);
		used += size;
		text += character.size;
	}
	return word;
}
