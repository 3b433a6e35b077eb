/* craton cluster show | set, and craton member set. */
#include "cli/status.h"
#include "wire/duty.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static void print_settings(const Craton__Status *status)
{
	static struct table table;
	table_init(&table, "NAME VALUE");
	for (size_t i = 0; i < status->n_settings; i++) {
		table_add(&table, "%s", status->settings[i]->name);
		table_add(&table, "%s", status->settings[i]->value);
	}
	table_print(&table, stdout);
}

COMMAND(cluster_show_run)(const struct options *options)
{
	struct complaint complaint = { "" };
	struct cluster_status status;
	struct admin admin;
	if (admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, &complaint) != ERR_OK)
		return command_failed(&complaint);
	enum err err = cluster_status_fetch(&admin, &status, &complaint);
	if (err == ERR_OK && !status.view.facts)
		err = complain(&complaint, ERR_CLOSED, "no member answers; first error: %s",
		               status.count ? status.replies[0].complaint.text : "craton.conf lists no member");
	else if (err == ERR_OK && options->json)
		json_print(status_settings_to_json(status.view.facts));
	else if (err == ERR_OK)
		print_settings(status.view.facts);
	cluster_status_release(&status);
	admin_close(&admin);
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}

static int do_deed(const struct options *options, Craton__Request *request)
{
	struct complaint complaint = { "" };
	struct admin admin;
	enum err err = admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, &complaint);
	if (err == ERR_OK) {
		err = ask_mutation(&admin, request, &complaint);
		admin_close(&admin);
	}
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}

static void print_grace_delay(const Craton__Status *facts)
{
	if (facts->grace && facts->grace->next_period_at_ms)
		printf("The present period runs out first: %s.\n", status_describe_grace(facts).text);
}

static void print_audit_delay(const Craton__Status *facts)
{
	if (facts->audit_hold_seconds)
		printf("The lower value takes effect in %" PRIu64 " h. To apply it now, set it as root on a node.\n",
		       (facts->audit_hold_seconds + 3599) / 3600);
}

/* A lower value may not be in force yet. */
static void print_delay(const struct options *options, void (*print)(const Craton__Status *facts))
{
	struct complaint complaint = { "" };
	struct cluster_status status;
	struct admin admin;
	if (admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, &complaint) != ERR_OK)
		return;
	if (cluster_status_fetch(&admin, &status, &complaint) == ERR_OK && status.view.facts)
		print(status.view.facts);
	cluster_status_release(&status);
	admin_close(&admin);
}

COMMAND(cluster_set_run)(const struct options *options)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.name = (char *)(uintptr_t)options->operand; /* protobuf-c's strings are not const; packing only reads them */
	body.value = (char *)(uintptr_t)options->value;
	request.body_case = CRATON__REQUEST__BODY_CLUSTER_SET;
	request.cluster_set = &body;
	int status = do_deed(options, &request);
	if (status == COMMAND_OK && strcmp(body.name, "keep-destroyed") == 0)
		print_delay(options, print_grace_delay);
	if (status == COMMAND_OK && (strcmp(body.name, "audit-size") == 0 || strcmp(body.name, "audit-retention") == 0))
		print_delay(options, print_audit_delay);
	return status;
}

COMMAND(cluster_end_old_logins_run)(const struct options *options)
{
	struct options setting = *options;
	setting.operand = "old-tickets";
	setting.value = "refuse";
	return cluster_set_run(&setting);
}

/* The node reads the mechanism's name, because it may know more of them. */
COMMAND(cluster_choose_run)(const struct options *options)
{
	struct options setting = *options;
	char name[128];
	snprintf(name, sizeof name, "meaning %.80s%s", options->operand, options->force ? " forced" : "");
	setting.operand = name;
	return cluster_set_run(&setting);
}

COMMAND(cluster_upgrade_run)(const struct options *options)
{
	Craton__ClusterUpgrade body = CRATON__CLUSTER_UPGRADE__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_CLUSTER_UPGRADE;
	request.cluster_upgrade = &body;
	return do_deed(options, &request);
}

COMMAND(member_set_run)(const struct options *options)
{
	struct complaint complaint;
	Craton__MemberSet body = CRATON__MEMBER_SET__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	if (!duty_named(options->value, &body.duty)) {
		complain(&complaint, ERR_CONFIG, "member set: the duty must be active, standby or draining, not \"%s\"", options->value);
		return command_failed(&complaint);
	}
	body.node = (char *)(uintptr_t)options->operand;
	request.body_case = CRATON__REQUEST__BODY_MEMBER_SET;
	request.member_set = &body;
	return do_deed(options, &request);
}
