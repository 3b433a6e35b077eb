/* Waiting for the votes on an act, for commands whose input cannot be given a second time. */
#include "tools/cli/member/member.h"
#include <inttypes.h>
#include <poll.h>

#define LOOK_EVERY_MS 500

/* Returns ERR_NOT_YET while the act lacks votes. */
static enum err check_act(struct admin *admin, uint32_t id, const char *consequence,
                          struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = admin_read(admin, REQUEST_FOR(approval_list, NULL), &reply, complaint);
	if (err != ERR_OK)
		return err;

	err = complain(complaint, ERR_REFUSED, "act %" PRIu32 " was withdrawn or has expired; %s",
	               id, consequence);
	for (size_t i = 0; i < reply->approvals->n_acts; i++)
		if (reply->approvals->acts[i]->id == id)
			err = reply->approvals->acts[i]->is_approved ? ERR_OK : ERR_NOT_YET;

	reply_free(reply);
	return err;
}

enum err act_await(struct admin *admin, uint32_t id, const char *consequence, deadline_ms deadline,
                   struct complaint *complaint)
{
	fprintf(stderr,
	        "craton: act %" PRIu32
	        " waits for approval: have approvers run `craton approve %" PRIu32
	        "`, and leave this command running\n",
	        id, id);

	enum err err;
	do {
		if (deadline_passed(deadline))
			return complain(complaint, ERR_TIMEOUT,
			                "act %" PRIu32 " waits for approval", id);

		poll(NULL, 0, LOOK_EVERY_MS);
		err = check_act(admin, id, consequence, complaint);
	} while (err == ERR_NOT_YET || retry_is_transient(err));
	return err;
}
