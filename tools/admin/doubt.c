/* The members that a command doubts, and the replies for which it asks a second member. */
#include "common/wire/levels.h"
#include "common/wire/transport/identity.h"
#include "common/wire/requests.h"
#include "common/wire/transport/revoked_keys.h"
#include "tools/admin/client_private.h"
#include <stdio.h>
#include <string.h>

/* ---- members */

void member_mark_set(struct member_mark *mark, const char *name)
{
	snprintf(mark->name, sizeof mark->name, "%s", name);
}

bool member_mark_fits(const struct member_mark *mark, const struct client_member *member)
{
	return strcmp(mark->name, member->name) == 0;
}

static void forget_claims(struct admin *admin, const char *name)
{
	if (strcmp(admin->era_source.name, name) == 0)
		admin->era = 0;
	if (admin->tls)
		revoked_keys_ignore_node(admin->tls, name);
}

void admin_avoid_member(struct admin *admin, const char *name)
{
	if (strcmp(admin->avoided.name, name) == 0)
		return;

	member_mark_set(&admin->avoided, name);
	forget_claims(admin, name);

	/* The next call takes a new census. */
	for (size_t i = 0; i < admin->config.member_count; i++)
		admin->standings[i].standing = STANDING_UNKNOWN;
}

void doubt_overrule_member(struct admin *admin, const struct client_member *member,
                           const char *claim)
{
	if (!member_mark_fits(&admin->overruled, member) &&
	    !member_mark_fits(&admin->avoided, member))
		fprintf(stderr, "craton: warning: %s: " CLAIM_IS_FALSE "\n", member->name, claim,
		        member->name);

	member_mark_set(&admin->overruled, member->name);
	admin->false_claim = claim;
	forget_claims(admin, member->name);
}

enum err doubt_check_member(const struct admin *admin, const struct client_member *member,
                            struct complaint *complaint)
{
	if (!member_mark_fits(&admin->overruled, member))
		return ERR_OK;
	return complain(complaint, ERR_CLOSED, "%s: " CLAIM_IS_FALSE, member->name,
	                admin->false_claim, member->name);
}

/* ---- replies */

/* Only a node itself knows which of its keys it uses. */
static bool is_own_key(const Craton__CertificateInfo *target, const struct client_member *member)
{
	struct identity identity;
	return target && target->key.len && identity_parse_short(&identity, target->identity) &&
	       identity.kind == IDENTITY_NODE && strcmp(identity.name, member->name) == 0;
}

bool doubt_applies_to_refusal(const Craton__Request *request,
                              const struct admin_connection *connection)
{
	if (connection->codes.waiting_act || request_type(request)->tries_secret)
		return false;

	/* A wrong PIN of a slot comes as a PKCS#11 code, without a fault. */
	Craton__Request__BodyCase body = request->body_case;
	if (body == BODY(SLOT_PIN))
		return connection->codes.fault != CRATON__FAULT__FAULT_NONE;

	return body != BODY(CERTIFICATE_REVOKE) ||
	       !is_own_key(request->certificate_revoke, connection->member);
}

/* Returns the level from which a node makes all of today's checks of `request`. A request that
 * gains a check needs a case here, unless its command first requires the cluster's level. */
static uint32_t get_checking_level(const Craton__Request *request)
{
	/* A node reports success as soon as the cluster has the highest level that it knows. */
	if (request->body_case == BODY(CLUSTER_UPGRADE))
		return LEVEL_KNOWN;
	return LEVEL_FLOOR;
}

bool doubt_can_be_settled_by(const struct member_standing *member, const Craton__Request *request)
{
	return member->standing == STANDING_IN_CONTACT && !member->claim.is_witness &&
	       member->claim.level_known >= get_checking_level(request);
}

static bool is_in_list(const struct admin *admin, const struct client_member *member,
                       const Craton__MemberListReply *list)
{
	for (size_t i = 0; i < list->n_members; i++) {
		const Craton__Member *record = list->members[i];
		if (strcmp(record->name, member->name) != 0 || record->is_revoked ||
		    record->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED)
			continue;

		return !admin_is_learned(admin, member) ||
		       strcmp(record->client_address, member->address_text) == 0;
	}
	return false;
}

bool doubt_applies_to_list(const struct admin *admin, const Craton__MemberListReply *list)
{
	size_t voters = 0;
	for (size_t i = 0; i < list->n_members; i++)
		voters += list->members[i]->is_voter != 0;

	for (size_t i = 0; i < admin->config.member_count; i++) {
		const struct client_member *member = &admin->config.members[i];
		const struct member_standing *standing = &admin->standings[i];

		/* A member on a Unix socket may have another name in the settings. */
		if (member->address.is_unix || !standing->claim.is_in_contact)
			continue;
		if (voters > standing->claim.voters || !is_in_list(admin, member, list))
			return true;
	}
	return false;
}
