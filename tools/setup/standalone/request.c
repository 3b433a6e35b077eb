/* The checks of the command line against the record and the host. They change nothing. */
#include "common/base/array.h"
#include "common/base/id.h"
#include "common/wire/client_config_search.h"
#include "common/wire/transport/channel.h"
#include "node/config/offer_uri.h"
#include "tools/setup/standalone/standalone_private.h"
#include <glob.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* A server with --dir takes its ports from this range, which lies below the ports of outgoing
 * connections. */
#define TRIAL_PORT_MIN 20000
#define TRIAL_PORT_BLOCKS 600
#define PORT_BLOCK 10

/* ---- The kind of keys */

static enum err refuse_option(struct standalone *server, const char *option)
{
	if (standalone_count_tokens(server))
		return complain(&server->complaint, ERR_CONFIG,
		                "this server was set up for existing keys only, so it takes no %s. "
		                "New keys are chosen at the first run: remove the server as "
		                "standalone.md says, and set it up again",
		                option);
	return complain(&server->complaint, ERR_CONFIG,
	                "%s needs --new-keys; for keys that the HSMs have already, leave it out",
	                option);
}

static enum err check_existing_keys(struct standalone *server)
{
	const struct standalone_options *options = server->options;
	const struct setup_options *common = server->common;
	const struct {
		bool is_given;
		const char *name;
	} rows[] = {
		{ options->has_new_keys, "--new-keys" },
		{ common->is_softhsm, "--softhsm" },
		{ options->is_restore, "--restore" },
		{ options->backup != NULL, "--backup" },
		{ options->spare != NULL, "--spare" },
		{ options->so_pin_files.count > 0, "--so-pin-file" },
		{ options->from_so_pin_file != NULL, "--from-so-pin-file" },
		{ options->init_arguments.count > 0, "--init-arguments" },
		{ common->settings.count > 0, "--set" },
		{ common->has_level, "--level" },
	};

	for (size_t i = 0; i < COUNT(rows); i++)
		if (rows[i].is_given)
			return refuse_option(server, rows[i].name);

	if (!server->record.slot && !options->keys.count)
		return complain(
			&server->complaint, ERR_CONFIG,
			"no keys are named. For keys that the HSMs have already, add --keys "
			"'pkcs11:object=LABEL', or --keys pkcs11: for all. To let the "
			"application create keys, add --new-keys --backup FOLDER");

	if (!path_exists(module_list_resolve("libsofthsm2.so")))
		return complain(
			&server->complaint, ERR_CONFIG,
			"SoftHSM is missing. The nodes keep their own keys in it, so that the "
			"HSMs stay untouched; install the package softhsm2 (on RHEL: "
			"softhsm)");
	return ERR_OK;
}

static enum err check_new_keys(struct standalone *server)
{
	const struct standalone_options *options = server->options;
	const struct standalone_record *record = &server->record;

	if (server->common->resident_lacks_pin)
		return complain(&server->complaint, ERR_CONFIG,
		                "with --new-keys a token needs a PIN; leave out --resident-no-pin");
	if (options->is_restore && !record->is_restored)
		return complain(
			&server->complaint, ERR_CONFIG,
			"--restore is for a new server, but %s has one; nothing was changed. "
			"To go back to a backup, first remove that server as standalone.md "
			"says",
			server->folder.text);
	if (options->is_restore && server->common->is_softhsm)
		return complain(
			&server->complaint, ERR_CONFIG,
			"--softhsm creates empty tokens, which open no backup; name a token "
			"of the lost server with --module and --token");
	if (!*record->backup.text && !options->backup && !record->is_softhsm)
		return complain(
			&server->complaint, ERR_CONFIG,
			"new keys are not stored in the HSMs. They exist only on this host's "
			"disk and in backups, encrypted under a key of the HSMs. Add --backup "
			"FOLDER, on another disk or host");
	return ERR_OK;
}

static enum err check_kind(struct standalone *server)
{
	const struct standalone_options *options = server->options;
	struct standalone_record *record = &server->record;

	if (!standalone_count_tokens(server)) {
		record->is_softhsm = server->common->is_softhsm;
		record->is_restored = options->is_restore;
		record->has_new_keys = options->has_new_keys || record->is_softhsm ||
		                       record->is_restored;
		record->backup = (struct path){ "" };
	}
	return record->has_new_keys ? check_new_keys(server) : check_existing_keys(server);
}

/* ---- The host of a first run */

static void note_client(void *context, const struct installed_client *client)
{
	*(struct path *)context = path_format("%s", client->file);
}

/* Returns the settings of a node or a client that the host has already, or an empty path. All users
 * can open the server's sockets, so its craton.conf would displace every installed client. */
static struct path find_other_settings(const struct standalone *server)
{
	struct path other = { "" };
	glob_t found = { 0 };

	if (glob(standalone_file(server, "*/cratond.conf").text, GLOB_NOESCAPE, NULL, &found) == 0)
		other = path_format("%s", found.gl_pathv[0]);
	else if (!standalone_owns_client(server))
		other = standalone_file(server, STANDALONE_CLIENT_FILE);
	else if (server->is_system)
		config_visit_installed(note_client, &other);

	globfree(&found);
	return other;
}

static enum err check_host(struct standalone *server)
{
	if (server->record.slot && !standalone_count_tokens(server))
		return complain(
			&server->complaint, ERR_CONFIG,
			"the nodes' folders in %s are missing; put them back, or remove the "
			"server as standalone.md says",
			server->folder.text);

	if (server->record.port && !standalone_count_tokens(server) &&
	    !server->options->tokens.count && !server->common->is_softhsm)
		return complain(&server->complaint, ERR_CONFIG,
		                "the first run has not finished; repeat it with all its options");

	/* A record shows that this command has checked the host before. */
	if (server->record.port)
		return ERR_OK;

	struct path other = find_other_settings(server);
	struct path authority = path_join(server->authority.text, "authority.pem");
	if (!*other.text && path_exists(authority))
		other = authority;
	if (!*other.text)
		return ERR_OK;

	return complain(&server->complaint, ERR_CONFIG,
	                "%s belongs to another installation of Craton, and nothing was changed. "
	                "Remove that installation, or keep this server in a folder of its own with "
	                "--dir",
	                other.text);
}

/* ---- Ports */

/* Returns a socket that keeps the port from other servers' set-up, or -1 if the port is taken. A
 * node can still listen there, because both sockets then have SO_REUSEADDR. */
static int reserve_port(int64_t port)
{
	const struct sockaddr_in name = { .sin_family = AF_INET,
		                          .sin_port = htons((uint16_t)port),
		                          .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	int on = 1, fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd >= 0 && (bind(fd, (const struct sockaddr *)&name, sizeof name) != 0 ||
	                setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0)) {
		close(fd);
		return -1;
	}
	return fd;
}

/* Reserves all ports of a server until this process ends, or none. */
static bool reserve_ports(int64_t first)
{
	int fds[2 * PORT_BLOCK];

	for (size_t count = 0; count < COUNT(fds); count++) {
		fds[count] = reserve_port(first + (int64_t)count);
		if (fds[count] >= 0)
			continue;

		while (count > 0)
			close(fds[--count]);
		return false;
	}
	return true;
}

/* The choice is random, so that it rarely takes the ports of a server that is stopped. */
static void choose_trial_ports(struct standalone_record *record)
{
	for (int try = 0; try < TRIAL_PORT_BLOCKS; try++) {
		struct id random = id_random();
		int block = (random.bytes[0] << 8 | random.bytes[1]) % TRIAL_PORT_BLOCKS;
		record->client_port = TRIAL_PORT_MIN + 2 * PORT_BLOCK * block;
		record->port = record->client_port + PORT_BLOCK;

		if (reserve_ports(record->client_port))
			return;
	}
}

static enum err take_port(struct standalone *server, const char *option, const char *text,
                          int64_t *out)
{
	uint16_t port = 0;
	if (!text)
		return ERR_OK;
	if (!address_parse_port(text, &port) || !port || port > UINT16_MAX - STANDALONE_TOKENS_MAX)
		return complain(&server->complaint, ERR_CONFIG,
		                "%s %.40s: write a port from 1 to %d", option, text,
		                UINT16_MAX - STANDALONE_TOKENS_MAX);

	if (port != *out && standalone_count_tokens(server))
		fprintf(stderr, "cratond: warning: %s applies only to new nodes\n", option);

	*out = port;
	return ERR_OK;
}

static enum err choose_ports(struct standalone *server)
{
	const struct setup_options *common = server->common;
	struct standalone_record *record = &server->record;

	if (!record->port && server->is_system) {
		record->port = RAFT_PORT;
		record->client_port = CLIENT_PORT;
		record->http_port = HTTP_PORT;
	} else if (!record->port) {
		choose_trial_ports(record);
	}

	enum err err = take_port(server, "--port", common->port, &record->port);
	if (err == ERR_OK)
		err = take_port(server, "--client-port", common->client_port, &record->client_port);
	if (err != ERR_OK)
		return err;

	if (common->http_port && strcmp(common->http_port, "off") == 0) {
		record->http_port = 0;
		return ERR_OK;
	}
	return take_port(server, "--http-port", common->http_port, &record->http_port);
}

/* ---- Users, keys and the slot's label */

static enum err check_users(struct standalone *server)
{
	const struct option_list *users = &server->options->users;

	for (size_t i = 0; i < users->count; i++) {
		const char *name = users->values[i];
		const struct passwd *user = getpwnam(name);
		if (!user || strpbrk(name, ",="))
			return complain(&server->complaint, ERR_CONFIG,
			                "this host has no user \"%.100s\"; install the application "
			                "first, and give --user once for each user",
			                name);
		if (geteuid() != 0 && user->pw_uid != geteuid())
			return complain(
				&server->complaint, ERR_CONFIG,
				"only root can set the server up for the user %s; leave out "
				"--user to use the slot yourself",
				name);
	}
	return ERR_OK;
}

static enum err check_keys(struct standalone *server)
{
	const struct option_list *keys = &server->options->keys;

	for (size_t i = 0; i < keys->count; i++) {
		struct complaint why = { "" };
		if (offer_uri_check(keys->values[i], &why) != ERR_OK)
			return complain(&server->complaint, ERR_CONFIG, "--keys: %s", why.text);
		if (strcasestr(keys->values[i], "pin-value="))
			return complain(&server->complaint, ERR_CONFIG,
			                "--keys: the URI must not contain a PIN");
	}
	return ERR_OK;
}

/* Refuses a relative path in --environment. It would work in the test of the token, which runs in
 * the current folder, but not in the node. */
static enum err check_variables(struct standalone *server)
{
	const struct option_list *pairs = &server->common->environment;

	for (size_t i = 0; i < pairs->count; i++) {
		const char *value = strchr(pairs->values[i], '=');
		if (!value || value[1] == '/' || !strpbrk(value, "./") ||
		    !path_exists(path_format("%s", value + 1)))
			continue;

		return complain(&server->complaint, ERR_CONFIG,
		                "--environment %s: the node does not run in this folder; write %s",
		                pairs->values[i], path_absolute(value + 1).text);
	}
	return ERR_OK;
}

static enum err check_label(struct standalone *server)
{
	const char *label = server->options->slot;
	size_t size_max = sizeof((CK_TOKEN_INFO){ 0 }).label;

	if (label && (!*label || strlen(label) > size_max || label[strlen(label) - 1] == ' '))
		return complain(
			&server->complaint, ERR_CONFIG,
			"--slot takes a label of 1 to %zu bytes, without a blank at its end",
			size_max);
	return ERR_OK;
}

enum err standalone_check_request(struct standalone *server)
{
	static standalone_step *const steps[] = { check_host,  check_kind, choose_ports,
		                                  check_users, check_keys, check_variables,
		                                  check_label };
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < COUNT(steps); i++)
		err = steps[i](server);
	return err;
}
