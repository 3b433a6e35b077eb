/* craton dev start | add | kill | stop | destroy. */
#include "tools/cli/dev/dev.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/base/pin/pin_input.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/dev/dev_resident.h"
#include "tools/cli/dev/dev_run.h"
#include "tools/cli/dev/dev_tpm.h"
#include "tools/cli/slot/slots.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* A cluster that is there, and a command's hold on it: two must not make, start, stop or
 * destroy it at once. */
struct locked_dev {
	struct dev dev;
	int fd;
};

static void held_let_go(struct locked_dev *held)
{
	if (held->fd >= 0)
		close(held->fd);
	held->fd = -1;
}

static enum err held_lock(const char *dir, struct locked_dev *held, struct complaint *complaint)
{
	held->fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (held->fd < 0)
		return complain(complaint, ERR_NOT_FOUND,
		                "%s: %s; `craton dev start --dir %s` makes a cluster there", dir,
		                strerror(errno), shell_word_quote(dir).text);
	return flock(held->fd, LOCK_EX) == 0
	               ? ERR_OK
	               : complain(complaint, ERR_IO, "%s: cannot be locked: %s", dir,
	                          strerror(errno));
}

static enum err held_open(const struct options *options, struct locked_dev *held,
                          struct complaint *complaint)
{
	char dir[DEV_PATH_MAX];
	*held = (struct locked_dev){ .fd = -1 };
	enum err err = dev_folder(options, dir, complaint);
	if (err == ERR_OK)
		err = held_lock(dir, held, complaint);
	return err == ERR_OK ? dev_load(dir, &held->dev, complaint) : err;
}

static enum err held_close(struct locked_dev *held, enum err err)
{
	if (err == ERR_OK)
		json_put_text(json_result(), "dir", held->dev.dir);
	dev_release(&held->dev);
	held_let_go(held);
	return err;
}

static enum err make_slot(const struct dev *dev, struct complaint *complaint)
{
	struct secret *so_pin = NULL, *pin = NULL;
	struct admin admin;
	enum err err = admin_conf_open(dev_path(dev, NULL, "admin.conf"), IDENTITY_ADMIN, &admin,
	                               complaint);
	if (err != ERR_OK)
		return err;
	err = pin_input_read(&(struct pin_input){ .file = dev_path(dev, NULL, "slot.so-pin") },
	                     &so_pin, complaint);
	if (err == ERR_OK)
		err = pin_input_read(&(struct pin_input){ .file = dev_path(dev, NULL, "slot.pin") },
		                     &pin, complaint);
	if (err == ERR_OK)
		err = slot_create(&admin,
		                  &(struct new_slot){ .label = DEV_SLOT_LABEL,
		                                      .so_pin = so_pin,
		                                      .pin = pin,
		                                      .who.is_open = true },
		                  NULL, complaint);
	secret_destroy(pin);
	secret_destroy(so_pin);
	admin_close(&admin);
	return err;
}

/* From nothing to a running cluster with a slot. A half-made one keeps made = no. */
static enum err make(struct dev *dev, bool has_witness, const struct dev_programs *programs,
                     struct complaint *complaint)
{
	enum err err = dev_save(dev, complaint);
	if (err == ERR_OK)
		err = dev_make_files(dev, programs, complaint);
	if (err == ERR_OK)
		err = dev_make_domain(dev, programs, complaint);
	if (err == ERR_OK)
		err = dev_launch(dev, programs, complaint);
	if (err == ERR_OK)
		err = dev_wait(dev, NULL, complaint);
	if (err == ERR_OK)
		err = make_slot(dev, complaint);
	if (err == ERR_OK && dev->resident != DEV_RESIDENT_NONE)
		err = dev_resident_attach(dev, programs, complaint);
	if (err == ERR_OK && has_witness)
		err = dev_add(dev, &(struct options){ .witness = true }, programs, complaint);
	dev->is_made = err == ERR_OK;
	return err == ERR_OK ? dev_save(dev, complaint) : err;
}

static bool folder_is_empty(const char *dir)
{
	return rmdir(dir) == 0 && mkdir(dir, 0700) == 0;
}

static enum err make_new(const struct options *options, const char *dir, struct locked_dev *held,
                         const struct dev_programs *programs, struct complaint *complaint)
{
	enum err err = ERR_OK;
	if (access(dir, F_OK) == 0 && !folder_is_empty(dir))
		return complain(complaint, ERR_CONFIG,
		                "%s is not empty, and has no cluster made by `craton dev start`; "
		                "choose another --dir",
		                dir);
	if (options->operand)
		return complain(complaint, ERR_NOT_FOUND,
		                "there is no cluster in %s yet; `craton dev start` makes one", dir);
	err = dev_plan(options, dir, &held->dev, complaint);
	if (err == ERR_OK && file_make_folder(dir, 0700) != ERR_OK)
		err = complain(complaint, ERR_IO, "%s cannot be made: %s", dir,
		               file_strerror(errno));
	if (err == ERR_OK)
		err = held_lock(dir, held, complaint);
	if (err != ERR_OK)
		return err;
	err = make(&held->dev, options->witness, programs, complaint);
	if (err != ERR_OK)
		(void)dev_halt(&held->dev, NULL); /* `err` is the error to report */
	return err;
}

static enum err start_existing(const struct options *options, struct locked_dev *held,
                               const struct dev_programs *programs, struct complaint *complaint)
{
	struct dev *dev = &held->dev;
	const struct dev_node *tpm_node = dev_tpm_find_node(dev, options->operand);
	const struct dev_node *only = options->operand && !tpm_node
	                                      ? dev_find_node(dev, options->operand, complaint)
	                                      : NULL;
	enum err err = ERR_OK;
	if (options->operand && !only && !tpm_node)
		return ERR_NOT_FOUND;
	if (!dev->is_made)
		return complain(complaint, ERR_CONFIG,
		                "the cluster in %s was not set up completely; run `craton dev "
		                "destroy --dir %s`, then start again",
		                dev->dir, shell_word_quote(dev->dir).text);
	if (options->nodes || options->module || options->token || options->transport)
		return complain(complaint, ERR_CONFIG,
		                "%s has a cluster already, whose settings cannot be changed; leave "
		                "out --nodes, --module, --token and --transport",
		                dev->dir);
	if (options->resident)
		return complain(
			complaint, ERR_CONFIG,
			"%s has a cluster already; leave out --resident, or choose another --dir",
			dev->dir);
	if (options->no_copying && !dev->forbids_copying)
		return complain(
			complaint, ERR_CONFIG,
			"%s has a cluster already; leave out --no-copying, or choose another --dir",
			dev->dir);
	if (options->witness)
		return complain(complaint, ERR_CONFIG,
		                "%s has a cluster already; leave out --witness, or use `craton dev "
		                "add --witness`",
		                dev->dir);
	if (!control_is_answered(dev))
		err = dev_launch(dev, programs, complaint);
	if (err == ERR_OK && tpm_node)
		return dev_resident_start(dev, tpm_node, complaint);
	if (err == ERR_OK)
		err = dev_start_nodes(dev, only, complaint);
	held_let_go(held); /* while we wait, others may kill and stop */
	return err == ERR_OK ? dev_wait(dev, only, complaint) : err;
}

static void say_serving(const struct dev *dev)
{
	size_t count = dev_count_members(dev, false);
	json_put_text(json_result(), "env", dev_path(dev, NULL, "env"));
	printf("%zu node%s serving%s; use it from a shell with\n  . %s\n", count,
	       count == 1 ? " is" : "s are",
	       dev_count_members(dev, true) ? ", beside a witness" : "",
	       shell_word_quote(dev_path(dev, NULL, "env")).text);
}

static void say_node_serving(const struct dev_node *node)
{
	json_put_text(json_result(), "name", node->name);
	printf("node %s is %s\n", node->name,
	       node->is_witness ? "running as a witness" : "serving");
}

/* `name` is the node or TPM that was started, or NULL for the whole cluster. */
static void say_started(const struct dev *dev, const char *name)
{
	if (dev_tpm_find_node(dev, name)) {
		json_put_text(json_result(), "name", name);
		printf("%s is running\n", name);
	} else if (name) {
		say_node_serving(dev_find_node(dev, name, NULL));
	} else {
		say_serving(dev);
		if (dev->resident != DEV_RESIDENT_NONE)
			dev_resident_print_hints(dev);
	}
}

COMMAND(dev_start_run)(const struct options *options, struct complaint *complaint)
{
	struct dev_programs programs;
	struct locked_dev held = { .fd = -1 };
	char dir[DEV_PATH_MAX];
	enum err err = dev_find_programs(&programs, complaint);
	if (err == ERR_OK)
		err = dev_folder(options, dir, complaint);
	if (err != ERR_OK)
		return err;
	if (options->kmip && access(programs.kmip, X_OK) != 0)
		return complain(complaint, ERR_CONFIG,
		                "craton-kmip is neither beside %s nor at %s; install it",
		                programs.craton, programs.kmip);
	if (!path_exists(path_format("%s/dev.conf", dir))) {
		err = make_new(options, dir, &held, &programs, complaint);
	} else {
		err = held_open(options, &held, complaint);
		if (err == ERR_OK)
			err = start_existing(options, &held, &programs, complaint);
	}
	if (err == ERR_OK &&
	    (options->kmip ||
	     (held.dev.kmip.client_port &&
	      (!options->operand || strcmp(options->operand, held.dev.kmip.name) == 0))))
		err = dev_kmip_start(&held.dev, &programs, complaint);
	if (err == ERR_OK)
		say_started(&held.dev, options->operand);
	return held_close(&held, err);
}

COMMAND(dev_add_run)(const struct options *options, struct complaint *complaint)
{
	struct dev_programs programs;
	struct locked_dev held = { .fd = -1 };
	enum err err = dev_find_programs(&programs, complaint);
	if (err == ERR_OK)
		err = held_open(options, &held, complaint);
	if (err == ERR_OK)
		err = dev_add(&held.dev, options, &programs, complaint);
	if (err == ERR_OK)
		say_node_serving(&held.dev.nodes[held.dev.node_count - 1]);
	return held_close(&held, err);
}

static enum err control_by_name(const struct dev *dev, const char *action, const char *name,
                                struct complaint *complaint)
{
	const struct dev_node *node = dev_tpm_find_node(dev, name);
	if (node)
		return dev_tpm_control(dev, action, node, complaint);

	node = dev_find_node(dev, name, complaint);
	return node ? control_ask(dev, action, node, complaint) : ERR_NOT_FOUND;
}

/* To one node or TPM, through the supervisor, which does one thing at a time: nothing to hold. */
static enum err control_node(const struct options *options, const char *action,
                             struct complaint *complaint)
{
	struct dev dev = { 0 };
	enum err err = ERR_NOT_FOUND;
	if (dev_open(options, &dev, complaint) == ERR_OK)
		err = control_by_name(&dev, action, options->operand, complaint);
	json_put_text(json_result(), "name", options->operand);
	dev_release(&dev);
	return err;
}

COMMAND(dev_kill_run)(const struct options *options, struct complaint *complaint)
{
	return control_node(options, "kill", complaint);
}

COMMAND(dev_stop_run)(const struct options *options, struct complaint *complaint)
{
	struct locked_dev held;
	if (options->operand)
		return control_node(options, "stop", complaint);
	enum err err = held_open(options, &held, complaint);
	if (err == ERR_OK)
		err = dev_halt(&held.dev, complaint);
	return held_close(&held, err);
}

/* dev.conf marks the folder as ours, so it goes last: what is left of a removal that
 * was interrupted can still be removed. */
static enum err remove_folder(const struct dev *dev, struct complaint *complaint)
{
	static const char *const files[] = {
		"env",      "craton.conf",    "admin.conf",     "craton.module",
		"slot.pin", "slot.so-pin",    "demo.key",       "demo.pub",
		"control",  "supervisor.pid", "supervisor.log", "admin.conf.members",
		NULL
	};
	static const char *const folders[] = { "authority", "certificates", "kmip", NULL };
	for (size_t i = 0; files[i]; i++)
		unlink(dev_path(dev, NULL, files[i]));
	for (size_t i = 0; folders[i]; i++)
		dev_remove_tree(dev_path(dev, NULL, folders[i]));
	for (size_t i = 0; i < dev->node_count; i++)
		dev_remove_tree(dev_path(dev, NULL, dev->nodes[i].name));
	unlink(dev_path(dev, NULL, "dev.conf"));
	if (rmdir(dev->dir) == 0)
		return ERR_OK;
	return complain(complaint, ERR_IO,
	                "%s: %s; the remaining files were not created by `craton dev start`, so "
	                "remove them by hand",
	                dev->dir, strerror(errno));
}

COMMAND(dev_client_run)(const struct options *options, struct complaint *complaint)
{
	struct locked_dev held;
	enum err err = held_open(options, &held, complaint);
	if (err == ERR_OK)
		err = dev_make_client(&held.dev, options->operand, complaint);
	return held_close(&held, err);
}

COMMAND(dev_destroy_run)(const struct options *options, struct complaint *complaint)
{
	struct locked_dev held;
	enum err err = held_open(options, &held, complaint);
	if (err == ERR_OK)
		err = dev_halt(&held.dev, complaint);
	if (err == ERR_OK)
		err = remove_folder(&held.dev, complaint);
	return held_close(&held, err);
}
