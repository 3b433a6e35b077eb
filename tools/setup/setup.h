/* cratond init, and cratond join without -c: from an initialised token to a node that serves
 * (packaging/man/cratond.8).
 *
 * Both check all that they can before they write. They never replace the files of another node or
 * cluster, and can be repeated after a kill at any step. */
#pragma once
#include "backend/domain/level.h"
#include "common/base/command/command.h"
#include "node/config/so_pin.h"

/* As on the command line; NULL: not given. */
struct setup_options {
	const char *name, *address, *dir;
	const char *listen, *port, *client_port, *http_port;
	const char *module, *token, *init_arguments, *pin_file;
	struct option_list environment, allow, settings;
	const char *spare_domain; /* for a spare token: the id of the cluster's domain, in hex */
	/* the serial number in the cluster's record of this name; NULL: there is no record */
	const char *spare_serial;
	bool has_level; /* --level was given */
	const char *authority, *passphrase_file, *admin, *keep_destroyed;
	const char *authority_file, *certificate, *key, *admin_certificate, *admin_key;
	bool is_softhsm, is_witness, is_again, is_settings_only;
};

/* The part of `cratond join` that talks to the cluster. It returns an exit status, and on success
 * leaves the node running in the background. */
typedef int setup_enrol(struct node_config *config, struct so_pin_source *so_pin,
                        enum domain_level level);

/* Sets up a node that joins a cluster by `enrol`, or if that is NULL the first node of a new one.
 * Returns the exit status. `settings_file` gets the path of the node's settings, or stays as it is.
 * Before there are threads. */
int setup_run(const struct setup_options *options, struct so_pin_source *so_pin,
              enum domain_level level, setup_enrol *enrol, char **settings_file);

/* The part of `cratond create-spare` that talks to the cluster. `enrolled` is the token if it has
 * the domain keys already, else NULL. It returns an exit status. */
typedef int setup_enrol_spare(const struct options *context, struct node_config *config,
                              enum domain_level level, const CK_TOKEN_INFO *enrolled);
/* Writes the settings of a spare token, and enrols it. options->authority is the administrator's
 * folder. Returns the exit status. Before there are threads. */
int setup_run_spare(const struct setup_options *options, struct so_pin_source *so_pin,
                    enum domain_level level, setup_enrol_spare *enrol,
                    const struct options *context);
