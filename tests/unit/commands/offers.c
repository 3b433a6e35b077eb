/* The refusals of `cratond offer` and `cratond withdraw`, with prepared replies of the node. */
#include "node/config/offer_uri.h"
#include "tests/check.h"
#include "tests/unit/commands/scratch.h"
#include "tools/commands/offer/offer_private.h"
#include <sysexits.h>

#define FILE_NAME "./cratond.conf"
#define SERIAL "0123456789abcdef"
#define URI "pkcs11:object=key"
#define SETTINGS \
	"[node]\nname = a\nstate = s\n[token]\nmodule = m\nuri = pkcs11:\n[listen]\nunix = " \
	"socket\n" \
	"[raft]\nlisten = 127.0.0.1:1\n[tls]\nauthority = a\ncertificate = c\nkey = k\n"

static struct prepared_node {
	bool is_stale, lacks_so_pin, has_twin_slot, lacks_offer;
	Craton__Fault offer_list_fault;
} node;

static struct options options;

static Craton__Reply *copy_reply(const Craton__Reply *reply)
{
	uint8_t packed[512];
	return reply_unpack(packed, craton__reply__pack(reply, packed));
}

static Craton__Reply *list_slots(void)
{
	Craton__SlotInfo slot = CRATON__SLOT_INFO__INIT;
	slot.label = "ca";
	slot.serial = SERIAL;
	slot.token_flags = node.lacks_so_pin ? 0 : CKF_TOKEN_INITIALIZED;
	Craton__SlotInfo twin = slot;
	twin.serial = "fedcba9876543210";

	Craton__SlotListReply list = CRATON__SLOT_LIST_REPLY__INIT;
	list.list = (Craton__SlotInfo *[]){ &slot, &twin };
	list.n_list = node.has_twin_slot ? 2 : 1;

	Craton__Reply reply = CRATON__REPLY__INIT;
	reply.may_be_stale = node.is_stale;
	reply.body_case = CRATON__REPLY__BODY_SLOT_LIST;
	reply.slot_list = &list;
	return copy_reply(&reply);
}

static Craton__Reply *list_offers(void)
{
	Craton__OfferState offer = CRATON__OFFER_STATE__INIT;
	offer.uri = URI;
	offer.slot_serial = SERIAL;

	Craton__OfferList list = CRATON__OFFER_LIST__INIT;
	list.offers = (Craton__OfferState *[]){ &offer };
	list.n_offers = node.lacks_offer ? 0 : 1;

	Craton__Reply reply = CRATON__REPLY__INIT;
	reply.fault = node.offer_list_fault;
	reply.body_case = CRATON__REPLY__BODY_OFFER_LIST;
	reply.offer_list = &list;
	return copy_reply(&reply);
}

__typeof__(local_call_run) __wrap_local_call_run;
enum err __wrap_local_call_run(struct local_call *local, const Craton__Request *request,
                               Craton__Reply **out)
{
	(void)local;
	*out = request->body_case == CRATON__REQUEST__BODY_SLOT_LIST ? list_slots() : list_offers();
	return ERR_OK;
}

static void prepare_node(struct prepared_node prepared)
{
	static char *operands[] = { URI, NULL };
	options = (struct options){ .config_file = FILE_NAME,
		                    .line.operands = operands,
		                    .slot = "ca",
		                    .restore.is_yes = true };
	node = prepared;
	scratch_write(FILE_NAME, SETTINGS);
}

static void check_refusal(struct prepared_node prepared, int status, const char *words)
{
	prepare_node(prepared);
	CHECK_EQUAL(offer_run(&options), status);
	scratch_check_complaint(words);
	CU_ASSERT_STRING_EQUAL(scratch_read(FILE_NAME).text, SETTINGS);
}

static void check_acceptance(void)
{
	CHECK_EQUAL(offer_run(&options), EX_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(scratch_read(FILE_NAME).text, "slot = " SERIAL));
}

static void slot_without_an_so_pin_gets_no_offer(void)
{
	check_refusal((struct prepared_node){ .lacks_so_pin = true }, EX_CONFIG, "no SO PIN yet");
	options.serial = SERIAL;
	CHECK_EQUAL(offer_run(&options), EX_CONFIG);

	node.lacks_so_pin = false;
	check_acceptance();
}

static void label_of_two_slots_needs_a_serial(void)
{
	check_refusal((struct prepared_node){ .has_twin_slot = true }, EX_CONFIG,
	              "2 slots have the label");
	options.serial = SERIAL;
	check_acceptance();
}

static void node_without_a_majority_offers_nothing(void)
{
	check_refusal((struct prepared_node){ .is_stale = true }, EX_TEMPFAIL,
	              "no contact with a majority");
	node.is_stale = false;
	check_acceptance();
}

static void check_fault(Craton__Fault fault, int status, const char *words)
{
	check_refusal((struct prepared_node){ .offer_list_fault = fault }, status, words);
}

static void settings_stay_if_the_node_does_not_list_its_offers(void)
{
	check_fault(CRATON__FAULT__FAULT_REFUSED, EX_CONFIG, "run this command as root");
	check_fault(CRATON__FAULT__FAULT_NO_MAJORITY, EX_TEMPFAIL, "cannot answer now");
}

static void offer_fails_until_the_node_has_read_it(void)
{
	prepare_node((struct prepared_node){ .lacks_offer = true });
	CHECK_EQUAL(offer_run(&options), EX_CONFIG);
	scratch_check_complaint("has not read the offer");

	node.lacks_offer = false;
	check_acceptance();
}

static int offer_after_others(int count)
{
	prepare_node((struct prepared_node){ 0 });
	FILE *file = fopen(FILE_NAME, "ae");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	for (int i = 0; i < count; i++)
		fprintf(file, OFFER_SECTION_FORMAT, path_format("other%d", i).text,
		        "pkcs11:object=other", SERIAL);
	fclose(file);

	return offer_run(&options);
}

static void offer_beyond_the_limit_is_refused(void)
{
	CHECK_EQUAL(offer_after_others(OFFERS_MAX - 1), EX_OK);
	CHECK_EQUAL(offer_after_others(OFFERS_MAX), EX_CONFIG);
	scratch_check_complaint("which is the limit");

	CHECK_EQUAL(withdraw_run(&options), EX_CONFIG);
	scratch_check_complaint("has no offer with this name or URI");
}

static void withdrawal_fails_if_the_node_keeps_the_offer(void)
{
	prepare_node((struct prepared_node){ 0 });
	check_acceptance();
	CHECK_EQUAL(withdraw_run(&options), EX_TEMPFAIL);
	scratch_check_complaint("still has the offer");

	check_acceptance();
	node.lacks_offer = true;
	CHECK_EQUAL(withdraw_run(&options), EX_OK);
}

TESTS_WITH("commands: offers", scratch_begin, scratch_end,
           SAY(slot_without_an_so_pin_gets_no_offer), SAY(label_of_two_slots_needs_a_serial),
           SAY(node_without_a_majority_offers_nothing),
           SAY(settings_stay_if_the_node_does_not_list_its_offers),
           SAY(offer_fails_until_the_node_has_read_it), SAY(offer_beyond_the_limit_is_refused),
           SAY(withdrawal_fails_if_the_node_keeps_the_offer))
