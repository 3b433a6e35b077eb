/* craton cluster verify: the steps of a run, and the record of its outcome. */
#include "tools/cli/verify/verify_private.h"

static enum err send_outcome(const struct verify_run *run, bool has_passed,
                             struct complaint *complaint)
{
	const Craton__Status *status = run->view->informed->answer.status;
	if (!run->view->has_majority)
		return complain(complaint, ERR_BUSY, "the cluster has no majority");

	Craton__VerifyEnd body = CRATON__VERIFY_END__INIT;
	body.era = status->era;
	body.has_passed = has_passed;
	return admin_mutate_retrying(run->admin, REQUEST_FOR(verify_end, &body), NULL, complaint);
}

/* The outcome holds whether the cluster records it or not. */
static bool record_outcome(const struct verify_run *run, enum verify_outcome outcome)
{
	struct complaint why = { "" };
	if (outcome == VERIFY_INCOMPLETE)
		return false;
	if (send_outcome(run, outcome == VERIFY_PASSED, &why) == ERR_OK)
		return true;

	fprintf(stderr, "craton: the result could not be recorded for `craton checkup`: %s\n",
	        why.text);
	return false;
}

static enum err verify_cluster(struct admin *admin, const struct cluster_view *view,
                               struct complaint *complaint)
{
	struct verify_run run = { .admin = admin, .view = view };
	if (!view->informed)
		return complain(complaint, ERR_CLOSED,
		                "no member answers; `craton status` says why");
	if (!verify_open_members(&run))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	progress_begin(&run.progress);
	if (run.progress.is_terminal)
		fprintf(stderr, "The members check their state folders, and then open each key.\n");
	verify_check_states(&run);
	verify_check_objects(&run);
	progress_end(&run.progress);

	enum verify_outcome outcome = verify_report_run(&run);
	json_put_bool(json_result(), "recorded", record_outcome(&run, outcome));
	verify_close_members(&run);
	if (outcome == VERIFY_PASSED)
		return ERR_OK;

	/* The error has no complaint, because the report says why. */
	json_result_print();
	return ERR_NOT_YET;
}

ADMIN_COMMAND(cluster_verify_run)(struct admin *admin, const struct options *options,
                                  struct complaint *complaint)
{
	struct cluster_status status;
	(void)options;
	admin->accepts_partial = true;

	enum err err = cluster_status_fetch_all(admin, &status, complaint);
	if (err == ERR_OK)
		err = cluster_status_check_access(admin, &status, complaint);
	if (err == ERR_OK)
		err = verify_cluster(admin, &status.view, complaint);

	cluster_status_release(&status);
	return err;
}
