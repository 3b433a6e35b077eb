/* The warning before a command takes away the last working holder of a resident key. */
#include "common/status/resident.h"
#include "tools/cli/member/member.h"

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
