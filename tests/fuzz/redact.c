/* Any bytes as a settings file, as a message and as a text with secrets in it. */
#include "tools/cli/debug/redact.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define SECRET "8472-secret"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = NULL, line[128];
	size_t text_size = 0;
	struct redactor *redactor = redactor_create();
	FILE *out = open_memstream(&text, &text_size);
	assert(redactor && out);
	redactor_add(redactor, SECRET, strlen(SECRET));
	redact_secrets(redactor, (const char *)data, size, out);
	fflush(out);
	assert(!memmem(text, text_size, SECRET, strlen(SECRET)));
	if (size && !memchr(data, '/', size)) /* so that it names no file of this host */
		redact_settings(redactor, "/nonexistent", (const char *)data, size, out);
	size_t kept = size < sizeof line ? size : sizeof line - 1;
	if (kept)
		memcpy(line, data, kept);
	line[kept] = '\0';
	redact_message(redactor, line, sizeof line);
	assert(memchr(line, '\0', sizeof line));
	fclose(out);
	free(text);
	redactor_destroy(redactor);
	return 0;
}
