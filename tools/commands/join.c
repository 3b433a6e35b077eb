/* Two processes (detach.h). The child runs as the service's user: it enrols the token, and then is
 * the node. The parent stores the files that the host gets for a join code, because their folder
 * may be root's. */
#include "tools/commands/commands_private.h"
#include "common/base/child.h"
#include "common/base/crypto/join_code.h"
#include "common/base/log/log.h"
#include "common/base/state/unconverted.h"
#include "common/base/text/format.h"
#include "tools/commands/detach.h"
#include "tools/commands/replace/old_states.h"
#include "tools/setup/former_state.h"
#include "node/config/config_private.h"
#include "node/config/service_user.h"
#include "node/daemon/node_id.h"
#include "node/enrol/applicant.h"
#include "node/node.h"
#include "node/node_secrets.h"
#include "node/restart.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct join {
	struct node_config *config;
	struct so_pin_source *so_pin_source;
	struct join_terms terms;
	bool uses_code;
	struct detach_link *link;
	struct secret *cluster_secret, *pin, *so_pin;
	struct tls *tls;
	struct applicant applicant;
	struct complaint complaint;
};

/* ---- the parent */

static enum err store_grant(void *context, const struct bytes *message, struct complaint *complaint)
{
	const struct join *join = context;
	struct enrol_grant grant;
	if (!join->uses_code || enrol_grant_parse(message, &grant) != ERR_OK)
		return ERR_MALFORMED;
	return host_files_store(join->config, &grant, complaint);
}

/* ---- the enrolment */

/* The id comes first: a host that has all its files is not given a code again, and needs the id to
 * start. */
static enum err keep_membership(void *context, uint64_t id, const struct bytes *message,
                                struct complaint *complaint)
{
	struct join *join = context;
	struct enrol_grant grant;
	enum err err = node_id_keep(join->config, id, complaint);
	if (err != ERR_OK || !message)
		return err;
	err = detach_call(join->link, message, complaint);
	if (err == ERR_OK)
		err = enrol_grant_parse(message, &grant);
	return err == ERR_OK ? host_files_update_config(join->config, &grant, complaint) : err;
}

static enum err start_listening(struct join *join)
{
	if (join->uses_code)
		return applicant_listen_with_code(&join->applicant, &join->complaint);
	enum err err = node_load_cluster_secret(join->config, &join->cluster_secret,
	                                        &join->complaint);
	if (err == ERR_OK)
		err = node_load_tls(join->config, &join->tls, &join->complaint);
	join->applicant.tls = join->tls;
	return err == ERR_OK
	               ? applicant_listen(&join->applicant, join->cluster_secret, &join->complaint)
	               : err;
}

/* Craton brings no keys into a token at level adopted, so such a token joins as it is. */
static void keep_level(struct join *join)
{
	join->terms.level = applicant_find_level(&join->applicant, join->terms.level);
	if (join->terms.level == DOMAIN_ADOPTED)
		join->applicant.is_enrolled = true;
}

static enum err prepare_token(struct join *join)
{
	enum err err = node_load_token_pin(join->config, &join->pin, &join->complaint);
	if (err != ERR_OK)
		return err;
	const struct token_config token = node_config_token(join->config, join->pin);
	detach_show_wait(join->link, "opening the token");
	err = applicant_inspect_token(&join->applicant, &token, &join->complaint);
	detach_show_wait(join->link, "");
	if (err == ERR_OK && !join->terms.has_level)
		keep_level(join);
	if (err != ERR_OK || join->applicant.is_enrolled)
		return err;
	err = domain_warn_of_pairs(join->config, &token, &join->complaint);
	if (err == ERR_OK)
		err = domain_find_disclosure(join->config, &token, join->terms.level,
		                             &join->applicant.reveals_keys, &join->complaint);
	if (err != ERR_OK)
		return err;
	err = join->terms.level == DOMAIN_TRUSTED ? so_pin_load(join->config, join->so_pin_source,
	                                                        &join->so_pin, &join->complaint)
	                                          : ERR_OK;
	if (err != ERR_OK)
		return err;
	detach_show_wait(join->link, "making a transport key in the token");
	return applicant_begin(&join->applicant, &token, join->so_pin, join->terms.level,
	                       &join->complaint);
}

/* The address for `craton member add`, as far as this host knows it. */
static void guess_address(const struct node_config *config, char text[ADDRESS_TEXT_SIZE])
{
	struct address address = { .host = "HOST", .port = config->raft_listen.port };
	gethostname(address.host, sizeof address.host - 1);
	if (config_find_address(config, NULL, text, NULL) != ERR_OK)
		address_text(&address, text);
}

static enum err show_code(struct join *join)
{
	char code[JOIN_CODE_TEXT_SIZE], line[JOIN_CODE_TEXT_SIZE + 16], address[ADDRESS_TEXT_SIZE],
		fingerprint[ENROL_FINGERPRINT_TEXT_SIZE];
	enum err err = applicant_create_code(&join->applicant, &join->complaint);
	if (err != ERR_OK)
		return err;
	guess_address(join->config, address);
	fprintf(stderr,
	        "On the administrator's machine, run this with the address at which the other "
	        "nodes reach this host:\n\n"
	        "    craton member add %s --address %s\n\n"
	        "If this host takes the place of a dead member of that name, run instead:\n\n"
	        "    craton member replace %s --address %s\n\n"
	        "It asks for this code, which is secret and valid while this command waits:\n\n",
	        join->config->name, address, join->config->name, address);
	join_code_format(join->applicant.code, code);
	int size = snprintf(line, sizeof line,
	                    json_result_is_wanted() ? "{\"code\":\"%s\"}\n" : "%s\n", code);
	/* stdio and jansson would keep a copy */
	bool is_shown = TEMP_FAILURE_RETRY(write(STDOUT_FILENO, line, (size_t)size)) == size;
	secret_wipe(code, sizeof code);
	secret_wipe(line, sizeof line);
	fprintf(stderr, "\n");
	enrol_format_fingerprint(&join->applicant.request, fingerprint);
	if (!join->applicant.is_enrolled)
		fprintf(stderr,
		        "cratond: for approvers, if the cluster has any: transport key SHA-256 "
		        "%s\n",
		        fingerprint);
	fprintf(stderr, "cratond: for approvers, if the cluster has any: TLS key SHA-256 %s\n",
	        hex_format(join->applicant.tls_key_hash, SHA256_SIZE).text);
	detach_show_wait(join->link, "waiting for a call of the cluster");
	return is_shown
	               ? ERR_OK
	               : complain(&join->complaint, ERR_IO, "the code cannot be written to stdout");
}

static void show_fingerprint(struct join *join)
{
	char text[512];
	enrol_format_fingerprint(&join->applicant.request, text);
	if (!join->applicant.is_enrolled)
		fprintf(stderr,
		        "Fingerprint of the transport key of this node's token, which the "
		        "administrator is asked for:\n\n    %s\n\n",
		        text);
	snprintf(text, sizeof text,
	         "waiting for a call of the cluster. On the administrator's machine: craton member "
	         "add %s --address HOST:PORT, where HOST:PORT is where the other nodes reach "
	         "[raft] listen = %s. For a dead member of that name, use `member replace` in "
	         "place of `member add`",
	         join->config->name, join->config->raft_listen_text);
	detach_show_wait(join->link, text);
}

static enum err await_admission(struct join *join)
{
	struct complaint shown = { "" };
	enum err err;
	while ((err = applicant_answer_call(&join->applicant, -1, DEADLINE_NEVER,
	                                    &join->complaint)) != ERR_OK &&
	       !join->applicant.has_failed)
		applicant_show_complaint(&join->complaint, &shown);
	return err;
}

static enum err enrol_host(struct join *join)
{
	struct node_config *config = join->config;
	config->id = 0; /* [node] id and [founder] may be left from a node that was here before */

	enum err err = ERR_OK;
	if (former_state_is_rejoining(config))
		err = former_state_copy_tls(config, &join->complaint);
	if (err == ERR_OK)
		err = (join->uses_code ? node_config_try_host : node_config_try)(config,
		                                                                 &join->complaint);
	if (err == ERR_OK)
		err = state_folder_lock(config->state_folder, &config->locked_folder,
		                        &join->complaint);
	if (err == ERR_OK)
		err = start_listening(join);
	if (err == ERR_OK)
		err = config->is_witness ? ERR_OK : prepare_token(join);
	if (err == ERR_OK && join->uses_code)
		err = show_code(join);
	else if (err == ERR_OK)
		show_fingerprint(join);
	return err == ERR_OK ? await_admission(join) : err;
}

static enum err become_member(struct join *join)
{
	join->applicant = (struct applicant){ .config = join->config,
		                              .is_new_domain = join->terms.is_new_domain,
		                              .keep = keep_membership,
		                              .context = join,
		                              .is_enrolled = join->config->is_witness };
	enum err err = enrol_host(join);
	applicant_end(&join->applicant);
	tls_destroy(join->tls);
	secret_destroy(join->so_pin);
	secret_destroy(join->pin);
	secret_destroy(join->cluster_secret);
	return err;
}

/* ---- the node */

static void show_wait(void *context, const char *text)
{
	struct join *join = context;
	detach_show_wait(join->link, text);
}

static void show_failure(void *context, const char *text)
{
	struct join *join = context;
	detach_show_line(join->link, text);
}

static void detach_node(void *context)
{
	struct join *join = context;
	struct complaint why = { "" };
	if (takeover_offer(join->config, &why) != ERR_OK)
		log_warn("node", "takeover not prepared reason=\"%s\"", why.text);
	detach_complete(join->link);
}

/* A state folder with an id was enrolled before, unless files are still missing. */
static int run_child(void *context, struct detach_link *link)
{
	struct join *join = context;
	struct node_config *config = join->config;
	const struct daemon_events events = {
		.waits = show_wait, .fails = show_failure, .serves = detach_node, .context = join
	};
	char *arguments[] = { "cratond", "-c", config->file, "--background", NULL };
	join->link = link;
	enum err err = service_user_become(config, join->so_pin_source, &join->complaint);
	detach_tie(link);
	if (err == ERR_OK && (join->uses_code || (!config->has_joined &&
	                                          !state_folder_is_claimed(config->state_folder))))
		err = become_member(join);
	else if (err == ERR_OK && config->has_joined)
		fprintf(stderr,
		        "%s was enrolled before, and needs no code. If `craton member add %s` or "
		        "`member replace` has not finished, repeat it.\n",
		        config->name, config->name);
	if (err == ERR_OK && !takeover_redirect_output(config))
		err = complain(&join->complaint, ERR_IO,
		               "%s/" BACKGROUND_LOG_FILE ": cannot be written: %s",
		               config->state_folder, strerror(errno));
	if (err != ERR_OK)
		return exit_report(err, &join->complaint);
	restart_prepare(arguments);
	return daemon_run(config, &events);
}

/* ---- the command */

static int compare_former_states(void *context)
{
	struct node_config *config = context;
	struct so_pin_source no_pin = { .fd = -1 };
	struct complaint why = { "" };
	enum err err = service_user_become(config, &no_pin, &why);
	if (err != ERR_OK)
		return exit_report(err, &why);

	struct buf lines;
	buf_init(&lines, UNCONVERTED_SIZE_MAX);
	old_states_warn(config, &lines);

	if (unconverted_write(config->state_folder, &lines) != ERR_OK)
		err = complain(&why, ERR_IO, "%s cannot be written: %s", config->state_folder,
		               strerror(errno));
	buf_finish(&lines);
	return exit_report(err, &why);
}

static void list_state(void *list, const char *folder)
{
	json_append(list, json_from_text(folder));
}

/* The comparison writes files as the node's user. It runs in a child, because this process still
 * needs its own rights. */
void join_check_former_states(struct node_config *config)
{
	json_t *list = json_result_list("unconverted_states");
	struct path last = former_state_find(config);
	if (!*last.text)
		return;

	if (child_run(&(struct child){ .run = compare_former_states, .context = config }) == 0) {
		unconverted_visit(config->state_folder, list_state, list);
		return;
	}

	list_state(list, last.text);
	fprintf(stderr,
	        "cratond: warning: %s was not checked for changes that the cluster lacks; repeat "
	        "this command\n",
	        last.text);
}

static int join_and_detach(struct join *join)
{
	struct node_config *config = join->config;
	if (takeover_find(config))
		return 0;

	join->uses_code = !state_folder_is_claimed(config->state_folder) &&
	                  host_files_are_missing(config);
	enum err err = join->uses_code ? host_files_check_folders(config, &join->complaint)
	                               : ERR_OK;
	if (err != ERR_OK)
		return exit_report(err, &join->complaint);

	return detach_run(
		&(struct detach_job){ .run = run_child, .serve = store_grant, .context = join });
}

int join_run(struct node_config *config, struct so_pin_source *so_pin,
             const struct join_terms *terms)
{
	struct join join = { .config = config, .so_pin_source = so_pin, .terms = *terms };
	enum err err = terms->is_again ? former_state_begin_rejoin(config, &join.complaint)
	                               : ERR_OK;
	if (err != ERR_OK)
		return exit_report(err, &join.complaint);

	int status = join_and_detach(&join);
	if (status != 0)
		return status;

	former_state_end_rejoin(config);
	return 0;
}
