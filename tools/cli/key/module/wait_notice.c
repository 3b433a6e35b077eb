#include "tools/cli/key/module/wait_notice.h"
#include "common/base/wait.h"
#include <stdio.h>

#define SILENCE_MS 3000

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t ended = PTHREAD_COND_INITIALIZER;
static pthread_t thread;

/* The settings of the call in progress, or NULL if there is no thread. */
static const struct client_config *waiting;

static void *print_when_due(void *unused)
{
	deadline_ms deadline = deadline_in(SILENCE_MS);
	pthread_mutex_lock(&lock);
	while (waiting && !deadline_passed(deadline))
		wait_until(&ended, &lock, deadline);

	if (waiting)
		fprintf(stderr,
		        "craton: waiting up to %lld s for the cluster ([recovery] wait in %s); "
		        "`craton doctor` shows the cause\n",
		        (long long)(waiting->recovery_wait_ms / 1000), waiting->file);
	pthread_mutex_unlock(&lock);
	return unused;
}

void wait_notice_begin(const struct client_config *config)
{
	if (config->recovery_wait_ms <= SILENCE_MS)
		return;

	waiting = config;
	if (pthread_create(&thread, NULL, print_when_due, NULL) != 0)
		waiting = NULL;
}

void wait_notice_end(void)
{
	if (!waiting)
		return;

	pthread_mutex_lock(&lock);
	waiting = NULL;
	pthread_cond_signal(&ended);
	pthread_mutex_unlock(&lock);
	pthread_join(thread, NULL);
}
