/* cratond: one node of a Craton cluster. docs/cratond.8 */
#include "backend/survey/survey_worker.h"
#include "base/digest.h"
#include "base/log/log.h"
#include "node/config/config.h"
#include "node/commands/arguments.h"
#include "node/commands/command_audit.h"
#include "node/daemon/daemon.h"
#include "node/commands/domain_command.h"
#include "node/commands/found.h"
#include "node/commands/join.h"
#include "node/daemon/node_id.h"
#include "node/commands/recover.h"
#include "node/commands/restore.h"
#include "node/daemon/takeover.h"
#include "node/restart.h"
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>
#include <unistd.h>

static const char usage[] =
	"usage: cratond -c FILE                      run a node\n"
	"       cratond -c FILE --check              check the settings and exit\n"
	"       cratond -c FILE join                 make this host a member of a running cluster (see craton member add)\n"
	"                       [--level user]                            as for domain create\n"
	"       cratond -c FILE found [--yes]        let [founder] found a new cluster, although the token has served in an earlier one\n"
	"       cratond -c FILE recover              continue with this node alone, after the majority of the nodes is lost for good\n"
	"                       [--address HOST:PORT] [--end-logins] [--yes]\n"
	"       cratond -c FILE restore BACKUP       rebuild a cluster from a backup, on this node alone, after all nodes are lost\n"
	"                       [--address HOST:PORT] [--copy] [--end-logins] [--yes]\n"
	"       cratond -c FILE domain check [--json]  test whether the token meets the requirements of a member\n"
	"                       [--report FILE]        and write its answers to a file, without secrets\n"
	"       cratond -c FILE domain create        make the domain's keys in this node's token (once, on the first)\n"
	"                       [--level user]                            without the SO, so that holders of the user PIN can read keys\n"
	"       cratond -c FILE domain adopt         check and use domain keys that were made with the vendor's tool\n"
	"       cratond -c FILE domain enroll        import the domain's keys into this node's token, or into a spare one\n"
	"                       [--from FILE [--from-so-pin-file FILE]]   from a token that this host reaches, too\n"
	"                       [--level user]                            as above\n"
	"                       [--wait]                                  for craton member admit without a limit, if stdin is /dev/null\n"
	"       cratond -c FILE domain admit         export them to a token that runs domain enroll\n"
	"                       [--fingerprint TEXT]                      of its transport key\n"
	"                       [--accept-level user]                     also if it protects them less than this one\n"
	"       cratond -c FILE domain renew         update domain keys that an older version made\n"
	"       cratond -c FILE domain show [BACKUP] show which domain this token is in, and whether it opens a backup\n"
	"       cratond --version | --help\n"
	"\n"
	"join, create, enroll, admit and renew need the token's SO PIN: --so-pin-file FILE, CRATON_TOKEN_SO_PIN, the credential so-pin, or typed\n"
	"on the terminal. With --level user, join, create and enroll do not need it.\n";

static int review(const struct node_config *config)
{
	struct complaint complaint = { "" };
	enum err err = node_config_review(config, &complaint);
	if (err == ERR_OK)
		printf("%s: settings are in order\n", config->file);
	else
		fprintf(stderr, "cratond: %s\n", complaint.text);
	return err == ERR_OK ? EX_OK : EX_CONFIG;
}

static int refuse(enum err err, const struct complaint *complaint)
{
	fprintf(stderr, "cratond: %s\n", *complaint->text ? complaint->text : err_name(err));
	return exit_status(err);
}

/* A later start may take over from a process in the background, and takes over from one that there is. */
static int run_node(const struct arguments *arguments, const struct node_config *config)
{
	struct complaint complaint = { "" };
	enum err err = node_id_require(config, &complaint);
	if (err == ERR_OK && arguments->is_background)
		err = takeover_offer(config, &complaint);
	if (err != ERR_OK)
		return refuse(err, &complaint);
	log_to_stderr((enum log_level)config->log_level);
	if (!arguments->is_background)
		takeover_take(config);
	return daemon_run(config, NULL);
}

static int run_domain(struct arguments *arguments, struct node_config *config)
{
	arguments->domain.so_pin = &arguments->so_pin;
	arguments->domain.backup = arguments->operand;
	return domain_command(config, arguments->words[1], &arguments->domain);
}

/* After set_environment, which may set OPENSSL_CONF. */
static enum err follow_policy(const struct node_config *config, struct complaint *complaint)
{
	struct complaint why = { "" };
	enum err err = config->crypto_policy == CRYPTO_POLICY_HOST ? digest_follow_host(&why) : ERR_OK;
	int line = err == ERR_OK ? 0 : config_find(config->file, "crypto", "policy", NULL, 0);
	return err == ERR_OK ? err : complain(complaint, err, "%s:%d: [crypto] policy = host: %s", config->file, line, why.text);
}

static int run(struct arguments *arguments, struct node_config *config)
{
	struct complaint complaint = { "" };
	enum err err = follow_policy(config, &complaint);
	if (err != ERR_OK)
		return refuse(err, &complaint);
	if (arguments->command & DO_DOMAIN)
		return run_domain(arguments, config);
	err = node_id_find(config, &complaint);
	if (err != ERR_OK)
		return refuse(err, &complaint);
	switch (arguments->command) {
	case DO_JOIN:
		return join_run(config, &arguments->so_pin, arguments->domain.level);
	case DO_FOUND:
		return found_run(config, &arguments->so_pin, arguments->restore.is_yes);
	case DO_RECOVER:
		return recover_run(config, &arguments->so_pin, &arguments->restore);
	case DO_RESTORE:
		arguments->restore.backup = arguments->operand;
		return restore_run(config, &arguments->so_pin, &arguments->restore);
	case DO_CHECK:
		return review(config);
	default:
		return run_node(arguments, config);
	}
}

/* Before there are threads, and before the module that looks there is loaded. */
static bool set_environment(const struct node_config *config)
{
	for (size_t i = 0; i < config->variable_count; i++)
		if (setenv(config->variables[i].name, config->variables[i].value, 1) != 0)
			return false;
	return true;
}

int main(int argc, char **argv)
{
	struct arguments arguments;
	struct node_config config;
	struct complaint complaint = { "" };
	if (survey_is_worker(argc, argv))
		return survey_worker_main();
	restart_prepare(argv);
	if (!arguments_parse(argc, argv, stderr, &arguments)) {
		fputs(arguments.needs_usage ? usage : "", stderr);
		return EX_USAGE;
	}
	if (arguments.wants_version || arguments.wants_help) {
		fputs(arguments.wants_help ? usage : "cratond " CRATON_VERSION "\n", stdout);
		return EX_OK;
	}
	log_to_stderr(LOG_WARN_LINE);
	enum err err = (arguments.command & DO_DOMAIN ? node_config_load_token : node_config_load)(arguments.config_file, &config, &complaint);
	if (err != ERR_OK)
		return refuse(err, &complaint);
	uid_t caller = getuid();
	int status = set_environment(&config) ? run(&arguments, &config) : exit_status(ERR_NO_MEMORY);
	command_audit_log(arguments.words, arguments.word_count, config.file, caller, status);
	secret_destroy(arguments.so_pin.held);
	node_config_release(&config);
	return status;
}
