/* The state and the steps of one set-up. A step that fails writes setup->complaint. */
#pragma once
#include "backend/survey/requirements.h"
#include "backend/token/provision.h"
#include "common/base/path.h"
#include "common/base/text/shell_word.h"
#include "tools/setup/setup.h"
#include "common/pki/authority.h"

#define SETUP_URI_SIZE 1024
#define SETUP_PIN_SIZE_MAX 256
#define SETUP_TRIES 3 /* for one question */
#define SETUP_MODULES_MAX 32
#define SETUP_DEVICES_MAX 8
#define SETUP_ADDRESS_OPTIONS "--address, --listen or port"

/* Files in the node's folder, in which init notes what it has made: two ids in hex, and a path. */
#define NOTE_DOMAIN "init.domain"
#define NOTE_CLUSTER "init.cluster"
#define NOTE_AUTHORITY "init.authority"

/* A certificate of a company's PKI and its key; NULL: not given. */
struct given_certificate {
	pki_certificates *chain;
	EVP_PKEY *key;
};

struct setup_addresses {
	struct address peer; /* for other nodes; an empty host: not known */
	struct address raft_listen, tls_listen;
};

struct setup {
	const struct setup_options *options;
	struct so_pin_source *so_pin;
	enum domain_level level;
	bool is_init;
	bool is_founder;     /* is_init, without --settings-only */
	bool is_spare;       /* for a spare token, which has no node */
	const char *command; /* "init", "join" or "create-spare" */
	char name[IDENTITY_NAME_MAX + 1];

	bool is_system;   /* no --dir: the node has the system's folders and the user craton */
	bool has_systemd; /* is_system, and systemd runs */
	uid_t uid;        /* the node's user */
	gid_t gid;
	struct path folder, file, state, socket, softhsm_tokens;
	int lock;         /* the file that marks the set-up as unfinished, or -1 */
	bool is_resumed;  /* an earlier run has left that file */
	bool is_moving;   /* its addresses are being corrected */
	bool is_finished; /* an earlier run has left nothing to do */

	/* The settings: from the options and answers, or from cratond.conf. */
	struct setup_addresses addresses;
	/* than cratond.conf; has_moved: the other nodes need another one */
	bool has_other_addresses, has_moved;
	bool is_softhsm, is_witness;
	struct path module;
	char uri[SETUP_URI_SIZE];
	/* the further settings of [token] that options give; given.file is NULL until they are
	 * parsed */
	struct node_config given;
	bool is_adopted;                               /* `config` has replaced them */
	struct node_variable variables[VARIABLES_MAX]; /* allocated */
	size_t variable_count;
	struct node_config config; /* config.file is NULL until cratond.conf has been read */

	struct secret *pin;
	bool has_domain;
	struct requirements_report report; /* the results of the trials so far */
	/* devices that the module opens; unused ones are empty */
	char devices[SETUP_DEVICES_MAX][128];

	struct authority_files authority_files; /* init only */
	struct authority authority;
	/* the authorities of a company's PKI; NULL: the cluster has its own */
	pki_certificates *company;
	struct given_certificate given_node, given_admin;
	char admin[IDENTITY_NAME_MAX + 1];
	uint64_t keep_destroyed_ms; /* init only; 0: off */

	struct complaint complaint;
};

typedef enum err setup_step(struct setup *setup);
void setup_release(struct setup *setup);
bool setup_is_member(const struct setup *setup);

/* ---- again.c */

/* Refuses join after init, and init after join. With --again it moves the mistaken node aside. */
enum err setup_begin_again(struct setup *setup);

/* ---- unused.c */

/* The use of the cluster that the record shows, as words after "its cluster"; NULL: none. `number`:
 * the one that it has in a complete trail. */
const char *unused_judge_record(const Craton__AuditRecord *record, uint64_t number,
                                const char *node);
/* Removes the domain keys if the stopped founder's cluster was never used; a token of --softhsm
 * keeps them. ERR_REFUSED: that is not proven. */
enum err unused_discard_domain(const struct setup *setup, const struct token_config *token,
                               struct complaint *why);

/* ---- host.c: the node's name, user and folders */

struct path setup_file(const struct setup *setup, const char *name);
/* Writes the file atomically. It belongs to the node's user if `is_nodes`, else to the caller. */
enum err setup_write(struct setup *setup, struct path path, const void *data, size_t size,
                     unsigned mode, bool is_nodes);
/* Renames it if it exists. */
enum err setup_rename(struct setup *setup, struct path from, struct path to);
/* Renames it to *aside, which has the time in its name, and says so. Does nothing if it is
 * missing. */
enum err setup_set_aside(struct setup *setup, struct path path, struct path *aside);
/* A short text in the node's folder; empty if there is none. */
struct path setup_read_note(const struct setup *setup, const char *name);
enum err setup_write_note(struct setup *setup, const char *name, const char *text);
/* "sudo " if the operator has run this command so, else empty. */
const char *setup_format_sudo(void);
bool setup_has_terminal(void);
/* Sets `answer` to the typed line, or to `preset` if that is empty or there is no terminal. */
void setup_ask(const char *question, const char *preset, char *answer, size_t size);
bool setup_is_name(const char *name);
enum err setup_find_host(struct setup *setup);
/* Creates the node's folder, marks the set-up as unfinished, and excludes other runs. Does nothing
 * the second time. */
enum err setup_begin(struct setup *setup);
enum err setup_finish(struct setup *setup);
struct path setup_marker(const struct setup *setup, const char *command);

/* ---- addresses.c */

/* Chooses the addresses of a new node, and checks them. */
enum err setup_choose_addresses(struct setup *setup);
/* The port for other nodes that the options choose. */
uint16_t setup_find_port(struct setup *setup);
/* Sets `addresses` to those of setup->config with the options applied, and the two flags that
 * compare them. */
enum err setup_compare_addresses(struct setup *setup);
/* Refuses ports that are in use. Warns, and asks on a terminal, if the address does not seem to
 * lead to the node. */
enum err setup_check_addresses(struct setup *setup);

/* ---- move.c: other addresses for a node that is set up */

/* Whether the options change only addresses, in a file of init or join; or such a change is
 * unfinished. */
bool setup_needs_move(const struct setup *setup);
/* Changes the lines in cratond.conf and admin.conf, and stops the node. */
enum err setup_begin_move(struct setup *setup);
/* Gives the cluster the address, through the running node. Does nothing if no change is
 * unfinished. */
enum err setup_finish_move(struct setup *setup);

/* ---- settings.c: cratond.conf */

enum err setup_add_variable(struct setup *setup, const char *name, size_t name_size,
                            const char *value);
const char *setup_find_variable(const struct setup *setup, const char *name);
void setup_clear_variables(struct setup *setup);
/* A path or word as the value of a setting. */
struct path setup_quote(const char *value);
enum err setup_refuse_value(struct setup *setup, const char *value);
/* Checks that the chosen settings can be written, and read back unchanged. */
enum err setup_check_settings(struct setup *setup);
/* Writes and reads them. An earlier file is kept as cratond.conf.old. */
enum err setup_write_settings(struct setup *setup);
enum err setup_read_settings(struct setup *setup);
/* Takes the token and the addresses from setup->config. */
enum err setup_adopt_settings(struct setup *setup);
/* The first option that contradicts setup->config, or NULL. SETUP_ADDRESS_OPTIONS if only addresses
 * do. */
const char *setup_compare_settings(const struct setup *setup);
/* Whether init or join has written the file. */
bool setup_owns_settings(const struct setup *setup);
enum err setup_remove_founder(struct setup *setup);

/* ---- token_settings.c */

/* Checks the options, and sets `given`. */
enum err setup_take_token_settings(struct setup *setup);
/* Adds their lines, and that of a wrap mechanism that was found. */
void setup_print_token_settings(struct buf *out, const struct setup *setup);
/* Whether cratond.conf has this KEY=VALUE. */
bool setup_has_token_setting(const struct setup *setup, const char *pair);

/* ---- modules.c: the PKCS#11 modules of this host. None is loaded. */

struct module_list {
	struct path paths[SETUP_MODULES_MAX];
	size_t count;
};
/* Adds those that one module file of p11-kit names. */
void module_list_add_file(struct module_list *list, const char *path);
/* Adds those that the p11-kit configuration in `folder` names. */
void module_list_add_configured(struct module_list *list, const char *folder);
/* From p11-kit's configuration and the makers' usual paths. NULL without memory; free(). */
struct module_list *module_list_find(void);
/* The absolute path for --module, which may be the bare file name of a module in the list. */
struct path module_list_resolve(const char *name);

/* ---- token_jobs.c: all calls of the vendor's module, each in a worker that runs as the node's
 * user */

/* As provision_list_tokens. */
enum err setup_list_tokens(struct setup *setup, struct token_list *out);
/* One login. *is_wrong: it failed, and another PIN may be tried. */
enum err setup_try_pin(struct setup *setup, CK_USER_TYPE user, const struct secret *pin,
                       bool *is_wrong);
/* Adds findings to setup->report. `trials` has a bit for each enum requirement_id. */
enum err setup_try_requirements(struct setup *setup, unsigned trials);
/* Checks that the token's domain keys are the cluster's. */
enum err setup_verify_spare(struct setup *setup);
/* Sets has_domain, devices, report.token, and the level of a domain. ERR_REFUSED if a founder's
 * token or a spare has served in a cluster. */
enum err setup_inspect_token(struct setup *setup);
/* Records that the token has no domain keys, if so. After a kill, setup_inspect_token may then
 * remove incomplete ones. */
enum err setup_note_empty_token(struct setup *setup);
/* For a founder, unless the token has domain keys. */
enum err setup_create_domain(struct setup *setup);
/* As unused_discard_domain. */
enum err setup_discard_domain(struct setup *setup);
/* Initialises SoftHSM's free token, or the one with this label that has no user PIN yet. */
enum err setup_create_token(struct setup *setup, const char *label, const struct secret *so_pin);
enum err setup_make_token_folder(struct setup *setup);
/* Moves that folder aside unless it is empty, and makes a new one. */
enum err setup_clear_token_folder(struct setup *setup);

/* ---- token_choice.c */

/* The URI for --token. False if it is too long. */
bool setup_format_uri(const char *token, char uri[SETUP_URI_SIZE]);
/* Chooses the module, its variables and the token. */
enum err setup_choose_token(struct setup *setup);
/* Gets the PINs that are needed, and checks them and the token. */
enum err setup_check_token(struct setup *setup);
/* Gets and tries the SO PIN. ERR_REFUSED: the token has no SO, or the operator says so. */
enum err setup_check_so_pin(struct setup *setup);
/* The label in a URI that was made from one, else the URI. */
struct path setup_describe_token(const struct setup *setup);
/* Stores the user PIN for the node. */
enum err setup_write_pin(struct setup *setup);

/* ---- token_needs.c */

/* Sets report.wrap_mechanism if the token needs one that its settings lack. */
enum err setup_find_wrap_mechanism(struct setup *setup);
/* Tests a token without domain keys. Lowers setup->level only if the operator agrees on the
 * terminal. */
enum err setup_choose_level(struct setup *setup);

/* ---- softhsm.c */

/* For --softhsm: chooses module and token, without creating anything. */
enum err setup_choose_softhsm(struct setup *setup);
/* Creates that token if it was chosen, unless it exists. */
enum err setup_create_softhsm(struct setup *setup);
bool setup_uses_softhsm(const struct setup *setup);
/* The token folder in the softhsm2.conf that the node reads; empty if it is not known. */
struct path setup_find_softhsm_tokens(const struct setup *setup);
/* Prints the commands that give the node's user a token that another user has made. False if no
 * such token is in the way. */
bool setup_advise_softhsm(const struct setup *setup, const char *label);

/* ---- certificates.c */

bool setup_is_same_list(const pki_certificates *list, const char *file);
/* Sets authority_files for init. */
enum err setup_locate_authority(struct setup *setup);
/* Reads what the options name, and refuses the authority of another cluster. Writes nothing. */
enum err setup_check_certificates(struct setup *setup);
/* Refuses the token of the authority's key as the node's. */
enum err setup_check_authority_token(struct setup *setup);
/* Writes the node's key, and what else is known by now. ERR_BUSY: a signing request has been
 * written, and its certificate is needed. */
enum err setup_write_certificates(struct setup *setup);

/* ---- sandbox.c: what the systemd unit lets the module reach */

/* Refuses a module, its settings or an --allow path that the unit cannot show to the node. */
enum err setup_check_sandbox(struct setup *setup);
/* Adds the node's user to the group that a known maker's module needs, if the host has that
 * group. */
void setup_join_module_group(const struct setup *setup);
/* Adds the module's devices and folders to a drop-in of the unit. */
enum err setup_open_sandbox(struct setup *setup);
/* Adds the lines for all that the module needs to the text of a drop-in. */
void sandbox_allow_paths(const struct setup *setup, struct buf *text);
/* Adds the lines for one path to the text of a drop-in, unless it has them. */
void sandbox_add_path(struct buf *text, const char *path, bool is_device);

/* ---- requests.c: to the node, over its socket */

enum node_progress { NODE_IS_SILENT, NODE_IS_STARTING, NODE_IS_SURVEYING, NODE_IS_SERVING };
/* `reason`: why it does not serve. */
enum node_progress setup_query_node(const struct setup *setup, struct complaint *reason);
/* Tells the new cluster of the node's and the administrator's certificate, for `craton certificate
 * list`. */
enum err setup_record_certificates(struct setup *setup);
/* Whether the node says that it has neither objects nor peers. */
bool setup_is_idle(const struct setup *setup);
enum err setup_note_cluster(struct setup *setup);
enum err setup_record_address(struct setup *setup, const char *address);
enum err setup_set_cluster(struct setup *setup, const char *name, const char *value);

/* ---- service.c: the running node */

/* Runs a program from $PATH, with its output on stderr. True if it succeeds. */
bool setup_run_program(const char *const *arguments);
bool setup_is_running(const struct setup *setup);
void setup_stop_node(struct setup *setup);
/* Also keeps it from starting at boot. */
void setup_end_node(struct setup *setup);
/* Starts the node, or restarts its service, and returns when it serves. */
enum err setup_start_node(struct setup *setup);
/* The command that starts the node. */
struct path setup_format_start(const struct setup *setup);
