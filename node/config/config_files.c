/* Tries the files, secrets and modules that the settings name. This finds a mistake before the node
 * starts, and reports it with its line in the settings file. */
#include "backend/token/token.h"
#include "backend/worker/worker.h"
#include "common/base/array.h"
#include "common/base/path.h"
#include "node/config/config_private.h"
#include "node/node_secrets.h"
#include "node/access.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum err config_warn(struct complaint *complaint)
{
	fprintf(stderr, "cratond: warning: %s\n", complaint->text);
	*complaint->text = '\0';
	return ERR_OK;
}

/* ---- Files */

/* Returns the help text that says what to write for `setting` ("[section] key"). */
static const char *find_hint(const char *setting)
{
	char text[96];
	for (const struct config_key *key = node_config_keys; key->section; key++) {
		snprintf(text, sizeof text, "[%s] %s", key->section, key->key);
		if (strcmp(text, setting) == 0)
			return key->hint;
	}
	return "a path";
}

static enum err wrong_path(const struct node_config *config, const char *setting, const char *path,
                           const char *why, struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG, "%s: %s: %s; write %s",
	                node_config_locate(config, "%s", setting).text, path, why,
	                find_hint(setting));
}

static enum err try_file(const struct node_config *config, const char *setting, const char *path,
                         struct complaint *complaint)
{
	struct stat st;
	if (!path)
		return ERR_OK;

	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	if (fd < 0)
		return wrong_path(config, setting, path, strerror(errno), complaint);
	bool is_file = fstat(fd, &st) == 0 && S_ISREG(st.st_mode);
	close(fd);
	return is_file ? ERR_OK
	               : wrong_path(config, setting, path, "not a regular file", complaint);
}

static enum err try_files(const struct node_config *config, struct complaint *complaint)
{
	const struct {
		const char *setting, *path;
	} files[] = {
		{ "[raft] secret_file", config->secret_file },
		{ "[tls] authority", config->authority_file },
		{ "[tls] certificate", config->certificate_file },
		{ "[tls] key", config->key_file },
		{ "[token] module",
		  config->module && strchr(config->module, '/') ? config->module : NULL },
		{ "[token] pin_file", config->pin_file },
	};

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < COUNT(files); i++)
		err = try_file(config, files[i].setting, files[i].path, complaint);
	return err;
}

/* ---- Secrets and certificate */

/* Returns `err`. If it is an error, sets `complaint` to the setting's place in the file, followed
 * by `why`. */
static enum err say_where(const struct node_config *config, const char *setting, enum err err,
                          const struct complaint *why, struct complaint *complaint)
{
	return err == ERR_OK ? ERR_OK
	                     : complain(complaint, err, "%s: %s",
	                                node_config_locate(config, "%s", setting).text,
	                                *why->text ? why->text : err_name(err));
}

/* Tries to read the cluster secret from `file`, or, if that is NULL, from the environment or a
 * systemd credential. A secret that `config` holds already needs no check. */
static enum err try_cluster_secret(const struct node_config *config, const char *file,
                                   struct complaint *complaint)
{
	struct complaint why = { "" };
	struct secret *secret = NULL;
	enum err err = config->cluster_secret ? ERR_OK
	                                      : node_read_cluster_secret(file, &secret, &why);
	secret_destroy(secret);
	return say_where(config, "[raft] secret_file", err, &why, complaint);
}

static enum err check_pin_end(const struct secret *pin, struct complaint *why)
{
	if (pin->data[pin->size - 1] != '\r' && pin->data[pin->size - 1] != '\n')
		return ERR_OK;
	return complain(why, ERR_CONFIG,
	                "ends with %s, which would be part of the PIN; write it with printf %%s",
	                memchr(pin->data, '\r', pin->size)
	                        ? "a carriage return (CRLF line end)"
	                        : "a blank line (more than one line end)");
}

static enum err try_token_pin(const struct node_config *config, const char *file,
                              struct complaint *complaint)
{
	struct complaint why = { "" };
	struct secret *read = NULL;
	enum err err = config->token_pin ? ERR_OK : node_read_token_pin(file, &read, &why);
	const struct secret *pin = read ? read : config->token_pin;
	if (err == ERR_OK && pin)
		err = check_pin_end(pin, &why);

	secret_destroy(read);
	return say_where(config, "[token] pin_file", err, &why, complaint);
}

static enum err try_named_secrets(const struct node_config *config, struct complaint *complaint)
{
	enum err err = config->secret_file
	                       ? try_cluster_secret(config, config->secret_file, complaint)
	                       : ERR_OK;
	return err == ERR_OK && config->pin_file
	               ? try_token_pin(config, config->pin_file, complaint)
	               : err;
}

/* Called after this process has failed to read a secret. Returns true if the node's service may
 * still get that secret, from `variable` in its own environment. Returns false if this process has
 * a source for the secret, which must then be faulty. Also returns false before the first start of
 * a node under the packaged systemd unit, because that unit needs the secret in `file`. */
static bool may_come_from_service(const struct node_config *config, const char *variable,
                                  const char *file)
{
	char path[PATH_MAX];
	if (getenv(variable) || getenv("CREDENTIALS_DIRECTORY") ||
	    config_find_credential(config, file, path))
		return false;

	return !config_find_credential(config, ".", path) ||
	       state_folder_is_claimed(config->state_folder);
}

static enum err try_cluster_credential(const struct node_config *config,
                                       struct complaint *complaint)
{
	char path[PATH_MAX];
	enum err err = config->secret_file ? ERR_OK : try_cluster_secret(config, NULL, complaint);
	return err != ERR_OK && config_find_credential(config, "cluster.secret", path)
	               ? try_cluster_secret(config, path, complaint)
	               : err;
}

static enum err try_pin_credential(const struct node_config *config, struct complaint *complaint)
{
	char path[PATH_MAX];
	enum err err = config->pin_file || config->is_witness
	                       ? ERR_OK
	                       : try_token_pin(config, NULL, complaint);
	return err != ERR_OK && config_find_credential(config, "token.pin", path)
	               ? try_token_pin(config, path, complaint)
	               : err;
}

static enum err review_credentials(const struct node_config *config, struct complaint *complaint)
{
	enum err err = try_cluster_credential(config, complaint);
	if (err != ERR_OK &&
	    !may_come_from_service(config, "CRATON_CLUSTER_SECRET", "cluster.secret"))
		return err;
	if (err != ERR_OK)
		(void)config_warn(complaint); /* it returns ERR_OK */

	err = try_pin_credential(config, complaint);
	return err != ERR_OK && may_come_from_service(config, "CRATON_TOKEN_PIN", "token.pin")
	               ? config_warn(complaint)
	               : err;
}

static enum err try_tls(const struct node_config *config, struct complaint *complaint)
{
	struct complaint why = { "" };
	const char *setting;
	enum err err = tls_files_check(config, &setting, &why);
	return say_where(config, setting, err, &why, complaint);
}

/* ---- The token's module. It is a vendor's code, so a child process loads it, and calls none of
 * its functions. */

#define LOAD_MS 20000

struct module_check {
	const struct token_config *token;
	struct complaint why; /* empty if the module was loaded */
};

/* Runs in the worker process. The module's own output is discarded, because it would only confuse
 * the operator. */
static void load_module(void *context)
{
	struct module_check *check = context;
	int nowhere = open("/dev/null", O_RDWR | O_CLOEXEC);
	dup2(nowhere, STDIN_FILENO);
	dup2(nowhere, STDOUT_FILENO);
	dup2(nowhere, STDERR_FILENO);

	if (token_check_module(check->token, &check->why) != ERR_OK)
		worker_send(TOKEN_WORK_LONG, check->why.text, strlen(check->why.text));
}

static void receive_complaint(void *context, struct cursor message)
{
	struct module_check *check = context;
	snprintf(check->why.text, sizeof check->why.text, "%.*s", (int)message.size,
	         (const char *)message.data);
}

/* Loads the module in a worker process, because it may crash or hang. Returns ERR_CONFIG if it
 * does, or if it cannot be loaded. */
static enum err try_module(const struct token_config *token, struct complaint *complaint)
{
	const char *module = token->module;
	struct module_check check = { token, { "" } };
	const struct worker_job job = { .run = load_module,
		                        .limits_ms[TOKEN_WORK_LONG] = LOAD_MS,
		                        .receive = receive_complaint,
		                        .context = &check };
	struct worker_end end;

	enum err err = worker_run(&job, &end, complaint);
	if (err != ERR_OK)
		return err;

	if (end.outcome == WORKER_HUNG)
		return complain(complaint, ERR_CONFIG, "%s did not finish loading within %d s",
		                module, LOAD_MS / 1000);
	if (*check.why.text)
		return complain(complaint, ERR_CONFIG, "%s", check.why.text);
	return end.outcome == WORKER_DONE
	               ? ERR_OK
	               : complain(complaint, ERR_CONFIG,
	                          "%s crashed or exited while it was loaded (%s)", module,
	                          end.text);
}

static enum err try_token(const struct node_config *config, struct complaint *complaint)
{
	struct complaint why = { "" };
	if (config->is_witness)
		return ERR_OK;

	enum err err = token_check_uri(config->uri, &why);
	if (err != ERR_OK)
		return say_where(config, "[token] uri", err, &why, complaint);

	err = try_module(&(struct token_config){ .module = config->module }, &why);
	return say_where(config, "[token] module", err, &why, complaint);
}

/* Checks the settings in [resident]. Only `cratond --check` does this, because a faulty second
 * token must never keep its node from starting. */
static enum err review_second_token(const struct node_config *config, struct complaint *complaint)
{
	const struct node_second_token *token = &config->resident;
	struct complaint why = { "" };
	struct secret *pin = NULL;
	if (!token->module)
		return ERR_OK;

	if (token_check_uri(token->uri, &why) != ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "%s: is not a valid PKCS#11 URI, or has a PIN; write %s",
		                node_config_locate(config, "[resident] uri").text,
		                find_hint("[resident] uri"));

	enum err err = token->pin_file ? node_read_token_pin(token->pin_file, &pin, &why) : ERR_OK;
	if (err == ERR_OK && pin)
		err = check_pin_end(pin, &why);
	secret_destroy(pin);
	if (err != ERR_OK)
		return say_where(config, "[resident] pin_file", err, &why, complaint);

	err = try_module(&(struct token_config){ .module = token->module, .is_second = true },
	                 &why);
	return say_where(config, "[resident] module", err, &why, complaint);
}

static bool names_settings(const char *variable)
{
	return strcasestr(variable, "conf") || strcasestr(variable, "cfg");
}

/* Checks each [environment] variable that looks like the path of a module's configuration file:
 * that file should exist. Modules give little explanation if they do not find their
 * configuration. */
static enum err review_variables(const struct node_config *config, struct complaint *complaint)
{
	for (size_t i = 0; i < config->variable_count; i++) {
		const struct node_variable *variable = &config->variables[i];
		bool is_path = strchr(variable->value, '/') && !strchr(variable->value, ':');
		if (!is_path || !names_settings(variable->name) ||
		    access(variable->value, F_OK) == 0)
			continue;

		complaint_set(
			complaint, "%s: %s: %s; write the path of a file that is there",
			node_config_locate(config, "[environment %s] value", variable->name).text,
			variable->value, strerror(errno));
		/* Only SOFTHSM2_CONF is known to need an existing file. Other variables get a
		 * warning. */
		if (strcmp(variable->name, "SOFTHSM2_CONF") == 0)
			return ERR_CONFIG;
		(void)config_warn(complaint); /* it returns ERR_OK */
	}
	return ERR_OK;
}

/* ---- Folders */

/* Writes to `folder` the nearest folder above `path` that exists. */
static void find_folder(const char *path, char folder[PATH_MAX])
{
	struct stat st;
	snprintf(folder, PATH_MAX, "%s", path);
	do {
		char *slash = strrchr(folder, '/');
		if (!slash || slash == folder)
			snprintf(folder, PATH_MAX, "%s", slash ? "/" : ".");
		else
			*slash = '\0';
	} while (strlen(folder) > 1 && stat(folder, &st) != 0);
}

static enum err try_state_folder(const struct node_config *config, struct complaint *complaint)
{
	static const char setting[] = "[node] state";
	struct complaint why = { "" };
	char folder[PATH_MAX];
	enum err err = state_folder_check(config->state_folder, (uint64_t)config->id, config->name,
	                                  &why);
	if (err != ERR_NOT_FOUND)
		return say_where(config, setting, err, &why, complaint);

	find_folder(config->state_folder, folder);
	if (access(folder, W_OK | X_OK) == 0)
		return ERR_OK;
	return complain(complaint, ERR_IO, "%s: %s can't be made in %s: %s",
	                node_config_locate(config, "%s", setting).text, config->state_folder,
	                folder, strerror(errno));
}

static enum err try_socket_folder(const struct node_config *config, struct complaint *complaint)
{
	struct stat st;
	if (!config->unix_path)
		return ERR_OK;

	struct path folder = path_parent(config->unix_path);
	if (lstat(config->unix_path, &st) == 0 && !S_ISSOCK(st.st_mode))
		return wrong_path(config, "[listen] unix", config->unix_path,
		                  "a file that is not a socket is in the way", complaint);
	if (access(folder.text, W_OK | X_OK) == 0)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG, "%s: no socket can be made in %s: %s",
	                node_config_locate(config, "[listen] unix").text, folder.text,
	                strerror(errno));
}

bool config_is_made_later(const char *path, const char *above)
{
	return path && strncmp(path, above, strlen(above)) == 0 && access(path, F_OK) != 0;
}

static enum err review_folders(const struct node_config *config, struct complaint *complaint)
{
	enum err err = config_is_made_later(config->state_folder, "/var/lib/craton/")
	                       ? ERR_OK
	                       : try_state_folder(config, complaint);
	if (err != ERR_OK || config_is_made_later(config->unix_path, "/run/craton/"))
		return err;

	struct path folder = path_parent(config->unix_path);
	/* A missing folder under /run only causes a warning, because another systemd unit may
	 * create it. */
	bool is_runtime = config_is_made_later(folder.text, "/run/") ||
	                  config_is_made_later(folder.text, "/var/run/");
	err = try_socket_folder(config, complaint);
	return err != ERR_OK && is_runtime ? config_warn(complaint) : err;
}

/* Checks that the users and groups in [listen] users exist. A missing one is an error before the
 * node's first start, and only a warning once the node has run. */
static enum err review_users(const struct node_config *config, struct complaint *complaint)
{
	enum err err = access_find_users(config, complaint);
	return err != ERR_OK && state_folder_is_claimed(config->state_folder)
	               ? config_warn(complaint)
	               : err;
}

/* ---- The whole check */

typedef enum err step(const struct node_config *config, struct complaint *complaint);

static enum err take_steps(step *const *steps, const struct node_config *config,
                           struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (; err == ERR_OK && *steps; steps++)
		err = (*steps)(config, complaint);
	return err;
}

enum err node_config_try(const struct node_config *config, struct complaint *complaint)
{
	static step *const steps[] = {
		try_cluster_credential,
		try_pin_credential,
		try_files,
		try_named_secrets,
		try_tls,
		config_try_addresses,
		try_token,
		try_state_folder,
		try_socket_folder,
		access_find_users,
		NULL,
	};
	return take_steps(steps, config, complaint);
}

enum err node_config_try_host(const struct node_config *config, struct complaint *complaint)
{
	static step *const steps[] = {
		try_pin_credential, config_try_addresses, try_token, try_state_folder,
		try_socket_folder,  access_find_users,    NULL
	};
	return take_steps(steps, config, complaint);
}

enum err node_config_review(const struct node_config *config, struct complaint *complaint)
{
	static step *const steps[] = {
		review_credentials,
		config_become_owner,
		try_files,
		try_named_secrets,
		try_tls,
		config_try_addresses,
		config_review_addresses,
		try_token,
		review_second_token,
		review_variables,
		review_folders,
		review_users,
		NULL,
	};
	return take_steps(steps, config, complaint);
}
