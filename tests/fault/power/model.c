/* The power failure itself (tests/fault/disk/power.h): it takes back each kind of unsynced change,
 * and no synced one. */
#include "tests/check.h"
#include "tests/fault/disk/power_private.h"
#include "tests/fault/power/scenario.h"
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define MISSING "(missing)"
#define BLOCK_COUNT 64

/* A root with the synced file `old` and the empty folder `folder`. */
#define BEGIN_OR_SKIP() \
	do { \
		if (!begin_root()) \
			CHECK_SKIP("the file system of /tmp keeps no birth times"); \
	} while (0)

static bool begin_root(void)
{
	power_remove_tree(scenario_root);
	REQUIRE(mkdir(scenario_root, 0700) == 0 && mkdir(scenario_path("folder"), 0700) == 0);
	scenario_write("old", "old");
	power_begin(scenario_root);
	return power_is_supported(scenario_root);
}

static void sync_path(const char *name)
{
	int fd = open(scenario_path(name), O_RDONLY | O_CLOEXEC);
	REQUIRE(fd >= 0 && power_sync(scenario_root, fd) && close(fd) == 0);
}

static struct stat stat_path(const char *name)
{
	struct stat status = { 0 };
	REQUIRE(stat(scenario_path(name), &status) == 0);
	return status;
}

static void unsynced_contents_are_lost_however_they_were_written(void)
{
	BEGIN_OR_SKIP();
	ino_t inode = stat_path("old").st_ino;
	int fd = open(scenario_path("old"), O_RDWR | O_CLOEXEC);
	char *mapped = mmap(NULL, 1, PROT_WRITE, MAP_SHARED, fd, 0);
	CU_ASSERT_FATAL(mapped != MAP_FAILED);
	*mapped = 'X';
	CU_ASSERT(munmap(mapped, 1) == 0 && posix_fallocate(fd, 0, 10000) == 0 &&
	          lseek(fd, 1, SEEK_SET) == 1 && dprintf(fd, "Y") == 1 && close(fd) == 0);
	CU_ASSERT_STRING_EQUAL(scenario_read("old"), "XYd");
	power_fail(scenario_root, POWER_NOTHING, 0);
	CU_ASSERT_STRING_EQUAL(scenario_read("old"), "old");
	CHECK_EQUAL(stat_path("old").st_size, 3);
	CHECK_EQUAL(stat_path("old").st_ino, inode);
}

static void file_has_contents_and_size_of_its_last_sync(void)
{
	BEGIN_OR_SKIP();
	scenario_write("old", "1");
	sync_path("old");
	scenario_write("old", "");
	power_fail(scenario_root, POWER_NOTHING, 0);
	CU_ASSERT_STRING_EQUAL(scenario_read("old"), "1");
}

static void new_file_needs_syncs_of_itself_and_all_new_folders(void)
{
	BEGIN_OR_SKIP();
	scenario_write("whole", "new");
	scenario_write("empty", "new");
	sync_path("whole");
	sync_path(".");
	REQUIRE(mkdir(scenario_path("unnamed"), 0700) == 0);
	scenario_write("unnamed/file", "new");
	sync_path("unnamed/file");
	sync_path("unnamed");
	power_fail(scenario_root, POWER_NOTHING, 0);
	CU_ASSERT_STRING_EQUAL(scenario_read("whole"), "new");
	CU_ASSERT_STRING_EQUAL(scenario_read("empty"), "");
	CHECK_EQUAL(access(scenario_path("unnamed"), F_OK), -1);
}

static void survivors_decide_which_unsynced_names_remain(void)
{
	static const char *const expected[][4] = {
		/* removed, created, the two names of a rename */
		[POWER_NOTHING] = { "removed", MISSING, "old", MISSING },
		[POWER_NAMES] = { MISSING, "", MISSING, "old" },
		[POWER_REMOVALS] = { MISSING, MISSING, "old", MISSING },
		[POWER_ADDITIONS] = { "removed", "", MISSING, "old" },
	};
	for (unsigned survivors = 0; survivors < sizeof expected / sizeof *expected; survivors++) {
		BEGIN_OR_SKIP();
		scenario_write("removed", "removed");
		power_begin(scenario_root);
		REQUIRE(unlink(scenario_path("removed")) == 0 &&
		        rename(scenario_path("old"), scenario_path("folder/renamed")) == 0);
		/* many file systems give it the inode number of the removed file */
		scenario_write("created", "new");
		power_fail(scenario_root, (enum power_survivors)survivors, 0);
		CU_ASSERT_STRING_EQUAL(scenario_read("removed"), expected[survivors][0]);
		CU_ASSERT_STRING_EQUAL(scenario_read("created"), expected[survivors][1]);
		CU_ASSERT_STRING_EQUAL(scenario_read("old"), expected[survivors][2]);
		CU_ASSERT_STRING_EQUAL(scenario_read("folder/renamed"), expected[survivors][3]);
	}
}

static void rename_is_atomic_across_folders(void)
{
	BEGIN_OR_SKIP();
	REQUIRE(rename(scenario_path("old"), scenario_path("folder/renamed")) == 0);
	sync_path("folder");
	power_fail(scenario_root, POWER_NOTHING, 0);
	CU_ASSERT_STRING_EQUAL(scenario_read("old"), MISSING);
	CU_ASSERT_STRING_EQUAL(scenario_read("folder/renamed"), "old");
}

static void link_remains_only_if_its_folder_was_synced(void)
{
	BEGIN_OR_SKIP();
	REQUIRE(link(scenario_path("old"), scenario_path("folder/synced")) == 0 &&
	        link(scenario_path("old"), scenario_path("unsynced")) == 0);
	sync_path("folder");
	power_fail(scenario_root, POWER_NOTHING, 0);
	CHECK_EQUAL(stat_path("folder/synced").st_ino, stat_path("old").st_ino);
	CU_ASSERT_STRING_EQUAL(scenario_read("unsynced"), MISSING);
}

static void some_unsynced_blocks_survive_and_some_do_not(void)
{
	BEGIN_OR_SKIP();
	unsigned kept = 0;
	int fd = open(scenario_path("old"), O_RDWR | O_CLOEXEC);
	for (off_t block = 0; block < BLOCK_COUNT; block++)
		REQUIRE(pwrite(fd, "X", 1, block * POWER_BLOCK_SIZE) == 1);
	power_fail(scenario_root, POWER_BLOCKS, 1);
	for (off_t block = 0; block < BLOCK_COUNT; block++) {
		char first = 0;
		REQUIRE(pread(fd, &first, 1, block * POWER_BLOCK_SIZE) == 1);
		kept += first == 'X';
	}
	close(fd);
	CU_ASSERT(kept > BLOCK_COUNT / 4 && kept < BLOCK_COUNT * 3 / 4);
}

static int find_fatal_signal(void (*work)(void))
{
	int status = 0;
	pid_t child = fork();
	if (child == 0) {
		work();
		_exit(0);
	}
	REQUIRE(child > 0 && waitpid(child, &status, 0) == child);
	return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

static void sync_three_versions(void)
{
	for (char version[] = "1"; version[0] <= '3'; version[0]++) {
		scenario_write("old", version);
		sync_path("old");
	}
}

static void cut_kills_each_process_before_its_sync(void)
{
	BEGIN_OR_SKIP();
	power_cut_at(scenario_root, 3);
	CHECK_EQUAL(find_fatal_signal(sync_three_versions), SIGKILL);
	CHECK_EQUAL(find_fatal_signal(sync_three_versions), SIGKILL);
	power_fail(scenario_root, POWER_NOTHING, 0);
	CU_ASSERT_STRING_EQUAL(scenario_read("old"), "2");
	CHECK_EQUAL(find_fatal_signal(sync_three_versions), 0);
}

static void sync_symbolic_link(void)
{
	REQUIRE(symlink("old", scenario_path("link")) == 0);
	sync_path(".");
}

static void unknown_file_type_ends_the_process(void)
{
	BEGIN_OR_SKIP();
	CHECK_EQUAL(find_fatal_signal(sync_symbolic_link), SIGABRT);
}

TESTS_WITH("power: model", scenario_set_up, scenario_tear_down,
           SAY(unsynced_contents_are_lost_however_they_were_written),
           SAY(file_has_contents_and_size_of_its_last_sync),
           SAY(new_file_needs_syncs_of_itself_and_all_new_folders),
           SAY(survivors_decide_which_unsynced_names_remain), SAY(rename_is_atomic_across_folders),
           SAY(link_remains_only_if_its_folder_was_synced),
           SAY(some_unsynced_blocks_survive_and_some_do_not),
           SAY(cut_kills_each_process_before_its_sync), SAY(unknown_file_type_ends_the_process))
