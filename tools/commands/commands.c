/* The commands of `cratond`. */
#include "common/base/log/log.h"
#include "common/wire/host_names.h"
#include "common/base/path.h"
#include "tools/commands/command_audit.h"
#include "tools/commands/commands_private.h"
#include "node/daemon/node_id.h"
#include "store/level.h"
#include <stdlib.h>
#include <sysexits.h>
#include <unistd.h>

/* A name may resolve by the time that the node starts, so it is no error. */
static void warn_if_unresolved(const struct node_config *config, const char *address)
{
	struct complaint why;
	if (address && host_name_check(address, &why) != ERR_OK)
		fprintf(stderr, "cratond: warning: %s: %s\n", config->file, why.text);
}

/* The node starts all the same, because it must run for the upgrade to finish. */
static void warn_if_below_floor(const struct node_config *config)
{
	uint32_t level;
	if (level_read_folder(config->state_folder, &level) == ERR_OK && level < LEVEL_FLOOR)
		fprintf(stderr,
		        "cratond: warning: %s has the formats of a release before " RELEASE_FLOOR
		        ". Once this node starts beside a majority of " RELEASE_FLOOR
		        " or later, no node can go back to that release. "
		        "If the other nodes still run it, take a backup, stop all nodes, and "
		        "upgrade them together (upgrade.md)\n",
		        config->state_folder);
}

static int run_check(const struct node_config *config)
{
	warn_if_unresolved(config, config->raft_listen_text);
	warn_if_unresolved(config, config->tls_listen_text);
	warn_if_unresolved(config, config->http_listen_text);
	warn_if_unresolved(config, config->advertise_text);
	for (size_t i = 0; i < config->founder_count && !config->has_joined; i++)
		warn_if_unresolved(config, config->founders[i].address_text);
	warn_if_below_floor(config);

	struct complaint complaint = { "" };
	enum err err = token_pin_review(config, &complaint);
	if (err == ERR_OK)
		printf("%s: settings are in order\n", config->file);
	return exit_report(err == ERR_OK ? ERR_OK : ERR_CONFIG, &complaint);
}

/* A later start may take over from a process in the background, and takes over from one that there
 * is. */
static int run_node(const struct options *options)
{
	const struct node_config *config = options->config;
	struct complaint complaint = { "" };
	if (options->is_check)
		return run_check(config);
	enum err err = node_id_require(config, &complaint);
	if (err == ERR_OK && options->is_background)
		err = takeover_offer(config, &complaint);
	if (err != ERR_OK)
		return exit_report(err, &complaint);
	log_to_stderr((enum log_level)config->log_level);
	if (!options->is_background)
		takeover_take(config);
	return daemon_run(config, NULL);
}

static void check_joined_host(const char *file)
{
	struct node_config config;
	struct complaint why = { "" };
	if (node_config_reread(file, &config, &why) != ERR_OK) {
		fprintf(stderr, "cratond: warning: this host's old states were not checked: %s\n",
		        why.text);
		return;
	}

	join_check_former_states(&config);
	node_config_release(&config);
}

static int run_setup(const struct options *options, setup_enrol *enrol)
{
	char *file = NULL;
	int status = setup_run(&options->setup, options->so_pin, options->domain.level, enrol,
	                       &file);
	if (file && enrol && status == EX_OK)
		check_joined_host(file);
	if (file)
		command_audit_log(options->line.words, options->line.word_count, file, getuid(),
		                  status);
	free(file);
	return status;
}

static int run_init(const struct options *options)
{
	return run_setup(options, NULL);
}

static int run_join(const struct options *options)
{
	struct node_config *config = options->config;
	if (!config)
		return run_setup(options, join_run);

	const struct join_terms terms = { .level = options->domain.level,
		                          .has_level = options->setup.has_level,
		                          .is_new_domain = options->setup.is_new_domain,
		                          .is_again = options->setup.is_again };
	int status = join_run(config, options->so_pin, &terms);
	if (status != EX_OK)
		return status;

	fprintf(stderr,
	        "%s %s, as process %ld in the background, which logs to %s/cratond.log. Start its "
	        "service now: it takes over from that process.\n",
	        config->name, config->is_witness ? "runs" : "serves", (long)takeover_find(config),
	        config->state_folder);
	join_check_former_states(config);
	return EX_OK;
}

static int run_standalone(const struct options *options)
{
	struct standalone_options standalone = options->standalone;
	standalone.slot = options->slot;
	standalone.from_so_pin_file = options->domain.from_so_pin_file;
	standalone.is_force = options->is_force;
	standalone.is_yes = options->restore.is_yes;
	standalone.level = options->domain.level;
	return standalone_run(&standalone, &options->setup);
}

static int enrol_spare(const struct options *options, struct node_config *config,
                       enum domain_level level, const CK_TOKEN_INFO *enrolled)
{
	struct domain_options domain = options->domain;
	domain.level = level;
	domain.has_level = level != DOMAIN_ADOPTED;
	return enrolled ? domain_pair_register(config->name, enrolled, &domain)
	                : domain_pair_run(config, &domain);
}

static int check_spare(const struct options *options, const struct node_config *config,
                       const char *serial)
{
	return domain_check_spare(config, serial, &options->domain);
}

static void withdraw_spare_check(const struct options *options)
{
	domain_withdraw_spare_check(options->setup.name, options->setup.spare_serial,
	                            &options->domain);
}

/* It has taken the place of `craton spare create`, and so has that program's exit statuses. */
static int run_create_spare(const struct options *options)
{
	struct setup_options setup = options->setup;
	struct path folder = path_parent(options->domain.from);
	setup.authority = folder.text;
	setup.spare_admin = options->domain.from;
	if (!setup.name || !setup.dir || !setup.spare_domain || !options->domain.from)
		return EX_USAGE;

	const struct setup_spare_steps steps = { enrol_spare, check_spare, withdraw_spare_check,
		                                 options };
	int status = setup_run_spare(&setup, options->so_pin, options->domain.level, &steps);
	return status == EX_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int run_domain(const struct options *options)
{
	return domain_command(options->config, options->line.words[1], &options->domain);
}

static int run_completion(const struct options *options)
{
	enum err err = command_print_completion(&cratond_program, options->line.operands[0]);
	return err == ERR_OK ? EX_OK : err == ERR_USAGE ? EX_USAGE : EX_IOERR;
}

#define ROW(field, name, value, summary) \
	{ name, value, offsetof(struct options, field), summary, false }
#define LIST(field, name, value, summary) \
	{ name, value, offsetof(struct options, field), summary, true }

static const struct option option_rows[] = {
	ROW(config_file, "config", "FILE", "the node's cratond.conf; also -c or --conf"),
	ROW(is_check, "check", NULL, "check the settings and exit"),
	ROW(setup.name, "name", "NAME", "the node's name; default: the host's"),
	ROW(restore.address, "address", "HOST[:PORT]", "where other hosts reach this node"),
	LIST(standalone.modules, "module", "FILE",
	     "the token's PKCS#11 module; default: choose from a list"),
	LIST(standalone.tokens, "token", "LABEL",
	     "the token's label; or a pkcs11: URI; default: choose from a list"),
	ROW(setup.is_softhsm, "softhsm", NULL,
	    "create a SoftHSM token with random PINs; for evaluation, or beside a second token"),
	ROW(setup.forbids_copying, "no-copying", NULL,
	    "switch off the copying mechanisms in an existing --softhsm token; a new one lacks "
	    "them"),
	ROW(setup.is_witness, "witness", NULL,
	    "join without a token; the node only votes and stores the log"),
	LIST(standalone.pin_files, "pin-file", "FILE",
	     "read the token's user PIN from this file; default: $CRATON_TOKEN_PIN, then ask"),
	LIST(standalone.so_pin_files, "so-pin-file", "FILE",
	     "read the token's SO PIN from this file; default: $CRATON_TOKEN_SO_PIN, then ask"),
	ROW(level, "level", "trusted|user",
	    "the protection level of the domain keys; user needs no SO PIN, but holders of the "
	    "user PIN can read keys"),
	LIST(setup.environment, "environment", "NAME=VALUE",
	     "a variable for the module; may be repeated"),
	LIST(standalone.init_arguments, "init-arguments", "TEXT",
	     "a text for the module's C_Initialize; NSS needs one"),
	LIST(setup.settings, "set", "KEY=VALUE",
	     "a setting of [token] in cratond.conf; may be repeated; wrap_mechanism is found "
	     "without it"),
	LIST(setup.allow, "allow", "FILE",
	     "let the service use this device, or write to this folder; may be repeated"),
	LIST(setup.allow_usb, "allow-usb", "VENDOR:PRODUCT",
	     "let the service use this USB device; may be repeated; none takes it back"),
	ROW(setup.resident_module, "resident-module", "FILE",
	    "the module of a second token whose keys stay in it; for a TPM or a smart card"),
	ROW(setup.resident_token, "resident-token", "LABEL",
	    "the second token's label; or a pkcs11: URI; default: choose from a list"),
	ROW(setup.resident_pin_file, "resident-pin-file", "FILE",
	    "read the second token's user PIN from this file; default: ask"),
	ROW(setup.resident_lacks_pin, "resident-no-pin", NULL,
	    "the second token has no PIN, and needs no login"),
	ROW(setup.resident_check_interval, "resident-check-interval", "TIME",
	    "how often an idle node checks the token with the offered keys; 0: never; default: "
	    "20s"),
	LIST(setup.resident_environment, "resident-environment", "NAME=VALUE",
	     "a variable for the second token's module; may be repeated"),
	ROW(setup.listen, "listen", "HOST[:PORT]", "the address to listen on; default: all"),
	ROW(setup.port, "port", "PORT",
	    "the port for other nodes; default: that of --address, or 7410"),
	ROW(setup.client_port, "client-port", "PORT",
	    "the port for applications and craton; default: 7400"),
	ROW(setup.http_port, "http-port", "PORT",
	    "the loopback port of the status page; or off; default: 9740"),
	ROW(setup.dir, "dir", "DIR",
	    "keep all of the node in DIR/NAME, and run it as you, without a service"),
	ROW(setup.authority, "authority", "DIR",
	    "the authority's folder; default: $CRATON_AUTHORITY, then ~/craton-authority"),
	ROW(setup.admin, "admin", "NAME",
	    "the name in the administrator's certificate; default: your user name"),
	ROW(setup.authority_file, "authority-file", "FILE",
	    "the authorities of a company's PKI; without --certificate, a signing request is "
	    "written"),
	ROW(setup.certificate, "certificate", "FILE", "the node's certificate from that PKI"),
	ROW(setup.key, "key", "FILE",
	    "the key of that certificate; default: that of the signing request"),
	ROW(setup.admin_certificate, "admin-certificate", "FILE",
	    "an administrator's certificate from that PKI"),
	ROW(setup.admin_key, "admin-key", "FILE",
	    "the key of the administrator's certificate; default: that of the signing request"),
	ROW(setup.passphrase_file, "passphrase-file", "FILE",
	    "read the passphrase of a key or PKCS#12, or the PIN of the authority's token, from "
	    "this file; default: ask"),
	ROW(setup.keep_destroyed, "keep-destroyed", "PERIOD",
	    "how long destroyed keys can be undeleted; such as 30d, or off; default: 7d"),
	ROW(setup.is_settings_only, "settings-only", NULL,
	    "write the node's files for a restore; create no domain and no cluster"),
	ROW(setup.is_again, "again", NULL,
	    "move this host's node aside: it was set up by the wrong command, or stopped before "
	    "its removal"),
	ROW(setup.is_new_domain, "new-domain", NULL,
	    "enrol the token beside the domain keys that it has; after `cratond domain replace`"),
	ROW(domain.from, "from", "FILE",
	    "the settings of a token that this host reaches too, and that has the domain keys"),
	ROW(domain.from_pin_file, "from-pin-file", "FILE",
	    "with --from, read that token's user PIN from this file"),
	ROW(domain.from_so_pin_file, "from-so-pin-file", "FILE",
	    "with --from, read that token's SO PIN from this file"),
	ROW(domain.fingerprint, "fingerprint", "TEXT",
	    "the fingerprint of the other token's transport key"),
	ROW(domain.accept_level, "accept-level", "user|revealing|adopted",
	    "accept a token with this lower protection level"),
	ROW(domain.is_waiting, "wait", NULL,
	    "wait for craton member admit without a limit; for a stdin that is /dev/null"),
	ROW(domain.is_json, "json", NULL, "print JSON; other text goes to stderr"),
	ROW(domain.report, "report", "FILE",
	    "write the token's answers to this file, without secrets"),
	ROW(restore.is_copy, "copy", NULL, "restore as a separate cluster; for a rehearsal"),
	ROW(restore.ends_logins, "end-logins", NULL, "end the logins of all applications"),
	ROW(slot, "slot", "LABEL",
	    "the only slot that may use the offered keys, or the slot to extract"),
	ROW(is_dry_run, "dry-run", NULL, "try each object in a session, and change nothing"),
	ROW(pins_file, "pins", "FILE",
	    "take the slots' PINs from the files that this file names; default: ask"),
	ROW(is_force, "force", NULL,
	    "remove the old domain keys even if a backup or an old state may need them"),
	ROW(accepts_missing, "accept-missing", NULL,
	    "remove the domain keys even if some objects cannot be placed, or the token has other "
	    "keys"),
	ROW(serial, "serial", "SERIAL",
	    "the serial that the slot must have; `craton slot create` prints it"),
	ROW(restore.is_yes, "yes", NULL, "do not ask for confirmation"),
	ROW(line.wants_help, "help", NULL, "show the help for this command"),
	ROW(new_pin_file, "new-pin-file", "FILE",
	    "read the token's new user PIN from this file; mode 0600; default: ask twice"),
	ROW(setup.spare_domain, "domain", "ID", "the domain whose id begins with these digits"),
	LIST(standalone.users, "user", "USER",
	     "a local user who may use the slot; may be repeated"),
	LIST(standalone.keys, "keys", "URI",
	     "the keys of the HSMs that the slot serves; such as 'pkcs11:object=root-ca'; may be "
	     "repeated"),
	ROW(standalone.slot_pin_file, "slot-pin-file", "FILE",
	    "read the new slot's user PIN from this file; default: $CRATON_PIN, then ask"),
	ROW(standalone.has_new_keys, "new-keys", NULL,
	    "let applications create keys; the HSMs get domain keys; only at the first run"),
	ROW(standalone.backup, "backup", "DIR",
	    "with --new-keys, back up each change to this folder; on another disk or host"),
	ROW(standalone.spare, "spare", "LABEL",
	    "with --new-keys, a token that only gets the domain keys; in place of a second "
	    "--token"),
	ROW(standalone.is_restore, "restore", NULL,
	    "bring a lost server back from the folder of --backup and one of its HSMs"),
	ROW(standalone.replace, "replace", "NODE",
	    "give this node the --token in place of its dead HSM, or a new state in place of a "
	    "damaged one"),
	ROW(standalone.is_stop, "stop", NULL,
	    "stop the server until the next run; it keeps all files"),
	/* For processes that start this one: `domain enroll --from`, the node that admits a token,
	 * init, join, standalone and `craton spare create`. */
	ROW(restore.is_unattended, "unattended", NULL, NULL),
	ROW(setup.has_open_socket, "open-socket", NULL, NULL),
	ROW(setup.spare_serial, "recorded-serial", "TEXT", NULL),
	ROW(setup.is_record_outdated, "outdated", NULL, NULL),
	ROW(domain.through, "through", "NODE", NULL),
	ROW(domain.is_paired, "paired", NULL, NULL),
	ROW(so_pin_fd, "so-pin-fd", "N", NULL),
	ROW(pin_fd, "pin-fd", "N", NULL),
	ROW(is_background, "background", NULL, NULL),
	{ NULL, NULL, 0, NULL, false },
};

#define SETUP \
	"name address module token softhsm pin-file so-pin-file level environment init-arguments " \
	"no-copying set allow allow-usb listen port client-port http-port dir " \
	"authority-file certificate key passphrase-file open-socket " RESIDENT_OPTIONS
#define REPEATABLE \
	"Asks on the terminal for what is missing. If the command is interrupted, run it again " \
	"to continue."
#define SO_PIN "so-pin-file so-pin-fd"

static const struct command command_rows[] = {
	{ "", NULL, "config check background", "run the node of -c FILE", NULL, false, run_node },
	{ "init", NULL,
	  SETUP " accept-level yes again authority admin admin-certificate admin-key "
	        "keep-destroyed settings-only",
	  "set up the first node of a new cluster",
	  "Writes /etc/craton/NAME and the authority's folder, creates the domain keys in the "
	  "token, and starts the service.\n" REPEATABLE,
	  false, run_init },
	{ "join", NULL, SETUP " config so-pin-fd again new-domain witness",
	  "set up a further node; it waits for `craton member add`",
	  "Writes /etc/craton/NAME, shows a code for `craton member add`, and starts the service "
	  "when the node is a member.\n" REPEATABLE "\n"
	  "With -c FILE it uses those settings, starts no service, and takes only --so-pin-file, "
	  "--level, --again and --new-domain.",
	  false, run_join },
	{ "standalone", NULL,
	  "module token slot user keys new-keys backup spare restore replace stop force softhsm "
	  "dir pin-file so-pin-file from-so-pin-file slot-pin-file level accept-level environment "
	  "init-arguments set allow allow-usb resident-no-pin resident-check-interval port "
	  "client-port http-port yes",
	  "set up one server with its HSMs, or add a token, key or user",
	  "Asks for the HSMs' user PINs and for the slot's new PIN. Without --new-keys it writes "
	  "nothing into the HSMs.\n"
	  "Give an option of a token once for all tokens, or once for each, in the order of "
	  "--token.\n"
	  "A repeated run finishes an interrupted one, and otherwise only adds what is missing.",
	  false, run_standalone },
	{ "found", NULL, "config yes",
	  "let [founder] found a new cluster, although the token has served in an earlier one",
	  NULL, false, found_run },
	{ "pin", NULL, "config new-pin-file",
	  "change the token's user PIN, in the token and in its file",
	  "Stop the node first. If the token has the new PIN already, only the file changes, and "
	  "the node may run.",
	  false, token_pin_run },
	{ "offer", "URI", "config slot serial yes",
	  "let one slot use keys that are in this node's token already",
	  "The URI selects the keys, such as 'pkcs11:object=root-ca'. They stay in the token.\n"
	  "Run this on each node that holds them, and then `craton key attach`.",
	  false, offer_run },
	{ "offers", NULL, "config", "list this node's offers, and the keys that they match", NULL,
	  false, offers_run },
	{ "withdraw", "OFFER", "config yes", "take back an offer, by its name or its URI",
	  "The node stops serving the offer's keys. They stay in the token, and stay attached.",
	  false, withdraw_run },
	{ "recover", NULL, "config address end-logins yes",
	  "continue with this node alone, if the majority is lost for good", NULL, false,
	  recover_run },
	{ "restore", "BACKUP", "config address copy end-logins yes unattended",
	  "rebuild a cluster from a backup, after all nodes are lost",
	  "The cluster then has only this node.", false, restore_run },
	{ "extract", "BACKUP", "config slot pin-file dry-run accept-missing yes",
	  "put a slot's objects into a spare token, for use without Craton",
	  "They become ordinary objects of that token.\n"
	  "Ends by removing the token's domain keys, so it must not be the domain's last token.\n"
	  "Needs no running cluster. If the command is interrupted, run it again to continue.",
	  false, extract_run },
	{ "domain check", NULL, "config report pin-fd " SO_PIN,
	  "test whether the token meets the requirements of a member", NULL, false, run_domain },
	{ "domain create", NULL, "config level accept-level pin-fd " SO_PIN,
	  "create the domain keys in the token of the first node", NULL, false, run_domain },
	{ "domain adopt", NULL, "config pin-fd",
	  "check and use domain keys that were made with the vendor's tool", NULL, false,
	  run_domain },
	{ "domain enroll", NULL,
	  "config level from from-pin-file from-so-pin-file accept-level new-domain wait paired "
	  "domain pin-fd " SO_PIN,
	  "import the domain keys into this node's token, or into a spare one", NULL, false,
	  run_domain },
	{ "domain admit", NULL,
	  "config domain fingerprint accept-level no-json paired pin-file pin-fd " SO_PIN,
	  "export the domain keys to a token that runs domain enroll", NULL, false, run_domain },
	{ "domain renew", NULL, "config domain level pin-fd " SO_PIN,
	  "repair or complete domain keys that an older version made", NULL, false, run_domain },
	{ "domain replace", NULL, "config dry-run pins yes " SO_PIN,
	  "make new domain keys, and seal every object under them",
	  "Stop all nodes, and run this on the most advanced one; --dry-run shows its position.\n"
	  "The cluster goes on from that node. If the command is interrupted, run it again.",
	  false, replace_run },
	{ "domain retire", "[BACKUP]", "config domain force pin-file yes",
	  "remove the former domain keys from the token, after domain replace",
	  "The node may run. A spare token needs the cluster's latest backup.", false, retire_run },
	{ "domain show", "[BACKUP]", "config domain pin-fd",
	  "show which domain the token is in, and whether it opens a backup", NULL, false,
	  run_domain },
	{ "certificate request", NULL, "config", "make a new key, and print its signing request",
	  "For a node whose certificate has expired or is revoked. Otherwise use `craton "
	  "certificate renew`.",
	  false, tls_request_run },
	{ "certificate install", "FILE", "config passphrase-file",
	  "adopt the certificate for that request", NULL, false, tls_install_run },
	{ "token allow-so-pin", NULL, "config",
	  "let the node pass SO PINs to its token again, after a wrong one",
	  "A node stops after one wrong SO PIN, because some tokens erase themselves after a few.",
	  false, token_allow_so_pin_run },
	{ "reload", "PID", "config",
	  "make the node with this process id load its TLS files, and report the result", NULL,
	  false, tls_reload_run },
	{ "create-spare", NULL,
	  "name dir domain module token softhsm level pin-file so-pin-file environment set from "
	  "from-pin-file from-so-pin-file no-copying "
	  "accept-level through recorded-serial outdated new-domain",
	  "for `craton spare create`", NULL, true, run_create_spare },
	{ "completion", "SHELL", "no-json", "print the completion script for bash, zsh or fish",
	  NULL, false, run_completion },
	{ NULL, NULL, NULL, NULL, NULL, false, NULL },
};

static const struct option_text option_texts[] = {
	{ "domain check", "so-pin-file", "FILE",
	  "read the token's SO PIN from this file; default: $CRATON_TOKEN_SO_PIN; without it, the "
	  "protection level trusted is not tested" },
	{ "standalone", "module", "FILE",
	  "the HSMs' PKCS#11 module; default: that of the first token, or choose from a list" },
	{ "standalone", "token", "LABEL",
	  "an HSM's token; a label or a pkcs11: URI; once for each HSM" },
	{ "standalone", "softhsm", NULL,
	  "try it without an HSM; creates two SoftHSM tokens, and implies --new-keys" },
	{ "standalone", "slot", "LABEL",
	  "the label under which applications see the slot; default: craton" },
	{ "standalone", "force", NULL,
	  "accept a --backup folder on the file system of the keys, --replace of a working HSM, or "
	  "--stop without a last backup" },
	{ "standalone", "yes", NULL,
	  "with --restore: the old server is dead for good, and the backup's origin is known" },
	{ "standalone", "dir", "DIR",
	  "keep the whole server in DIR, and run it as you, without services" },
	{ "standalone", "from-so-pin-file", "FILE",
	  "the SO PIN of the working token that hands the domain keys to a further one; default: "
	  "ask" },
	{ "standalone", "resident-no-pin", NULL, "the HSMs have no PIN, and need no login" },
	{ "standalone", "port", "PORT",
	  "the first loopback port for the nodes' traffic; default: 7410" },
	{ "standalone", "client-port", "PORT",
	  "the first loopback port for craton; default: 7400" },
	{ "standalone", "http-port", "PORT",
	  "the first loopback port of the status pages; or off; default: 9740" },
	{ NULL, NULL, NULL, NULL },
};

static const struct command_group groups[] = {
	{ "domain", "check a token, and manage its domain keys" },
	{ "token", "guard the node's token against wrong SO PINs" },
	{ "certificate", "renew the node's certificate on its host" },
	{ NULL, NULL },
};

static const struct command_section sections[] = {
	{ "Set up a node", "init join standalone", "found" },
	{ "Manage its token and certificate", "domain pin offer certificate",
	  "offers withdraw token reload" },
	{ "Recover from a loss, or leave", "recover restore extract", NULL },
	{ NULL, NULL, NULL },
};

static const struct command_choice choices[] = {
	{ "-c", "FILE" },
	{ "--conf", "FILE" },
	{ "restore", "FILE" },
	{ "extract", "FILE" },
	{ "domain retire", "FILE" },
	{ "domain show", "FILE" },
	{ "certificate install", "FILE" },
	{ "completion", "bash|zsh|fish" },
	{ NULL, NULL },
};

static const struct command_hint hints[] = {
	{ "backup", "craton backup" }, { "checkup", "craton checkup" },
	{ "doctor", "craton doctor" }, { "key", "craton key" },
	{ "member", "craton member" }, { "slot", "craton slot" },
	{ "status", "craton status" }, { NULL, NULL },
};

const struct program cratond_program = {
	.name = "cratond",
	.version = CRATON_VERSION,
	.synopsis = "init|join|standalone [OPTION]...",
	.second_synopsis = "-c FILE [COMMAND] [OPTION]...",
	.settings_option = "config",
	.commands = command_rows,
	.options = option_rows,
	.groups = groups,
	.sections = sections,
	.choices = choices,
	.hints = hints,
	.option_texts = option_texts,
	.checks_own_options = true,
};
