#include "common/wire/further_clients.h"
#include "common/wire/client_config_search.h"
#include "common/wire/transport/tls_texts.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Returns "FILE:LINE: [client NAME]", with the line of `key`, or of the heading if it is NULL. */
static struct complaint describe_section(const struct client_config *config,
                                         const struct further_client *client, const char *key)
{
	char section[80];
	snprintf(section, sizeof section, "client %s", client->name);

	struct complaint place = { "" };
	complaint_set(&place, "%s:%d: [%s]", config->file,
	              config_find(config->file, section, key, NULL, 0), section);
	return place;
}

/* ---- files */

/* Returns NULL if memory runs out. */
static char *name_installed_file(const char *name)
{
	const char *slash = strrchr(config_system_file, '/');
	int folder_size = slash ? (int)(slash + 1 - config_system_file) : 0;

	char path[PATH_MAX];
	snprintf(path, sizeof path, "%.*s%s/craton.conf", folder_size, config_system_file, name);
	return strdup(path);
}

static bool is_same_file(const char *path, const char *other_path)
{
	struct stat status, other;
	if (stat(path, &status) != 0 || stat(other_path, &other) != 0)
		return strcmp(path, other_path) == 0;

	return status.st_dev == other.st_dev && status.st_ino == other.st_ino;
}

static enum err check_listed_once(const struct client_config *config,
                                  const struct further_client *client, struct complaint *complaint)
{
	if (is_same_file(client->file, config->file))
		return complain(complaint, ERR_CONFIG,
		                "%s: names this file itself, whose slot always comes first; remove "
		                "the section",
		                describe_section(config, client, NULL).text);

	for (const struct further_client *earlier = config->clients; earlier < client; earlier++)
		if (is_same_file(client->file, earlier->file))
			return complain(complaint, ERR_CONFIG,
			                "%s: names the same file as [client %s]; remove one of the "
			                "sections",
			                describe_section(config, client, NULL).text, earlier->name);
	return ERR_OK;
}

enum err further_clients_locate(struct client_config *config, struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < config->client_count; i++) {
		struct further_client *client = &config->clients[i];
		if (!client->file)
			client->file = name_installed_file(client->name);
		if (!client->file)
			return complain(complaint, ERR_NO_MEMORY, "%s: no memory", config->file);

		err = check_listed_once(config, client, complaint);
	}
	return err;
}

/* ---- slot ids */

static bool is_id_taken(const uint32_t *ids, size_t count, int64_t id)
{
	for (size_t i = 0; i < count; i++)
		if (ids[i] == id)
			return true;
	return false;
}

enum err further_clients_choose_id(const struct client_config *first, size_t index,
                                   const struct client_config *own, uint32_t *ids,
                                   struct complaint *complaint)
{
	const struct further_client *client = index ? &first->clients[index - 1] : NULL;
	int64_t id = client ? client->slot : 0;
	if (id && is_id_taken(ids, index, id))
		return complain(
			complaint, ERR_CONFIG,
			"%s id = %lld: an earlier slot has this id; write another, or remove "
			"the line",
			describe_section(first, client, "id").text, (long long)id);

	/* If the first slot is named by its label, the application may know it by any id of its
	 * cluster. No other slot may take that id, or it would receive the first slot's PIN. */
	if (!id && !first->slot_label)
		id = own->slot;
	for (int64_t next = SLOT_ID_BASE + (int64_t)index; !id || is_id_taken(ids, index, id);)
		id = next++;

	ids[index] = (uint32_t)id;
	return ERR_OK;
}

enum err further_clients_list_ids(const struct client_config *config, struct listed_ids *out,
                                  struct complaint *complaint)
{
	*out = (struct listed_ids){ .own = { (uint32_t)config->slot } };
	enum err err = further_clients_choose_id(config, 0, config, out->seen, complaint);

	for (size_t index = 1; err == ERR_OK && index <= config->client_count; index++) {
		struct config_warnings warnings = { .count = 0 };
		struct client_config own;
		err = client_config_read(config->clients[index - 1].file, &own, &warnings,
		                         complaint);
		if (err == ERR_OK)
			err = further_clients_choose_id(config, index, &own, out->seen, complaint);

		out->own[index] = (uint32_t)own.slot;
		client_config_release(&own);
	}
	return err;
}

/* ---- clients that cannot be used */

bool further_clients_load_expired(const struct client_config *own, const struct tls_texts *texts,
                                  struct tls **out)
{
	struct complaint ignored = { "" };
	struct tls_source source = { own->authority_file, own->certificate_file, own->key_file,
		                     .texts = texts };
	return !own->is_required && tls_create_ignoring_dates(&source, out, &ignored) == ERR_OK;
}

enum err further_clients_explain(const struct client_config *config,
                                 const struct further_client *client, enum err err,
                                 struct complaint *complaint)
{
	const char *remedy = "correct that";
	if (access(client->file, R_OK) != 0) {
		if (errno == EACCES)
			remedy = "install that client for this user";
		else
			remedy = "install that client, or write file = PATH";
	}

	struct complaint why = *complaint;
	return complain(complaint, err, "%s: %s; %s, or remove the section",
	                describe_section(config, client, NULL).text, why.text, remedy);
}

static enum err check_client(const struct client_config *config, size_t index, uint32_t *ids,
                             struct complaint *complaint)
{
	const struct further_client *client = &config->clients[index - 1];
	struct config_warnings warnings = { .count = 0 };
	struct client_config own;
	struct tls *tls = NULL;

	enum err err = client_config_read(client->file, &own, &warnings, complaint);
	if (err == ERR_OK) {
		err = client_config_tls(&own, &tls, complaint);
		if (err != ERR_OK && further_clients_load_expired(&own, NULL, &tls))
			err = ERR_OK;
	}

	if (err == ERR_OK)
		err = further_clients_choose_id(config, index, &own, ids, complaint);
	else
		err = further_clients_explain(config, client, err, complaint);

	tls_destroy(tls);
	client_config_release(&own);
	return err;
}

enum err further_clients_check(const struct client_config *config, struct complaint *complaint)
{
	uint32_t ids[CLIENT_SLOTS_MAX] = { 0 };
	enum err err = further_clients_choose_id(config, 0, config, ids, complaint);
	for (size_t index = 1; err == ERR_OK && index <= config->client_count; index++)
		err = check_client(config, index, ids, complaint);
	return err;
}
