/* The conditions of the findings about members that fail together. */
#include "common/base/path.h"
#include "common/status/resident.h"
#include "common/status/sharing.h"
#include "common/status/status_private.h"

/* Describes what the failure of `part` would stop. The text is empty if that is no more than the
 * failure of a single member would stop. */
static struct path describe_loss(const struct cluster_view *view, const struct shared_part *part)
{
	bool stops_changes = sharing_stops_changes(view, part);
	const char *changes = stops_changes ? "all changes and " : "";
	if (sharing_stops_keys(view, part))
		return path_format("%sall keys", changes);

	struct key_tally tally = { .keys = 0 };
	const Craton__ResidentStatus *resident = view->facts->resident;
	for (size_t i = 0; resident && i < resident->n_groups; i++)
		if (sharing_stops_holders(view, part, resident->groups[i]))
			key_tally_add(&tally, resident->groups[i]);

	if (tally.keys)
		return path_format("%s%s", changes, key_tally_format(&tally).text);
	return path_format("%s", stops_changes ? "all changes" : "");
}

static bool awaits_report(const struct cluster_view *view)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->members[i].is_running && !view->members[i].has_vitals)
			return true;
	return false;
}

/* No finding is made while a running member has not reported yet, because it may be on this host
 * too. */
static void judge_host(const struct judging *judging, const struct sharing *sharing,
                       const struct shared_part *part)
{
	const struct cluster_view *view = judging->view;
	struct status_words names = sharing_name_members(view, part->members);
	struct path loss = describe_loss(view, part);
	if (view->is_standalone || awaits_report(view))
		return;

	if (part->members == sharing->running)
		judge_report(judging, FINDING_ONE_HOST, "", DETAILS(names.text));
	else if (*loss.text)
		judge_report(judging, FINDING_SHARED_HOST, "", DETAILS(names.text, loss.text));
}

/* A device that the owner has not declared is probably shared by mistake, so it is reported even if
 * other members can take over. */
static void judge_device(const struct judging *judging, const struct shared_part *part)
{
	const struct cluster_view *view = judging->view;
	struct status_words names = sharing_name_members(view, part->members | part->second_users);
	struct path loss = describe_loss(view, part);
	const char *token = part->members ? "token" : "second token";
	const char *section = part->members ? "[token]" : "[resident]";

	if (part->is_declared && *loss.text)
		judge_report(judging, FINDING_DECLARED_DEVICE, "", DETAILS(names.text, loss.text));
	if (part->is_declared)
		return;

	struct path users = path_format("nodes %s seem to use the same %s", names.text, token);
	judge_report(judging, FINDING_SHARED_TOKEN, "",
	             DETAILS(users.text, *loss.text ? loss.text : "them all", section));
}

void judge_sharing(const struct judging *judging)
{
	const struct cluster_view *view = judging->view;
	struct sharing sharing;
	sharing_find(view, &sharing);

	if (!view->is_standalone && status_has_setting(view->facts, "layout", "standalone"))
		judge_report(judging, FINDING_STANDALONE_SPREAD, "",
		             DETAILS(NUMBER(sharing.hosts)));

	for (size_t i = 0; i < sharing.count; i++) {
		if (sharing.parts[i].is_host)
			judge_host(judging, &sharing, &sharing.parts[i]);
		else
			judge_device(judging, &sharing.parts[i]);
	}
}
