/* The commands of craton-kmip. Each returns an enum err. */
#include "common/base/log/log.h"
#include "common/base/command/advised_command.h"
#include "common/base/path.h"
#include "common/base/text/json_result.h"
#include "tools/kmip/group_checks.h"
#include "tools/kmip/kmip_private.h"
#include "tools/kmip/object_commands.h"
#include "tools/kmip/setup/expiry.h"
#include "tools/kmip/setup/setup.h"
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sysexits.h>

enum { STATUS_OK, STATUS_FAILED, STATUS_USAGE }; /* as craton's */

static struct kmip_server server;
static struct service_settings library;
static struct expiry_watch *expiry;
static struct complaint failure;

/* After a wrong PIN, each connection to the socket unit starts the server again, and so does a
 * container's runtime. The unit's sandbox can write only to its runtime folder. */
static const char *choose_refusals_folder(const struct options *options)
{
	static struct path beside_settings;
	const char *of_unit = getenv("RUNTIME_DIRECTORY");
	beside_settings = path_parent(path_absolute(options->conf).text);
	return of_unit ? of_unit : beside_settings.text;
}

static int run_serve(const struct options *options)
{
	signal(SIGHUP, SIG_IGN); /* the clients' file is reloaded without it */
	log_to_stderr(LOG_INFO_LINE);
	log_drop_when_stuck();

	enum err err = kmip_settings_load(options->conf, &server.settings, &failure);
	if (err != ERR_OK)
		return (int)err;

	if (!server.settings.has_chosen_groups)
		log_warn("kmip", "groups are not chosen reason=\"each client sees all objects; see "
		                 "`craton-kmip check`\"");

	err = kmip_settings_open_library(&server.settings, &library, &failure);
	expiry = kmip_expiry_start_watch(options->conf, &server.settings);
	if (err == ERR_OK && !expiry)
		err = complain(&failure, ERR_NO_MEMORY, "no thread can be started");
	if (err != ERR_OK) {
		kmip_server_turn_away(&server);
		return (int)err;
	}

	library.refusals_folder = choose_refusals_folder(options);
	library.outlasts_refusals = true;
	return (int)kmip_server_run(&server, &library, &failure);
}

static int run_list(const struct options *options)
{
	return (int)object_commands_list(options, &server.settings, &failure);
}

static int run_create(const struct options *options)
{
	return (int)object_commands_create(options, &server.settings, &failure);
}

static int run_revoke(const struct options *options)
{
	return (int)object_commands_revoke(options, &server.settings, &failure);
}

static int run_destroy(const struct options *options)
{
	return (int)object_commands_destroy(options, &server.settings, &failure);
}

static int run_assign(const struct options *options)
{
	return (int)object_commands_assign(options, &server.settings, &failure);
}

static int run_init(const struct options *options)
{
	return (int)kmip_run_init(options, &server.settings, &failure);
}

static int run_check(const struct options *options)
{
	return (int)group_checks_run(options, &server.settings, &failure);
}

static int run_renew(const struct options *options)
{
	return (int)kmip_run_renew(options, &server.settings, &failure);
}

static int run_client_add(const struct options *options)
{
	return (int)kmip_run_client_add(options, &server.settings, &failure);
}

static int run_client_list(const struct options *options)
{
	return (int)kmip_run_client_list(options, &server.settings, &failure);
}

static int run_client_remove(const struct options *options)
{
	return (int)kmip_run_client_remove(options, &server.settings, &failure);
}

static int run_import(const struct options *options)
{
	return (int)kmip_import_run(options, &server.settings, &failure);
}

static int run_address(const struct options *options)
{
	char text[ADDRESS_TEXT_SIZE];
	enum err err = kmip_settings_load(options->conf, &server.settings, &failure);
	address_text(&server.settings.listen, text);
	if (err == ERR_OK)
		printf("%s\n", text);
	return (int)err;
}

static const struct option option_rows[] = {
	{ "conf", "FILE", offsetof(struct options, conf),
	  .summary = "the settings (-c); default " KMIP_FOLDER "/kmip.conf" },
	{ "user", "USER", offsetof(struct options, user),
	  .summary = "the database's user, who gets the client's key" },
	{ "client", "NAME", offsetof(struct options, client),
	  .summary = "the name of the client's files; default db. Another name adds a client" },
	{ "listen", "ADDRESS", offsetof(struct options, listen),
	  .summary = "the IP address and port; default 127.0.0.1:5696" },
	{ "name", "HOST", offsetof(struct options, names),
	  .summary = "a further name or address for the server's certificate; may be repeated",
	  .is_list = true },
	{ "keys", "readable|closed", offsetof(struct options, keys),
	  .summary = "whether clients can fetch new keys; closed makes them non-extractable; "
	             "default readable" },
	{ "group", "GROUP", offsetof(struct options, group),
	  .summary = "a group of clients, which share their objects" },
	{ "from-group", "GROUP", offsetof(struct options, from_group),
	  .summary = "select all objects of this group" },
	{ "ungrouped", NULL, offsetof(struct options, ungrouped),
	  .summary = "select all objects without a group" },
	{ "by-id", NULL, offsetof(struct options, by_id),
	  .summary = "take the operand only as an identifier" },
	{ "compromised", NULL, offsetof(struct options, compromised),
	  .summary = "mark the object as compromised" },
	{ "force", NULL, offsetof(struct options, force),
	  .summary =
	          "accept a group that has no client here, or that this server does not enforce" },
	{ "yes", NULL, offsetof(struct options, yes), .summary = "do not ask for confirmation" },
	{ "certificate", "FILE", offsetof(struct options, certificate),
	  .summary = "the client's certificate, in PEM or DER" },
	{ "cipher-suites", "modern|legacy", offsetof(struct options, cipher_suites),
	  .summary = "legacy adds the RSA and CBC suites of older appliances; default modern" },
	{ "key-type", "ec|rsa", offsetof(struct options, key_type),
	  .summary = "the type of new TLS keys; default ec, or rsa with the legacy suites" },
	{ "renew", NULL, offsetof(struct options, renew),
	  .summary = "replace the client's generated key and certificate" },
	{ "fingerprint", "HEX", offsetof(struct options, fingerprint),
	  .summary = "remove only this certificate, as `client list` shows it" },
	{ "from", "HOST[:PORT]", offsetof(struct options, import.from),
	  .summary = "the other KMIP server; the default port is 5696" },
	{ "key", "FILE", offsetof(struct options, import.key),
	  .summary = "the private key of --certificate" },
	{ "passphrase-file", "FILE", offsetof(struct options, import.passphrase_file),
	  .summary = "the passphrase of an encrypted --key" },
	{ "authority", "FILE", offsetof(struct options, import.authority),
	  .summary = "the other server's authority, or its own certificate" },
	{ "server-name", "NAME", offsetof(struct options, import.server_name),
	  .summary = "the name in the other server's certificate; default HOST" },
	{ "old-tls", NULL, offsetof(struct options, import.old_tls),
	  .summary = "allow TLS 1.0 and 1.1, SHA-1 and short keys" },
	{ "username", "NAME", offsetof(struct options, import.username),
	  .summary = "the user on the other server, if it needs one" },
	{ "password-file", "FILE", offsetof(struct options, import.password_file),
	  .summary = "the password of --username" },
	{ "timeout", "TIME", offsetof(struct options, import.timeout),
	  .summary = "the longest wait for one reply; default 30s" },
	{ "count", "N", offsetof(struct options, import.count),
	  .summary = "the number of objects that the other server must list" },
	{ "dry-run", NULL, offsetof(struct options, import.dry_run),
	  .summary = "fetch and examine the objects, but store nothing" },
	{ "skip-destroyed", NULL, offsetof(struct options, import.skip_destroyed),
	  .summary = "leave out the objects that were destroyed here, and do not ask" },
	{ "json", NULL, offsetof(struct options, json), .summary = "print the result as JSON" },
	{ .name = NULL },
};

static const struct command command_rows[] = {
	{ "", NULL, "conf no-json", "the same as serve", .run = run_serve },
	{ "serve", NULL, "conf no-json", "serve KMIP until SIGTERM", .run = run_serve },
	{ "init", NULL, "conf user client group force listen name keys cipher-suites key-type",
	  "write the settings and TLS files; print the database's settings",
	  "It uses the craton.conf beside the settings, or else that of any application. It asks "
	  "for the slot's PIN unless $CRATON_PIN is set.\n"
	  "It can be repeated, and overwrites no key.",
	  .run = run_init },
	{ "check", NULL, "conf", "check that no key is open to several groups",
	  "It fails if the settings lack [server] groups, if several groups share objects without "
	  "a "
	  "group, or if the slot does not answer.",
	  .run = run_check },
	{ "renew", NULL, "conf name key-type", "replace the server's key and certificate for KMIP",
	  "The new certificate is self-signed, and keeps the names of the old one.\n"
	  "The server presents it after a restart.",
	  .run = run_renew },
	{ "client add", "NAME", "conf group force certificate user key-type renew",
	  "accept a client, or a further certificate of one",
	  "It makes a key and a certificate, unless --certificate gives the client's own.\n"
	  "A new client's group is its name, and only --group joins another client's group. A "
	  "listed client keeps its group, unless --group moves it.\n"
	  "A new group is refused while it would see existing keys.",
	  .run = run_client_add },
	{ "client list", NULL, "conf", "list the clients, their groups and their certificates",
	  .run = run_client_list },
	{ "client remove", "NAME", "conf fingerprint", "refuse a client, also on open connections",
	  .run = run_client_remove },
	{ "list", NULL, "conf group ungrouped", "list the objects with their states and groups",
	  "It needs a majority of the cluster, and reads no key.", .run = run_list },
	{ "create", "NAME", "conf group force",
	  "create an active AES-256 key, and print its Unique Identifier",
	  "The key belongs to the server's only group. If there are several, --group must name "
	  "one.",
	  .run = run_create },
	{ "revoke", "ID|NAME", "conf compromised by-id yes",
	  "deactivate an object, or mark it as compromised",
	  "This cannot be undone. The key no longer encrypts or signs here, but clients can still "
	  "fetch it. MongoDB stops when its key is not active.",
	  .run = run_revoke },
	{ "destroy", "ID|NAME", "conf by-id yes", "destroy an object that is not active",
	  .run = run_destroy },
	{ "assign", "[ID|NAME]", "conf group ungrouped from-group by-id force yes",
	  "give objects to the group that --group names",
	  "Name one object, or select many with --ungrouped or --from-group. The command asks "
	  "first if the clients of another group lose access. It can be repeated.",
	  .run = run_assign },
	{ "import", "[ID...]",
	  "conf from certificate key passphrase-file authority server-name fingerprint old-tls "
	  "username password-file timeout count group force keys dry-run skip-destroyed yes",
	  "copy the objects of another KMIP server, with their identifiers",
	  "It needs --from, --certificate, --key, and --authority or --fingerprint. Without an ID, "
	  "it copies all objects that this client can fetch there.\n"
	  "It changes nothing there, overwrites nothing here, and can be repeated. It exits with 0 "
	  "only if the slot has every object that was not skipped.\n"
	  "It leaves out the objects that were destroyed here, unless you answer yes or give "
	  "--yes.",
	  .run = run_import },
	{ "address", NULL, "conf no-json", "print the address for the socket unit", .hidden = true,
	  .run = run_address },
	{ .name = NULL },
};

#define FORCE_OF_CLIENT "add a new group although it may see existing keys"

static const struct option_text option_texts[] = {
	{ "init", "group", "GROUP", "the client's group; a replica needs that of its database" },
	{ "init", "force", NULL, FORCE_OF_CLIENT },
	{ "client add", "force", NULL, FORCE_OF_CLIENT },
	{ "import", "yes", NULL, "bring back the objects that were destroyed here" },
	{ "renew", "key-type", "ec|rsa", "the type of the new key; default that of the old one" },
	{ "import", "certificate", "FILE", "the certificate of a client of the other server" },
	{ "import", "fingerprint", "HEX", "the SHA-256 of the other server's certificate" },
	{ "import", "group", "GROUP", "the group that gets the objects; default the only one" },
	{ "import", "keys", "closed", "confirm that this server never hands the keys out" },
	{ .command = NULL },
};

static const struct command_section sections[] = {
	{ "Set up and run the server", "init serve check client renew", NULL },
	{ "Manage its objects", "list create revoke destroy assign import", NULL },
	{ NULL, NULL, NULL },
};

static const struct program program = {
	.name = "craton-kmip",
	.version = CRATON_VERSION,
	.synopsis = "[COMMAND] [OPTION]...",
	.settings_option = "conf",
	.commands = command_rows,
	.options = option_rows,
	.option_texts = option_texts,
	.sections = sections,
	.groups = (const struct command_group[]){ { "client", "add, list and remove KMIP clients" },
	                                          { .name = NULL } },
};

static const struct carried_option carried_options[] = {
	{ "conf", .is_path = true },
	{ .name = nullptr },
};

static int run_command(const struct command_line *line, const struct options *options)
{
	const struct command *command = line->command;
	advised_command_begin(&program, carried_options, line);
	json_result_begin(options->json);
	int err = command->run(options);
	kmip_expiry_stop_watch(expiry);
	service_destroy(server.service);
	if (library.craton)
		library.p11->C_Finalize(NULL);
	if (err == ERR_OK)
		return json_result_print() ? STATUS_OK : STATUS_FAILED;
	json_result_drop();
	fprintf(stderr, "craton-kmip: %s\n", failure.text);
	return err == ERR_USAGE                                 ? STATUS_USAGE
	       : err == ERR_CONFIG && command->run == run_serve ? EX_CONFIG
	                                                        : STATUS_FAILED;
}

int main(int argc, char **argv)
{
	struct options options = { .conf = NULL };
	struct command_line line;
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN); /* a limit for the size of files is reported as a full disk is */
	setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
	prctl(PR_SET_DUMPABLE, 0); /* a core_pattern with a pipe ignores the limit */
	log_to_stderr(LOG_WARN_LINE);
	if (!command_parse(&program, argc, argv, stderr, &options, &line))
		return STATUS_USAGE;
	options.conf = options.conf ? options.conf : KMIP_FOLDER "/kmip.conf";
	options.operands = line.operands;
	options.operand = line.operands ? line.operands[0] : NULL;
	return command_answer(&program, &line) ? STATUS_OK : run_command(&line, &options);
}
