/* Many read while one writes: each answer is of one moment, and never from before what was acknowledged. */
#include "tests/check.h"
#include "tests/unit/store/world.h"
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#define THREADS 24 /* more than there are connections */

struct scene { struct world world; atomic_bool stop; atomic_uint wrong; atomic_uint answers; atomic_uint created; };

/* Objects come in pairs that share a label: whoever finds one finds the other. */
static void *look(void *argument)
{
	struct scene *scene = argument;
	while (!scene->stop) {
		struct attribute_list wanted = { 0 };
		Craton__FindReply reply;
		unsigned before = scene->created;
		if (directory_find(scene->world.directory, 1, &wanted, true, 0, &reply) != ERR_OK) {
			scene->wrong++;
			break;
		}
		if (reply.n_list % 2 || reply.n_list < before)
			scene->wrong++;
		directory_find_release(&reply);
		scene->answers++;
	}
	return NULL;
}

static void create_pair(struct world *world, unsigned number)
{
	Craton__Object *objects[] = { object_make(1, 2 * number, "pair", CKO_PUBLIC_KEY, false),
	                              object_make(1, 2 * number + 1, "pair", CKO_PRIVATE_KEY, true) };
	Craton__ObjectCreated change = CRATON__OBJECT_CREATED__INIT;
	Craton__Event event = CRATON__EVENT__INIT;
	change.n_objects = 2;
	change.objects = objects;
	event.change_case = CRATON__EVENT__CHANGE_OBJECT_CREATED;
	event.object_created = &change;
	CU_ASSERT_EQUAL(world_do(world, &event, NULL), OUTCOME_DONE);
	craton__object__free_unpacked(objects[0], NULL);
	craton__object__free_unpacked(objects[1], NULL);
}

static void readers_see_whole_entries_and_all_that_was_acknowledged(void)
{
	struct scene scene = { .created = 0 };
	pthread_t threads[THREADS];
	world_begin_with_slot(&scene.world);
	for (size_t i = 0; i < THREADS; i++)
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, look, &scene), 0);
	for (unsigned i = 0; i < 60; i++) {
		create_pair(&scene.world, i);
		scene.created = 2 * (i + 1);
	}
	AWAIT("200 searches", scene.answers >= 200 || scene.wrong);
	scene.stop = true;
	for (size_t i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	CU_ASSERT_EQUAL(scene.wrong, 0);
	world_end(&scene.world);
}

/* While a snapshot replaces everything, a reader has the old or the new. */
static void readers_see_the_old_or_the_new_while_a_snapshot_is_restored(void)
{
	struct scene scene = { .created = 0 };
	pthread_t threads[4];
	char path[128];
	uint64_t index;
	world_begin_with_slot(&scene.world);
	for (unsigned i = 0; i < 20; i++)
		create_pair(&scene.world, i);
	CU_ASSERT_EQUAL(directory_machine.snapshot(scene.world.directory, world_path(&scene.world, "copy", path), &index), ERR_OK);
	for (size_t i = 0; i < 4; i++)
		CU_ASSERT_EQUAL_FATAL(pthread_create(&threads[i], NULL, look, &scene), 0);
	for (unsigned i = 0; i < 20; i++)
		CU_ASSERT_EQUAL(directory_machine.restore(scene.world.directory, path, index), ERR_OK);
	scene.stop = true;
	for (size_t i = 0; i < 4; i++)
		pthread_join(threads[i], NULL);
	CU_ASSERT_EQUAL(scene.wrong, 0);
	CU_ASSERT_EQUAL(world_find(&scene.world, 1, NULL, true), 40);
	world_end(&scene.world);
}

/* Past the checkpoint's limit, so that its thread takes part. */
static void what_has_been_checkpointed_is_read_all_the_same(void)
{
	struct world world;
	static char big[40000];
	memset(big, 'x', sizeof big - 1);
	world_begin_with_slot(&world);
	for (unsigned i = 0; i < 400; i++)
		world_create(&world, object_make(1, i, big, CKO_DATA, false));
	CU_ASSERT_EQUAL(world_find(&world, 1, big, true), 400);
	world_reopen(&world);
	CU_ASSERT_EQUAL(world_find(&world, 1, big, true), 400);
	world_end(&world);
}

/* SQLite's way to the disk, from this program as well. The checkpoint's thread is held there until so many more commits were made; the
 * writer's own never are. */
#define COMMITS_MEANWHILE 5
static struct disk {
	pthread_mutex_t lock;
	pthread_cond_t moved;
	bool is_slow, is_stuck;  /* stuck: the directory's own file, not its WAL */
	pthread_t writer;
	unsigned commits, stuck;
	unsigned copies, copies_by_others;
} disk = { .lock = PTHREAD_MUTEX_INITIALIZER, .moved = PTHREAD_COND_INITIALIZER };

static bool is_directory(int fd)
{
	char link[64], path[256];
	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	ssize_t size = readlink(link, path, sizeof path);
	return size > 3 && memcmp(path + size - 3, ".db", 3) == 0;
}

/* Pages may only be copied on the connection that commits them: another one may lose some (store/sql/checkpoint.h). */
__attribute__((visibility("default"))) int sqlite3_wal_checkpoint_v2(sqlite3 *db, const char *name, int mode, int *size, int *moved)
{
	int (*real)(sqlite3 *, const char *, int, int *, int *) = NULL;
	*(void **)&real = dlsym(RTLD_NEXT, "sqlite3_wal_checkpoint_v2");
	pthread_mutex_lock(&disk.lock);
	disk.copies++;
	disk.copies_by_others += !pthread_equal(disk.writer, pthread_self());
	pthread_mutex_unlock(&disk.lock);
	return real(db, name, mode, size, moved);
}

__attribute__((visibility("default"))) int fdatasync(int fd)
{
	pthread_mutex_lock(&disk.lock);
	if (disk.is_stuck && is_directory(fd)) {
		disk.stuck++;
		while (disk.is_stuck)
			pthread_cond_wait(&disk.moved, &disk.lock);
	}
	unsigned until = disk.commits + COMMITS_MEANWHILE;
	while (disk.is_slow && !pthread_equal(disk.writer, pthread_self()) && disk.commits < until)
		pthread_cond_wait(&disk.moved, &disk.lock);
	pthread_mutex_unlock(&disk.lock);
	return 0; /* the real disk would add a pace of its own */
}

/* Some builds of SQLite call this one. */
__attribute__((visibility("default"))) int fsync(int fd)
{
	return fdatasync(fd);
}

static void disk_set(bool is_slow, unsigned commits)
{
	pthread_mutex_lock(&disk.lock);
	disk.is_slow = is_slow;
	disk.writer = pthread_self();
	disk.commits += commits;
	pthread_cond_broadcast(&disk.moved);
	pthread_mutex_unlock(&disk.lock);
}

/* "Checkpoint sequence number" of the WAL's header: another for each time it begins anew. */
static uint32_t wal_beginnings(const struct world *world)
{
	char path[128];
	uint8_t number[4] = { 0 };
	int fd = open(world_path(world, "directory.db-wal", path), O_RDONLY);
	CU_ASSERT_EQUAL(pread(fd, number, sizeof number, 12), sizeof number);
	close(fd);
	return (uint32_t)number[0] << 24 | (uint32_t)number[1] << 16 | (uint32_t)number[2] << 8 | number[3];
}

/* A checkpoint takes its next step only after a commit, so a wait for one commits at each look. */
static void commit_object(struct world *world, const char *label)
{
	world_create(world, object_make(1, (unsigned)world->index, label, CKO_DATA, false));
	disk_set(disk.is_slow, 1);
}

static void a_wal_begins_anew_though_commits_come_faster_than_the_disk(void)
{
	struct world world;
	static char big[200000];
	memset(big, 'x', sizeof big - 1);
	world_begin_with_slot(&world);
	uint32_t before = wal_beginnings(&world);
	disk_set(true, 0);
	disk.copies = disk.copies_by_others = 0;
	AWAIT("the WAL to begin anew", (commit_object(&world, big), wal_beginnings(&world) != before));
	disk_set(false, 0);
	CU_ASSERT(disk.copies > 0);
	CU_ASSERT_EQUAL(disk.copies_by_others, 0);
	world_end(&world);
}

static void disk_stick(bool is_stuck)
{
	pthread_mutex_lock(&disk.lock);
	disk.is_stuck = is_stuck;
	pthread_cond_broadcast(&disk.moved);
	pthread_mutex_unlock(&disk.lock);
}

static unsigned disk_stuck(void)
{
	pthread_mutex_lock(&disk.lock);
	unsigned stuck = disk.stuck;
	pthread_mutex_unlock(&disk.lock);
	return stuck;
}

/* A power cut would find neither the pages in the file nor those in the WAL. */
static void a_wal_is_kept_until_its_pages_are_on_the_disk(void)
{
	struct world world;
	static char big[200000];
	memset(big, 'x', sizeof big - 1);
	world_begin_with_slot(&world);
	disk_set(false, 0);
	disk_stick(true);
	AWAIT("the sync of the directory's file", (commit_object(&world, big), disk_stuck()));
	uint32_t before = wal_beginnings(&world);
	CU_ASSERT_EQUAL(disk_stuck(), 1);
	for (unsigned i = 0; i < 20; i++)
		commit_object(&world, "small");
	CU_ASSERT_EQUAL(wal_beginnings(&world), before);
	disk_stick(false);
	AWAIT("the WAL to begin anew", (commit_object(&world, "small"), wal_beginnings(&world) != before));
	world_end(&world);
}

TESTS("store: readers",
	SAY(readers_see_whole_entries_and_all_that_was_acknowledged),
	SAY(readers_see_the_old_or_the_new_while_a_snapshot_is_restored),
	SAY(what_has_been_checkpointed_is_read_all_the_same),
	SAY(a_wal_begins_anew_though_commits_come_faster_than_the_disk),
	SAY(a_wal_is_kept_until_its_pages_are_on_the_disk))
