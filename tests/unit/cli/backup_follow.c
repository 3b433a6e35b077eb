/* `craton backup follow` with a failing disk, and with a cluster that has lost its majority. Time
 * passes only while all threads wait. */
#include "common/base/path.h"
#include "tests/check.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/cli/fake_backups.h"
#include "tests/unit/cli/runner.h"
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define FOLLOW_MS 15000

static struct backup_node *const a = &backup_nodes[0], *const b = &backup_nodes[1];

/* The next `count` syncs of this type of file fail. The nodes' threads are not affected. */
static _Thread_local struct sync_fault {
	mode_t type;
	int error;
	unsigned count;
} sync_fault;

int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
	struct stat status;
	if (!sync_fault.count || fstat(fd, &status) != 0 ||
	    (status.st_mode & S_IFMT) != sync_fault.type)
		return 0;

	sync_fault.count--;
	errno = sync_fault.error;
	return -1;
}

static void begin_case(void)
{
	fake_backups_stop();
	runner_enter_folder();
	CHECK_EQUAL(mkdir("saved", 0700), 0);
	fake_backups_start(path_absolute("conf").text);

	sync_fault.count = 0;
	stepped_clock_expire_waits(true);
}

static void follow_cluster(const char *expected)
{
	a->follow_until = b->follow_until = deadline_in(FOLLOW_MS);
	runner_check("backup follow saved -c conf >reported", 1, expected);
}

static void check_saved(bool is_saved)
{
	CHECK_EQUAL(a->noted_ms + b->noted_ms, is_saved ? FAKE_BACKUP_TAKEN_MS : 0);
	CHECK_EQUAL(strstr(runner_read("reported"), "-follow.backup") != NULL, is_saved);
	CU_ASSERT_STRING_EQUAL(runner_list("saved/*.part"), "");
}

static void unchanged_cluster_is_saved_once_as_a_follower(void)
{
	begin_case();
	follow_cluster("craton cluster upgrade");

	check_saved(true);
	CHECK_EQUAL(a->begun + b->begun, 1);
	CU_ASSERT_TRUE(a->has_follower);
}

static void file_whose_sync_fails_is_neither_kept_nor_recorded(void)
{
	begin_case();
	sync_fault = (struct sync_fault){ S_IFREG, EIO, UINT_MAX };
	follow_cluster(strerror(EIO));

	check_saved(false);
	CU_ASSERT_STRING_EQUAL(runner_list("saved/*"), "");
}

static void backup_is_fetched_again_after_a_failed_sync(void)
{
	begin_case();
	sync_fault = (struct sync_fault){ S_IFREG, EIO, 1 };
	follow_cluster(strerror(EIO));

	check_saved(true);
	CHECK_EQUAL(a->begun + b->begun, 2);
}

static void backup_is_not_recorded_if_the_sync_of_its_folder_fails(void)
{
	begin_case();
	sync_fault = (struct sync_fault){ S_IFDIR, EIO, UINT_MAX };
	follow_cluster(strerror(EIO));
	check_saved(false);
}

static void file_system_that_syncs_no_folder_is_accepted(void)
{
	begin_case();
	sync_fault = (struct sync_fault){ S_IFDIR, EINVAL, UINT_MAX };
	follow_cluster("craton cluster upgrade");
	check_saved(true);
}

static void no_backup_begins_without_a_majority(void)
{
	begin_case();
	a->is_cut_off = b->is_cut_off = true;
	follow_cluster("has no contact with a majority");

	check_saved(false);
	CHECK_EQUAL(a->begun + b->begun, 0);
}

static void majority_that_is_lost_during_the_backup_is_reported(void)
{
	begin_case();
	a->cannot_commit = b->cannot_commit = true;
	follow_cluster("still following");
	CU_ASSERT_PTR_NOT_NULL(strstr(runner_printed, "majority"));
}

static void tear_down(void)
{
	fake_backups_stop();
	runner_leave_folder();
}

TESTS_WITH("cli: backup follow", NULL, tear_down,
           SAY(unchanged_cluster_is_saved_once_as_a_follower),
           SAY(file_whose_sync_fails_is_neither_kept_nor_recorded),
           SAY(backup_is_fetched_again_after_a_failed_sync),
           SAY(backup_is_not_recorded_if_the_sync_of_its_folder_fails),
           SAY(file_system_that_syncs_no_folder_is_accepted),
           SAY(no_backup_begins_without_a_majority),
           SAY(majority_that_is_lost_during_the_backup_is_reported))
