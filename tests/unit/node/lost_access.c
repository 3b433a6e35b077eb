/* The tickets of a name that loses access, and those of the other names. */
#include "common/base/crypto/digest.h"
#include "node/request/ticket.h"
#include "tests/unit/node/pin_asks.h"
#include <string.h>

/* Every Linux system has these two users. */
#define FIRST_USER 1
#define SECOND_USER 2

static char first_user[ACCESS_NAME_SIZE], second_user[ACCESS_NAME_SIZE];

static void begin_with_users(void)
{
	begin();
	CU_ASSERT_FATAL(access_name_user(FIRST_USER, first_user));
	CU_ASSERT_FATAL(access_name_user(SECOND_USER, second_user));
}

#define SET_LIST(...) set_list((char *[]){ __VA_ARGS__, NULL })

static void set_list(char **entries)
{
	Craton__SlotAccess body = CRATON__SLOT_ACCESS__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	body.slot = talk.slot;
	body.allowed = entries;
	while (entries[body.n_allowed])
		body.n_allowed++;

	request.body_case = CRATON__REQUEST__BODY_SLOT_ACCESS;
	request.slot_access = &body;
	CU_ASSERT_EQUAL_FATAL(talk_rv(&talk, &request, NULL), CKR_OK);
}

/* `name` is a client's, or "uid:N". */
static struct talk log_in(const char *name)
{
	struct talk out = talk;
	enum identity_kind kind = strchr(name, ':') ? IDENTITY_LOCAL_USER : IDENTITY_CLIENT;
	out.client = (struct client){ .identity.kind = kind };
	snprintf(out.client.identity.name, sizeof out.client.identity.name, "%s", name);

	CU_ASSERT_EQUAL_FATAL(talk_login(&out, USER, USER_PIN), CKR_OK);
	return out;
}

/* The ticket has version 1. */
static struct talk log_in_before_gate(const char *name)
{
	struct talk out = log_in(name);
	const struct secret *key = domain_ticket_key(house.node->domain);
	const struct bytes body = { out.ticket, TICKET_SIZE - SHA256_SIZE };

	out.ticket[0] = 1;
	hmac_sha256(key->data, key->size, &body, 1, out.ticket + body.size);
	return out;
}

/* Sends the ticket of `owner` on the connection of `sender`, which has access. */
static bool present_ticket(struct talk *sender, const struct talk *owner)
{
	struct talk mixed = *owner;
	Craton__Find body = CRATON__FIND__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Fault fault;
	request.body_case = CRATON__REQUEST__BODY_FIND;
	request.find = &body;

	mixed.client = sender->client;
	CK_RV rv = talk_rv(&mixed, &request, &fault);
	sender->client = mixed.client;
	if (fault == CRATON__FAULT__FAULT_TICKET)
		return false;

	CHECK_EQUAL(fault, CRATON__FAULT__FAULT_NONE);
	CHECK_EQUAL(rv, CKR_OK);
	return true;
}

static void removed_name_loses_its_ticket_on_every_transport_and_for_good(void)
{
	begin_with_users();
	SET_LIST("client:web", "client:idle", first_user, second_user);
	struct talk web = log_in("web"), idle = log_in("idle");
	struct talk first = log_in("uid:1"), second = log_in("uid:2");
	CU_ASSERT_TRUE(present_ticket(&first, &idle));
	CU_ASSERT_TRUE(present_ticket(&idle, &idle));

	SET_LIST("client:web=sign", first_user);
	CU_ASSERT_FALSE(present_ticket(&first, &idle));
	CU_ASSERT_TRUE(present_ticket(&first, &web));
	CU_ASSERT_TRUE(present_ticket(&web, &first));
	CU_ASSERT_FALSE(present_ticket(&web, &second));

	SET_LIST("client:web", "client:idle", second_user);
	struct talk again = log_in("idle");
	CU_ASSERT_TRUE(present_ticket(&idle, &again));
	CU_ASSERT_FALSE(present_ticket(&idle, &idle));
	CU_ASSERT_FALSE(present_ticket(&second, &second));

	SET_LIST(NULL);
	CU_ASSERT_FALSE(present_ticket(&first, &first));
	CU_ASSERT_TRUE(present_ticket(&web, &web));
}

static void first_list_keeps_the_logins_of_its_names_and_of_root(void)
{
	begin_with_users();
	struct talk web = log_in("web"), other = log_in("other"), root = log_in("uid:0");

	SET_LIST("client:web");
	CU_ASSERT_TRUE(present_ticket(&web, &web));
	CU_ASSERT_TRUE(present_ticket(&root, &root));
	CU_ASSERT_FALSE(present_ticket(&root, &other));
}

static void tickets_from_before_the_gate_end_by_their_names(void)
{
	begin_with_users();
	struct talk web = log_in_before_gate("web"), idle = log_in_before_gate("idle");
	struct talk first = log_in_before_gate("uid:1"), second = log_in_before_gate("uid:2");
	struct talk root = log_in_before_gate("uid:0");

	SET_LIST("client:web", first_user);
	SET_LIST(NULL);
	CU_ASSERT_TRUE(present_ticket(&web, &web));
	CU_ASSERT_TRUE(present_ticket(&web, &root));
	CU_ASSERT_TRUE(present_ticket(&first, &first));
	CU_ASSERT_FALSE(present_ticket(&first, &idle));
	CU_ASSERT_FALSE(present_ticket(&idle, &idle));
	CU_ASSERT_FALSE(present_ticket(&second, &second));
	CU_ASSERT_FALSE(present_ticket(&web, &second));
}

static void change_of_pin_does_not_move_a_login_to_another_name(void)
{
	begin_with_users();
	struct talk idle = log_in("idle");
	memcpy(talk.ticket, idle.ticket, TICKET_SIZE);
	talk.ticket_size = TICKET_SIZE;
	CHECK_EQUAL(set_pin(USER, USER_PIN, "another-pin"), CKR_OK);
	CHECK_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_NONE);

	SET_LIST("client:web");
	CHECK_EQUAL(ticket_fault(), CRATON__FAULT__FAULT_TICKET);
}

static void close_house(void)
{
	house_close(&house);
}

TESTS_WITH("node: lost_access", NULL, close_house,
           SAY(removed_name_loses_its_ticket_on_every_transport_and_for_good),
           SAY(first_list_keeps_the_logins_of_its_names_and_of_root),
           SAY(tickets_from_before_the_gate_end_by_their_names),
           SAY(change_of_pin_does_not_move_a_login_to_another_name))
