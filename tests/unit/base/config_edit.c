#include "common/base/config/config_edit.h"
#include "common/base/file.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char path[] = "/tmp/craton-test-XXXXXX";

static void create_file(void)
{
	close(mkstemp(path));
}

static void remove_file(void)
{
	unlink(path);
}

static void write_text(const char *text)
{
	CHECK_EQUAL(file_write(path, text, strlen(text), 0640), ERR_OK);
	CHECK_EQUAL(chmod(path, 0640), 0);
}

static void check_text(const char *expected)
{
	struct buf text;
	struct stat file = { .st_mode = 0 };
	buf_init(&text, 4096);
	CHECK_EQUAL(file_read(path, &text), ERR_OK);
	buf_add_u8(&text, 0);
	CU_ASSERT_STRING_EQUAL((const char *)text.data, expected);
	stat(path, &file);
	CHECK_EQUAL(file.st_mode & ACCESSPERMS, 0640);
	buf_finish(&text);
}

static void new_setting_goes_below_its_neighbour(void)
{
	write_text("[listen]\r\ntls = [::]:7400\r\n[tls]\r\nkey = k");
	CHECK_EQUAL(config_set(path, "listen", "advertise", "b:7400", "tls", NULL), ERR_OK);
	check_text("[listen]\r\ntls = [::]:7400\r\nadvertise = b:7400\r\n[tls]\r\nkey = k");
}

static void section_is_added_changed_and_removed(void)
{
	write_text("\xef\xbb\xbf[member a]\n# first\naddress = a:1");
	CHECK_EQUAL(config_set(path, "member b", "address", "b:1", "address", NULL), ERR_OK);
	CHECK_EQUAL(config_set(path, "member b", "address", "b:2", "address", NULL), ERR_OK);
	CHECK_EQUAL(config_remove_section(path, "member a", NULL), ERR_OK);
	CHECK_EQUAL(config_remove_section(path, "member c", NULL), ERR_OK);
	check_text("\xef\xbb\xbf# first\n\n[member b]\naddress = b:2\n");
}

static void value_cannot_add_a_line(void)
{
	write_text("[tls]\nkey = k\n");
	CHECK_EQUAL(config_set(path, "tls", "key", "k\n[token]", "key", NULL), ERR_CONFIG);
	check_text("[tls]\nkey = k\n");
}

static void whole_section_is_appended_and_removed_with_the_files_line_ends(void)
{
	write_text("[offer a]\ruri = u\r# kept\rslot = s\r[log]");
	CHECK_EQUAL(config_append(path, "[offer b]\nuri = v\n", NULL), ERR_OK);
	CHECK_EQUAL(config_remove_section(path, "offer a", NULL), ERR_OK);
	check_text("# kept\r[log]\r[offer b]\ruri = v\r");
}

static void file_in_utf16_is_refused(void)
{
	CHECK_EQUAL(file_write(path, "\xff\xfe#\0\n\0", 6, 0640), ERR_OK);
	CHECK_EQUAL(config_append(path, "[log]\n", NULL), ERR_CONFIG);
}

TESTS_WITH("base: config_edit", create_file, remove_file, SAY(new_setting_goes_below_its_neighbour),
           SAY(section_is_added_changed_and_removed), SAY(value_cannot_add_a_line),
           SAY(whole_section_is_appended_and_removed_with_the_files_line_ends),
           SAY(file_in_utf16_is_refused))
