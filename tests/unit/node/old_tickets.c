/* Tickets under the key of release 0.1.0, which comes from the cluster secret. */
#include "store/slot/old_tickets.h"
#include "node/request/ticket_keys.h"
#include "node/witness.h"
#include "tests/unit/node/pin_asks.h"
#include <stdatomic.h>
#include <string.h>

/* the cluster was founded by 0.1.0, which wrote no setting `founded` */
static atomic_bool is_upgraded;
static _Atomic uint32_t peer_level; /* of another node; 0: there is none */

enum err __real_directory_setting(struct directory *directory, const char *name, struct buf *out);
enum err __wrap_directory_setting(struct directory *directory, const char *name, struct buf *out);
enum err __wrap_directory_setting(struct directory *directory, const char *name, struct buf *out)
{
	return is_upgraded && strcmp(name, SETTING_FOUNDED) == 0
	               ? ERR_NOT_FOUND
	               : __real_directory_setting(directory, name, out);
}

void __real_consensus_status(struct consensus *consensus, struct consensus_status *out);
void __wrap_consensus_status(struct consensus *consensus, struct consensus_status *out);
void __wrap_consensus_status(struct consensus *consensus, struct consensus_status *out)
{
	__real_consensus_status(consensus, out);
	if (peer_level)
		out->peers[out->peer_count++] = (struct consensus_peer){ .node.id = 2,
			                                                 .level = peer_level };
}

static void use_old_ticket(void)
{
	struct slot_record slot;
	CU_ASSERT_EQUAL_FATAL(directory_slot(house.node->directory, talk.slot, &slot), ERR_OK);
	ticket_make(house.node->ticket_key, &talk.client.identity,
	            &(struct ticket){ USER, talk.slot, .logins = slot.user_logins }, talk.ticket);
	talk.ticket_size = TICKET_SIZE;
}

static bool login_gives_old_ticket(void)
{
	struct ticket ticket;
	CU_ASSERT_EQUAL_FATAL(talk_login(&talk, USER, USER_PIN), CKR_OK);
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	return ticket_check(house.node->ticket_key, &talk.client.identity, talk.ticket, TICKET_SIZE,
	                    &ticket) == ERR_OK;
}

static Craton__Fault set_old_tickets(const char *value)
{
	Craton__Fault fault;
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.name = SETTING_OLD_TICKETS;
	body.value = (char *)(uintptr_t)value;
	request.body_case = CRATON__REQUEST__BODY_CLUSTER_SET;
	request.cluster_set = &body;
	talk_rv(&talk, &request, &fault);
	return fault;
}

static bool is_reported(void)
{
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_STATUS;
	request.status = &body;
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_STATUS);
	bool accepts = reply->status->accepts_old_tickets;
	reply_free(reply);
	return accepts;
}

static void tear_down(void)
{
	is_upgraded = false;
	peer_level = 0;
	house_close(&house);
}

static void begin_in_new_cluster(void)
{
	tear_down();
	begin();
}

static void cluster_founded_later_refuses_old_tickets(void)
{
	begin_in_new_cluster();
	use_old_ticket();
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
	CU_ASSERT_FALSE(is_reported());
}

static void cluster_refuses_a_witness_until_old_tickets_are_ended(void)
{
	struct complaint why = { "" };
	begin_in_new_cluster();
	is_upgraded = true;
	CU_ASSERT_EQUAL(witness_check_cluster(house.node, &why), ERR_REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "craton cluster end-old-logins"));
	CU_ASSERT_EQUAL(set_old_tickets(OLD_TICKETS_REFUSED), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(witness_check_cluster(house.node, &why), ERR_OK);
}

static void upgraded_cluster_accepts_old_tickets_until_they_are_ended(void)
{
	begin_in_new_cluster();
	is_upgraded = true;
	CU_ASSERT_FALSE(login_gives_old_ticket());
	struct talk later = talk;
	use_old_ticket();
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_TRUE(is_reported());
	CU_ASSERT_EQUAL(set_old_tickets(OLD_TICKETS_REFUSED), CRATON__FAULT__FAULT_NONE);
	CU_ASSERT_EQUAL(set_old_tickets("accept"), CRATON__FAULT__FAULT_MALFORMED);
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
	CU_ASSERT_FALSE(is_reported());
	talk = later;
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);
}

/* The gate stays closed for all later cases of this process. */
static void begin_with_closed_gate(void)
{
	fake_keep_gate_closed();
	house_keep_gate_closed();
	begin_in_new_cluster();
}

/* A node of the first release has no other key to check them with. */
static void upgraded_cluster_issues_old_tickets_until_the_gate_opens(void)
{
	begin_with_closed_gate();
	is_upgraded = true;
	CU_ASSERT_EQUAL(set_old_tickets(OLD_TICKETS_REFUSED), CRATON__FAULT__FAULT_MALFORMED);
	CU_ASSERT_TRUE(login_gives_old_ticket());
}

static void new_cluster_uses_old_tickets_only_beside_an_older_founder(void)
{
	begin_with_closed_gate();
	peer_level = LEVEL_KNOWN;
	CU_ASSERT_FALSE(login_gives_old_ticket());
	use_old_ticket();
	CU_ASSERT_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
	peer_level = LEVEL_FIRST;
	CU_ASSERT_TRUE(login_gives_old_ticket());
}

TESTS_WITH("node: old_tickets", NULL, tear_down, SAY(cluster_founded_later_refuses_old_tickets),
           SAY(cluster_refuses_a_witness_until_old_tickets_are_ended),
           SAY(upgraded_cluster_accepts_old_tickets_until_they_are_ended),
           SAY(upgraded_cluster_issues_old_tickets_until_the_gate_opens),
           SAY(new_cluster_uses_old_tickets_only_beside_an_older_founder))
