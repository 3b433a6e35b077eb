#include "tools/cli/key/module/module_settings.h"
#include "tools/cli/advice.h"
#include "common/base/config/config_pipe.h"
#include "common/base/terminal/advice.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/key/module/slot_search.h"
#include "tools/cli/slot/slots.h"
#include "tools/admin/learned_members.h"
#include "common/wire/client_config_search.h"
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* where `cratond init` and `cratond join` put it */
#define NODE_SOCKET "unix:/run/craton/%s/socket"

/* ---- settings */

static bool has_admin_certificate(struct admin *client)
{
	return client->tls && tls_identity(client->tls)->kind == IDENTITY_ADMIN;
}

/* Warnings are left to the library. */
enum err module_settings_open_client(const char *file, struct admin *client,
                                     struct complaint *complaint)
{
	struct config_warnings warnings = { .count = 0 };
	*client = (struct admin){ .tls = NULL };
	enum err err = client_config_read(file, &client->config, &warnings, complaint);
	if (err == ERR_OK)
		err = client_config_tls(&client->config, &client->tls, complaint);
	if (err == ERR_OK && has_admin_certificate(client))
		learned_members_load(client);
	return err;
}

static bool open_application(const char *file, struct admin *client)
{
	return module_settings_open_client(file, client, &(struct complaint){ "" }) == ERR_OK &&
	       !has_admin_certificate(client);
}

static bool redirect_to_socket(struct client_member *member)
{
	struct address address;
	char *text = NULL;
	if (member->address.is_unix)
		return true;
	if (asprintf(&text, NODE_SOCKET, member->name) < 0)
		return false;
	if (address_parse(&address, text, &(struct complaint){ "" }) != ERR_OK ||
	    access(address.host, W_OK) != 0) {
		free(text);
		return false;
	}
	free(member->address_text);
	member->address_text = text;
	member->address = address;
	return true;
}

/* The administrator's members that have a socket on this host, without the certificate. */
static bool open_sockets(struct admin *admin, struct admin *client)
{
	struct client_config *config = &client->config;
	size_t kept = 0;
	if (module_settings_open_client(admin->config.file, client, &(struct complaint){ "" }) !=
	    ERR_OK)
		return false;
	tls_destroy(client->tls);
	client->tls = NULL;
	for (size_t i = 0; i < config->member_count; i++) {
		if (redirect_to_socket(&config->members[i])) {
			config->members[kept++] = config->members[i];
		} else {
			free(config->members[i].name);
			free(config->members[i].address_text);
		}
	}
	config->member_count = kept;
	client->learned_count = 0;
	client->can_learn = false;
	return kept > 0;
}

/* ---- the slot */

static enum err list_slots(struct admin *client, Craton__Reply **out, struct complaint *complaint)
{
	return admin_read_retrying(client, REQUEST_FOR(slot_list, NULL), out, complaint);
}

/* NULL if the file has no [slot]; `id` is then the preset, slot 1. */
static const char *find_configured_slot(const struct client_config *config, char id[24])
{
	snprintf(id, 24, "%" PRId64, config->slot);
	return config->slot_label                                 ? config->slot_label
	       : config_find(config->file, "slot", "id", NULL, 0) ? id
	                                                          : NULL;
}

static const Craton__SlotInfo *find_configured_in_list(const struct client_config *config,
                                                       const Craton__SlotListReply *list,
                                                       bool takes_preset)
{
	char id[24];
	const char *name = find_configured_slot(config, id);
	return name || takes_preset ? slot_named(list, name ? name : id, NULL) : NULL;
}

/* The serial tells the slots of different clusters apart. */
static bool sees_slot(struct admin *client, const struct admin *admin, const Craton__SlotInfo *slot)
{
	Craton__Reply *reply = NULL;
	admin_inherit_haste(client, admin);
	client->overruled = admin->overruled;
	client->false_claim = admin->false_claim;

	const Craton__SlotInfo *seen = slots_fetch(client, &reply, &(struct complaint){ "" }) ==
	                                               ERR_OK
	                                       ? slot_with_id(reply->slot_list, slot->slot)
	                                       : NULL;
	bool is_seen = seen && strcmp(seen->serial, slot->serial) == 0;
	reply_free(reply);
	return is_seen;
}

static const Craton__SlotInfo *find_application_slot(const struct admin *admin,
                                                     const Craton__SlotListReply *list,
                                                     bool takes_preset)
{
	struct admin application;
	const Craton__SlotInfo *slot = open_application(NULL, &application)
	                                       ? find_configured_in_list(&application.config, list,
	                                                                 takes_preset)
	                                       : NULL;
	if (slot && !sees_slot(&application, admin, slot))
		slot = NULL;
	admin_close(&application);
	return slot;
}

/* A session takes the preset, as the library does: a second slot must not stop a script that
 * unwraps a key at boot. */
static const Craton__SlotInfo *choose_slot(struct admin *client, const Craton__SlotListReply *list,
                                           const char *name, bool takes_preset,
                                           struct complaint *complaint)
{
	char id[24];
	const Craton__SlotInfo *slot = NULL;
	if (name || (name = find_configured_slot(&client->config, id))) {
		slot = slot_named(list, name, complaint);
		if (!slot && !has_admin_certificate(client))
			complaint_set(
				complaint,
				"%s. A client sees only the slots whose access lists admit it",
				complaint->text);
		return slot;
	}
	if (list->n_list == 1)
		return list->list[0];
	slot = has_admin_certificate(client)
	               ? find_application_slot(client, list, takes_preset)
	               : find_configured_in_list(&client->config, list, takes_preset);
	if (slot)
		return slot;
	if (list->n_list)
		complaint_set(
			complaint,
			"there are %zu slots, and %s names none; choose one with --slot (`craton "
			"slot list`)",
			list->n_list, client->config.file);
	else
		complaint_set(
			complaint,
			"there is no slot that the settings in %s can see; an administrator runs "
			"`craton slot create` or `craton slot access`",
			client->config.file);
	return NULL;
}

enum err module_settings_choose_slot(struct admin *admin, const char *slot_name, uint32_t *slot,
                                     struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = list_slots(admin, &reply, complaint);
	if (err != ERR_OK)
		return err;
	const Craton__SlotInfo *chosen = choose_slot(admin, reply->slot_list, slot_name, false,
	                                             complaint);
	*slot = chosen ? chosen->slot : 0;
	if (chosen)
		advice_note_slot(chosen->slot, chosen->label);
	reply_free(reply);
	return *slot ? ERR_OK : ERR_NOT_FOUND;
}

/* ---- a client in place of the administrator */

/* The user's own files count even if $CRATON_CONF names another file, so that the advice below
 * holds in any shell. */
static bool open_application_for(const struct admin *admin, const Craton__SlotInfo *slot,
                                 struct admin *client)
{
	struct config_candidate place;
	bool is_found = open_application(NULL, client) && sees_slot(client, admin, slot);
	for (size_t i = 0; !is_found && getenv("CRATON_CONF") && i < CONFIG_PLACES - 1; i++) {
		admin_close(client);
		is_found = config_place_look(i, &place, &(struct complaint){ "" }) == ERR_OK &&
		           !place.is_foreign && open_application(place.path, client) &&
		           sees_slot(client, admin, slot);
	}
	return is_found;
}

static enum err replace_administrator(struct module_settings *settings,
                                      const Craton__SlotInfo *slot, struct complaint *complaint)
{
	struct admin *admin = &settings->client;
	struct admin client;
	bool is_found = open_application_for(admin, slot, &client);
	if (!is_found) {
		admin_close(&client);
		is_found = open_sockets(admin, &client) && sees_slot(&client, admin, slot);
	}
	if (!is_found) {
		admin_close(&client);
		return complain(complaint, ERR_REFUSED,
		                "an administrator's certificate (%s) cannot use a slot, and no "
		                "application's craton.conf here reaches slot %" PRIu32
		                ". Run this as root on a node, or make this user a client once: "
		                "`craton client add %s --slot %" PRIu32
		                " --output ~/.config/craton`",
		                admin->config.file, slot->slot,
		                shell_word_quote(tls_identity(admin->tls)->name).text, slot->slot);
	}
	settings->administrator = *admin;
	settings->client = client;
	return ERR_OK;
}

static enum err find_slot(const char *slot_name, struct module_settings *out,
                          struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = list_slots(&out->client, &reply, complaint);
	if (err != ERR_OK)
		return err;
	const Craton__SlotInfo *slot = choose_slot(&out->client, reply->slot_list, slot_name, true,
	                                           complaint);
	if (slot) {
		out->slot = slot->slot;
		snprintf(out->serial, sizeof out->serial, "%s", slot->serial);
	}
	err = !slot                                 ? ERR_NOT_FOUND
	      : has_admin_certificate(&out->client) ? replace_administrator(out, slot, complaint)
	                                            : ERR_OK;
	reply_free(reply);
	return err;
}

static enum err find_in_file(const char *file, const char *slot_name, bool needs_serial,
                             struct module_settings *out, struct complaint *complaint)
{
	char id[24];
	*out = (struct module_settings){ .slot = 0 };
	enum err err = module_settings_open_client(file, &out->client, complaint);
	if (err != ERR_OK && !out->client.config.file)
		return complain(complaint, err, "%s. %s", complaint->text, advice_find_settings());
	if (out->client.tls)
		advice_note_role(tls_identity(out->client.tls)->kind);

	/* The library can read the same file, but not the same pipe. */
	if (err != ERR_OK ||
	    (!slot_name && !needs_serial && !out->client.config.client_count &&
	     !config_is_pipe(out->client.config.file) && !has_admin_certificate(&out->client) &&
	     find_configured_slot(&out->client.config, id)))
		return err;
	/* The list of a member that is out of date will do if it has the slot: a key that is
	 * unwrapped at boot must not wait for a silent site. */
	out->client.is_hasty = true;
	err = find_slot(slot_name, out, complaint);
	out->client.is_hasty = out->administrator.is_hasty = false;
	if (err != ERR_NOT_FOUND && err != ERR_REFUSED)
		return err;
	out->client.is_stale = false;
	return find_slot(slot_name, out, complaint);
}

static enum err find_among_listed(const char *label, struct module_settings *out,
                                  struct complaint *complaint)
{
	struct slot_search search = { .label = label };
	enum err err = slot_search_add_clients(&search, &out->client.config, complaint);
	if (err != ERR_OK)
		return err;
	if (search.is_ambiguous)
		return complain(
			complaint, ERR_CONFIG,
			"several clients in %s have a slot \"%s\"; name a listed client's "
			"craton.conf with --conf, or give the first client's slot by its id",
			out->client.config.file, label);
	if (!*search.id)
		return complain(complaint, ERR_NOT_FOUND,
		                "neither the client of %s nor one that it lists sees a slot "
		                "\"%s\"; give a listed client's slot by its label: %s",
		                out->client.config.file, label, search.labels);

	module_settings_close(out);
	return find_in_file(search.file, search.id, true, out, complaint);
}

static bool is_number(const char *text)
{
	return strspn(text, "0123456789") == strlen(text);
}

/* Opens `client`, and returns true if it is an application's that lists further clients. */
static bool open_listing_client(const char *file, struct admin *client)
{
	return open_application(file, client) && client->config.client_count;
}

enum err module_settings_find(const struct options *options, const char *slot_name,
                              struct module_settings *out, struct complaint *complaint)
{
	char path[PATH_MAX];
	bool needs_serial = options->from_module || options->to_module;
	const char *file = admin_conf_find(options->conf, path);

	*out = (struct module_settings){ .slot = 0 };
	if (slot_name && !is_number(slot_name) && open_listing_client(file, &out->client))
		return find_among_listed(slot_name, out, complaint);

	module_settings_close(out);
	enum err err = find_in_file(file, slot_name, needs_serial, out, complaint);
	if (err == ERR_NOT_FOUND && slot_name && out->client.config.client_count)
		return find_among_listed(slot_name, out, complaint);
	return err;
}

enum rights module_settings_fetch_rights(const struct module_settings *settings, uint32_t slot)
{
	/* A request changes only the client's view of the members. */
	struct admin *client = (struct admin *)(uintptr_t)&settings->client;
	Craton__Reply *reply = NULL;
	const Craton__SlotInfo *info = NULL;
	if (slots_fetch(client, &reply, &(struct complaint){ "" }) == ERR_OK)
		info = slot_with_id(reply->slot_list, slot);

	enum rights rights = info ? (enum rights)info->own_rights : RIGHTS_NONE;
	reply_free(reply);
	return rights;
}

void module_settings_close(struct module_settings *settings)
{
	if (settings->other) {
		admin_close(&settings->other->client);
		admin_close(&settings->other->administrator);
		free(settings->other);
		settings->other = NULL;
	}

	admin_close(&settings->client);
	admin_close(&settings->administrator);
}

/* ---- the library's file */

static const char *choose_quote(const char *value)
{
	return !strchr(value, '"') ? "\"" : !strchr(value, '\'') ? "'" : "";
}

/* A relative path would be taken from the folder of the new file. */
static void print_path(FILE *out, const char *key, const char *path)
{
	const char *quote = choose_quote(path);
	fprintf(out, "%s = %s%s%s%s\n", key, quote, *path == '/' ? "" : "/proc/self/cwd/", path,
	        quote);
}

static void print_plain_settings(FILE *out, const char *file, bool may_learn)
{
	const char *section = "";
	char value[64];
	for (const struct config_key *key = client_config_keys; key->section; key++) {
		if (!key->preset || !config_find(file, key->section, key->key, value, sizeof value))
			continue;
		if (strcmp(key->section, "slot") == 0 ||
		    (!may_learn && strcmp(key->section, "members") == 0))
			continue;
		if (strcmp(section, key->section) != 0)
			fprintf(out, "[%s]\n", section = key->section);
		fprintf(out, "%s = %s\n", key->key, value);
	}
}

/* Returns the member that the library shall leave out, because the command has caught it with a
 * false claim or refusal. Returns NULL if there is none. */
static const struct client_member *find_overruled(const struct module_settings *settings)
{
	const struct admin *client = &settings->client;
	if (client->config.member_count < 2)
		return NULL;
	if (*client->overruled.name)
		return admin_member(client, client->overruled.name, NULL);
	return admin_member(client, client->refuser.name, NULL);
}

static void print_settings(FILE *out, const struct module_settings *settings, bool is_paired)
{
	const struct client_config *config = &settings->client.config;
	const struct client_member *overruled = find_overruled(settings);

	print_plain_settings(out, config->file, !overruled);
	if (overruled)
		fprintf(out, "[members]\nlearn = no\n");
	fprintf(out, "[slot]\nid = %" PRIu32 "\n", settings->slot);
	if (is_paired)
		fprintf(out, "required = yes\n");
	if (settings->client.tls) {
		fprintf(out, "[tls]\n");
		print_path(out, "authority", config->authority_file);
		print_path(out, "certificate", config->certificate_file);
		print_path(out, "key", config->key_file);
	}
	for (const struct client_member *member = config->members;
	     member < config->members + config->member_count; member++) {
		if (member == overruled)
			continue;

		const char *quote = choose_quote(member->address_text);
		fprintf(out, "[member %s]\naddress = %s%s%s\n", member->name, quote,
		        member->address_text, quote);
	}
}

/* `other_path` is the file of settings->other, if there is one. */
static enum err write_memory_file(const struct module_settings *settings, bool is_paired,
                                  const char *other_path, char path[32],
                                  struct complaint *complaint)
{
	int fd = memfd_create("craton.conf", MFD_CLOEXEC);
	snprintf(path, 32, "/proc/self/fd/%d", fd);
	FILE *out = fd < 0 ? NULL : fopen(path, "we");
	if (out)
		print_settings(out, settings, is_paired);
	if (out && settings->other)
		fprintf(out, "[client other]\nfile = %s\n", other_path);
	if (!out || fclose(out) != 0)
		return complain(complaint, ERR_IO,
		                "the settings for the slot cannot be passed through /proc: %s; "
		                "name the slot under [slot] in an application's craton.conf",
		                strerror(errno));
	return ERR_OK;
}

enum err module_settings_export(const struct module_settings *settings, struct complaint *complaint)
{
	char path[32], other_path[32] = "";
	enum err err = ERR_OK;
	if (settings->other)
		err = write_memory_file(settings->other, true, "", other_path, complaint);
	if (err == ERR_OK && settings->slot)
		err = write_memory_file(settings, settings->other != NULL, other_path, path,
		                        complaint);

	if (err == ERR_OK &&
	    setenv("CRATON_CONF", settings->slot ? path : settings->client.config.file, 1) != 0)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	return err;
}
