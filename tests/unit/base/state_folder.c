#include "common/base/state/state_folder.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "tests/check.h"
#include "tests/unit/raft/scratch.h"
#include <sys/wait.h>

static const uint8_t key[32] = { 3 }, other_key[32] = { 4 };
static struct scratch scratch;
static char place[300]; /* not there yet when a test begins */
static struct secret *secret, *other_secret;
static struct state_owner owner;
static struct complaint complaint;

static void begin(void)
{
	scratch_make_in_memory(&scratch);
	snprintf(place, sizeof place, "%s/state", scratch.path);
	secret = secret_create(key, sizeof key);
	other_secret = secret_create(other_key, sizeof other_key);
	owner = (struct state_owner){ 5, "e", secret };
	complaint.text[0] = '\0';
}

static void end(void)
{
	secret_destroy(secret);
	secret_destroy(other_secret);
	scratch_remove(&scratch);
}

static void put(const char *name)
{
	char *path = file_path(place, name);
	scratch_write(path, "x", 1);
	free(path);
}

static bool has(const char *name)
{
	char *path = file_path(place, name);
	bool found = access(path, F_OK) == 0;
	free(path);
	return found;
}

static struct state_folder *lock(void)
{
	struct state_folder *folder;
	CU_ASSERT_EQUAL_FATAL(state_folder_lock(place, &folder, &complaint), ERR_OK);
	return folder;
}

/* One start, as far as `step`: what state_folder_identify finds is in *found. */
static enum err start(const struct state_owner *as, enum state_folder_step step,
                      enum state_folder_step *found)
{
	struct state_folder *folder = lock();
	enum err err = state_folder_identify(folder, as, &complaint);
	*found = folder->step;
	if (err == ERR_OK && step >= STATE_FOLDER_CLAIMED && folder->step == STATE_FOLDER_EMPTY)
		err = state_folder_claim(folder, &complaint);
	if (err == ERR_OK && step == STATE_FOLDER_COMPLETE && folder->step == STATE_FOLDER_CLAIMED)
		err = state_folder_complete(folder, &complaint);
	state_folder_unlock(folder);
	return err;
}

static void complete(void)
{
	enum state_folder_step found;
	CU_ASSERT_EQUAL_FATAL(start(&owner, STATE_FOLDER_COMPLETE, &found), ERR_OK);
	CU_ASSERT_EQUAL(found, STATE_FOLDER_EMPTY);
}

static void refuses(const struct state_owner *as, enum err expected, const char *words)
{
	enum state_folder_step found;
	enum err err = start(as, STATE_FOLDER_EMPTY, &found);
	if (err != expected || !strstr(complaint.text, words))
		fprintf(stderr, "expected %s \"%s\", got %s \"%s\"\n", err_name(expected), words,
		        err_name(err), complaint.text);
	CU_ASSERT_EQUAL(err, expected);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, words));
}

static void folder_is_created_for_its_owner_alone(void)
{
	struct stat st;
	begin();
	state_folder_unlock(lock());
	CU_ASSERT_EQUAL_FATAL(stat(place, &st), 0);
	CU_ASSERT_EQUAL(st.st_mode & 0777, 0700);
	end();
}

static void folder_that_others_can_reach_is_refused(void)
{
	struct state_folder *folder;
	begin();
	CU_ASSERT_EQUAL_FATAL(mkdir(place, 0700), 0);
	CU_ASSERT_EQUAL_FATAL(chmod(place, 0755), 0);
	CU_ASSERT_EQUAL(state_folder_lock(place, &folder, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NULL(folder);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "chmod 700"));
	end();
}

static void new_volume_is_made_private(void)
{
	struct stat st;
	begin();
	char *lost = file_path(place, "lost+found");
	CU_ASSERT_FATAL(mkdir(place, 0700) == 0 && chmod(place, 0755) == 0 &&
	                mkdir(lost, 0700) == 0);
	CHECK_EQUAL(state_folder_check(place, 5, "e", &complaint), ERR_OK);
	state_folder_unlock(lock());
	CHECK_EQUAL(stat(place, &st), 0);
	CHECK_EQUAL(st.st_mode & 07777, 0700);
	rmdir(lost);
	free(lost);
	end();
}

static void volume_of_the_own_group_is_used_unless_all_may_write(void)
{
	begin();
	CU_ASSERT_FATAL(mkdir(place, 0700) == 0 && chown(place, geteuid(), getegid()) == 0 &&
	                chmod(place, 02775) == 0);
	state_folder_unlock(lock());
	put("directory.db"); /* a first start that was interrupted */
	CHECK_EQUAL(chmod(place, 02770), 0);
	state_folder_unlock(lock());
	CHECK_EQUAL(chmod(place, 02777), 0);
	CHECK_EQUAL(state_folder_check(place, 5, "e", &complaint), ERR_CONFIG);
	end();
}

static void second_process_is_told_which_process_has_the_folder(void)
{
	begin();
	struct state_folder *folder = lock();
	char expected[40];
	snprintf(expected, sizeof expected, "pid %ld ", (long)getpid());
	pid_t child = fork();
	if (child == 0) {
		struct state_folder *second;
		enum err err = state_folder_lock(place, &second, &complaint);
		_exit(err == ERR_BUSY && !second && strstr(complaint.text, expected) &&
		                      strstr(complaint.text, place)
		              ? 0
		              : 1);
	}
	int status = -1;
	AWAIT("the child to end", waitpid(child, &status, WNOHANG) == child);
	CU_ASSERT_EQUAL(status, 0);
	state_folder_unlock(folder);
	state_folder_unlock(lock());
	end();
}

static void interrupted_writes_are_removed(void)
{
	begin();
	state_folder_unlock(lock());
	put(".probe.craton-draft-0");
	put("probe");
	state_folder_unlock(lock());
	CU_ASSERT_FALSE(has(".probe.craton-draft-0"));
	CU_ASSERT_TRUE(has("probe"));
	end();
}

static void first_start_is_repeated_from_where_it_was_interrupted(void)
{
	enum state_folder_step found;
	begin();
	state_folder_unlock(lock());
	put("directory.db");
	CU_ASSERT_EQUAL(start(&owner, STATE_FOLDER_EMPTY, &found), ERR_OK);
	CU_ASSERT_EQUAL(found, STATE_FOLDER_EMPTY);
	CU_ASSERT_FALSE(has("directory.db"));
	CU_ASSERT_EQUAL(start(&owner, STATE_FOLDER_CLAIMED, &found), ERR_OK);
	put("directory.db");
	put("log.db");
	CU_ASSERT_EQUAL(start(&owner, STATE_FOLDER_COMPLETE, &found), ERR_OK);
	CU_ASSERT_EQUAL(found, STATE_FOLDER_CLAIMED);
	CU_ASSERT_TRUE(has("directory.db"));
	CU_ASSERT_FALSE(has("log.db"));
	CU_ASSERT_EQUAL(start(&owner, STATE_FOLDER_COMPLETE, &found), ERR_OK);
	CU_ASSERT_EQUAL(found, STATE_FOLDER_COMPLETE);
	end();
}

/* The process was killed between the two files. */
static void claim_without_a_state_file_is_repeated(void)
{
	enum state_folder_step found;
	begin();
	CU_ASSERT_EQUAL(start(&owner, STATE_FOLDER_CLAIMED, &found), ERR_OK);
	char *path = file_path(place, "state");
	unlink(path);
	free(path);
	CU_ASSERT_EQUAL(start(&owner, STATE_FOLDER_COMPLETE, &found), ERR_OK);
	CU_ASSERT_EQUAL(found, STATE_FOLDER_CLAIMED);
	end();
}

static void incarnation_is_kept_once_the_folder_is_complete(void)
{
	begin();
	complete();
	struct state_folder *folder = lock();
	CU_ASSERT_EQUAL(state_folder_identify(folder, &owner, &complaint), ERR_OK);
	struct id first = folder->incarnation;
	state_folder_unlock(folder);
	folder = lock();
	CU_ASSERT_EQUAL(state_folder_identify(folder, &owner, &complaint), ERR_OK);
	CU_ASSERT_FALSE(id_is_zero(&first));
	CU_ASSERT_TRUE(id_equal(&first, &folder->incarnation));
	state_folder_unlock(folder);
	end();
}

static void folder_of_another_node_or_cluster_is_refused(void)
{
	begin();
	complete();
	struct state_owner another = { 6, "f", secret }, elsewhere = { 5, "e", other_secret };
	refuses(&another, ERR_CONFIG, "id=5 name=e");
	refuses(&elsewhere, ERR_CONFIG, "another cluster secret");
	CU_ASSERT_EQUAL(state_folder_check(place, 6, "f", &complaint), ERR_CONFIG);
	CU_ASSERT_EQUAL(state_folder_check(place, 5, "e", &complaint), ERR_OK);
	end();
}

static void ids_are_found_for_the_node_they_were_recorded_for(void)
{
	struct state_ids ids = { 9, 9 };
	begin();
	CU_ASSERT_EQUAL(state_folder_ids(place, "e", &ids, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(ids.given + ids.owner, 0);
	complete();
	CU_ASSERT_EQUAL(state_folder_give_id(place, 5, "e", &complaint), ERR_OK);
	CU_ASSERT_EQUAL(state_folder_ids(place, "e", &ids, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(ids.given, 5);
	CU_ASSERT_EQUAL(ids.owner, 5);
	CU_ASSERT_EQUAL(state_folder_ids(place, "f", &ids, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(ids.given + ids.owner, 0);
	put("member");
	CU_ASSERT_EQUAL(state_folder_ids(place, "e", &ids, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(ids.given, 0);
	end();
}

static void log_without_the_file_that_names_its_owner_is_damage(void)
{
	begin();
	state_folder_unlock(lock());
	put("watermark");
	put("directory.db");
	refuses(&owner, ERR_DAMAGED, "/node: missing, although watermark is there");
	CU_ASSERT_TRUE(has("directory.db"));
	scratch_remove(&scratch);
	CU_ASSERT_EQUAL_FATAL(mkdir(scratch.path, 0700), 0);
	complete();
	put("log.db");
	char *path = file_path(place, "state");
	unlink(path);
	free(path);
	refuses(&owner, ERR_DAMAGED, "/state: missing, although log.db is there");
	CU_ASSERT_TRUE(has("log.db"));
	end();
}

static void any_flipped_byte_of_the_state_file_is_refused(void)
{
	enum state_folder_step found;
	begin();
	complete();
	char *path = file_path(place, "state");
	struct bytes_of bytes = scratch_read(path);
	for (size_t i = 0; i < bytes.size; i++) {
		bytes.data[i] ^= 1;
		scratch_write(path, bytes.data, bytes.size);
		enum err err = start(&owner, STATE_FOLDER_EMPTY, &found);
		CU_ASSERT(err == ERR_DAMAGED || err == ERR_CONFIG);
		bytes.data[i] ^= 1;
	}
	free(bytes.data);
	free(path);
	end();
}

/* As `cratond recover` and `cratond restore` make one. */
static void a_folder_that_a_command_made_is_complete_and_its_owners(void)
{
	enum state_folder_step found;
	struct state_ids ids = { 0, 0 };
	begin();
	state_folder_unlock(lock());
	CU_ASSERT_EQUAL(state_folder_own(place, &owner, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(start(&owner, STATE_FOLDER_EMPTY, &found), ERR_OK);
	CU_ASSERT_EQUAL(found, STATE_FOLDER_COMPLETE);
	CU_ASSERT_EQUAL(state_folder_ids(place, owner.name, &ids, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(ids.given, owner.id);
	end();
}

static void owners_are_compared_without_a_change(void)
{
	begin();
	complete();
	struct state_folder *folder = lock();
	struct state_owner other = { owner.id, owner.name, other_secret };
	CU_ASSERT_EQUAL(state_folder_compare(folder, &owner, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(state_folder_compare(folder, &other, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "another cluster secret"));
	other = (struct state_owner){ owner.id + 1, owner.name, secret };
	CU_ASSERT_EQUAL(state_folder_compare(folder, &other, &complaint), ERR_CONFIG);
	char *state = file_path(place, "state");
	CU_ASSERT_EQUAL(unlink(state), 0);
	free(state);
	put("directory.db");
	CU_ASSERT_EQUAL(state_folder_compare(folder, &owner, &complaint), ERR_NOT_FOUND);
	CU_ASSERT(has("directory.db") && !has("state"));
	state_folder_unlock(folder);
	end();
}

static void state_file_of_another_node_is_refused(void)
{
	enum state_folder_step found;
	begin();
	complete();
	struct path others = path_join(place, "state");

	snprintf(place, sizeof place, "%s/second", scratch.path);
	owner.id = 6;
	complete();
	CHECK_EQUAL(start(&owner, STATE_FOLDER_EMPTY, &found), ERR_OK);

	CHECK_EQUAL(rename(others.text, path_join(place, "state").text), 0);
	refuses(&owner, ERR_CONFIG, "id=5");
	end();
}

TESTS("state_folder", SAY(folder_is_created_for_its_owner_alone),
      SAY(folder_that_others_can_reach_is_refused), SAY(new_volume_is_made_private),
      SAY(volume_of_the_own_group_is_used_unless_all_may_write),
      SAY(second_process_is_told_which_process_has_the_folder), SAY(interrupted_writes_are_removed),
      SAY(first_start_is_repeated_from_where_it_was_interrupted),
      SAY(claim_without_a_state_file_is_repeated),
      SAY(incarnation_is_kept_once_the_folder_is_complete),
      SAY(folder_of_another_node_or_cluster_is_refused),
      SAY(ids_are_found_for_the_node_they_were_recorded_for),
      SAY(log_without_the_file_that_names_its_owner_is_damage),
      SAY(any_flipped_byte_of_the_state_file_is_refused),
      SAY(a_folder_that_a_command_made_is_complete_and_its_owners),
      SAY(owners_are_compared_without_a_change), SAY(state_file_of_another_node_is_refused))
