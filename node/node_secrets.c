/* A node's secrets: the cluster's secret and the token's PIN. */
#include "node/node_secrets.h"
#include "common/base/pin/pin_input.h"
#include "common/base/secret_text.h"
#include "common/base/text/format.h"
#include <fnmatch.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SECRET_SIZE 32

/* Turns ERR_CONFIG into ERR_NOT_YET if the file `path` cannot be reached, because it may be on a
 * file system that is not mounted yet. */
static enum err judge_file(enum err err, const char *path)
{
	return err == ERR_CONFIG && path && access(path, F_OK) != 0 ? ERR_NOT_YET : err;
}

static enum err copy_secret(const struct secret *from, struct secret **out,
                            struct complaint *complaint)
{
	*out = secret_copy(from);
	return *out ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
}

enum err node_read_cluster_secret(const char *file, struct secret **out,
                                  struct complaint *complaint)
{
	struct secret *text = NULL;
	*out = NULL;
	if (secret_text_load(file, "CRATON_CLUSTER_SECRET", "cluster-secret", 2 * SECRET_SIZE,
	                     2 * SECRET_SIZE, &text, complaint) != ERR_OK)
		return judge_file(ERR_CONFIG, file);

	struct secret *secret = secret_create(NULL, SECRET_SIZE);
	enum err err = secret ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (secret && (text->size != 2 * SECRET_SIZE ||
	               !hex_parse(secret->data, SECRET_SIZE, (const char *)text->data)))
		err = complain(complaint, ERR_CONFIG,
		               "the cluster secret is not 64 hex digits; make one with: openssl "
		               "rand -hex 32");
	secret_destroy(text);

	if (err == ERR_OK)
		*out = secret;
	else
		secret_destroy(secret);
	return err;
}

enum err node_load_cluster_secret(const struct node_config *config, struct secret **out,
                                  struct complaint *complaint)
{
	struct complaint why = { "" };
	if (config->cluster_secret)
		return copy_secret(config->cluster_secret, out, complaint);

	enum err err = node_read_cluster_secret(config->secret_file, out, &why);
	if (err == ERR_OK)
		return ERR_OK;
	return complain(complaint, err,
	                "the cluster secret (64 hex digits; [raft] secret_file, "
	                "CRATON_CLUSTER_SECRET or the credential cluster-secret): %s",
	                why.text);
}

enum err node_read_token_pin(const char *file, struct secret **out, struct complaint *complaint)
{
	const struct pin_input input = {
		.file = file,
		.variable = "CRATON_TOKEN_PIN",
		.credential = "token-pin",
		.form = PIN_FORM_EXACT,
	};
	return pin_input_read(&input, out, complaint) == ERR_OK ? ERR_OK
	                                                        : judge_file(ERR_CONFIG, file);
}

enum err node_load_token_pin(const struct node_config *config, struct secret **out,
                             struct complaint *complaint)
{
	struct complaint why = { "" };
	if (config->token_pin)
		return copy_secret(config->token_pin, out, complaint);

	enum err err = node_read_token_pin(config->pin_file, out, &why);
	return err == ERR_OK ? err
	                     : complain(complaint, err,
	                                "the token's PIN ([token] pin_file, CRATON_TOKEN_PIN or "
	                                "the credential token-pin): %s",
	                                why.text);
}

bool config_find_credential(const struct node_config *config, const char *name, char path[PATH_MAX])
{
	char file[PATH_MAX];
	if (!realpath(config->file, file) ||
	    fnmatch("/etc/craton/*/cratond.conf", file, FNM_PATHNAME) != 0)
		return false;

	return snprintf(path, PATH_MAX, "%s/%s", dirname(file), name) < PATH_MAX &&
	       access(path, F_OK) == 0;
}
