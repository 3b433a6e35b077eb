/* The parts of `cratond join`, without a cluster: the id that a node gets, the process that waits
 * for its child, and the one that a later start ends. */
#include "common/base/state/state_folder.h"
#include "tools/commands/detach.h"
#include "node/daemon/node_id.h"
#include "node/daemon/daemon.h"
#include "tests/check.h"
#include "tests/unit/raft/scratch.h"
#include <signal.h>
#include <sys/wait.h>

static struct scratch folder;

static struct node_config config_make(int64_t id)
{
	static struct node_founder founder = { .name = (char *)"c", .id = 3 };
	return (struct node_config){ .file = (char *)"c.conf",
		                     .name = (char *)"c",
		                     .state_folder = folder.path,
		                     .id = id,
		                     .founders = &founder,
		                     .founder_count = 1,
		                     .stop_ms = 1000 };
}

static void a_founder_finds_its_id_in_its_section(void)
{
	struct complaint why = { "" };
	scratch_make(&folder);
	struct node_config config = config_make(0);
	CU_ASSERT_EQUAL(node_id_find(&config, &why), ERR_OK);
	CU_ASSERT_EQUAL(config.id, 3);
	CU_ASSERT(!config.has_joined);
	scratch_remove(&folder);
}

static void the_id_that_the_cluster_gave_counts_more_than_founders(void)
{
	struct complaint why = { "" };
	scratch_make(&folder);
	struct node_config config = config_make(0), later = config_make(0),
			   contrary = config_make(3);
	CU_ASSERT_EQUAL(node_id_keep(&config, 5, &why), ERR_OK);
	CU_ASSERT_EQUAL(node_id_find(&later, &why), ERR_OK);
	CU_ASSERT_EQUAL(later.id, 5);
	CU_ASSERT(later.has_joined);
	/* [node] id was left from the node that this one replaces */
	CU_ASSERT_EQUAL(node_id_find(&contrary, &why), ERR_OK);
	CU_ASSERT_EQUAL(contrary.id, 5);
	scratch_remove(&folder);
}

static void a_node_without_an_id_is_told_how_to_join(void)
{
	struct complaint why = { "" };
	scratch_make(&folder);
	struct node_config config = config_make(0);
	config.founder_count = 0;
	CU_ASSERT_EQUAL(node_id_find(&config, &why), ERR_OK);
	CU_ASSERT_EQUAL(node_id_require(&config, &why), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "cratond -c c.conf join"));
	scratch_remove(&folder);
}

/* ---- detaching */

static int run_job(int (*run)(void *context, struct detach_link *link), void *context)
{
	return detach_run(&(struct detach_job){ .run = run, .context = context });
}

static int end_with(void *context, struct detach_link *link)
{
	(void)link;
	return *(int *)context;
}

static int be_killed(void *context, struct detach_link *link)
{
	(void)context, (void)link;
	return raise(SIGKILL);
}

/* Goes on until a later start ends it. */
static int offer_takeover(void *context, struct detach_link *link)
{
	const struct node_config *config = context;
	struct complaint why;
	if (takeover_offer(config, &why) != ERR_OK)
		return 1;
	detach_complete(link);
	for (;;)
		pause();
}

static void parent_exits_with_the_status_of_its_child(void)
{
	int failed = 78, early = 0;
	CU_ASSERT_EQUAL(run_job(end_with, &failed), 78);
	/* it has not detached, so nothing serves */
	CU_ASSERT_NOT_EQUAL(run_job(end_with, &early), 0);
	CU_ASSERT_EQUAL(run_job(be_killed, NULL), 128 + SIGKILL);
}

static void a_later_start_ends_the_process_in_the_background(void)
{
	scratch_make(&folder);
	struct node_config config = config_make(3);
	CU_ASSERT_EQUAL(takeover_find(&config), 0);
	CU_ASSERT_EQUAL_FATAL(run_job(offer_takeover, &config), 0);
	pid_t pid = takeover_find(&config);
	CU_ASSERT_FATAL(pid > 0);
	takeover_take(&config);
	CU_ASSERT_EQUAL(takeover_find(&config), 0);
	CU_ASSERT_EQUAL(waitpid(pid, NULL, WNOHANG), pid);
	scratch_remove(&folder);
}

TESTS("joining", SAY(a_founder_finds_its_id_in_its_section),
      SAY(the_id_that_the_cluster_gave_counts_more_than_founders),
      SAY(a_node_without_an_id_is_told_how_to_join), SAY(parent_exits_with_the_status_of_its_child),
      SAY(a_later_start_ends_the_process_in_the_background))
