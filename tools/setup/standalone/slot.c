/* The applications' slot, the users who may use it, and the settings by which they find it. */
#include "common/base/config/config_edit.h"
#include "common/base/file.h"
#include "common/base/id.h"
#include "common/base/pin/pin_input.h"
#include "common/base/text/format.h"
#include "tools/setup/standalone/standalone_private.h"
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEFAULT_LABEL "craton"

#define CLIENT_SIZE_MAX (1 << 20)
#define CLIENT_FIRST_LINE "# Written by cratond standalone. You may edit it; see craton.conf(5)."

static const char *get_label(const struct standalone *server)
{
	return server->options->slot ? server->options->slot : DEFAULT_LABEL;
}

/* ---- Finding the slot */

static bool is_wanted(const struct standalone *server, const json_t *slot)
{
	if (server->record.slot)
		return json_integer_value(json_object_get(slot, "slot")) == server->record.slot;
	if (server->record.is_restored && !server->options->slot)
		return true;
	return strcmp(subcommand_get_text(slot, "label"), get_label(server)) == 0;
}

/* Sets *out to the slot's description, which the caller releases. It is NULL unless exactly one
 * slot fits. */
static enum err fetch_slot(struct standalone *server, json_t **out)
{
	struct subcommand list;
	size_t count = 0;

	standalone_init_admin(server, &list, "craton slot list");
	enum err err = subcommand_query(&list, "slots", &server->complaint);

	json_t *found = NULL;
	const json_t *slots = json_object_get(list.result, "slots");
	for (size_t i = 0; i < json_array_size(slots); i++) {
		if (is_wanted(server, json_array_get(slots, i))) {
			found = json_array_get(slots, i);
			count++;
		}
	}

	*out = count == 1 ? json_incref(found) : NULL;
	subcommand_release(&list);
	return err;
}

static enum err check_layout(struct standalone *server)
{
	struct subcommand show;
	standalone_init_admin(server, &show, "craton cluster show");

	enum err err = subcommand_query(&show, "layout", &server->complaint);
	if (err == ERR_OK && strcmp(subcommand_get_text(show.result, "layout"), "standalone") != 0)
		err = complain(
			&server->complaint, ERR_CONFIG,
			"this server has grown into a cluster, by `craton cluster set layout "
			"cluster`; change it with the commands of operations.md");

	subcommand_release(&show);
	return err;
}

enum err standalone_check_cluster(struct standalone *server)
{
	json_t *slot = NULL;
	const char *given = server->options->slot;

	/* The only node cannot answer while its token is dead. */
	if (!server->record.slot ||
	    (server->options->replace && standalone_count_tokens(server) == 1))
		return ERR_OK;

	enum err err = check_layout(server);
	if (err == ERR_OK)
		err = fetch_slot(server, &slot);

	const char *label = subcommand_get_text(slot, "label");
	if (slot && given && strcmp(given, label) != 0)
		err = complain(&server->complaint, ERR_CONFIG,
		               "this server's slot is \"%s\", and nothing was changed; leave out "
		               "--slot. `craton slot create%s` makes further slots",
		               label, standalone_format_conf(server).text);

	json_decref(slot);
	return err;
}

/* ---- Creating the slot */

/* The trial at the end tries this PIN, so that a script does not take it for the slot's. */
static enum err read_claimed_pin(struct standalone *server)
{
	const struct pin_input input = { .file = server->options->slot_pin_file,
		                         .form = PIN_FORM_NEW };
	if (!input.file)
		return ERR_OK;
	return pin_input_read(&input, &server->claimed_pin, &server->complaint);
}

enum err standalone_ask_slot_pin(struct standalone *server)
{
	struct path question = path_format("Choose the user PIN of slot %s", get_label(server));
	struct pin_input input = { .file = server->options->slot_pin_file,
		                   .variable = "CRATON_PIN",
		                   .form = PIN_FORM_NEW,
		                   .size_min = PIN_SIZE_MIN };
	if (server->record.slot || server->record.is_restored)
		return read_claimed_pin(server);

	if (setup_has_terminal())
		input.question = question.text;

	enum err err = pin_input_read(&input, &server->slot_pin, &server->complaint);
	if (err == ERR_NOT_FOUND)
		return complain(
			&server->complaint, ERR_CONFIG,
			"the new slot needs a user PIN, with which applications log in; give "
			"--slot-pin-file FILE or $CRATON_PIN");
	return err;
}

/* Root can set another SO PIN with `craton slot reset-so-pin`, so this one is not kept. */
static struct secret *create_so_pin(void)
{
	char text[ID_TEXT_SIZE];
	struct id random = id_random();

	id_text(&random, text);
	struct secret *pin = secret_create(text, strlen(text));
	secret_wipe(text, sizeof text);
	secret_wipe(&random, sizeof random);
	return pin;
}

static enum err create_slot(struct standalone *server)
{
	struct subcommand create;
	struct secret *so_pin = create_so_pin();
	if (!so_pin)
		return complain(&server->complaint, ERR_NO_MEMORY, "out of memory");

	fprintf(stderr, "Creating the slot %s.\n", get_label(server));
	standalone_init_admin(server, &create, "craton slot create");
	subcommand_add_option(&create, "--label", get_label(server));
	subcommand_add_secret(&create, "--pin-file", server->slot_pin);
	subcommand_add_secret(&create, "--so-pin-file", so_pin);

	enum err err = subcommand_run(&create, &server->complaint);
	subcommand_release(&create);
	secret_destroy(so_pin);
	return err;
}

/* A server without new keys has no backups. This is a step of its own, because a kill may come
 * after the slot's creation. */
static enum err refuse_software_keys(struct standalone *server, const json_t *slot)
{
	struct subcommand set;
	json_int_t id = json_integer_value(json_object_get(slot, "slot"));

	standalone_init_admin(server, &set, "craton slot set");
	subcommand_add(&set, path_format("%lld", (long long)id).text);
	subcommand_add_option(&set, "--software-keys", "refuse");

	enum err err = subcommand_run(&set, &server->complaint);
	subcommand_release(&set);
	return err;
}

static enum err set_layout(struct standalone *server)
{
	struct subcommand set;
	standalone_init_admin(server, &set, "craton cluster set layout standalone");

	enum err err = subcommand_run(&set, &server->complaint);
	subcommand_release(&set);
	return err;
}

static enum err refuse_missing_slot(struct standalone *server)
{
	if (server->record.slot)
		return complain(
			&server->complaint, ERR_CONFIG,
			"the server's slot was removed; `craton slot undelete %lld%s` brings it "
			"back",
			(long long)server->record.slot, standalone_format_conf(server).text);
	return complain(&server->complaint, ERR_CONFIG,
	                "it is not clear which slot the applications use; name one of those in "
	                "`craton slot list%s` with --slot",
	                standalone_format_conf(server).text);
}

enum err standalone_set_up_slot(struct standalone *server)
{
	json_t *slot = NULL;
	enum err err = fetch_slot(server, &slot);

	if (err == ERR_OK && !slot && server->slot_pin) {
		err = create_slot(server);
		if (err == ERR_OK)
			err = fetch_slot(server, &slot);
	}
	if (err == ERR_OK && !slot)
		return refuse_missing_slot(server);
	if (err == ERR_OK && server->slot_pin && !server->record.has_new_keys)
		err = refuse_software_keys(server, slot);
	if (err == ERR_OK && !server->record.slot)
		err = set_layout(server);

	if (err == ERR_OK) {
		server->record.slot = json_integer_value(json_object_get(slot, "slot"));
		server->slot_label = path_format("%s", subcommand_get_text(slot, "label"));
		server->slot_serial = path_format("%s", subcommand_get_text(slot, "serial"));
		err = standalone_save(server);
	}

	json_decref(slot);
	return err;
}

/* ---- The applications' settings */

bool standalone_owns_client(const struct standalone *server)
{
	struct buf text;
	buf_init(&text, CLIENT_SIZE_MAX);

	enum err err = file_read(standalone_file(server, STANDALONE_CLIENT_FILE).text, &text);
	bool is_owned = err == ERR_NOT_FOUND ||
	                (err == ERR_OK && text_has_prefix(text.data, text.size, CLIENT_FIRST_LINE));
	buf_finish(&text);
	return is_owned;
}

static struct path format_member(const struct standalone_node *node)
{
	struct path address = path_format("unix:%s", node->setup.socket.text);
	return path_format("\n[member %s]\naddress = %s\n", node->setup.name,
	                   setup_quote(address.text).text);
}

static enum err create_client(struct standalone *server, struct path file)
{
	struct buf text;
	buf_init(&text, CLIENT_SIZE_MAX);

	buf_add_format(&text, CLIENT_FIRST_LINE "\n[slot]\nid = %lld\n",
	               (long long)server->record.slot);
	buf_add_format(&text, "\n# A call waits this long while no HSM works, and then fails.\n"
	                      "[recovery]\nwait = 5m\n\n[timeouts]\ncommand = 5m\n");

	for (size_t i = 0; i < STANDALONE_TOKENS_MAX; i++)
		if (server->nodes[i].is_complete)
			buf_add_format(&text, "%s", format_member(&server->nodes[i]).text);

	enum err err = standalone_write(server, file, &text, NULL);
	buf_finish(&text);
	return err;
}

/* Adds the node to the applications' settings, or removes it. A running application rereads that
 * list only while it reaches no member, so it needs a restart to use a new node. */
static enum err update_member(struct standalone *server, const char *file,
                              const struct standalone_node *node)
{
	struct path section = path_format("member %s", node->setup.name);
	bool is_listed = config_find(file, section.text, "address", NULL, 0);
	if (is_listed == node->is_complete)
		return ERR_OK;

	server->is_changed = true;
	if (is_listed)
		return config_remove_section(file, section.text, &server->complaint);

	fprintf(stderr, "Restart running applications, so that they use token %s too.\n",
	        standalone_name_hsm(server, node).text);
	return config_append(file, format_member(node).text, &server->complaint);
}

/* With --dir, a node's folder is private, but other users must reach the socket in it. Its secrets
 * have private modes of their own. */
static enum err open_folder(struct standalone *server, const struct standalone_node *node)
{
	const char *folder = node->setup.folder.text;
	if (server->is_system || geteuid() != 0 || !node->is_complete || chmod(folder, 0755) == 0)
		return ERR_OK;
	return complain(&server->complaint, ERR_IO, "%s: its mode cannot be changed: %s", folder,
	                strerror(errno));
}

enum err standalone_write_client(struct standalone *server)
{
	struct path file = standalone_file(server, STANDALONE_CLIENT_FILE);
	enum err err = path_exists(file) ? ERR_OK : create_client(server, file);

	for (size_t i = 0; err == ERR_OK && i < STANDALONE_TOKENS_MAX; i++) {
		err = open_folder(server, &server->nodes[i]);
		if (err == ERR_OK)
			err = update_member(server, file.text, &server->nodes[i]);
	}
	return err;
}

/* ---- Users */

static enum err admit_user(struct standalone *server, const json_t *slot, const char *name)
{
	struct subcommand access;
	struct path entry = path_format("user:%s", name);
	const struct passwd *user = getpwnam(name);

	/* Root and the nodes' user need no entry. */
	bool is_own = user && (user->pw_uid == 0 || user->pw_uid == server->nodes[0].setup.uid);
	if (is_own || subcommand_has_text(json_object_get(slot, "allowed"), entry.text))
		return ERR_OK;

	server->is_changed = true;
	standalone_init_admin(server, &access, "craton slot access --yes");
	subcommand_add(&access, path_format("%lld", (long long)server->record.slot).text);
	subcommand_add_option(&access, "--add", entry.text);
	access.is_quiet = true;

	enum err err = subcommand_run(&access, &server->complaint);
	subcommand_release(&access);
	return err;
}

enum err standalone_admit_users(struct standalone *server)
{
	const struct option_list *users = &server->options->users;
	json_t *slot = NULL;

	enum err err = users->count ? fetch_slot(server, &slot) : ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < users->count; i++)
		err = admit_user(server, slot, users->values[i]);

	json_decref(slot);
	return err;
}
