/* The MariaDB plugin's key file, under a fake master key. */
#include "tools/mariadb/key_file.h"
#include "tools/mariadb/disk.h"
#include "tools/mariadb/locked.h"
#include "tools/keys/scan.h"
#include "tests/check.h"
#include "tests/support/kill_at.h"
#include "tests/unit/mariadb/fake_master_key.h"
#include <ftw.h>
#include <openssl/sha.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define HEAD "craton-mariadb-keys-1 aes_ctr\n"
#define SECRET "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define OTHER_SECRET "ff0102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define SHORT_KEY "00112233445566778899aabbccddeeff"
#define MASTER_1 " 636b0000000100000000000000000000\n"
#define LOST_SECOND "keys.lost-636b0000000200000000000000000000"
#define FIRST_KEYS HEAD "version 1 " SECRET MASTER_1

static char folder[256];
static struct plugin_key_file file;
static struct failure failure;
static struct data_keys *published;
static unsigned warning_count;
static struct {
	enum choice wait_for_backup, shared_keys;
} settings;

void server_log(enum server_severity severity, const char *format, ...)
{
	(void)format;
	warning_count += severity == SERVER_WARNING;
}

void server_hash(const void *data, size_t size, uint8_t hash[SERVER_HASH_SIZE])
{
	SHA256(data, size, hash);
}

static void receive_keys(struct data_keys *keys)
{
	locked_free(published);
	published = keys;
}

static bool refresh_file(void)
{
	failure = (struct failure){ 0 };
	return key_file_refresh(&file, &failure);
}

static void stop_server(void)
{
	receive_keys(NULL);
	wrapped_file_finish(&file.stored);
	memset(&file, 0, sizeof file);
	file.publish = receive_keys;
	file.wait_for_backup = settings.wait_for_backup;
	file.shared_keys = settings.shared_keys;
	snprintf(file.path, sizeof file.path, "%s/keys", folder);
	snprintf(file.receipt, sizeof file.receipt, "%s/receipt", folder);
}

static bool restart_server(void)
{
	stop_server();
	return refresh_file();
}

struct file_path {
	char text[PATH_MAX];
};

static struct file_path get_path(const char *name)
{
	struct file_path path;
	snprintf(path.text, sizeof path.text, "%s/%s", folder, name);
	return path;
}

static bool has_file(const char *name)
{
	return access(get_path(name).text, F_OK) == 0;
}

static void copy_file(const char *from, const char *to)
{
	static char text[2 * KEY_FILE_SIZE_MAX];
	size_t size = 0;
	CHECK_EQUAL(disk_read(get_path(from).text, text, sizeof text, &size), 0);
	CHECK_EQUAL(disk_replace(get_path(to).text, text, size), 0);
}

static void store_text(const char *text, uint8_t master_version)
{
	struct wrapped_file envelope = { .size = 0 };
	master_key_wrap(&(struct key_version){ .id = make_master_id(master_version) }, text,
	                strlen(text), &envelope, &failure);
	char *line = wrapped_file_format(&envelope);
	CHECK_EQUAL(line ? disk_replace(file.path, line, strlen(line)) : -1, 0);
	free(line);
	wrapped_file_finish(&envelope);
}

static void start_with_settings(const char *text, enum choice wait_for_backup,
                                enum choice shared_keys)
{
	memset(&token, 0, sizeof token);
	token.oldest = token.newest = 1;
	token.size_max = SIZE_MAX;
	settings.wait_for_backup = wait_for_backup;
	settings.shared_keys = shared_keys;
	warning_count = 0;
	stop_server();
	unlink(file.receipt);
	unlink(get_path("keys.earlier").text);
	store_text(text, 1);
	CU_ASSERT_TRUE_FATAL(refresh_file());
}

static void start_with(const char *text)
{
	start_with_settings(text, CHOICE_AUTO, CHOICE_AUTO);
}

static bool rotate_master(void)
{
	token.newest++;
	return refresh_file();
}

struct key_text {
	char hex[2 * DATA_KEY_SIZE_MAX + 1];
};

static struct key_text get_key(uint32_t id, uint32_t version)
{
	uint8_t key[DATA_KEY_SIZE_MAX];
	struct key_text text;
	scan_format_hex(text.hex, key, published ? data_keys_get(published, id, version, key) : 0);
	return text;
}

static uint32_t get_latest_version(void)
{
	return published ? published->latest_version : 0;
}

static void check_refused(bool has_succeeded, const char *reason)
{
	CU_ASSERT_FALSE(has_succeeded);
	CU_ASSERT_STRING_EQUAL(strstr(failure.text, reason) ? reason : failure.text, reason);
}

/* The values are from sha256sum. Stored data depends on them. */
static void keys_are_derived_as_the_manual_says(void)
{
	start_with(FIRST_KEYS);
	CU_ASSERT_STRING_EQUAL(get_key(1, 1).hex,
	                       "c53974cadbcadef23da643ba12d54491faa516b679f164b1584e738966af69e8");
	CU_ASSERT_STRING_EQUAL(get_key(4294967294, 1).hex,
	                       "3a63d8a761ba84973e6fe74c55cd6dcf6936638299f6b16483f032f425c8573b");
	CU_ASSERT_STRING_EQUAL(get_key(0, 1).hex, "");
	CU_ASSERT_STRING_EQUAL(get_key(1, 0).hex, "");
	CU_ASSERT_STRING_EQUAL(get_key(1, 3).hex, "");
}

static void imported_key_is_only_version_1_of_its_id(void)
{
	start_with("craton-mariadb-keys-1 aes_cbc\nkey 7 " SHORT_KEY
	           "\nversion 1 " SECRET MASTER_1);
	token.newest = 2;
	CU_ASSERT_TRUE_FATAL(restart_server());
	CU_ASSERT_TRUE(published->uses_cbc);
	CU_ASSERT_STRING_EQUAL(get_key(7, 1).hex, SHORT_KEY);
	CHECK_EQUAL(strlen(get_key(7, 3).hex), 64);
	CHECK_EQUAL(strlen(get_key(8, 1).hex), 64);
}

static void malformed_keys_are_refused(void)
{
	static const char *const texts[] = {
		"",
		HEAD,
		"1;" SECRET "\n",
		FIRST_KEYS "x",
		FIRST_KEYS "version 2 " SECRET MASTER_1,
		FIRST_KEYS "key 1 " SECRET "\n",
		HEAD "version 1 " SHORT_KEY MASTER_1,
		HEAD "version 1 " SECRET "00" MASTER_1,
		HEAD "key 0 " SECRET "\nversion 1 " SECRET MASTER_1,
		HEAD "key 1 " SECRET "\nkey 1 " SECRET "\nversion 1 " SECRET MASTER_1,
	};
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		check_refused(data_keys_parse(texts[i], strlen(texts[i]), &failure) != NULL,
		              "something other");
}

static void rotation_adds_one_version_and_frees_the_old_master(void)
{
	start_with(FIRST_KEYS);
	struct key_text first = get_key(1, 1);
	token.newest = 3;
	CU_ASSERT_TRUE(refresh_file() && refresh_file());
	struct key_text second = get_key(1, 3);
	token.oldest = 3;
	CU_ASSERT_TRUE(restart_server());
	CHECK_EQUAL(get_latest_version(), 3);
	CU_ASSERT_STRING_EQUAL(get_key(1, 1).hex, first.hex);
	CU_ASSERT_STRING_EQUAL(get_key(1, 3).hex, second.hex);
	CU_ASSERT_STRING_NOT_EQUAL(first.hex, second.hex);
	CU_ASSERT_STRING_EQUAL(get_key(1, 2).hex, "");
}

static void file_rewrapped_by_the_command_still_gets_a_version(void)
{
	start_with(FIRST_KEYS);
	store_text(FIRST_KEYS, token.newest = 2);
	CU_ASSERT_TRUE(restart_server());
	CHECK_EQUAL(get_latest_version(), 3);
}

static void running_server_outlives_a_master_destroyed_too_early(void)
{
	start_with(FIRST_KEYS);
	token.oldest = token.newest = 2;
	CU_ASSERT_TRUE(refresh_file());
	CU_ASSERT_TRUE(restart_server());
}

static void missing_or_damaged_file_stops_the_start_and_stays(void)
{
	start_with(FIRST_KEYS);
	CHECK_EQUAL(truncate(file.path, 100), 0);
	check_refused(restart_server(), "damaged");
	CHECK_EQUAL(truncate(file.path, 0), 0);
	check_refused(restart_server(), "damaged");
	unlink(file.path);
	check_refused(restart_server(), "the data needs it");
	unlink(file.receipt);
	check_refused(restart_server(), "craton-mariadb-setup");
	CHECK_EQUAL(access(file.path, F_OK), -1);
	CHECK_EQUAL(get_latest_version(), 0);
}

static void older_or_foreign_file_stops_the_start(void)
{
	start_with(FIRST_KEYS);
	store_text(HEAD "version 1 " OTHER_SECRET MASTER_1, 1);
	check_refused(restart_server(), "another server");
	start_with(FIRST_KEYS);
	token.newest = 2;
	CU_ASSERT_TRUE(refresh_file());
	store_text(FIRST_KEYS, 1);
	check_refused(restart_server(), "older than the data");
	CHECK_EQUAL(get_latest_version(), 0);
}

static void running_server_repairs_a_removed_or_older_file(void)
{
	start_with(FIRST_KEYS);
	token.newest = 2;
	CU_ASSERT_TRUE(refresh_file());
	struct key_text second = get_key(1, 3);
	unlink(file.path);
	CU_ASSERT_TRUE(refresh_file() && restart_server());
	store_text(FIRST_KEYS, 2);
	CU_ASSERT_TRUE(refresh_file() && restart_server());
	CU_ASSERT_STRING_EQUAL(get_key(1, 3).hex, second.hex);
}

static void running_server_keeps_a_foreign_file(void)
{
	start_with(FIRST_KEYS);
	store_text(HEAD "version 1 " OTHER_SECRET MASTER_1, 1);
	token.newest = 2;
	check_refused(refresh_file(), "other keys");
	check_refused(refresh_file(), "other keys");
	CHECK_EQUAL(get_latest_version(), 1);
}

static void version_of_a_server_that_shares_the_file_is_adopted(void)
{
	static const char newer[] = FIRST_KEYS "version 3 " OTHER_SECRET
					       " 636b0000000200000000000000000000\n";
	int lock;
	start_with(FIRST_KEYS);
	token.newest = 2;
	CHECK_EQUAL(disk_lock_folder(file.path, &lock), 0);
	check_refused(refresh_file(), "locked");
	CU_ASSERT_TRUE(failure.is_transient);
	store_text(newer, 2);
	close(lock);
	CU_ASSERT_TRUE_FATAL(refresh_file());
	CHECK_EQUAL(published->text_size, strlen(newer));
	CHECK_EQUAL(memcmp(published->text, newer, strlen(newer)), 0);
}

static void version_is_not_used_before_it_is_stored(void)
{
	struct rlimit usual;
	start_with(FIRST_KEYS);
	token.newest = 2;
	signal(SIGXFSZ, SIG_IGN);
	getrlimit(RLIMIT_FSIZE, &usual);
	setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 100, usual.rlim_max });
	bool has_succeeded = restart_server();
	setrlimit(RLIMIT_FSIZE, &usual);
	check_refused(has_succeeded, "cannot write");
	token.garbles = true;
	check_refused(refresh_file(), "damaged");
	CHECK_EQUAL(get_latest_version(), 1);
	CHECK_EQUAL(version_id_number(&file.stored.id), 1);
	token.garbles = false;
	CU_ASSERT_TRUE(refresh_file());
	CHECK_EQUAL(get_latest_version(), 3);
}

static void full_key_file_still_moves_to_the_new_master(void)
{
	static char text[DATA_KEYS_SIZE_MAX + 1] = HEAD;
	uint32_t count = 0;
	for (size_t size = strlen(HEAD);
	     size + sizeof "version 1001 " SECRET MASTER_1 <= sizeof text;)
		size += (size_t)sprintf(text + size, "version %u " SECRET MASTER_1,
		                        2 * count++ + 1);
	start_with_settings(text, CHOICE_OFF, CHOICE_AUTO);
	token.newest = 2;
	check_refused(refresh_file(), "full");
	token.oldest = 2;
	check_refused(restart_server(), "full");
	CHECK_EQUAL(get_latest_version(), 2 * count - 1);
}

static void key_file_at_the_limit_of_the_token_still_moves_to_the_new_master(void)
{
	start_with_settings(FIRST_KEYS, CHOICE_OFF, CHOICE_AUTO);
	token.size_max = strlen(FIRST_KEYS);
	token.newest = 2;
	check_refused(refresh_file(), "too long");
	token.oldest = 2;
	check_refused(restart_server(), "too long");
	CHECK_EQUAL(get_latest_version(), 1);
}

static void backup_program_refuses_the_keys_of_another_server(void)
{
	start_with(FIRST_KEYS);
	store_text(HEAD "version 1 " OTHER_SECRET MASTER_1, 1);
	stop_server();
	file.is_read_only = true;
	check_refused(refresh_file(), "another server");
	CHECK_EQUAL(get_latest_version(), 0);
}

static void backup_program_writes_nothing(void)
{
	start_with(FIRST_KEYS);
	stop_server();
	unlink(file.receipt);
	file.is_read_only = true;
	token.newest = 2;
	CU_ASSERT_TRUE(refresh_file());
	CHECK_EQUAL(get_latest_version(), 1);
	CHECK_EQUAL(access(file.receipt, F_OK), -1);
}

static void start_after_backup(enum choice wait_for_backup, enum choice shared_keys)
{
	start_with_settings(FIRST_KEYS, wait_for_backup, shared_keys);
	save_backup();
}

static void new_keys_wait_for_two_backups_of_their_master(void)
{
	start_after_backup(CHOICE_AUTO, CHOICE_OFF);
	CU_ASSERT_TRUE(rotate_master() && restart_server());
	CU_ASSERT_TRUE(file.is_waiting && has_file("keys.earlier"));
	CHECK_EQUAL(version_id_number(&file.stored.id), 2);

	save_backup();
	CU_ASSERT_TRUE(refresh_file() && file.is_waiting);
	CHECK_EQUAL(get_latest_version(), 1);

	save_backup();
	CU_ASSERT_TRUE(refresh_file() && !file.is_waiting);
	CHECK_EQUAL(get_latest_version(), 3);
	CHECK_EQUAL(warning_count, 0);
}

static void earlier_envelope_stays_until_its_master_is_destroyed(void)
{
	start_after_backup(CHOICE_AUTO, CHOICE_OFF);
	CU_ASSERT_TRUE(rotate_master());
	save_backup();
	save_backup();
	CU_ASSERT_TRUE(refresh_file() && refresh_file() && has_file("keys.earlier"));

	token.oldest = 2;
	CU_ASSERT_TRUE(refresh_file());
	CU_ASSERT_FALSE(has_file("keys.earlier"));
}

/* The operator destroys the first version, and trusts a backup that is then lost. */
static void server_starts_after_the_loss_of_the_latest_backup(void)
{
	for (enum choice shared_keys = CHOICE_OFF; shared_keys <= CHOICE_ON; shared_keys++) {
		start_after_backup(CHOICE_AUTO, shared_keys);
		CU_ASSERT_TRUE(rotate_master());
		token.oldest = 2;
		save_backup();
		CU_ASSERT_TRUE(refresh_file());

		lose_latest_backup();
		restore_backup();
		CU_ASSERT_TRUE(restart_server());
	}
}

/* The first version is destroyed, and only one backup has the second when the third arrives. */
static void start_with_third_version(enum choice shared_keys)
{
	start_after_backup(CHOICE_AUTO, shared_keys);
	CU_ASSERT_TRUE(rotate_master());
	token.oldest = 2;
	save_backup();
	CU_ASSERT_TRUE(rotate_master());
}

static void further_rotation_keeps_an_envelope_for_each_backup(void)
{
	for (enum choice shared_keys = CHOICE_OFF; shared_keys <= CHOICE_ON; shared_keys++) {
		start_with_third_version(shared_keys);
		restore_backup();
		CU_ASSERT_TRUE(restart_server());

		start_with_third_version(shared_keys);
		lose_latest_backup();
		restore_backup();

		struct key_id first = make_master_id(1);
		char aside[sizeof "keys..earlier" + sizeof(struct key_id_text)];
		snprintf(aside, sizeof aside, "keys.%s.earlier", key_id_format(&first).text);
		copy_file(aside, "keys.earlier");
		CHECK_EQUAL(unlink(get_path(aside).text), 0);
		CU_ASSERT_TRUE(restart_server());
	}
}

static void shared_keys_survive_a_lost_backup_between_two_rotations(void)
{
	start_after_backup(CHOICE_AUTO, CHOICE_ON);
	CU_ASSERT_TRUE(rotate_master());
	save_backup();
	CU_ASSERT_TRUE(rotate_master());

	lose_latest_backup();
	restore_backup();
	CU_ASSERT_TRUE(restart_server());
	CHECK_EQUAL(get_latest_version(), 5);
}

static void cluster_without_any_backup_is_not_waited_for(void)
{
	start_with_settings(FIRST_KEYS, CHOICE_ON, CHOICE_OFF);
	CU_ASSERT_TRUE(rotate_master());
	CHECK_EQUAL(get_latest_version(), 3);
	CHECK_EQUAL(warning_count, 1);
}

static void unknown_state_of_backups_is_reported(void)
{
	start_after_backup(CHOICE_AUTO, CHOICE_OFF);
	token.hides_backups = true;
	check_refused(rotate_master(), "cannot tell");
	CHECK_EQUAL(get_latest_version(), 1);
	file.wait_for_backup = CHOICE_OFF;
	CU_ASSERT_TRUE(refresh_file() && has_file("keys.earlier"));
	CHECK_EQUAL(get_latest_version(), 3);
	CHECK_EQUAL(warning_count, 1);
}

static void server_starts_after_a_restore_that_undoes_several_rotations(void)
{
	start_after_backup(CHOICE_ON, CHOICE_OFF);
	CU_ASSERT_TRUE(rotate_master() && restart_server() && rotate_master());
	token.oldest = token.newest + 1;
	CU_ASSERT_TRUE(rotate_master() && restart_server());
	restore_backup();
	stop_server();
	file.is_read_only = true;
	CU_ASSERT_TRUE(refresh_file());
	CU_ASSERT_TRUE(restart_server());
	CU_ASSERT_TRUE(has_file("keys.lost-636b0000000400000000000000000000"));
	CU_ASSERT_FALSE(has_file("keys.earlier"));
	CU_ASSERT_TRUE(restart_server());
	CHECK_EQUAL(get_latest_version(), 1);
}

static void earlier_envelope_is_renewed_after_a_backup_that_no_check_saw(void)
{
	start_with_settings(FIRST_KEYS, CHOICE_ON, CHOICE_OFF);
	CU_ASSERT_TRUE(rotate_master());
	save_backup();
	CU_ASSERT_TRUE(rotate_master());
	restore_backup();
	CU_ASSERT_TRUE(restart_server());
	CHECK_EQUAL(get_latest_version(), 3);
}

static void shared_keys_survive_a_restore_without_a_wait(void)
{
	start_after_backup(CHOICE_AUTO, CHOICE_ON);
	CU_ASSERT_TRUE(rotate_master() && rotate_master());
	struct key_text third = get_key(1, 5);
	restore_backup();
	CU_ASSERT_TRUE(restart_server());
	CHECK_EQUAL(get_latest_version(), 5);
	CU_ASSERT_STRING_EQUAL(get_key(1, 5).hex, third.hex);
}

static void file_rewrapped_by_the_command_waits_and_recovers(void)
{
	start_after_backup(CHOICE_ON, CHOICE_OFF);
	copy_file("keys", "keys.earlier");
	store_text(FIRST_KEYS, token.oldest = token.newest = 2);
	CU_ASSERT_TRUE(restart_server() && file.is_waiting);
	restore_backup();
	CU_ASSERT_TRUE(restart_server());
}

static void earlier_envelope_without_the_keys_of_the_data_is_refused(void)
{
	start_after_backup(CHOICE_OFF, CHOICE_OFF);
	CU_ASSERT_TRUE(rotate_master());
	restore_backup();
	check_refused(restart_server(), "slot lacks");
	CHECK_EQUAL(get_latest_version(), 0);
}

static void running_server_keeps_its_newest_keys_through_a_restore(void)
{
	start_after_backup(CHOICE_OFF, CHOICE_OFF);
	CU_ASSERT_TRUE(rotate_master());
	struct key_text second = get_key(1, 3);
	restore_backup();
	CU_ASSERT_TRUE(refresh_file() && restart_server());
	CHECK_EQUAL(get_latest_version(), 3);
	CU_ASSERT_TRUE(rotate_master() && restart_server());
	CHECK_EQUAL(get_latest_version(), 5);
	CU_ASSERT_STRING_EQUAL(get_key(1, 3).hex, second.hex);
}

static void running_server_mends_a_file_that_was_rewrapped_just_before_a_restore(void)
{
	start_after_backup(CHOICE_ON, CHOICE_OFF);
	store_text(FIRST_KEYS, token.newest = 2);
	restore_backup();
	CU_ASSERT_TRUE(refresh_file() && restart_server());
}

static void outdated_view_starts_the_server_and_changes_no_file(void)
{
	start_after_backup(CHOICE_ON, CHOICE_OFF);
	CU_ASSERT_TRUE(rotate_master());
	token.newest = 1;
	token.is_outdated = true;
	check_refused(refresh_file(), "no majority");
	unlink(get_path(LOST_SECOND).text);
	check_refused(restart_server(), "no majority");
	CHECK_EQUAL(get_latest_version(), 1);
	CU_ASSERT_FALSE(has_file(LOST_SECOND));
	CHECK_EQUAL(file.master_version, 2);
	unlink(get_path("keys.earlier").text);
	check_refused(restart_server(), "no majority");
	CU_ASSERT_TRUE(failure.is_transient);
	CHECK_EQUAL(get_latest_version(), 0);
}

/* The value is from Python's hashlib. Servers of different releases must agree on it. */
static void shared_secret_is_derived_as_the_manual_says(void)
{
	start_with_settings(FIRST_KEYS, CHOICE_OFF, CHOICE_ON);
	CU_ASSERT_TRUE_FATAL(rotate_master());
	CU_ASSERT_PTR_NOT_NULL(strstr(
		published->text,
		"version 3 8ca94a6eeaa604923f2c751f4e5d466943a3dc9d159982d53e938913a8b443b6 "));
}

static void shared_keys_are_equal_after_missed_rotations(void)
{
	start_with_settings(FIRST_KEYS, CHOICE_OFF, CHOICE_ON);
	CU_ASSERT_TRUE(rotate_master());
	file.shared_keys = CHOICE_AUTO;
	CU_ASSERT_TRUE(rotate_master());
	struct key_text third = get_key(1, 5);
	copy_file("keys", "other");
	store_text(FIRST_KEYS, token.oldest = 3);
	unlink(file.receipt);
	CU_ASSERT_TRUE(restart_server());
	CHECK_EQUAL(get_latest_version(), 5);
	CU_ASSERT_STRING_EQUAL(get_key(1, 5).hex, third.hex);
	copy_file("other", "keys");
	CU_ASSERT_TRUE(refresh_file());
}

static void data_that_is_ahead_of_a_shared_key_file_opens(void)
{
	start_with_settings(FIRST_KEYS, CHOICE_OFF, CHOICE_ON);
	CU_ASSERT_TRUE(rotate_master() && rotate_master());
	struct key_text third = get_key(1, 5);
	settings.shared_keys = CHOICE_OFF;
	store_text(FIRST_KEYS, 1);
	stop_server();
	file.is_read_only = true;
	CU_ASSERT_TRUE(refresh_file());
	CU_ASSERT_STRING_EQUAL(get_key(1, 5).hex, third.hex);
	CU_ASSERT_TRUE(restart_server());
	unlink(file.receipt);
	CU_ASSERT_TRUE(restart_server());
	CHECK_EQUAL(get_latest_version(), 5);
	CU_ASSERT_STRING_EQUAL(get_key(1, 5).hex, third.hex);
}

static void diverged_shared_file_is_refused(void)
{
	start_with_settings(FIRST_KEYS, CHOICE_OFF, CHOICE_ON);
	CU_ASSERT_TRUE(rotate_master() && rotate_master());
	store_text(FIRST_KEYS "version 3 " OTHER_SECRET MASTER_1, 1);
	check_refused(refresh_file(), "other keys");
	check_refused(restart_server(), "another server");
	CHECK_EQUAL(get_latest_version(), 0);
}

static void huge_version_numbers_cost_little(void)
{
	static const char receipt[] = "4294967293 " SECRET "\n";
	start_with_settings(FIRST_KEYS, CHOICE_OFF, CHOICE_ON);
	token.number_offset = 4000000000;
	CU_ASSERT_TRUE(rotate_master());
	CHECK_EQUAL(get_latest_version(), 3);
	CHECK_EQUAL(disk_replace(file.receipt, receipt, strlen(receipt)), 0);
	check_refused(restart_server(), "older than the data");
}

static void refresh_in_child(void *unused)
{
	(void)unused;
	refresh_file();
}

static void kill_at_any_step_of_a_rotation_loses_no_key(void)
{
	int status;
	unsigned call = 0;
	do {
		start_with(FIRST_KEYS);
		struct key_text first = get_key(1, 1);
		token.newest = 2;
		if (!kill_at(++call, refresh_in_child, NULL, &status))
			CHECK_SKIP("processes cannot be traced here");
		CU_ASSERT_TRUE(restart_server());
		CHECK_EQUAL(get_latest_version(), 3);
		CU_ASSERT_STRING_EQUAL(get_key(1, 1).hex, first.hex);
	} while (WIFSIGNALED(status));
	CU_ASSERT(call > 8);
}

static void kill_at_any_step_of_a_rotation_survives_a_restore(void)
{
	int status;
	unsigned call = 0;
	do {
		start_after_backup(CHOICE_ON, CHOICE_OFF);
		token.newest = 2;
		if (!kill_at(++call, refresh_in_child, NULL, &status))
			CHECK_SKIP("processes cannot be traced here");
		restore_backup();
		CU_ASSERT_TRUE(restart_server());
	} while (WIFSIGNALED(status));
	CU_ASSERT(call > 8);
}

static void make_folder(void)
{
	snprintf(folder, sizeof folder, "%s/craton-test-XXXXXX", getenv("TMPDIR") ?: "/tmp");
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
}

static int remove_entry(const char *path, const struct stat *about, int kind, struct FTW *place)
{
	(void)about, (void)kind, (void)place;
	return remove(path);
}

static void remove_folder(void)
{
	stop_server();
	CHECK_EQUAL(nftw(folder, remove_entry, 4, FTW_DEPTH | FTW_PHYS), 0);
}

TESTS_WITH("key_file", make_folder, remove_folder, SAY(keys_are_derived_as_the_manual_says),
           SAY(imported_key_is_only_version_1_of_its_id), SAY(malformed_keys_are_refused),
           SAY(rotation_adds_one_version_and_frees_the_old_master),
           SAY(file_rewrapped_by_the_command_still_gets_a_version),
           SAY(running_server_outlives_a_master_destroyed_too_early),
           SAY(missing_or_damaged_file_stops_the_start_and_stays),
           SAY(older_or_foreign_file_stops_the_start),
           SAY(running_server_repairs_a_removed_or_older_file),
           SAY(running_server_keeps_a_foreign_file),
           SAY(version_of_a_server_that_shares_the_file_is_adopted),
           SAY(version_is_not_used_before_it_is_stored),
           SAY(full_key_file_still_moves_to_the_new_master),
           SAY(key_file_at_the_limit_of_the_token_still_moves_to_the_new_master),
           SAY(backup_program_refuses_the_keys_of_another_server),
           SAY(backup_program_writes_nothing), SAY(new_keys_wait_for_two_backups_of_their_master),
           SAY(earlier_envelope_stays_until_its_master_is_destroyed),
           SAY(server_starts_after_the_loss_of_the_latest_backup),
           SAY(further_rotation_keeps_an_envelope_for_each_backup),
           SAY(shared_keys_survive_a_lost_backup_between_two_rotations),
           SAY(cluster_without_any_backup_is_not_waited_for),
           SAY(unknown_state_of_backups_is_reported),
           SAY(server_starts_after_a_restore_that_undoes_several_rotations),
           SAY(file_rewrapped_by_the_command_waits_and_recovers),
           SAY(earlier_envelope_without_the_keys_of_the_data_is_refused),
           SAY(running_server_keeps_its_newest_keys_through_a_restore),
           SAY(running_server_mends_a_file_that_was_rewrapped_just_before_a_restore),
           SAY(outdated_view_starts_the_server_and_changes_no_file),
           SAY(shared_secret_is_derived_as_the_manual_says),
           SAY(shared_keys_are_equal_after_missed_rotations),
           SAY(data_that_is_ahead_of_a_shared_key_file_opens), SAY(diverged_shared_file_is_refused),
           SAY(huge_version_numbers_cost_little), SAY(kill_at_any_step_of_a_rotation_loses_no_key),
           SAY(kill_at_any_step_of_a_rotation_survives_a_restore),
           SAY(earlier_envelope_is_renewed_after_a_backup_that_no_check_saw),
           SAY(shared_keys_survive_a_restore_without_a_wait))
