/* A path or label as one word of a command that a message advises. A POSIX shell reads the same
 * bytes from it, and expands nothing. */
#pragma once

struct shell_word {
	/* plain characters only (common/base/escape.h); a longer word is cut between two characters
	 */
	char text[1024];
};
struct shell_word shell_word_quote(const char *text);
