/* Whether the token's module can be loaded. It is a vendor's code: a worker loads it, and does not call it. */
#include "backend/worker/worker.h"
#include "node/config/config_private.h"
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LOAD_MS 20000

struct module_check {
	const char *module;
	struct complaint why; /* empty: it was loaded */
};

/* The module's own output is not for the operator. */
static void load_module(void *context)
{
	struct module_check *check = context;
	int nowhere = open("/dev/null", O_RDWR | O_CLOEXEC);
	dup2(nowhere, STDIN_FILENO);
	dup2(nowhere, STDOUT_FILENO);
	dup2(nowhere, STDERR_FILENO);
	if (token_check_module(check->module, &check->why) != ERR_OK)
		worker_send(TOKEN_WORK_LONG, check->why.text, strlen(check->why.text));
}

static void receive_complaint(void *context, struct cursor message)
{
	struct module_check *check = context;
	snprintf(check->why.text, sizeof check->why.text, "%.*s", (int)message.size, (const char *)message.data);
}

enum err config_try_module(const char *module, struct complaint *complaint)
{
	struct module_check check = { module, { "" } };
	const struct worker_job job = { .run = load_module, .limits_ms[TOKEN_WORK_LONG] = LOAD_MS, .receive = receive_complaint, .context = &check };
	struct worker_end end;
	enum err err = worker_run(&job, &end, complaint);
	if (err != ERR_OK)
		return err;
	if (end.outcome == WORKER_HUNG)
		return complain(complaint, ERR_CONFIG, "%s did not finish loading within %d s", module, LOAD_MS / 1000);
	if (*check.why.text)
		return complain(complaint, ERR_CONFIG, "%s", check.why.text);
	return end.outcome == WORKER_DONE ? ERR_OK : complain(complaint, ERR_CONFIG, "%s crashed or exited while it was loaded (%s)", module, end.text);
}
