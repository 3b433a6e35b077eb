/* Quotes a path or a label for a shell. Messages that advise a command use this, so that the
 * operator can copy and run the command safely. */
#pragma once

struct shell_word {
	/* The quoted word. It contains only characters that are safe to print
	 * (common/base/escape.h). A word that does not fit is cut between two characters. */
	char text[1024];
};

/* Quotes `text` so that a POSIX shell reads it as one word with the same bytes, and expands nothing
 * in it. */
struct shell_word shell_word_quote(const char *text);
