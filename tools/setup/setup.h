/* The commands `cratond init`, and `cratond join` without -c. They lead from an initialised token
 * to a node that serves (packaging/man/cratond.8).
 *
 * Both commands check all that they can before they write anything. They never replace the files of
 * another node or cluster, and they can be run again after being killed at any step. */
#pragma once
#include "common/base/path.h"
#include "backend/domain/level.h"
#include "common/base/command/command.h"
#include "node/config/so_pin.h"

/* The options of these commands, as given on the command line. Most fields have the name of their
 * option in packaging/man/cratond.8. A text is NULL if its option was not given. */
struct setup_options {
	const char *name, *address, *dir;
	const char *listen, *port, *client_port, *http_port;
	const char *module, *token, *init_arguments, *pin_file;

	/* The values of the repeatable options --environment, --allow and --set. */
	struct option_list environment, allow, settings;

	/* The values of --allow-usb: VENDOR:PRODUCT for each device, or only "none". */
	struct option_list allow_usb;

	/* The options that name the node's second token. */
	const char *resident_module, *resident_token, *resident_pin_file;
	struct option_list resident_environment;

	/* True for --resident-no-pin. The second token then gets no login. */
	bool resident_lacks_pin;

	/* The value for [resident] check_interval, which also applies without a second token. */
	const char *resident_check_interval;

	/* The id of the cluster's wrapping keys (the domain keys), in hex. It is set only when
	 * setting up a spare token, which holds these keys but belongs to no node. */
	const char *spare_domain;

	/* The serial number that the cluster has recorded for the spare token (a reserve token that
	 * belongs to no node) called `name`, or NULL if it has no such record. */
	const char *spare_serial;

	/* The administrator's settings with which `craton spare create` reaches the cluster. */
	const char *spare_admin;

	/* True if that record is from before the domain keys were replaced. */
	bool is_record_outdated;

	/* True if every local user may connect to the node's Unix socket. `cratond standalone` sets
	 * it, and leaves it to the slots' access lists who may use a key. */
	bool has_open_socket;

	/* True if the option --level was given. */
	bool has_level;

	/* The owner's consent to a token that reveals keys, and to one that cannot pass the domain
	 * keys on. */
	const char *accept_level;
	bool is_yes;

	const char *authority, *passphrase_file, *admin, *keep_destroyed;
	const char *authority_file, *certificate, *key, *admin_certificate, *admin_key;
	bool is_softhsm, forbids_copying, is_witness, is_again, is_settings_only, is_new_domain;
};

/* The operator's choices for the enrolment of a joining host. */
struct join_terms {
	/* The protection level at which the token is to hold the domain keys. Unless `has_level` is
	 * true it is only the default, and a token that has a domain keeps that domain's level. */
	enum domain_level level;
	bool has_level;

	/* True if the token may be enrolled beside the domains that it has. */
	bool is_new_domain;

	/* True if the state folder of a former member is to be set aside first. */
	bool is_again;
};

/* A callback for the part of `cratond join` that talks to the cluster and copies the domain keys,
 * under which the cluster wraps all other keys, into the new node's token. It returns an exit
 * status. On success it leaves the node running in the background. */
typedef int setup_enrol(struct node_config *config, struct so_pin_source *so_pin,
                        const struct join_terms *terms);

/* Sets up a node, and returns the command's exit status. The node joins an existing cluster through
 * the callback `enrol`. If `enrol` is NULL, it becomes the first node of a new cluster. Call this
 * before any thread starts.
 *
 * If the node has a settings file by the end, *settings_file gets a copy of its path, which the
 * caller frees. Otherwise *settings_file is left unchanged. */
int setup_run(const struct setup_options *options, struct so_pin_source *so_pin,
              enum domain_level level, setup_enrol *enrol, char **settings_file);

/* A callback for the part of `cratond create-spare` that talks to the cluster. It gets the
 * cluster's wrapping keys for a spare token, which belongs to no node. `level` says how well the
 * token is to protect them. `enrolled` describes the token if it holds these keys already, and is
 * otherwise NULL. The callback returns an exit status. */
typedef int setup_enrol_spare(const struct options *context, struct node_config *config,
                              enum domain_level level, const CK_TOKEN_INFO *enrolled);

/* A callback that checks an enrolled spare token. config->token_pin holds its user PIN, and
 * `serial` is its serial number. It returns an exit status. */
typedef int setup_check_spare(const struct options *context, const struct node_config *config,
                              const char *serial);

/* The steps of `craton spare create` that need the cluster. Each callback gets `context`. */
struct setup_spare_steps {
	setup_enrol_spare *enrol;
	setup_check_spare *check;

	/* Called in place of the other two if the cluster has the token on record, and the token
	 * turns out to be unfit, for example because it has lost the domain keys. */
	void (*withdraw_check)(const struct options *context);

	const struct options *context;
};

/* Sets up a spare token, which belongs to no node but holds the domain keys, under which the
 * cluster wraps all other keys. Writes the token's settings, and calls steps->enrol to get the
 * domain keys, and then steps->check. options->authority must be the folder with the
 * administrator's files. Returns the command's exit status. Call this before any thread starts. */
int setup_run_spare(const struct setup_options *options, struct so_pin_source *so_pin,
                    enum domain_level level, const struct setup_spare_steps *steps);

/* Returns the path of the administrator's settings with which `craton spare create` last enrolled
 * the spare token of `config`, or an empty path. */
struct path setup_find_spare_admin(const struct node_config *config);
