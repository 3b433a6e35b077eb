/* After a failed write the directory is read as of its last commit, and is written to again once
 * the disk works. */
#include "store/parts.h"
#include "tests/check.h"
#include "tests/support/failing_disk.h"
#include "tests/unit/store/world.h"

static struct world world;
static struct complaint complaint;

static void create_key(unsigned number)
{
	CHECK_EQUAL(world_create(&world, object_make(1, number, "key", CKO_SECRET_KEY, false)),
	            OUTCOME_DONE);
}

static void begin_with_key(void)
{
	world_begin_with_slot(&world);
	create_key(1);
}

/* The result of the commit. */
static enum err try_destroying_key(void)
{
	struct id id = id_of(1);
	Craton__ObjectDestroyed change = CRATON__OBJECT_DESTROYED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.slot = 1;
	change.id = (ProtobufCBinaryData){ ID_SIZE, id.bytes };
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_DESTROYED;
	event.object_destroyed = &change;
	world_apply(&world, &event, NULL);
	return directory_machine.flush(world.directory, world.index);
}

static void resume_and_finish(size_t key_count)
{
	disk_set(world.folder, "", DISK_WORKS);
	CHECK_EQUAL(directory_machine.resume(world.directory, &complaint), ERR_OK);
	world.index = directory_applied(world.directory);
	create_key(2);
	world_reopen(&world); /* which checks the digest */
	CHECK_EQUAL(world_find(&world, 1, NULL, true), key_count + 1);
	world_end(&world);
	CHECK_EQUAL(disk_count_retried_syncs(), 0);
}

static void count_call(void *count)
{
	(*(int *)count)++;
}

static void failed_batch_is_forgotten(void)
{
	begin_with_key();
	uint64_t before = world.index;
	disk_set(world.folder, "", DISK_FULL);
	CHECK_EQUAL(try_destroying_key(), ERR_IO);
	CHECK_EQUAL(directory_machine.suspend(world.directory, &complaint), ERR_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "directory.db: database or disk is full"));
	CHECK_EQUAL(directory_applied(world.directory), before);
	CHECK_EQUAL(world_find(&world, 1, NULL, true), 1);
	resume_and_finish(1);
}

static void fail_sync_of_wal(void)
{
	disk_set(world.folder, "directory.db-wal", DISK_SYNC_FAILS);
	CHECK_EQUAL(checkpoint_sync(world.directory->checkpoint), ERR_IO);
}

static void batch_that_is_committed_before_a_failed_checkpoint_is_published(void)
{
	int told = 0;
	begin_with_key();
	directory_set_watch(world.directory, &(struct directory_watch){ .everything = count_call,
	                                                                .context = &told });
	fail_sync_of_wal();
	CHECK_EQUAL(checkpoint_sync(world.directory->checkpoint), ERR_IO);
	CHECK_EQUAL(try_destroying_key(), ERR_IO);
	CHECK_EQUAL(directory_machine.suspend(world.directory, &complaint), ERR_OK);
	CHECK_EQUAL(directory_applied(world.directory), world.index);
	CHECK_EQUAL(told, 1);
	CHECK_EQUAL(directory_machine.resume(world.directory, &complaint), ERR_IO);
	resume_and_finish(0);
}

static void failed_checkpoint_is_an_error(void)
{
	begin_with_key();
	disk_set(world.folder, "directory.db", DISK_SYNC_FAILS);
	CHECK_EQUAL(checkpoint_move_all(world.directory->checkpoint, &world.directory->writer),
	            ERR_IO);
	CHECK_EQUAL(directory_machine.suspend(world.directory, &complaint), ERR_OK);
	CHECK_EQUAL(directory_machine.resume(world.directory, &complaint), ERR_IO);
	resume_and_finish(1);
}

static void closing_does_not_retry_a_failed_sync(void)
{
	begin_with_key();
	fail_sync_of_wal();
	world_end(&world);
	CHECK_EQUAL(disk_count_retried_syncs(), 0);
}

static void error_that_is_not_of_the_disk_is_damage(void)
{
	begin_with_key();
	CHECK_EQUAL(sqlite3_exec(world.directory->writer.db,
	                         "CREATE TEMP TABLE t(a UNIQUE); INSERT INTO t VALUES(1), (1)",
	                         NULL, NULL, NULL),
	            SQLITE_CONSTRAINT);
	(void)database_failure(&world.directory->writer, "test");
	CHECK_EQUAL(directory_machine.suspend(world.directory, &complaint), ERR_DAMAGED);
	world_end(&world);
}

static void destruction_is_a_revocation_and_creation_is_not(void)
{
	begin_with_key();
	CU_ASSERT(directory_machine.revoked(world.directory) < world.index);
	CHECK_EQUAL(try_destroying_key(), ERR_OK);
	CHECK_EQUAL(directory_machine.revoked(world.directory), world.index);
	world_reopen(&world);
	CHECK_EQUAL(directory_machine.revoked(world.directory), world.index);
	world_end(&world);
}

TESTS("store: suspend", SAY(failed_batch_is_forgotten),
      SAY(batch_that_is_committed_before_a_failed_checkpoint_is_published),
      SAY(failed_checkpoint_is_an_error), SAY(closing_does_not_retry_a_failed_sync),
      SAY(error_that_is_not_of_the_disk_is_damage),
      SAY(destruction_is_a_revocation_and_creation_is_not))
