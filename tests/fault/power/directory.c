/* directory.db across a power failure. It may lose its last commits, which the log repeats, but it
 * always opens. */
#include "common/base/file.h"
#include "store/transfer/transfer.h"
#include "tests/check.h"
#include "tests/fault/power/scenario.h"
#include "tests/unit/store/world.h"
#include <sqlite3.h>
#include <sys/stat.h>

#define SECRET "the cluster's secret, 32 bytes.."
#define IMPORTED_INDEX 100
#define OBJECT_COUNT 5

static struct world world;

static void open_directory(bool is_fresh)
{
	world = (struct world){ .key = secret_create(SECRET, 32), .time_ms = 1700000000000 };
	REQUIRE_OK(directory_open(scenario_root, world.key, is_fresh, &world.directory,
	                          &scenario_complaint));
	world.index = directory_applied(world.directory);
}

static void close_directory(void)
{
	world_close(&world);
	secret_destroy(world.key);
}

static void create_objects(const char *label)
{
	for (unsigned i = 0; i < OBJECT_COUNT; i++)
		REQUIRE(world_create(&world, object_make(1, (unsigned)world.index, label, CKO_DATA,
		                                         false)) == OUTCOME_DONE);
}

static void prepare_slot(void)
{
	open_directory(true);
	world_slot(&world, "craton");
	close_directory();
}

/* `acknowledged` is an applied index. */
static void check_applied(unsigned acknowledged)
{
	open_directory(false);
	if (acknowledged)
		CHECK_EQUAL(world.index, acknowledged);
	close_directory();
}

/* ------------------------------------------------------------------ new files */

static void create_directory(void)
{
	open_directory(true);
	scenario_acknowledge(1);
}

static void check_created(unsigned acknowledged)
{
	open_directory(!acknowledged);
	close_directory();
}

static void created_directory_opens(void)
{
	scenario_cut_everywhere(
		&(struct scenario){ .work = create_directory, .check = check_created });
}

static void import_directory(void)
{
	Craton__BackupHead head = CRATON__BACKUP_HEAD__INIT;
	struct directory_import *import = NULL;
	head.index = IMPORTED_INDEX;
	head.level = LEVEL_KNOWN;
	world.key = secret_create(SECRET, 32);
	REQUIRE_OK(directory_import_begin(scenario_root, world.key, &head, &import,
	                                  &scenario_complaint));
	REQUIRE_OK(directory_import_finish(import, &scenario_complaint));
	scenario_acknowledge(IMPORTED_INDEX);
}

static void imported_directory_survives(void)
{
	scenario_cut_at_end(&(struct scenario){ .work = import_directory, .check = check_applied });
}

/* ------------------------------------------------------------------ snapshots */

static void take_snapshot(void)
{
	uint64_t index = 0;
	open_directory(false);
	create_objects("key");
	REQUIRE_OK(directory_machine.snapshot(world.directory, scenario_path("copy"), &index));
	scenario_acknowledge((unsigned)index);
}

static void directory_keeps_the_commits_of_its_snapshot(void)
{
	scenario_cut_at_end(&(struct scenario){
		.prepare = prepare_slot, .work = take_snapshot, .check = check_applied });
}

/* The copy's name is the caller's to sync. */
static void take_and_name_snapshot(void)
{
	take_snapshot();
	REQUIRE(rename(scenario_path("copy"), scenario_path("named")) == 0);
	REQUIRE_OK(file_write(scenario_path("note"), "", 0, 0600));
}

static void check_copy(unsigned acknowledged)
{
	open_directory(false);
	CHECK_EQUAL(
		directory_machine.restore(world.directory, scenario_path("named"), acknowledged),
		ERR_OK);
	close_directory();
}

static void snapshot_copy_survives(void)
{
	scenario_cut_at_end(&(struct scenario){
		.prepare = prepare_slot, .work = take_and_name_snapshot, .check = check_copy });
}

static void prepare_copy_and_empty_directory(void)
{
	prepare_slot();
	take_snapshot();
	close_directory();
	scenario_acknowledge(0);
	REQUIRE(unlink(scenario_path("directory.db")) == 0);
	prepare_slot();
}

static void restore_snapshot(void)
{
	open_directory(false);
	REQUIRE_OK(directory_machine.restore(world.directory, scenario_path("copy"),
	                                     1 + OBJECT_COUNT));
	scenario_acknowledge(1 + OBJECT_COUNT);
}

static void restored_snapshot_survives(void)
{
	scenario_cut_everywhere(&(struct scenario){ .prepare = prepare_copy_and_empty_directory,
	                                            .work = restore_snapshot,
	                                            .check = check_applied });
}

/* A reader prevents the checkpoint that otherwise follows, and with it SQLite's own syncs. */
static void restore_snapshot_beside_reader(void)
{
	sqlite3 *reader = NULL;
	REQUIRE(sqlite3_open(scenario_path("directory.db"), &reader) == SQLITE_OK);
	REQUIRE(sqlite3_exec(reader, "BEGIN; SELECT * FROM state", NULL, NULL, NULL) == SQLITE_OK);
	restore_snapshot();
}

static void snapshot_restored_beside_a_reader_survives(void)
{
	scenario_cut_at_end(&(struct scenario){ .prepare = prepare_copy_and_empty_directory,
	                                        .work = restore_snapshot_beside_reader,
	                                        .check = check_applied });
}

/* ------------------------------------------------------------------ checkpoints */

static void commit_and_close(void)
{
	open_directory(false);
	create_objects("key");
	close_directory();
	scenario_acknowledge((unsigned)world.index);
}

static void closed_directory_keeps_all_commits(void)
{
	scenario_cut_everywhere(&(struct scenario){
		.prepare = prepare_slot, .work = commit_and_close, .check = check_applied });
}

static off_t measure_file(void)
{
	struct stat status = { 0 };
	REQUIRE(stat(scenario_path("directory.db"), &status) == 0);
	return status.st_size;
}

static bool commit_and_compare_size(const char *label, off_t size)
{
	REQUIRE(world_create(&world, object_make(1, (unsigned)world.index, label, CKO_DATA,
	                                         false)) == OUTCOME_DONE);
	return measure_file() > size;
}

/* Ends right after the commit at which the checkpoint has copied its pages
 * (store/sql/checkpoint.h). */
static void commit_until_checkpoint(void)
{
	static char label[200000];
	memset(label, 'x', sizeof label - 1);
	open_directory(false);
	/* Changes to old pages that no later commit repeats. A checkpoint leaves out the pages that
	 * have a newer version in the WAL. */
	world_slot(&world, "second");
	world_setting(&world, "domain", "ours");
	off_t size = measure_file();
	AWAIT("a checkpoint to copy pages", commit_and_compare_size(label, size));
}

static void directory_opens_after_checkpoint_is_cut(void)
{
	scenario_cut_once(&(struct scenario){ .prepare = prepare_slot,
	                                      .work = commit_until_checkpoint,
	                                      .check = check_applied },
	                  POWER_BLOCKS);
}

static void close_after_checkpoint(void)
{
	commit_until_checkpoint();
	create_objects("key");
	close_directory();
	scenario_acknowledge((unsigned)world.index);
}

static void directory_syncs_again_after_checkpoint(void)
{
	scenario_cut_once(&(struct scenario){ .prepare = prepare_slot,
	                                      .work = close_after_checkpoint,
	                                      .check = check_applied },
	                  POWER_BLOCKS);
}

TESTS_WITH("power: directory", scenario_set_up, scenario_tear_down, SAY(created_directory_opens),
           SAY(imported_directory_survives), SAY(directory_keeps_the_commits_of_its_snapshot),
           SAY(snapshot_copy_survives), SAY(restored_snapshot_survives),
           SAY(snapshot_restored_beside_a_reader_survives), SAY(closed_directory_keeps_all_commits),
           SAY(directory_opens_after_checkpoint_is_cut),
           SAY(directory_syncs_again_after_checkpoint))
