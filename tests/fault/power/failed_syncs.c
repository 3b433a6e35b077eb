/* Small records whose writers must report each sync that fails. */
#include "backend/key/extract/journal.h"
#include "backend/second/login_record.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/base/text/json_result.h"
#include "node/config/so_pin_guard.h"
#include "node/pin/pin_history.h"
#include "tests/unit/base/failing_sync.h"
#include "tests/unit/raft/scratch.h"
#include <fcntl.h>

static struct scratch scratch;
static struct path file;

int __wrap_fdatasync(int fd);

int __wrap_fdatasync(int fd)
{
	return __wrap_fsync(fd);
}

static void make_folder(void)
{
	scratch_make_in_memory(&scratch);
	file = path_join(scratch.path, "record");
}

/* Lets each of the `count` syncs of `operation` fail in a new folder, and then none. */
static void check_syncs(enum err (*operation)(void), unsigned count)
{
	for (unsigned call = 1; call <= count + 1; call++) {
		make_folder();
		syncs_until_failure = call;
		CHECK_EQUAL(check_sync_result(operation()), call <= count);
		scratch_remove(&scratch);
	}
}

static enum err write_journal(void)
{
	struct extract_journal journal;
	enum err err = journal_open(file.text, true, &journal, NULL);
	if (err == ERR_OK)
		err = journal_add(&journal, (struct journal_entry){ .id = JOURNAL_SLOT }, true,
		                  NULL);

	journal_close(&journal);
	return err;
}

static void extraction_stops_unless_its_journal_is_durable(void)
{
	check_syncs(write_journal, 2);
}

static void journal_has_one_writer_and_is_no_link(void)
{
	struct extract_journal first;
	make_folder();
	CHECK_EQUAL(symlink("other", file.text), 0);
	CHECK_EQUAL(write_journal(), ERR_IO);
	CU_ASSERT_FALSE(path_exists(path_join(scratch.path, "other")));
	CHECK_EQUAL(unlink(file.text), 0);

	CHECK_EQUAL(journal_open(file.text, true, &first, NULL), ERR_OK);
	CHECK_EQUAL(write_journal(), ERR_BUSY);
	CHECK_EQUAL(lseek(first.fd, 0, SEEK_END), 0);

	journal_close(&first);
	CHECK_EQUAL(write_journal(), ERR_OK);
	scratch_remove(&scratch);
}

static enum err begin_login(void)
{
	struct login_record record = { .path = file.text };
	enum err err = login_record_begin(&record, NULL);
	if (err == ERR_OK)
		login_record_end(&record, LOGIN_OUTCOME_UNKNOWN);

	CHECK_EQUAL(record.fd, -1);
	return err;
}

static void second_token_gets_no_pin_before_the_login_is_durable(void)
{
	check_syncs(begin_login, 2);
}

static enum err open_pin_history(void)
{
	struct pin_history history;
	int fd = pin_history_open(scratch.path, &history);
	if (fd < 0)
		return ERR_IO;

	close(fd);
	return ERR_OK;
}

static void pin_history_opens_only_if_it_is_durable(void)
{
	check_syncs(open_pin_history, 2);
}

static enum err allow_so_pin(void)
{
	scratch_write(path_join(scratch.path, SO_PIN_RECORD_FILE).text, "x", 1);
	return so_pin_guard_allow(scratch.path, NULL);
}

static void removal_of_the_so_pin_guard_must_be_durable(void)
{
	check_syncs(allow_so_pin, 1);
}

static enum err print_result(void)
{
	fflush(stdout);
	int saved = dup(STDOUT_FILENO);
	int fd = open(file.text, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (saved < 0 || fd < 0 || dup2(fd, STDOUT_FILENO) < 0)
		abort();

	json_result_begin(true);
	bool is_printed = json_result_print();

	dup2(saved, STDOUT_FILENO);
	close(saved);
	close(fd);
	return is_printed ? ERR_OK : ERR_IO;
}

static void result_in_a_file_must_be_durable(void)
{
	check_syncs(print_result, 2);
}

TESTS("power: failed_syncs", SAY(extraction_stops_unless_its_journal_is_durable),
      SAY(journal_has_one_writer_and_is_no_link),
      SAY(second_token_gets_no_pin_before_the_login_is_durable),
      SAY(pin_history_opens_only_if_it_is_durable),
      SAY(removal_of_the_so_pin_guard_must_be_durable), SAY(result_in_a_file_must_be_durable))
