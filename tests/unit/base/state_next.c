#include "common/base/state/state_next.h"
#include "common/base/file.h"
#include "common/base/state/state_folder.h"
#include "tests/check.h"
#include "tests/support/kill_at.h"
#include "tests/unit/base/failing_sync.h"
#include "tests/unit/raft/scratch.h"
#include <errno.h>
#include <signal.h>
#include <sys/wait.h>

static struct scratch scratch;
static struct complaint complaint;

static void begin(void)
{
	scratch_make_in_memory(&scratch);
	complaint.text[0] = '\0';
}

static void end(void)
{
	scratch_remove(&scratch);
}

static void put(const char *folder, const char *name, const char *text)
{
	char *path = file_path(folder, name);
	scratch_write(path, text, strlen(text));
	free(path);
}

static bool holds(const char *name, const char *text)
{
	char *path = file_path(scratch.path, name);
	struct bytes_of found = scratch_read(path);
	bool is = text ? found.exists && found.size == strlen(text) &&
	                          memcmp(found.data, text, found.size) == 0
	               : !found.exists;
	free(found.data);
	free(path);
	return is;
}

static void make_folder_in(const char *folder, const char *name)
{
	char *path = file_path(folder, name);
	CU_ASSERT_EQUAL_FATAL(file_make_folder(path, 0700), ERR_OK);
	free(path);
}

static void put_old(void)
{
	put(scratch.path, "directory.db", "old");
	put(scratch.path, "directory.db-wal", "old");
	put(scratch.path, "probe", "old");
	make_folder_in(scratch.path, "snapshots");
	put(scratch.path, "snapshots/1", "old");
}

static void put_next(void)
{
	char *next = NULL;
	CU_ASSERT_EQUAL_FATAL(state_next_begin(scratch.path, &next, &complaint), ERR_OK);
	put(next, "directory.db", "new");
	put(next, "member", "new");
	make_folder_in(next, "snapshots");
	put(next, "snapshots/2", "new");
	free(next);
}

static bool is_old(void)
{
	return holds("directory.db", "old") && holds("directory.db-wal", "old") &&
	       holds("member", NULL) && holds("snapshots/2", NULL);
}

static bool is_new(void)
{
	return holds("directory.db", "new") && holds("directory.db-wal", NULL) &&
	       holds("member", "new") && holds("snapshots/2", "new");
}

/* Either way these stay. */
static bool is_tidy(void)
{
	return holds("probe", "old") && holds("next/directory.db", NULL) &&
	       holds("adopted/directory.db", NULL);
}

static void adopted_contents_take_the_places_of_the_old_ones(void)
{
	begin();
	put_old();
	put_next();
	CU_ASSERT(is_old());
	CU_ASSERT_EQUAL(state_next_adopt(scratch.path, &complaint), ERR_OK);
	CU_ASSERT(is_new() && is_tidy());
	end();
}

static void contents_that_were_not_adopted_are_removed_at_the_next_start(void)
{
	begin();
	put_old();
	put_next();
	CU_ASSERT_EQUAL(state_next_finish(scratch.path, &complaint), ERR_OK);
	CU_ASSERT(is_old() && is_tidy());
	end();
}

static void a_database_that_is_still_open_is_not_adopted(void)
{
	begin();
	put_old();
	put_next();
	put(scratch.path, "next/log.db-wal", "new");
	CU_ASSERT_EQUAL(state_next_adopt(scratch.path, &complaint), ERR_IO);
	CU_ASSERT(is_old());
	end();
}

static void adopted_files_are_found_before_they_are_in_their_places(void)
{
	begin();
	put_old();
	make_folder_in(scratch.path, "adopted");
	put(scratch.path, "adopted/node", "craton node id=7 name=g\n");
	put(scratch.path, "adopted/member", "craton member id=7 name=g\n");
	struct state_ids ids = { 0, 0 };
	CU_ASSERT(state_folder_is_claimed(scratch.path));
	CU_ASSERT_EQUAL(state_folder_ids(scratch.path, "g", &ids, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(ids.given, 7);
	CU_ASSERT_EQUAL(ids.owner, 7);
	end();
}

static void adoption_ends_if_a_file_has_both_names(void)
{
	begin();
	put(scratch.path, "log.db", "new");
	make_folder_in(scratch.path, "adopted");
	struct path moved = path_join(scratch.path, "log.db");
	CU_ASSERT_EQUAL(link(moved.text, path_join(scratch.path, "adopted/log.db").text), 0);

	CU_ASSERT_EQUAL(state_next_finish(scratch.path, &complaint), ERR_OK);
	CU_ASSERT(holds("log.db", "new") && holds("adopted/log.db", NULL));
	end();
}

static void adopt(void *context)
{
	(void)context;
	if (state_next_adopt(scratch.path, &complaint) != ERR_OK)
		_exit(1);
}

static void finish(void *context)
{
	(void)context;
	if (state_next_finish(scratch.path, &complaint) != ERR_OK)
		_exit(1);
}

/* Killed before its first change of a file, its second, and so on, until it comes to its end; the
 * start after it likewise. */
static void an_adoption_that_is_killed_leaves_the_old_contents_or_the_new_ones(void)
{
	int status = 0;
	unsigned old = 0, new = 0;
	for (unsigned call = 1; call == 1 || WIFSIGNALED(status); call++) {
		begin();
		put_old();
		put_next();
		if (!kill_at(call, adopt, NULL, &status)) {
			end();
			CHECK_SKIP("this process may not trace its children");
		}
		CU_ASSERT(WIFSIGNALED(status) || WEXITSTATUS(status) == 0);
		int killed = status;
		kill_at(1 + call % 5, finish, NULL, &status);
		CU_ASSERT_EQUAL(state_next_finish(scratch.path, &complaint), ERR_OK);
		old += is_old();
		new += is_new();
		CU_ASSERT(is_old() || is_new());
		CU_ASSERT(is_tidy());
		status = killed;
		end();
	}
	CU_ASSERT(old > 3);
	CU_ASSERT(new > 5);
}

static bool try_adopt(unsigned call)
{
	begin();
	put_old();
	put_next();
	syncs_until_failure = call;
	bool has_failed = check_sync_result(state_next_adopt(scratch.path, &complaint));
	CU_ASSERT_EQUAL(state_next_finish(scratch.path, &complaint), ERR_OK);
	CU_ASSERT(is_old() || is_new());
	end();
	return has_failed;
}

static void adoption_fails_if_a_sync_fails(void)
{
	fail_each_sync(try_adopt);
}

TESTS("state_next", SAY(adopted_contents_take_the_places_of_the_old_ones),
      SAY(contents_that_were_not_adopted_are_removed_at_the_next_start),
      SAY(a_database_that_is_still_open_is_not_adopted),
      SAY(adopted_files_are_found_before_they_are_in_their_places),
      SAY(an_adoption_that_is_killed_leaves_the_old_contents_or_the_new_ones),
      SAY(adoption_ends_if_a_file_has_both_names), SAY(adoption_fails_if_a_sync_fails))
