#include "common/wire/client_config.h"
#include "common/base/crypto/digest.h"
#include "common/base/log/report.h"
#include "common/wire/client_config_search.h"
#include "common/wire/further_clients.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define DAY_MS 86400000

static const char *const recovery_modes[] = { [RECOVERY_ENHANCED] = "enhanced",
	                                      [RECOVERY_BASIC] = "basic",
	                                      NULL };
static const char *const hedge_modes[] = { [HEDGE_AUTO] = "auto", [HEDGE_OFF] = "off", NULL };

#define AT(field) .offset = offsetof(struct client_config, field)
#define MEMBER(field) .offset = offsetof(struct client_member, field)
#define CLIENT(field) .offset = offsetof(struct further_client, field)

const struct config_key client_config_keys[] = {
	{ "tls", "authority", CONFIG_PATH, AT(authority_file),
	  .hint = "the file of the cluster authority's certificate" },
	{ "tls", "certificate", CONFIG_PATH, AT(certificate_file),
	  .hint = "the file of this client's certificate" },
	{ "tls", "key", CONFIG_PATH, AT(key_file),
	  .hint = "the file of this client's private key (mode 0600, or root's with 0640)" },
	{ "crypto", "policy", CONFIG_CHOICE, AT(crypto_policy), .preset = "own",
	  .choices = crypto_policy_names,
	  .hint = "own, or host to follow openssl.cnf, for example in FIPS mode" },
	{ "slot", "id", CONFIG_NUMBER, AT(slot), .min = 1, .max = INT32_MAX,
	  .hint = "the virtual slot's number, for example 1" },
	{ "slot", "label", CONFIG_TEXT, AT(slot_label),
	  .hint = "the virtual slot's label, for example payments" },
	{ "slot", "removable", CONFIG_BOOL, AT(is_removable), .hint = "yes or no" },
	{ "slot", "required", CONFIG_BOOL, AT(is_required), .hint = "yes or no" },
	{ "timeouts", "connect", CONFIG_MS, AT(connect_ms), .preset = "2s", .min = 1, .max = DAY_MS,
	  .low = 100, .hint = "for example 2s" },
	{ "timeouts", "command", CONFIG_MS, AT(command_ms), .preset = "20s", .min = 1,
	  .max = DAY_MS, .low = 1000, .hint = "for example 20s" },
	{ "hedge", "mode", CONFIG_CHOICE, AT(hedge_mode), .preset = "auto", .choices = hedge_modes,
	  .hint = "auto or off" },
	{ "hedge", "least", CONFIG_MS, AT(hedge_least_ms), .preset = "20ms", .min = 1,
	  .max = DAY_MS, .low = 2, .hint = "for example 20ms" },
	{ "hedge", "most", CONFIG_MS, AT(hedge_most_ms), .preset = "200ms", .min = 1, .max = DAY_MS,
	  .low = 10, .hint = "for example 200ms" },
	{ "recovery", "retries", CONFIG_NUMBER, AT(recovery_retries), .preset = "-1", .min = -1,
	  .max = INT32_MAX, .hint = "a number of attempts, or -1 for no limit" },
	{ "recovery", "interval", CONFIG_MS, AT(recovery_interval_ms), .preset = "1s", .min = 1,
	  .max = DAY_MS, .low = 100, .hint = "for example 1s" },
	{ "recovery", "mode", CONFIG_CHOICE, AT(recovery_mode), .preset = "enhanced",
	  .choices = recovery_modes, .hint = "enhanced or basic" },
	{ "recovery", "wait", CONFIG_MS, AT(recovery_wait_ms), .preset = "0s", .min = 0,
	  .max = DAY_MS, .low = 1000, .hint = "for example 5s" },
	{ "recovery", "replay", CONFIG_NUMBER, AT(replay_size), .preset = "1048576", .min = 0,
	  .max = 1 << 30, .hint = "bytes, for example 1048576" },
	{ "log", "syslog", CONFIG_BOOL, AT(to_syslog), .preset = "yes", .hint = "yes or no" },
	{ "members", "learn", CONFIG_BOOL, AT(learns_members), .preset = "yes",
	  .hint = "yes or no" },
	{ "member *", "address", CONFIG_WORD, MEMBER(address_text), .required = true,
	  .hint = "unix:/run/craton/a.sock or host:port" },
	{ "client *", "file", CONFIG_PATH, CLIENT(file),
	  .hint = "the path of that client's craton.conf" },
	{ "client *", "id", CONFIG_NUMBER, CLIENT(slot), .min = 1, .max = INT32_MAX,
	  .hint = "the number under which the application sees the slot, for example 2" },
	{ .section = NULL },
};

static const struct config_group groups[] = {
	{ "member", sizeof(struct client_member), offsetof(struct client_config, members),
	  offsetof(struct client_config, member_count), 1, MEMBERS_MAX },
	{ "client", sizeof(struct further_client), offsetof(struct client_config, clients),
	  offsetof(struct client_config, client_count), 0, CLIENT_SLOTS_MAX - 1 },
	{ .kind = NULL },
};

/* What the keys' table can't say */

static int line_of(const struct client_config *config, const char *section, const char *key)
{
	return config_find(config->file, section, key, NULL, 0);
}

static enum err judge_addresses(struct client_config *config, struct complaint *complaint)
{
	for (size_t i = 0; i < config->member_count; i++) {
		struct client_member *member = &config->members[i];
		struct complaint why;
		char section[80];
		if (address_parse_given(&member->address, member->address_text, CLIENT_PORT,
		                        &why) == ERR_OK)
			continue;
		snprintf(section, sizeof section, "member %s", member->name);
		return complain(complaint, ERR_CONFIG, "%s:%d: [%s] address = %s", config->file,
		                line_of(config, section, "address"), section, why.text);
	}
	return ERR_OK;
}

static enum err judge_tls(const struct client_config *config, struct complaint *complaint)
{
	const char *missing = !config->authority_file     ? "authority"
	                      : !config->certificate_file ? "certificate"
	                      : !config->key_file         ? "key"
	                                                  : NULL;
	bool some = config->authority_file || config->certificate_file || config->key_file;
	if (!missing)
		return ERR_OK;
	if (some)
		return complain(complaint, ERR_CONFIG,
		                "%s: [tls] %s: missing; authority, certificate and key go together",
		                config->file, missing);
	for (size_t i = 0; i < config->member_count; i++)
		if (!config->members[i].address.is_unix)
			return complain(complaint, ERR_CONFIG,
			                "%s: [tls] %s: missing; [member %s] is not a unix: "
			                "address, so it needs authority, certificate and key",
			                config->file, missing, config->members[i].name);
	return ERR_OK;
}

static enum err judge_slot(struct client_config *config, struct complaint *complaint)
{
	if (config->slot && config->slot_label)
		return complain(complaint, ERR_CONFIG,
		                "%s:%d: [slot] id and label: write one of them", config->file,
		                line_of(config, "slot", "label"));
	if (!config->slot && !config->slot_label)
		config->slot = 1;
	return ERR_OK;
}

static enum err judge_hedge(const struct client_config *config, struct complaint *complaint)
{
	if (config->hedge_least_ms > config->hedge_most_ms)
		return complain(
			complaint, ERR_CONFIG,
			"%s:%d: [hedge] least is more than most: %lldms, %lldms", config->file,
			line_of(config, "hedge", "least") ? line_of(config, "hedge", "least")
							  : line_of(config, "hedge", "most"),
			(long long)config->hedge_least_ms, (long long)config->hedge_most_ms);
	return ERR_OK;
}

/* A command that the file sets limits the wait of each call. Its preset does not. */
static void derive_outage_time(struct client_config *config)
{
	if (config->recovery_wait_ms > config->command_ms &&
	    !line_of(config, "timeouts", "command"))
		config->outage_ms = config->recovery_wait_ms;
}

/* Here, because nothing may be computed with a file's settings before its policy holds. */
static enum err follow_policy(const struct client_config *config, struct complaint *complaint)
{
	struct complaint why = { "" };
	enum err err = config->crypto_policy == CRYPTO_POLICY_HOST ? digest_follow_host(&why)
	                                                           : ERR_OK;
	return err == ERR_OK
	               ? err
	               : complain(complaint, err, "%s:%d: [crypto] policy = host: %s", config->file,
	                          line_of(config, "crypto", "policy"), why.text);
}

/* One file */

static enum err read_file(const char *path, struct client_config *out,
                          struct config_warnings *warnings, struct complaint *complaint)
{
	if (!(out->file = strdup(path)))
		return complain(complaint, ERR_NO_MEMORY, "%s: no memory", path);
	enum err err = config_load(path, client_config_keys, groups, out, warnings, complaint);
	if (err == ERR_OK)
		err = judge_addresses(out, complaint);
	if (err == ERR_OK)
		err = judge_tls(out, complaint);
	if (err == ERR_OK)
		err = judge_slot(out, complaint);
	if (err == ERR_OK)
		derive_outage_time(out);
	if (err == ERR_OK)
		err = judge_hedge(out, complaint);
	if (err == ERR_OK)
		err = further_clients_locate(out, complaint);
	return err == ERR_OK ? follow_policy(out, complaint) : err;
}

/* The search */

/* A file in another user's home (HOME left over by sudo, or by a daemon that gave up its rights)
 * may be readable and name a key that is not. */
static enum err read_foreign(const char *path, struct client_config *out,
                             struct config_warnings *warnings, struct complaint *complaint)
{
	struct tls *tls = NULL;
	struct stat key;
	size_t count = warnings->count;
	enum err err = read_file(path, out, warnings, complaint);
	if (err == ERR_OK && out->key_file && stat(out->key_file, &key) == 0 && key.st_uid != 0 &&
	    key.st_uid != geteuid())
		/* root could read it */
		err = complain(complaint, ERR_CONFIG, "%s: its key %s belongs to another user",
		               path, out->key_file);
	if (err == ERR_OK)
		err = client_config_tls(out, &tls, complaint);
	tls_destroy(tls);
	if (err != ERR_OK) {
		client_config_release(out);
		*out = (struct client_config){ 0 };
		warnings->count = count;
	}
	return err;
}

static enum err find_none(const struct complaint *why, struct complaint *complaint)
{
	if (*why->text)
		return complain(complaint, ERR_CONFIG, "%s; and there is no other craton.conf",
		                why->text);
	if (report_is_privileged())
		return complain(complaint, ERR_CONFIG, "no craton.conf: write " CONFIG_SYSTEM_FILE);
	return complain(complaint, ERR_CONFIG,
	                "no craton.conf: write ~/.config/craton/craton.conf or " CONFIG_SYSTEM_FILE
	                ", or set CRATON_CONF to the path of one");
}

/* Past what isn't there or can't be read, but not past a mistake in a file of the user's own:
 * another file may lead to another cluster. */
static enum err search(struct client_config *out, struct config_warnings *warnings,
                       struct complaint *complaint)
{
	struct config_candidate place = { .is_foreign = false };
	struct complaint why = { "" };
	for (size_t i = 0; i < CONFIG_PLACES; i++) {
		enum err err = config_place_look(i, &place, &why);
		if (err == ERR_OK)
			err = place.is_foreign ? read_foreign(place.path, out, warnings, &why)
			                       : read_file(place.path, out, warnings, &why);
		if (err == ERR_OK)
			return ERR_OK;
		bool is_skipped = err == ERR_REFUSED || (place.is_foreign && err != ERR_NO_MEMORY);
		if (err != ERR_NOT_FOUND && !is_skipped)
			return complain(complaint, err, "%s", why.text);
		if (is_skipped && i + 1 < CONFIG_PLACES)
			complaint_set(&warnings->list[warnings->count++],
			              "%s; looking for another craton.conf", why.text);
	}
	return find_none(&why, complaint);
}

/* Falls back on the user's installed client if the standard paths have no file for this user. */
static enum err search_with_installed(struct client_config *out, struct config_warnings *warnings,
                                      struct complaint *complaint)
{
	char file[PATH_MAX];
	enum err err = search(out, warnings, complaint);
	bool has_none = err == ERR_CONFIG && !out->file;
	if (err != ERR_OK && !has_none)
		return err;

	enum err choice = config_find_installed(geteuid(), has_none ? NULL : out, file, complaint);
	if (choice == ERR_NOT_FOUND)
		return err;

	client_config_release(out);
	*out = (struct client_config){ 0 };
	return choice == ERR_OK ? read_file(file, out, warnings, complaint) : choice;
}

/* What an operator doesn't want to hear of holds also where the file has a mistake further up. */
static bool wants_syslog(enum err err, const struct client_config *config)
{
	char value[8] = "";
	if (err == ERR_OK || !config->file)
		return err != ERR_OK || config->to_syslog;
	config_find(config->file, "log", "syslog", value, sizeof value);
	return strcasecmp(value, "no") != 0 && strcasecmp(value, "false") != 0;
}

enum err client_config_read(const char *file, struct client_config *out,
                            struct config_warnings *warnings, struct complaint *complaint)
{
	const char *variable = secure_getenv("CRATON_CONF");
	const char *named = file ? file : variable && *variable ? variable : NULL;
	*out = (struct client_config){ 0 };
	enum err err = named ? read_file(named, out, warnings, complaint)
	                     : search_with_installed(out, warnings, complaint);
	if (err != ERR_OK && named && !file && access(named, R_OK) != 0)
		complaint_set(complaint, "%s (CRATON_CONF names it)", complaint->text);
	return err;
}

enum err client_config_load(const char *file, struct client_config *out,
                            struct complaint *complaint)
{
	struct config_warnings warnings = { .count = 0 };
	enum err err = client_config_read(file, out, &warnings, complaint);
	if (!wants_syslog(err, out))
		report_to_syslog(false);
	for (size_t i = 0; i < warnings.count; i++)
		report_line(LOG_WARN_LINE, "settings", NULL,
		            "client settings need attention reason=\"%s\"", warnings.list[i].text);
	if (err != ERR_OK)
		client_config_release(out);
	return err;
}

void client_config_release(struct client_config *config)
{
	config_release(client_config_keys, groups, config);
	free(config->file);
	config->file = NULL;
}

enum err client_config_tls(const struct client_config *config, struct tls **out,
                           struct complaint *complaint)
{
	*out = NULL;
	if (!config->authority_file)
		return ERR_OK;
	struct complaint why = { "" };
	enum err err = tls_create(config->authority_file, config->certificate_file,
	                          config->key_file, NULL, out, &why);
	return err == ERR_OK ? err
	                     : complain(complaint, err, "%s (it is in the [tls] section of %s)",
	                                why.text, config->file);
}

bool client_config_has_remote(const struct client_config *config)
{
	for (size_t i = 0; i < config->member_count; i++)
		if (!config->members[i].address.is_unix)
			return true;
	return false;
}

/* Members that the cluster's list adds or takes away */

static const Craton__Member *find_listed(const Craton__MemberListReply *list, const char *name,
                                         bool is_removed)
{
	for (size_t i = 0; i < list->n_members; i++)
		if ((list->members[i]->stage == CRATON__MEMBER_STAGE__MEMBER_REMOVED) ==
		            is_removed &&
		    strcmp(list->members[i]->name, name) == 0)
			return list->members[i];
	return NULL;
}

/* Its name may be another node's by now. */
bool client_member_is_removed(const Craton__MemberListReply *list, const char *name)
{
	return find_listed(list, name, true) && !find_listed(list, name, false);
}

bool client_member_from_list(const Craton__Member *member, struct client_member *out)
{
	char uri[IDENTITY_TEXT_SIZE + 1];
	struct identity identity;
	struct complaint why;
	snprintf(uri, sizeof uri, "craton:node:%s", member->name);
	*out = (struct client_member){ .name = member->name,
		                       .address_text = member->client_address };
	if (member->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED || member->is_revoked ||
	    !*member->client_address)
		return false;
	bool is_good = identity_parse(&identity, uri, strlen(uri)) &&
	               address_parse(&out->address, member->client_address, &why) == ERR_OK;
	return is_good && !out->address.is_unix;
}
