/*
 * `craton dev` runs a whole cluster on one machine, for trying things out and for tests. This
 * header describes such a cluster, and creates its files. They are all in one folder, DIR:
 *
 * - dev.conf: the description of the cluster. Its presence marks DIR as a dev cluster's folder.
 * - env: variables for a shell, which reads them with `. DIR/env`.
 * - craton.conf and admin.conf: the settings for applications and for the `craton` command.
 * - craton.module: the module file for p11-kit.
 * - authority/: the cluster's certificate authority.
 * - certificates/: the certificates of the application (client) and the administrator (admin).
 * - slot.pin and slot.so-pin: the PINs of the slot.
 * - control, supervisor.pid and supervisor.log: the socket and files of the supervisor, the process
 *   that runs the nodes.
 * - kmip/: the files of craton-kmip, with --kmip.
 * - demo.key, demo.pub and NODE/resident/: with --resident (dev_resident.h).
 * - NODE/: the files of one cratond. They are its cratond.conf, certificate, cluster secret, token,
 *   token PINs, state, socket and log.
 */
#pragma once
#include "common/base/buf.h"
#include "tools/cli/command.h"
#include <stdint.h>
#include <stdio.h>

/* The most nodes that a dev cluster can have. The limit keeps --nodes to one digit. */
#define DEV_NODES_MAX 9

/* The most nodes that vote. cratond.conf(5) gives this limit under [founder NAME]. */
#define DEV_VOTERS_MAX 7

#define DEV_PATH_MAX 1024

#define DEV_SLOT_LABEL "craton"

enum dev_transport { DEV_UNIX, DEV_TLS };

/* The kind of a node's token. DEV_SOFTHSM also stands for any module that --module names. */
enum dev_token { DEV_SOFTHSM, DEV_NSS, DEV_NSS_FIPS };

/* The name of each enum dev_token value, as --token takes it. The array ends with NULL. */
extern const char *const dev_token_names[];

/* The kind of the nodes' second tokens. */
enum dev_resident { DEV_RESIDENT_NONE, DEV_RESIDENT_TPM, DEV_RESIDENT_SOFTHSM };

/*
 * Says whether a node founded the cluster, is being added by `craton dev add`, or has been added.
 */
enum dev_origin { DEV_FOUNDER, DEV_JOINING, DEV_JOINED };

struct dev_node {
	/* The node's name: "a", "b" and so on, or "w" for the witness. */
	char *name;

	/* The port on 127.0.0.1 on which the node listens for the other nodes. */
	int64_t peer_port;

	/* The port on 127.0.0.1 on which the node listens for applications. */
	int64_t client_port;

	/* How the node came into the cluster, as an enum dev_origin. */
	int origin;

	/*
	 * The kind of the node's token, as an enum dev_token. A witness has no token. It repeats
	 * the value of the node before it, which is the default for the next node.
	 */
	int token;

	bool is_witness;
};

struct dev {
	/* The absolute path of the cluster's folder. It is not stored in dev.conf. */
	char *dir;

	/*
	 * The absolute path of the PKCS#11 module for the nodes with DEV_SOFTHSM, or NULL if there
	 * is no such node.
	 */
	char *module;

	/* The absolute path of NSS's module for the nodes with NSS, or NULL if there is none. */
	char *nss_module;

	/* True if `module` is the default SoftHSM, so that each node needs its own token folder. */
	bool is_softhsm;

	/* True if each softhsm2.conf switches off the copying mechanisms. It may be false in a
	 * cluster of an earlier release. */
	bool forbids_copying;

	/* The kind of the nodes' second tokens, as an enum dev_resident. */
	int resident;

	/* The absolute path of the second tokens' module, or NULL if there are none. */
	char *resident_module;

	/* How applications reach the nodes, as an enum dev_transport. */
	int transport;

	/* False until `craton dev start` has finished creating the cluster. */
	bool is_made;

	struct dev_node *nodes;
	size_t node_count;

	/*
	 * The KMIP server, which the supervisor runs like a node. Its `client_port` is 0 if the
	 * cluster has no KMIP server.
	 */
	struct dev_node kmip;
};

/* The paths of Craton's programs and of its PKCS#11 library. */
struct dev_programs {
	char craton[DEV_PATH_MAX], cratond[DEV_PATH_MAX], module[DEV_PATH_MAX], kmip[DEV_PATH_MAX];
};

/*
 * Finds the programs beside the running one, or else where they were installed. Returns ERR_CONFIG
 * if cratond or the library is missing.
 */
enum err dev_find_programs(struct dev_programs *programs, struct complaint *complaint);

/* Returns true if `program`, an absolute path or a name in $PATH, can be run. */
bool dev_has_program(const char *program);

/*
 * Writes the absolute path of the cluster's folder to `dir`. The folder is that of --dir, or else
 * craton-dev in $XDG_DATA_HOME or ~/.local/share.
 */
enum err dev_folder(const struct options *options, char dir[DEV_PATH_MAX],
                    struct complaint *complaint);

/*
 * Reads dev.conf in `dir` into `dev`, which the caller frees with dev_release. Returns
 * ERR_NOT_FOUND if the folder has no dev.conf.
 */
enum err dev_load(const char *dir, struct dev *dev, struct complaint *complaint);

/* Writes `dev` to dev.conf in its folder. */
enum err dev_save(const struct dev *dev, struct complaint *complaint);

/* Loads the dev cluster in the folder that the options name (dev_folder, then dev_load). */
enum err dev_open(const struct options *options, struct dev *dev, struct complaint *complaint);

/*
 * Fills `dev` with a new cluster as the options describe it. It chooses node names, free ports and
 * PKCS#11 modules, and writes no file.
 */
enum err dev_plan(const struct options *options, const char *dir, struct dev *dev,
                  struct complaint *complaint);

/*
 * Appends a node to `dev`, with a name and free ports. Without --token it gets the same kind of
 * token as the last node. --module may only name an NSS module, as for dev_plan_nss.
 */
enum err dev_plan_node(struct dev *dev, const struct options *options, struct complaint *complaint);

/*
 * Returns a free port on 127.0.0.1, which stays reserved until this process ends. Returns 0 if it
 * finds none.
 */
uint16_t dev_find_port(const struct dev *dev);

/*
 * Reserves the node's ports until this process ends, so that no other dev cluster chooses them
 * while the node is down.
 */
void dev_reserve_ports(const struct dev_node *node);

void dev_release(struct dev *dev);

/*
 * Returns the node or the KMIP server with this name. Returns NULL and sets the complaint if there
 * is none.
 */
const struct dev_node *dev_find_node(const struct dev *dev, const char *name,
                                     struct complaint *complaint);

/*
 * Returns the path DIR/NODE/name, or DIR/name if `node` is NULL. The result is in one of eight
 * static buffers that are used in turn, so pass it to a call but do not keep it.
 */
const char *dev_path(const struct dev *dev, const struct dev_node *node, const char *name);

/* Removes a folder with all that is in it, as far as possible. It follows no link. */
void dev_remove_tree(const char *path);

/*
 * Returns the environment variable that the node's token needs, as "NAME=value", or NULL if it
 * needs none. The next call may overwrite the result.
 */
const char *dev_node_environment(const struct dev *dev, const struct dev_node *node);

/* Creates all files of a new cluster, including the nodes' tokens. Call dev_make_domain next. */
enum err dev_make_files(const struct dev *dev, const struct dev_programs *programs,
                        struct complaint *complaint);

/* Writes DIR/env, which sets the variables that a shell needs to use the cluster. */
enum err dev_write_environment(const struct dev *dev, const struct dev_programs *programs,
                               struct complaint *complaint);

/* Creates the domain keys in the first node's token, and transfers them to the other tokens. */
enum err dev_make_domain(const struct dev *dev, const struct dev_programs *programs,
                         struct complaint *complaint);

/*
 * Issues a certificate for a further client named `client`, and writes a settings file that uses
 * it. The files go to DIR/certificates.
 */
enum err dev_make_client(const struct dev *dev, const char *client, struct complaint *complaint);

/*
 * Creates a node's folders, certificate, cratond.conf, PINs and token. It does not write the
 * cluster secret.
 */
enum err dev_make_node(const struct dev *dev, const struct dev_node *node,
                       struct complaint *complaint);

/* Creates tokens/ and new PINs in `folder`, and softhsm2.conf if `is_softhsm` is true. */
enum err dev_make_token_files(const char *folder, bool is_softhsm, struct complaint *complaint);

/* Initialises the node's token with the PINs in the node's folder. */
enum err dev_make_token(const struct dev *dev, const struct dev_node *node,
                        struct complaint *complaint);

/* Writes craton.conf and admin.conf, which list all nodes. Only admin.conf lists a witness. */
enum err dev_write_clients(const struct dev *dev, struct complaint *complaint);

/*
 * Returns true if the node's token is NSS. NSS has no SO who could mark the domain keys as trusted,
 * so such a token has the protection level `user`.
 */
static inline bool dev_has_nss(const struct dev_node *node)
{
	return node->token != DEV_SOFTHSM;
}

/*
 * The environment variable that makes NSS fast. By default NSS derives a key from the PIN with
 * 10000 iterations at each use of a stored key. That protects nothing in a dev cluster, where the
 * PIN is stored beside the database.
 */
#define DEV_NSS_ENVIRONMENT "NSS_MAX_MP_PBE_ITERATION_COUNT=1"

/*
 * Sets dev->nss_module to `module`, the value of --module. If `module` is NULL, the cluster keeps
 * the NSS that it has, or gets the system's. Returns ERR_CONFIG, with advice, if NSS or certutil is
 * missing or cannot be used.
 */
enum err dev_plan_nss(struct dev *dev, const char *module, struct complaint *complaint);

/*
 * Adds the folder of dev->nss_module to LD_LIBRARY_PATH, so that child processes find the libraries
 * beside it. Does nothing for the system's NSS.
 */
void dev_export_nss_folder(const struct dev *dev);

/* Appends to `text` the lines of cratond.conf's [token] section that only NSS needs. */
void dev_add_nss_settings(struct buf *text, const struct dev *dev, const struct dev_node *node);

/* The initialiser for a struct buf that collects the text for dev_save_text. */
#define DEV_EMPTY_TEXT { .size_max = 1 << 20 }

/*
 * Writes `text` to the file `path` with the permissions `mode`. It frees `text`, also after an
 * error.
 */
enum err dev_save_text(struct buf *text, const char *path, unsigned mode,
                       struct complaint *complaint);
