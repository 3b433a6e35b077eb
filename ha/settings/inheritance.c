#include "ha/settings/inheritance.h"
#include "common/base/log/report.h"
#include "common/wire/client_config_search.h"
#include "common/wire/transport/tls_texts.h"
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Each is replaced whole and freed afterwards, so a child finds either the old or the new one. */
static _Atomic(struct client_config *) kept_config;
static _Atomic(struct tls_texts *) kept_texts;
static _Atomic pid_t loading_process; /* 0: it was an heir */
static _Atomic uid_t loading_user;

static void destroy_config(struct client_config *config)
{
	if (config)
		client_config_release(config);
	free(config);
}

static void keep_texts(struct tls_texts *texts)
{
	tls_texts_destroy(atomic_exchange(&kept_texts, texts));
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

static bool is_heir(const struct client_config *kept)
{
	return kept && (loading_process != getpid() || loading_user != geteuid()) &&
	       !selects_other_file(kept->file);
}

static enum err read_config(const char *file, struct client_config **out,
                            struct complaint *complaint)
{
	struct client_config *config = calloc(1, sizeof *config);
	if (!config)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	enum err err = client_config_load(file, config, complaint);
	if (err == ERR_OK)
		*out = config;
	else
		free(config);
	return err;
}

/* Takes `texts` over; NULL: there was no memory for them. */
static enum err create_tls(const struct client_config *config, struct tls_texts *texts,
                           struct tls **out, struct complaint *complaint)
{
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
	keep_texts(texts);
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
static enum err load_tls(const struct client_config *config, const struct tls_texts *inherited,
                         struct tls **out, struct complaint *complaint)
{
	struct complaint ignored;
	*out = NULL;
	if (!config->authority_file) {
		keep_texts(NULL);
		return ERR_OK;
	}
	enum err err = create_tls(config, read_texts(config, inherited), out, complaint);
	if (err != ERR_OK && inherited &&
	    create_tls(config, tls_texts_read(NULL, NULL, NULL, inherited), out, &ignored) ==
	            ERR_OK)
		return ERR_OK;
	return err;
}

static void use_inherited_config(const struct client_config *config, const struct complaint *why)
{
	report_to_syslog(config->to_syslog);
	log_info("ha", "client settings inherited reason=\"%s\"", why->text);
}

enum err inheritance_load(struct client_config *config, struct tls **tls,
                          struct complaint *complaint)
{
	struct client_config *kept = kept_config, *fresh = NULL;
	bool inherits = is_heir(kept);
	enum err err = read_config(inherits ? kept->file : NULL, &fresh, complaint);
	if (!fresh && !inherits)
		return err;
	if (!fresh)
		use_inherited_config(kept, complaint);
	err = load_tls(fresh ? fresh : kept, inherits ? kept_texts : NULL, tls, complaint);
	if (err != ERR_OK) {
		destroy_config(fresh);
		return err;
	}
	*config = fresh ? *fresh : *kept;
	if (fresh)
		destroy_config(atomic_exchange(&kept_config, fresh));
	loading_process = inherits ? 0 : getpid();
	loading_user = geteuid();
	return ERR_OK;
}

enum err inheritance_reload_tls(const struct client_config *config, struct tls *tls,
                                bool *is_reloaded, struct complaint *complaint)
{
	const struct tls_texts *kept = kept_texts;
	struct tls_texts *texts = read_texts(config, kept);
	enum err err = texts ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
	bool is_changed = texts && !(kept && tls_texts_equal(texts, kept));
	if (is_changed)
		err = tls_reload(tls, config->authority_file, config->certificate_file,
		                 config->key_file, texts, complaint);
	*is_reloaded = is_changed && err == ERR_OK;
	if (*is_reloaded)
		keep_texts(texts);
	else
		tls_texts_destroy(texts);
	return err;
}
