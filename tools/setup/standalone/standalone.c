/* The order of the steps. All new tokens are tested before any node is created. */
#include "common/base/array.h"
#include "common/base/text/json_result.h"
#include "node/daemon/daemon.h"
#include "tools/setup/standalone/standalone_private.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define RENEWAL_UNIT "craton-certificate-renew@root"

/* Without systemd, each run of this command takes the timer's place. */
static enum err renew_certificates(struct standalone *server)
{
	struct subcommand renew;

	/* The renewal would fail while a node is down, so it is skipped. trial.c reports that
	 * node. */
	for (size_t i = 0; i < COUNT(server->nodes); i++)
		if (server->nodes[i].is_complete && !setup_is_running(&server->nodes[i].setup))
			return ERR_OK;

	standalone_init_admin(server, &renew, "craton certificate renew --due");

	enum err err = subcommand_run(&renew, &server->complaint);
	subcommand_release(&renew);
	return err;
}

static enum err start_renewal(struct standalone *server)
{
	if (!server->has_systemd)
		return renew_certificates(server);

	/* Run the renewal once, because a new node has no record of a successful run. If it fails,
	 * the checkup reports that. */
	if (standalone_run_systemctl("is-enabled " RENEWAL_UNIT ".timer")) {
		if (server->has_new_node)
			standalone_run_systemctl("start " RENEWAL_UNIT ".service");
		return ERR_OK;
	}

	/* The timer is enabled last, so that the next `cratond standalone` repeats a failed
	 * renewal. */
	server->is_changed = true;
	if (standalone_run_systemctl("start " RENEWAL_UNIT ".service") &&
	    standalone_run_systemctl("enable --now " RENEWAL_UNIT ".timer"))
		return ERR_OK;
	return complain(
		&server->complaint, ERR_CONFIG,
		"the renewal of the nodes' certificates fails; see `journalctl -u " RENEWAL_UNIT
		"`, and then repeat this command");
}

static enum err stop_server(struct standalone *server)
{
	if (!server->record.port)
		return complain(&server->complaint, ERR_CONFIG,
		                "%s has no standalone server; --dir names another folder",
		                server->folder.text);

	enum err err = standalone_stop_follower(server);
	if (err != ERR_OK)
		return err;

	if (server->has_systemd &&
	    !standalone_run_systemctl("disable --now " RENEWAL_UNIT ".timer"))
		return complain(&server->complaint, ERR_IO,
		                RENEWAL_UNIT ".timer cannot be stopped");

	for (size_t i = 0; err == ERR_OK && i < COUNT(server->nodes); i++)
		err = standalone_stop_node(server, &server->nodes[i]);
	if (err == ERR_OK)
		printf("The server is stopped, and keeps all its files. `%s` starts it again.\n",
		       standalone_format_command(server).text);
	return err;
}

static enum err open_slot(struct standalone *server)
{
	enum err err = standalone_set_up_slot(server);
	if (err == ERR_OK)
		err = standalone_write_client(server);
	return err == ERR_OK ? standalone_offer_restored_keys(server) : err;
}

/* Adding a member may wait for votes, so an existing slot is opened to applications first. The
 * backups and the renewal are started here, and again after the members are added. Only a failure
 * of that second start fails the command. */
static enum err serve_before_votes(struct standalone *server)
{
	bool has_slot = server->record.slot || server->record.is_restored;
	if (!has_slot || !standalone_lacks_members(server))
		return ERR_OK;

	enum err err = open_slot(server);
	if (err != ERR_OK)
		return err;

	if (standalone_start_follower(server) != ERR_OK)
		fprintf(stderr, "cratond: warning: %s\n", server->complaint.text);
	if (start_renewal(server) != ERR_OK)
		fprintf(stderr, "cratond: warning: %s\n", server->complaint.text);
	return ERR_OK;
}

static enum err add_members(struct standalone *server)
{
	enum err err = standalone_add_members(server);
	server->node_started_ms = clock_ms();
	return err;
}

static enum err set_up_server(struct standalone *server)
{
	static standalone_step *const steps[] = {
		standalone_await_leftovers,
		standalone_check_request,
		standalone_outdate_last_backup,
		standalone_start_nodes,
		standalone_assign_tokens,
		standalone_check_backup,
		standalone_check_cluster,
		standalone_check_replacement,
		standalone_probe_tokens,
		standalone_check_predecessor,
		standalone_ask_slot_pin,

		standalone_save,
		standalone_replace_token,
		standalone_add_founder,
		serve_before_votes,
		add_members,
		open_slot,

		/* No user gets the slot before its backups work. */
		standalone_start_follower,
		standalone_admit_users,
		start_renewal,
		standalone_attach_keys,
		standalone_await_predecessor,
		standalone_try_and_report,
	};
	enum err err = ERR_OK;

	for (size_t i = 0; err == ERR_OK && i < COUNT(steps); i++)
		err = steps[i](server);

	if (err != ERR_OK && strstr(server->complaint.text, "waits for approval"))
		standalone_explain_votes(server);
	return err;
}

int standalone_run(const struct standalone_options *options, const struct setup_options *common)
{
	struct standalone *server = calloc(1, sizeof *server);
	if (!server)
		return exit_report(ERR_NO_MEMORY, &(struct complaint){ "out of memory" });

	server->options = options;
	server->common = common;
	server->lock = -1;
	for (size_t i = 0; i < COUNT(server->nodes); i++)
		server->nodes[i].setup.lock = -1;
	for (size_t i = 0; i < COUNT(server->tokens); i++)
		server->tokens[i].probe.lock = -1;

	/* Applications must be able to pass the folders. Each secret has a mode of its own. */
	mode_t mask = umask(0022);
	enum err err = standalone_open(server);
	if (err == ERR_OK)
		err = options->is_stop ? stop_server(server) : set_up_server(server);
	umask(mask);

	json_put_bool(json_result(), "changed", server->is_changed);
	int status = exit_report(err, &server->complaint);

	/* A script needs the trial's report most when something fails. */
	if (err != ERR_OK && json_object_get(json_result(), "tokens")) {
		json_put_text(json_result(), "error", server->complaint.text);
		json_put_signed(json_result(), "exit_status", status);
		json_result_print();
	}

	standalone_release(server);
	free(server);
	return status;
}
