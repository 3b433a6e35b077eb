/* The file of `cratond domain replace --pins`. */
#include "tests/fuzz/fuzz.h"
#include "tools/commands/replace/pins_file.h"
#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pins_file file = { .path = "folder/pins" };
	struct complaint complaint = { "" };
	enum err err = pins_file_parse(&file, (const char *)data, size, &complaint);

	assert(err == ERR_OK || strncmp(complaint.text, file.path, strlen(file.path)) == 0);
	for (size_t i = 1; i < file.count; i++)
		assert(file.sections[i - 1].line < file.sections[i].line);

	pins_file_finish(&file);
	return 0;
}
