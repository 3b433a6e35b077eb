#include "common/status/sharing.h"
#include "common/status/marks.h"
#include "common/status/resident.h"
#include <string.h>

/* One member's use of a host or a token. */
struct part_use {
	member_set member;
	bool is_second;

	/* The marks that the node has found: those of its machine and kernel, or that of its token.
	 * Two uses concern the same host or device if they agree in either element. */
	int64_t found[2];
	int64_t declared;
};

struct part_uses {
	struct part_use list[2 * MEMBER_SET_MAX];
	size_t count;
};

static size_t count_set(member_set members)
{
	return (size_t)__builtin_popcountll(members);
}

static member_set select_members(const struct cluster_view *view,
                                 bool (*is_selected)(const struct view_member *))
{
	member_set selected = 0;
	for (size_t i = 0; i < view->count && i < MEMBER_SET_MAX; i++) {
		const struct view_member *member = &view->members[i];
		bool is_configured = member->peer || member == view->informed;
		if (is_configured && is_selected(member))
			selected |= UINT64_C(1) << i;
	}
	return selected;
}

/* ---- Finding the parts */

static bool is_running(const struct view_member *member)
{
	return view_belongs(member) && member->is_running;
}

static void add_host(const struct view_member *member, member_set bit, struct part_uses *hosts,
                     struct sharing *out)
{
	const int64_t *numbers = member->vitals.numbers;
	if (numbers[VITAL_MACHINE] <= 0) {
		out->unknown |= bit;
		return;
	}

	hosts->list[hosts->count++] = (struct part_use){
		.member = bit,
		.found = { numbers[VITAL_MACHINE], numbers[VITAL_KERNEL] },
		.declared = numbers[VITAL_DECLARED_HOST],
	};
}

/* A node that has never reached its token knows neither its model nor its serial number. */
static void add_own_token(const struct view_member *member, member_set bit,
                          struct part_uses *tokens)
{
	const char *model = member->vitals.texts[VITAL_TOKEN_MODEL];
	const char *serial = member->vitals.texts[VITAL_TOKEN_SERIAL];
	bool is_known = *model || *serial || *member->vitals.texts[VITAL_TOKEN_LABEL];

	tokens->list[tokens->count++] = (struct part_use){
		.member = bit,
		.found = { is_known ? mark_token(model, serial) : 0 },
		.declared = member->vitals.numbers[VITAL_DECLARED_TOKEN],
	};
}

static void add_second_token(const struct cluster_view *view, const struct view_member *member,
                             member_set bit, struct part_uses *tokens, struct sharing *out)
{
	const int64_t *numbers = member->vitals.numbers;
	const Craton__MemberHoldings *holdings = view_find_holdings(view, view_get_node(member));
	if (numbers[VITAL_SECOND_TOKEN] <= 0) {
		if (holdings && holdings->has_second_token && holdings->keys)
			out->unknown |= bit;
		return;
	}

	tokens->list[tokens->count++] = (struct part_use){
		.member = bit,
		.is_second = true,
		.found = { numbers[VITAL_SECOND_TOKEN] },
		.declared = numbers[VITAL_DECLARED_SECOND_TOKEN],
	};
}

static bool is_same_part(const struct part_use *a, const struct part_use *b)
{
	int64_t independent = mark_text(MARK_INDEPENDENT);
	if (a->declared == independent || b->declared == independent)
		return false;
	if (a->declared > 0 && b->declared > 0)
		return a->declared == b->declared;

	return (a->found[0] > 0 && a->found[0] == b->found[0]) ||
	       (a->found[1] > 0 && a->found[1] == b->found[1]);
}

/* Moves all uses of the same host or device as uses->list[first] directly behind that entry,
 * including those that match it only through a third use. Returns the index after them. */
static size_t gather_uses(struct part_uses *uses, size_t first)
{
	size_t end = first + 1;
	for (size_t known = first; known < end; known++) {
		for (size_t other = end; other < uses->count; other++) {
			if (!is_same_part(&uses->list[known], &uses->list[other]))
				continue;

			struct part_use use = uses->list[other];
			uses->list[other] = uses->list[end];
			uses->list[end++] = use;
		}
	}
	return end;
}

/* Returns the number of parts, also of those that are not shared. */
static size_t add_parts(struct part_uses *uses, bool is_host, struct sharing *out)
{
	size_t count = 0;
	for (size_t next = 0; next < uses->count; count++) {
		struct shared_part part = { .is_host = is_host, .is_declared = true };
		for (size_t end = gather_uses(uses, next); next < end; next++) {
			const struct part_use *use = &uses->list[next];
			part.is_declared &= use->declared > 0;
			if (use->is_second)
				part.second_users |= use->member;
			else
				part.members |= use->member;
		}

		if (count_set(part.members | part.second_users) > 1)
			out->parts[out->count++] = part;
	}
	return count;
}

static void count_tokens(const struct cluster_view *view, struct sharing *out)
{
	member_set serving = select_members(view, view_may_serve);
	for (const struct shared_part *part = out->parts; part < out->parts + out->count; part++) {
		if (part->is_host || !part->members)
			continue;

		out->tokens -= count_set(part->members) - 1;
		if (part->members & serving)
			out->tokens_working -= count_set(part->members & serving) - 1;
	}
}

void sharing_find(const struct cluster_view *view, struct sharing *out)
{
	struct part_uses hosts = { .count = 0 }, tokens = { .count = 0 };
	*out = (struct sharing){ .tokens = view->tokens, .tokens_working = view->tokens_working };
	if (!view->informed || !view->informed->answer.status)
		return;

	out->running = select_members(view, is_running);
	for (size_t i = 0; i < view->count && i < MEMBER_SET_MAX; i++) {
		const struct view_member *member = &view->members[i];
		member_set bit = UINT64_C(1) << i;
		if (!(out->running & bit))
			continue;

		add_host(member, bit, &hosts, out);
		if (member->is_witness)
			continue;
		add_own_token(member, bit, &tokens);
		add_second_token(view, member, bit, &tokens, out);
	}

	out->hosts = add_parts(&hosts, true, out);
	add_parts(&tokens, false, out);
	count_tokens(view, out);
}

/* ---- The effects of a failure */

/* A node whose token has failed still votes. */
bool sharing_stops_changes(const struct cluster_view *view, const struct shared_part *part)
{
	member_set voters = select_members(view, view_is_working_voter);
	size_t needed = view->voters / 2 + 1;
	return part->is_host && count_set(voters) > needed &&
	       count_set(voters & ~part->members) < needed;
}

bool sharing_stops_keys(const struct cluster_view *view, const struct shared_part *part)
{
	member_set serving = select_members(view, view_may_serve);
	return count_set(serving) > 1 && !(serving & ~part->members);
}

bool sharing_stops_holders(const struct cluster_view *view, const struct shared_part *part,
                           const Craton__HolderGroup *group)
{
	member_set holders = 0;
	for (size_t i = 0; i < view->count && i < MEMBER_SET_MAX; i++) {
		const char *node = view_get_node(&view->members[i]);
		for (size_t k = 0; k < group->n_nodes; k++)
			if (strcmp(group->nodes[k], node) == 0 &&
			    view_is_working_holder(view, node))
				holders |= UINT64_C(1) << i;
	}

	holders &= select_members(view, is_running);
	return count_set(holders) > 1 && !(holders & ~(part->members | part->second_users));
}

/* ---- Text */

struct status_words sharing_name_members(const struct cluster_view *view, member_set members)
{
	struct status_words out = { "" };
	size_t size = 0;

	for (size_t i = 0; members && size < sizeof out.text; i++, members >>= 1) {
		if (!(members & 1))
			continue;

		const char *separator = members == 1 ? " and " : ", ";
		size += (size_t)snprintf(out.text + size, sizeof out.text - size, "%s%s",
		                         size ? separator : "", view->members[i].answer.name);
	}
	return out;
}
