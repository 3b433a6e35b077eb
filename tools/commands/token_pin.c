#include "common/base/write/draft.h"
#include "common/base/path.h"
#include "common/base/pin/pin_input.h"
#include "tools/commands/commands_private.h"
#include "common/base/text/shell_word.h"
#include "common/base/state/state_folder.h"
#include "node/config/service_user.h"
#include "node/config/so_pin_guard.h"
#include "node/pin/pin_check.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

/* The secrets as the service would get them, read while the process may still be root. */
struct held_secrets {
	struct pin_file file;
	struct id stamp;
	struct secret *cluster_secret, *pin; /* NULL: it cannot be read */
};

static void hold_secrets(const struct node_config *config, struct held_secrets *out)
{
	struct node_config copy = *config;
	pin_file_find(config, &out->file);
	out->stamp = pin_file_stamp(out->file.path);
	service_user_hold_secrets(&copy);
	out->cluster_secret = copy.cluster_secret;
	out->pin = copy.token_pin;
}

static void release_secrets(struct held_secrets *held)
{
	secret_destroy(held->cluster_secret);
	secret_destroy(held->pin);
}

/* ---- --check */

static enum err review_pin(const struct node_config *config, const struct held_secrets *held,
                           struct complaint *complaint)
{
	const struct pin_check check = { config, held->cluster_secret, held->pin,
		                         .file_stamp = held->stamp };
	const char *source = held->file.kind == PIN_FILE_NONE ? config->file : held->file.path;
	struct complaint why = { "" };
	enum pin_verdict verdict = pin_check_run(&check, &why);
	if (verdict == PIN_UNCHECKED)
		fprintf(stderr, "cratond: warning: the token's PIN was not checked: %s\n",
		        why.text);
	if (verdict == PIN_BLOCKED)
		return complain(complaint, ERR_CONFIG, "%s: the node could not start: %s",
		                config->file, why.text);
	if (verdict == PIN_REFUSED)
		return complain(complaint, ERR_CONFIG,
		                "%s: %s. To store the token's current PIN, run: cratond -c %s pin",
		                source, why.text, shell_word_quote(config->file).text);
	return ERR_OK;
}

enum err token_pin_review(const struct node_config *config, struct complaint *complaint)
{
	struct held_secrets held;
	uid_t caller = geteuid();
	hold_secrets(config, &held);
	enum err err = node_config_review(config, complaint);
	if (err == ERR_OK)
		err = service_user_assume(config, caller, complaint);
	if (err == ERR_OK && config->pin_check_ms && held.cluster_secret && held.pin &&
	    state_folder_is_claimed(config->state_folder))
		err = review_pin(config, &held, complaint);
	release_secrets(&held);
	return err;
}

/* ---- pin */

static enum err check_pin_file(const struct node_config *config, const struct held_secrets *held,
                               struct complaint *complaint)
{
	if (held->file.kind == PIN_FILE_NONE)
		return complain(complaint, ERR_CONFIG,
		                "%s: the token's PIN is not in a file that this command knows "
		                "([token] pin_file, or token.pin in "
		                "/etc/craton/NAME); change it with the token's own tool, and where "
		                "the service gets it from",
		                config->file);

	const char *path = held->file.path;
	struct stat status;
	if (lstat(path, &status) != 0)
		return complain(complaint, ERR_CONFIG,
		                "%s: %s; write the token's PIN into it, with mode 0600", path,
		                strerror(errno));
	if (!S_ISREG(status.st_mode))
		return complain(complaint, ERR_CONFIG,
		                "%s is not a regular file; change the PIN with the token's own "
		                "tool, and in the file behind it",
		                path);
	if (!held->cluster_secret || access(path, R_OK) != 0)
		return complain(complaint, ERR_CONFIG,
		                "%s or the cluster secret cannot be read; run the command as root, "
		                "or see `cratond -c %s --check`",
		                path, shell_word_quote(config->file).text);
	return ERR_OK;
}

static enum err read_new_pin(const struct node_config *config, const char *file,
                             struct secret **out, struct complaint *complaint)
{
	char question[128];
	snprintf(question, sizeof question, "New user PIN of the token of node %.64s",
	         config->name);
	const struct pin_input input = { .file = file, .question = question, .form = PIN_FORM_NEW };
	return pin_input_read(&input, out, complaint);
}

/* Written before the token changes, so that a full or read-only disk stops the command in time. */
static enum err stage_pin(const char *path, const struct secret *pin, struct file_draft *out,
                          struct complaint *complaint)
{
	struct secret *line = secret_create(NULL, pin->size + 1);
	if (!line)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	memcpy(line->data, pin->data, pin->size);
	line->data[pin->size] = '\n';

	const struct file_options options = { FILE_ACCESS(0600, FILE_KEEP_OWNER),
		                              .refuses_link = true };
	enum err err = ERR_OK;
	if (!file_draft_write(path, (struct bytes){ line->data, line->size }, &options, out))
		err = complain(complaint, ERR_IO, "%s: cannot be written: %s; nothing was changed",
		               path, file_strerror(errno));
	secret_destroy(line);
	return err;
}

static enum err install_pin(const char *path, struct file_draft *draft, struct complaint *complaint)
{
	if (file_draft_commit(draft))
		return ERR_OK;

	if (!draft->is_committed)
		return complain(complaint, ERR_IO,
		                "the token has the new PIN, but %s cannot be replaced: %s; write "
		                "the new PIN into it",
		                path, file_strerror(errno));
	return complain(complaint, ERR_IO,
	                "the token has the new PIN, but the folder of %s cannot be synced: "
	                "%s; check the disk, and repeat the command with the same PIN",
	                path, strerror(errno));
}

static enum err become_service_user(const struct node_config *config, struct complaint *complaint)
{
	return service_user_assume(config, geteuid(), complaint);
}

static enum err change_token(const struct pin_check *check, const char *file,
                             struct complaint *complaint)
{
	struct complaint why = { "" };
	enum pin_verdict verdict = pin_check_run(check, &why);
	if (verdict == PIN_ACCEPTED)
		return ERR_OK;
	if (verdict == PIN_REFUSED)
		return complain(complaint, ERR_CONFIG,
		                "the token refuses both the PIN in %s and the new one, and nothing "
		                "was changed; run the command again "
		                "with the PIN that the token has now",
		                file);
	return complain(complaint, verdict == PIN_BLOCKED ? ERR_CONFIG : ERR_TOKEN,
	                "%s; %s is unchanged, and the command can be repeated", why.text, file);
}

static void print_next_step(const struct pin_file *file, bool is_node_running)
{
	struct path folder = path_parent(file->path);
	const char *verb = is_node_running ? "restart" : "start";
	json_put_text(json_result(), "pin_file", file->path);
	printf("The token and %s have the new PIN.\n", file->path);
	if (file->kind == PIN_FILE_CREDENTIAL && sd_booted() > 0)
		printf("The service reads it when it starts. Run: systemctl %s cratond@%s\n", verb,
		       shell_word_quote(basename(folder.text)).text);
	else
		printf("Now %s the node.\n", verb);
}

/* Not by state_folder_lock, which would make root the owner of a new lock file. */
static bool is_folder_locked(const char *state_folder)
{
	int fd = open(path_format("%s/node.lock", state_folder).text,
	              O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return false;
	bool is_locked = flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
	close(fd);
	return is_locked;
}

static enum err change_pin(const struct node_config *config, const struct held_secrets *held,
                           const struct secret *new_pin, struct complaint *complaint)
{
	const char *path = held->file.path;
	struct file_draft draft = { .name = "" };
	enum err err = stage_pin(path, new_pin, &draft, complaint);
	struct path staged = path_join(path_parent(path).text, draft.name);

	const struct pin_check check = { config,
		                         held->cluster_secret,
		                         held->pin,
		                         .file_stamp = pin_file_stamp(staged.text),
		                         .new_pin = new_pin,
		                         .is_node_running = is_folder_locked(config->state_folder),
		                         .switch_user = become_service_user };
	if (err == ERR_OK)
		err = change_token(&check, path, complaint);
	if (err == ERR_OK)
		err = install_pin(path, &draft, complaint);
	if (err == ERR_OK)
		print_next_step(&held->file, check.is_node_running);
	file_draft_close(&draft);
	return err;
}

int token_pin_run(const struct options *options)
{
	const struct node_config *config = options->config;
	struct complaint complaint = { "" };
	struct held_secrets held;
	struct secret *new_pin = NULL;
	hold_secrets(config, &held);
	enum err err = check_pin_file(config, &held, &complaint);
	if (err == ERR_OK)
		err = read_new_pin(config, options->new_pin_file, &new_pin, &complaint);
	if (err == ERR_OK)
		err = change_pin(config, &held, new_pin, &complaint);
	secret_destroy(new_pin);
	release_secrets(&held);
	return exit_report(err, &complaint);
}

/* ---- token allow-so-pin */

int token_allow_so_pin_run(const struct options *options)
{
	const struct node_config *config = options->config;
	struct complaint complaint = { "" };
	bool was_set = so_pin_guard_is_set(config->state_folder);

	enum err err = was_set ? so_pin_guard_allow(config->state_folder, &complaint) : ERR_OK;
	if (err != ERR_OK)
		return exit_report(err, &complaint);

	json_put_bool(json_result(), "changed", was_set);
	if (was_set)
		printf("Node %s passes SO PINs to its token again, until one is wrong.\n"
		       "The token still counts the wrong one. Only a login with the right SO PIN "
		       "resets that count.\n",
		       config->name);
	else
		printf("Node %s holds back no SO PINs; nothing was changed.\n", config->name);
	return exit_status(ERR_OK);
}
