/* A node knows whether its state folder is the one it last ran with, and a start that is cut short
 * anywhere condemns no node. */
#include "node/last_run.h"
#include "common/base/file.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static char top[] = "/tmp/craton-last-run-XXXXXX";
static char folder[64], copy[64];
static struct secret *secret;

/* ------------------------------------------------------------------ death at a chosen step */

/* Steps are what changes something that lasts: a file's new name, and the token's count. Each has a
 * before and an after. */
static int steps_left = -1;

static void step(void)
{
	if (steps_left >= 0 && steps_left-- == 0)
		_exit(7);
}

__attribute__((visibility("default"))) int renameat(int oldfd, const char *old, int newfd,
                                                    const char *new)
{
	step();
	int rv = (int)syscall(SYS_renameat2, oldfd, old, newfd, new, 0);
	step();
	return rv;
}

/* No power fails here, and there are many writes. */
__attribute__((visibility("default"))) int fsync(int fd)
{
	(void)fd;
	return 0;
}

/* ------------------------------------------------------------------ a token */

static void token_path(char path[128])
{
	snprintf(path, 128, "%s/token", top);
}

static struct run_count token_read(void)
{
	struct run_count count = { .runs = 0 };
	struct buf bytes;
	char path[128];
	token_path(path);
	buf_init(&bytes, sizeof count);
	if (file_read(path, &bytes) == ERR_OK && bytes.size == sizeof count)
		memcpy(&count, bytes.data, sizeof count);
	buf_finish(&bytes);
	return count;
}

static void token_write(const struct run_count *count)
{
	char path[128];
	token_path(path);
	CU_ASSERT_EQUAL(file_write(path, count, sizeof *count, 0600), ERR_OK);
}

static void token_replace(void)
{
	char path[128];
	token_path(path);
	unlink(path);
}

/* ------------------------------------------------------------------ runs of the node */

__attribute__((format(printf, 1, 0))) static void shell(const char *format, const char *a,
                                                        const char *b)
{
	char command[512];
	snprintf(command, sizeof command, format, a, b);
	CU_ASSERT_EQUAL(system(command), 0);
}

static void set_up(void)
{
	secret = secret_create("0123456789abcdef0123456789abcdef", 32);
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(top));
}

static void begin(void)
{
	static unsigned number;
	snprintf(folder, sizeof folder, "%s/%u", top, ++number);
	snprintf(copy, sizeof copy, "%s/%u-copy", top, number);
	CU_ASSERT_EQUAL(file_make_folder(folder, 0700), ERR_OK);
	token_replace();
}

enum token_is { TOKEN_IN, TOKEN_OUT };
enum end { STOPPED, KILLED };

static void make_log(void)
{
	char *path = file_path(folder, "log.db");
	if (access(path, F_OK) != 0)
		CU_ASSERT_EQUAL(file_write(path, "log", 3, 0600), ERR_OK);
	free(path);
}

static bool is_lived_in(void)
{
	char *path = file_path(folder, "log.db");
	bool is = access(path, F_OK) == 0;
	free(path);
	return is;
}

/* As node.c and health_care.c do it. Has it forgotten? */
static bool run(enum token_is token, enum end end)
{
	struct last_run *last_run;
	struct complaint complaint = { "" };
	CU_ASSERT_EQUAL_FATAL(last_run_open(folder, secret, !is_lived_in(), &last_run, &complaint),
	                      ERR_OK);
	struct run_count count = token_read();
	CU_ASSERT_EQUAL(last_run_begin(last_run, token == TOKEN_IN ? &count : NULL, &complaint),
	                ERR_OK);
	if (token == TOKEN_IN) {
		count = last_run_count(last_run);
		token_write(&count);
	}
	bool has_forgotten = last_run_has_forgotten(last_run);
	make_log();
	CHECK_EQUAL(last_run_note_log(last_run, &complaint), ERR_OK);
	if (end == STOPPED)
		last_run_end(last_run);
	last_run_close(last_run);
	return has_forgotten;
}

static void keep_copy(void)
{
	shell("rm -rf '%s'%s", copy, "");
	shell("cp -a '%s' '%s'", folder, copy);
}

static void put_back(void)
{
	shell("rm -rf '%s'%s", folder, "");
	shell("cp -a '%s' '%s'", copy, folder);
}

/* ------------------------------------------------------------------ */

static void its_own_folder_is_known_however_it_ended(void)
{
	begin();
	for (unsigned i = 0; i < 8; i++)
		CU_ASSERT(!run(i & 1 ? TOKEN_IN : TOKEN_OUT, i & 2 ? STOPPED : KILLED));
}

static void an_older_copy_has_forgotten(void)
{
	begin();
	run(TOKEN_IN, STOPPED);
	keep_copy();
	CU_ASSERT(!run(TOKEN_IN, KILLED));
	put_back();
	CU_ASSERT(run(TOKEN_IN, KILLED));
	CU_ASSERT(run(TOKEN_IN, STOPPED)); /* still: no leader was elected since */
	struct last_run *last_run;
	CU_ASSERT_EQUAL_FATAL(last_run_open(folder, secret, false, &last_run, NULL), ERR_OK);
	last_run_votes_again(last_run);
	last_run_close(last_run);
	CU_ASSERT(!run(TOKEN_IN, STOPPED));
}

/* The same files, as they were: what a block device's snapshot brings back. */
static void a_device_that_was_set_back_is_noticed_by_the_tokens_count(void)
{
	begin();
	run(TOKEN_IN, KILLED);
	char path[128], kept[128];
	snprintf(path, sizeof path, "%s/last-run", folder);
	snprintf(kept, sizeof kept, "%s/kept", top);
	shell("cp '%s' '%s'", path, kept);
	CU_ASSERT(!run(TOKEN_IN, KILLED));
	shell("cp '%s' '%s'", kept, path);
	CU_ASSERT(run(TOKEN_IN, KILLED));
}

static void a_folder_may_be_moved_after_a_clean_stop(void)
{
	begin();
	run(TOKEN_IN, STOPPED);
	keep_copy();
	put_back();
	CU_ASSERT(!run(TOKEN_IN, STOPPED));
	keep_copy();
	put_back();
	CU_ASSERT(run(TOKEN_OUT, STOPPED)); /* who knows whether it is the newest */
}

static void one_copied_from_a_running_node_has_forgotten(void)
{
	begin();
	run(TOKEN_IN, KILLED);
	keep_copy();
	put_back();
	CU_ASSERT(run(TOKEN_IN, STOPPED));
}

static void another_token_accuses_nobody(void)
{
	begin();
	run(TOKEN_IN, STOPPED);
	token_replace();
	CU_ASSERT(!run(TOKEN_IN, KILLED));
	struct run_count another = { .folder = id_random(), .runs = 1000 };
	token_write(&another); /* of another node's folder */
	CU_ASSERT(!run(TOKEN_IN, KILLED));
	CU_ASSERT(!run(TOKEN_IN, KILLED));
}

static void a_folder_of_a_program_that_did_not_count_goes_on(void)
{
	begin();
	make_log();
	keep_copy();
	CU_ASSERT(!run(TOKEN_IN, STOPPED));
	/* the older program runs in between, and is killed: neither file nor token hear of it */
	CU_ASSERT(!run(TOKEN_IN, STOPPED));
	put_back(); /* as it was before runs were counted */
	CU_ASSERT(run(TOKEN_IN, STOPPED));
}

static void a_file_that_was_altered_is_not_believed(void)
{
	begin();
	run(TOKEN_IN, STOPPED);
	shell("sed -i 's/^run .*/run 99/' '%s/last-run'%s", folder, "");
	CU_ASSERT(run(TOKEN_IN, STOPPED));
}

/* The power may also take the token's last write. */
static void death_at_any_step_accuses_nobody(void)
{
	unsigned deaths = 0;
	for (int runs = 0; runs < 2; runs++)
		for (int loses = 0; loses < 2; loses++)
			for (int at = 0; at < 12; at++) {
				int status;
				begin();
				for (int i = 0; i < runs; i++)
					run(TOKEN_IN, i & 1 ? KILLED : STOPPED);
				struct run_count before = token_read();
				fflush(stdout);
				pid_t pid = fork();
				if (!pid) {
					steps_left = at;
					run(TOKEN_IN, STOPPED);
					_exit(0);
				}
				CU_ASSERT_EQUAL_FATAL(waitpid(pid, &status, 0), pid);
				deaths += WEXITSTATUS(status) == 7;
				if (loses)
					token_write(&before);
				if (!is_lived_in())
					/* it starts from the beginning, whatever is there */
					continue;
				CU_ASSERT(!run(TOKEN_IN, KILLED));
				CU_ASSERT(!run(TOKEN_OUT, KILLED));
				CU_ASSERT(!run(TOKEN_IN, KILLED));
			}
	CU_ASSERT(deaths >= 2 * 2 * 8);
}

/* The file would keep the inode 0, with which the next start takes any log for its own. */
static void first_start_fails_if_its_log_cannot_be_recorded(void)
{
	struct last_run *last_run;
	struct complaint complaint = { "" };
	begin();
	CU_ASSERT_EQUAL_FATAL(last_run_open(folder, secret, true, &last_run, &complaint), ERR_OK);
	CHECK_EQUAL(last_run_begin(last_run, NULL, &complaint), ERR_OK);
	make_log();

	shell("rm '%s/last-run' && mkdir '%s/last-run'", folder, folder);
	CHECK_EQUAL(last_run_note_log(last_run, &complaint), ERR_IO);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "last-run cannot be written"));
	last_run_close(last_run);
}

static void tear_down(void)
{
	shell("rm -rf '%s'%s", top, "");
	secret_destroy(secret);
}

TESTS_WITH("node: last run", set_up, tear_down, SAY(its_own_folder_is_known_however_it_ended),
           SAY(an_older_copy_has_forgotten),
           SAY(a_device_that_was_set_back_is_noticed_by_the_tokens_count),
           SAY(a_folder_may_be_moved_after_a_clean_stop),
           SAY(one_copied_from_a_running_node_has_forgotten), SAY(another_token_accuses_nobody),
           SAY(a_folder_of_a_program_that_did_not_count_goes_on),
           SAY(a_file_that_was_altered_is_not_believed), SAY(death_at_any_step_accuses_nobody),
           SAY(first_start_fails_if_its_log_cannot_be_recorded))
