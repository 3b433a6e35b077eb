#include "common/base/log/log_history.h"
#include "tests/check.h"
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

static struct log_event events[LOG_HISTORY_MAX + 1];

static void history_has_info_and_above_from_its_start(void)
{
	log_error("node", "too early");
	CU_ASSERT_EQUAL(log_history_read(events, LOG_HISTORY_MAX), 0);
	log_history_start();
	log_debug("node", "too fine");
	log_info("raft", "peer connected name=%s", "a b");
	CU_ASSERT_EQUAL(log_history_read(events, LOG_HISTORY_MAX), 1);
	CU_ASSERT_STRING_EQUAL(log_level_name(events[0].level), "info");
	CU_ASSERT_STRING_EQUAL(events[0].module, "raft");
	CU_ASSERT_STRING_EQUAL(events[0].text, "peer connected name=\"a b\"");
}

static void *log_many(void *unused)
{
	for (int i = 1; i <= 450; i++)
		log_warn("node", "line n=%d", i);
	return unused;
}

static void history_keeps_the_newest_lines_in_order(void)
{
	pthread_t thread;
	log_history_start();
	CU_ASSERT_EQUAL_FATAL(pthread_create(&thread, NULL, log_many, NULL), 0);
	log_history_read(events, LOG_HISTORY_MAX); /* for the thread sanitizer */
	AWAIT_THREAD(thread, NULL);
	CU_ASSERT_EQUAL(log_history_read(events, LOG_HISTORY_MAX + 1), LOG_HISTORY_MAX);
	CU_ASSERT_STRING_EQUAL(events[0].text, "line n=251");
	CU_ASSERT_EQUAL(log_history_read(events, 2), 2);
	CU_ASSERT_STRING_EQUAL(events[0].text, "line n=449");
	CU_ASSERT_STRING_EQUAL(events[1].text, "line n=450");
}

static void forked_child_has_no_history(void)
{
	int status = -1;
	log_history_start();
	pid_t pid = fork();
	log_info("node", "forked");
	if (pid == 0)
		_exit((int)log_history_read(events, 1));
	AWAIT("the child to end", waitpid(pid, &status, WNOHANG) == pid);
	CU_ASSERT_EQUAL(status, 0);
}

TESTS("base/log/log_history", SAY(history_has_info_and_above_from_its_start),
      SAY(history_keeps_the_newest_lines_in_order), SAY(forked_child_has_no_history))
