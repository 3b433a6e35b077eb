/* The file of a KMIP server's accepted client certificates, normally clients.pem. It may have any
 * form that key_file_read accepts. Comment lines annotate it:
 *
 *     # craton-kmip-client sha256=FINGERPRINT name=NAME group=GROUP
 *     # craton-kmip-removed sha256=FINGERPRINT name=NAME group=GROUP
 *
 * An annotation applies by its fingerprint and not by its place, so a line that an edit leaves
 * behind cannot pass its group to the next certificate. A value may have bytes in the form %XX.
 * A certificate without an annotation has its Common Name as its name. Its group is that of the
 * annotated client with this name, or else the name too. */
#pragma once
#include "common/pki/certificate.h"
#include "tools/kmip/service/service.h"

#define CLIENT_FILE_LISTED "craton-kmip-client"
#define CLIENT_FILE_REMOVED "craton-kmip-removed"

/* One certificate of a client. Several entries can have the same name. */
struct client_entry {
	/* The certificate, or NULL if it was removed. The entry then keeps `init` from listing the
	 * certificate again. */
	X509 *certificate;

	/* The SHA-256 of the certificate in DER. */
	uint8_t fingerprint[SHA256_SIZE];

	/* The name and the group. Neither is empty. */
	struct service_client client;

	/* True if an annotation names this certificate. */
	bool is_annotated;

	/* True if the group comes from the Common Name alone, because the certificate was pasted
	 * into the file. Saving the file keeps it so. */
	bool has_default_group;
};

struct client_file {
	/* The entries, in the order of the file. No two have the same fingerprint. */
	struct client_entry *entries;
	size_t count;

	/* The reason why a damaged block was left out, or an empty text. */
	struct complaint warning;
};

/* Parses `content`, which may list no certificate. `path` is only for messages. The caller calls
 * client_file_finish. Returns ERR_CONFIG or ERR_NO_MEMORY on failure, and `out` is then empty. */
enum err client_file_parse(struct bytes content, const char *path, struct client_file *out,
                           struct complaint *complaint);

/* Works like client_file_parse on the file at `path`, and prints the warning on stderr. Returns
 * ERR_NOT_FOUND if the file does not exist. */
enum err client_file_read(const char *path, struct client_file *out, struct complaint *complaint);

void client_file_finish(struct client_file *file);

/* Returns the entry of `certificate`, which may be a removed one, or NULL if there is none. */
struct client_entry *client_file_find(const struct client_file *file, const X509 *certificate);

/* Returns the last accepted certificate of the client `name`, or NULL if it has none. */
struct client_entry *client_file_find_name(const struct client_file *file, const char *name);

/* Lists `certificate` for `client`, in place of an earlier entry of that certificate. The file
 * takes its own reference. Returns false if memory runs out. */
bool client_file_put(struct client_file *file, X509 *certificate,
                     const struct service_client *client);

/* Returns true if `name` can name a client or a group: 1 to 64 bytes of printable UTF-8. */
bool client_file_is_name(const char *name);

/* Removes the first line from `rest`, and returns it without its LF, CRLF or CR. */
struct bytes client_file_take_line(struct bytes *rest);

bool client_file_is_annotation(struct bytes line);

/* The groups of a server's clients, sorted and without repetitions. */
struct kmip_groups {
	char (*names)[SERVICE_NAME_SIZE_MAX + 1];
	size_t count;
};

/* Lists the groups in the file at `path`, whatever [server] groups is set to. The caller frees
 * out->names. The errors are those of client_file_read. */
enum err client_file_read_groups(const char *path, struct kmip_groups *out,
                                 struct complaint *complaint);

bool kmip_groups_contain(const struct kmip_groups *groups, const char *name);

/* ---- client_file_save.c */

/* Writes the text of `file` to the empty buffer `out`, with the comments of the file's `former`
 * content. Returns false if the result is too large to be read again, or if memory runs out. */
bool client_file_format(const struct client_file *file, struct bytes former, struct buf *out);

/* Replaces the file at `path` atomically, and keeps its comments, owner and mode. A symbolic link
 * is followed. The caller keeps other writers out from its client_file_read until this returns. */
enum err client_file_save(const struct client_file *file, const char *path,
                          struct complaint *complaint);
