/* A node's current TLS files. The service cannot write to the files that [tls] names, so a renewed
 * certificate with its key, and a changed list of authorities, are kept in the folder `tls` of the
 * state folder (docs/disk-format.md).
 *
 * Each of the two records which configured certificates it replaces, and is in force only as long
 * as the configured file holds these, expired or not. So other certificates that the operator puts
 * there later win.
 *
 * That record is a line "replaces HASH" before the PEM text: the SHA-256 of the configured
 * certificates, encoded as PEM again. */
#pragma once
#include "common/base/path.h"
#include "node/config/config.h"
#include "common/wire/transport/tls.h"
#include "common/wire/transport/tls_texts.h"

#define TLS_FILES_FOLDER "tls"

enum tls_file {
	TLS_FILE_CERTIFICATE, /* replaces [tls] certificate and [tls] key */
	TLS_FILE_AUTHORITY,   /* replaces [tls] authority */
	TLS_FILE_NEXT_KEY,    /* the key of the last signing request, until its certificate comes */
};

/* The path of a file in the state folder, whether it exists or not. */
struct path tls_files_locate(const struct node_config *config, enum tls_file file);
/* The path of the certificate or authority file that is in force. */
void tls_files_find_current(const struct node_config *config, enum tls_file file,
                            char path[PATH_MAX]);

/* Loads and checks the files that are in force, as tls_create does. Changes nothing and needs no
 * lock. ERR_CONFIG; ERR_NOT_YET where it may come right by itself: a missing file may be on a
 * mount, and a certificate out of its dates may mean a clock that is not set. */
enum err node_load_tls(const struct node_config *config, struct tls **out,
                       struct complaint *complaint);
/* The same without keeping them. After an error, *setting is the one whose file is at fault: "[tls]
 * key". */
enum err tls_files_check(const struct node_config *config, const char **setting,
                         struct complaint *complaint);

/* Puts the certificate and key of `texts`, or its authorities, in force, atomically and durably, if
 * node_load_tls would take them. Complaints call them `name`. The errors of node_load_tls, ERR_IO,
 * ERR_NO_MEMORY. */
enum err tls_files_save(const struct node_config *config, enum tls_file file,
                        const struct tls_texts *texts, const char *name,
                        struct complaint *complaint);
/* Its check alone. */
enum err tls_files_try(const struct node_config *config, const struct tls_texts *texts,
                       const char *name, struct complaint *complaint);
/* Removes the stored files that the configured ones have superseded. Call it once these have
 * loaded. */
void tls_files_remove_superseded(const struct node_config *config);

/* The key that is in force. ERR_CONFIG, ERR_IO. */
enum err tls_files_read_key(const struct node_config *config, EVP_PKEY **out,
                            struct complaint *complaint);
/* ERR_NOT_FOUND: there is none, or it is damaged; ERR_IO. */
enum err tls_files_read_next_key(const struct node_config *config, EVP_PKEY **out,
                                 struct complaint *complaint);
enum err tls_files_save_next_key(const struct node_config *config, const struct secret *key,
                                 struct complaint *complaint);
void tls_files_remove(const struct node_config *config, enum tls_file file);
