/* The wrong command on a host: join after init, or init after join. With --again the mistaken
 * node's folders are moved aside, and the command goes on as on a new host. `old` is that node; it
 * may have another name. */
#include "common/base/file.h"
#include "node/config/service_user.h"
#include "node/daemon/daemon.h"
#include "node/daemon/node_id.h"
#include "tools/setup/setup_private.h"
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* This command with --again, to be pasted. */
static struct path format_again(void)
{
	struct path command = path_format("%s", setup_format_sudo());
	struct buf line;
	buf_init(&line, PATH_MAX);
	bool is_read = file_read("/proc/self/cmdline", &line) == ERR_OK && line.size &&
	               line.size < 350;
	for (size_t at = 0; is_read && at < line.size; at += strlen((char *)line.data + at) + 1)
		command = path_format("%s%s ", command.text,
		                      shell_word_quote((char *)line.data + at).text);
	buf_finish(&line);
	return path_format("%s--again", is_read ? command.text : "this command with ");
}

/* The folder may hold another cluster's authority by now, and all clusters of a company's PKI have
 * the same authority.pem. */
static bool has_own_authority(const struct setup *old, const char *folder)
{
	pki_certificates *trusted = NULL;
	struct path admin = path_format("%s/admin.conf", folder);
	bool is_own = pki_certificates_read(path_format("%s/authority.pem", folder).text, &trusted,
	                                    NULL) == ERR_OK &&
	              setup_is_same_list(trusted, setup_file(old, "authority.pem").text) &&
	              config_find(admin.text, path_format("member %s", old->name).text, "address",
	                          NULL, 0);
	pki_certificates_free(trusted);
	return is_own;
}

/* The settings go last: until then a repeated command finds the marker. */
static enum err move_folders(struct setup *old)
{
	struct path authority = setup_read_note(old, NOTE_AUTHORITY), aside;
	enum err err = *authority.text && has_own_authority(old, authority.text)
	                       ? setup_set_aside(old, authority, &aside)
	                       : ERR_OK;
	if (err == ERR_OK)
		err = setup_write(old, setup_marker(old, "again"), "", 0, 0600, false);
	if (err == ERR_OK && old->is_system)
		err = setup_set_aside(old, old->state, &aside);
	if (err == ERR_OK && old->is_system && path_exists(setup_file(old, "softhsm2.conf")))
		err = setup_set_aside(old, old->softhsm_tokens, &aside);
	if (err == ERR_OK)
		err = setup_set_aside(old, old->folder, &aside);
	if (err == ERR_OK && (old->config.resident.module || old->config.offer_count))
		fprintf(stderr,
		        "The offers and the second token of that node are not taken over; "
		        "%s/cratond.conf.aside has their settings.\n",
		        aside.text);
	/* Those settings name the folders of the new node. */
	return err == ERR_OK ? setup_rename(old, path_format("%s/cratond.conf", aside.text),
	                                    path_format("%s/cratond.conf.aside", aside.text))
	                     : err;
}

/* Only a finished init can prove that the keys in its token may go. */
static enum err leave_unfinished(const struct setup *setup, struct setup *old)
{
	bool has_keys = old->is_init && !old->is_softhsm &&
	                path_exists(setup_marker(old, "domain"));
	const char *what = old->is_init ? "found its own cluster" : "join a cluster";
	if (has_keys || setup_is_member(old))
		return complain(&old->complaint, ERR_CONFIG,
		                "%s has begun to %s; nothing was changed. Finish that by repeating "
		                "`cratond %s` on this host%s%s",
		                old->name, what, old->command,
		                old->is_init ? ". If it was a mistake, then run: " : "",
		                old->is_init ? format_again().text : "");
	if (!setup->options->is_again)
		return complain(&old->complaint, ERR_CONFIG,
		                "%s has begun to %s; nothing was changed. To go on, repeat "
		                "`cratond %s` on this host. If that was "
		                "a mistake, end it and run: %s",
		                old->name, what, old->command, format_again().text);
	enum err err = setup_begin(old);
	if (err == ERR_OK && old->config.file)
		setup_end_node(old);
	return err == ERR_OK ? move_folders(old) : err;
}

static bool has_met_member(const struct setup *old)
{
	return path_exists(path_format("%s/acquaintances", old->config.state_folder));
}

/* The founder of a larger cluster counts as set up. */
static enum err report_founder(struct setup *old)
{
	if (!has_met_member(old))
		return complain(&old->complaint, ERR_CONFIG,
		                "%s on this host has founded its own cluster with `cratond init`, "
		                "and cannot join another. If that was "
		                "a mistake, this stops it and moves its folders aside: %s",
		                old->name, format_again().text);
	fprintf(stderr,
	        "%s has founded its own cluster, which other nodes have joined; `craton member "
	        "list` shows them.\n",
	        old->name);
	return ERR_OK;
}

/* Without the proof, the node joins as a former member does: with its token as it is. */
static enum err leave_cluster(struct setup *old)
{
	pid_t pid = takeover_find(&old->config);
	struct path stop = pid ? path_format(" (kill %ld)", (long)pid)
	                   : old->has_systemd
	                           ? path_format(" (systemctl stop cratond@%s)", old->name)
	                           : (struct path){ "" };
	if (setup_is_running(old) && !setup_is_idle(old))
		return complain(&old->complaint, ERR_CONFIG,
		                "%s runs, and its cluster has keys or other members, or does not "
		                "say; nothing was changed. If no "
		                "application needs %s, stop it%s and repeat this command. Its "
		                "token will keep the domain keys",
		                old->name, old->name, stop.text);
	setup_end_node(old);
	service_user_hold_secrets(&old->config);
	old->pin = old->config.token_pin ? secret_copy(old->config.token_pin) : NULL;
	enum err err = setup_discard_domain(old);
	if (err == ERR_OK && !old->is_softhsm)
		fprintf(stderr,
		        "The cluster of %s was never used. Removed its domain keys from the "
		        "token.\n",
		        old->name);
	if (err == ERR_OK)
		return move_folders(old);
	if (err != ERR_REFUSED)
		return complain(&old->complaint, err,
		                "%s. Correct that and repeat this command; or, to leave the token "
		                "as it is, first remove %s",
		                old->complaint.text, setup_file(old, NOTE_DOMAIN).text);
	fprintf(stderr,
	        "The token of %s keeps its domain keys, and the authority's folder stays: %s.\nTo "
	        "join a cluster with other domain keys, name another "
	        "token with --token; --softhsm creates it. If the domain keys were replaced, add "
	        "--new-domain.\n",
	        old->name, old->complaint.text);
	return ERR_OK;
}

static enum err examine_mistake(const struct setup *setup, struct setup *old)
{
	bool is_again = setup->options->is_again, is_current = old->config.file &&
	                                                       setup_owns_settings(old) &&
	                                                       !node_id_is_removed(&old->config);
	if (path_exists(setup_marker(old, "again")) && !setup_is_member(old))
		return is_again ? move_folders(old)
		                : complain(&old->complaint, ERR_CONFIG,
		                           "%s is partly moved aside; run: %s", old->name,
		                           format_again().text);
	if (path_exists(setup_marker(old, old->command)))
		return leave_unfinished(setup, old);
	if (is_current && setup->is_founder && old->config.has_joined && !old->config.founder_count)
		fprintf(stderr,
		        "cratond: warning: %s has joined a cluster, or was restored, so no cluster "
		        "is founded. A new one needs another --name, token and "
		        "ports. `craton status` shows the present one\n",
		        old->name);
	if (!is_current || setup->is_init || !old->config.founder_count)
		return ERR_OK;
	bool has_lost_state = !setup_is_member(old) && strcmp(old->name, setup->name) == 0;
	return is_again || has_lost_state ? leave_cluster(old) : report_founder(old);
}

/* The options of a command that is not this one are of no use to `old`. A node of another name
 * counts only if it is alone, and has this one's port. */
static enum err examine_name(struct setup *setup, const char *name)
{
	const struct setup_options options = { .name = name, .dir = setup->options->dir };
	struct setup old = { .options = &options,
		             .is_init = !setup->is_init,
		             .command = setup->is_init ? "join" : "init",
		             .lock = -1 };
	bool is_self = strcmp(name, setup->name) == 0;
	enum err err = setup_find_host(&old);
	if (err == ERR_OK && path_exists(old.file) && (err = setup_read_settings(&old)) == ERR_OK)
		err = setup_adopt_settings(&old);
	if (!is_self && (err != ERR_OK || has_met_member(&old) ||
	                 old.config.raft_listen.port != setup_find_port(setup)))
		err = ERR_OK;
	else if (err == ERR_OK)
		err = examine_mistake(setup, &old);
	/* the port is free */
	if (err != ERR_OK && !is_self && !setup->options->is_again && !setup_is_running(&old)) {
		fprintf(stderr, "cratond: warning: %s\n", old.complaint.text);
		err = ERR_OK;
	}
	if (err != ERR_OK)
		setup->complaint = old.complaint;
	setup_release(&old);
	return err;
}

enum err setup_begin_again(struct setup *setup)
{
	glob_t found = { 0 };
	enum err err = ERR_OK;

	/* The host's node was no mistake, and its token keeps its keys. */
	if (setup->options->is_new_domain && !path_exists(setup_marker(setup, "init")) &&
	    !path_exists(setup_marker(setup, "again")))
		return ERR_OK;

	if (path_exists(setup->folder))
		return examine_name(setup, setup->name);
	glob(path_format("%s/*/cratond.conf", path_parent(setup->folder.text).text).text,
	     GLOB_NOESCAPE, NULL, &found);
	for (size_t i = 0; err == ERR_OK && !setup->is_init && i < found.gl_pathc; i++)
		err = examine_name(setup, strrchr(path_parent(found.gl_pathv[i]).text, '/') + 1);
	globfree(&found);
	return err;
}
