#include "base/terminal/accept_level.h"
#include "base/terminal/prompt.h"
#include <stdio.h>
#include <string.h>

enum err accept_level_confirm(const char *accepted, const struct lower_level *lower, struct complaint *complaint)
{
	char text[400], question[448];
	struct complaint unheeded;
	if (accepted && strcmp(accepted, lower->level) == 0)
		return ERR_OK;
	snprintf(text, sizeof text, "%.64s asks for the domain's keys at protection level %.16s, but the token that gives them has level %.16s: every key of the cluster would "
	         "be only as safe as in the lower one", lower->applicant, lower->level, lower->giver);
	snprintf(question, sizeof question, "%s. Give them? (yes/no)", text);
	enum err err = accepted ? ERR_REFUSED : prompt_yes(question, &unheeded);
	return err == ERR_OK ? ERR_OK : complain(complaint, err, "%s. To accept that, say --accept-level %.16s", text, lower->level);
}
