#include "ha/call.h"
#include "common/wire/requests.h"

uint64_t leader_route_classify(const Craton__Request *request)
{
	if (!request_type(request)->creation)
		return 0;

	const Craton__Mechanism *mechanism = request_get_mechanism(request);
	struct attribute_list wanted = request_get_template(request, 0);
	uint64_t is_token = attribute_list_bool(&wanted, CKA_TOKEN, false);
	uint64_t bits = (uint16_t)attribute_list_ulong(&wanted, CKA_MODULUS_BITS, 0);
	return is_token << 63 | bits << 47 | (uint64_t)request->body_case << 32 |
	       (mechanism ? (uint32_t)mechanism->type : 0);
}

void leader_route_learn(struct member *member, uint64_t creation, const Craton__Reply *reply,
                        int64_t now_ms)
{
	bool is_quick = reply->fault == CRATON__FAULT__FAULT_NONE &&
	                reply->body_case == CRATON__REPLY__BODY_CREATED &&
	                reply->created->is_quick_leader;
	if (!is_quick && creation != member->quick_creation)
		return;

	member->quick_creation = creation;
	member->quick_until_ms = is_quick ? now_ms + LEADER_ROUTE_MS : 0;
}

static bool is_quick_leader(const struct member *member, uint64_t creation, int64_t now_us)
{
	int64_t waited_us = member->outstanding * now_us - member->outstanding_since_us;
	return member->quick_creation == creation && now_us / 1000 < member->quick_until_ms &&
	       waited_us <= (int64_t)member->outstanding * LEADER_BACKLOG_US;
}

/* The choice ignores the log index. Each creation raises it, so all members but the last to reply
 * would seem to be behind, and one token would do all the work. They are not behind, because the
 * reply has waited until they had applied the creation. */
struct member *leader_route_pick(struct member *const *members, size_t count,
                                 const struct picking *picking, uint64_t creation)
{
	struct picking any_index = *picking;
	int64_t now_ms = picking->now_us / 1000;
	int64_t creation_us[MEMBERS_MAX];
	creation_time_expect(members, count, creation, picking->now_us, creation_us);
	any_index.creation_us = creation_us;
	any_index.index_min = 0;
	struct member *best = members_pick(members, count, &any_index);

	for (size_t i = 0; best && i < count; i++) {
		struct member *member = members[i];
		bool is_available = !member->is_lost && !(picking->tried & member->bit);
		if (is_available && is_quick_leader(member, creation, picking->now_us) &&
		    member_rank(member, 0, now_ms) <= member_rank(best, 0, now_ms))
			return member;
	}
	return best;
}
