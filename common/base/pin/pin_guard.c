#include "common/base/pin/pin_guard.h"
#include "common/base/file.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* The number of bytes of the token's hash in a record's name. */
#define TOKEN_HASH_SIZE 4

#define LOCK_NAME ".craton-login-lock"

#define HELD_BACK \
	"the PIN is wrong%s: it was refused before, and is not sent again so that it does not " \
	"lock. Correct the PIN"

/* The PIN's hash has no salt. With a salt, each record of one PIN would reveal another byte. */
static struct path locate_record(const struct pin_guard *guard)
{
	if (!guard->folder)
		return (struct path){ "" };

	uint8_t pin_hash[SHA256_SIZE];
	sha256(&(struct bytes){ guard->pin->data, guard->pin->size }, 1, pin_hash);
	struct path record = path_format("%s/refused-pin-%s-%02x", guard->folder,
	                                 hex_format(guard->token_hash, TOKEN_HASH_SIZE).text,
	                                 pin_hash[0]);
	secret_wipe(pin_hash, sizeof pin_hash);
	return record;
}

static bool is_remembered(const struct pin_guard *guard)
{
	const struct secret *refused = guard->memory->pin;
	return refused && memcmp(guard->memory->token_hash, guard->token_hash, SHA256_SIZE) == 0 &&
	       secret_equal(refused->data, refused->size, guard->pin->data, guard->pin->size);
}

/* Only a new file shows whether the disk is full. Some file systems have no unnamed files. */
static bool can_record_in(const char *folder)
{
	if (access(folder, W_OK) != 0)
		return false;

	int fd = open(folder, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	if (fd < 0)
		return errno == EOPNOTSUPP || errno == EISDIR;
	close(fd);
	return true;
}

static enum err check_pin(const struct pin_guard *guard, struct complaint *complaint)
{
	struct complaint origin = secret_name_origin(guard->pin);
	if (guard->memory && guard->memory->has_sent)
		return is_remembered(guard)
		               ? complain(complaint, ERR_CONFIG, HELD_BACK, origin.text)
		               : ERR_OK;
	if (!guard->pin->origin || !guard->folder)
		return ERR_OK;

	if (path_exists(guard->record))
		return complain(complaint, ERR_CONFIG,
		                HELD_BACK ", or if it is correct, run: rm %s", origin.text,
		                shell_word_quote(guard->record.text).text);
	if (guard->wrong_pin_advice && !can_record_in(guard->folder))
		return complain(complaint, ERR_CONFIG,
		                "the token has refused a PIN, which may be this one, and %s cannot "
		                "be written to record that; correct the PIN, then %s",
		                guard->folder, guard->wrong_pin_advice);
	return ERR_OK;
}

/* ---- the lock */

/* Returns the locked file, or -1. Another user's file is not used, because that user could hold the
 * lock for ever. After -1, the login goes on without the lock. */
static int take_lock(const char *folder)
{
	struct path path = path_join(folder, LOCK_NAME);
	for (;;) {
		int fd = open(path.text, O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC,
		              0600);
		if (fd < 0)
			return -1;

		struct stat file;
		bool is_locked = fstat(fd, &file) == 0 && file.st_uid == geteuid() &&
		                 flock(fd, LOCK_EX) == 0 && fstat(fd, &file) == 0;
		if (is_locked && file.st_nlink > 0)
			return fd;

		/* A locked file without a name was removed by the command that had it before. */
		close(fd);
		if (!is_locked)
			return -1;
	}
}

static void release_lock(const struct pin_guard *guard)
{
	if (guard->lock < 0)
		return;

	unlink(path_join(guard->folder, LOCK_NAME).text);

	/* The module may have forked a process that keeps the descriptor. */
	flock(guard->lock, LOCK_UN);
	close(guard->lock);
}

/* ---- around a login */

enum err pin_guard_begin(struct pin_guard *guard, struct complaint *complaint)
{
	sha256(guard->token, guard->token_count, guard->token_hash);
	guard->record = locate_record(guard);

	bool is_server = guard->memory != NULL;
	guard->lock = guard->folder && !is_server ? take_lock(guard->folder) : -1;

	enum err err = check_pin(guard, complaint);
	if (err != ERR_OK)
		release_lock(guard);
	return err;
}

static enum err record_refusal(const struct pin_guard *guard, struct complaint *complaint)
{
	if (guard->memory) {
		secret_destroy(guard->memory->pin);
		guard->memory->pin = secret_copy(guard->pin);
		memcpy(guard->memory->token_hash, guard->token_hash, SHA256_SIZE);
	}

	if (!guard->folder || file_write(guard->record.text, "", 0, 0600) == ERR_OK)
		return ERR_OK;

	const char *reason = strerror(errno);
	return complain(
		complaint, ERR_CONFIG,
		"the PIN is wrong%s, and that cannot be recorded in %s: %s; correct the PIN "
		"before the command runs again",
		secret_name_origin(guard->pin).text, guard->folder, reason);
}

enum err pin_guard_end(struct pin_guard *guard, enum pin_outcome outcome,
                       struct complaint *complaint)
{
	enum err err = ERR_OK;
	if (outcome == PIN_OUTCOME_REFUSED && guard->pin->origin)
		err = record_refusal(guard, complaint);
	if (outcome == PIN_OUTCOME_ACCEPTED && guard->folder)
		unlink(guard->record.text);

	if (guard->memory)
		guard->memory->has_sent = true;
	release_lock(guard);
	return err;
}

/* ---- the folder of a scheduled command */

/* Returns a path that does not exist if the user has no home. */
static struct path create_user_folder(void)
{
	const char *state = secure_getenv("XDG_STATE_HOME"), *home = secure_getenv("HOME");
	struct path folder;
	if (state && *state == '/')
		folder = path_join(state, "craton");
	else if (home && *home == '/')
		folder = path_join(home, ".local/state/craton");
	else
		return path_format("$HOME/.local/state/craton");

	for (int size = 1; folder.text[size - 1]; size++)
		if (folder.text[size] == '/' || !folder.text[size])
			mkdir(path_format("%.*s", size, folder.text).text, 0700);
	return folder;
}

struct path pin_guard_choose_folder(const char *settings_file)
{
	const char *list = secure_getenv("STATE_DIRECTORY");
	if (list) {
		struct path of_unit = path_format("%.*s", (int)strcspn(list, ":"), list);
		if (can_record_in(of_unit.text))
			return of_unit;
	}

	if (!settings_file)
		return create_user_folder();

	/* The settings may come from a pipe in /dev. */
	struct stat settings;
	struct path beside = path_parent(path_absolute(settings_file).text);
	if (stat(settings_file, &settings) == 0 && S_ISREG(settings.st_mode) &&
	    can_record_in(beside.text))
		return beside;

	struct path of_user = create_user_folder();
	return can_record_in(of_user.text) ? of_user : beside;
}
