/* The settings of cratond, as read from cratond.conf. One table of keys serves the parser, its
 * error messages and the manual (packaging/man/cratond.conf.5). */
#pragma once
#include "backend/survey/survey.h"
#include "backend/token/token.h"
#include "common/base/config/config.h"
#include "common/base/secret.h"
#include "common/wire/transport/address.h"
#include "common/wire/transport/tls.h"
#include <sys/types.h>

#define FOUNDERS_MAX 32
#define LISTEN_USERS_MAX 64
#define OFFERS_MAX 1000
#define VARIABLES_MAX 64
#define HTTP_PORT 9740
#define HTTP_LISTEN_PRESET "127.0.0.1:9740"

/* One section [founder NAME], which describes one of the nodes that start a new cluster. */
struct node_founder {
	char *name;
	int64_t id;
	char *address_text;

	/* The address at which the other nodes reach this founder, parsed from `address_text`. */
	struct address address;
};

/* One section [environment NAME], which sets an environment variable for the token's module. */
struct node_variable {
	char *name;
	char *value;
};

/* One section [offer NAME], by which root lets the cluster use keys that are in the node's token
 * already (docs/resident.md). */
struct node_offer {
	char *name;

	/* The PKCS#11 URI that selects the keys. */
	char *uri;

	/* The serial number of the only slot to which the keys may be attached. */
	char *slot;
};

/* The section [resident], which names a second token that is only searched and used. */
struct node_second_token {
	/* As in [token]. `module` is NULL if the node has no second token. */
	char *module, *entry_point, *uri, *init_arguments, *pin_file;
	char *device;
	int64_t sessions, answer_limit_ms;

	/* The time between two checks for changed keys, or 0 for none. Without a second token, it
	 * applies to the keys that are offered in the node's own. */
	int64_t check_interval_ms;

	/* The variables that [resident-environment NAME] sections set for this module alone. */
	struct node_variable *variables;
	size_t variable_count;
};

/* A local user or group that [listen] users allows on the Unix socket. The name is looked up only
 * when it is needed, because the user database may not answer yet when the node starts. */
struct node_visitor {
	/* The name without a group's "@". It points into node_config.visitor_names. */
	char *name;

	bool is_group;

	/* The uid or gid, or -1 as long as the name has not been found. */
	_Atomic int64_t id;
};

/* One section [mechanism NUMBER], which declares the parameter of a vendor's mechanism. */
struct node_mechanism {
	/* The mechanism's number, as the text in the section's heading. */
	char *name;

	/* The form of the parameter. The only form is 0, which stands for a byte string. */
	int parameter;
};

/* All settings of one node. Most fields have the name of their key in cratond.conf. A field that
 * ends in `_text` holds the value as written, and another field holds its parsed form. */
struct node_config {
	/* The path of the file from which these settings were read. */
	char *file;

	/* True if the settings describe only a token that belongs to no node, such as a spare
	 * token. They then have only [node] name, [token] and perhaps [tls]. */
	bool is_spare;

	/* ---- The section [node]. */

	/* The node's id. If the file has none, the field is 0 until node_id_find (daemon/node_id.h)
	 * looks it up. */
	int64_t id;

	/* True if the node got its id by joining a cluster. [founder] sections are then ignored. */
	bool has_joined;

	char *name;
	char *state_folder;

	/* True if the node votes but has no token. `module` and `uri` are then NULL. */
	bool is_witness;

	/* The owner's names for the node's host and for its token's device, which say what fails
	 * together (common/status/marks.h). Each may be NULL. */
	char *host, *device;

	/* ---- The sections [raft] and [founder NAME]. */

	char *raft_listen_text;
	struct address raft_listen;

	/* The file with the cluster secret. If this is NULL, the secret comes from the environment
	 * or from a systemd credential. */
	char *secret_file;

	/* The election timeout, the time between the leader's heartbeats, the time for which a
	 * confirmation by the leader stays valid (the lease), and the largest accepted difference
	 * between the nodes' clocks. */
	int64_t election_ms, heartbeat_ms, contact_ms, message_age_ms_max;

	/* The number of log entries between two snapshots, and the number of entries that stay in
	 * the log behind a snapshot. */
	int64_t snapshot_entries, trailing_entries;

	struct node_founder *founders;
	size_t founder_count;

	/* ---- The section [tls]. */

	char *authority_file, *certificate_file, *key_file;

	/* ---- The section [token]. */

	char *module, *entry_point, *uri, *init_arguments, *pin_file, *wrap_mechanism_text,
		*node_generated_text;

	/* The token's mechanism for AES key wrap with padding (RFC 5649). If this is 0, the node
	 * finds the mechanism by trying. */
	CK_MECHANISM_TYPE wrap_mechanism;

	/* `sessions` is the number of calls that the token gets at once. `keys` is the number of
	 * keys that stay loaded in the token. */
	int64_t sessions, keys;

	/* True if the file does not set `sessions`. The node may then open more sessions than the
	 * default, as long as that makes the token faster. */
	bool may_grow_sessions;

	/* The largest sizes of RSA keys, DSA parameters and DH parameters that the node
	 * generates. */
	int64_t rsa_bits, dsa_bits, dh_bits;

	/* The number of objects that the node creates in SoftHSM before it reinitialises that
	 * module to free leaked memory. 0 means never. */
	int64_t reclaim_after;

	/* The time between two self-tests of the token. With 0, only a wrong result starts one. */
	int64_t self_test_ms;

	/* True if the node checks all signatures, MACs and ciphertexts, not only those of RSA. */
	bool checks_results;

	/* The time between two test logins, which check that the token still accepts the PIN. 0
	 * turns the check off. */
	int64_t pin_check_ms;

	/* The token counts as hung when a call takes longer than `answer_limit_ms`, or a slow call
	 * such as a key pair generation takes longer than `generate_limit_ms`. The node restarts
	 * itself when the token has hung for `restart_after_ms`, unless that is 0. */
	int64_t answer_limit_ms, generate_limit_ms, restart_after_ms;

	/* The vendor's mechanisms that [mechanism NUMBER] sections declare. */
	struct node_mechanism *mechanisms;
	size_t mechanism_count;

	/* The settings that the node's test of its token (the survey) needs. They are the parsed
	 * forms of [token] node_generated and of the [mechanism NUMBER] sections. */
	struct survey_settings wishes;

	/* The variables that [environment NAME] sections set for the token's module. */
	struct node_variable *variables;
	size_t variable_count;

	/* ---- The sections [resident], [resident-environment NAME] and [offer NAME]. */

	struct node_second_token resident;

	/* The offers as they were when the node started. A running node follows the file
	 * (node/resident/offers.h). */
	struct node_offer *offers;
	size_t offer_count;

	/* ---- The section [listen]. */

	char *unix_path, *unix_mode_text, *tls_listen_text, *advertise_text, *users_text;

	/* The TLS address of this node that the cluster gives to applications. It is empty if the
	 * node has no address that applications can connect to. */
	char client_address[ADDRESS_TEXT_SIZE];

	bool listens_unix, listens_tls;
	struct address unix_listen, tls_listen;
	unsigned unix_mode;

	/* The users and groups that may use the Unix socket, besides root and the node's user. */
	struct node_visitor *visitors;
	size_t visitor_count;

	/* True if [listen] users has "*", which admits every local user. */
	bool admits_all_users;

	/* A copy of `users_text`, split into the names to which `visitors` point. */
	char *visitor_names;

	/* ---- The section [http]. */

	/* The value of [http] listen. If this is NULL, the node uses HTTP_LISTEN_PRESET. */
	char *http_listen_text;

	bool listens_http;
	struct address http_listen;

	/* ---- The section [limits]. */

	int64_t frame_memory_mib;
	int64_t connections, hello_ms, frame_ms, command_ms, catch_up_ms, stop_ms;

	/* ---- Values that a command hands to the node, and that are not in the file. */

	/* Secrets that were read in advance, for example by service_user_become before the process
	 * gave up root's rights. A secret that is NULL is read when it is needed.
	 * node_config_release destroys both. */
	struct secret *cluster_secret, *token_pin;

	/* The state folder, if `cratond join` has locked it already. node_open takes this lock
	 * over. If the field is NULL, node_open locks the folder itself. */
	struct state_folder *locked_folder;

	/* ---- The sections [crypto] and [log]. */

	/* The value of [crypto] policy, as an enum crypto_policy. */
	int crypto_policy;

	/* The value of [log] level, as an enum log_level. */
	int log_level;
};

/* Reads the settings file at `path` and checks its values. Does not open the files that the
 * settings name, which node_config_try does. After ERR_OK the caller frees `out` with
 * node_config_release. On failure, returns ERR_CONFIG, ERR_NOT_FOUND or ERR_IO with a message for
 * the operator in `complaint`, and there is nothing to free. */
enum err node_config_load(const char *path, struct node_config *out, struct complaint *complaint);

/* Works like node_config_load, for a running node that follows the [offer] sections of its file. It
 * does not log the warnings again. */
enum err node_config_reread(const char *path, struct node_config *out, struct complaint *complaint);

/* Works like node_config_load, for commands that need only the token. If the file has neither
 * [node] state nor [raft] listen, then [node] name and [token] are enough, and out->is_spare is
 * set. */
enum err node_config_load_token(const char *path, struct node_config *out,
                                struct complaint *complaint);

/* Works like node_config_load, but parses `text` instead of a file. Error messages use `name` as
 * the file's name. Tests and the fuzzer use this function. */
enum err node_config_parse(const char *name, const char *text, size_t size, struct node_config *out,
                           struct complaint *complaint);

/* Works like node_config_parse, for the settings of a spare token (a token that belongs to no
 * node), which need only [node] name and [token]. Error messages name no file, and warnings are not
 * logged. */
enum err node_config_parse_token(const char *text, size_t size, struct node_config *out,
                                 struct complaint *complaint);

void node_config_release(struct node_config *config);

/* Returns the parameters for opening the token of these settings with `pin`. The result borrows
 * from `config` and `pin`, and is valid as long as both are. */
struct token_config node_config_token(const struct node_config *config, const struct secret *pin);

/* Sets `variables` in the environment of this process. Call this before any thread starts, and
 * before the token's module is loaded. Returns false if memory runs out. */
bool node_config_export(const struct node_variable *variables, size_t count);

/* Returns true if `name` is valid as a node's name. A node proves its name with its certificate, so
 * the name must fit into the identity craton:node:NAME. */
bool node_config_is_name(const char *name);

/* The table of all keys in cratond.conf. It ends with an entry whose `section` is NULL. */
extern const struct config_key node_config_keys[];

/* Checks the rules that the table of keys cannot express, such as limits that depend on another
 * key. Also fills the fields that are parsed from texts, such as the addresses. node_config_load
 * calls this. Returns ERR_CONFIG or ERR_NO_MEMORY on failure. */
enum err node_config_check(struct node_config *config, struct complaint *complaint);

/* Tries everything that the settings name, so that a node's first start finds mistakes early. It
 * checks the secrets, the certificate, the state folder and the local users. It loads the token's
 * module in a child process, because a vendor's code may crash. It opens neither the token nor a
 * network connection.
 *
 * Returns ERR_CONFIG, ERR_NOT_YET or ERR_IO on failure. The message in `complaint` gives the file,
 * the line, the key and what to do. */
enum err node_config_try(const struct node_config *config, struct complaint *complaint);

/* Works like node_config_try, but skips the certificates and the cluster secret. A new host may not
 * have these yet, because it receives them from the cluster when it joins with a join code. */
enum err node_config_try_host(const struct node_config *config, struct complaint *complaint);

/* Checks the settings for `cratond --check`. Besides the checks of node_config_try, it finds
 * settings with which the node would start but be useless, such as an address at which the other
 * nodes cannot find it. If root calls this, the process switches for good to the user who owns the
 * node's files. */
enum err node_config_review(const struct node_config *config, struct complaint *complaint);

/* The place of a setting in the settings file, as the text with which an error message about that
 * setting begins. */
struct config_place {
	char text[sizeof(struct complaint)];
};

/* Returns the place of a setting in the form "FILE:12: [section] key". `format` and its arguments
 * must give "[section] key". The line number is left out if the file does not have that key. */
struct config_place node_config_locate(const struct node_config *config, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
