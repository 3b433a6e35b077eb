#include "tools/cli/dev/dev_tool.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void dev_tool_read_reason(const char *log, char line[DEV_TOOL_LINE_SIZE])
{
	FILE *file = fopen(log, "re");
	line[0] = '\0';
	char *next = NULL;
	for (size_t capacity = 0; file && getline(&next, &capacity, file) > 0;) {
		next[strcspn(next, "\n")] = '\0';
		if (next[0])
			snprintf(line, DEV_TOOL_LINE_SIZE, "%s", next);
	}
	free(next);
	if (file)
		fclose(file);
}

enum err dev_tool_wait(const struct child *child, pid_t pid, const char *what,
                       struct complaint *complaint)
{
	if (pid < 0)
		return complain(complaint, ERR_IO, "%s: %s", what, strerror(errno));

	struct child_end end = child_wait(pid);
	if (end.status == 0)
		return ERR_OK;

	char line[DEV_TOOL_LINE_SIZE];
	dev_tool_read_reason(child->log, line);
	return complain(complaint, ERR_IO, "%s: %s %s: %s (log: %s)", what, child->argv[0],
	                end.text, line, child->log);
}
