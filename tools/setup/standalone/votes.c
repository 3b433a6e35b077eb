/* Tells the owner what the approvers must do before they can vote. A restored server has a new
 * authority, so the cluster still knows their keys, but trusts none of their certificates. */
#include "tools/setup/standalone/standalone_private.h"
#include <string.h>

/* The key of this administrator is in the authority's folder, and a restore creates another. */
static bool is_own_admin(const struct standalone *server, const char *name)
{
	return path_exists(path_format("%s/admin-%s.key", server->authority.text, name));
}

static void print_renewal(const struct standalone *server, const char *approver, const char *name)
{
	fprintf(stderr, "The approver %s first needs a new certificate for the same key:\n",
	        approver);
	fprintf(stderr,
	        "    %s$ openssl req -new -subj / -key ~/craton-authority/admin-%s.key -out "
	        "%s.csr\n",
	        name, name, name);
	fprintf(stderr,
	        "    root# craton certificate issue admin:%s --csr %s.csr --output %s.tar%s\n",
	        name, name, name, standalone_format_conf(server).text);
	fprintf(stderr, "    %s$ tar -xf %s.tar -C ~/craton-authority\n", name, name);
}

/* Returns true if the approver can vote, now or with a new certificate. */
static bool explain_approver(const struct standalone *server, const json_t *approver)
{
	const char *state = subcommand_get_text(approver, "state");
	const char *title = subcommand_get_text(approver, "name");
	const char *colon = strchr(subcommand_get_text(approver, "identity"), ':');

	if (strcmp(state, "votes") == 0)
		return true;
	if (strcmp(state, "revoked") == 0 || !colon)
		return false;

	if (server->record.is_restored && is_own_admin(server, colon + 1)) {
		fprintf(stderr, "The key of the approver %s was on the lost server.\n", title);
		return false;
	}

	print_renewal(server, title, colon + 1);
	return true;
}

void standalone_explain_votes(struct standalone *server)
{
	struct subcommand status;
	if (server->has_explained_votes)
		return;

	server->has_explained_votes = true;
	standalone_init_admin(server, &status, "craton status");
	/* Without a result, nothing is explained. */
	(void)subcommand_query(&status, "members", &(struct complaint){ "" });

	const json_t *approvals = json_object_get(status.result, "approvals");
	const json_t *approvers = json_object_get(approvals, "approvers");
	long long required = json_integer_value(json_object_get(approvals, "required"));
	long long possible = 0;

	for (size_t i = 0; required && i < json_array_size(approvers); i++)
		possible += explain_approver(server, json_array_get(approvers, i));

	if (possible < required)
		fprintf(stderr,
		        "Too few approvers are left: %lld of the %lld that a change needs. Unless "
		        "you have a copy of a lost key, follow \"If approvers' keys are lost\" in "
		        "access.md, and then repeat this command.\n",
		        possible, required);
	subcommand_release(&status);
}
