/* Finds, loads and saves the TLS files that a node uses at present.
 *
 * The service cannot write to the configured files, which [tls] names. So it stores a renewed
 * certificate with its key, and a changed list of authorities, in the folder `tls` of the state
 * folder (docs/disk-format.md).
 *
 * Each stored file records which configured certificates it replaces. It is in force only as long
 * as the configured file still holds those certificates, even if they have expired. So if the
 * operator puts other certificates into the configured file later, these take precedence.
 *
 * The record is a line "replaces HASH" before the PEM text. HASH is the SHA-256 of the configured
 * certificates, after they have been parsed and encoded as PEM again. */
#pragma once
#include "common/base/path.h"
#include "node/config/config.h"
#include "common/wire/transport/tls.h"
#include "common/wire/transport/tls_texts.h"

#define TLS_FILES_FOLDER "tls"

/* The TLS files that the node stores in its state folder. */
enum tls_file {
	/* A renewed certificate with its key, which replaces [tls] certificate and [tls] key. */
	TLS_FILE_CERTIFICATE,

	/* A changed list of authorities, which replaces [tls] authority. */
	TLS_FILE_AUTHORITY,

	/* The private key of the last signing request, kept until its certificate is installed. */
	TLS_FILE_NEXT_KEY,
};

/* Returns the path that `file` has in the state folder, whether the file exists or not. */
struct path tls_files_locate(const struct node_config *config, enum tls_file file);

/* Writes to `path` the path of the certificate file or authority file that the node uses at
 * present. That is either the file in the state folder or the one that [tls] names. */
void tls_files_find_current(const struct node_config *config, enum tls_file file,
                            char path[PATH_MAX]);

/* Loads and checks the node's present TLS files, as tls_create does. The caller frees *out with
 * tls_destroy. Changes no file, and needs no lock.
 *
 * Returns ERR_CONFIG if the files are unusable. Returns ERR_NOT_YET if the problem may go away by
 * itself. A missing file may be on a file system that is not mounted yet, and a certificate that is
 * outside its validity period may mean that the clock is not set yet. */
enum err node_load_tls(const struct node_config *config, struct tls **out,
                       struct complaint *complaint);

/* Checks the node's present TLS files as node_load_tls does, without keeping them loaded. After an
 * error, *setting names the setting whose file is at fault, for example "[tls] key". */
enum err tls_files_check(const struct node_config *config, const char **setting,
                         struct complaint *complaint);

/* Stores new TLS files in the state folder, atomically and durably, if node_load_tls would accept
 * them. `file` selects either the certificate and key of `texts` or its authorities. Error messages
 * use `name` in place of a file name. Returns the errors of node_load_tls, ERR_IO or
 * ERR_NO_MEMORY. */
enum err tls_files_save(const struct node_config *config, enum tls_file file,
                        const struct tls_texts *texts, const char *name,
                        struct complaint *complaint);

/* Checks that the node could load its TLS files with `texts` in place of the present ones, and
 * saves nothing. Error messages use `name` in place of a file name. Unless `out` is NULL, it gets
 * the loaded files, which the caller destroys. */
enum err tls_files_try(const struct node_config *config, const struct tls_texts *texts,
                       const char *name, struct tls **out, struct complaint *complaint);

/* Removes a renewed certificate, or a changed list of authorities, that the node has stored in its
 * state folder, if the operator has since put other certificates into the file that [tls] names.
 * The operator's file then takes precedence. Call this only after the present files have loaded
 * successfully. */
void tls_files_remove_superseded(const struct node_config *config);

/* Reads the private TLS key that the node uses at present. The caller frees *out with
 * EVP_PKEY_free. Returns ERR_CONFIG or ERR_IO on failure. */
enum err tls_files_read_key(const struct node_config *config, EVP_PKEY **out,
                            struct complaint *complaint);

/* Reads the private key of the node's last signing request. The caller frees *out with
 * EVP_PKEY_free. Returns ERR_NOT_FOUND if there is no such key or it is damaged, and ERR_IO if the
 * file cannot be read. */
enum err tls_files_read_next_key(const struct node_config *config, EVP_PKEY **out,
                                 struct complaint *complaint);

/* Stores `key`, a PEM text, as the private key of a new signing request. Returns ERR_IO on
 * failure. */
enum err tls_files_save_next_key(const struct node_config *config, const struct secret *key,
                                 struct complaint *complaint);

/* Removes `file` from the state folder, and ignores errors. */
void tls_files_remove(const struct node_config *config, enum tls_file file);
