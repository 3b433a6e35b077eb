/* `craton backup` against a cluster of two nodes, each of which writes backups of its own. */
#include "common/backup/file.h"
#include "tools/cli/backup/backup_file.h"
#include "tools/cli/backup/backup_folder.h"
#include "tools/cli/program.h"
#include "tests/check.h"
#include "tests/unit/cli/fake_backups.h"
#include "tests/support/stepped_clock.h"
#include "common/cryptoki/cryptoki.h"
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[] = "/tmp/craton-test-XXXXXX", conf[64], out_path[64];
static struct backup_node *const nodes = backup_nodes;
static const struct id cluster = { "fake" }; /* the one of every fake node */

static const char *in_folder(const char *name)
{
	static char paths[4][160];
	static unsigned turn;
	char *path = paths[++turn % 4];
	snprintf(path, sizeof paths[0], "%s/%s", folder, name);
	return path;
}

/* ------------------------------------------------------------------ the command */

static char said[8192];
#define RUN(...) run((char *[]){ "craton", "backup", __VA_ARGS__, NULL })
static int run(char **argv)
{
	int argc = 0;
	while (argv[argc])
		argc++;
	fflush(stdout);
	int out = dup(1), err = dup(2), file = open(out_path, O_RDWR | O_CREAT | O_TRUNC, 0600);
	dup2(file, 1);
	dup2(file, 2);
	int status = command_main(argc, argv);
	fflush(stdout);
	dup2(out, 1);
	dup2(err, 2);
	ssize_t size = pread(file, said, sizeof said - 1, 0);
	said[size > 0 ? size : 0] = '\0';
	close(out);
	close(err);
	close(file);
	return status;
}

/* Of the folder's files that have `part` in their name. */
static unsigned count(const char *where, const char *part)
{
	unsigned found = 0;
	DIR *list = opendir(where);
	for (struct dirent *entry; list && (entry = readdir(list));)
		found += strstr(entry->d_name, part) != NULL;
	if (list)
		closedir(list);
	return found;
}

static bool is_whole(const char *path)
{
	char name[200];
	snprintf(name, sizeof name, "%s", path);
	return RUN("verify", name) == COMMAND_OK;
}

static char *file_name(void)
{
	static char path[160];
	snprintf(path, sizeof path, "%s", in_folder("file"));
	return path;
}

/* ------------------------------------------------------------------ */

static void a_backup_is_saved_checked_and_noted(void)
{
	struct stat about;
	fake_backups_reset();
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "/file: 300 objects in 1 slot, "));
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "taken 2025-12-22 08:00:00 UTC from a\n"));
	CU_ASSERT_EQUAL(nodes[0].noted_ms, FAKE_BACKUP_TAKEN_MS);
	CU_ASSERT_EQUAL(stat(file_name(), &about), 0);
	CU_ASSERT_EQUAL(about.st_mode & 0777, 0600);
	CU_ASSERT_EQUAL((size_t)about.st_size, nodes[0].size);
	CU_ASSERT_EQUAL(count(folder, ".part"), 0);
	CU_ASSERT_TRUE(is_whole(file_name()));
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "cluster   66616b65000000000000000000000000"));
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "payments"));
	CU_ASSERT_EQUAL(RUN("verify", file_name(), "--json"), COMMAND_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(
		said,
		"\"objects\":300,\"slots\":[{\"slot\":7,\"label\":\"payments\",\"objects\":300}]"));
}

static void a_file_that_exists_is_replaced_by_force_alone(void)
{
	fake_backups_reset();
	close(open(file_name(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "exists; --force replaces it"));
	CU_ASSERT_EQUAL(nodes[0].begun, 0);
	CU_ASSERT_EQUAL(RUN("save", file_name(), "--force"), COMMAND_OK);
	CU_ASSERT_EQUAL(RUN("save", folder), COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "is a folder"));
	unlink(file_name());
	CU_ASSERT_EQUAL(mkfifo(file_name(), 0600), 0);
	CU_ASSERT_EQUAL(RUN("save", file_name(), "--force"), COMMAND_FAILED);
	CU_ASSERT_EQUAL(RUN("save"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("save", file_name(), "--keep", "3"), COMMAND_USAGE);
	unlink(file_name());
}

static void a_lost_connection_is_made_again_and_the_backup_goes_on(void)
{
	fake_backups_reset();
	nodes[0].cuts_after = 3;
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_OK);
	CU_ASSERT_EQUAL(nodes[0].begun, 1);
	CU_ASSERT_EQUAL(nodes[1].begun, 0);
	CU_ASSERT_TRUE(is_whole(file_name()));
	unlink(file_name());
}

static void another_member_takes_a_backup_when_the_first_has_lost_its_own(void)
{
	fake_backups_reset();
	nodes[0].cuts_after = 3;
	nodes[0].forgets = true;
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "from b\n"));
	CU_ASSERT_EQUAL(nodes[0].begun, 1);
	CU_ASSERT_EQUAL(nodes[1].begun, 1);
	CU_ASSERT_TRUE(is_whole(file_name()));
	unlink(file_name());
}

static void a_repeated_command_goes_on_where_the_first_ended(void)
{
	fake_backups_reset();
	nodes[0].cuts_after = 3;
	nodes[0].goes_down = true;
	nodes[1].is_down = true;
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(
		said, "craton: 14 KiB of the backup were fetched; repeat the command to resume\n"));
	CU_ASSERT_EQUAL(count(folder, ".part"), 1);
	CU_ASSERT_EQUAL(access(file_name(), F_OK), -1);
	nodes[0].is_down = nodes[1].is_down = false;
	nodes[0].cuts_after = 0;
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_OK);
	CU_ASSERT_EQUAL(nodes[0].begun, 1);
	CU_ASSERT_EQUAL(nodes[0].pieces,
	                (nodes[0].size + FAKE_BACKUP_PIECE_SIZE - 1) / FAKE_BACKUP_PIECE_SIZE);
	CU_ASSERT_EQUAL(count(folder, ".part"), 0);
	CU_ASSERT_TRUE(is_whole(file_name()));
	unlink(file_name());
}

static void a_member_without_its_token_is_passed_over(void)
{
	fake_backups_reset();
	nodes[0].fault = CRATON__FAULT__FAULT_NOT_SERVING;
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "from b\n"));
	unlink(file_name());
	nodes[0].fault = nodes[1].fault = CRATON__FAULT__FAULT_REFUSED;
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_FAILED);
	CU_ASSERT_EQUAL(count(folder, "file"), 0);
}

static void a_full_disk_leaves_nothing_behind(void)
{
	struct rlimit before, limit;
	fake_backups_reset();
	fake_backups_take(&nodes[0]);
	nodes[0].is_taken = true;
	getrlimit(RLIMIT_FSIZE, &before);
	limit = (struct rlimit){ 2 * FAKE_BACKUP_PIECE_SIZE, before.rlim_max };
	setrlimit(RLIMIT_FSIZE, &limit);
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_FAILED);
	setrlimit(RLIMIT_FSIZE, &before);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "/file: cannot write: File too large"));
	CU_ASSERT_EQUAL(count(folder, "file"), 0);
	CU_ASSERT_EQUAL(nodes[0].ended, 1);
	CU_ASSERT_EQUAL(nodes[0].noted_ms, 0);
}

static void damaged_and_short_files_are_told_from_whole_ones(void)
{
	fake_backups_reset();
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_OK);
	int fd = open(file_name(), O_RDWR);
	off_t size = lseek(fd, 0, SEEK_END);
	uint8_t byte = 0;
	CU_ASSERT_EQUAL(pread(fd, &byte, 1, size / 2), 1);
	byte ^= 1;
	CU_ASSERT_EQUAL(pwrite(fd, &byte, 1, size / 2), 1);
	CU_ASSERT_EQUAL(RUN("verify", file_name()), COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "craton: "));
	byte ^= 1;
	CU_ASSERT_EQUAL(pwrite(fd, &byte, 1, size / 2), 1);
	CU_ASSERT_EQUAL(RUN("verify", file_name()), COMMAND_OK);
	CU_ASSERT_EQUAL(ftruncate(fd, size - 1), 0);
	CU_ASSERT_EQUAL(RUN("verify", file_name()), COMMAND_FAILED);
	close(fd);
	unlink(file_name());
	CU_ASSERT_EQUAL(RUN("verify", file_name()), COMMAND_FAILED);
}

static void remove_tree(const char *path)
{
	snprintf(said, sizeof said, "rm -r '%s'", path);
	CU_ASSERT_EQUAL(system(said), 0);
}

static void touch(const char *name, const char *text)
{
	FILE *file = fopen(in_folder(name), "we");
	if (file)
		fputs(text, file);
	CU_ASSERT_TRUE(file && fclose(file) == 0);
}

static void a_folder_keeps_the_newest_backups_and_every_other_file(void)
{
	static const char *const others[] = { "many/notes",
		                              "many/craton-66616b65-20200101T000000Z.backup",
		                              "many/craton-66616b65-20200101T000000Z.backup.old" };
	char many[160], name[BACKUP_NAME_SIZE];
	fake_backups_reset();
	snprintf(many, sizeof many, "%s", in_folder("many"));
	CU_ASSERT_EQUAL(RUN("save", "--folder", many), COMMAND_FAILED);
	CU_ASSERT_EQUAL(mkdir(many, 0700), 0);
	for (size_t i = 0; i < 3; i++)
		touch(others[i], "no backup");
	for (int day = 1; day <= 3; day++) { /* of earlier days */
		char path[300];
		backup_name(name, &cluster, FAKE_BACKUP_TAKEN_MS - day * INT64_C(86400000));
		snprintf(path, sizeof path, "%s/%s", many, name);
		CU_ASSERT_EQUAL(RUN("save", path), COMMAND_OK);
	}
	CU_ASSERT_EQUAL(RUN("save", "--folder", many), COMMAND_OK);
	CU_ASSERT_EQUAL(count(many, ""), 3 + 4 + 2);
	CU_ASSERT_EQUAL(RUN("save", "--folder", many, "--keep", "0"), COMMAND_USAGE);
	/* in the same second, perhaps */
	CU_ASSERT_EQUAL(RUN("save", "--folder", many, "--keep", "2", "--force"), COMMAND_OK);
	CU_ASSERT_EQUAL(count(many, ""), 3 + 2 + 2);
	for (size_t i = 0; i < 3; i++)
		CU_ASSERT_EQUAL(unlink(in_folder(others[i])), 0);
	remove_tree(many);
}

/* By their names two backups are of days to come. */
static void a_new_backup_stays_after_the_clock_was_set_back(void)
{
	char many[160], name[BACKUP_NAME_SIZE], path[2][300];
	snprintf(many, sizeof many, "%s", in_folder("many"));
	CU_ASSERT_EQUAL(mkdir(many, 0700), 0);
	fake_backups_reset();
	for (int day = 0; day < 2; day++) {
		backup_name(name, &cluster, clock_wall_ms() + (day + 1) * INT64_C(86400000));
		snprintf(path[day], sizeof path[day], "%s/%s", many, name);
		CU_ASSERT_EQUAL(RUN("save", path[day]), COMMAND_OK);
	}
	CU_ASSERT_EQUAL(RUN("save", "--folder", many, "--keep", "2"), COMMAND_OK);
	CU_ASSERT_EQUAL(count(many, ".backup"), 2);
	CU_ASSERT_NOT_EQUAL(access(path[0], F_OK), 0);
	CU_ASSERT_EQUAL(access(path[1], F_OK), 0);
	/* yesterday's is newer than they are */
	backup_name(name, &cluster, clock_wall_ms() - INT64_C(86400000));
	snprintf(path[0], sizeof path[0], "%s/%s", many, name);
	CU_ASSERT_EQUAL(RUN("save", path[0]), COMMAND_OK);
	CU_ASSERT_EQUAL(RUN("save", "--folder", many, "--keep", "2", "--force"), COMMAND_OK);
	CU_ASSERT_NOT_EQUAL(access(path[1], F_OK), 0);
	remove_tree(many);
}

static void an_interrupted_backup_of_a_folder_goes_on_while_it_is_recent(void)
{
	char many[160], name[BACKUP_NAME_SIZE], part[300];
	int64_t now_ms = clock_wall_ms();
	snprintf(many, sizeof many, "%s", in_folder("many"));
	CU_ASSERT_EQUAL(mkdir(many, 0700), 0);
	for (int hours = 2; hours <= 26; hours += 24) {
		backup_name(name, &cluster, now_ms - hours * INT64_C(3600000));
		snprintf(part, sizeof part, "many/%s.0123456789abcdef0123456789abcdef.part", name);
		touch(part, "too old to go on");
	}
	fake_backups_reset();
	nodes[0].cuts_after = 3;
	nodes[0].goes_down = true;
	nodes[1].is_down = true;
	CU_ASSERT_EQUAL(RUN("save", "--folder", many), COMMAND_FAILED);
	CU_ASSERT_EQUAL(count(many, ".part"), 2); /* the one of two hours ago, and this */
	nodes[0].is_down = nodes[1].is_down = false;
	CU_ASSERT_EQUAL(RUN("save", "--folder", many), COMMAND_OK);
	CU_ASSERT_EQUAL(nodes[0].begun, 1);
	CU_ASSERT_EQUAL(count(many, ".part"), 1);
	CU_ASSERT_EQUAL(count(many, ".backup"), 2);
	remove_tree(many);
}

static void take_damaged_backup(struct backup_node *node)
{
	node->is_taken = true;
	fake_backups_take(node);
	node->data[node->size / 2] ^= 1;
}

static void second_member_replaces_a_damaged_backup(void)
{
	fake_backups_reset();
	take_damaged_backup(&nodes[0]);

	CU_ASSERT_EQUAL(RUN("save", file_name(), "--force"), COMMAND_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "an attempt through a has failed"));
	CU_ASSERT_TRUE(is_whole(file_name()));
	unlink(file_name());
}

static void damaged_backup_gets_no_name_and_displaces_no_other(void)
{
	char many[160], name[BACKUP_NAME_SIZE], path[300];
	snprintf(many, sizeof many, "%s", in_folder("many"));
	CU_ASSERT_EQUAL(mkdir(many, 0700), 0);
	backup_name(name, &cluster, FAKE_BACKUP_TAKEN_MS);
	snprintf(path, sizeof path, "%s/%s", many, name);
	fake_backups_reset();
	CU_ASSERT_EQUAL(RUN("save", path), COMMAND_OK);
	fake_backups_reset();
	take_damaged_backup(&nodes[0]);
	take_damaged_backup(&nodes[1]);
	CU_ASSERT_EQUAL(RUN("save", "--folder", many, "--keep", "1"), COMMAND_FAILED);
	CU_ASSERT_EQUAL(RUN("save", path, "--force"), COMMAND_FAILED);
	CU_ASSERT_EQUAL(count(many, ".backup"), 1);
	CU_ASSERT_TRUE(is_whole(path));
	CU_ASSERT_EQUAL(nodes[0].noted_ms, 0);
	remove_tree(many);
}

static void backup_with_an_object_but_not_its_slot_is_refused(void)
{
	fake_backups_reset();
	nodes[0].stray_slot = nodes[1].stray_slot = 8;
	unlink(file_name());
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_FAILED);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "but not the slot itself"));
}

static void backup_without_a_majority_warns_and_does_not_count_as_recent(void)
{
	fake_backups_reset();
	nodes[0].is_cut_off = nodes[1].is_cut_off = true;
	CU_ASSERT_EQUAL(RUN("save", file_name(), "--force"), COMMAND_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "may lack the latest changes"));
	CU_ASSERT_EQUAL(nodes[0].noted_ms + nodes[1].noted_ms, 0);
	unlink(file_name());
}

static void partial_file_is_locked_and_no_link(void)
{
	struct backup_file first, second;
	unlink(file_name());
	CU_ASSERT_EQUAL_FATAL(backup_file_open(file_name(), false, &first, NULL), ERR_OK);
	CU_ASSERT_EQUAL(backup_file_open(file_name(), false, &second, NULL), ERR_BUSY);
	backup_file_discard(&first);
	CU_ASSERT_EQUAL(symlink("victim", first.part), 0);
	CU_ASSERT_EQUAL(backup_file_open(file_name(), false, &second, NULL), ERR_CONFIG);
	CU_ASSERT_EQUAL(access(in_folder("victim"), F_OK), -1);
	unlink(first.part);
}

#define PART_SUFFIX ".0123456789abcdef0123456789abcdef.part"

static void check_part_stays_empty(const char *name)
{
	struct path path = path_join(folder, name);
	struct path part = path_format("%s" PART_SUFFIX, path.text);
	struct stat status = { .st_size = -1 };
	fake_backups_reset();
	CHECK_EQUAL(RUN("save", path.text), COMMAND_OK);
	CU_ASSERT_TRUE(stat(part.text, &status) == 0 && status.st_size == 0);
	CU_ASSERT_TRUE(stat(path.text, &status) == 0 && status.st_uid == geteuid());
	CU_ASSERT_TRUE(unlink(part.text) == 0 && unlink(path.text) == 0);
}

static void partial_file_with_a_second_name_receives_no_backup(void)
{
	touch("second", "");
	CHECK_EQUAL(link(in_folder("second"), in_folder("linked" PART_SUFFIX)), 0);
	check_part_stays_empty("linked");
	CHECK_EQUAL(unlink(in_folder("second")), 0);
}

static void partial_file_of_another_user_in_a_shared_folder_receives_no_backup(void)
{
	if (geteuid() != 0)
		CHECK_SKIP("only root can give a file away");

	CU_ASSERT_TRUE(mkdir(in_folder("shared"), 0) == 0 &&
	               chmod(in_folder("shared"), 01777) == 0);
	touch("shared/keys" PART_SUFFIX, "");
	CHECK_EQUAL(chown(in_folder("shared/keys" PART_SUFFIX), 1234, 1234), 0);
	check_part_stays_empty("shared/keys");
	CHECK_EQUAL(rmdir(in_folder("shared")), 0);
}

static void backup_inherits_no_access_for_all_from_its_partial_file(void)
{
	struct stat status = { .st_mode = 0 };
	fake_backups_reset();
	touch("file" PART_SUFFIX, "");
	CHECK_EQUAL(chmod(in_folder("file" PART_SUFFIX), 0644), 0);
	unlink(file_name());

	CHECK_EQUAL(RUN("save", file_name()), COMMAND_OK);
	CHECK_EQUAL(stat(file_name(), &status), 0);
	CHECK_EQUAL(status.st_mode, S_IFREG | 0600);
}

static void file_that_appears_during_the_backup_is_not_replaced(void)
{
	struct backup_file file;
	unlink(file_name());
	CU_ASSERT_EQUAL_FATAL(backup_file_open(file_name(), false, &file, NULL), ERR_OK);
	touch("file", "another");
	CU_ASSERT_EQUAL(backup_file_complete(&file, NULL), ERR_CONFIG);
	backup_file_discard(&file);
	unlink(file_name());
}

static void partial_file_with_holes_is_fetched_again(void)
{
	struct backup_file file;
	fake_backups_reset();
	unlink(file_name());
	fake_backups_take(&nodes[0]);
	CU_ASSERT_EQUAL_FATAL(backup_file_open(file_name(), false, &file, NULL), ERR_OK);
	CU_ASSERT_EQUAL(backup_file_add(&file, nodes[0].data, FAKE_BACKUP_PIECE_SIZE, NULL),
	                ERR_OK);
	CU_ASSERT_EQUAL(ftruncate(file.fd, (off_t)2 * FAKE_BACKUP_PIECE_SIZE), 0);
	nodes[0].id = file.id;
	backup_file_close(&file);
	CU_ASSERT_EQUAL(RUN("save", file_name()), COMMAND_OK);
	/* The holes are this host's fault, so the command stays with the same member. */
	CU_ASSERT_PTR_NOT_NULL(strstr(said, "from a\n"));
	CU_ASSERT_EQUAL(nodes[1].begun, 0);
	CU_ASSERT_TRUE(is_whole(file_name()));
	unlink(file_name());
}

static void thinning_and_rotation_remove_only_their_own_files(void)
{
	static const struct id twin = { "fake twin" }; /* the same first eight digits */
	char shared[160], nightly[PATH_MAX], followed[5][PATH_MAX];
	int lock = -1, second = -1;
	unsigned removed;
	snprintf(shared, sizeof shared, "%s", in_folder("shared"));
	CU_ASSERT_EQUAL_FATAL(mkdir(shared, 0700), 0);
	CHECK_EQUAL(backup_folder_lock(shared, &lock, NULL), ERR_OK);
	CHECK_EQUAL(backup_folder_lock(shared, &second, NULL), ERR_BUSY);
	close(lock);
	fake_backups_reset();
	CHECK_EQUAL(backup_folder_next(shared, &cluster, FAKE_BACKUP_TAKEN_MS, nightly, NULL),
	            ERR_OK);
	CHECK_EQUAL(RUN("save", nightly), COMMAND_OK);
	for (int i = 0; i < 5; i++) { /* the last is no backup */
		CHECK_EQUAL(backup_folder_name_followed(shared, &cluster,
		                                        FAKE_BACKUP_TAKEN_MS + i * INT64_C(1000),
		                                        followed[i], NULL),
		            ERR_OK);
		CHECK_EQUAL(i < 4 ? link(nightly, followed[i]) : close(creat(followed[i], 0600)),
		            0);
	}
	CHECK_EQUAL(backup_folder_rotate(shared, &cluster, nightly, 1, &removed, NULL), ERR_OK);
	CHECK_EQUAL(backup_folder_thin(shared, &twin, 1, NULL), ERR_OK);
	CHECK_EQUAL(count(shared, "-follow.backup"), 5);
	CHECK_EQUAL(backup_folder_thin(shared, &cluster, 1, NULL), ERR_OK);
	CU_ASSERT_TRUE(count(shared, "-follow.backup") <= 3 &&
	               count(shared, "-follow.backup") >= 2);
	CHECK_EQUAL(unlink(nightly), 0);
	CHECK_EQUAL(unlink(followed[4]), 0);
	for (int i = 0; i < 4; i++)
		unlink(followed[i]);
	CHECK_EQUAL(rmdir(shared), 0);
}

static void rotation_keeps_the_saved_file_and_backups_of_a_cluster_with_the_same_prefix(void)
{
	static const struct id twin = { "fake twin" };
	char many[160], name[BACKUP_NAME_SIZE], path[2][300];
	unsigned removed = 0;
	snprintf(many, sizeof many, "%s", in_folder("many"));
	CU_ASSERT_EQUAL(mkdir(many, 0700), 0);
	fake_backups_reset();
	for (int day = 0; day < 2; day++) {
		backup_name(name, &cluster, FAKE_BACKUP_TAKEN_MS + day * INT64_C(86400000));
		snprintf(path[day], sizeof path[day], "%s/%s", many, name);
		CU_ASSERT_EQUAL(RUN("save", path[day]), COMMAND_OK);
	}
	CU_ASSERT_EQUAL(backup_folder_rotate(many, &twin, "", 1, &removed, NULL), ERR_OK);
	CU_ASSERT_EQUAL(removed, 0);
	CU_ASSERT_EQUAL(backup_folder_rotate(many, &cluster, path[0], 1, &removed, NULL), ERR_OK);
	CU_ASSERT_TRUE(access(path[0], F_OK) == 0 && access(path[1], F_OK) != 0);
	remove_tree(many);
}

static void save_earlier_days(const char *where, int days)
{
	char name[BACKUP_NAME_SIZE], path[300];
	CHECK_EQUAL(mkdir(where, 0700), 0);

	for (int day = 1; day <= days; day++) {
		backup_name(name, &cluster, FAKE_BACKUP_TAKEN_MS - day * INT64_C(86400000));
		snprintf(path, sizeof path, "%s/%s", where, name);
		CHECK_EQUAL(RUN("save", path), COMMAND_OK);
	}
}

static void rotation_keeps_the_last_backup_from_before_a_restore(void)
{
	char many[160];
	snprintf(many, sizeof many, "%s", in_folder("many"));
	fake_backups_reset();
	save_earlier_days(many, 3);

	nodes[0].era = nodes[1].era = 5;
	CHECK_EQUAL(RUN("save", "--folder", many, "--keep", "1"), COMMAND_OK);
	CHECK_EQUAL(count(many, ".backup"), 2);
	remove_tree(many);
}

static void backup_without_a_majority_displaces_no_other(void)
{
	char many[160];
	snprintf(many, sizeof many, "%s", in_folder("many"));
	fake_backups_reset();
	save_earlier_days(many, 2);

	nodes[0].is_cut_off = nodes[1].is_cut_off = true;
	CHECK_EQUAL(RUN("save", "--folder", many, "--keep", "1"), COMMAND_OK);
	CHECK_EQUAL(count(many, ".backup"), 3);
	remove_tree(many);
}

static void start_nodes(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	stepped_clock_expire_waits(true);
	snprintf(conf, sizeof conf, "%s", in_folder("conf"));
	snprintf(out_path, sizeof out_path, "%s", in_folder("out"));
	setenv("CRATON_ADMIN_CONF", conf, 1);
	fake_backups_start(conf);
}

static void stop_nodes(void)
{
	fake_backups_stop();
	unlink(out_path);
	rmdir(folder);
}

TESTS_WITH("cli backup", start_nodes, stop_nodes, SAY(a_backup_is_saved_checked_and_noted),
           SAY(a_file_that_exists_is_replaced_by_force_alone),
           SAY(a_lost_connection_is_made_again_and_the_backup_goes_on),
           SAY(another_member_takes_a_backup_when_the_first_has_lost_its_own),
           SAY(a_repeated_command_goes_on_where_the_first_ended),
           SAY(a_member_without_its_token_is_passed_over), SAY(a_full_disk_leaves_nothing_behind),
           SAY(damaged_and_short_files_are_told_from_whole_ones),
           SAY(a_folder_keeps_the_newest_backups_and_every_other_file),
           SAY(rotation_keeps_the_last_backup_from_before_a_restore),
           SAY(backup_without_a_majority_displaces_no_other),
           SAY(a_new_backup_stays_after_the_clock_was_set_back),
           SAY(an_interrupted_backup_of_a_folder_goes_on_while_it_is_recent),
           SAY(second_member_replaces_a_damaged_backup),
           SAY(damaged_backup_gets_no_name_and_displaces_no_other),
           SAY(backup_with_an_object_but_not_its_slot_is_refused),
           SAY(backup_without_a_majority_warns_and_does_not_count_as_recent),
           SAY(thinning_and_rotation_remove_only_their_own_files),
           SAY(partial_file_is_locked_and_no_link),
           SAY(partial_file_with_a_second_name_receives_no_backup),
           SAY(partial_file_of_another_user_in_a_shared_folder_receives_no_backup),
           SAY(backup_inherits_no_access_for_all_from_its_partial_file),
           SAY(file_that_appears_during_the_backup_is_not_replaced),
           SAY(partial_file_with_holes_is_fetched_again),
           SAY(rotation_keeps_the_saved_file_and_backups_of_a_cluster_with_the_same_prefix))
