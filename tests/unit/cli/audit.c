/* `craton audit` and its commands, against two nodes that share a trail in memory. */
#include "tools/cli/audit/head.h"
#include "tools/cli/audit/times.h"
#include "tools/cli/program.h"
#include "tests/check.h"
#include "tests/unit/cli/fake_trail.h"
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINES_MAX 32
#define TEXT_SIZE 16384
#define MINUTE_START_MS (START_MS - START_MS % TIME_MINUTE_MS)

static struct fake_node *nodes[2];
static char folder[32], printed[TEXT_SIZE];

/* ---- files and commands */

static void write_file(const char *path, const char *text)
{
	FILE *out = fopen(path, "we");
	CU_ASSERT_PTR_NOT_NULL_FATAL(out);
	fputs(text, out);
	CHECK_EQUAL(fclose(out), 0);
}

static char *read_file(const char *path, char text[TEXT_SIZE])
{
	FILE *in = fopen(path, "re");
	CU_ASSERT_PTR_NOT_NULL_FATAL(in);
	text[fread(text, 1, TEXT_SIZE - 1, in)] = '\0';
	fclose(in);
	return text;
}

static void copy_file(const char *from, const char *to)
{
	char text[TEXT_SIZE];
	write_file(to, read_file(from, text));
}

/* Runs `craton audit WORDS`. Its stderr, and its stdout unless that is `out_fd`, are in
 * `printed`. */
static int run_into(int out_fd, const char *words)
{
	char copy[256], *rest = copy, *argv[16] = { "craton", "audit" };
	int argc = 2, out = dup(STDOUT_FILENO), err = dup(STDERR_FILENO),
	    fd = open("printed", O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0600);
	snprintf(copy, sizeof copy, "%s", words);
	while (*words && rest)
		argv[argc++] = strsep(&rest, " ");
	fflush(NULL);
	dup2(out_fd < 0 ? fd : out_fd, STDOUT_FILENO);
	dup2(fd, STDERR_FILENO);
	int status = command_main(argc, argv);
	fflush(NULL);
	dup2(out, STDOUT_FILENO);
	dup2(err, STDERR_FILENO);
	close(out);
	close(err);
	close(fd);
	read_file("printed", printed);
	return status;
}

static void check_printed(const char *words, const char *expected)
{
	if (!strstr(printed, expected))
		fprintf(stderr, "\ncraton audit %s\nexpected: %s\nprinted: %s\n", words, expected,
		        printed);
	CU_ASSERT_PTR_NOT_NULL(strstr(printed, expected));
}

static void check_command(const char *words, int status, const char *expected)
{
	CHECK_EQUAL(run_into(-1, words), status);
	check_printed(words, expected);
}

static void export_trail(void)
{
	check_command("export --head head --output trail", 0, "");
}

/* Writes these lines of the file "trail", each a digit or a letter from a (10), to "edited". */
static void pick_lines(const char *picks)
{
	char text[TEXT_SIZE], edited[TEXT_SIZE] = "", *rest = read_file("trail", text),
			      *lines[LINES_MAX] = { NULL };
	size_t size = 0;
	for (size_t i = 1; i < LINES_MAX && rest; i++)
		lines[i] = strsep(&rest, "\n");
	for (const char *at = picks; *at; at++)
		size += (size_t)snprintf(edited + size, sizeof edited - size, "%s\n",
		                         lines[*at <= '9' ? *at - '0' : *at - 'a' + 10]);
	write_file("edited", edited);
}

/* Writes the file, with `old` replaced everywhere, to "edited". */
static void replace_text(const char *path, const char *old, const char *replacement)
{
	char text[TEXT_SIZE], edited[TEXT_SIZE];
	const char *rest = read_file(path, text);
	size_t size = 0;
	CU_ASSERT_PTR_NOT_NULL_FATAL(strstr(rest, old));
	for (const char *at; (at = strstr(rest, old)); rest = at + strlen(old))
		size += (size_t)snprintf(edited + size, sizeof edited - size, "%.*s%s",
		                         (int)(at - rest), rest, replacement);
	snprintf(edited + size, sizeof edited - size, "%s", rest);
	write_file("edited", edited);
}

static void check_is_whole_export(const char *path)
{
	char text[TEXT_SIZE];
	check_command("export", 0, "");
	CU_ASSERT_STRING_EQUAL(read_file(path, text), printed);
}

static void remove_outputs(void)
{
	static const char *const names[] = { "printed",   "trail", "trail.csv", "edited",   "head",
		                             "head.lock", "old",   "next",      "next.lock" };
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		unlink(names[i]);
}

/* Three changes, each followed by a use. */
static void begin_trail(void)
{
	remove_outputs();
	memset(&trail, 0, sizeof trail);
	append_pairs(3);
}

static void set_up(void)
{
	snprintf(folder, sizeof folder, "/tmp/craton-audit-XXXXXX");
	CU_ASSERT_TRUE_FATAL(mkdtemp(folder) && chdir(folder) == 0);
	char settings[256], paths[2][64];
	for (size_t i = 0; i < 2; i++) {
		snprintf(paths[i], sizeof paths[i], "%s/%s", folder, i ? "b" : "a");
		nodes[i] = fake_node_start(i ? "b" : "a", paths[i], answer_from_trail,
		                           &trail.pages[i]);
	}
	snprintf(settings, sizeof settings,
	         "[member a]\naddress = unix:%s\n[member b]\naddress = unix:%s\n[members]\nlearn = "
	         "no\n",
	         paths[0], paths[1]);
	write_file("conf", settings);
	setenv("CRATON_ADMIN_CONF", "conf", 1);
}

static void tear_down(void)
{
	for (size_t i = 0; i < 2; i++)
		fake_node_stop(nodes[i]);
	remove_outputs();
	unlink("a");
	unlink("b");
	unlink("conf");
	CU_ASSERT_TRUE(chdir("/") == 0 && rmdir(folder) == 0);
}

/* ---- craton audit */

static void listing_is_in_order_of_time_and_goes_on_at_another_member(void)
{
	begin_trail();
	append_record(USES, "a \"b\"")->time_ms = MINUTE_START_MS - 1;
	hash_record(USES, 4);
	trail.pages_of_a_max = 2;
	check_command("", 0, "");
	CU_ASSERT_STRING_EQUAL(
		printed,
		"TIME (UTC)           CLIENT      ACTION           SLOT  NAME       COUNT  OUTCOME "
		" DETAIL\n"
		"2026-03-02 09:13     client:web  sign             1     \"a \\\"b\\\"\"  1      "
		"ok\n"
		"2026-03-02 09:14:08  client:web  object.generate  1     tls        1      ok\n"
		"2026-03-02 09:14     client:web  sign             1     tls        1      ok\n"
		"2026-03-02 09:14:10  client:web  object.generate  1     tls        1      ok\n"
		"2026-03-02 09:14     client:web  sign             1     tls        1      ok\n"
		"2026-03-02 09:14:12  client:web  object.generate  1     tls        1      ok\n"
		"2026-03-02 09:14     client:web  sign             1     tls        1      ok\n");
	CHECK_EQUAL(trail.pages[1], 2);
}

static void member_that_has_failed_is_not_asked_for_pages(void)
{
	begin_trail();
	trail.pages[0] = trail.pages_of_a_max = 1;
	check_command("", 0, "sign");
	CHECK_EQUAL(trail.cuts, 2); /* the list of members, and the flush */
}

/* All objects have the same CKA_ID. A `detail` makes it a creation by this log entry; otherwise it
 * is a use. */
static void append_for_object(uint8_t object, char *label, char *detail, uint64_t index)
{
	static uint8_t ids[RECORDS_MAX][ID_SIZE], key_id[] = { 1 };
	Craton__AuditRecord *record = append_record(detail ? CHANGES : USES, label);
	memset(ids[object], object, ID_SIZE);
	record->object = (ProtobufCBinaryData){ ID_SIZE, ids[object] };
	record->key_id = (ProtobufCBinaryData){ sizeof key_id, key_id };
	record->count = object;
	if (detail) {
		record->detail = detail;
		record->index = index;
	} else {
		record->time_ms = MINUTE_START_MS;
	}
	hash_record(record->chain, record->number);
}

/* `expected` has a letter for the chain and the object's number for each record. */
static void check_listed(const char *words, const char *expected)
{
	char listed[2 * LINES_MAX + 1] = "", *end = listed;
	CHECK_EQUAL(run_into(-1, words), 0);
	for (const char *at = printed; (at = strstr(at, "\"chain\":\"")); at++) {
		*end++ = at[strlen("\"chain\":\"")];
		*end++ = strstr(at, "\"count\":")[strlen("\"count\":")];
	}
	CU_ASSERT_STRING_EQUAL(listed, expected);
}

static void key_selects_both_halves_of_its_pair_or_the_type_of_its_uri(void)
{
	memset(&trail, 0, sizeof trail);
	append_for_object(1, "tls-public", "class=public-key", 1);
	append_for_object(2, "tls", "class=private-key", 1);
	append_for_object(3, "other", "class=private-key", 3);
	append_for_object(1, "tls-public", NULL, 0);
	append_for_object(2, "tls", NULL, 0);
	append_for_object(3, "other", NULL, 0);
	check_listed("--json --key tls-public", "c1c2u1u2");
	check_listed("--json --key 02020202020202020202020202020202", "c1c2u1u2");
	check_listed("--json --key pkcs11:id=%01;type=private", "c2c3u2u3");
	check_listed("--json --key pkcs11:object=tls;type=secret-key", "");
	check_listed("--json --key tls --since 2026-03-02T09:14:59", "u1u2");
}

static void mistyped_action_fails_and_an_unused_one_does_not(void)
{
	check_command("--action key.rotate", 0, "");
	check_command("--action slot", 0, "");
	check_command("--action unwrap", 0, "");
	check_command("--action key.rotat", 1, "");
	check_command("--action slot.", 1, "");
	check_command("--action rotate --json", 1, "");
	check_command("--action objects --follow", 1, "");
}

static void audit_is_a_command_and_a_group(void)
{
	check_command("--help", 0, "--key KEY ");
	check_printed("--help", "audit verify FILE...");
	check_command("exprot", 2, "Did you mean `craton audit export`?");
	check_command("verify", 2, "missing argument");
}

/* ---- craton audit export */

static void export_adopts_the_lines_of_a_run_that_was_killed(void)
{
	char text[TEXT_SIZE];
	begin_trail();
	export_trail();
	copy_file("head", "old");
	append_pairs(2);
	export_trail();
	copy_file("old", "head");
	CHECK_EQUAL(truncate("trail", (off_t)strlen(read_file("trail", text)) - 20), 0);
	export_trail();
	check_is_whole_export("trail");
	unlink("head");
	export_trail();
	check_is_whole_export("trail");
	check_command("export --output trail", 1, "trail exists");
	write_file("old", "{\"type\":\"other\"}");
	check_command("export --head next --output old", 1, "old is no export");
	check_command("export --head next --output ./next", 1, "must be different files");
}

static void export_keeps_its_head_when_the_disk_is_full(void)
{
	char text[TEXT_SIZE];
	struct rlimit usual;
	begin_trail();
	export_trail();
	append_pairs(2);
	getrlimit(RLIMIT_FSIZE, &usual);
	signal(SIGXFSZ, SIG_IGN);
	size_t size = strlen(read_file("trail", text));
	fflush(NULL);
	setrlimit(RLIMIT_FSIZE, &(struct rlimit){ size + 500, usual.rlim_max });
	int status = run_into(-1, "export --head head --output trail");
	setrlimit(RLIMIT_FSIZE, &usual);
	CHECK_EQUAL(status, 1);
	CHECK_EQUAL(strlen(read_file("trail", text)), size);
	check_command("verify trail --head head", 0, "changes: records 1 to 3 match");
	export_trail();
	check_is_whole_export("trail");
}

static void export_saves_no_head_when_the_pipe_is_closed(void)
{
	int ends[2];
	begin_trail();
	CHECK_EQUAL(pipe2(ends, O_CLOEXEC), 0);
	close(ends[0]);
	CHECK_EQUAL(run_into(ends[1], "export --head head"), 1);
	close(ends[1]);
	CHECK_EQUAL(access("head", F_OK), -1);
}

static void gap_counts_only_if_the_head_has_it(void)
{
	begin_trail();
	export_trail();
	append_pairs(3);
	CHECK_EQUAL(run_into(-1, "head"), 0);
	write_file("old", printed);
	trail.pruned[USES] = 5;
	check_command("export --head head --output trail", 0, "gap: records 4 to 5 of uses");
	check_command("verify trail --head head", 0,
	              "uses: records that match the head: 4, the last is number 6");
	check_printed("", "uses: records that are missing, and that the cluster had pruned when "
	                  "the head was taken: 2");
	check_command("verify trail --head old", 1, "trail:7: records 4 to 5 of uses are missing");
	check_command("verify trail --head old --allow-gaps", 0,
	              "uses: records 6 to 6 match the head");
	check_printed("", "uses: records before a gap or a fork, which are not proven: 3");
	pick_lines("12345789ab");
	check_command("verify edited --head head", 1,
	              "edited:6: the notice does not fit after record 2 of uses");
	copy_file("edited", "next");
	replace_text("next", "\"count\":2", "\"count\":3");
	check_command("verify edited --head head", 1,
	              "edited:6: records 3 to 5 of uses are missing");
}

static void start_that_the_head_lacks_is_reported(void)
{
	begin_trail();
	export_trail();
	trail.pruned[CHANGES] = 1;
	CHECK_EQUAL(run_into(-1, "head"), 0);
	write_file("old", printed);
	pick_lines("23456");
	check_command("verify edited --head old", 0,
	              "changes: records that are missing, and that the cluster had pruned when the "
	              "head was taken: 1");
	check_command("export --output next", 0, "gap");
	replace_text("next", "\"gap\",\"chain\":\"changes\",\"number\":1,\"count\":1",
	             "\"fork\",\"chain\":\"changes\",\"number\":0,\"count\":0");
	check_command("verify edited --head old", 1,
	              "edited:1: the file says that a restore forked changes");
}

static void export_goes_on_at_the_fork_after_a_recovery(void)
{
	begin_trail();
	export_trail();
	trail.last[CHANGES] = 1;
	trail.index = trail.era = 1000;
	for (int i = 0; i < 4; i++)
		append_record(CHANGES, "new");
	check_command("export --head head --output trail", 0,
	              "changes goes on after record 1; it had reached 3");
	check_command("verify trail --head head", 0,
	              "changes: records that match the head: 7, the last is number 5");
	pick_lines("123456735789ab");
	check_command("verify edited --head head", 1,
	              "edited:10: the file says that a restore forked changes");
	pick_lines("124689ab");
	check_command("verify edited --head head", 1,
	              "edited:6: record 3 of changes has another hash");
}

static void export_stops_at_a_chain_that_was_rewritten(void)
{
	begin_trail();
	export_trail();
	trail.records[CHANGES][3].label = "other";
	check_command("export", 1, "a: it has sent a damaged audit record");
	hash_record(CHANGES, 3);
	check_command("export --head head --output trail", 1,
	              "record 3 of changes in the cluster is not the one that was exported");
}

static void csv_keeps_formulas_as_text(void)
{
	static char *const labels[] = { "=1+1", "a;@b", "'x", " -\"y\",", "\uff0b1" };
	char text[TEXT_SIZE];
	begin_trail();
	for (size_t i = 0; i < sizeof labels / sizeof *labels; i++)
		append_record(CHANGES, labels[i]);
	check_command("export --head head --output trail.csv", 0, "");
	read_file("trail.csv", text);
	CU_ASSERT_TRUE(strstr(text, ",'=1+1,") && strstr(text, ",\"a;'@b\",") &&
	               strstr(text, ",''x,") && strstr(text, ",\"' -\"\"y\"\",\",") &&
	               strstr(text, ",'\uff0b1,"));
	check_command("verify trail.csv --head head", 0, "changes: records 1 to 8 match");
	replace_text("trail.csv", "'=1+1", "=1+1");
	check_command("verify edited --head head", 1, "edited:8: the row does not have");
	replace_text("trail.csv", ",craton:client:web", ",'craton:client:web");
	check_command("verify edited --head head", 1, "edited:2: the row does not have");
}

static void export_has_its_head_to_itself_and_replaces_no_link(void)
{
	begin_trail();
	int lock = open("head.lock", O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
	CHECK_EQUAL(flock(lock, LOCK_SH), 0);
	check_command("export --head head --output trail", 1, "another export is using this head");
	close(lock);
	CHECK_EQUAL(symlink("old", "next.lock"), 0);
	check_command("export --head next --output trail", 1, "the head cannot be saved there");
	CHECK_EQUAL(symlink("old", "head"), 0);
	check_command("export --head head --output trail", 1, "must be a regular one");
	CU_ASSERT_TRUE(access("old", F_OK) != 0 && access("trail", F_OK) != 0);
}

static mode_t read_mode(const char *path)
{
	struct stat status;
	return stat(path, &status) == 0 ? status.st_mode & ALLPERMS : 0;
}

static void export_is_hidden_from_others_and_the_head_keeps_its_mode(void)
{
	begin_trail();
	mode_t mask = umask(0);
	export_trail();
	umask(mask);
	CHECK_EQUAL(read_mode("trail"), 0640);
	CHECK_EQUAL(read_mode("head"), 0644);
	CHECK_EQUAL(chmod("head", 0600), 0);
	export_trail();
	CHECK_EQUAL(read_mode("head"), 0600);
}

static void head_of_another_cluster_is_refused(void)
{
	begin_trail();
	export_trail();
	replace_text("head", "\"cluster\":\"66", "\"cluster\":\"77");
	copy_file("edited", "next");
	check_command("export --head next", 1, "is the head of another cluster");
	check_command("verify trail --head head --after next", 1, "heads of different clusters");
}

static void export_adopts_no_lines_of_another_chain(void)
{
	begin_trail();
	export_trail();
	trail.records[USES][2].label = "other";
	hash_record(USES, 2);
	hash_record(USES, 3);
	check_command("export --output next", 0, "");
	copy_file("trail", "old");
	copy_file("next", "trail");
	pick_lines("6");
	char text[TEXT_SIZE], line[TEXT_SIZE];
	read_file("edited", line);
	copy_file("old", "trail");
	pick_lines("12345");
	write_file("trail", strncat(read_file("edited", text), line, TEXT_SIZE / 2));
	unlink("head");
	check_command("export --head head --output trail", 1, "does not belong to the head");
}

static void export_to_a_rotated_file_first_saves_where_it_begins(void)
{
	char text[TEXT_SIZE];
	begin_trail();
	export_trail();
	CHECK_EQUAL(rename("trail", "old"), 0);
	append_pairs(1);
	struct rlimit usual;
	getrlimit(RLIMIT_FSIZE, &usual);
	signal(SIGXFSZ, SIG_IGN);
	fflush(NULL);
	setrlimit(RLIMIT_FSIZE,
	          &(struct rlimit){ strlen(read_file("head", text)), usual.rlim_max });
	int status = run_into(-1, "export --head head --output trail");
	setrlimit(RLIMIT_FSIZE, &usual);
	CHECK_EQUAL(status, 1);
	/* the next run looks for lines from the start of the new file */
	CU_ASSERT_PTR_NULL(strstr(read_file("head", text), "output_size"));
}

static void *close_unread(void *end)
{
	poll(&(struct pollfd){ .fd = *(int *)end, .events = POLLIN }, 1, PATIENCE_MS);
	close(*(int *)end);
	return NULL;
}

static void export_saves_no_head_for_lines_that_stayed_in_the_pipe(void)
{
	int ends[2];
	pthread_t reader = 0;
	begin_trail();
	CU_ASSERT_TRUE_FATAL(pipe2(ends, O_CLOEXEC) == 0 &&
	                     pthread_create(&reader, NULL, close_unread, &ends[0]) == 0);
	CHECK_EQUAL(run_into(ends[1], "export --head head"), 1);
	close(ends[1]);
	AWAIT_THREAD(reader, NULL);
	CHECK_EQUAL(access("head", F_OK), -1);
}

static void head_that_cannot_be_written_fails_the_command(void)
{
	begin_trail();
	int full = open("/dev/full", O_WRONLY | O_CLOEXEC);
	CHECK_EQUAL(run_into(full, "head"), 1);
	clearerr(stdout);
	close(full);
}

/* ---- craton audit verify */

static void verify_names_the_line_of_a_removed_repeated_or_moved_record(void)
{
	static const char *const cases[][2] = {
		{ "12456", "edited:4: record 2 of changes is missing" },
		{ "23456", "edited:2: changes begins with record 2" },
		{ "12345", "edited:5: uses ends with record 2, but the head has 3" },
		{ "135", "no record of uses has come" },
		{ "", "no record of changes has come" },
		{ "1233456", "edited:4: record 2 of changes comes after record 2" },
		{ "125436", "edited:3: record 2 of changes is missing" },
		{ "124356", "edited:4: record 2 of changes belongs before line 3" },
	};
	begin_trail();
	export_trail();
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		pick_lines(cases[i][0]);
		check_command("verify edited --head head", 1, cases[i][1]);
	}
}

static void verify_names_the_line_of_a_changed_record(void)
{
	static const char *const cases[][3] = {
		{ "\"sign\"", "\"verify\"", "edited:2: record 1 of uses was changed" },
		{ "09:14:10.512Z", "09:14:10.513Z", "edited:3: record 2 of changes was changed" },
		{ "09:14:10.512Z", "10:14:10.512+01:00", "edited:3: \"time\" has a value" },
		{ "\"index\":4,", "\"index\":4,\"note\":1,",
		  "edited:4: the member \"note\" was added" },
		{ "\"index\":4,", "\"index\":4,\"label\":\"tls\",",
		  "edited:4: the line was changed or cut off: duplicate" },
		{ "\"index\":4,", "", "edited:4: the member \"index\" is missing" },
		{ "\"tls\"", "\"tls\\u0000x\"", "edited:1: the line was changed" },
		{ "{", "{\n", "jq -c ." },
	};
	begin_trail();
	export_trail();
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		replace_text("trail", cases[i][0], cases[i][1]);
		check_command("verify edited --head head", 1, cases[i][2]);
	}
}

static void only_the_head_reveals_a_recomputed_chain(void)
{
	begin_trail();
	export_trail();
	trail.records[CHANGES][2].client = "craton:client:other";
	hash_record(CHANGES, 2);
	hash_record(CHANGES, 3);
	check_command("export --output next", 0, "");
	check_command("verify next", 0, "without --head");
	check_command("verify next --head head --allow-gaps", 1,
	              "next:5: record 3 of changes has another hash than the head");
}

/* The forged record has a right hash of its own, and the last record still has the head's. Only the
 * link between them shows the change. */
static void verify_notices_a_record_that_was_replaced_with_its_hash(void)
{
	char forged[TEXT_SIZE], genuine[TEXT_SIZE];
	begin_trail();
	export_trail();
	pick_lines("3");
	read_file("edited", genuine);
	trail.records[CHANGES][2].client = "craton:client:other";
	hash_record(CHANGES, 2);
	hash_record(CHANGES, 3);
	check_command("export --output next", 0, "");
	copy_file("trail", "old");
	copy_file("next", "trail");
	pick_lines("3");
	replace_text("old", genuine, read_file("edited", forged));
	check_command("verify edited --head head", 1,
	              "edited:5: record 3 of changes does not continue the one at edited:3");
	check_command("verify edited --head head --allow-gaps", 1, "does not continue");
	check_command("verify edited", 1, "does not continue");
}

static void verify_links_the_first_record_to_the_head_of_after(void)
{
	begin_trail();
	export_trail();
	copy_file("head", "old");
	trail.records[USES][3].label = "other";
	hash_record(USES, 3);
	append_pairs(1);
	unlink("trail");
	check_command("export --output trail", 0, "");
	pick_lines("78");
	check_command("verify edited --after old", 1,
	              "record 4 of uses does not continue the start of the chain, or the head of "
	              "--after");
}

static void verify_fails_without_a_record_or_with_an_unreadable_file(void)
{
	begin_trail();
	export_trail();
	write_file("edited", "\n");
	check_command("verify edited", 1, "there is no record to verify");
	check_command("verify trail . --head head", 1, "Is a directory");
	check_command("verify missing trail --head head", 1, "No such file");
	check_command("verify trail --head missing", 1, "No such file");
}

static void verify_compares_the_whole_hash_of_the_head(void)
{
	begin_trail();
	export_trail();
	trail.hashes[CHANGES][3][SHA256_SIZE - 1] ^= 1;
	CHECK_EQUAL(run_into(-1, "head"), 0);
	write_file("old", printed);
	check_command("verify trail --head old", 1,
	              "record 3 of changes has another hash than the head");
}

static void verify_takes_several_files_and_says_what_follows_the_head(void)
{
	begin_trail();
	export_trail();
	copy_file("head", "old");
	append_pairs(1);
	check_command("export --head head --output next --format csv", 0, "");
	check_command("verify trail next --head old", 0,
	              "changes: records 1 to 3 match the head\nchanges: records 4 to 4 are "
	              "consistent, but come after the head");
	check_command("verify next --head head --after old", 0,
	              "uses: records 4 to 4 match the head");
	check_command("verify next trail --head head", 1, "next:2: changes begins with record 4");
}

static void verify_takes_files_that_were_saved_again(void)
{
	begin_trail();
	export_trail();
	check_command("export --output trail.csv", 0, "");
	replace_text("trail", "}\n{", " }\r\n\r\n\xef\xbb\xbf{");
	check_command("verify edited --head head", 0, "match");
	replace_text("trail.csv", ",", ";");
	check_command("verify edited --head head", 0, "match");
	replace_text("trail.csv", "2026-03-02T", "03/02/2026 ");
	check_command("verify edited --head head", 1, "spreadsheet");
	replace_text("trail.csv", ",ok,", ",ok,caf\xe9");
	check_command("verify edited --head head", 1, "edited:2: the row is not in UTF-8");
	replace_text("head", "{\"cluster\"", "\xef\xbb\xbf{\r\n \"cluster\"");
	check_command("verify trail --head edited", 0, "match");
	check_command("verify trail --head trail", 1, "trail: this is no head");
}

TESTS_WITH("cli: audit", set_up, tear_down,
           SAY(listing_is_in_order_of_time_and_goes_on_at_another_member),
           SAY(member_that_has_failed_is_not_asked_for_pages),
           SAY(key_selects_both_halves_of_its_pair_or_the_type_of_its_uri),
           SAY(audit_is_a_command_and_a_group),
           SAY(mistyped_action_fails_and_an_unused_one_does_not),
           SAY(export_adopts_the_lines_of_a_run_that_was_killed),
           SAY(export_keeps_its_head_when_the_disk_is_full),
           SAY(export_saves_no_head_when_the_pipe_is_closed),
           SAY(gap_counts_only_if_the_head_has_it), SAY(start_that_the_head_lacks_is_reported),
           SAY(export_goes_on_at_the_fork_after_a_recovery),
           SAY(export_stops_at_a_chain_that_was_rewritten), SAY(csv_keeps_formulas_as_text),
           SAY(verify_names_the_line_of_a_removed_repeated_or_moved_record),
           SAY(verify_names_the_line_of_a_changed_record),
           SAY(only_the_head_reveals_a_recomputed_chain),
           SAY(verify_takes_several_files_and_says_what_follows_the_head),
           SAY(verify_takes_files_that_were_saved_again),
           SAY(export_has_its_head_to_itself_and_replaces_no_link),
           SAY(export_is_hidden_from_others_and_the_head_keeps_its_mode),
           SAY(head_of_another_cluster_is_refused), SAY(export_adopts_no_lines_of_another_chain),
           SAY(export_to_a_rotated_file_first_saves_where_it_begins),
           SAY(export_saves_no_head_for_lines_that_stayed_in_the_pipe),
           SAY(head_that_cannot_be_written_fails_the_command),
           SAY(verify_notices_a_record_that_was_replaced_with_its_hash),
           SAY(verify_links_the_first_record_to_the_head_of_after),
           SAY(verify_fails_without_a_record_or_with_an_unreadable_file),
           SAY(verify_compares_the_whole_hash_of_the_head))
