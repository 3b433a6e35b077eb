#include "common/base/config/config.h"
#include "common/base/file.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const colours[] = { "red", "green", NULL };

struct member {
	char *name, *address;
	int64_t weight;
};
struct settings {
	char *name, *module, *note, *address;
	bool loud;
	int64_t count, wait_ms;
	int colour;
	void *members;
	size_t member_count;
};

#define AT(field) .offset = offsetof(struct settings, field)
static const struct config_key keys[] = {
	{ "node", "name", CONFIG_WORD, AT(name), .required = true, .hint = "the node's name" },
	{ "node", "loud", CONFIG_BOOL, AT(loud), .preset = "yes", .hint = "yes or no" },
	{ "node", "count", CONFIG_NUMBER, AT(count), .preset = "3", .min = 1, .max = 7, .hint = "1 to 7" },
	{ "node", "colour", CONFIG_CHOICE, AT(colour), .preset = "green", .choices = colours, .hint = "red or green" },
	{ "token", "module", CONFIG_PATH, AT(module), .preset = "lib/token.so" },
	{ "token", "note", CONFIG_TEXT, AT(note) },
	{ "token", "address", CONFIG_WORD, AT(address) },
	{ "timeouts", "command", CONFIG_MS, AT(wait_ms), .preset = "20s", .min = 10, .max = 3600000, .low = 1000, .hint = "for example 20s" },
	{ "member *", "address", CONFIG_TEXT, .offset = offsetof(struct member, address), .required = true, .hint = "host:port" },
	{ "member *", "weight", CONFIG_NUMBER, .offset = offsetof(struct member, weight), .preset = "1", .min = 0, .max = 9 },
	{ .section = NULL },
};
static const struct config_group groups[] = {
	{ "member", sizeof(struct member), offsetof(struct settings, members), offsetof(struct settings, member_count), 0, 3 },
	{ .kind = NULL },
};

static struct settings settings;
static struct complaint complaint;
static struct config_warnings warnings;

static enum err parse(const char *text)
{
	settings = (struct settings){ 0 };
	complaint.text[0] = '\0';
	warnings.count = 0;
	return config_parse("/etc/x/test.conf", text, strlen(text), keys, groups, &settings, &warnings, &complaint);
}

static void release(void)
{
	config_release(keys, groups, &settings);
}

/* A mistake gives one line with these words in it, and leaves no memory behind. */
static void refuses(const char *text, const char *words)
{
	CU_ASSERT_EQUAL(parse(text), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, words));
	if (!strstr(complaint.text, words))
		printf("\n  wanted: %s\n  got:    %s\n", words, complaint.text);
	CU_ASSERT(!settings.name && !settings.module && !settings.members);
}

static void presets_hold_where_the_file_is_silent(void)
{
	CU_ASSERT_EQUAL_FATAL(parse("[node]\nname = a\n"), ERR_OK);
	CU_ASSERT_STRING_EQUAL(settings.name, "a");
	CU_ASSERT(settings.loud && settings.count == 3 && settings.colour == 1 && settings.wait_ms == 20000);
	CU_ASSERT_STRING_EQUAL(settings.module, "/etc/x/lib/token.so");
	CU_ASSERT_PTR_NULL(settings.note);
	release();
}

static void what_is_written_counts(void)
{
	CU_ASSERT_EQUAL_FATAL(parse("\xef\xbb\xbf# a comment\n; another\n\n[node]\r\nname=b   ; the second\ncount : 7\n"
	                            "loud = False\ncolour = Red\n\n[token]\nmodule = /opt/t.so\nnote = pkcs11:token=x;serial=1 # y\n"
	                            "[timeouts]\ncommand = 2m"), ERR_OK);
	CU_ASSERT_STRING_EQUAL(settings.name, "b");
	CU_ASSERT(!settings.loud && settings.count == 7 && settings.colour == 0 && settings.wait_ms == 120000);
	CU_ASSERT_STRING_EQUAL(settings.module, "/opt/t.so");
	CU_ASSERT_STRING_EQUAL(settings.note, "pkcs11:token=x;serial=1 # y");
	release();
}

static void sections_may_come_in_any_number_and_order(void)
{
	CU_ASSERT_EQUAL_FATAL(parse("[member b]\naddress = h:1\n[node]\nname = a\n[member a.b-c_1]\nweight = 5\naddress = h:2\n"), ERR_OK);
	struct member *members = settings.members;
	CU_ASSERT_EQUAL_FATAL(settings.member_count, 2);
	CU_ASSERT_STRING_EQUAL(members[0].name, "b");
	CU_ASSERT_STRING_EQUAL(members[0].address, "h:1");
	CU_ASSERT_EQUAL(members[0].weight, 1);
	CU_ASSERT_STRING_EQUAL(members[1].name, "a.b-c_1");
	CU_ASSERT_STRING_EQUAL(members[1].address, "h:2");
	CU_ASSERT_EQUAL(members[1].weight, 5);
	release();
}

static void indented_lines_are_ordinary_lines(void)
{
	CU_ASSERT_EQUAL_FATAL(parse("  [node]\n\tname = a\n\tcount = 5\n   # note\n"), ERR_OK);
	CU_ASSERT_STRING_EQUAL(settings.name, "a");
	CU_ASSERT_EQUAL(settings.count, 5);
	release();
}

static void times_have_units(void)
{
	static const struct { const char *text; int64_t ms; } good[] = {
		{ "[node]\nname=a\n[timeouts]\ncommand=250", 250 }, { "[node]\nname=a\n[timeouts]\ncommand=250ms", 250 },
		{ "[node]\nname=a\n[timeouts]\ncommand=2s", 2000 }, { "[node]\nname=a\n[timeouts]\ncommand=1h", 3600000 },
	};
	for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
		CU_ASSERT_EQUAL(parse(good[i].text), ERR_OK);
		CU_ASSERT_EQUAL(settings.wait_ms, good[i].ms);
		release();
	}
}

static void a_wrong_value_is_told_with_its_place_and_its_remedy(void)
{
	refuses("[node]\nname = a\n\n[timeouts]\ncommand = abc\n",
	        "/etc/x/test.conf:5: [timeouts] command = \"abc\": not a time; write for example 20s");
	refuses("[timeouts]\ncommand = 2 s\n", "\"2 s\": not a time");
	refuses("[timeouts]\ncommand = 0\n", "too small");
	refuses("[timeouts]\ncommand = 2\n", ":2: [timeouts] command = 2: without a unit that is 2 milliseconds, too small; write command = 2s");
	refuses("[timeouts]\ncommand = 2h\n", "too large");
	refuses("[timeouts]\ncommand = 9999999999999999999999s\n", "not a time");
	refuses("[timeouts]\ncommand = 9223372036854775807h\n", "too large");
	refuses("[node]\ncount = 8\n", ":2: [node] count = \"8\": too large; write 1 to 7");
	refuses("[node]\ncount = 3x\n", "not a number");
	refuses("[node]\nloud = maybe\n", "neither yes nor no; write yes or no");
	refuses("[node]\ncolour = blue\n", "not one of the choices; write red or green");
	refuses("[node]\nname =\n", "empty; write the node's name");
}

static void an_unknown_name_is_told_with_its_neighbour(void)
{
	refuses("[node]\nnmae = a\n", ":2: [node] nmae: there is no such key; did you mean name?");
	refuses("[node]\nrubbish = a\n", "[node] rubbish: there is no such key");
	refuses("[nod]\nname = a\n", ":1: [nod]: there is no such section; did you mean [node]?");
	refuses("[rubbish]\n", "[rubbish]: there is no such section");
	refuses("[member a]\nadress = x\n", ":2: [member a] adress: there is no such key; did you mean address?");
	refuses("name = a\n", ":1: name: comes before any [section]");
}

static void what_stands_twice_is_a_mistake(void)
{
	refuses("[node]\nname = a\nname = a\n", ":3: [node] name: is set twice");
	refuses("[node]\nname = a\n[token]\n[node]\n", ":4: [node]: appears twice");
	refuses("[member a]\naddress = x\n[member a]\n", ":3: [member a]: appears twice");
	refuses("[member a]\naddress = x\naddress = x\n", ":3: [member a] address: is set twice");
}

static void what_is_required_is_missed(void)
{
	refuses("", "/etc/x/test.conf: [node] name: missing; write name = the node's name");
	refuses("[node]\nname=a\n[member a]\nweight = 1\n[token]\n", "[member a] address: missing; write address = host:port");
	refuses("[node]\nname=a\n[member a]\n", "[member a] address: missing");
}

static void a_group_has_its_limits(void)
{
	refuses("[node]\nname=a\n[member a]\naddress=x\n[member b]\naddress=x\n[member c]\naddress=x\n[member d]\n", "at most 3");
	refuses("[member]\n", "the name must be");
	refuses("[member a b]\n", "the name must be");
	refuses("[member a/b]\n", "the name must be");
	refuses("[member ]\n", "the name must be");
}

static void lines_that_are_nothing_are_mistakes(void)
{
	refuses("[node]\nname\n", ":2: neither a [section], nor key = value");
	refuses("[node\nname = a\n", ":1: the section's name lacks its closing ]");
	refuses("[node]\nname = a\n= b\n", "there is no such key");
}

static void lines_may_be_long_but_not_the_names_of_sections(void)
{
	char text[2000];
	memset(text, 'x', sizeof text);
	memcpy(text, "[node]\nname = ", 14);
	text[sizeof text - 1] = '\0';
	CU_ASSERT_EQUAL_FATAL(parse(text), ERR_OK);
	CU_ASSERT_EQUAL(strlen(settings.name), sizeof text - 15);
	release();
	text[0] = '[';
	memset(text + 1, 'm', 150);
	memcpy(text + 150, "]\n", 3);
	refuses(text, "section's name is too long");
}

static void zero_bytes_and_control_bytes_do_no_harm(void)
{
	settings = (struct settings){ 0 };
	CU_ASSERT_EQUAL(config_parse("f", "[node]\nname = a\0b\n", 18, keys, groups, &settings, &warnings, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "f:2: the line has a NUL byte in it; save the file as UTF-8 text"));
	refuses("[node]\ncount = \x1b[31m\n", "\"\\x1b[31m\"");
}

/* One text as editors, other systems and web pages save it. */
static void a_file_means_the_same_however_it_is_saved(void)
{
	static const char plain[] = "[node]\nname = a\ncount = 5\n[token]\nmodule = /opt/t.so\naddress = unix:/run/a\n[timeouts]\ncommand = 2s\n";
	static const char *const others[] = {
		plain,
		"\xef\xbb\xbf[node]\r\nname = a\r\ncount = 5\r\n[token]\r\nmodule = /opt/t.so\r\naddress = unix:/run/a\r\n[timeouts]\r\ncommand = 2s",
		"[node]\rname = a\rcount = 5\r[token]\rmodule = /opt/t.so\raddress = unix:/run/a\r[timeouts]\rcommand = 2s\r",
		"[node] # who\nname = \"a\"\ncount = '5' # five\n[token]\nmodule = \"/opt/t.so\" ; the token\naddress = \"unix:/run/a\"\n[timeouts]\ncommand = \"2s\"\n",
		"[node]\nname = a # x\ncount = 5\t# five\n[token]\nmodule = /opt/t.so ; y\naddress = unix:/run/a  # z/z\n[timeouts]\ncommand = 2s # w\n",
		"[ node ]\nname\t=\ta\t\ncount\xc2\xa0=\xc2\xa0""5\n\xe2\x80\x8b[token]\nmodule =\xc2\xa0/opt/t.so\naddress =\xa0unix:/run/a\xc2\xa0\n"
		"[timeouts]\ncommand = 2s\n# gr\xfc\xdf\x65 \x83\x5c\n",
	};
	for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
		CU_ASSERT_EQUAL_FATAL(parse(others[i]), ERR_OK);
		CU_ASSERT_STRING_EQUAL(settings.name, "a");
		CU_ASSERT_STRING_EQUAL(settings.module, "/opt/t.so");
		CU_ASSERT_STRING_EQUAL(settings.address, "unix:/run/a");
		CU_ASSERT(settings.count == 5 && settings.wait_ms == 2000);
		release();
	}
}

static void a_list_may_have_any_white_space_in_it(void)
{
	CU_ASSERT_EQUAL_FATAL(parse("[node]\nname = a,\xc2\xa0\xc3\xa0,\tc\n"), ERR_OK);
	CU_ASSERT_STRING_EQUAL(settings.name, "a, \xc3\xa0, c");
	release();
}

static enum err parse_bytes(const char *text, size_t size)
{
	settings = (struct settings){ 0 };
	return config_parse("f", text, size, keys, groups, &settings, &warnings, &complaint);
}

static void utf_16_is_read_by_its_mark_and_refused_without(void)
{
	static const char little[] = "\xff\xfe[\0n\0o\0d\0e\0]\0\r\0\n\0n\0a\0m\0e\0=\0\xe9\0=\xd8\0\xde\n\0"; /* é, U+1F600 */
	static const char big[] = "\xfe\xff\0[\0n\0o\0d\0e\0]\0\n\0n\0a\0m\0e\0=\0b";
	CU_ASSERT_EQUAL_FATAL(parse_bytes(little, sizeof little - 1), ERR_OK);
	CU_ASSERT_STRING_EQUAL(settings.name, "\xc3\xa9\xf0\x9f\x98\x80");
	release();
	CU_ASSERT_EQUAL_FATAL(parse_bytes(big, sizeof big - 1), ERR_OK);
	CU_ASSERT_STRING_EQUAL(settings.name, "b");
	release();
	CU_ASSERT_EQUAL(parse_bytes(big + 2, sizeof big - 3), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "f:1: the line has a NUL byte in it; save the file as UTF-8 text"));
	CU_ASSERT_EQUAL(parse_bytes(little, sizeof little - 5), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "f: its UTF-16 ends within a character; save it as UTF-8"));
	CU_ASSERT_EQUAL(parse_bytes("\xff\xfe\0\0[\0\0\0", 8), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "f: is saved as UTF-32; save it as UTF-8"));
}

/* One warning with these words, or none. */
static void warns(const char *text, const char *words)
{
	CU_ASSERT_EQUAL_FATAL(parse(text), ERR_OK);
	const char *said = warnings.count ? warnings.list[0].text : "nothing";
	CU_ASSERT_EQUAL(warnings.count, words != NULL);
	if (words && !strstr(said, words))
		printf("\n  wanted: %s\n  got:    %s\n", words, said);
	CU_ASSERT(!words || strstr(said, words));
}

static void a_text_keeps_its_quotes_and_marks(void)
{
	warns("[node]\nname = a\n[token]\nnote = \"card 1\"\n", ":4: [token] note: its quotes are part of the value; leave them out");
	CU_ASSERT_STRING_EQUAL(settings.note, "\"card 1\"");
	release();
	warns("[node]\nname = a\n[token]\nnote = card # 1\n", "write a comment on a line of its own");
	CU_ASSERT_STRING_EQUAL(settings.note, "card # 1");
	release();
	warns("[node]\nname = a\n[token]\nnote = Z\xfcrich\n", ":4: [token] note: is not in UTF-8; save the file as UTF-8");
	CU_ASSERT_STRING_EQUAL(settings.note, "Z\xfcrich");
	release();
	warns("[node]\nname = a\n[token]\nnote = the \"old\" card #1\n", NULL);
	CU_ASSERT_STRING_EQUAL(settings.note, "the \"old\" card #1");
	release();
}

static void a_time_without_a_unit_that_is_too_short_gets_a_warning(void)
{
	warns("[node]\nname = a\n[timeouts]\ncommand = 20\n", "/etc/x/test.conf:4: [timeouts] command = 20: without a unit that is 20 milliseconds, "
	      "too short to work; write command = 20s, or command = 20ms if you mean it");
	CU_ASSERT_EQUAL(settings.wait_ms, 20);
	release();
	warns("[node]\nname = a\n[timeouts]\ncommand = 1000\n", NULL);
	release();
	warns("[node]\nname = a\n[timeouts]\ncommand = 20ms\n", NULL);
	release();
}

/* Files whose names have quotes and a # are meant where they are there; all others are files with a comment behind. */
static void a_path_may_have_quotes_and_marks_of_its_own(void)
{
	static const struct { const char *made, *written, *meant; } paths[] = {
		{ "t #1.so", "t #1.so", "t #1.so" }, { "t.so", "t.so # ours", "t.so" }, { "t.so", "t.so #1", "t.so" },
		{ "\"t.so\"", "\"t.so\"", "\"t.so\"" }, { "t #1.so", "\"t #1.so\"", "t #1.so" }, { "~", "~", "~" },
	};
	char folder[] = "/tmp/craton-test-XXXXXX", name[64], file[128], text[256], meant[128];
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(name, sizeof name, "%s/test.conf", folder);
	for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
		snprintf(file, sizeof file, "%s/%s", folder, paths[i].made);
		snprintf(meant, sizeof meant, "%s/%s", folder, paths[i].meant);
		snprintf(text, sizeof text, "[node]\nname = a\n[token]\nmodule = %s\n", paths[i].written);
		CU_ASSERT_EQUAL(file_write(file, "", 0, 0600), ERR_OK);
		settings = (struct settings){ 0 };
		warnings.count = 0;
		CU_ASSERT_EQUAL_FATAL(config_parse(name, text, strlen(text), keys, groups, &settings, &warnings, &complaint), ERR_OK);
		CU_ASSERT_STRING_EQUAL(settings.module, meant);
		CU_ASSERT_EQUAL(warnings.count, 0);
		release();
		remove(file);
	}
	remove(folder);
	warns("[node]\nname = a\n[token]\nmodule = /nonexistent/t.so #1\n", "[token] module: its # begins a comment; write the path in quotes if it is part of it");
	release();
	refuses("[token]\nmodule = ~/t.so\n", ":2: [token] module = \"~/t.so\": ~ and $ are not expanded here; an absolute path starts with /");
}

static void the_line_of_a_setting_is_found_again(void)
{
	char path[] = "/tmp/craton-test-XXXXXX", value[8];
	close(mkstemp(path));
	CU_ASSERT_EQUAL(file_write(path, "[a]\nx = 1\n[b c]\nrubbish\nx = \"no\" # y\n", 38, 0644), ERR_OK);
	CU_ASSERT_EQUAL(config_find(path, "b c", "x", value, sizeof value), 5);
	CU_ASSERT_STRING_EQUAL(value, "no");
	CU_ASSERT_EQUAL(config_find(path, "a", "y", NULL, 0), 0);
	remove(path);
	CU_ASSERT_EQUAL(config_find(path, "a", "x", NULL, 0), 0);
}

static void a_file_is_found_or_told_why_not(void)
{
	char path[] = "/tmp/craton-test-XXXXXX";
	static char big[(1 << 20) + 2];
	CU_ASSERT_NOT_EQUAL_FATAL(mkstemp(path), -1);
	settings = (struct settings){ 0 };
	CU_ASSERT_EQUAL(file_write(path, "[node]\nname=a\n", 14, 0644), ERR_OK);
	CU_ASSERT_EQUAL(config_load(path, keys, groups, &settings, &warnings, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(settings.module, "/tmp/lib/token.so");
	release();
	memset(big, '\n', sizeof big);
	CU_ASSERT_EQUAL(file_write(path, big, sizeof big, 0644), ERR_OK);
	CU_ASSERT_EQUAL(config_load(path, keys, groups, &settings, &warnings, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "larger than"));
	remove(path);
	CU_ASSERT_EQUAL(config_load(path, keys, groups, &settings, &warnings, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "cannot be read: No such file"));
}

TESTS("base/config/config", SAY(presets_hold_where_the_file_is_silent), SAY(what_is_written_counts),
      SAY(sections_may_come_in_any_number_and_order), SAY(indented_lines_are_ordinary_lines), SAY(times_have_units),
      SAY(a_wrong_value_is_told_with_its_place_and_its_remedy), SAY(an_unknown_name_is_told_with_its_neighbour),
      SAY(what_stands_twice_is_a_mistake), SAY(what_is_required_is_missed), SAY(a_group_has_its_limits),
      SAY(lines_that_are_nothing_are_mistakes), SAY(lines_may_be_long_but_not_the_names_of_sections),
      SAY(zero_bytes_and_control_bytes_do_no_harm), SAY(a_file_is_found_or_told_why_not),
      SAY(a_file_means_the_same_however_it_is_saved), SAY(a_list_may_have_any_white_space_in_it),
      SAY(utf_16_is_read_by_its_mark_and_refused_without), SAY(a_text_keeps_its_quotes_and_marks),
      SAY(a_time_without_a_unit_that_is_too_short_gets_a_warning), SAY(a_path_may_have_quotes_and_marks_of_its_own),
      SAY(the_line_of_a_setting_is_found_again))
