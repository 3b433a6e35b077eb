/* craton dev status. */
#include "tools/cli/dev/dev_run.h"
#include "tools/cli/dev/dev_tpm.h"
#include "tools/cli/status.h"
#include <string.h>

_Static_assert(STATUS_COLUMNS + 3 <= TABLE_COLUMNS_MAX, "the table is too narrow");

/* The operator may have deleted a node's section from admin.conf, for example after its removal. */
static const struct view_member *find_member(const struct cluster_view *view,
                                             const struct dev_node *node)
{
	static const struct view_member unlisted = {
		.answer.complaint = "admin.conf has no [member] section for this node"
	};
	for (size_t i = 0; i < view->count; i++)
		if (view->members[i].answer.is_listed &&
		    strcmp(view_get_node(&view->members[i]), node->name) == 0)
			return &view->members[i];
	return &unlisted;
}

static bool is_serving(const struct cluster_status *status, const struct dev_node *node)
{
	const struct view_member *member = find_member(&status->view, node);
	return member->answer.is_listed &&
	       member_is_serving(&status->replies[member - status->view.members]);
}

static bool is_tpm_running(const struct dev *dev, const struct dev_node *node)
{
	return dev_tpm_control(dev, "check", node, NULL) == ERR_OK;
}

static void print_table(const struct dev *dev, const struct process_status *processes,
                        const struct cluster_view *view)
{
	static struct table table;
	table_init(&table, "NODE PID PROCESS " STATUS_TITLES);
	for (size_t i = 0; i < dev->node_count; i++) {
		table_add(&table, "%s", dev->nodes[i].name);
		if (processes[i].pid)
			table_add(&table, "%d", (int)processes[i].pid);
		else
			table_add(&table, "-");
		table_add(&table, "%s", process_state_names[processes[i].state]);
		cluster_status_add_cells(&table, view, find_member(view, &dev->nodes[i]));
	}
	table_print(&table, stdout);
	status_print_lines(stdout, view, true);
	for (size_t i = 0; i < dev->node_count; i++)
		if (dev_has_tpm(dev, &dev->nodes[i]))
			printf(DEV_TPM_PREFIX "%s: %s\n", dev->nodes[i].name,
			       is_tpm_running(dev, &dev->nodes[i]) ? "running" : "not running");
	if (dev->kmip.client_port)
		printf("KMIP at 127.0.0.1:%d: %s\n", (int)dev->kmip.client_port,
		       dev_kmip_is_serving(dev) ? "serving" : "not serving");
}

static void print_json(const struct dev *dev, const struct process_status *processes,
                       const struct cluster_view *view)
{
	json_t *document = json_object();
	json_put_text(document, "dir", dev->dir);
	json_t *nodes = json_put(document, "nodes", json_array());
	for (size_t i = 0; i < dev->node_count; i++) {
		json_t *object = json_append(nodes, json_object());
		json_put_text(object, "name", dev->nodes[i].name);
		json_put_signed(object, "pid", processes[i].pid);
		json_put_text(object, "process", process_state_names[processes[i].state]);
		json_put_unsigned(object, "restarts", processes[i].restarts);
		json_put_text(object, "ending", processes[i].ending);
		if (dev_has_tpm(dev, &dev->nodes[i]))
			json_put_bool(object, "tpm_running", is_tpm_running(dev, &dev->nodes[i]));
		status_add_member_json(object, view, find_member(view, &dev->nodes[i]));
	}
	if (dev->kmip.client_port) {
		json_put_signed(document, "kmip_port", dev->kmip.client_port);
		json_put_bool(document, "kmip_serving", dev_kmip_is_serving(dev));
	}
	json_print(document);
}

/* A cluster that is not running has a status too. */
static void status_of_stopped(const struct dev *dev, struct process_status *processes)
{
	for (size_t i = 0; i < dev->node_count; i++)
		processes[i] = (struct process_status){ .state = PROCESS_STOPPED };
}

COMMAND(dev_status_run)(const struct options *options, struct complaint *complaint)
{
	struct process_status processes[DEV_NODES_MAX];
	struct cluster_status status;
	struct admin admin;
	struct dev dev = { 0 };
	enum err err = dev_open(options, &dev, complaint);
	if (err == ERR_OK)
		err = admin_conf_open(dev_path(&dev, NULL, "admin.conf"), IDENTITY_ADMIN, &admin,
		                      complaint);
	if (err != ERR_OK) {
		dev_release(&dev);
		return err;
	}
	if (control_status(&dev, processes, NULL) != ERR_OK)
		status_of_stopped(&dev, processes);
	err = cluster_status_fetch(&admin, &status, complaint);
	if (err == ERR_OK)
		(options->json ? print_json : print_table)(&dev, processes, &status.view);
	for (size_t i = 0; err == ERR_OK && i < dev.node_count; i++)
		if (!is_serving(&status, &dev.nodes[i]) &&
		    !dev_has_left(&dev, &dev.nodes[i], &processes[i]))
			err = ERR_NOT_YET; /* without a complaint: the table says why */
	if (err == ERR_OK && dev.kmip.client_port && !dev_kmip_is_serving(&dev))
		err = ERR_NOT_YET;
	cluster_status_release(&status);
	admin_close(&admin);
	dev_release(&dev);
	return err;
}
