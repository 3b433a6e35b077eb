/* stdio as `craton` and `cratond` have it, and the words of advised commands. */
#include "common/base/terminal/output.h"
#include "common/base/text/shell_word.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static int saved_stderr, capture;

static void begin_capture(void)
{
	saved_stderr = dup(STDERR_FILENO);
	capture = memfd_create("stderr", MFD_CLOEXEC);
	CU_ASSERT_FATAL(saved_stderr >= 0 && capture >= 0 && dup2(capture, STDERR_FILENO) >= 0);
}

static void check_captured(const char *expected)
{
	char text[8192] = "";
	CU_ASSERT(pread(capture, text, sizeof text - 1, 0) >= 0);
	dup2(saved_stderr, STDERR_FILENO);
	close(saved_stderr);
	close(capture);
	CU_ASSERT_STRING_EQUAL(text, expected);
}

static void only_the_format_begins_a_line(void)
{
	begin_capture();
	output_printf(stderr, "\n%s\t%.*s\n%c%3d%%\n", "a\nb", 2, "\t\r\x1b", 0, 7);
	check_captured("\na\\x0ab\t\\x09\\x0d\n\\x00  7%\n");
}

static void arguments_drive_no_terminal(void)
{
	begin_capture();
	output_printf(stderr, "%s %s %s %s %s", "\x9b", "\xc2\x9b", "\xe2\x80\x8f\xd8\x9c",
	              "\xe2\x80\xa8", "Zürich 東京");
	check_captured("\\x9b \\xc2\\x9b \\xe2\\x80\\x8f\\xd8\\x9c \\xe2\\x80\\xa8 Zürich 東京");
}

static void long_message_is_printed_whole(void)
{
	char expected[4096];
	snprintf(expected, sizeof expected, "%3000s\n\\x0a.", "");
	begin_capture();
	output_printf(stderr, "%3000s\n%s.", "", "\n");
	check_captured(expected);
}

static void text_of_several_lines_keeps_them(void)
{
	begin_capture();
	output_lines("a\n\tb\x1b\xff\n", stderr);
	check_captured("a\n\tb\\x1b\\xff\n");
}

static void file_gets_the_bytes_as_they_are(void)
{
	char text[16] = "";
	FILE *file = fmemopen(text, sizeof text, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	output_printf(file, "%s", "\xfc\n");
	output_lines("\xdf", file);
	fclose(file);
	CU_ASSERT_STRING_EQUAL(text, "\xfc\n\xdf");
}

static void shell_word_expands_to_its_text(void)
{
	CU_ASSERT_STRING_EQUAL(shell_word_quote("/etc/craton/zürich-1.conf").text,
	                       "/etc/craton/zürich-1.conf");
	CU_ASSERT_STRING_EQUAL(shell_word_quote("").text, "''");
	CU_ASSERT_STRING_EQUAL(shell_word_quote("a \"$(b)';").text, "a\\ \\\"\\$\\(b\\)\\'\\;");
	CU_ASSERT_STRING_EQUAL(shell_word_quote("\xfcz\n\xe2\x80\x8e").text,
	                       "$'\\xfc'z$'\\x0a'$'\\xe2\\x80\\x8e'");
}

TESTS("base/output", SAY(only_the_format_begins_a_line), SAY(arguments_drive_no_terminal),
      SAY(long_message_is_printed_whole), SAY(text_of_several_lines_keeps_them),
      SAY(file_gets_the_bytes_as_they_are), SAY(shell_word_expands_to_its_text))
