/* The domain keys: made in the first node's token, then carried to the others'. Each node that
 * enrols makes its transport key at the same time as the others; they are admitted one by one. */
#include "common/base/path.h"
#include "tools/cli/dev/dev.h"
#include "tools/cli/dev/dev_tool.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

enum { END_READ, END_WRITE };

struct domain_task {
	const struct dev_node *node;
	char config[DEV_PATH_MAX + 64], so_pin[DEV_PATH_MAX + 64], log[DEV_PATH_MAX + 64];
	const char *argv[11];
	struct child child;
	int streams[2];            /* its stdin and stdout */
	pid_t pid;
	int request[2], answer[2]; /* pipes: from the node that enrols, and to it */
};

/* `level_option` is the option that takes the level `user`, or NULL. A trial accepts every token, because the PINs lie beside it. */
static void task_init(struct domain_task *task, const struct dev *dev, const struct dev_programs *programs,
                      const struct dev_node *node, const char *deed, const char *level_option)
{
	*task = (struct domain_task){ .node = node, .pid = -1, .streams = { -1, -1 }, .request = { -1, -1 }, .answer = { -1, -1 } };
	snprintf(task->config, sizeof task->config, "%s", dev_path(dev, node, "cratond.conf"));
	snprintf(task->so_pin, sizeof task->so_pin, "%s", dev_path(dev, node, "token.so-pin"));
	snprintf(task->log, sizeof task->log, "%s", dev_path(dev, node, "domain.log"));
	memcpy(task->argv, (const char *[11]){ programs->cratond, "-c", task->config, "domain", deed, "--so-pin-file",
	                                       task->so_pin, level_option, "user", NULL }, sizeof task->argv);
	task->child = (struct child){ .argv = task->argv, .fds = task->streams, .fd_count = 2, .log = task->log };
}

static void close_one(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

static void task_close(struct domain_task *task)
{
	for (int end = 0; end < 2; end++) {
		close_one(&task->request[end]);
		close_one(&task->answer[end]);
	}
}

static enum err enrol_begin(struct domain_task *task, struct complaint *complaint)
{
	if (pipe2(task->request, O_CLOEXEC) != 0 || pipe2(task->answer, O_CLOEXEC) != 0)
		return complain(complaint, ERR_IO, "a pipe: %s", strerror(errno));
	task->streams[STDIN_FILENO] = task->answer[END_READ];
	task->streams[STDOUT_FILENO] = task->request[END_WRITE];
	task->pid = child_start(&task->child);
	if (task->pid < 0)
		return complain(complaint, ERR_IO, "node %s: %s", task->node->name, strerror(errno));
	close_one(&task->answer[END_READ]);
	close_one(&task->request[END_WRITE]);
	return ERR_OK;
}

/* The first node answers the request of the one that enrols. */
static enum err admit(struct domain_task *task, const struct dev *dev, const struct dev_programs *programs,
                      struct complaint *complaint)
{
	struct domain_task host;
	struct path what = path_format("admitting node %s to the domain", task->node->name);
	task_init(&host, dev, programs, &dev->nodes[0], "admit", "--accept-level");
	host.argv[9] = "--paired";
	host.streams[STDIN_FILENO] = task->request[END_READ];
	host.streams[STDOUT_FILENO] = task->answer[END_WRITE];
	return dev_tool_wait(&host.child, child_start(&host.child), what.text, complaint);
}

/* Also when something failed: nothing that was started is left alone. */
static enum err enrol_end(struct domain_task *task, enum err err, struct complaint *complaint)
{
	struct path what = path_format("enrolling node %s in the domain", task->node->name);
	task_close(task);
	if (task->pid < 0)
		return err;
	enum err waited = dev_tool_wait(&task->child, task->pid, what.text, err == ERR_OK ? complaint : NULL);
	return err == ERR_OK ? waited : err;
}

static enum err enrol_all(const struct dev *dev, const struct dev_programs *programs, struct complaint *complaint)
{
	static struct domain_task tasks[DEV_NODES_MAX];
	enum err err = ERR_OK;
	for (size_t i = 1; i < dev->node_count; i++)
		task_init(&tasks[i], dev, programs, &dev->nodes[i], "enroll", dev_has_nss(&dev->nodes[i]) ? "--level" : NULL);
	for (size_t i = 1; err == ERR_OK && i < dev->node_count; i++)
		err = enrol_begin(&tasks[i], complaint);
	for (size_t i = 1; i < dev->node_count; i++) {
		if (err == ERR_OK)
			err = admit(&tasks[i], dev, programs, complaint);
		err = enrol_end(&tasks[i], err, complaint);
	}
	return err;
}

enum err dev_make_domain(const struct dev *dev, const struct dev_programs *programs, struct complaint *complaint)
{
	struct domain_task task;
	task_init(&task, dev, programs, &dev->nodes[0], "create", dev_has_nss(&dev->nodes[0]) ? "--level" : "--accept-level");
	enum err err = dev_tool_wait(&task.child, child_start(&task.child), "making the domain", complaint);
	return err == ERR_OK ? enrol_all(dev, programs, complaint) : err;
}
