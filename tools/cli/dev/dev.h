/* A cluster on one machine, for trying things out and for tests: `craton dev`.
 *
 *	DIR/dev.conf            what was asked for; its presence marks the folder as ours
 *	DIR/env                 for a shell: . DIR/env
 *	DIR/craton.conf         for applications;  DIR/admin.conf for the `craton` command
 *	DIR/craton.module       for p11-kit
 *	DIR/authority/          the cluster's certificate authority
 *	DIR/certificates/       of the application (client) and of the administrator (admin)
 *	DIR/slot.pin, slot.so-pin
 *	DIR/control             the supervisor's socket; supervisor.pid, supervisor.log
 *	DIR/kmip/               the files of craton-kmip, with --kmip
 *	DIR/NODE/               all that one cratond has: cratond.conf, certificate, cluster secret,
 *	                        PINs of its token, the token itself, state, socket and log
 */
#pragma once
#include "common/base/buf.h"
#include "tools/cli/command.h"
#include <stdint.h>
#include <stdio.h>

#define DEV_NODES_MAX 9  /* one digit is enough */
#define DEV_VOTERS_MAX 7 /* cratond.conf(5), [founder NAME] */
#define DEV_PATH_MAX 1024

enum dev_transport { DEV_UNIX, DEV_TLS };

/* DEV_SOFTHSM also stands for the module that --module names. */
enum dev_token { DEV_SOFTHSM, DEV_NSS, DEV_NSS_FIPS };
extern const char *const dev_token_names[]; /* by enum dev_token; ends with NULL */

/* Whether the node founded the cluster, or joined it later (`craton dev add`). */
enum dev_origin { DEV_FOUNDER, DEV_JOINING, DEV_JOINED };

struct dev_node {
	char *name;          /* "a", "b", ... */
	int64_t peer_port;   /* on 127.0.0.1, for the other nodes */
	int64_t client_port; /* on 127.0.0.1, for applications */
	int origin;          /* enum dev_origin */
	int token; /* enum dev_token; a witness has that of the node before it, for the next one */
	bool is_witness;
};

struct dev {
	char *dir; /* absolute; not read from the file */
	/* the PKCS#11 module under the nodes of DEV_SOFTHSM, absolute; NULL if there is no such
	 * node */
	char *module;
	char *nss_module; /* the same for the other nodes */
	bool is_softhsm;  /* so each node gets a SoftHSM folder of its own */
	int transport;    /* enum dev_transport */
	bool is_made;     /* false while `dev start` is still making it */
	struct dev_node *nodes;
	size_t node_count;
	/* the KMIP server, which is supervised like a node; client_port is 0 if there is none */
	struct dev_node kmip;
};

/* Where the programs are: beside this one, or where they were installed. */
struct dev_programs {
	char craton[DEV_PATH_MAX], cratond[DEV_PATH_MAX], module[DEV_PATH_MAX], kmip[DEV_PATH_MAX];
};
enum err dev_find_programs(struct dev_programs *programs, struct complaint *complaint);

/* The folder the options name, absolute. */
enum err dev_folder(const struct options *options, char dir[DEV_PATH_MAX],
                    struct complaint *complaint);
/* ERR_NOT_FOUND if the folder is not one of ours. */
enum err dev_load(const char *dir, struct dev *dev, struct complaint *complaint);
enum err dev_save(const struct dev *dev, struct complaint *complaint);
/* dev_folder, then dev_load. */
enum err dev_open(const struct options *options, struct dev *dev, struct complaint *complaint);
/* A new one from the options: names, free ports, module. Nothing is written. */
enum err dev_plan(const struct options *options, const char *dir, struct dev *dev,
                  struct complaint *complaint);
/* One more node at the end, with a name and free ports. Without --token it has the token of the
 * last node. --module is as for dev_plan_nss. */
enum err dev_plan_node(struct dev *dev, const struct options *options, struct complaint *complaint);
/* A port on 127.0.0.1 that is free, and reserved from now on; 0 if there is none. */
uint16_t dev_find_port(const struct dev *dev);
/* Keeps other dev clusters from choosing the node's ports while it is down, until this process
 * ends. */
void dev_reserve_ports(const struct dev_node *node);
void dev_release(struct dev *dev);
/* NULL with a complaint. */
const struct dev_node *dev_find_node(const struct dev *dev, const char *name,
                                     struct complaint *complaint);

/* DIR/name, or DIR/NODE/name; in one of a few buffers in turn: for arguments of a call, not for
 * keeping. */
const char *dev_path(const struct dev *dev, const struct dev_node *node, const char *name);

/* What a node's token needs in its environment, "NAME=value"; NULL if nothing. As dev_path, not for
 * keeping. */
const char *dev_node_environment(const struct dev *dev, const struct dev_node *node);

/* All files of a new cluster, with the nodes' tokens. The domain keys come next. */
enum err dev_make_files(const struct dev *dev, const struct dev_programs *programs,
                        struct complaint *complaint);
enum err dev_write_environment(const struct dev *dev, const struct dev_programs *programs,
                               struct complaint *complaint);
enum err dev_make_domain(const struct dev *dev, const struct dev_programs *programs,
                         struct complaint *complaint);
/* A further client's certificate, and a craton.conf with it. */
enum err dev_make_client(const struct dev *dev, const char *client, struct complaint *complaint);
/* All that a node needs but the cluster secret: folders, certificate, PINs, configuration and
 * token. */
enum err dev_make_node(const struct dev *dev, const struct dev_node *node,
                       struct complaint *complaint);
enum err dev_make_token(const struct dev *dev, const struct dev_node *node,
                        struct complaint *complaint);
/* craton.conf and admin.conf, with every node; only admin.conf has a witness. */
enum err dev_write_clients(const struct dev *dev, struct complaint *complaint);

/* NSS has no SO who could mark the domain keys as trusted, so its protection level is `user`. */
static inline bool dev_has_nss(const struct dev_node *node)
{
	return node->token != DEV_SOFTHSM;
}
/* NSS derives a key from the PIN at each use of a stored key, with 10000 iterations. That protects
 * nothing here: the PIN is beside the database. */
#define DEV_NSS_ENVIRONMENT "NSS_MAX_MP_PBE_ITERATION_COUNT=1"
/* Sets dev->nss_module, or says what to install. `module` is the value of --module; NULL: the
 * cluster's NSS, or else the system's. */
enum err dev_plan_nss(struct dev *dev, const char *module, struct complaint *complaint);
/* Lets the programs that this process starts find the libraries beside dev->nss_module, if it is
 * not the system's. */
void dev_export_nss_folder(const struct dev *dev);
/* The lines of [token] that only NSS needs. */
void dev_add_nss_settings(struct buf *text, const struct dev *dev, const struct dev_node *node);

/* Text files: one writer for all. It finishes `text`, which begins as DEV_EMPTY_TEXT. `mode` as in
 * file_write. */
#define DEV_EMPTY_TEXT { .size_max = 1 << 20 }
enum err dev_save_text(struct buf *text, const char *path, unsigned mode,
                       struct complaint *complaint);
