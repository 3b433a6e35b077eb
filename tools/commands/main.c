/* cratond: one node of a Craton cluster. packaging/man/cratond.8 */
#include "backend/second/second_token.h"
#include "common/base/command/advised_command.h"
#include "backend/survey/survey_worker.h"
#include "common/base/crypto/digest.h"
#include "common/base/log/log.h"
#include "common/base/terminal/last_error.h"
#include "tools/commands/arguments.h"
#include "tools/commands/command_audit.h"
#include "node/daemon/daemon.h"
#include "node/daemon/node_id.h"
#include "node/enrol/sponsor.h"
#include "node/health/reach_worker.h"
#include "node/pin/pin_check.h"
#include "node/restart.h"
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

static const struct carried_option carried_options[] = {
	/* With -c, join writes no settings and starts no service. */
	{ "config", .is_path = true, .except = "join" },
	{ "dir", .is_path = true, .is_for_group = true },
	{ .name = nullptr },
};

/* After node_config_export, which may set OPENSSL_CONF. */
static enum err follow_policy(const struct node_config *config, struct complaint *complaint)
{
	struct complaint why = { "" };
	enum err err = config->crypto_policy == CRYPTO_POLICY_HOST ? digest_follow_host(&why)
	                                                           : ERR_OK;
	int line = err == ERR_OK ? 0 : config_find(config->file, "crypto", "policy", NULL, 0);
	return err == ERR_OK ? err
	                     : complain(complaint, err, "%s:%d: [crypto] policy = host: %s",
	                                config->file, line, why.text);
}

static enum err check_witness(const struct node_config *config, const struct command_line *line,
                              struct complaint *complaint)
{
	if (!config->is_witness || !line->word_count ||
	    !command_lists("domain pin found recover restore extract offer token", line->words[0]))
		return ERR_OK;
	return complain(
		complaint, ERR_CONFIG,
		"%s: %s is a witness, and `cratond %s` needs a node with a token; see sites.md",
		config->file, config->name, line->words[0]);
}

/* `domain` and `extract` also take the settings of a spare token, which has no id. */
static int run_with_settings(struct options *options)
{
	const struct command_line *line = &options->line;
	struct node_config config;
	struct complaint complaint = { "" };
	uid_t caller = getuid();
	bool is_domain = line->word_count && command_lists("domain extract", line->words[0]);
	enum err err = (is_domain ? node_config_load_token : node_config_load)(options->config_file,
	                                                                       &config, &complaint);
	if (err != ERR_OK)
		return exit_report(err, &complaint);
	err = node_config_export(config.variables, config.variable_count)
	              ? follow_policy(&config, &complaint)
	              : ERR_NO_MEMORY;
	if (err == ERR_OK)
		err = check_witness(&config, line, &complaint);
	if (err == ERR_OK && !is_domain)
		err = node_id_find(&config, &complaint);
	options->config = &config;
	json_put_text(json_result(), "name", config.name);
	json_put_text(json_result(), "settings_file", config.file);
	int status = err == ERR_OK ? line->command->run(options) : exit_report(err, &complaint);
	options->config = NULL;
	if (!options->is_dry_run)
		command_audit_log(line->words, line->word_count, config.file, caller, status);
	/* with --from, the command's two processes have left their records */
	if (status == EX_OK && !options->domain.from)
		command_audit_record(line->words, line->word_count, &config, caller);
	node_config_release(&config);
	return status;
}

int main(int argc, char **argv)
{
	struct options options;
	if (survey_is_worker(argc, argv))
		return survey_worker_main();
	if (sponsor_is_worker(argc, argv))
		return sponsor_worker_main();
	if (reach_is_worker(argc, argv))
		return reach_worker_main();
	if (pin_check_is_worker(argc, argv))
		return pin_check_serve();
	if (second_token_is_worker(argc, argv))
		return second_token_serve();
	restart_prepare(argv);
	last_error_watch(cratond_program.name);
	if (!arguments_parse(argc, argv, stderr, &options)) {
		json_result_begin(options.domain.is_json);
		json_result_fail(EX_USAGE);
		return EX_USAGE;
	}
	if (command_answer(&cratond_program, &options.line))
		return EX_OK;
	log_to_stderr(LOG_WARN_LINE);

	/* A running node also advises commands for other nodes. */
	if (options.line.word_count)
		advised_command_begin(&cratond_program, carried_options, &options.line);

	struct so_pin_source so_pin = { .file = options.so_pin_file,
		                        .fd = options.so_pin_fd
		                                      ? (int)strtol(options.so_pin_fd, NULL, 10)
		                                      : -1 };
	options.so_pin = options.domain.so_pin = &so_pin;
	json_result_begin(options.domain.is_json);
	int status = options.config_file ? run_with_settings(&options)
	                                 : options.line.command->run(&options);
	secret_destroy(so_pin.held);
	if (status != EX_OK)
		json_result_fail(status);
	return json_result_print() ? status : EX_IOERR;
}
