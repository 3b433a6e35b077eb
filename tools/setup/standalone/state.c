/* The server's folder, its nodes, and its record. */
#include "common/base/array.h"
#include "common/base/child.h"
#include "common/base/file.h"
#include "common/base/state/state_folder.h"
#include "common/cryptoki/uri/uri.h"
#include "tools/setup/standalone/standalone_private.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define RECORD_FILE "standalone.conf"
#define FILE_SIZE_MAX 65536

/* The mark of a node in the record, if its token has none. */
#define NO_MARK "unknown"

static const char *const node_names[STANDALONE_TOKENS_MAX + 1] = {
	"a", "b", "c", "d", "e", "f", "w"
};

struct path standalone_file(const struct standalone *server, const char *name)
{
	return path_join(server->folder.text, name);
}

enum err standalone_write(struct standalone *server, struct path path, const struct buf *text,
                          bool *is_written)
{
	struct buf old;
	buf_init(&old, FILE_SIZE_MAX);
	bool is_same = file_read(path.text, &old) == ERR_OK && old.size == text->size &&
	               memcmp(old.data, text->data, old.size) == 0;
	buf_finish(&old);

	if (text->failed)
		return complain(&server->complaint, ERR_NO_MEMORY, "out of memory");
	if (is_same)
		return ERR_OK;

	server->is_changed = true;
	if (is_written)
		*is_written = true;
	if (file_write(path.text, text->data, text->size, 0644) == ERR_OK)
		return ERR_OK;
	return complain(&server->complaint, ERR_IO, "%s: cannot be written: %s", path.text,
	                file_strerror(errno));
}

/* ---- Nodes */

struct standalone_node *standalone_get_witness(struct standalone *server)
{
	return &server->nodes[STANDALONE_TOKENS_MAX];
}

size_t standalone_count_tokens(const struct standalone *server)
{
	size_t count = 0;
	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++)
		count += server->nodes[i].is_complete;
	return count;
}

enum err standalone_read_node(struct standalone *server, struct standalone_node *node)
{
	enum err err = setup_read_settings(&node->setup);
	if (err == ERR_OK)
		err = setup_adopt_settings(&node->setup);
	if (err != ERR_OK)
		server->complaint = node->setup.complaint;
	return err;
}

struct hsm_settings standalone_get_hsm(const struct standalone *server,
                                       const struct standalone_node *node)
{
	const struct node_config *config = &node->setup.config;
	const struct node_second_token *second = &config->resident;

	if (server->record.has_new_keys)
		return (struct hsm_settings){ config->module, config->uri, config->variables,
			                      config->variable_count };
	return (struct hsm_settings){ second->module, second->uri, second->variables,
		                      second->variable_count };
}

struct path standalone_name_hsm(const struct standalone *server, const struct standalone_node *node)
{
	static const char prefix[] = "pkcs11:token=";
	const char *uri = standalone_get_hsm(server, node).uri;
	if (!uri)
		return path_format("(none)");

	bool is_label = strncmp(uri, prefix, strlen(prefix)) == 0 && !strpbrk(uri, "%;");
	return uri_redact(is_label ? uri + strlen(prefix) : uri);
}

struct path standalone_name_spare(const char *mark)
{
	return path_format("spare-%.7s", *mark ? mark : NO_MARK);
}

/* The administrator's settings list no witness, so the status has it in the array "unnamed". */
const json_t *standalone_find_member(const json_t *status, const struct standalone_node *node)
{
	const char *name = node->setup.name;
	const json_t *member = subcommand_find_item(json_object_get(status, "members"), "name",
	                                            name);

	return member ? member
	              : subcommand_find_item(json_object_get(status, "unnamed"), "name", name);
}

static enum err open_node(struct standalone *server, struct standalone_node *node, const char *name)
{
	node->options = (struct setup_options){ .name = name,
		                                .dir = server->common->dir,
		                                .has_level = true };
	node->so_pin = (struct so_pin_source){ .file = server->options->from_so_pin_file,
		                               .fd = -1 };
	node->setup.options = &node->options;
	node->setup.so_pin = &node->so_pin;
	node->setup.command = "standalone";

	if (setup_find_host(&node->setup) != ERR_OK)
		return complain(&server->complaint, ERR_CONFIG, "%s", node->setup.complaint.text);
	return path_exists(node->setup.file) ? standalone_read_node(server, node) : ERR_OK;
}

/* ---- The record */

struct stored_node {
	char *name, *mark;
};

struct stored_record {
	bool has_new_keys, is_softhsm, is_restored, is_backed_up;
	int64_t port, client_port, http_port, slot;
	char *backup, *spare, *spare_mark;
	struct stored_node *nodes;
	size_t node_count;
};

#define RECORD_KEY(name, kind, field, ...) \
	{ "server", name, kind, offsetof(struct stored_record, field), __VA_ARGS__ }

static const struct config_key record_keys[] = {
	RECORD_KEY("new_keys", CONFIG_BOOL, has_new_keys, .required = true, .hint = "yes or no"),
	RECORD_KEY("softhsm", CONFIG_BOOL, is_softhsm, .preset = "no"),
	RECORD_KEY("restored", CONFIG_BOOL, is_restored, .preset = "no"),
	RECORD_KEY("port", CONFIG_NUMBER, port, .preset = "7410", .min = 1, .max = UINT16_MAX),
	RECORD_KEY("client_port", CONFIG_NUMBER, client_port, .preset = "7400", .min = 1,
	           .max = UINT16_MAX),
	RECORD_KEY("http_port", CONFIG_NUMBER, http_port, .preset = "0", .max = UINT16_MAX),
	RECORD_KEY("slot", CONFIG_NUMBER, slot, .preset = "0", .max = UINT32_MAX),
	RECORD_KEY("backup", CONFIG_TEXT, backup, .hint = "the folder of the backups"),
	RECORD_KEY("backed_up", CONFIG_BOOL, is_backed_up, .preset = "no"),
	RECORD_KEY("spare", CONFIG_TEXT, spare, .hint = "the URI of the spare token"),
	RECORD_KEY("spare_mark", CONFIG_WORD, spare_mark, .preset = NO_MARK),
	{ "node *", "mark", CONFIG_WORD, offsetof(struct stored_node, mark), .preset = NO_MARK },
	{ .section = NULL },
};

static const struct config_group record_groups[] = {
	{ "node", sizeof(struct stored_node), offsetof(struct stored_record, nodes),
	  offsetof(struct stored_record, node_count), 0, COUNT(node_names) },
	{ .kind = NULL },
};

static bool lacks_state(const struct setup *setup)
{
	return !state_folder_is_claimed(setup->config.state_folder) ||
	       path_exists(setup_marker(setup, "join"));
}

static enum err take_node(struct standalone *server, const struct stored_node *stored)
{
	for (size_t i = 0; i < COUNT(server->nodes); i++) {
		struct standalone_node *node = &server->nodes[i];
		if (strcmp(node->setup.name, stored->name) != 0)
			continue;

		node->is_complete = node->setup.config.file != NULL;
		node->is_lost = node->is_complete && lacks_state(&node->setup);
		if (strcmp(stored->mark, NO_MARK) != 0)
			snprintf(node->mark, sizeof node->mark, "%s", stored->mark);
		return ERR_OK;
	}
	return complain(&server->complaint, ERR_CONFIG,
	                "%s: a standalone server has no node \"%s\"; remove that section",
	                standalone_file(server, RECORD_FILE).text, stored->name);
}

static enum err read_record(struct standalone *server)
{
	struct stored_record stored = { .nodes = NULL };
	struct config_warnings warnings = { 0 };
	struct path file = standalone_file(server, RECORD_FILE);
	if (path_is_absent(file.text))
		return ERR_OK;

	enum err err = config_load(file.text, record_keys, record_groups, &stored, &warnings,
	                           &server->complaint);
	if (err != ERR_OK)
		return err;

	server->record = (struct standalone_record){
		.has_new_keys = stored.has_new_keys,
		.is_softhsm = stored.is_softhsm,
		.is_restored = stored.is_restored,
		.is_backed_up = stored.is_backed_up,
		.port = stored.port,
		.client_port = stored.client_port,
		.http_port = stored.http_port,
		.slot = stored.slot,
		.backup = path_format("%s", stored.backup ? stored.backup : ""),
		.spare = path_format("%s", stored.spare ? stored.spare : ""),
	};
	snprintf(server->record.spare_mark, sizeof server->record.spare_mark, "%s",
	         stored.spare_mark);
	for (size_t i = 0; err == ERR_OK && i < stored.node_count; i++)
		err = take_node(server, &stored.nodes[i]);

	config_release(record_keys, record_groups, &stored);
	return err;
}

static void format_record(const struct standalone *server, struct buf *out)
{
	const struct standalone_record *record = &server->record;

	buf_add_format(out,
	               "# The state of `cratond standalone`. Change it only by that command.\n");
	buf_add_format(out, "[server]\nnew_keys = %s\nsofthsm = %s\nrestored = %s\n",
	               record->has_new_keys ? "yes" : "no", record->is_softhsm ? "yes" : "no",
	               record->is_restored ? "yes" : "no");
	buf_add_format(out, "port = %lld\nclient_port = %lld\nhttp_port = %lld\nslot = %lld\n",
	               (long long)record->port, (long long)record->client_port,
	               (long long)record->http_port, (long long)record->slot);
	if (*record->backup.text)
		buf_add_format(out, "backup = %s\nbacked_up = %s\n", record->backup.text,
		               record->is_backed_up ? "yes" : "no");
	if (*record->spare.text)
		buf_add_format(out, "spare = %s\nspare_mark = %s\n", record->spare.text,
		               *record->spare_mark ? record->spare_mark : NO_MARK);

	for (size_t i = 0; i < COUNT(server->nodes); i++) {
		const struct standalone_node *node = &server->nodes[i];
		if (node->is_complete)
			buf_add_format(out, "\n[node %s]\nmark = %s\n", node->setup.name,
			               *node->mark ? node->mark : NO_MARK);
	}
}

enum err standalone_save(struct standalone *server)
{
	struct buf text;
	buf_init(&text, FILE_SIZE_MAX);
	format_record(server, &text);

	enum err err = standalone_write(server, standalone_file(server, RECORD_FILE), &text, NULL);
	buf_finish(&text);
	return err;
}

/* ---- The server */

static enum err lock_folder(struct standalone *server)
{
	const char *folder = server->folder.text;
	if (server->options->is_stop && path_is_absent(folder))
		return ERR_OK;

	if (file_make_folder(folder, 0755) == ERR_OK)
		server->lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (server->lock < 0)
		return complain(&server->complaint, ERR_CONFIG, "%s: cannot be created: %s", folder,
		                file_strerror(errno));

	if (flock(server->lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
		fprintf(stderr, "Waiting for another command that works on %s.\n", folder);
		flock(server->lock, LOCK_EX);
	}
	return ERR_OK;
}

static enum err open_nodes(struct standalone *server)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < COUNT(server->nodes); i++)
		err = open_node(server, &server->nodes[i], node_names[i]);
	return err;
}

enum err standalone_open(struct standalone *server)
{
	/* The first pass finds the folder. The second reads the settings under its lock. */
	const struct setup *first = &server->nodes[0].setup;
	enum err err = open_nodes(server);
	if (err != ERR_OK)
		return err;

	server->folder = path_parent(first->folder.text);
	server->is_system = first->is_system;
	server->has_systemd = first->has_systemd;
	server->authority = standalone_file(server, "authority");

	if (server->is_system)
		err = authority_default_folder(server->authority.text, &server->complaint);
	if (err == ERR_OK)
		err = lock_folder(server);
	if (err == ERR_OK)
		err = open_nodes(server);
	return err == ERR_OK ? read_record(server) : err;
}

void standalone_release(struct standalone *server)
{
	for (size_t i = 0; i < COUNT(server->nodes); i++) {
		setup_release(&server->nodes[i].setup);
		secret_destroy(server->nodes[i].so_pin.held);
	}
	for (size_t i = 0; i < COUNT(server->tokens); i++) {
		setup_release(&server->tokens[i].probe);
		secret_destroy(server->tokens[i].so_pin.held);
	}

	secret_destroy(server->slot_pin);
	secret_destroy(server->claimed_pin);
	if (server->lock >= 0)
		close(server->lock);
}

/* ---- Commands */

struct path standalone_format_command(const struct standalone *server)
{
	if (server->is_system)
		return path_format("cratond standalone");
	return path_format("cratond standalone --dir %s",
	                   shell_word_quote(server->folder.text).text);
}

struct path standalone_format_conf(const struct standalone *server)
{
	if (server->is_system)
		return (struct path){ "" };

	struct path file = path_join(server->authority.text, "admin.conf");
	return path_format(" -c %s", shell_word_quote(file.text).text);
}

void standalone_init_admin(const struct standalone *server, struct subcommand *command,
                           const char *title)
{
	subcommand_init(command, title);
	subcommand_add(command, "--json");
	subcommand_add_option(command, "--conf",
	                      path_join(server->authority.text, "admin.conf").text);
}

void standalone_init_local(const struct standalone_node *node, struct subcommand *command,
                           const char *title)
{
	subcommand_init(command, title);
	subcommand_add_option(command, "--config", node->setup.file.text);
}

bool standalone_run_systemctl(const char *words)
{
	const char *argv[16] = { "systemctl", "--quiet", "--no-ask-password" };
	struct path copy = path_format("%s", words);
	char *rest = copy.text;

	for (size_t count = 3; rest && count + 1 < COUNT(argv); count++)
		argv[count] = strsep(&rest, " ");
	return child_run(&(struct child){ .argv = argv, CHILD_FDS(-1, STDERR_FILENO) }) == 0;
}
