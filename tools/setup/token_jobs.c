/* The set-up's calls of the vendor's module. Each runs in a worker, with the user and the
 * environment that the node will have. */
#include "backend/domain/ceremony.h"
#include "backend/domain/domain_list.h"
#include "backend/survey/disclosure_trial.h"
#include "common/cryptoki/uri/uri.h"
#include "backend/second/environment.h"
#include "backend/second/second_token.h"
#include "backend/survey/pair_trial.h"
#include "backend/token/answer.h"
#include "backend/token/records.h"
#include "backend/token/module.h"
#include "backend/token/softhsm_files.h"
#include "backend/worker/worker.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/text/format.h"
#include "tools/setup/setup_private.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CALLS_MS 60000
#define GENERATION_MS 600000 /* the domain has an RSA pair */

/* The worker sends it as it is: both sides are the same program. */
struct job_result {
	enum err err;
	struct complaint complaint, warning;
	bool is_pin_wrong, has_domain;
	enum domain_level level;
	struct hex_text domain;
	struct disclosure disclosure;
	char devices[SETUP_DEVICES_MAX][128];
	struct token_list tokens;
	struct requirements_report report; /* its pointers are to static texts */
};

struct token_job {
	const struct setup *setup;
	enum err (*run)(struct token_job *job);
	struct token_config token;
	CK_USER_TYPE user;
	const struct secret *pin; /* the PIN of `user` */
	const char *label;
	bool is_retry, has_result;
	struct job_result result;
};

/* ---- the worker */

static bool become_node_user(const struct setup *setup)
{
	const struct passwd *user = getpwuid(setup->uid);
	return user && initgroups(user->pw_name, user->pw_gid) == 0 && setgid(setup->gid) == 0 &&
	       setuid(setup->uid) == 0 && chdir("/") == 0 && clearenv() == 0 &&
	       setenv("HOME", user->pw_dir, 1) == 0 && setenv("USER", user->pw_name, 1) == 0 &&
	       setenv("LOGNAME", user->pw_name, 1) == 0 &&
	       setenv("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", 1) == 0;
}

/* A second token's module must not find another token by this shell's variables. */
static bool restrict_environment(void)
{
	char **kept = second_environment_create(NULL);
	if (kept)
		environ = kept;
	return kept != NULL;
}

/* The worker of a command that was killed finishes its step, and holds the marker's second byte
 * until then. */
static bool prepare_worker(const struct setup *setup)
{
	struct flock second_byte = {
		.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = 1, .l_len = 1
	};
	bool is_ready = (setup->lock < 0 || fcntl(setup->lock, F_SETLKW, &second_byte) == 0) &&
	                (!setup->is_system || become_node_user(setup)) &&
	                (!setup->is_second || restrict_environment());
	umask(0077);
	return is_ready && node_config_export(setup->variables, setup->variable_count);
}

static void work_on_job(void *context)
{
	struct token_job *job = context;
	struct job_result *result = &job->result;
	if (prepare_worker(job->setup))
		result->err = job->run(job);
	else
		result->err = complain(&result->complaint, ERR_IO,
		                       "cannot act as the node's user: %s", strerror(errno));
	worker_send(TOKEN_WORK_SHORT, result, sizeof *result);
}

/* The backend announces its own steps with shorter messages. */
static void receive_result(void *context, struct cursor message)
{
	struct token_job *job = context;
	if (message.size != sizeof job->result)
		return;
	memcpy(&job->result, message.data, message.size);
	job->has_result = true;
}

/* The backend's advice is for a settings file, which may not exist yet. */
static enum err report_result(struct setup *setup, const struct job_result *result)
{
	bool needs_options = !setup->is_adopted && strstr(result->complaint.text, " in [token]");
	return complain(&setup->complaint, result->err, "%s%s", result->complaint.text,
	                needs_options ? ". This command takes the settings of [token] as --module, "
	                                "--token and --set KEY=VALUE"
	                              : "");
}

static enum err run_job(struct setup *setup, struct token_job *job, int64_t least_ms)
{
	const struct node_config *config = setup->is_adopted ? &setup->config : &setup->given;
	int64_t limit_ms = config->generate_limit_ms > least_ms ? config->generate_limit_ms
	                                                        : least_ms;
	const struct worker_job worker = { .run = work_on_job,
		                           .limits_ms = { limit_ms, limit_ms },
		                           .receive = receive_result,
		                           .context = job };
	struct worker_end end;
	job->setup = setup;
	job->token = (struct token_config){
		.module = setup->module.text,
		.entry_point = config->entry_point,
		.uri = setup->uri,
		.init_arguments = config->init_arguments,
		.wrap_mechanism = config->wrap_mechanism ? config->wrap_mechanism
		                                         : setup->report.wrap_mechanism,
		.pin = setup->pin,
		.sessions_max = 1,
		.is_second = setup->is_second,
	};
	enum err err = worker_run(&worker, &end, &setup->complaint);
	if (err != ERR_OK)
		return err;
	if (job->has_result)
		return job->result.err == ERR_OK ? ERR_OK : report_result(setup, &job->result);

	setup->has_module_failed |= end.outcome != WORKER_KILLED;
	if (end.outcome == WORKER_HUNG)
		return complain(
			&setup->complaint, ERR_TOKEN,
			"%s did not answer within %lld s; check the token with its maker's tool",
			setup->module.text, (long long)limit_ms / 1000);
	return complain(&setup->complaint, ERR_TOKEN,
	                "%s crashed or exited (%s); check the token with its maker's tool",
	                setup->module.text, end.text);
}

/* ---- listing */

static enum err list_tokens(struct token_job *job)
{
	return provision_list_tokens(&job->token, &job->result.tokens, &job->result.complaint);
}

enum err setup_list_tokens(struct setup *setup, struct token_list *out)
{
	struct token_job job = { .run = list_tokens };
	enum err err = run_job(setup, &job, CALLS_MS);
	*out = job.result.tokens;
	return err;
}

/* ---- devices */

/* systemd's private /dev has these. */
static bool is_common_device(const char *path)
{
	static const char *const common[] = { "/dev/null",   "/dev/zero",    "/dev/full",
		                              "/dev/random", "/dev/urandom", "/dev/tty",
		                              "/dev/pts/",   "/dev/console" };
	for (size_t i = 0; i < COUNT(common); i++)
		if (strcmp(path, common[i]) == 0 ||
		    (common[i][strlen(common[i]) - 1] == '/' &&
		     strncmp(path, common[i], strlen(common[i])) == 0))
			return true;
	return false;
}

static void note_devices(struct job_result *result)
{
	size_t count = 0;
	DIR *descriptors = opendir("/proc/self/fd");
	for (const struct dirent *entry;
	     descriptors && count < SETUP_DEVICES_MAX && (entry = readdir(descriptors));) {
		char path[sizeof *result->devices] = "";
		struct stat file;
		long fd = strtol(entry->d_name, NULL, 10);
		if (fd > STDERR_FILENO && fstat((int)fd, &file) == 0 &&
		    (S_ISCHR(file.st_mode) || S_ISBLK(file.st_mode)) &&
		    readlinkat(dirfd(descriptors), entry->d_name, path, sizeof path - 1) > 0 &&
		    !is_common_device(path))
			memcpy(result->devices[count++], path, sizeof path);
	}
	if (descriptors)
		closedir(descriptors);
}

/* ---- PINs */

static enum err try_login(struct token_job *job)
{
	const CK_FLAGS hopeless =
		job->user == CKU_SO
			? CKF_SO_PIN_LOCKED | CKF_SO_PIN_FINAL_TRY | CKF_SO_PIN_TO_BE_CHANGED
			: CKF_USER_PIN_LOCKED | CKF_USER_PIN_FINAL_TRY | CKF_USER_PIN_TO_BE_CHANGED;
	struct complaint *complaint = &job->result.complaint;
	struct module module;
	CK_SESSION_HANDLE session;
	enum err err = module_open(&job->token, &module, complaint);
	if (err != ERR_OK)
		return err;
	err = module_session(&module, &session, complaint);
	if (err == ERR_OK)
		err = module_login(&module, session, job->user, job->pin, complaint);
	note_devices(&job->result);
	job->result.is_pin_wrong = err == ERR_CONFIG && !(module.info.flags & hopeless);
	job->result.report.token = module.info;
	module_close(&module);
	return err;
}

enum err setup_try_pin(struct setup *setup, CK_USER_TYPE user, const struct secret *pin,
                       bool *is_wrong)
{
	struct token_job job = { .run = try_login, .user = user, .pin = pin };
	enum err err = run_job(setup, &job, CALLS_MS);
	*is_wrong = job.result.is_pin_wrong;
	if (err == ERR_OK)
		setup->login_token = job.result.report.token;
	memcpy(setup->devices, job.result.devices, sizeof setup->devices);
	return err;
}

static enum err try_without_login(struct token_job *job)
{
	struct module module;
	enum err err = module_open(&job->token, &module, &job->result.complaint);
	if (err != ERR_OK)
		return err;

	if (module.info.flags & CKF_LOGIN_REQUIRED)
		err = complain(&job->result.complaint, ERR_CONFIG,
		               "the token %s needs a login; leave out --resident-no-pin",
		               uri_redact(job->token.uri).text);
	note_devices(&job->result);
	module_close(&module);
	return err;
}

enum err setup_try_without_pin(struct setup *second)
{
	struct token_job job = { .run = try_without_login };
	enum err err = run_job(second, &job, CALLS_MS);
	memcpy(second->devices, job.result.devices, sizeof second->devices);
	return err;
}

/* ---- what the token can do */

static enum err try_requirements(struct token_job *job)
{
	const struct requirements_task task = { .token = &job->token, .so_pin = job->pin };
	requirements_try(&task, &job->result.report);
	return ERR_OK;
}

enum err setup_try_requirements(struct setup *setup, unsigned trials)
{
	struct token_job job = { .run = try_requirements,
		                 .pin = setup->so_pin->held,
		                 .result.report = setup->report };
	for (unsigned id = 0; id < REQUIREMENT_COUNT; id++) {
		enum finding_result *result = &job.result.report.findings[id].result;
		*result = trials & (1u << id)       ? FINDING_NONE
		          : *result == FINDING_NONE ? FINDING_SKIPPED
		                                    : *result;
	}
	enum err err = run_job(setup, &job, GENERATION_MS);
	setup->report = job.result.report;
	return err;
}

static enum err try_pairs(struct token_job *job)
{
	return pair_trial_run(&job->token, &job->result.warning, &job->result.complaint);
}

/* A node copes with a module that crashes at some keys, so a failure here stops nothing. */
void setup_try_pairs(struct setup *setup)
{
	struct token_job job = { .run = try_pairs };
	(void)run_job(setup, &job, CALLS_MS); /* the trial only serves a warning */
	setup->pair_warning = job.result.warning;
}

static enum err try_disclosure(struct token_job *job)
{
	return disclosure_trial_run(&job->token, &job->result.disclosure, &job->result.complaint);
}

/* The node reports a test that has failed, so a failure here stops nothing. */
struct disclosure setup_try_disclosure(struct setup *setup)
{
	struct token_job job = { .run = try_disclosure,
		                 .result.disclosure.flags = DISCLOSURE_UNTESTED };
	(void)run_job(setup, &job, CALLS_MS); /* the result keeps DISCLOSURE_UNTESTED */
	return job.result.disclosure;
}

static enum err try_second(struct token_job *job)
{
	const struct second_token_config config = { .token = job->token,
		                                    .environment = (const char *const *)environ,
		                                    .answer_limit_ms = CALLS_MS };
	struct second_token *token = NULL;
	enum err err = second_token_open(&config, &token, &job->result.complaint);
	if (err != ERR_OK)
		return err;

	struct key_source *source = second_token_source(token);
	struct source_description description = { .mechanisms = NULL };
	CK_RV rv = source->ops->describe(source, source->ops->get_generation(source), &description);
	job->result.report.description.is_hardware = description.is_hardware;
	free(description.mechanisms);
	second_token_destroy(token);

	if (rv == CKR_OK)
		return ERR_OK;
	return complain(&job->result.complaint, ERR_TOKEN,
	                "the token %s fails after the login: %s; check it with its maker's tool",
	                uri_redact(job->token.uri).text, answer_describe(rv).text);
}

enum err setup_try_second(struct setup *second)
{
	struct token_job job = { .run = try_second };
	enum err err = run_job(second, &job, CALLS_MS);
	second->report = job.result.report;
	return err;
}

/* ---- what the token holds */

static enum err read_cluster_record(struct token_job *job, struct id *cluster)
{
	struct token *token = NULL;
	enum err err = token_load(&job->token, &token, &job->result.complaint);
	if (err == ERR_OK)
		err = token_reopen(token, true, &job->result.complaint);
	if (err == ERR_OK && (job->setup->is_founder || job->setup->is_spare) &&
	    job->result.has_domain)
		/* as at a start, a token that keeps no record may found */
		(void)cluster_record_open(token, true, cluster, &(struct complaint){ "" });
	if (err == ERR_OK) {
		note_devices(&job->result);
		job->result.report.token = token_info(token);
	}
	token_close(token);
	return err;
}

static enum err inspect_token(struct token_job *job)
{
	struct job_result *result = &job->result;
	struct id cluster = { { 0 } };
	char text[ID_TEXT_SIZE];
	/* An enrolment stores the pair last, and only --new-domain repeats it for that. */
	const struct setup_options *options = job->setup->options;
	bool needs_pair = !options->is_settings_only && !options->is_new_domain;
	enum err err = job->is_retry ? domain_discard_incomplete(&job->token, needs_pair,
	                                                         &result->complaint)
	                             : ERR_OK;
	if (err != ERR_OK)
		return err;
	err = domain_look(&job->token, &result->level, &result->complaint);
	result->has_domain = err == ERR_OK;
	if (err == ERR_OK || err == ERR_NOT_FOUND)
		err = read_cluster_record(job, &cluster);
	else if (job->setup->is_spare)
		(void)read_cluster_record(job,
		                          &cluster); /* only for the token's serial in the result */
	if (err != ERR_OK || id_is_zero(&cluster))
		return err;
	cluster_record_text(&cluster, text);
	if (job->setup->is_spare)
		return complain(&result->complaint, ERR_REFUSED,
		                "the token %s has served a node (cluster id %s); take another "
		                "token. If that node was removed, "
		                "`craton spare add` registers its token as it is",
		                uri_redact(job->token.uri).text, text);
	return complain(&result->complaint, ERR_REFUSED,
	                "the token %s has served in a cluster (id %s), and founds no second one. "
	                "If that cluster runs, "
	                "use `cratond join`. To restore it from a backup, add --settings-only and "
	                "then run `cratond -c FILE restore BACKUP`. For a new cluster, take "
	                "another token",
	                uri_redact(job->token.uri).text, text);
}

static struct path name_token(const struct setup *setup)
{
	return path_format("%s\n%s\n", setup->module.text, setup->uri);
}

enum err setup_note_empty_token(struct setup *setup)
{
	struct path token = name_token(setup);
	if (setup->has_domain || setup->options->is_settings_only)
		return ERR_OK;
	return setup_write(setup, setup_marker(setup, "domain"), token.text, strlen(token.text),
	                   0600, false);
}

enum err setup_inspect_token(struct setup *setup)
{
	struct token_job job = { .run = inspect_token,
		                 .is_retry =
		                         strcmp(setup_read_note(setup, "domain.unfinished").text,
		                                name_token(setup).text) == 0 };
	enum err err = run_job(setup, &job, CALLS_MS);
	setup->has_domain = job.result.has_domain;
	setup->report.token = job.result.report.token;
	memcpy(setup->devices, job.result.devices, sizeof setup->devices);
	if (!setup->has_domain || (setup->options->is_new_domain && setup->options->has_level))
		return err;

	if (err == ERR_OK && setup->options->has_level && job.result.level < setup->level)
		return complain(&setup->complaint, ERR_CONFIG,
		                "token %s has domain keys at the lower level %s, which it would "
		                "keep; leave out --level, or take another token",
		                setup_describe_token(setup).text,
		                domain_level_name(job.result.level));
	setup->level = job.result.level;
	return err;
}

static enum err expect_no_domain(struct token_job *job)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin_as_user(&job->token, NULL, &ceremony, &job->result.complaint);
	if (err == ERR_OK)
		err = ceremony_expect_no_domain(&ceremony, &job->result.complaint);
	ceremony_end(&ceremony);
	return err;
}

enum err setup_expect_no_domain(struct setup *setup)
{
	struct token_job job = { .run = expect_no_domain };
	return run_job(setup, &job, CALLS_MS);
}

/* Checks the keys of the domain `id`, or with NULL those of the newest, and reports its id. */
static enum err open_domain(struct token_job *job, const uint8_t *id)
{
	struct token *token = NULL;
	struct domain *domain = NULL;
	enum err err = token_open(&job->token, &token, &job->result.complaint);
	if (err == ERR_OK)
		err = domain_open_id(token, id, &domain, &job->result.complaint);
	if (err == ERR_OK)
		job->result.domain = hex_format(domain_id(domain), DOMAIN_ID_SIZE);
	domain_close(domain);
	token_close(token);
	return err;
}

static enum err find_spare_domain(struct token_job *job)
{
	struct domain_list list;
	const struct domain_entry *entry = NULL;
	enum err err = domain_list_load(&job->token, &list, &job->result.complaint);
	if (err != ERR_OK)
		return err;

	if (domain_list_match(&list, job->setup->options->spare_domain, &entry, NULL) != ERR_OK ||
	    !entry->is_complete)
		return ERR_OK;

	job->result.has_domain = true;
	return open_domain(job, entry->id);
}

enum err setup_verify_spare(struct setup *setup)
{
	struct token_job job = { .run = find_spare_domain };
	enum err err = run_job(setup, &job, CALLS_MS);
	setup->is_enrolled = job.result.has_domain;
	if (err != ERR_OK || setup->is_enrolled || setup->options->is_new_domain)
		return err;

	return complain(
		&setup->complaint, ERR_CONFIG,
		"the token %s holds the domain keys of another cluster, or former ones of "
		"this cluster, and keeps them. If the domain keys were replaced, repeat the "
		"command with --new-domain; otherwise take another token",
		uri_redact(setup->uri).text);
}

/* ---- changes */

static enum err create_domain(struct token_job *job)
{
	struct complaint why = { "" };
	enum err err = domain_create(&job->token, job->pin, &job->result.complaint);
	if (err == ERR_OK && domain_add_pair(&job->token, job->pin, &why) != ERR_OK)
		fprintf(stderr,
		        "cratond: unextractable secret keys of more than 64 bytes whose length is "
		        "no multiple of eight may be refused: %s\n",
		        why.text);
	return err == ERR_OK ? open_domain(job, NULL) : err;
}

static enum err create_founder_domain(struct setup *setup)
{
	struct token_job job = { .run = create_domain,
		                 .pin = setup->level == DOMAIN_TRUSTED ? setup->so_pin->held
		                                                       : NULL };
	if (!setup->is_founder)
		return ERR_OK;
	fprintf(stderr,
	        setup->has_domain
	                ? "The token holds domain keys already; the cluster will use them.\n"
	                : "Creating the domain keys in the token.\n");
	if (setup->has_domain)
		return ERR_OK;
	enum err err = run_job(setup, &job, GENERATION_MS);
	return err == ERR_OK ? setup_write_note(setup, NOTE_DOMAIN, job.result.domain.text) : err;
}

enum err setup_create_domain(struct setup *setup)
{
	enum err err = create_founder_domain(setup);
	if (err != ERR_OK)
		return err;

	/* This also covers keys that an interrupted `init` or `join` has stored. */
	return softhsm_sync_folder(setup_find_softhsm_tokens(setup).text, &setup->complaint);
}

static enum err discard_domain(struct token_job *job)
{
	return unused_discard_domain(job->setup, &job->token, &job->result.complaint);
}

enum err setup_discard_domain(struct setup *setup)
{
	struct token_job job = { .run = discard_domain };
	return run_job(setup, &job, GENERATION_MS);
}

static enum err create_token(struct token_job *job)
{
	return provision_create_token(&job->token, job->label, job->pin, &job->result.complaint);
}

enum err setup_create_token(struct setup *setup, const char *label, const struct secret *so_pin)
{
	struct token_job job = { .run = create_token, .label = label, .pin = so_pin };
	return run_job(setup, &job, CALLS_MS);
}

/* Root does not write into a folder that the node's user controls. */
static enum err make_token_folder(struct token_job *job)
{
	const char *folder = job->setup->softhsm_tokens.text;
	if (file_make_folder(folder, 0700) == ERR_OK)
		return ERR_OK;
	return complain(&job->result.complaint, ERR_IO,
	                "%s: cannot be created by the node's user: %s", folder,
	                file_strerror(errno));
}

enum err setup_make_token_folder(struct setup *setup)
{
	struct token_job job = { .run = make_token_folder };
	return run_job(setup, &job, CALLS_MS);
}

static enum err clear_token_folder(struct token_job *job)
{
	const char *folder = job->setup->softhsm_tokens.text;
	struct path aside = path_format("%s.old-%lld", folder, (long long)clock_wall_ms());
	if (rmdir(folder) != 0 && file_rename(folder, aside.text) == ERR_OK)
		fprintf(stderr, "%s held no usable token, and was moved to %s.\n", folder,
		        aside.text);
	return make_token_folder(job);
}

enum err setup_clear_token_folder(struct setup *setup)
{
	struct token_job job = { .run = clear_token_folder };
	return run_job(setup, &job, CALLS_MS);
}
