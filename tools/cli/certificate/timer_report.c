#include "tools/cli/certificate/timer_report.h"
#include "common/base/host_mark.h"
#include "common/base/path.h"
#include <unistd.h>

/* The request goes out from a terminal too, because it shows each member the new certificate. */
static void send_report(struct admin *admin, Craton__TimerRun *run)
{
	Craton__MemberListRequest body = CRATON__MEMBER_LIST_REQUEST__INIT;
	if (!isatty(STDIN_FILENO))
		body.timer_run = run;

	struct member_reply results[MEMBERS_MAX];
	admin_call_all(admin, REQUEST_FOR(member_list, &body), admin->config.connect_ms, false,
	               results);
	for (size_t i = 0; i < admin->config.member_count; i++)
		reply_free(results[i].reply);
}

void timer_report_holder(struct admin *admin)
{
	Craton__TimerRun run = CRATON__TIMER_RUN__INIT;
	send_report(admin, &run);
}

void timer_report_authority(struct admin *admin, const char *key_file)
{
	Craton__TimerRun run = CRATON__TIMER_RUN__INIT;
	run.is_of_authority = true;
	if (!path_is_absent(key_file))
		run.key_host = host_mark_machine();
	send_report(admin, &run);
}
