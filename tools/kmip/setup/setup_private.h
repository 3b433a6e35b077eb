/* Declarations that the files in tools/kmip/setup share. */
#pragma once
#include "common/base/path.h"
#include "common/base/write/draft.h"
#include "common/pki/authority.h"
#include "tools/kmip/setup/setup.h"

#define SERVICE_USER "craton-kmip"
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

/* The state of one command. */
struct kmip_setup {
	const struct options *options;
	struct kmip_settings *settings;
	struct complaint *complaint;

	/* The name of the client that the command is about. */
	const char *name;

	/* The absolute paths of kmip.conf and of its folder. */
	struct path file, folder;

	/* The packaged service's user, or 0 if the files are not for that service. */
	uid_t service_uid;

	/* The access to new secrets of the server and of the client. */
	struct file_access server_access, client_access;

	/* The locked folders of kmip.conf and of the clients' file, or -1. */
	int folder_lock, clients_lock;

	struct client_file clients;

	/* The client's entry in `clients`, once it is listed. */
	const struct client_entry *entry;

	/* The client's generated files. The paths are empty if it has none. */
	struct path key, certificate, combined;
};

/* ---- setup.c: options, owners and locks */

typedef enum err kmip_setup_step(struct kmip_setup *setup);

/* Checks the options, and runs `steps` up to a NULL or the first failure. The caller has set the
 * first four fields of `setup`. */
enum err kmip_setup_run(struct kmip_setup *setup, kmip_setup_step *const *steps);

enum err kmip_setup_load_settings(struct kmip_setup *setup);

/* Creates the folder of kmip.conf if it is missing, and waits for its lock. */
enum err kmip_setup_lock_folder(struct kmip_setup *setup);

/* Locks and reads the clients' file, which may be missing. The settings' folder must be locked. */
enum err kmip_setup_open_clients(struct kmip_setup *setup);

enum err kmip_setup_save_clients(const struct kmip_setup *setup);

bool kmip_is_ip_address(const char *name);

/* Returns true if a client with this name can have generated files. */
bool kmip_is_file_name(const char *name);

/* ---- tls_pair.c: a key with its certificate */

struct kmip_tls_pair {
	const char *key_file, *certificate_file;
	struct self_signed wanted;

	/* The access to a new key file. */
	struct file_access access;

	/* The command that replaces the pair, for messages. */
	struct path renewal;

	/* The results, which kmip_tls_pair_finish frees. */
	EVP_PKEY *key;
	pki_certificates *chain;
};

/* Creates the files that are missing, and loads both. */
enum err kmip_tls_pair_complete(const struct kmip_setup *setup, struct kmip_tls_pair *pair);

/* Makes a new key and certificate, but leaves the present files alone. Without --key-type, the key
 * is of the present certificate's kind. */
enum err kmip_tls_pair_prepare(const struct kmip_setup *setup, struct kmip_tls_pair *pair);

/* Replaces the files by the prepared pair. With `keeps_access`, an existing key's owner and mode
 * are kept. */
enum err kmip_tls_pair_install(const struct kmip_setup *setup, const struct kmip_tls_pair *pair,
                               bool keeps_access);

/* Returns true if the first certificate in `certificate_file` is for the key in `key_file`. */
bool kmip_tls_files_match(const char *key_file, const char *certificate_file);

void kmip_tls_pair_finish(struct kmip_tls_pair *pair);

/* ---- server_certificate.c */

enum err kmip_setup_make_server_files(struct kmip_setup *setup);

/* Returns the address to which clients connect, which is never a wildcard. */
struct address kmip_setup_find_address(const struct kmip_setup *setup);

/* ---- client_add.c */

/* Makes and lists the client of `init`. Leaves setup->entry NULL if that client was removed. */
enum err kmip_setup_make_first_client(struct kmip_setup *setup);

/* ---- client_settings.c */

/* Prints how setup->entry connects to the server, and adds that to the JSON result. */
void kmip_setup_print_client(const struct kmip_setup *setup);

/* ---- slot_check.c */

/* Logs in to the slot, warns if it has other clients, and saves the PIN if its file is missing. */
enum err kmip_setup_check_slot(struct kmip_setup *setup);
