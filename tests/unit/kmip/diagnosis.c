/* The conclusion from members that disagree. */
#include "tools/kmip/diagnosis.h"
#include "tests/check.h"
#include <string.h>

/* Each letter is a member. It is down (d), serves (s), refuses the connection (r), reports a
 * revocation (v), lacks the slot (l), lacks it and is out of contact (o), or is a witness (w). */
static enum service_cluster_state conclude_from(const char *members)
{
	Craton__NodeHealth current = { .in_contact = true, .client = (char[]){ "client:db" } };
	Craton__NodeHealth outdated = { .client = current.client };
	Craton__Reply reply = { .slot_info = &(Craton__SlotInfo){ .slot = 1 } };
	Craton__NodeHealth witness = { .in_contact = true, .is_witness = true };
	char file[] = "craton.conf";
	struct client_config config = { .file = file, .slot = 1, .member_count = strlen(members) };
	struct member_exam exams[3] = { { .config = NULL } };
	char name[] = "a";

	for (size_t i = 0; members[i]; i++) {
		exams[i].member.name = name;
		exams[i].reach.is_refused = members[i] == 'r' || members[i] == 'v';
		exams[i].is_revoked = members[i] == 'v';
		if (strchr("slo", members[i])) {
			exams[i].health = members[i] == 'o' ? &outdated : &current;
			exams[i].slots = &reply;
		}
		if (members[i] == 'w')
			exams[i].health = &witness;
		if (members[i] == 's') {
			exams[i].slot = &reply;
			exams[i].slots_matching = 1;
		}
	}
	return diagnosis_conclude(&config, exams).state;
}

static void single_refusal_beside_lost_members_is_an_outage(void)
{
	CHECK_EQUAL(conclude_from("ddd"), SERVICE_CLUSTER_IS_DOWN);
	CHECK_EQUAL(conclude_from("drd"), SERVICE_CLUSTER_IS_DOWN);
	CHECK_EQUAL(conclude_from("rd"), SERVICE_CLUSTER_IS_DOWN);
	CHECK_EQUAL(conclude_from("odd"), SERVICE_CLUSTER_IS_DOWN);
}

static void refusal_of_a_majority_or_a_current_member_lasts(void)
{
	CHECK_EQUAL(conclude_from("r"), SERVICE_CLUSTER_REFUSES);
	CHECK_EQUAL(conclude_from("rdr"), SERVICE_CLUSTER_REFUSES);
	CHECK_EQUAL(conclude_from("ddv"), SERVICE_CLUSTER_REFUSES);
	CHECK_EQUAL(conclude_from("dlo"), SERVICE_CLUSTER_REFUSES);
}

static void serving_member_outweighs_refusals(void)
{
	CHECK_EQUAL(conclude_from("rrs"), SERVICE_CLUSTER_SERVES_IN_PART);
	CHECK_EQUAL(conclude_from("lvs"), SERVICE_CLUSTER_SERVES_IN_PART);
}

static void witness_neither_serves_nor_is_missing(void)
{
	CHECK_EQUAL(conclude_from("ddw"), SERVICE_CLUSTER_IS_DOWN);
	CHECK_EQUAL(conclude_from("ssw"), SERVICE_CLUSTER_SERVES);
}

TESTS("diagnosis", SAY(single_refusal_beside_lost_members_is_an_outage),
      SAY(refusal_of_a_majority_or_a_current_member_lasts),
      SAY(witness_neither_serves_nor_is_missing), SAY(serving_member_outweighs_refusals))
