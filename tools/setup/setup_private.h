/* The state and the steps of one set-up, which is a run of `cratond init`, `cratond join` or
 * `cratond create-spare` (tools/setup/setup.h). A step that fails writes the reason to
 * setup->complaint.
 *
 * The comments use these terms:
 *
 *   node's folder  The folder with the node's cratond.conf, certificates and secrets.
 *   marker         A file NAME.unfinished in that folder. It shows that some work has begun and
 *                  is not complete, so that a repeated command continues it.
 *   founder        The first node of a new cluster.
 *   domain keys    The keys that all tokens of a cluster share, and that wrap all other keys.
 *   spare token    A token that holds the domain keys, but belongs to no node.
 *   worker         A child process that runs the vendor's PKCS#11 module. */
#pragma once
#include "backend/survey/requirements.h"
#include "backend/domain/disclosure_test.h"
#include "backend/token/provision.h"
#include "common/base/path.h"
#include "common/base/text/shell_word.h"
#include "tools/setup/setup.h"
#include "common/pki/authority.h"

/* The size of the buffer for a token's PKCS#11 URI, in bytes. */
#define SETUP_URI_SIZE 1024

/* The number of times that the operator may answer one question before the set-up gives up. */
#define SETUP_TRIES 3

/* The largest number of PKCS#11 modules that the set-up offers to choose from. */
#define SETUP_MODULES_MAX 32

/* The largest number of device files that the set-up records for a module. */
#define SETUP_DEVICES_MAX 8

/* The text that setup_compare_settings returns if only the addresses differ from cratond.conf. */
#define SETUP_ADDRESS_OPTIONS "--address, --listen or port"

/* The file in the node's folder in which `init` notes the id, in hex, of the domain keys that it
 * has created. */
#define NOTE_DOMAIN "init.domain"

/* The file in the node's folder in which `init` notes the id, in hex, of the cluster that it has
 * founded. */
#define NOTE_CLUSTER "init.cluster"

/* The file in the node's folder in which `init` notes the path of the certificate authority's
 * folder. */
#define NOTE_AUTHORITY "init.authority"

/* The file in the node's folder with the user PIN of its second token. */
#define RESIDENT_PIN_FILE "resident.pin"

/* The beginning of the file name of tpm2-pkcs11. */
#define TPM_MODULE "libtpm2_pkcs11.so"

/* A certificate chain from a company's own PKI and its private key, as the options name them. Both
 * fields are NULL if no certificate was given. */
struct given_certificate {
	pki_certificates *chain;
	EVP_PKEY *key;
};

struct setup_addresses {
	/* The address at which other nodes reach this node. Its host is empty if it is not
	 * known. */
	struct address peer;

	/* The addresses on which the node listens for other nodes and for clients. */
	struct address raft_listen, tls_listen;
};

struct setup {
	const struct setup_options *options;

	/* The source of the token's SO PIN. It also holds the PIN once that has been read. */
	struct so_pin_source *so_pin;

	/* The protection level of the domain keys. It starts as the level that was asked for, and
	 * changes if the token has keys at another level or the operator accepts a lower one. */
	enum domain_level level;

	/* True if the command is `cratond init`. */
	bool is_init;

	/* True if this node founds a new cluster: the command is `init`, without
	 * --settings-only. */
	bool is_founder;

	/* True if the command sets up a spare token, which has no node. */
	bool is_spare;

	/* The name of the command: "init", "join" or "create-spare". */
	const char *command;

	/* The name of the node or of the spare token. */
	char name[IDENTITY_NAME_MAX + 1];

	/* True if --dir was not given. The node then uses the system's folders, such as
	 * /etc/craton, and runs as the user craton. */
	bool is_system;

	/* True if the node will run as a systemd service: `is_system` is true, and systemd is
	 * running. */
	bool has_systemd;

	/* The user and the group as which the node will run. */
	uid_t uid;
	gid_t gid;

	/* The paths of the node's folder, its cratond.conf, its state folder, its Unix socket, and
	 * the token folder for --softhsm. */
	struct path folder, file, state, socket, softhsm_tokens;

	/* The descriptor of the marker file that shows the set-up as unfinished, or -1 before
	 * setup_begin. A lock on this file keeps other runs out. */
	int lock;

	/* True if this run continues an earlier run, which left its marker file behind. */
	bool is_resumed;

	/* True if this run changes the addresses of a node that is set up already. */
	bool is_moving;

	/* True if this run gives a second token to a node that is set up already. */
	bool has_added_second;

	/* True if an earlier run has completed the set-up, so that its steps are skipped. */
	bool is_finished;

	/* The node's addresses. They come from the options and the operator's answers, or from
	 * cratond.conf. */
	struct setup_addresses addresses;

	/* `has_other_addresses` is true if the options change any address in cratond.conf.
	 * `has_moved` is true if they change the address at which other nodes reach this node. */
	bool has_other_addresses, has_moved;

	/* `is_softhsm` is true if the token is the SoftHSM token that --softhsm creates.
	 * `is_witness` is true if the node is a witness, which votes but has no token. */
	bool is_softhsm, is_witness;

	/* True if --no-copying has changed the softhsm2.conf of an earlier run. */
	bool has_changed_softhsm;

	/* True if --allow-usb has written or removed a file. */
	bool has_changed_usb;

	/* The path of the token's PKCS#11 module. */
	struct path module;

	/* The PKCS#11 URI that selects the token. */
	char uri[SETUP_URI_SIZE];

	/* The further [token] settings from the options --set and --init-arguments. given.file is
	 * NULL until they have been parsed. */
	struct node_config given;

	/* True once the token's settings have been taken from cratond.conf. `config` then applies
	 * instead of `given`. */
	bool is_adopted;

	/* The environment variables for the PKCS#11 module, and their number. setup_clear_variables
	 * frees their names and values. */
	struct node_variable variables[VARIABLES_MAX];
	size_t variable_count;

	/* The contents of the node's cratond.conf. config.file is NULL until that file has been
	 * read. */
	struct node_config config;

	/* The token's user PIN, or NULL until it has been read. */
	struct secret *pin;

	/* True if setup_inspect_token found domain keys in the token, and if
	 * setup_verify_spare found those of the cluster. */
	bool has_domain, is_enrolled;

	/* True if the token is a spare on the cluster's record, and has failed its examination. */
	bool is_unfit_spare;

	/* The token that has accepted a PIN, or all zero. */
	CK_TOKEN_INFO login_token;

	/* True if the module has crashed, exited or hung in a worker. */
	bool has_module_failed;

	/* The results of the tests that have been run on the token so far. */
	struct requirements_report report;

	/* The paths of the device files that the PKCS#11 module opens, which the systemd unit must
	 * allow. Unused entries are empty strings. */
	char devices[SETUP_DEVICES_MAX][128];

	/* The node's second token if this run has tried it, and otherwise NULL. That structure has
	 * `is_second` set, and describes only the token and the host. */
	struct setup *second;
	bool is_second;

	/* True if the token that the options name cannot be a member. If the operator then makes it
	 * the second token, its module and its URI are kept here. */
	bool is_unfit;
	struct path unfit_module, unfit_uri;

	/* The options to which `options` points if they are not those of the command line. */
	struct setup_options derived_options;

	/* True if setup_check_disclosure has found that the token reveals closed keys. */
	bool reveals_keys;

	/* The warning that the token seals no key pairs, or an empty text. */
	struct complaint pair_warning;

	/* The paths of the certificate authority's files. They are set only for `init`, and when a
	 * node's addresses change. */
	struct authority_files authority_files;

	/* The cluster's own certificate authority, once `init` has opened or created it. */
	struct authority authority;

	/* The authority certificates of a company's own PKI, or NULL if the cluster has its own
	 * authority. */
	pki_certificates *company;

	/* The certificates from a company's PKI for the node and for the first administrator. */
	struct given_certificate given_node, given_admin;

	/* The name of the first administrator, for whom `init` writes admin.conf. */
	char admin[IDENTITY_NAME_MAX + 1];

	/* The error message of the step that has failed. */
	struct complaint complaint;
};

/* One step of a set-up. On failure it returns an error, and writes the reason to
 * setup->complaint. */
typedef enum err setup_step(struct setup *setup);

/* Runs `steps`, which end with NULL, until one fails. */
enum err setup_run_steps(struct setup *setup, setup_step *const *steps);

/* Frees all that `setup` owns, and releases its lock. The struct itself is not freed. */
void setup_release(struct setup *setup);

/* Returns true if the node has joined or founded a cluster, according to its state folder. Returns
 * false while cratond.conf has not been read. */
bool setup_is_member(const struct setup *setup);

/* ---- again.c: the wrong command on a host */

/* Handles a host on which the other command was run before: `init` before this `join`, or an
 * unfinished `join` before this `init`. Normally it fails with advice. With --again it stops the
 * node that was set up by mistake and moves its folders aside, so that the set-up continues as on a
 * new host. */
enum err setup_begin_again(struct setup *setup);

/* ---- unused.c: the proof that a cluster was never used */

/* Checks whether the audit `record` shows that the cluster has been used, so that its domain keys
 * must be kept. Returns NULL if it does not. Otherwise returns words that complete the sentence
 * "its cluster ...", such as "has had a key". `number` is the number that the record must have if
 * the audit trail has no gap. `node` is the name of the cluster's first node. */
const char *unused_judge_record(const Craton__AuditRecord *record, uint64_t number,
                                const char *node);

/* Removes the domain keys from `token` if the cluster that `init` founded on this host was never
 * used. The node must be stopped. A token made by --softhsm is checked, but keeps its keys. Returns
 * ERR_REFUSED, with the reason in `why`, if it cannot be proven that the cluster was never used.
 * This function runs in a worker process. */
enum err unused_discard_domain(const struct setup *setup, const struct token_config *token,
                               struct complaint *why);

/* ---- host.c: the node's name, user and folders */

/* Returns the path of the file `name` in the node's folder. */
struct path setup_file(const struct setup *setup, const char *name);

/* Writes `data` to the file `path` atomically, with the permissions `mode`. The file belongs to the
 * node's user if `is_nodes` is true, and otherwise to the user who runs the command. Returns ERR_IO
 * on failure. */
enum err setup_write(struct setup *setup, struct path path, const void *data, size_t size,
                     unsigned mode, bool is_nodes);

/* Renames the file or folder `from` to `to`. It is not an error if `from` does not exist. Returns
 * ERR_IO on failure. */
enum err setup_rename(struct setup *setup, struct path from, struct path to);

/* Renames the file or folder `path` to PATH.old-TIME, stores that new path in *aside, and tells the
 * operator. Nothing is renamed if `path` does not exist. */
enum err setup_set_aside(struct setup *setup, struct path path, struct path *aside);

/* Returns the contents of the short file `name` in the node's folder, such as NOTE_DOMAIN. The text
 * is empty if the file is missing or cannot be read. */
struct path setup_read_note(const struct setup *setup, const char *name);

/* Writes `text` to the file `name` in the node's folder, for setup_read_note. */
enum err setup_write_note(struct setup *setup, const char *name, const char *text);

/* Returns "sudo " if the operator started this command with sudo, and otherwise "". It is the
 * prefix for commands that the set-up suggests. */
const char *setup_format_sudo(void);

/* Returns true if the process has a controlling terminal on which it can ask questions. */
bool setup_has_terminal(void);

/* Asks `question` on the terminal, and writes the typed line to `answer`, which holds `size` bytes.
 * The answer is `preset` if the line is empty or there is no terminal. */
void setup_ask(const char *question, const char *preset, char *answer, size_t size);

/* Returns true if `name` is valid as the name of a node. It must have 1 to IDENTITY_NAME_MAX
 * letters, digits, '-', '_' or '.', and must not begin with '-' or '.'. */
bool setup_is_name(const char *name);

/* Determines the node's user, its name and the paths of its folders, and stores them in `setup`.
 * Asks for the name if --name was not given. Writes no file. */
enum err setup_find_host(struct setup *setup);

/* Creates the node's folder and the marker file that shows the set-up as unfinished, and locks that
 * file. Returns ERR_BUSY if another run holds the lock. A second call does nothing. */
enum err setup_begin(struct setup *setup);

/* Marks the set-up as complete, by removing its marker files. */
enum err setup_finish(struct setup *setup);

/* Returns the path of the marker file COMMAND.unfinished in the node's folder. That file exists
 * while the command or step `command` is unfinished. */
struct path setup_marker(const struct setup *setup, const char *command);

/* ---- addresses.c: where the node listens, and where other hosts reach it */

/* Sets setup->addresses for a new node from the options and the defaults, and checks them with
 * setup_check_addresses. `init` asks for the host's address if --address was not given. */
enum err setup_choose_addresses(struct setup *setup);

/* Returns the port on which the options make the node listen for other nodes, or 0 if these options
 * are invalid. */
uint16_t setup_find_port(struct setup *setup);

/* Sets setup->addresses to the addresses in cratond.conf, as changed by the options. Records in
 * setup->has_other_addresses and setup->has_moved whether the options change them. */
enum err setup_compare_addresses(struct setup *setup);

/* Checks setup->addresses. Returns ERR_CONFIG if the node could not listen on them, for example
 * because a port is in use. If other hosts may be unable to reach the node at its address, prints a
 * warning, and asks for confirmation if there is a terminal. */
enum err setup_check_addresses(struct setup *setup);

/* ---- move.c: new addresses for a node that is set up already */

/* Returns true if the node's addresses are to be changed. That is so if the options differ from
 * cratond.conf only in addresses, or if an earlier change of addresses is unfinished. Always
 * returns false for a cratond.conf that `init` or `join` did not write. */
bool setup_needs_move(const struct setup *setup);

/* Checks the new addresses, writes them to cratond.conf and admin.conf, and stops the node. The
 * caller then starts the node, and calls setup_finish_move. Returns ERR_BUSY if the node was
 * started by hand, and still runs with its old addresses. */
enum err setup_begin_move(struct setup *setup);

/* Completes a change of addresses, by having the running node record its new address in the
 * cluster. A witness may not do that, so the command for the administrator is printed instead. Does
 * nothing if no change is unfinished. */
enum err setup_finish_move(struct setup *setup);

/* ---- settings.c: the node's cratond.conf */

/* Adds an environment variable for the PKCS#11 module to setup->variables. The first `name_size`
 * bytes of `name`, and `value`, are copied. Returns ERR_CONFIG if there are too many variables, or
 * ERR_NO_MEMORY. */
enum err setup_add_variable(struct setup *setup, const char *name, size_t name_size,
                            const char *value);

/* Returns the value of the module's environment variable `name` in setup->variables, or NULL if it
 * is not there. */
const char *setup_find_variable(const struct setup *setup, const char *name);

/* Replaces setup->variables by copies of `variables`. */
enum err setup_copy_variables(struct setup *setup, const struct node_variable *variables,
                              size_t count);

/* Frees and removes all entries of setup->variables. */
void setup_clear_variables(struct setup *setup);

/* Returns `value` as it must be written in a settings file. It is put in quotes if it contains a
 * blank, a tab, '#' or ';'. */
struct path setup_quote(const char *value);

/* Writes to setup->complaint that `value` cannot be stored in cratond.conf, and returns
 * ERR_CONFIG. */
enum err setup_refuse_value(struct setup *setup, const char *value);

/* Checks that the chosen settings would form a valid cratond.conf, from which each value is read
 * back unchanged. Writes no file. */
enum err setup_check_settings(struct setup *setup);

/* Writes the chosen settings to cratond.conf, and then reads that file into setup->config and
 * adopts it (setup_adopt_settings). An existing file is kept as cratond.conf.old. */
enum err setup_write_settings(struct setup *setup);

/* Reads cratond.conf into setup->config, replacing what was read before. Returns ERR_CONFIG if the
 * file belongs to a node with another name. */
enum err setup_read_settings(struct setup *setup);

/* Copies the choice of the token from setup->config into `setup`: the module, the URI, the module's
 * environment variables, and whether the node is a witness. */
enum err setup_adopt_settings(struct setup *setup);

/* Returns the name of the first command-line option that contradicts cratond.conf (setup->config),
 * or NULL if none does. Returns SETUP_ADDRESS_OPTIONS if only the addresses differ, which
 * setup_compare_addresses must have determined before. */
const char *setup_compare_settings(const struct setup *setup);

/* Works like setup_compare_settings, but leaves out the options for a second token. */
const char *setup_compare_own_settings(const struct setup *setup);

/* Adds the sections for setup->second to a cratond.conf that has no second token. */
enum err setup_append_second(struct setup *setup);

/* Returns true if `options` describe a second token. */
bool setup_names_second(const struct setup_options *options);

/* Returns true if the options only add a second token to a member, or if that change is unfinished.
 * Always returns false for a cratond.conf that `init` or `join` did not write. */
bool setup_needs_second(const struct setup *setup);

/* Tries the second token, writes its settings, and restarts the node. */
enum err setup_add_second(struct setup *setup);

/* Returns true if cratond.conf has a second token, and no option contradicts it. */
bool setup_keeps_second(const struct setup *setup);

/* Returns true if `init` or `join` wrote the node's cratond.conf, as the comment that they put into
 * the file shows. */
bool setup_owns_settings(const struct setup *setup);

/* Removes the [founder] section from cratond.conf, so that the node does not found a cluster again.
 * Does nothing if there is no such section. */
enum err setup_remove_founder(struct setup *setup);

/* ---- token_settings.c: the [token] settings that options give */

/* Checks the options --set and --init-arguments, and parses them into setup->given. */
enum err setup_take_token_settings(struct setup *setup);

/* Appends the [token] lines for the options --init-arguments and --set to `out`. Adds a line for
 * wrap_mechanism if the test of the token has found that it needs one. */
void setup_print_token_settings(struct buf *out, const struct setup *setup);

/* Returns true if the [token] section of cratond.conf has the setting `pair`, which must have the
 * form KEY=VALUE. */
bool setup_has_token_setting(const struct setup *setup, const char *pair);

/* ---- modules.c: finding the PKCS#11 modules on this host, without loading them */

/* The paths of the PKCS#11 modules that were found on this host. The list has no duplicates, and
 * leaves out modules that cannot serve a node, such as Craton's own library. */
struct module_list {
	struct path paths[SETUP_MODULES_MAX];
	size_t count;
};

/* Adds the modules that the p11-kit configuration file at `path` names to `list`. A file that
 * cannot be read is ignored. */
void module_list_add_file(struct module_list *list, const char *path);

/* Adds the modules that the p11-kit configuration files (*.module) in `folder` name to `list`. */
void module_list_add_configured(struct module_list *list, const char *folder);

/* Returns the PKCS#11 modules that are found at the vendors' usual paths and in p11-kit's
 * configuration. The caller frees the list with free(). Returns NULL if memory runs out. */
struct module_list *module_list_find(void);

/* Returns the absolute path of the module that the option --module names. A `name` without a slash
 * is looked up among the modules of module_list_find, and then in p11-kit's module folder.
 * Otherwise it is taken as a path, which need not exist. */
struct path module_list_resolve(const char *name);

/* ---- token_jobs.c: all calls to the vendor's PKCS#11 module
 *
 * Each job runs in a worker process, with the user and the environment that the node will have. It
 * fails with ERR_TOKEN if the module crashes or hangs. */

/* Lists the initialised tokens of the chosen module in `out`. Returns ERR_TOO_BIG if there are more
 * than PROVISION_TOKENS_MAX. */
enum err setup_list_tokens(struct setup *setup, struct token_list *out);

/* Tries once to log in to the token as `user` with `pin`. Sets *is_wrong to true if the token
 * rejected the PIN and another PIN may safely be tried. It stays false if the PIN is locked, is on
 * its final try, or must be changed. */
enum err setup_try_pin(struct setup *setup, CK_USER_TYPE user, const struct secret *pin,
                       bool *is_wrong);

/* Opens a second token without a login. Returns ERR_CONFIG if the token says that it needs one. */
enum err setup_try_without_pin(struct setup *second);

/* Tests whether the token meets some of a node's requirements, and adds the results to
 * setup->report. `trials` selects the tests, with the bit 1 << id for each enum requirement_id. A
 * requirement that is not met is recorded in the report, and is not an error. */
enum err setup_try_requirements(struct setup *setup, unsigned trials);

/* Tests whether the token reveals closed keys. */
struct disclosure setup_try_disclosure(struct setup *setup);

/* Tests whether the token seals key pairs, and sets setup->pair_warning. */
void setup_try_pairs(struct setup *setup);

/* Opens a second token as the node will, and notes in second->report whether it is
 * hardware. */
enum err setup_try_second(struct setup *second);

/* Sets setup->is_enrolled. Returns ERR_CONFIG if that is false, except with --new-domain. */
enum err setup_verify_spare(struct setup *setup);

/* Examines the token, and sets setup->has_domain, setup->devices and setup->report.token. If the
 * token has domain keys, sets setup->level to their protection level. Incomplete domain keys that
 * an interrupted run has left are removed first.
 *
 * Returns ERR_REFUSED if the token is meant to found a cluster or to be a spare, but has served in
 * a cluster before. */
enum err setup_inspect_token(struct setup *setup);

/* Returns ERR_BUSY if the token holds domain keys, or only the RSA pair of an earlier domain. */
enum err setup_expect_no_domain(struct setup *setup);

/* Records in a marker file that the token has no domain keys yet. If the command is killed while it
 * stores the keys, the next run knows from the marker that it may remove the incomplete keys. Does
 * nothing if the token has domain keys, or with --settings-only. */
enum err setup_note_empty_token(struct setup *setup);

/* Creates the domain keys in the token, and notes their id in the file NOTE_DOMAIN. Creates none
 * unless this node founds a cluster and its token has no domain keys yet. Then syncs the files of
 * a SoftHSM token. */
enum err setup_create_domain(struct setup *setup);

/* Removes the domain keys of a cluster that was never used, by running unused_discard_domain in a
 * worker process. Returns ERR_REFUSED if the cluster may have been used. */
enum err setup_discard_domain(struct setup *setup);

/* Initialises a SoftHSM token with `label`, `so_pin` and the user PIN setup->pin. It takes the
 * first token that is uninitialised, or that has this label but no user PIN yet. */
enum err setup_create_token(struct setup *setup, const char *label, const struct secret *so_pin);

/* Creates setup->softhsm_tokens, the folder for SoftHSM's token files, as the node's user. */
enum err setup_make_token_folder(struct setup *setup);

/* Replaces setup->softhsm_tokens, the folder for SoftHSM's token files, with an empty folder. If
 * the old folder is not empty, it is kept under another name. */
enum err setup_clear_token_folder(struct setup *setup);

/* ---- token_choice.c: the choice of module and token, and the token's PINs */

/* Writes the PKCS#11 URI for `token`, the value of the option --token, to `uri`. That value is a
 * token's label, or is a URI already. Returns false if the label or the URI is too long. */
bool setup_format_uri(const char *token, char uri[SETUP_URI_SIZE]);

/* Chooses the PKCS#11 module, its environment variables and the token, and stores them in `setup`.
 * Asks on the terminal for a module or token that the options do not name. */
enum err setup_choose_token(struct setup *setup);

/* Gets the user PIN, and the SO PIN if it is needed, and verifies them. Then tests that the token
 * can serve a node, and chooses the protection level of its domain keys. */
enum err setup_check_token(struct setup *setup);

/* Gets the SO PIN, verifies it with a login, and keeps it in setup->so_pin->held. Returns
 * ERR_REFUSED if the token has no SO, or if the operator says so by entering an empty PIN. */
enum err setup_check_so_pin(struct setup *setup);

/* Gets the user PIN of a second token, and verifies it with a login. */
enum err setup_check_second_pin(struct setup *second);

/* Returns true if the token's PIN is typed, which shows that no script runs the command. */
bool setup_is_attended(const struct setup *setup);

/* Returns the beginning of the options that name this token: "--" or "--resident-". */
const char *setup_get_option_prefix(const struct setup *setup);

/* Returns true if the file name of the chosen module begins with `name`. */
bool setup_has_module(const struct setup *setup, const char *name);

/* Returns a name for the token in messages. It is the token's label if the URI was made from a
 * label, and otherwise the URI. */
struct path setup_describe_token(const struct setup *setup);

/* Writes the token's user PIN to the file token.pin in the node's folder, with the mode 0600. */
enum err setup_write_pin(struct setup *setup);

/* ---- token_needs.c: the token's key wrap mechanism and protection level */

/* Tests that the token can wrap keys. If it needs a vendor's own mechanism number for that, and its
 * settings lack the number, sets setup->report.wrap_mechanism. If the settings come from an
 * existing cratond.conf, the function then fails, and tells the operator which line to add. Does
 * nothing for --softhsm. */
enum err setup_find_wrap_mechanism(struct setup *setup);

/* Tests whether the token can hold the domain keys at the protection level setup->level. If it
 * reaches only the level "user", lowers setup->level, provided that the operator agrees on the
 * terminal. A token that has domain keys already is not tested. */
enum err setup_choose_level(struct setup *setup);

/* Obtains the operator's consent if the token reveals closed keys although its protection level is
 * above user. The errors are those of accept_level_confirm. */
enum err setup_check_disclosure(struct setup *setup);

/* Returns the value for --accept-level to which the operator has consented for this token, or
 * NULL. */
const char *setup_name_accepted_level(const struct setup *setup);

/* Warns the operator of `init` if the token seals no key pairs. Returns ERR_REFUSED if an operator
 * at the terminal then chooses to stop. */
enum err setup_check_pairs(struct setup *setup);

/* ---- resident.c: the node's second token */

/* Checks the form of the options for resident keys, and that they do not contradict each other.
 * Returns ERR_CONFIG if they are wrong. */
enum err setup_check_resident_options(struct setup *setup);

/* Chooses and tries the second token, sets setup->second, and tells the operator what it protects.
 * Does nothing without such a token, or if an earlier run has set it up. */
enum err setup_check_second(struct setup *setup);

/* After a failure that has set setup->is_unfit, shows the options that make the token the node's
 * second one. Returns true if the operator wants that now. setup->options has been replaced then,
 * and the caller chooses the tokens again. */
bool setup_propose_second(struct setup *setup);

/* Moves the PIN of an earlier second token aside, so that the new one is never sent that PIN. */
enum err setup_retire_second_pin(struct setup *setup);

/* Stores the PIN of setup->second, if that is set. This completes the second token's set-up. */
enum err setup_write_second_pin(struct setup *setup);

void setup_release_second(struct setup *setup);

/* ---- softhsm.c: tokens of SoftHSM */

/* Chooses the module, the token's URI and the variable SOFTHSM2_CONF for the option --softhsm. It
 * does not create the token or any file. */
enum err setup_choose_softhsm(struct setup *setup);

/* Creates the SoftHSM token for the option --softhsm, with its softhsm2.conf and its PINs. Does
 * nothing without that option, and keeps a token that exists already. */
enum err setup_create_softhsm(struct setup *setup);

/* Applies the option --no-copying, if it was given, to an existing softhsm2.conf. The errors are
 * those of softhsm_forbid_copying. */
enum err setup_forbid_copying(struct setup *setup);

/* Returns true if the chosen module is SoftHSM, judging by its file name. The token need not come
 * from --softhsm. */
bool setup_uses_softhsm(const struct setup *setup);

/* Returns the token folder that is named in the softhsm2.conf that the node will read. The path is
 * empty if the module is not SoftHSM, or if the folder is not known. */
struct path setup_find_softhsm_tokens(const struct setup *setup);

/* Prints the shell commands that give the node's user access to a SoftHSM token that another user
 * has created. `label` selects the token, and NULL selects all tokens. Returns false, and prints
 * nothing, if it finds no permission to correct. */
bool setup_advise_softhsm(const struct setup *setup, const char *label);

/* ---- certificates.c: the node's certificate and the certificate authority */

/* Returns true if `file` holds the same certificates as `list`, in any order. Returns false if
 * `list` is NULL or the file cannot be read. */
bool setup_is_same_list(const pki_certificates *list, const char *file);

/* Sets setup->authority_files to the files of the certificate authority. Their folder comes from
 * --authority or $CRATON_AUTHORITY, or is ~/craton-authority. Returns ERR_CONFIG if it lies inside
 * the node's folder. Does nothing unless the command is `init` or changes the node's addresses. */
enum err setup_locate_authority(struct setup *setup);

/* Reads and verifies the certificates and keys that the options name. For `init`, also opens an
 * existing certificate authority, and returns ERR_CONFIG if its folder belongs to another cluster.
 * Writes no file. */
enum err setup_check_certificates(struct setup *setup);

/* Returns ERR_CONFIG if the token that was chosen for the node is the token that holds the
 * certificate authority's key. No node may use that token. */
enum err setup_check_authority_token(struct setup *setup);

/* Writes the node's private key, and its certificate and the authority's certificate if they are
 * available yet. `init` also creates the authority, the cluster secret and the administrator's
 * files.
 *
 * Returns ERR_BUSY if a company's PKI must first issue the node's certificate. A signing request
 * has then been written, and the operator must repeat the command with the certificate. */
enum err setup_write_certificates(struct setup *setup);

/* ---- sandbox.c: the devices and folders that the systemd unit lets the module reach */

/* Checks that the node's systemd service could see the PKCS#11 module, the files that the module's
 * variables name, and the paths of --allow. Returns ERR_CONFIG for a path that the unit hides, such
 * as one below /home or /tmp. Does nothing without systemd. */
enum err setup_check_sandbox(struct setup *setup);

/* Adds the user craton to the Unix group that the chosen vendor's module is known to need, if the
 * host has that group. Does nothing with --dir. A failure only prints a warning. */
void setup_join_module_group(const struct setup *setup);

/* Lets the node's systemd service use the devices and folders that the PKCS#11 module needs, by
 * adding them to the unit's drop-in file token.conf. Does nothing without systemd. */
enum err setup_open_sandbox(struct setup *setup);

/* Returns the folder in which tpm2-pkcs11 keeps its tokens. */
const char *sandbox_find_tpm_store(const struct setup *setup);

/* Appends the lines that allow all devices and folders that the PKCS#11 module needs to `text`, the
 * contents of a systemd drop-in file. Paths that do not exist are skipped. */
void sandbox_allow_paths(const struct setup *setup, struct buf *text);

/* Appends the lines that let the service read and write the device or folder `path` to `text`, the
 * contents of a systemd drop-in file. Lines that `text` has already are not repeated. */
void sandbox_add_path(struct buf *text, const char *path, bool is_device);

/* ---- usb.c: the USB devices that the node may open */

/* Checks the form of the values of --allow-usb. Returns ERR_CONFIG for a wrong one. */
enum err setup_check_usb(struct setup *setup);

/* Lets the node open exactly the USB devices that --allow-usb names, in place of those of an
 * earlier run. Does nothing without that option, and only warns with --dir. Call it before the
 * module is first loaded as the user craton. */
enum err setup_allow_usb(struct setup *setup);

/* Writes or removes the udev rules, and under systemd the unit's drop-in. `folder` stands for /etc.
 * Sets `has_changed_usb` if a file has changed. */
enum err usb_write_files(struct setup *setup, const char *folder);

/* ---- requests.c: requests to the new node, over its Unix socket */

/* The stages of a node's start. */
enum node_progress {
	NODE_IS_SILENT,    /* it accepts no connections */
	NODE_IS_STARTING,  /* it accepts them, but is not ready */
	NODE_IS_SURVEYING, /* it is testing its token */
	NODE_LACKS_TOKEN,  /* its token is out, hangs or lacks the domain keys */
	NODE_CANNOT_WRITE, /* its disk is full or fails */
	NODE_IS_SERVING,
};

/* Asks the node for its status, and returns how far its start has come. If the node replies but
 * does not serve yet, `reason` receives what it is waiting for. */
enum node_progress setup_query_node(const struct setup *setup, struct complaint *reason);

/* Asks the running node for the cluster's members, including removed ones. After ERR_OK the caller
 * frees *out with reply_free. Returns ERR_CLOSED on failure. */
enum err setup_fetch_members(struct setup *setup, Craton__Reply **out);

/* Records the certificates of the node and of the first administrator in the new cluster, so that
 * `craton certificate list` shows them. Does nothing unless the command is `init`. */
enum err setup_record_certificates(struct setup *setup);

/* Returns true if the running node reports that its cluster has no objects and no other members.
 * Returns false if the node does not reply. */
bool setup_is_idle(const struct setup *setup);

/* Returns the damage that the running node reports in its state folder, or an empty text. */
struct complaint setup_query_damage(const struct setup *setup);

/* ---- member_state.c */

/* Returns ERR_DAMAGED if the node is a member, and reports damage or is stopped with a damaged
 * log. */
enum err setup_check_member_state(struct setup *setup);

/* Returns ERR_CONFIG if --keep-destroyed was given, and the member's state does not have that
 * period. The node may run or not. */
enum err setup_compare_grace(struct setup *setup);

/* Asks the node for the id of the cluster that it has founded, and writes the id to the file
 * NOTE_CLUSTER. Does nothing if that file exists, or if this node is not the founder. */
enum err setup_note_cluster(struct setup *setup);

/* Asks the running node to record `address` in the cluster as the address at which other nodes
 * reach it. Returns ERR_CLOSED on failure. */
enum err setup_record_address(struct setup *setup, const char *address);

/* Asks the running node to set the cluster-wide setting `name` to `value`. Returns ERR_CLOSED on
 * failure. */
enum err setup_set_cluster(struct setup *setup, const char *name, const char *value);

/* ---- service.c: starting and stopping the node */

/* Has systemd read its units and their drop-ins again. Returns ERR_IO if that fails. */
enum err setup_reload_units(struct setup *setup);

/* Returns true if the node answers on its socket, runs in the background, or is an active systemd
 * service. */
bool setup_is_running(const struct setup *setup);

/* Stops the node's systemd service, and a node that a set-up has left running in the background. A
 * node that was started by hand keeps running. */
void setup_stop_node(struct setup *setup);

/* Stops the node as setup_stop_node does, and also disables its systemd service, so that it does
 * not start at boot. */
void setup_end_node(struct setup *setup);

/* Starts the node, and waits until it serves. Under systemd, the service is restarted and then
 * enabled. Otherwise the node is started in the background, unless it runs already. Returns
 * ERR_CONFIG if the node fails to start, and ERR_TIMEOUT if it does not serve within 10 minutes.
 * The node's test of its token does not count towards that limit. */
enum err setup_start_node(struct setup *setup);

/* Starts a node that does not run, and enables its systemd service. It does not wait for the node,
 * which may need other nodes for a majority. Sets *child to the node's process, or to 0 under
 * systemd. */
enum err setup_launch_node(struct setup *setup, pid_t *child);

/* Returns the shell command with which the operator can start the node. */
struct path setup_format_start(const struct setup *setup);
