#include "node/config/config.h"
#include "common/base/array.h"
#include "common/base/crypto/crypto_policy.h"
#include "common/base/log/log.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FIELD(name) offsetof(struct node_config, name)

static const char *const log_levels[] = {
	[LOG_ERROR_LINE] = "error",
	[LOG_WARN_LINE] = "warn",
	[LOG_INFO_LINE] = "info",
	[LOG_DEBUG_LINE] = "debug",
	NULL,
};

static const char *const parameters[] = { "bytes", NULL };

const struct config_key node_config_keys[] = {
	{ .section = "node",
	  .key = "id",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(id),
	  .min = 1,
	  .max = INT32_MAX,
	  .hint = "the node's id, as in its [founder] section; a node that joins a cluster has "
	          "none here" },
	{ .section = "node",
	  .key = "name",
	  .type = CONFIG_WORD,
	  .offset = FIELD(name),
	  .required = true,
	  .hint = "the node's name, as in its certificate (craton:node:NAME)" },
	{ .section = "node",
	  .key = "state",
	  .type = CONFIG_PATH,
	  .offset = FIELD(state_folder),
	  .required = true,
	  .hint = "the folder that keeps this node's log and directory, for example "
	          "/var/lib/craton" },
	{ .section = "node",
	  .key = "witness",
	  .type = CONFIG_BOOL,
	  .offset = FIELD(is_witness),
	  .preset = "no",
	  .hint = "yes for a node that votes and has no token, or no" },
	{ .section = "node",
	  .key = "host",
	  .type = CONFIG_WORD,
	  .offset = FIELD(host),
	  .hint = "a name that the nodes on one physical host share, or independent" },

	{ .section = "raft",
	  .key = "listen",
	  .type = CONFIG_WORD,
	  .offset = FIELD(raft_listen_text),
	  .required = true,
	  .hint = "host:port where the other nodes reach this one, for example 192.0.2.1:7410" },
	{ .section = "raft",
	  .key = "secret_file",
	  .type = CONFIG_PATH,
	  .offset = FIELD(secret_file),
	  .hint = "a file of mode 0600 with the cluster's secret, 64 hex digits" },
	{ .section = "raft",
	  .key = "election",
	  .type = CONFIG_MS,
	  .offset = FIELD(election_ms),
	  .preset = "1000ms",
	  .min = 50,
	  .max = 60000,
	  .low = 300,
	  .hint = "the election timeout, for example 1000ms" },
	{ .section = "raft",
	  .key = "heartbeat",
	  .type = CONFIG_MS,
	  .offset = FIELD(heartbeat_ms),
	  .preset = "100ms",
	  .min = 5,
	  .max = 10000,
	  .low = 20,
	  .hint = "the time between the leader's heartbeats, for example 100ms" },
	{ .section = "raft",
	  .key = "contact",
	  .type = CONFIG_MS,
	  .offset = FIELD(contact_ms),
	  .min = 10,
	  .max = 60000,
	  .low = 300,
	  .hint = "how long a confirmation by the leader stays valid, for example 1000ms" },
	{ .section = "raft",
	  .key = "message_age",
	  .type = CONFIG_MS,
	  .offset = FIELD(message_age_ms_max),
	  .preset = "30s",
	  .min = 1000,
	  .max = 600000,
	  .low = 1000,
	  .hint = "how far the nodes' clocks may be apart, for example 30s" },
	{ .section = "raft",
	  .key = "snapshot_entries",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(snapshot_entries),
	  .preset = "8192",
	  .min = 16,
	  .max = 100000000,
	  .hint = "after how many log entries a snapshot is taken, for example 8192" },
	{ .section = "raft",
	  .key = "trailing_entries",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(trailing_entries),
	  .preset = "1024",
	  .min = 64,
	  .max = 100000000,
	  .hint = "how many log entries are kept behind a snapshot, for example 1024" },

	{ .section = "founder *",
	  .key = "id",
	  .type = CONFIG_NUMBER,
	  .offset = offsetof(struct node_founder, id),
	  .min = 1,
	  .max = INT32_MAX,
	  .required = true,
	  .hint = "the founding node's id, as in its own [node] section" },
	{ .section = "founder *",
	  .key = "address",
	  .type = CONFIG_WORD,
	  .offset = offsetof(struct node_founder, address_text),
	  .required = true,
	  .hint = "host:port where its peers reach it, for example 192.0.2.1:7410" },

	{ .section = "tls",
	  .key = "authority",
	  .type = CONFIG_PATH,
	  .offset = FIELD(authority_file),
	  .required = true,
	  .hint = "the certificate of the cluster's authority (PEM)" },
	{ .section = "tls",
	  .key = "certificate",
	  .type = CONFIG_PATH,
	  .offset = FIELD(certificate_file),
	  .required = true,
	  .hint = "this node's certificate (PEM), with the URI craton:node:NAME" },
	{ .section = "tls",
	  .key = "key",
	  .type = CONFIG_PATH,
	  .offset = FIELD(key_file),
	  .required = true,
	  .hint = "the private key of that certificate (PEM, mode 0600)" },

	{ .section = "crypto",
	  .key = "policy",
	  .type = CONFIG_CHOICE,
	  .offset = FIELD(crypto_policy),
	  .preset = "own",
	  .choices = crypto_policy_names,
	  .hint = "own, or host to follow openssl.cnf, for example in FIPS mode" },

	{ .section = "token",
	  .key = "module",
	  .type = CONFIG_PATH,
	  .offset = FIELD(module),
	  .required = true,
	  .waiver_offset = FIELD(is_witness),
	  .hint = "the token's PKCS#11 module, for example /usr/lib/softhsm/libsofthsm2.so" },
	{ .section = "token",
	  .key = "entry_point",
	  .type = CONFIG_WORD,
	  .offset = FIELD(entry_point),
	  .hint = "the module's function to call in place of C_GetFunctionList, for example "
	          "FC_GetFunctionList" },
	{ .section = "token",
	  .key = "uri",
	  .type = CONFIG_WORD,
	  .offset = FIELD(uri),
	  .required = true,
	  .waiver_offset = FIELD(is_witness),
	  .hint = "a PKCS#11 URI (RFC 7512) that matches one token, for example pkcs11:token=a" },
	{ .section = "token",
	  .key = "device",
	  .type = CONFIG_WORD,
	  .offset = FIELD(device),
	  .hint = "a name that the tokens in one HSM share, for example luna-1; or independent" },
	{ .section = "token",
	  .key = "init_arguments",
	  .type = CONFIG_TEXT,
	  .offset = FIELD(init_arguments),
	  .hint = "what the module wants in C_Initialize, for example "
	          "configdir='sql:/var/lib/craton/nss'" },
	{ .section = "token",
	  .key = "pin_file",
	  .type = CONFIG_PATH,
	  .offset = FIELD(pin_file),
	  .hint = "a file of mode 0600 with the token's user PIN" },
	{ .section = "token",
	  .key = "sessions",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(sessions),
	  .min = 1,
	  .max = 4096,
	  .hint = "how many calls the token is given at once, for example 16" },
	{ .section = "token",
	  .key = "keys",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(keys),
	  .preset = "1024",
	  .min = 1,
	  .max = 1000000,
	  .hint = "how many keys are kept loaded in the token, for example 1024" },

	{ .section = "token",
	  .key = "answer_limit",
	  .type = CONFIG_MS,
	  .offset = FIELD(answer_limit_ms),
	  .preset = "10s",
	  .min = 100,
	  .max = 600000,
	  .low = 1000,
	  .hint = "how long a call into the token may take before it counts as hung, for example "
	          "10s" },
	{ .section = "token",
	  .key = "generate_limit",
	  .type = CONFIG_MS,
	  .offset = FIELD(generate_limit_ms),
	  .preset = "120s",
	  .min = 100,
	  .max = 3600000,
	  .low = 5000,
	  .hint = "how long generating a key pair or parameters, or starting the module, may take, "
	          "for example 120s" },
	{ .section = "token",
	  .key = "restart_after",
	  .type = CONFIG_MS,
	  .offset = FIELD(restart_after_ms),
	  .preset = "30s",
	  .min = 0,
	  .max = 86400000,
	  .low = 1000,
	  .hint = "how long the token may hang before the node restarts itself, for example 30s; "
	          "0: never" },
	{ .section = "token",
	  .key = "reclaim_after",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(reclaim_after),
	  .preset = "50000",
	  .min = 0,
	  .max = 9999999,
	  .hint = "after how many objects SoftHSM is reinitialised to free memory, for example "
	          "50000; 0: never" },
	{ .section = "token",
	  .key = "self_test",
	  .type = CONFIG_MS,
	  .offset = FIELD(self_test_ms),
	  .preset = "45s",
	  .min = 0,
	  .max = 86400000,
	  .low = 1000,
	  .hint = "how often the node tests that the token computes correctly, for example 45s; 0: "
	          "only after a wrong result" },
	{ .section = "token",
	  .key = "check_results",
	  .type = CONFIG_BOOL,
	  .offset = FIELD(checks_results),
	  .preset = "yes",
	  .hint = "whether to check each result of the token, which uses a secret key twice, for "
	          "example no" },
	{ .section = "token",
	  .key = "pin_check",
	  .type = CONFIG_MS,
	  .offset = FIELD(pin_check_ms),
	  .preset = "1h",
	  .min = 0,
	  .max = 2592000000,
	  .low = 1000,
	  .hint = "how often a further login checks that the PIN still fits, for example 1h; 0: "
	          "never" },

	{ .section = "token",
	  .key = "rsa_bits",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(rsa_bits),
	  .preset = "8192",
	  .min = 1024,
	  .max = 16384,
	  .hint = "the largest RSA key pair that is generated, in bits, for example 8192" },
	{ .section = "token",
	  .key = "dsa_bits",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(dsa_bits),
	  .preset = "4096",
	  .min = 1024,
	  .max = 16384,
	  .hint = "the largest DSA and X9.42 parameters that are generated, in bits, for example "
	          "4096" },
	{ .section = "token",
	  .key = "dh_bits",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(dh_bits),
	  .preset = "3072",
	  .min = 1024,
	  .max = 16384,
	  .hint = "the largest PKCS #3 Diffie-Hellman parameters that are generated, in bits, for "
	          "example 3072" },

	{ .section = "token",
	  .key = "wrap_mechanism",
	  .type = CONFIG_WORD,
	  .offset = FIELD(wrap_mechanism_text),
	  .hint = "the token's number for AES key wrap with padding (RFC 5649), for example "
	          "0x80000001" },

	{ .section = "token",
	  .key = "node_generated",
	  .type = CONFIG_WORD,
	  .offset = FIELD(node_generated_text),
	  .hint = "key types that the node may generate and hold itself if the token can't seal "
	          "them, for example ed25519, x25519" },

	{ .section = "mechanism *",
	  .key = "parameter",
	  .type = CONFIG_CHOICE,
	  .offset = offsetof(struct node_mechanism, parameter),
	  .choices = parameters,
	  .required = true,
	  .hint = "bytes" },

	{ .section = "environment *",
	  .key = "value",
	  .type = CONFIG_TEXT,
	  .offset = offsetof(struct node_variable, value),
	  .required = true,
	  .hint = "the variable's value, for example /etc/craton/a/softhsm2.conf" },

	{ .section = "resident",
	  .key = "module",
	  .type = CONFIG_PATH,
	  .offset = FIELD(resident.module),
	  .hint = "the second token's PKCS#11 module, for example /usr/lib/libtpm2_pkcs11.so" },
	{ .section = "resident",
	  .key = "entry_point",
	  .type = CONFIG_WORD,
	  .offset = FIELD(resident.entry_point),
	  .hint = "the module's function to call in place of C_GetFunctionList" },
	{ .section = "resident",
	  .key = "uri",
	  .type = CONFIG_WORD,
	  .offset = FIELD(resident.uri),
	  .hint = "a PKCS#11 URI (RFC 7512) that matches one token, for example pkcs11:token=tpm" },
	{ .section = "resident",
	  .key = "device",
	  .type = CONFIG_WORD,
	  .offset = FIELD(resident.device),
	  .hint = "a name that the tokens in one HSM share, for example luna-1; or independent" },
	{ .section = "resident",
	  .key = "init_arguments",
	  .type = CONFIG_TEXT,
	  .offset = FIELD(resident.init_arguments),
	  .hint = "what the module wants in C_Initialize" },
	{ .section = "resident",
	  .key = "pin_file",
	  .type = CONFIG_PATH,
	  .offset = FIELD(resident.pin_file),
	  .hint = "a file of mode 0600 with the second token's user PIN, unless it has none" },
	{ .section = "resident",
	  .key = "sessions",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(resident.sessions),
	  .preset = "4",
	  .min = 1,
	  .max = 64,
	  .hint = "how many calls the second token is given at once, for example 4" },
	{ .section = "resident",
	  .key = "answer_limit",
	  .type = CONFIG_MS,
	  .offset = FIELD(resident.answer_limit_ms),
	  .preset = "10s",
	  .min = 100,
	  .max = 600000,
	  .low = 1000,
	  .hint = "how long a call into the second token may take before it counts as hung, for "
	          "example 10s" },
	{ .section = "resident",
	  .key = "check_interval",
	  .type = CONFIG_MS,
	  .offset = FIELD(resident.check_interval_ms),
	  .preset = "20s",
	  .min = 0,
	  .max = 86400000,
	  .low = 1000,
	  .hint = "how often the node checks the token with the offered keys, for example 20s; 0: "
	          "only after a failure" },
	{ .section = "resident-environment *",
	  .key = "value",
	  .type = CONFIG_TEXT,
	  .offset = offsetof(struct node_variable, value),
	  .required = true,
	  .hint = "the variable's value, for example /var/lib/tpm2-pkcs11" },
	{ .section = "offer *",
	  .key = "uri",
	  .type = CONFIG_WORD,
	  .offset = offsetof(struct node_offer, uri),
	  .required = true,
	  .hint = "a PKCS#11 URI (RFC 7512) that matches keys, for example pkcs11:object=root-ca" },
	{ .section = "offer *",
	  .key = "slot",
	  .type = CONFIG_WORD,
	  .offset = offsetof(struct node_offer, slot),
	  .required = true,
	  .hint = "the serial number of a slot, as `craton slot list` shows it" },
	{ .section = "listen",
	  .key = "unix",
	  .type = CONFIG_PATH,
	  .offset = FIELD(unix_path),
	  .hint = "a socket for applications of this host, for example /run/craton/cratond.sock" },
	{ .section = "listen",
	  .key = "unix_mode",
	  .type = CONFIG_WORD,
	  .offset = FIELD(unix_mode_text),
	  .preset = "0660",
	  .hint = "the socket's mode in octal, for example 0660" },
	{ .section = "listen",
	  .key = "users",
	  .type = CONFIG_WORD,
	  .offset = FIELD(users_text),
	  .hint = "local users and @groups that may connect besides root and the daemon's user, "
	          "for example www-data, @craton" },
	{ .section = "listen",
	  .key = "tls",
	  .type = CONFIG_WORD,
	  .offset = FIELD(tls_listen_text),
	  .hint = "host:port for applications with a client certificate, for example "
	          "0.0.0.0:7400" },
	{ .section = "listen",
	  .key = "advertise",
	  .type = CONFIG_WORD,
	  .offset = FIELD(advertise_text),
	  .hint = "host:port where applications of other hosts reach [listen] tls, for example "
	          "hsm-a:7400" },

	{ .section = "http",
	  .key = "listen",
	  .type = CONFIG_WORD,
	  .offset = FIELD(http_listen_text),
	  .hint = "host:port for metrics, health checks and the status page, for "
	          "example " HTTP_LISTEN_PRESET "; a port alone is on loopback; or off" },

	{ .section = "limits",
	  .key = "connections",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(connections),
	  .preset = "1024",
	  .min = 1,
	  .max = 100000,
	  .hint = "how many connections are served at once, for example 1024" },
	{ .section = "limits",
	  .key = "frame_memory",
	  .type = CONFIG_NUMBER,
	  .offset = FIELD(frame_memory_mib),
	  .preset = "192",
	  .min = 16,
	  .max = 2048,
	  .hint = "how many MiB of large messages the node handles at once, for example 192" },
	{ .section = "limits",
	  .key = "hello",
	  .type = CONFIG_MS,
	  .offset = FIELD(hello_ms),
	  .preset = "5s",
	  .min = 100,
	  .max = 60000,
	  .low = 500,
	  .hint = "how long a new connection may take to authenticate, for example 5s" },
	{ .section = "limits",
	  .key = "frame",
	  .type = CONFIG_MS,
	  .offset = FIELD(frame_ms),
	  .preset = "10s",
	  .min = 100,
	  .max = 600000,
	  .low = 1000,
	  .hint = "how long sending or receiving one message may take, for example 10s" },
	{ .section = "limits",
	  .key = "command",
	  .type = CONFIG_MS,
	  .offset = FIELD(command_ms),
	  .preset = "20s",
	  .min = 100,
	  .max = 600000,
	  .low = 1000,
	  .hint = "the timeout of requests that have none of their own, for example 20s" },
	{ .section = "limits",
	  .key = "catch_up",
	  .type = CONFIG_MS,
	  .offset = FIELD(catch_up_ms),
	  .preset = "1s",
	  .min = 0,
	  .max = 60000,
	  .low = 100,
	  .hint = "how long a call waits for this node to catch up, for example 1s" },
	{ .section = "limits",
	  .key = "stop",
	  .type = CONFIG_MS,
	  .offset = FIELD(stop_ms),
	  .preset = "10s",
	  .min = 0,
	  .max = 600000,
	  .low = 500,
	  .hint = "how long calls in progress may take when the node is stopped, for example 10s" },

	{ .section = "log",
	  .key = "level",
	  .type = CONFIG_CHOICE,
	  .offset = FIELD(log_level),
	  .preset = "info",
	  .choices = log_levels,
	  .hint = "error, warn, info or debug" },
	{ .section = NULL },
};

static const struct config_group groups[] = {
	{ .kind = "founder",
	  .item_size = sizeof(struct node_founder),
	  .offset_items = FIELD(founders),
	  .offset_count = FIELD(founder_count),
	  .count_min = 0,
	  .count_max = FOUNDERS_MAX },
	{ .kind = "environment",
	  .item_size = sizeof(struct node_variable),
	  .offset_items = FIELD(variables),
	  .offset_count = FIELD(variable_count),
	  .count_min = 0,
	  .count_max = VARIABLES_MAX },
	{ .kind = "mechanism",
	  .item_size = sizeof(struct node_mechanism),
	  .offset_items = FIELD(mechanisms),
	  .offset_count = FIELD(mechanism_count),
	  .count_min = 0,
	  .count_max = DECLARED_MAX },
	{ .kind = "resident-environment",
	  .item_size = sizeof(struct node_variable),
	  .offset_items = FIELD(resident.variables),
	  .offset_count = FIELD(resident.variable_count),
	  .count_min = 0,
	  .count_max = VARIABLES_MAX },
	{ .kind = "offer",
	  .item_size = sizeof(struct node_offer),
	  .offset_items = FIELD(offers),
	  .offset_count = FIELD(offer_count),
	  .count_min = 0,
	  .count_max = OFFERS_MAX },
	{ .kind = NULL },
};

/* Completes the reading of the settings, after the parser has returned `err` and `warnings`. Logs
 * the warnings and checks the values. Releases `config` if the check fails. */
static enum err finish_reading(const char *path, enum err err,
                               const struct config_warnings *warnings, struct node_config *config,
                               struct complaint *complaint)
{
	for (size_t i = 0; i < warnings->count; i++)
		log_warn("settings", "questionable setting reason=\"%s\"", warnings->list[i].text);
	if (err != ERR_OK)
		return err;

	config->may_grow_sessions = !config->sessions;
	if (config->may_grow_sessions)
		config->sessions = TOKEN_SESSIONS_DEFAULT;

	config->file = strdup(path);
	err = config->file ? node_config_check(config, complaint)
	                   : complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err != ERR_OK)
		node_config_release(config);
	return err;
}

static enum err load(const char *path, const struct config_key *keys, struct node_config *out,
                     struct complaint *complaint)
{
	struct config_warnings warnings = { .count = 0 };
	enum err err = config_load(path, keys, groups, out, &warnings, complaint);
	return finish_reading(path, err, &warnings, out, complaint);
}

enum err node_config_load(const char *path, struct node_config *out, struct complaint *complaint)
{
	memset(out, 0, sizeof *out);
	return load(path, node_config_keys, out, complaint);
}

enum err node_config_reread(const char *path, struct node_config *out, struct complaint *complaint)
{
	struct config_warnings warnings = { .count = 0 };
	memset(out, 0, sizeof *out);

	enum err err = config_load(path, node_config_keys, groups, out, &warnings, complaint);
	warnings.count = 0;
	return finish_reading(path, err, &warnings, out, complaint);
}

/* Prepares to read the settings of a spare token, which belongs to no running node. Copies the
 * table of settings to `keys`. In the copy, a required setting stays required only if it is `name`,
 * or is in [token] or in a repeatable section. */
static void begin_spare(struct config_key keys[COUNT(node_config_keys)], struct node_config *out)
{
	memcpy(keys, node_config_keys, sizeof node_config_keys);
	for (struct config_key *key = keys; key->section; key++)
		key->required = key->required &&
		                (strcmp(key->section, "token") == 0 ||
		                 strcmp(key->key, "name") == 0 || strchr(key->section, '*'));

	memset(out, 0, sizeof *out);
	out->is_spare = true;
}

enum err node_config_load_token(const char *path, struct node_config *out,
                                struct complaint *complaint)
{
	struct config_key keys[COUNT(node_config_keys)];
	if (config_find(path, "node", "state", NULL, 0) ||
	    config_find(path, "raft", "listen", NULL, 0))
		return node_config_load(path, out, complaint);

	begin_spare(keys, out);
	return load(path, keys, out, complaint);
}

enum err node_config_parse_token(const char *text, size_t size, struct node_config *out,
                                 struct complaint *complaint)
{
	struct config_key keys[COUNT(node_config_keys)];
	struct config_warnings warnings = { .count = 0 };
	begin_spare(keys, out);

	enum err err = config_parse("", text, size, keys, groups, out, &warnings, complaint);
	warnings.count = 0;
	return finish_reading("", err, &warnings, out, complaint);
}

enum err node_config_parse(const char *name, const char *text, size_t size, struct node_config *out,
                           struct complaint *complaint)
{
	struct config_warnings warnings = { .count = 0 };
	memset(out, 0, sizeof *out);
	enum err err = config_parse(name, text, size, node_config_keys, groups, out, &warnings,
	                            complaint);
	return finish_reading(name, err, &warnings, out, complaint);
}

struct token_config node_config_token(const struct node_config *config, const struct secret *pin)
{
	return (struct token_config){
		.module = config->module,
		.entry_point = config->entry_point,
		.uri = config->uri,
		.init_arguments = config->init_arguments,
		.wrap_mechanism = config->wrap_mechanism,
		.pin = pin,
		.sessions_max = (size_t)config->sessions,
		.may_grow = config->may_grow_sessions,
		.state_folder = config->state_folder,
		.settings_file = config->file,
	};
}

bool node_config_export(const struct node_variable *variables, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (setenv(variables[i].name, variables[i].value, 1) != 0)
			return false;
	return true;
}

void node_config_release(struct node_config *config)
{
	config_release(node_config_keys, groups, config);
	free(config->visitors);
	free(config->visitor_names);
	free(config->file);
	secret_destroy(config->cluster_secret);
	secret_destroy(config->token_pin);
	config->cluster_secret = config->token_pin = NULL;
	config->visitors = NULL;
	config->visitor_count = 0;
	config->visitor_names = config->file = NULL;
}

/* Returns the place of a setting as "FILE:LINE: [section] key", for an error text. The parser keeps
 * no line numbers, so the file is searched again for the setting. */
struct config_place node_config_locate(const struct node_config *config, const char *format, ...)
{
	struct config_place place;
	char setting[160], section[96], key[64];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(setting, sizeof setting, format, arguments);
	va_end(arguments);

	int line = sscanf(setting, "[%95[^]]] %63s", section, key) == 2
	                   ? config_find(config->file, section, key, NULL, 0)
	                   : 0;
	if (line)
		snprintf(place.text, sizeof place.text, "%s:%d: %s", config->file, line, setting);
	else
		snprintf(place.text, sizeof place.text, "%s: %s", config->file, setting);
	return place;
}
