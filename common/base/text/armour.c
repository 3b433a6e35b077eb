#include "common/base/text/armour.h"
#include "common/base/text/blank.h"
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINE_SIZE 256

enum err armour_read(struct buf *out, struct complaint *complaint)
{
	char text[LINE_SIZE];
	while (fgets(text, sizeof text, stdin)) {
		/* A mail program may have changed the spaces, and indented or quoted the line. */
		text[blank_normalise(text, strlen(text))] = '\0';
		const char *line = text + strspn(text, " \t>");

		buf_add(out, line, strlen(line));
		if (out->failed)
			return complain(complaint, ERR_TOO_BIG,
			                "stdin: the message is longer than %zu bytes",
			                out->size_max);
		if (strncmp(line, "-----END ", 9) == 0)
			return ERR_OK;
	}
	return complain(complaint, ERR_CLOSED, "stdin ended before the message's END line");
}

bool armour_await_enrolled(void)
{
	struct stat st;
	char line[LINE_SIZE];
	if (fstat(STDIN_FILENO, &st) != 0 || (!S_ISFIFO(st.st_mode) && !S_ISSOCK(st.st_mode)))
		return true;
	while (fgets(line, sizeof line, stdin))
		if (strcmp(line, ARMOUR_ENROLLED) == 0)
			return true;
	return false;
}
