/* The order of the steps. A marker in the node's folder tells an unfinished set-up, which is
 * continued, from a finished one, which is left alone. */
#include "common/base/array.h"
#include "common/base/state/state_folder.h"
#include "common/base/text/json_result.h"
#include "node/daemon/daemon.h"
#include "node/daemon/node_id.h"
#include "tools/setup/former_state.h"
#include "tools/setup/setup_private.h"
#include "store/cluster/cluster_setting.h"
#include "common/pki/authority_note.h"
#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

enum err setup_run_steps(struct setup *setup, setup_step *const *steps)
{
	enum err err = ERR_OK;
	for (; err == ERR_OK && *steps; steps++)
		err = (*steps)(setup);
	return err;
}

bool setup_is_member(const struct setup *setup)
{
	return setup->config.file &&
	       (setup->config.has_joined || state_folder_is_claimed(setup->config.state_folder));
}

/* ---- a host that was a member before */

static enum err set_state_aside(struct setup *setup)
{
	if (!setup_is_member(setup))
		return ERR_OK;
	return former_state_set_aside(&setup->config, &setup->complaint);
}

/* A repeated --again must not set aside the state of the new member, so the marker gets a byte. */
static enum err note_again(struct setup *setup)
{
	return ftruncate(setup->lock, 1) == 0
	               ? ERR_OK
	               : complain(&setup->complaint, ERR_IO, "%s: cannot be written: %s",
	                          setup->folder.text, strerror(errno));
}

static bool has_joined_again(const struct setup *setup)
{
	struct stat marker;
	return setup->lock >= 0 && fstat(setup->lock, &marker) == 0 && marker.st_size > 0;
}

/* The cluster may have revoked the old key, or have another secret after a restore. The state goes
 * last: until then a repeated command comes here again. The marker of an empty token goes too,
 * because it permits the removal of keys with which the node may have served since. */
static enum err retire_node(struct setup *setup)
{
	const struct path files[] = { setup_marker(setup, "address"),
		                      setup_marker(setup, "domain") };
	static setup_step *const steps[] = { setup_remove_founder, set_state_aside,     setup_begin,
		                             note_again,           setup_read_settings, NULL };

	enum err err = former_state_check(&setup->config, &setup->complaint);
	if (err != ERR_OK)
		return err;

	setup_stop_node(setup);
	err = former_state_set_credentials_aside(&setup->config, &setup->complaint);
	for (size_t i = 0; err == ERR_OK && i < COUNT(files); i++)
		err = setup_rename(setup, files[i], path_format("%s.old", files[i].text));
	return err == ERR_OK ? setup_run_steps(setup, steps) : err;
}

/* ---- what this host has already */

static enum err check_new_node(struct setup *setup)
{
	struct state_ids ids = { 0 };
	/* The later steps report a folder that cannot be read. */
	(void)state_folder_ids(setup->state.text, setup->name, &ids, &(struct complaint){ "" });
	if (!ids.given && !state_folder_is_claimed(setup->state.text))
		return ERR_OK;
	return complain(&setup->complaint, ERR_CONFIG,
	                "%s holds the state of a node, but %s is missing; nothing was changed. Put "
	                "that file back, move the "
	                "folder away, or choose another --name",
	                setup->state.text, setup->file.text);
}

static struct path format_next_command(const struct setup *setup)
{
	if (setup->is_init)
		return path_format("domain create");
	return path_format("join%s%s", setup_is_member(setup) ? " --again" : "",
	                   setup->options->is_new_domain ? " --new-domain" : "");
}

static enum err refuse_settings(struct setup *setup)
{
	if (!setup_owns_settings(setup))
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s was written by hand, and was not changed. Go on with `cratond "
		                "-c %s %s`, or choose another --name",
		                setup->file.text, shell_word_quote(setup->file.text).text,
		                format_next_command(setup).text);
	return complain(&setup->complaint, ERR_CONFIG,
	                "%s is set up in %s, but is no member of a cluster; nothing was changed. "
	                "To add it to a running cluster, "
	                "use `cratond join`; to continue a lost one, `cratond restore`; for a new "
	                "one, another --name",
	                setup->name, setup->folder.text);
}

static bool has_changed_files(const struct setup *setup)
{
	return setup->has_changed_softhsm || setup->has_changed_usb;
}

static void print_running(const struct setup *setup)
{
	const char *state = setup->is_witness ? "is a witness" : "serves";
	if (setup->has_systemd)
		printf("%s %s, as cratond@%s.service. Its settings are in %s.\n", setup->name,
		       state, setup->name, setup->file.text);
	else
		printf("%s %s, as process %ld in the background, and logs to %s/cratond.log.\nTo "
		       "run it in the foreground or from a service manager: %s\n",
		       setup->name, state, (long)takeover_find(&setup->config),
		       setup->config.state_folder, setup_format_start(setup).text);
}

static void print_resident_steps(const struct setup *setup)
{
	if (setup->config.offer_count) {
		printf("\nThe node has kept its offers; `cratond -c %s offers` shows their keys.\n",
		       shell_word_quote(setup->file.text).text);
		return;
	}
	if (!setup->config.resident.module && !*setup->pair_warning.text)
		return;

	printf("\nTo let a slot use a key that is in the token, run this on each node that holds "
	       "it:\n");
	printf("    %scratond -c %s offer 'pkcs11:object=KEY' --slot LABEL\n", setup_format_sudo(),
	       shell_word_quote(setup->file.text).text);
	printf("Then, as an administrator:\n    craton key attach KEY --slot LABEL\n");
}

static enum err add_second_token(struct setup *setup)
{
	enum err err = setup_forbid_copying(setup);
	if (err == ERR_OK)
		err = setup_add_second(setup);
	if (err != ERR_OK)
		return err;

	printf("Added the second token.\n");
	print_running(setup);
	print_resident_steps(setup);
	return ERR_OK;
}

static enum err report_finished(struct setup *setup)
{
	if (setup_compare_grace(setup) != ERR_OK)
		return ERR_CONFIG;
	if (setup_needs_second(setup))
		return add_second_token(setup);

	const char *option = setup_compare_settings(setup);
	if (setup_is_member(setup) && setup_needs_move(setup))
		return setup_run_steps(
			setup, (setup_step *const[]){ setup_begin_move, setup_forbid_copying,
		                                      setup_allow_usb, setup_start_node,
		                                      setup_finish_move, NULL });
	if (setup->options->is_new_domain && !setup_is_running(setup))
		return complain(
			&setup->complaint, ERR_CONFIG,
			"%s has the state of a member; nothing was changed. If that state is "
			"from before the domain keys were replaced, add --again, which moves "
			"it aside. Otherwise start the node: %s",
			setup->name, setup_format_start(setup).text);
	if (option)
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s is set up already, with another %s; nothing was changed. Edit "
		                "%s, or choose another --name",
		                setup->name, option, setup->file.text);

	enum err err = setup_check_member_state(setup);
	if (err == ERR_OK)
		err = setup_forbid_copying(setup);
	if (err == ERR_OK)
		err = setup_allow_usb(setup);
	if (err != ERR_OK)
		return err;

	printf("%s is set up already, in %s; nothing %swas changed.\n", setup->name,
	       setup->folder.text, has_changed_files(setup) ? "else " : "");
	if (!setup_is_member(setup) || setup_is_running(setup))
		return ERR_OK;
	printf("It does not run. Start it with: %s\n", setup_format_start(setup).text);
	if (!setup->is_init)
		printf("If the cluster has removed it since it stopped, repeat this command with "
		       "--again.\n");
	return ERR_OK;
}

/* Sets is_finished if nothing is left to do. */
static enum err examine_node(struct setup *setup)
{
	bool is_again = setup->options->is_again && !setup->is_init && !has_joined_again(setup);
	if (is_again && setup_is_member(setup) && !setup->is_resumed && setup_is_running(setup))
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s runs; nothing was changed. Run `craton member remove %s` "
		                "first, or stop it",
		                setup->name, setup->name);
	bool is_former = setup_is_member(setup) ? node_id_is_removed(&setup->config) || is_again
	                                        : !setup->is_resumed;
	if (is_former && !setup->is_init && setup_owns_settings(setup))
		return retire_node(setup);
	if (setup->is_resumed)
		return ERR_OK;
	if (is_former && (setup_is_member(setup) || !setup->options->is_settings_only))
		return refuse_settings(setup);
	setup->is_finished = true;
	return report_finished(setup);
}

static enum err examine_host(struct setup *setup)
{
	setup->is_resumed = path_exists(setup_marker(setup, setup->command));
	enum err err = setup->is_resumed ? setup_begin(setup) : ERR_OK;
	if (err != ERR_OK || !path_exists(setup->file))
		return err == ERR_OK ? check_new_node(setup) : err;
	return setup_run_steps(setup,
	                       (setup_step *const[]){ setup_read_settings, setup_compare_addresses,
	                                              examine_node, NULL });
}

/* ---- --keep-destroyed. The node founds the cluster with the default period, and gets another one
 * once it serves. */

static enum err check_grace(struct setup *setup)
{
	const char *text = setup->options->keep_destroyed;
	uint64_t period_ms;
	if (!text)
		return ERR_OK;

	if (setup->options->is_settings_only)
		return complain(&setup->complaint, ERR_CONFIG,
		                "--settings-only creates no cluster, and a restored one has the "
		                "period of its backup; "
		                "leave out --keep-destroyed");
	return cluster_setting_check(&cluster_settings[SETTING_KEEP_DESTROYED], text, &period_ms,
	                             &setup->complaint);
}

static enum err set_grace(struct setup *setup)
{
	const char *text = setup->options->keep_destroyed;
	if (!text)
		return ERR_OK;
	return setup_set_cluster(setup, cluster_settings[SETTING_KEEP_DESTROYED].name, text);
}

/* ---- the node's files */

/* The unit loads this file as a credential, and would not start without it. */
static enum err write_empty_pin(struct setup *setup)
{
	struct path file = setup_file(setup, "token.pin");
	return setup->has_systemd && !path_exists(file)
	               ? setup_write(setup, file, "", 0, 0600, false)
	               : ERR_OK;
}

static enum err prepare_witness(struct setup *setup, bool keeps_settings)
{
	static setup_step *const choose[] = { setup_choose_addresses, setup_check_settings,
		                              setup_begin, setup_write_settings, NULL };
	static setup_step *const write[] = { setup_adopt_settings, write_empty_pin,
		                             setup_write_certificates, NULL };
	enum err err = keeps_settings ? ERR_OK : setup_run_steps(setup, choose);
	return err == ERR_OK ? setup_run_steps(setup, write) : err;
}

static enum err choose_tokens(struct setup *setup)
{
	static setup_step *const steps[] = {
		setup_choose_token,
		setup_check_authority_token,
		setup_check_second,
		setup_check_settings,
		setup_create_softhsm,
		setup_check_token,
		NULL,
	};

	enum err err = setup_run_steps(setup, steps);
	if (err != ERR_OK && setup_propose_second(setup))
		err = setup_run_steps(setup, steps);
	return err;
}

/* Until the node is a member, other options replace the settings of an unfinished run. */
static enum err prepare_node(struct setup *setup)
{
	static setup_step *const choose[] = {
		setup_choose_addresses,  choose_tokens,        setup_begin,
		setup_retire_second_pin, setup_write_settings, NULL,
	};
	static setup_step *const resume[] = { setup_adopt_settings, setup_check_authority_token,
		                              setup_check_second,   setup_create_softhsm,
		                              setup_check_token,    NULL };
	static setup_step *const write[] = {
		setup_write_pin,
		setup_open_sandbox,
		setup_write_second_pin,
		setup_write_certificates,
		setup_note_empty_token,
		setup_create_domain,
		NULL,
	};
	static setup_step *const resume_member[] = { setup_locate_authority, setup_adopt_settings,
		                                     setup_forbid_copying, setup_open_sandbox,
		                                     NULL };
	const char *option = setup->config.file ? setup_compare_settings(setup) : NULL;
	if (setup_is_member(setup) && setup_needs_move(setup))
		return setup_begin_move(setup) == ERR_OK ? setup_run_steps(setup, resume_member)
		                                         : ERR_CONFIG;
	if (setup_is_member(setup) && option)
		return complain(&setup->complaint, ERR_CONFIG,
		                "%s is a member already, with another %s; leave it out, or edit %s",
		                setup->name, option, setup->file.text);
	if (setup_is_member(setup))
		return setup_run_steps(setup, resume_member);
	bool keeps_settings = setup->config.file && !option;
	enum err err = setup_check_certificates(setup);
	if (err == ERR_OK && (keeps_settings ? setup->config.is_witness : setup->is_witness))
		return prepare_witness(setup, keeps_settings);
	if (err == ERR_OK)
		err = setup_run_steps(setup, keeps_settings ? resume : choose);
	return err == ERR_OK ? setup_run_steps(setup, write) : err;
}

/* A node that an interrupted run has started may still hold the token, or claim its state
 * folder. */
static enum err stop_starting_node(struct setup *setup)
{
	if (!setup->config.file || setup_is_member(setup))
		return ERR_OK;
	setup_stop_node(setup);
	return setup_read_settings(setup);
}

/* ---- joining */

/* Returns the exit status. */
static int enrol_node(struct setup *setup, setup_enrol *enrol)
{
	if (!node_config_export(setup->variables, setup->variable_count))
		return EX_OSERR;

	const struct join_terms terms = {
		.level = setup->level == DOMAIN_ADOPTED ? DOMAIN_USER : setup->level,
		.has_level = setup->level != DOMAIN_ADOPTED,
		.is_new_domain = setup->options->is_new_domain,
	};
	return enrol(&setup->config, setup->so_pin, &terms);
}

/* ---- the end */

/* `craton` must run as the user who has the authority's folder. */
static struct path format_craton(const struct setup *setup)
{
	char usual[PATH_MAX] = "";
	(void)authority_default_folder(usual, &(struct complaint){ "" }); /* `usual` stays empty */
	const char *folder = setup->authority_files.folder, *sudo = setup_format_sudo();
	if (strcmp(folder, usual) == 0)
		return path_format("%scraton", sudo);
	return path_format("%sCRATON_AUTHORITY=%s craton", sudo, shell_word_quote(folder).text);
}

static void print_next_steps(const struct setup *setup)
{
	struct path craton = format_craton(setup);
	printf("\nTo add a node, run `cratond join` on its host, and then:\n    %s member add NAME "
	       "--address HOST\n",
	       craton.text);
	printf("To create a slot, and the files for an application's host:\n    %s slot create "
	       "--label LABEL\n",
	       craton.text);
	printf("    %s client add NAME --slot LABEL --rights sign --output NAME.tar    # or use, "
	       "or all\n",
	       craton.text);
	if (!setup->company)
		printf("\n%s can issue certificates for nodes and administrators. Move it off this "
		       "host, to the machine where you run craton.\n",
		       setup->authority_files.folder);
	else if (!setup->given_admin.chain)
		printf("\n%s/admin.conf may use the node's socket. For another machine it needs "
		       "[tls] with an administrator's certificate.\n",
		       setup->authority_files.folder);
}

/* docs/recovery.md needs nothing else. */
static void print_disaster_list(const struct setup *setup)
{
	const char *folder = setup->folder.text;
	struct path craton = format_craton(setup);
	if (setup->is_witness)
		return;
	printf("\nKeep these for a disaster, away from the nodes (see backups.md):\n");
	if (setup->is_softhsm)
		printf("  * the user PIN of this node's token, %s/token.pin, and its SO PIN%s; a "
		       "recovery from this token needs both\n",
		       folder,
		       path_exists(setup_file(setup, "token.so-pin"))
		               ? path_format(", %s/token.so-pin", folder).text
		               : "");
	else
		printf("  * the PINs of this node's token, and a copy of %s, which says how to "
		       "reach it\n",
		       setup->file.text);
	if (setup->config.resident.module || *setup->pair_warning.text)
		printf("  * your own copy of each resident key, because a backup has only its "
		       "record\n");
	if (!setup->is_founder)
		return;
	printf("  * the folder %s, and the passphrase or token of its key if that has one\n",
	       setup->authority_files.folder);
	printf("  * a recent backup: %s backup save FILE\n", craton.text);
	printf("  * a spare token, its folder and its PINs: %s spare create NAME --dir DIR%s\n",
	       craton.text, setup->is_softhsm ? " --softhsm" : "");
}

static void print_result(const struct setup *setup)
{
	if (setup->options->is_settings_only) {
		printf("The files of %s are in %s. The node is no member yet, and was not "
		       "started.\n",
		       setup->name, setup->folder.text);
		return;
	}

	print_running(setup);
	if (setup->is_init)
		print_next_steps(setup);
	print_resident_steps(setup);
}

static int set_up_node(struct setup *setup, setup_enrol *enrol)
{
	static setup_step *const examine[] = { check_grace,
		                               setup_check_usb,
		                               setup_check_resident_options,
		                               setup_take_token_settings,
		                               setup_find_host,
		                               setup_begin_again,
		                               examine_host,
		                               NULL };
	static setup_step *const prepare[] = { stop_starting_node, setup_allow_usb, prepare_node,
		                               NULL };
	static setup_step *const start[] = {
		setup_read_settings,       setup_start_node, setup_finish_move, setup_note_cluster,
		setup_record_certificates, set_grace,        setup_finish,      NULL,
	};
	enum err err = setup_run_steps(setup, examine);
	if (err == ERR_OK && !setup->is_finished)
		err = setup_run_steps(setup, prepare);
	if (err == ERR_OK && !setup->is_finished && setup->options->is_again)
		err = note_again(setup);
	if (err != ERR_OK || setup->is_finished)
		return exit_report(err, &setup->complaint);
	/* A host that has got its id may still lack the files that come with it. And only `enrol`
	 * shows what the node waits for. */
	int status = enrol && (!state_folder_is_claimed(setup->config.state_folder) ||
	                       !setup_is_running(setup))
	                     ? enrol_node(setup, enrol)
	                     : EX_OK;
	if (status != EX_OK)
		return status;
	err = setup->options->is_settings_only ? setup_finish(setup)
	                                       : setup_run_steps(setup, start);
	if (err == ERR_OK) {
		authority_note_update(setup->file.text, setup->authority_files.key);
		print_result(setup);
		print_disaster_list(setup);
		if (setup->is_founder)
			printf("\nTo see what is still missing for production:\n    %s checkup\n",
			       format_craton(setup).text);
	}
	return exit_report(err, &setup->complaint);
}

void setup_release(struct setup *setup)
{
	if (setup->config.file)
		node_config_release(&setup->config);
	if (setup->given.file)
		node_config_release(&setup->given);
	if (setup->lock >= 0)
		close(setup->lock);
	setup_clear_variables(setup);
	setup_release_second(setup);
	secret_destroy(setup->pin);
	authority_close(&setup->authority);
	pki_certificates_free(setup->company);
	pki_certificates_free(setup->given_node.chain);
	pki_certificates_free(setup->given_admin.chain);
	EVP_PKEY_free(setup->given_node.key);
	EVP_PKEY_free(setup->given_admin.key);
}

int setup_run(const struct setup_options *options, struct so_pin_source *so_pin,
              enum domain_level level, setup_enrol *enrol, char **settings_file)
{
	struct setup setup = { .options = options,
		               .so_pin = so_pin,
		               .level = level,
		               .is_init = !enrol,
		               .command = enrol ? "join" : "init",
		               .lock = -1 };
	setup.is_witness = options->is_witness;
	setup.is_founder = setup.is_init && !options->is_settings_only;
	/* the node's user must pass the folders; each file has its own mode */
	mode_t mask = umask(0022);
	int status = set_up_node(&setup, enrol);
	umask(mask);
	json_put_text(json_result(), "name", setup.name);
	json_put_text(json_result(), "settings_file", setup.file.text);
	json_put_bool(json_result(), "changed",
	              !setup.is_finished || setup.is_moving || setup.has_added_second ||
	                      has_changed_files(&setup));
	if (setup.is_init && *setup.authority_files.folder)
		json_put_text(json_result(), "authority", setup.authority_files.folder);
	if (setup.config.file)
		*settings_file = strdup(setup.config.file);
	setup_release(&setup);
	return status;
}
