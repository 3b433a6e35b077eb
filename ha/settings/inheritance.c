#include "ha/settings/inheritance.h"
#include "common/base/log/report.h"
#include "common/wire/client_config_search.h"
#include "common/wire/further_clients.h"
#include "common/wire/transport/tls_texts.h"
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct kept_client {
	struct client_config *config;
	_Atomic(struct tls_texts *) texts;
};

/* The copies of one load. The client of craton.conf comes first. */
struct kept_clients {
	size_t count;
	struct kept_client list[CLIENT_SLOTS_MAX];
};

/* The set and each client's texts are replaced whole and freed afterwards, so a child finds either
 * the old or the new version. */
static _Atomic(struct kept_clients *) kept_clients;
static _Atomic pid_t loading_process; /* 0: it was an heir */
static _Atomic uid_t loading_user;

/* `kept` may be NULL. */
static struct kept_client *find_kept(struct kept_clients *kept, const char *file)
{
	for (size_t i = 0; kept && i < kept->count; i++)
		if (strcmp(kept->list[i].config->file, file) == 0)
			return &kept->list[i];
	return NULL;
}

/* Frees `kept`, except the settings that it shares with `remaining`. Both may be NULL. */
static void destroy_kept(struct kept_clients *kept, struct kept_clients *remaining)
{
	for (size_t i = 0; kept && i < kept->count; i++) {
		struct kept_client *client = &kept->list[i];
		tls_texts_destroy(client->texts);

		const struct kept_client *same = find_kept(remaining, client->config->file);
		if (same && same->config == client->config)
			continue;
		client_config_release(client->config);
		free(client->config);
	}
	free(kept);
}

/* The system's craton.conf does not count: a worker that has lost CRATON_CONF or HOME would find
 * it, and it may lead to another slot. */
static bool selects_other_file(const char *inherited)
{
	const char *named = secure_getenv("CRATON_CONF");
	struct config_candidate place;
	struct complaint ignored;
	if (named && *named)
		return strcmp(named, inherited) != 0;
	for (size_t i = 0; i + 1 < CONFIG_PLACES; i++)
		if (config_place_look(i, &place, &ignored) == ERR_OK && !place.is_foreign)
			return strcmp(place.path, inherited) != 0;
	return false;
}

static bool is_heir(const struct kept_clients *kept)
{
	return kept && (loading_process != getpid() || loading_user != geteuid()) &&
	       !selects_other_file(kept->list[0].config->file);
}

/* ---- settings */

static void add_inherited_config(struct kept_clients *loaded, const struct kept_client *inherited,
                                 const struct complaint *why)
{
	if (!loaded->count || !inherited->config->to_syslog)
		report_to_syslog(inherited->config->to_syslog);
	log_info("ha", "client settings inherited reason=\"%s\"", why->text);
	loaded->list[loaded->count++].config = inherited->config;
}

/* Adds the settings of `file` to `loaded`, or else those of `inherited`, which may be NULL. */
static enum err add_config(struct kept_clients *loaded, const char *file,
                           const struct kept_client *inherited, struct complaint *complaint)
{
	struct client_config *config = calloc(1, sizeof *config);
	if (!config)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = client_config_load(file, config, complaint);
	if (err == ERR_OK) {
		loaded->list[loaded->count++].config = config;
		return ERR_OK;
	}

	free(config);
	if (!inherited)
		return err;
	add_inherited_config(loaded, inherited, complaint);
	return ERR_OK;
}

/* `inherited` is NULL unless the process is an heir. */
static enum err read_configs(struct kept_clients *loaded, struct kept_clients *inherited,
                             struct complaint *complaint)
{
	const struct kept_client *own = inherited ? &inherited->list[0] : NULL;
	enum err err = add_config(loaded, own ? own->config->file : NULL, own, complaint);
	if (!loaded->count)
		return err;

	const struct client_config *first = loaded->list[0].config;
	for (size_t i = 0; i < first->client_count; i++) {
		const char *file = first->clients[i].file;
		err = add_config(loaded, file, find_kept(inherited, file), complaint);
		if (err != ERR_OK)
			return further_clients_explain(first, &first->clients[i], err, complaint);
	}
	return ERR_OK;
}

/* ---- TLS files */

/* Takes `texts` over; NULL: there was no memory for them. */
static enum err create_tls(struct kept_client *client, struct tls_texts *texts, struct tls **out,
                           struct complaint *complaint)
{
	const struct client_config *config = client->config;
	struct complaint why = { "" };
	if (!texts)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	enum err err = tls_create_from(&(struct tls_source){ config->authority_file,
	                                                     config->certificate_file,
	                                                     config->key_file, .texts = texts },
	                               NULL, out, &why);
	if (err != ERR_OK) {
		tls_texts_destroy(texts);
		return complain(complaint, err, "%s (it is in the [tls] section of %s)", why.text,
		                config->file);
	}
	client->texts = texts;
	return ERR_OK;
}

static struct tls_texts *read_texts(const struct client_config *config,
                                    const struct tls_texts *earlier)
{
	return tls_texts_read(config->authority_file, config->certificate_file, config->key_file,
	                      earlier);
}

/* The files may not fit the inherited rest: a new certificate whose new key the heir cannot read.
 * The first connection reports that. */
static enum err load_tls(struct kept_client *client, const struct kept_client *inherited,
                         struct tls **out, struct complaint *complaint)
{
	if (!client->config->authority_file)
		return ERR_OK;

	const struct tls_texts *earlier = inherited ? inherited->texts : NULL;
	enum err err = create_tls(client, read_texts(client->config, earlier), out, complaint);
	if (err == ERR_OK || !earlier)
		return err;

	struct complaint ignored;
	if (create_tls(client, tls_texts_read(NULL, NULL, NULL, earlier), out, &ignored) == ERR_OK)
		return ERR_OK;
	return err;
}

/* `why` holds the error of load_tls. */
static bool load_expired_tls(struct kept_client *client, const struct kept_client *inherited,
                             struct tls **out, const struct complaint *why)
{
	client->texts = read_texts(client->config, inherited ? inherited->texts : NULL);
	if (!further_clients_load_expired(client->config, client->texts, out))
		return false;

	report_line(LOG_WARN_LINE, "settings", NULL, "client settings need attention reason=\"%s\"",
	            why->text);
	return true;
}

/* ---- all clients */

/* Fills in `clients`. All settings must have been read before, because any of them may set the
 * policy under which the TLS contexts are created. */
static enum err open_clients(struct kept_clients *loaded, struct kept_clients *inherited,
                             struct loaded_client *clients, struct complaint *complaint)
{
	const struct client_config *first = loaded->list[0].config;
	uint32_t ids[CLIENT_SLOTS_MAX] = { 0 };
	enum err err = ERR_OK;

	size_t i = 0;
	for (; err == ERR_OK && i < loaded->count; i++) {
		const struct client_config *config = loaded->list[i].config;
		const struct kept_client *earlier = find_kept(inherited, config->file);
		struct tls *tls = NULL;

		err = load_tls(&loaded->list[i], earlier, &tls, complaint);
		if (err != ERR_OK && i > 0 &&
		    load_expired_tls(&loaded->list[i], earlier, &tls, complaint))
			err = ERR_OK;

		if (err == ERR_OK)
			err = further_clients_choose_id(first, i, config, ids, complaint);
		else if (i > 0)
			/* It returns `err`. */
			(void)further_clients_explain(first, &first->clients[i - 1], err,
			                              complaint);
		clients[i] = (struct loaded_client){ config, tls, ids[i] };
	}

	while (err != ERR_OK && i > 0)
		tls_destroy(clients[--i].tls);
	return err;
}

/* Replaces the kept copies if it succeeds. Unless `rereads` is true, it uses the settings of
 * `inherited`, and logs `complaint` as the reason. */
static enum err load_clients(struct kept_clients *inherited, bool rereads,
                             struct loaded_client *clients, struct complaint *complaint)
{
	struct kept_clients *loaded = calloc(1, sizeof *loaded);
	if (!loaded)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = ERR_OK;
	if (rereads)
		err = read_configs(loaded, inherited, complaint);
	for (size_t i = 0; !rereads && i < inherited->count; i++)
		add_inherited_config(loaded, &inherited->list[i], complaint);
	if (err == ERR_OK)
		err = open_clients(loaded, inherited, clients, complaint);

	if (err == ERR_OK)
		destroy_kept(atomic_exchange(&kept_clients, loaded), loaded);
	else
		destroy_kept(loaded, inherited);
	return err;
}

enum err inheritance_load(struct loaded_client clients[CLIENT_SLOTS_MAX], size_t *count,
                          struct complaint *complaint)
{
	struct kept_clients *inherited = is_heir(kept_clients) ? kept_clients : NULL;
	bool inherits = inherited != NULL;
	enum err err = load_clients(inherited, true, clients, complaint);

	/* The file may list a new client by now, whose key the heir cannot read. */
	if (err != ERR_OK && inherits)
		err = load_clients(inherited, false, clients, complaint);
	if (err != ERR_OK)
		return err;

	*count = atomic_load(&kept_clients)->count;
	loading_process = inherits ? 0 : getpid();
	loading_user = geteuid();
	return ERR_OK;
}

enum err inheritance_reload_tls(const struct client_config *config, struct tls *tls,
                                bool *is_reloaded, struct complaint *complaint)
{
	struct kept_client *client = find_kept(kept_clients, config->file);
	const struct tls_texts *kept = client ? client->texts : NULL;
	struct tls_texts *texts = read_texts(config, kept);
	enum err err = texts ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
	bool is_changed = texts && !(kept && tls_texts_equal(texts, kept));
	if (is_changed)
		err = tls_reload(tls, config->authority_file, config->certificate_file,
		                 config->key_file, texts, complaint);
	*is_reloaded = is_changed && err == ERR_OK;
	if (*is_reloaded && client)
		texts = atomic_exchange(&client->texts, texts);
	tls_texts_destroy(texts);
	return err;
}
