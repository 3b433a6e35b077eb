/* The last step of `craton spare create`: the check of `cratond domain show BACKUP`, with a backup
 * that is fetched for it, and the record of the result. */
#include "backend/worker/worker.h"
#include "common/base/child.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "node/daemon/daemon.h"
#include "tools/commands/backup_check.h"
#include "tools/commands/domain/domain_private.h"
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

/* The child's exit statuses differ from those with which a module might end the process. */
#define CHECK_PASSED 100
#define CHECK_FAILED 101

/* The file has no name, so that no backup stays behind near the token. */
static enum err fetch_backup(struct domain_invocation *task)
{
	FILE *file = tmpfile();
	task->backup = file ? dup(fileno(file)) : -1;
	if (file)
		fclose(file);
	if (task->backup < 0)
		return complain(&task->complaint, ERR_IO, "no temporary file can be made: %s",
		                strerror(errno));

	const char *argv[] = { "craton", "-c", task->options->from, "backup", "fetch", NULL };
	if (domain_run_craton(argv, task->backup) != 0 || lseek(task->backup, 0, SEEK_SET) != 0)
		return complain(&task->complaint, ERR_CLOSED, "no backup could be fetched");
	return ERR_OK;
}

/* Returns the backup's domain in `id`. */
static enum err verify_backup(struct domain_invocation *task, struct token *token,
                              struct hex_text *id)
{
	struct domain *domain = NULL;
	uint8_t hash[SHA256_SIZE];
	enum err err = backup_open_domain(token, task->backup, &domain, &task->complaint);
	if (err != ERR_OK)
		return err;

	*id = hex_format(domain_id(domain), DOMAIN_ID_SIZE);
	err = backup_verify(domain, task->backup, "the backup", hash, &task->complaint);
	domain_close(domain);
	return err;
}

void domain_withdraw_spare_check(const char *name, const char *serial,
                                 const struct domain_options *options)
{
	const char *argv[] = { "craton",   "-c",   options->from, "spare", "passed", name,
		               "--serial", serial, "--date",      "never", NULL };
	fflush(stdout);
	if (domain_run_craton(argv, STDERR_FILENO) != 0)
		fprintf(stderr,
		        "cratond: warning: status may still show an earlier check of %s as "
		        "passed\n",
		        name);
}

static enum err check_and_record(struct domain_invocation *task)
{
	struct token *token = NULL;
	enum err err = fetch_backup(task);
	if (err == ERR_OK)
		err = token_open(&task->token, &token, &task->complaint);
	if (err != ERR_OK)
		return err;

	CK_TOKEN_INFO info = token_info(token);
	struct path serial = path_format("%s", TOKEN_TEXT(info.serialNumber));
	struct hex_text id;
	err = verify_backup(task, token, &id);
	token_close(token);

	if (err == ERR_OK)
		err = backup_trial_run(task->config, &task->token, task->backup, "the backup",
		                       &task->complaint);
	if (err != ERR_OK) {
		domain_withdraw_spare_check(task->config->name, serial.text, task->options);
		return err;
	}

	const char *argv[] = { "craton",   "-c",        task->options->from,
		               "spare",    "passed",    task->config->name,
		               "--serial", serial.text, "--domain",
		               id.text,    NULL };
	if (domain_run_craton(argv, STDERR_FILENO) != 0)
		return complain(&task->complaint, ERR_CLOSED, "the result is not recorded");
	return ERR_OK;
}

static int run_check(void *context)
{
	struct domain_invocation *task = context;
	if (check_and_record(task) == ERR_OK)
		return CHECK_PASSED;

	fflush(stdout);
	fprintf(stderr, "cratond: %s\n", task->complaint.text);
	return CHECK_FAILED;
}

static bool has_module_crashed(const struct child_end *end)
{
	if (end->status == CHECK_PASSED || end->status == CHECK_FAILED ||
	    end->status == CHILD_NOT_STARTED)
		return false;
	return worker_classify_exit(end) != WORKER_KILLED;
}

/* The token's module may crash, so a child loads it. */
int domain_check_spare(const struct node_config *config, const char *serial,
                       const struct domain_options *options)
{
	struct domain_invocation task = { .config = config,
		                          .options = options,
		                          .backup = -1,
		                          .token = node_config_token(config, config->token_pin) };
	fflush(stdout);
	const struct child child = { .run = run_check, .context = &task, .orphan_signal = SIGTERM };
	struct child_end end = child_wait(child_start(&child));
	if (has_module_crashed(&end)) {
		fprintf(stderr, "cratond: the token's module crashed: the check %s\n", end.text);
		domain_withdraw_spare_check(config->name, serial, options);
	}

	bool has_passed = end.status == CHECK_PASSED;
	json_put_bool(json_result(), "checked", has_passed);
	if (has_passed) {
		printf("It opens a backup of the cluster, and the check is recorded.\n");
		return EX_OK;
	}

	enum err err = complain(&task.complaint, ERR_TOKEN,
	                        "spare token %s has not passed its check, so do not rely on it; "
	                        "repeat this command, or run `cratond -c %s domain show BACKUP`",
	                        config->name, shell_word_quote(config->file).text);
	fflush(stdout);
	return exit_report(err, &task.complaint);
}
