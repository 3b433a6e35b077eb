/* The warnings before a command takes away the last member that can use a key. */
#include "common/status/resident.h"
#include "tools/cli/member/member.h"
#include <string.h>

bool member_warn_of_sole_keys(const Craton__Status *status, const char *name, enum member_loss loss)
{
	const struct view_answer answer = { .name = status->node, .address = "", .status = status };
	struct cluster_view view;
	if (!view_init(&view, &answer, 1, NULL, NULL, clock_wall_ms())) {
		view_finish(&view);
		fprintf(stderr, "craton: warning: out of memory; the holders are not known\n");
		return true;
	}

	struct key_tally sole = view_find_sole_keys(&view, name, loss == MEMBER_IS_DRAINED);
	const char *outlook = "No other holder works, and no backup has a resident key. Without "
			      "this member, calls with such a key fail";
	if (loss == MEMBER_IS_DRAINED)
		outlook = "Any other holder is down or draining. Calls with such a key go on until "
			  "its holders stop, and then fail";
	if (sole.keys)
		fprintf(stderr, "craton: warning: %s is the last holder of %s. %s.\n", name,
		        key_tally_format(&sole).text, outlook);

	view_finish(&view);
	return sole.keys > 0;
}

bool member_removal_check(struct member_task *task, const char *name)
{
	Craton__Reply *reply = NULL;
	struct complaint why = { "" };
	if (admin_read_retrying(task->admin, REQUEST_FOR(status, NULL), &reply, &why) != ERR_OK) {
		fprintf(stderr,
		        "craton: warning: it is not known whether other tokens open all keys that "
		        "the token of %s opens: %s\n",
		        name, why.text);
		return true;
	}

	bool has_warned = member_warn_of_sole_keys(reply->status, name, MEMBER_IS_EXCLUDED);
	for (size_t i = 0; i < reply->status->n_tokens; i++) {
		const Craton__MemberToken *token = reply->status->tokens[i];
		if (strcmp(token->node, name) != 0 || !token->n_sole_kinds)
			continue;

		has_warned = true;
		fprintf(stderr,
		        "craton: warning: %s has the last token in the cluster that is known to "
		        "open keys of type ",
		        name);
		for (size_t j = 0; j < token->n_sole_kinds; j++)
			fprintf(stderr, "%s%s", j ? ", " : "", token->sole_kinds[j]);
		fprintf(stderr, ". Without it, such keys cannot be used. Keep this token until "
		                "another one passes `cratond -c FILE domain show BACKUP`.\n");
	}

	reply_free(reply);
	return has_warned;
}
