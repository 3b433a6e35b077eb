/* The state and the steps of one run of `cratond standalone` (standalone.h). A step that fails
 * writes the reason to server->complaint.
 *
 * The comments use these terms:
 *
 *   server's folder  /etc/craton, or the folder of --dir. It has a folder for each node.
 *   record           The file standalone.conf in that folder (struct standalone_record).
 *   HSM              The owner's token that a node serves. With --new-keys it is the node's own
 *                    token. Otherwise the node keeps its own keys in SoftHSM, and uses
 *                    the HSM only for existing keys (docs/resident.md).
 *   given token      A token that the command line names.
 *   lost node        A node of the record whose state is gone, or belongs to a member that the
 *                    cluster has replaced or was recovered without. It joins again with its
 *                    settings and its HSM.
 *   sponsor          The node whose token hands the domain keys to another token. */
#pragma once
#include "tools/setup/setup_private.h"
#include "tools/setup/standalone/standalone.h"
#include "tools/setup/standalone/subcommand.h"

/* The most tokens of a server. With the witness, that is a cluster's limit of voters. */
#define STANDALONE_TOKENS_MAX 6

/* The most bytes in the text that identifies a token, with its NUL. */
#define TOKEN_MARK_SIZE 33

/* The file in the server's folder through which applications reach the nodes. */
#define STANDALONE_CLIENT_FILE "craton.conf"

/* The choices of earlier runs, and the steps that they have completed, as far as the nodes'
 * settings and the cluster do not show them. */
struct standalone_record {
	bool has_new_keys, is_softhsm, is_restored;

	/* The ports of the first node. The further nodes count up from them. 0 switches the status
	 * page off. */
	int64_t port, client_port, http_port;

	/* The id of the applications' slot, or 0 until it exists. */
	int64_t slot;

	/* The folder of the backups, and the URI of the spare token. They may be empty. */
	struct path backup, spare;

	/* True once this server has written a backup to that folder. */
	bool is_backed_up;

	/* The spare token's mark (given_token.mark). */
	char spare_mark[TOKEN_MARK_SIZE];
};

struct standalone_node;

struct given_token {
	/* The token's share of the command line. Its `token` is the label or URI. */
	struct setup_options options;
	struct so_pin_source so_pin;

	/* The node that serves the token, or will. It is NULL for the spare token. */
	struct standalone_node *node;

	/* True if the token is neither a complete node's HSM nor the recorded spare yet. */
	bool is_new;

	/* The result of standalone_probe_tokens for a new token: its module, URI, variables, user
	 * PIN and protection level. */
	struct setup probe;

	/* A hash of the token's label, model and serial number. It is empty if those are unknown.
	 */
	char mark[TOKEN_MARK_SIZE];

	/* The mark that a node publishes for this token (TokenRecord.mark), or 0. */
	int64_t record_mark;

	/* True if the token is its node's HSM, and has lost all domain keys but their RSA pair. */
	bool has_stray_pair;

	/* The text of options.token for a token that --softhsm names by itself. */
	char label[16];

	/* The texts in options.environment that the token has inherited from another. */
	struct path inherited_pairs[VARIABLES_MAX];
};

struct standalone_node {
	struct setup_options options;

	/* The node's folders, and its settings if it has any. */
	struct setup setup;

	/* The node's SO PIN for its work as a sponsor, unless `given` has it. */
	struct so_pin_source so_pin;

	/* True if the node has become a member. The record lists such nodes, with their marks. */
	bool is_complete;
	char mark[TOKEN_MARK_SIZE];

	/* True if the node is complete, but lost. */
	bool is_lost;

	/* The given token that is the node's HSM, or NULL. */
	struct given_token *given;
};

struct standalone {
	const struct standalone_options *options;
	const struct setup_options *common;

	struct path folder, authority;
	bool is_system, has_systemd;

	/* The descriptor of the server's folder, whose lock keeps other runs waiting, or -1. */
	int lock;

	struct standalone_record record;

	/* The nodes a, b, c and so on, whether they exist or not. The last one is the witness. */
	struct standalone_node nodes[STANDALONE_TOKENS_MAX + 1];

	/* The given tokens. A spare token is the last. */
	struct given_token tokens[STANDALONE_TOKENS_MAX + 1];
	size_t token_count;

	/* The node that --replace names, or NULL. `needs_new_state` is true if its state or its own
	 * SoftHSM token may be what keeps it from serving. */
	struct standalone_node *replaced;
	bool needs_new_state;

	/* The backup that --restore restores. */
	struct path restored_file;

	/* The user PIN for a slot that is still to be created, or NULL. */
	struct secret *slot_pin;

	/* The PIN of --slot-pin-file for a slot that exists already, or NULL. */
	struct secret *claimed_pin;

	/* The time by which all nodes of this run had started. */
	int64_t node_started_ms;

	/* The slot's label and serial, once standalone_set_up_slot has run. */
	struct path slot_label, slot_serial;

	/* True once this run has changed or started anything. */
	bool is_changed;

	/* True once this run has set up a node. */
	bool has_new_node;

	/* True once standalone_explain_votes has run. */
	bool has_explained_votes;

	struct complaint complaint;
};

typedef enum err standalone_step(struct standalone *server);

/* ---- state.c: the server's folder, its nodes, and its record */

/* Finds and locks the server's folder, and reads the record and the nodes' settings. */
enum err standalone_open(struct standalone *server);

/* Frees all that the server owns, but not the struct itself. */
void standalone_release(struct standalone *server);

/* Writes the record, unless the file has that content already. */
enum err standalone_save(struct standalone *server);

/* Returns the path of the file `name` in the server's folder. */
struct path standalone_file(const struct standalone *server, const char *name);

/* Gives the file at `path` the content `text`. If that changes the file, sets server->is_changed
 * and *is_written, which may be NULL. A new file can be read by all users. */
enum err standalone_write(struct standalone *server, struct path path, const struct buf *text,
                          bool *is_written);

struct standalone_node *standalone_get_witness(struct standalone *server);

/* Returns the number of complete nodes, without the witness. */
size_t standalone_count_tokens(const struct standalone *server);

/* Reads the node's cratond.conf into node->setup.config. */
enum err standalone_read_node(struct standalone *server, struct standalone_node *node);

/* The settings by which a node finds its HSM. `module` is NULL if the node has none. */
struct hsm_settings {
	const char *module, *uri;
	const struct node_variable *variables;
	size_t variable_count;
};

struct hsm_settings standalone_get_hsm(const struct standalone *server,
                                       const struct standalone_node *node);

/* Returns the label of the node's HSM for messages, or its URI if that is more than a label. */
struct path standalone_name_hsm(const struct standalone *server,
                                const struct standalone_node *node);

/* Returns the node's object in the JSON of `craton status`, or NULL. */
const json_t *standalone_find_member(const json_t *status, const struct standalone_node *node);

/* Returns `cratond standalone`, with --dir if the server needs that, for advice. */
struct path standalone_format_command(const struct standalone *server);

/* Returns the option by which an advised command of `craton` reaches this server, after a blank. It
 * is empty for a server without --dir. */
struct path standalone_format_conf(const struct standalone *server);

/* Returns the name under which the cluster knows the spare token with this mark. */
struct path standalone_name_spare(const char *mark);

/* Prepares a command of `craton` that runs as the cluster's administrator, and prints JSON. */
void standalone_init_admin(const struct standalone *server, struct subcommand *command,
                           const char *title);

/* Prepares a command of `cratond` for the settings of `node`. */
void standalone_init_local(const struct standalone_node *node, struct subcommand *command,
                           const char *title);

/* Runs `systemctl` with the arguments in `words`, which are separated by spaces. Returns true if it
 * succeeds. */
bool standalone_run_systemctl(const char *words);

/* ---- request.c: the checks of the command line, before anything is changed */

/* Checks the options against each other, the record and the host. Completes server->record with
 * them, but does not save it. */
enum err standalone_check_request(struct standalone *server);

/* ---- tokens.c: the given tokens */

/* Fills server->tokens from the command line, and finds each token's node. */
enum err standalone_assign_tokens(struct standalone *server);

/* Returns true if no option of `token` contradicts the settings of the node's HSM. */
bool standalone_is_hsm_of(const struct standalone *server, const struct given_token *token,
                          const struct standalone_node *node);

/* ---- probe.c: the test of new tokens */

/* Finds each new token, asks for its PINs, and tests that it can serve. It stores nothing in any
 * token. Returns ERR_CONFIG if two of the server's tokens turn out to be one. */
enum err standalone_probe_tokens(struct standalone *server);

/* ---- nodes.c: starting and stopping nodes */

/* Returns the process that holds a record lock on the file, or 0. */
pid_t standalone_find_lock_holder(struct path file);

/* Waits a limited time until the commands that a killed run has started have ended. */
enum err standalone_await_leftovers(struct standalone *server);

/* Starts the members that do not run, and waits a limited time for them to serve. It calls
 * standalone_review_members before and afterwards. */
enum err standalone_start_nodes(struct standalone *server);

/* Starts one node, and waits until it serves. */
enum err standalone_start_node(struct standalone *server, struct standalone_node *node);

/* Stops the node if it has settings, and keeps it from starting at boot. */
enum err standalone_stop_node(struct standalone *server, struct standalone_node *node);

/* Returns true if the node is complete, and serves now. */
bool standalone_is_serving(const struct standalone_node *node);

/* Returns true if the node serves, and its HSM works. A second token must show an offered key now.
 */
bool standalone_is_working(const struct standalone *server, const struct standalone_node *node);

/* Returns the way in which the node fails, unless its HSM is known to be the cause. Otherwise it
 * returns NULL. `status` is the JSON of `craton status`. */
const char *standalone_diagnose_node(const struct standalone *server,
                                     const struct standalone_node *node, const json_t *status);

/* The health of a node apart from its HSM. */
enum node_health {
	HEALTH_SOUND,   /* it serves, or would with a working HSM */
	HEALTH_BROKEN,  /* standalone_diagnose_node names a failure */
	HEALTH_UNKNOWN, /* it runs, but does not answer or has no contact with a majority */
};

/* Returns the node's health. A node that has just started shows neither damage nor the state of its
 * HSM, so this waits for the end of its start. */
enum node_health standalone_await_health(const struct standalone *server,
                                         const struct standalone_node *node);

/* ---- membership.c: the cluster's list of members */

/* Returns true if the node has had no contact with another node since it founded or recovered the
 * cluster. */
bool standalone_is_alone(const struct standalone_node *node);

/* Stops each node that the cluster has removed. Such a node is no longer complete if the owner has
 * removed it, and is otherwise lost. Does nothing while no node serves. */
enum err standalone_review_members(struct standalone *server);

/* Sets *out to true if `node` takes the place of another member of its name, which may be a
 * removed one. `sponsor` must serve. */
enum err standalone_find_predecessor(struct standalone *server, struct standalone_node *sponsor,
                                     const struct standalone_node *node, bool *out);

/* ---- members.c: new nodes, and the spare token */

/* Sets up the first token's node, which founds the cluster or restores it. Does nothing if the
 * server has a node. */
enum err standalone_add_founder(struct standalone *server);

/* Returns true if standalone_add_members has a member to add, for which it may wait for votes. */
bool standalone_lacks_members(struct standalone *server);

/* Lets the lost nodes join again. Gives each further new token its node, or makes it the spare
 * token. Adds the witness beside two tokens. */
enum err standalone_add_members(struct standalone *server);

/* The PIN that lets a sponsor's token hand over the domain keys. */
struct standalone_sponsor {
	struct standalone_node *node;

	/* The SO PIN, which is borrowed. If it is NULL, the PIN is in the file `pin_file`. */
	const struct secret *so_pin;
	struct path pin_file;

	/* True if `pin_file` has the user PIN, because the token's level is not trusted. */
	bool is_user_pin;
};

/* Chooses a serving node as the sponsor, but not `excluded`. Asks for its SO PIN if necessary. */
enum err standalone_find_sponsor(struct standalone *server, const struct standalone_node *excluded,
                                 struct standalone_sponsor *out);

/* Adds the options that give the sponsor's PIN to `command`. Their names begin with `prefix`, which
 * is "--" or "--from-". */
void standalone_add_sponsor(struct subcommand *command, const struct standalone_sponsor *sponsor,
                            const char *prefix);

/* ---- votes.c: approvals */

/* Prints the steps that approvers need before they can vote, if there are any. A second call does
 * nothing. */
void standalone_explain_votes(struct standalone *server);

/* ---- replacement.c: --replace */

/* Refuses to replace a working HSM without --force, and always if it is the only one. Clears the
 * given token's `is_new` if the node works with that token and its PIN already. Sets
 * server->needs_new_state. */
enum err standalone_check_replacement(struct standalone *server);

/* Gives the node that --replace names the given token in place of its HSM. If the node needs
 * a new state, this sets the old one aside, and leaves the node lost. */
enum err standalone_replace_token(struct standalone *server);

/* ---- slot.c: the applications' slot and users */

/* Returns ERR_CONFIG if the server has grown into a cluster, or if --slot names another slot. */
enum err standalone_check_cluster(struct standalone *server);

/* Gets server->slot_pin if the slot is still to be created, and otherwise server->claimed_pin. */
enum err standalone_ask_slot_pin(struct standalone *server);

/* Creates the slot, or finds it. */
enum err standalone_set_up_slot(struct standalone *server);

/* Writes STANDALONE_CLIENT_FILE for the present nodes. */
enum err standalone_write_client(struct standalone *server);

/* Returns true if STANDALONE_CLIENT_FILE was written by this command, or does not exist. */
bool standalone_owns_client(const struct standalone *server);

/* Puts the users of --user on the slot's access list. */
enum err standalone_admit_users(struct standalone *server);

/* ---- keys.c: resident keys */

/* Returns the URI of a key in the JSON of `craton key list`, which the caller frees. `token` is the
 * slot's label, or NULL. Returns NULL for an object that is no private or secret key. */
char *standalone_format_key_uri(const char *token, const json_t *key);

/* Finishes a restore by offering the resident keys that the slot has. That needs no votes. */
enum err standalone_offer_restored_keys(struct standalone *server);

/* Offers the keys of --keys on all nodes, and attaches those that two HSMs have, or the only
 * one. A refusal withdraws the new offers that serve no key. The node of a given token also gets
 * the offers of the other nodes. */
enum err standalone_attach_keys(struct standalone *server);

/* ---- backup.c: the folder of the backups of a server with new keys */

struct backup_survey {
	/* The number of backups, and of other entries besides lost+found. */
	size_t count, other_count;

	/* The time at which the latest backup was written, in Unix microseconds. */
	int64_t written_us;

	/* The size of that backup, in bytes. */
	uint64_t size;
};

typedef enum err backup_visitor(void *context, const char *file);

/* Fills `out`, and calls `visit` for each backup unless that is NULL. It stops at the first error
 * of `visit`, and returns it. A missing folder is empty. */
enum err standalone_survey_backups(const char *folder, struct backup_survey *out,
                                   backup_visitor *visit, void *context);

/* Returns true if the folder has a backup. It has none while its disk is not mounted. */
bool standalone_has_backup(const char *folder);

/* Works like standalone_survey_backups without a visitor. */
struct backup_survey standalone_count_backups(const char *folder);

/* Returns true if the folder's file system has no space for a backup as large as the latest. */
bool standalone_is_backup_folder_full(const char *folder);

/* Makes this process the nodes' user, for good. Returns true if it succeeds. */
bool standalone_become_node_user(const struct standalone *server);

/* Returns true if the nodes' user can write into the recorded folder. */
bool standalone_can_write_backups(struct standalone *server);

/* Makes the nodes' user the owner of all backups, as far as the file system allows. */
void standalone_hand_over_backups(struct standalone *server);

/* Checks the folder of --backup, and sets server->restored_file for --restore. */
enum err standalone_check_backup(struct standalone *server);

/* ---- restore.c: a lost server and its successor */

/* Sets server->restored_file to the latest backup in `folder`. Refuses a folder that a running
 * server writes to, or in which the latest backup is in doubt. */
enum err standalone_choose_backup(struct standalone *server, const char *folder);

/* Returns ERR_CONFIG if the recorded folder has a backup of a server that was restored from this
 * one's backups. */
enum err standalone_check_successor(struct standalone *server);

/* ---- predecessor.c: the server whose backup is restored, which may still run */

/* Asks for the owner's word that the old server is dead, unless the restore would stop its changes.
 */
enum err standalone_check_predecessor(struct standalone *server);

/* Waits until an old server that still runs has found the restore in a shared HSM. */
enum err standalone_await_predecessor(struct standalone *server);

/* ---- follower.c: the process that writes the backups */

/* Starts `craton backup follow` unless it runs, and then waits for its first backup. */
enum err standalone_start_follower(struct standalone *server);

/* Forgets that the last backup of --stop has all keys. It comes before the nodes start. */
enum err standalone_outdate_last_backup(struct standalone *server);

/* Saves a last backup, and stops `craton backup follow`. Without --force it fails, and stops
 * nothing, if the latest keys may be in no backup. */
enum err standalone_stop_follower(struct standalone *server);

/* ---- trial.c: the test at the end, and the summary */

/* Tries each HSM and each user, and prints what applications need to know. */
enum err standalone_try_and_report(struct standalone *server);
