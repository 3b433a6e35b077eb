#include "tests/unit/commands/scratch.h"
#include "common/base/file.h"
#include "node/daemon/daemon.h"
#include "tests/check.h"
#include <ftw.h>
#include <unistd.h>

struct complaint scratch_complaint;
static struct path folder;

__typeof__(exit_report) __wrap_exit_report;
int __wrap_exit_report(enum err err, const struct complaint *complaint)
{
	scratch_complaint = *complaint;
	return exit_status(err);
}

static int remove_entry(const char *path, const struct stat *about, int kind, struct FTW *place)
{
	(void)about, (void)kind, (void)place;
	return remove(path);
}

void scratch_end(void)
{
	if (*folder.text)
		CHECK_EQUAL(nftw(folder.text, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
}

void scratch_begin(void)
{
	scratch_end();
	folder = path_format("/tmp/craton-test-XXXXXX");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder.text));
	CU_ASSERT_EQUAL_FATAL(chdir(folder.text), 0);
}

void scratch_write(const char *file, const char *text)
{
	CHECK_EQUAL(file_make_folder(path_parent(path_join(".", file).text).text, 0700), ERR_OK);
	CHECK_EQUAL(file_write(file, text, strlen(text), 0600), ERR_OK);
}

struct path scratch_read(const char *file)
{
	struct path content = { "" };
	FILE *stream = fopen(file, "re");
	if (!stream)
		return content;

	content.text[fread(content.text, 1, sizeof content.text - 1, stream)] = '\0';
	fclose(stream);
	return content;
}

void scratch_check_complaint(const char *words)
{
	if (!strstr(scratch_complaint.text, words))
		CU_ASSERT_STRING_EQUAL(scratch_complaint.text, words);
	*scratch_complaint.text = '\0';
}
