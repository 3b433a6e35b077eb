/* `craton backup follow` and `save` with a failing disk, a stalled member, and a cluster that has
 * lost its majority. Time passes only while all threads wait. */
#include "common/base/path.h"
#include "tests/check.h"
#include "tests/support/stepped_clock.h"
#include "tests/unit/cli/fake_backups.h"
#include "tests/unit/cli/runner.h"
#include "tools/cli/backup/backup_fetch.h"
#include "tools/cli/backup/backup_folder.h"
#include "tools/cli/backup/backup_watch.h"
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <sys/stat.h>
#include <unistd.h>

#define FOLLOW_MS 15000
#define LONG_FOLLOW_MS 100000
#define LONG_WRITE_MS 35000

static struct backup_node *const a = &backup_nodes[0], *const b = &backup_nodes[1];

/* The next `count` syncs of this type of file fail. The nodes' threads are not affected. */
static _Thread_local struct sync_fault {
	mode_t type;
	int error;
	unsigned count;
} sync_fault;

/* These numbers of the next files are damaged: as they reach the disk, and after their check. */
static _Thread_local unsigned write_faults, decay_faults;

static void damage_file(int fd, unsigned *count)
{
	struct stat status;
	if (!*count || fstat(fd, &status) != 0 || !S_ISREG(status.st_mode))
		return;

	--*count;
	CHECK_EQUAL(pwrite(fd, "damaged bytes", 13, status.st_size / 2), 13);
}

int __wrap_fdatasync(int fd);
int __wrap_fdatasync(int fd)
{
	damage_file(fd, &write_faults);
	return 0;
}

int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
	struct stat status;
	damage_file(fd, &decay_faults);
	if (!sync_fault.count || fstat(fd, &status) != 0 ||
	    (status.st_mode & S_IFMT) != sync_fault.type)
		return 0;

	sync_fault.count--;
	errno = sync_fault.error;
	return -1;
}

/* These numbers of the next calls fail. */
static _Thread_local unsigned rename_faults, unlink_faults;

static int take_fault(unsigned *count)
{
	--*count;
	errno = EIO;
	return -1;
}

int __real_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to);
int __wrap_rename(const char *from, const char *to)
{
	return rename_faults ? take_fault(&rename_faults) : __real_rename(from, to);
}

int __real_unlink(const char *path);
int __wrap_unlink(const char *path);
int __wrap_unlink(const char *path)
{
	return unlink_faults ? take_fault(&unlink_faults) : __real_unlink(path);
}

/* The command follows until a signal ends it. Here it ends at this time. */
static deadline_ms follow_end;

typeof(backup_follow) __real_backup_follow, __wrap_backup_follow;
enum err __wrap_backup_follow(const char *conf, const char *folder, uint64_t days, deadline_ms end,
                              struct complaint *complaint)
{
	CHECK_EQUAL(end, DEADLINE_NEVER);
	return __real_backup_follow(conf, folder, days, follow_end, complaint);
}

static void begin_case(void)
{
	rename_faults = unlink_faults = write_faults = decay_faults = 0;
	fake_backups_stop();
	runner_enter_folder();
	CHECK_EQUAL(mkdir("saved", 0700), 0);
	fake_backups_start(path_absolute("conf").text);

	sync_fault.count = 0;
	stepped_clock_expire_waits(true);
}

static void follow_cluster(const char *expected)
{
	follow_end = deadline_in(FOLLOW_MS);
	runner_check("backup follow saved -c conf >reported", 0, expected);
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
	follow_cluster("");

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
	follow_cluster("");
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

static void failed_rename_leaves_no_partial_file(void)
{
	begin_case();
	rename_faults = UINT_MAX;
	runner_check("backup save saved/one -c conf", 1, "cannot rename the partial backup");
	CU_ASSERT_STRING_EQUAL(runner_list("saved/*"), "");
	CHECK_EQUAL(a->noted_ms + b->noted_ms, 0);

	rename_faults = 1;
	runner_check("backup save saved/one -c conf", 0, "saved/one");
	CU_ASSERT_STRING_EQUAL(runner_list("saved/*"), "saved/one");
}

static struct path save_old_backup(unsigned second, const char *suffix)
{
	struct path path = path_format("saved/craton-66616b65-20200101T0000%02uZ%s.backup", second,
	                               suffix);
	runner_check(path_format("backup save %s -c conf", path.text).text, 0, path.text);
	return path;
}

static void rotation_reports_a_failed_removal(void)
{
	begin_case();
	struct path old = save_old_backup(0, "");

	unlink_faults = UINT_MAX;
	runner_check("backup save --folder saved --keep 1 -c conf", 1, "cannot remove");
	CU_ASSERT_PTR_NULL(strstr(runner_printed, "older backup"));
	CU_ASSERT_TRUE(path_exists(old));

	unlink_faults = 0;
	stepped_clock_advance(1000);
	runner_check("backup save --folder saved --keep 1 -c conf", 0, "removed 2 older backups");
	CU_ASSERT_FALSE(path_exists(old));
}

static size_t count_present(const struct path *files, size_t count)
{
	size_t present = 0;
	for (size_t i = 0; i < count; i++)
		present += path_exists(files[i]);
	return present;
}

static void thinning_reports_a_failed_removal_and_goes_on(void)
{
	const struct id cluster = { "fake" };
	struct complaint why = { "" };
	struct path files[8];
	const size_t count = sizeof files / sizeof *files;
	begin_case();
	for (unsigned i = 0; i < count; i++)
		files[i] = save_old_backup(i, "-follow");

	unlink_faults = 1;
	CHECK_EQUAL(backup_folder_thin("saved", &cluster, 1, &why), ERR_IO);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "cannot remove"));
	size_t left = count_present(files, count);
	CU_ASSERT_TRUE(left < count);

	CHECK_EQUAL(backup_folder_thin("saved", &cluster, 1, &why), ERR_OK);
	CHECK_EQUAL(count_present(files, count), left - 1);
}

static void only_a_member_without_progress_is_left(void)
{
	begin_case();
	a->writes_until = deadline_in(LONG_WRITE_MS);
	runner_check("backup save saved/slow -c conf", 0, "saved/slow");
	CHECK_EQUAL(b->begun, 0);

	a->writes_until = deadline_in(LONG_WRITE_MS);
	a->is_stalled = true;
	runner_check("backup save saved/stalled -c conf", 0, "a: its backup makes no progress");
	CHECK_EQUAL(b->noted_ms, FAKE_BACKUP_TAKEN_MS);
	CU_ASSERT_STRING_EQUAL(runner_list("saved/*"), "saved/slow saved/stalled");
}

static void last_member_gets_time_although_it_stalls(void)
{
	begin_case();
	a->writes_until = deadline_in(LONG_WRITE_MS);
	b->writes_until = a->writes_until + LONG_WRITE_MS;
	a->is_stalled = b->is_stalled = true;
	runner_check("backup save saved/one -c conf", 0, "a: its backup makes no progress");
	CHECK_EQUAL(b->noted_ms, FAKE_BACKUP_TAKEN_MS);
}

static void next_member_is_asked_after_late_damage(void)
{
	begin_case();
	a->finds_damage = true;
	a->writes_until = deadline_in(LONG_WRITE_MS);
	runner_check("backup save saved/one -c conf", 0, "a: a row is damaged");
	CHECK_EQUAL(b->noted_ms, FAKE_BACKUP_TAKEN_MS);

	follow_cluster("a: a row is damaged");
	check_saved(true);
}

static void follower_thins_its_earlier_backups(void)
{
	struct path files[8];
	const size_t count = sizeof files / sizeof *files;
	begin_case();
	for (unsigned i = 0; i < count; i++)
		files[i] = save_old_backup(i, "-follow");

	follow_cluster("");
	CU_ASSERT_TRUE(count_present(files, count) < count);
}

/* The head of the backup stays readable. */
static void flip_late_bit(struct path path)
{
	FILE *file = fopen(path.text, "r+e");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	CHECK_EQUAL(fseek(file, -1000, SEEK_END), 0);
	int byte = fgetc(file);
	CHECK_EQUAL(fseek(file, -1000, SEEK_END), 0);
	fputc(byte ^ 1, file);
	CHECK_EQUAL(fclose(file), 0);
}

static void rotted_backup_does_not_count_in_rotation(void)
{
	begin_case();
	struct path oldest = save_old_backup(0, ""), sound = save_old_backup(1, "");
	flip_late_bit(save_old_backup(2, ""));

	runner_check("backup save --folder saved --keep 2 -c conf", 0, "does not count");
	CU_ASSERT_TRUE(path_exists(sound));
	CU_ASSERT_FALSE(path_exists(oldest));
}

static void thinning_keeps_the_only_sound_backup(void)
{
	const struct id cluster = { "fake" };
	struct path files[3];
	for (unsigned sound = 0; sound < 3; sound++) {
		begin_case();
		for (unsigned i = 0; i < 3; i++) {
			files[i] = save_old_backup(i, "-follow");
			if (i != sound)
				flip_late_bit(files[i]);
		}

		(void)backup_folder_thin("saved", &cluster, 1, NULL);
		CU_ASSERT_TRUE(path_exists(files[sound]));
	}
}

/* ---- the latest backup */

/* Returns the number of the follower's backups, and sets *newest. */
static size_t list_followed(struct path *newest)
{
	glob_t found = { .gl_pathc = 0 };
	size_t count = glob("saved/*-follow.backup", 0, NULL, &found) == 0 ? found.gl_pathc : 0;
	*newest = path_format("%s", count ? found.gl_pathv[count - 1] : "");
	globfree(&found);
	return count;
}

static void cut_every_backup(void)
{
	struct path newest;
	list_followed(&newest);
	CHECK_EQUAL(truncate(newest.text, 5000), 0);
}

static void cut_first_backup(void)
{
	if (a->begun + b->begun == 1)
		cut_every_backup();
}

static void touch_backup(void)
{
	struct path newest;
	list_followed(&newest);
	CHECK_EQUAL(utimensat(AT_FDCWD, newest.text, (struct timespec[2]){ { 1, 0 }, { 1, 0 } }, 0),
	            0);
}

static void follow_with_clock(void (*after_backup)(void), int64_t time_ms, const char *expected)
{
	a->has_clock = b->has_clock = true;
	a->after_backup = b->after_backup = after_backup;
	follow_end = deadline_in(time_ms);
	runner_check("backup follow saved -c conf >reported", 0, expected);
}

static void check_one_sound_backup(unsigned begun)
{
	struct path newest;
	CHECK_EQUAL(a->begun + b->begun, begun);
	CHECK_EQUAL(list_followed(&newest), 1);
	runner_check(path_format("backup verify %s", newest.text).text, 0, "undamaged");
}

static void altered_latest_backup_is_replaced_at_once(void)
{
	begin_case();
	follow_with_clock(cut_first_backup, FOLLOW_MS, "the latest backup is lost");
	check_one_sound_backup(2);
}

static void damage_without_a_sign_is_found_by_reading_again(void)
{
	begin_case();
	decay_faults = 1;
	follow_with_clock(NULL, LONG_FOLLOW_MS, "was altered");
	check_one_sound_backup(2);
}

static void touched_backup_is_not_replaced(void)
{
	begin_case();
	follow_with_clock(touch_backup, LONG_FOLLOW_MS, "");
	check_one_sound_backup(1);
}

static void backup_that_reaches_the_disk_damaged_is_neither_kept_nor_recorded(void)
{
	begin_case();
	write_faults = UINT_MAX;
	runner_check("backup save saved/one -c conf", 1, "was altered");
	follow_cluster("was altered");

	check_saved(false);
	CU_ASSERT_STRING_EQUAL(runner_list("saved/*"), "");
}

static void damage_to_every_backup_neither_fills_the_folder_nor_costs_a_sound_one(void)
{
	struct path newest;
	begin_case();
	struct path sound = save_old_backup(0, "-follow");
	follow_with_clock(cut_every_backup, LONG_FOLLOW_MS, "the latest backup is lost");

	CU_ASSERT_TRUE(a->begun + b->begun > 3 && a->begun + b->begun < 12);
	CHECK_EQUAL(list_followed(&newest), 2);
	CU_ASSERT_TRUE(path_exists(sound));
}

/* Watches a backup, finds it away, and then begins with a successor. Returns true if it stays. */
static bool is_lost_backup_kept(bool is_damaged, uint64_t next_era)
{
	struct backup_watch watch = { .losses = 0 };
	Craton__BackupHead head = CRATON__BACKUP_HEAD__INIT;
	head.taken_ms = FAKE_BACKUP_TAKEN_MS;
	begin_case();
	struct path first = save_old_backup(0, "-follow");
	backup_watch_begin(&watch, first.text, &head);

	CHECK_EQUAL(rename(first.text, "saved/away"), 0);
	CHECK_EQUAL(backup_watch_check(&watch, NULL), ERR_IO);
	CHECK_EQUAL(rename("saved/away", first.text), 0);
	if (is_damaged)
		flip_late_bit(first);

	head.era = next_era;
	backup_watch_begin(&watch, save_old_backup(1, "-follow").text, &head);
	return path_exists(first);
}

static void lost_backup_is_removed_only_if_damaged_and_of_the_same_era(void)
{
	CU_ASSERT_FALSE(is_lost_backup_kept(true, 0));
	CU_ASSERT_TRUE(is_lost_backup_kept(false, 0));
	CU_ASSERT_TRUE(is_lost_backup_kept(true, 1));
}

static void other_file_system_without_the_backup_is_refused(void)
{
	struct backup_watch watch = { .losses = 0 };
	const Craton__BackupHead head = CRATON__BACKUP_HEAD__INIT;
	begin_case();
	backup_watch_begin(&watch, save_old_backup(0, "-follow").text, &head);

	watch.folder_device++;
	CHECK_EQUAL(backup_watch_check_mount(&watch, "saved", NULL), ERR_OK);
	CHECK_EQUAL(unlink(watch.path.text), 0);
	CHECK_EQUAL(backup_watch_check_mount(&watch, "saved", NULL), ERR_CONFIG);
	watch.folder_device--;
	CHECK_EQUAL(backup_watch_check_mount(&watch, "saved", NULL), ERR_OK);
}

/* ---- reports to the cluster */

static bool is_reported(const char *cause)
{
	return strstr(a->failure.text, cause) || strstr(b->failure.text, cause);
}

static void follower_reports_a_failing_disk_but_not_one_failing_member(void)
{
	begin_case();
	a->finds_damage = true;
	follow_cluster("a row is damaged");
	CU_ASSERT_FALSE(is_reported("a row is damaged"));

	begin_case();
	sync_fault = (struct sync_fault){ S_IFREG, ENOSPC, UINT_MAX };
	follow_cluster(strerror(ENOSPC));
	CU_ASSERT_TRUE(is_reported(strerror(ENOSPC)));
}

static void follower_reports_that_no_member_gives_a_backup(void)
{
	begin_case();
	a->finds_damage = b->finds_damage = true;
	follow_with_clock(NULL, LONG_FOLLOW_MS, "a row is damaged");
	CU_ASSERT_TRUE(is_reported("a row is damaged"));
}

static void collect_backup(void)
{
	struct path newest;
	if (list_followed(&newest))
		CHECK_EQUAL(rename(newest.text, "saved/collected"), 0);
}

static void collected_backups_are_replaced_without_a_pause_or_a_report(void)
{
	begin_case();
	follow_with_clock(collect_backup, LONG_FOLLOW_MS, "the latest backup is lost");
	CU_ASSERT_TRUE(a->begun + b->begun >= 12);
	CU_ASSERT_FALSE(is_reported("lost"));
}

static void missing_folder_is_reported_only_by_a_job(void)
{
	begin_case();
	runner_check("backup save --folder absent -c conf", 1, strerror(ENOENT));
	runner_check("backup follow absent -c conf", 1, strerror(ENOENT));
	CU_ASSERT_FALSE(is_reported("absent"));

	runner_check("backup save --folder nightly --keep 2 -c conf", 1, strerror(ENOENT));
	CU_ASSERT_TRUE(is_reported("nightly"));
	runner_check("backup follow followed --keep 2 -c conf", 1, strerror(ENOENT));
	CU_ASSERT_TRUE(is_reported("followed"));
}

static void tear_down(void)
{
	fake_backups_stop();
	runner_leave_folder();
}

TESTS_WITH(
	"cli: backup follow", NULL, tear_down, SAY(unchanged_cluster_is_saved_once_as_a_follower),
	SAY(file_whose_sync_fails_is_neither_kept_nor_recorded),
	SAY(backup_is_fetched_again_after_a_failed_sync),
	SAY(backup_is_not_recorded_if_the_sync_of_its_folder_fails),
	SAY(file_system_that_syncs_no_folder_is_accepted), SAY(no_backup_begins_without_a_majority),
	SAY(majority_that_is_lost_during_the_backup_is_reported),
	SAY(failed_rename_leaves_no_partial_file), SAY(rotation_reports_a_failed_removal),
	SAY(thinning_reports_a_failed_removal_and_goes_on),
	SAY(only_a_member_without_progress_is_left), SAY(next_member_is_asked_after_late_damage),
	SAY(follower_thins_its_earlier_backups), SAY(rotted_backup_does_not_count_in_rotation),
	SAY(thinning_keeps_the_only_sound_backup), SAY(altered_latest_backup_is_replaced_at_once),
	SAY(damage_without_a_sign_is_found_by_reading_again), SAY(touched_backup_is_not_replaced),
	SAY(backup_that_reaches_the_disk_damaged_is_neither_kept_nor_recorded),
	SAY(damage_to_every_backup_neither_fills_the_folder_nor_costs_a_sound_one),
	SAY(lost_backup_is_removed_only_if_damaged_and_of_the_same_era),
	SAY(other_file_system_without_the_backup_is_refused),
	SAY(follower_reports_a_failing_disk_but_not_one_failing_member),
	SAY(follower_reports_that_no_member_gives_a_backup),
	SAY(collected_backups_are_replaced_without_a_pause_or_a_report),
	SAY(missing_folder_is_reported_only_by_a_job),
	SAY(last_member_gets_time_although_it_stalls))
