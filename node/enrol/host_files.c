#include "common/base/config/config_edit.h"
#include "common/base/write/draft.h"
#include "common/base/path.h"
#include "common/base/text/format.h"
#include "node/config/config_private.h"
#include "node/config/service_user.h"
#include "node/enrol/applicant.h"
#include "node/enrol/enrol_private.h"
#include "node/node_secrets.h"
#include "common/wire/transport/tls_texts.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SECRET_FILE "cluster.secret"

/* Returns the path of the cluster secret: [raft] secret_file, or else SECRET_FILE in the folder of
 * the settings file. */
static struct path locate_secret(const struct node_config *config)
{
	return config->secret_file ? path_format("%s", config->secret_file)
	                           : path_format("%s/" SECRET_FILE, path_parent(config->file).text);
}

/* Returns true if no source has a cluster secret. An invalid secret does not count as missing, so
 * it is not overwritten, and loading it reports the mistake. */
static bool is_secret_missing(const struct node_config *config)
{
	const char *credentials = getenv("CREDENTIALS_DIRECTORY");
	if (!config->secret_file && getenv("CRATON_CLUSTER_SECRET"))
		return false;
	if (!config->secret_file && credentials &&
	    !path_is_absent(path_format("%s/cluster-secret", credentials).text))
		return false;
	return path_is_absent(locate_secret(config).text);
}

bool host_files_are_missing(const struct node_config *config)
{
	return path_is_absent(config->certificate_file) || path_is_absent(config->authority_file) ||
	       is_secret_missing(config);
}

static enum err check_folder(const char *path, struct complaint *complaint)
{
	if (!path_is_absent(path) || access(path_parent(path).text, W_OK | X_OK) == 0)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "%s: is missing, and cannot be created: %s; check the path in the "
	                "settings, or run the command as root",
	                path, strerror(errno));
}

enum err host_files_check_folders(const struct node_config *config, struct complaint *complaint)
{
	enum err err = check_folder(config->certificate_file, complaint);
	if (err == ERR_OK)
		err = check_folder(config->authority_file, complaint);
	return err == ERR_OK && is_secret_missing(config)
	               ? check_folder(locate_secret(config).text, complaint)
	               : err;
}

static enum err compare_secret(const struct node_config *config, const struct enrol_grant *grant,
                               struct complaint *complaint)
{
	struct secret *own = NULL;
	if (!config->cluster_secret && is_secret_missing(config))
		return ERR_OK;

	enum err err = node_load_cluster_secret(config, &own, complaint);
	if (err == ERR_OK &&
	    !secret_equal(own->data, own->size, grant->secret.data, grant->secret.size))
		err = complain(complaint, ERR_CONFIG,
		               "%s has the secret of another cluster: remove it there ([raft] "
		               "secret_file, or " SECRET_FILE " beside the settings), "
		               "and repeat both commands",
		               config->name);
	secret_destroy(own);
	return err;
}

enum err host_files_try_grant(const struct node_config *config, const struct enrol_grant *grant,
                              struct tls **out, struct complaint *complaint)
{
	struct tls_texts texts = { .key = NULL };
	struct complaint why = { "" };
	enum err err = compare_secret(config, grant, complaint);
	if (err != ERR_OK)
		return err;

	buf_init(&texts.authority, INTRODUCTION_SIZE_MAX);
	buf_init(&texts.certificate, INTRODUCTION_SIZE_MAX);
	if (path_is_absent(config->authority_file))
		buf_add(&texts.authority, grant->authority.data, grant->authority.size);
	buf_add(&texts.certificate, grant->certificate.data, grant->certificate.size);

	err = tls_create_from(&(struct tls_source){ config->authority_file,
	                                            config->certificate_file, config->key_file,
	                                            .texts = &texts },
	                      NULL, out, &why);

	buf_finish(&texts.authority);
	buf_finish(&texts.certificate);
	return err == ERR_OK ? ERR_OK
	                     : complain(complaint, ERR_CONFIG, "%s cannot use its certificate: %s",
	                                config->name, why.text);
}

/* Writes a file durably. If `owner` is NULL, a new file belongs to the user of this process. */
static enum err store_file(const char *path, const struct bytes *data, unsigned mode,
                           const struct stat *owner, struct complaint *complaint)
{
	struct file_options options = { .access = FILE_ACCESS(mode, FILE_TRY_OWNER) };
	if (owner)
		options.access = (struct file_access){ mode, owner->st_uid, owner->st_gid,
			                               FILE_SET_OWNER };

	if (file_save(path, *data, &options, NULL) == ERR_OK)
		return ERR_OK;
	return complain(complaint, ERR_IO,
	                "%s: cannot be written: %s; put that right, and repeat both commands", path,
	                file_strerror(errno));
}

/* Stores the cluster secret in a file. The packaged systemd unit reads SECRET_FILE itself and
 * passes it to the node as a credential, so under that unit root keeps owning the file. Otherwise
 * the node opens the file, so the node's user becomes its owner, and [raft] secret_file is set if
 * it is missing. */
static enum err store_secret(const struct node_config *config, const struct bytes *secret,
                             struct complaint *complaint)
{
	char path[PATH_MAX], text[2 * ENROL_SECRET_SIZE + 1];
	struct stat user;
	bool is_credential = !config->secret_file && config_find_credential(config, ".", path);
	bool is_for_user = !is_credential && geteuid() == 0 && service_user_find(config, &user);

	enum err err = config->secret_file || is_credential
	                       ? ERR_OK
	                       : config_set(config->file, "raft", "secret_file", SECRET_FILE,
	                                    "listen", complaint);
	if (err != ERR_OK)
		return err;

	hex_write(text, secret->data, ENROL_SECRET_SIZE);
	text[sizeof text - 1] = '\n';
	err = store_file(locate_secret(config).text, &(struct bytes){ text, sizeof text }, 0600,
	                 is_for_user ? &user : NULL, complaint);
	secret_wipe(text, sizeof text);
	return err;
}

/* Writes to `text` the address for [listen] advertise: the host at which the cluster reached this
 * node, with the port of [listen] tls. Returns false if the settings give applications an address
 * already, or if the node does not listen on TLS. */
static bool derive_client_address(const struct node_config *config, const struct enrol_grant *grant,
                                  char text[ADDRESS_TEXT_SIZE])
{
	struct address address = { .port = config->tls_listen.port };
	if (!config->listens_tls || !address.port || *config->client_address)
		return false;

	snprintf(address.host, sizeof address.host, "%s", grant->host);
	address_text(&address, text);
	return true;
}

enum err host_files_store(const struct node_config *config, const struct enrol_grant *grant,
                          struct complaint *complaint)
{
	char address[ADDRESS_TEXT_SIZE];
	enum err err = derive_client_address(config, grant, address)
	                       ? config_set(config->file, "listen", "advertise", address, "tls",
	                                    complaint)
	                       : ERR_OK;

	if (err == ERR_OK && grant->certificate.size)
		err = store_file(config->certificate_file, &grant->certificate, 0644, NULL,
		                 complaint);
	if (err == ERR_OK && path_is_absent(config->authority_file))
		err = store_file(config->authority_file, &grant->authority, 0644, NULL, complaint);
	return err == ERR_OK && is_secret_missing(config)
	               ? store_secret(config, &grant->secret, complaint)
	               : err;
}

enum err host_files_update_config(struct node_config *config, const struct enrol_grant *grant,
                                  struct complaint *complaint)
{
	derive_client_address(config, grant, config->client_address);
	secret_destroy(config->cluster_secret);
	config->cluster_secret = secret_create(grant->secret.data, grant->secret.size);
	return config->cluster_secret ? ERR_OK
	                              : complain(complaint, ERR_NO_MEMORY, "out of memory");
}
