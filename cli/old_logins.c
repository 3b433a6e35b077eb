#include "cli/old_logins.h"
#include "cli/command.h"

#define OLD_TICKETS_LEVEL 3 /* store/old_tickets.h */

/* A node of an older release does not report them, and accepts them in every cluster. */
static bool is_reported(const Craton__Status *body)
{
	return body->level_known >= OLD_TICKETS_LEVEL;
}

void old_logins_print_status(FILE *out, const Craton__Status *body)
{
	if (body->accepts_old_tickets)
		fprintf(out, "cluster: accepts login tickets of release 0.1.0, which can be forged with the cluster secret; %s`craton cluster end-old-logins` ends them\n",
		        body->level < OLD_TICKETS_LEVEL ? "after the upgrade, " : "");
}

void old_logins_add_json(FILE *out, const Craton__Status *body)
{
	if (is_reported(body))
		fprintf(out, ",\"accepts_old_tickets\":%s", body->accepts_old_tickets ? "true" : "false");
}

int cluster_end_old_logins_run(const struct options *options)
{
	struct options setting = *options;
	setting.operand = "old-tickets";
	setting.value = "refuse";
	return cluster_set_run(&setting);
}
