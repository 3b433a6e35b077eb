/* A node tries its token at its first start, and then remembers. Whether it tried shows in what it offers: the token makes no pairs any more. */
#include "common/base/file.h"
#include "node/daemon/lifecycle.h"
#include "tests/unit/node/fake_consensus.h"
#include "tests/unit/node/house.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct node_house house;
static char control[64]; /* tests/fault/token/faults.h */

static void use_shim(void)
{
	snprintf(control, sizeof control, "/tmp/craton-trial-%d.conf", (int)getpid());
	unlink(control);
	setenv("SOFTHSM_MODULE", getenv("FAULT_TOKEN"), 1);
	setenv("CRATON_SHIM_CONTROL", control, 1);
}

static void order(const char *text)
{
	CU_ASSERT_EQUAL_FATAL(file_write(control, text, strlen(text), 0600), ERR_OK);
}

/* It answers CKR_FUNCTION_NOT_SUPPORTED. */
static void makes_no_pairs(void)
{
	order("error = 0x54\nerror_function = C_GenerateKeyPair\n");
}

static bool offers(CK_MECHANISM_TYPE type)
{
	return capabilities_find(&house.node->capabilities, type) != NULL;
}

static void end(void)
{
	house_close(&house);
	unlink(control);
}

/* It has been tried, and is not any more what it was then. */
static void begin(void)
{
	use_shim();
	house_prepare(&house);
	house_start(&house, false);
	CU_ASSERT_TRUE(offers(CKM_RSA_PKCS_KEY_PAIR_GEN));
	CU_ASSERT_TRUE(offers(CKM_AES_KEY_GEN));
	house_stop(&house);
	makes_no_pairs();
}

static void what_it_could_do_is_known_at_the_next_start(void)
{
	begin();
	house_start(&house, false);
	CU_ASSERT_EQUAL(node_state(house.node), NODE_SERVING);
	CU_ASSERT_TRUE(offers(CKM_RSA_PKCS_KEY_PAIR_GEN));
	CU_ASSERT_TRUE(offers(CKM_AES_KEY_GEN));
	end();
}

static void is_tried_anew(void)
{
	house_start(&house, false);
	CU_ASSERT_FALSE(offers(CKM_RSA_PKCS_KEY_PAIR_GEN));
	CU_ASSERT_TRUE(offers(CKM_AES_KEY_GEN));
	end();
}

static void without_the_file_it_is_tried_anew(void)
{
	begin();
	CU_ASSERT_EQUAL_FATAL(unlink(house_file(&house, "state/probe")), 0);
	is_tried_anew();
}

static void with_a_damaged_file_it_is_tried_anew(void)
{
	struct buf file;
	begin();
	buf_init(&file, 1u << 20);
	CU_ASSERT_EQUAL_FATAL(file_read(house_file(&house, "state/probe"), &file), ERR_OK);
	file.data[file.size / 2] ^= 1;
	CU_ASSERT_EQUAL_FATAL(file_write(house_file(&house, "state/probe"), file.data, file.size, 0600), ERR_OK);
	buf_finish(&file);
	is_tried_anew();
}

/* What `craton status` says; the state is one that it has. */
static bool status_says(const char *state, const char *waits_for)
{
	struct talk talk;
	Craton__StatusRequest body = CRATON__STATUS_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_STATUS;
	request.status = &body;
	talk_begin(&talk, &house, 0);
	Craton__Reply *reply = talk_ask(&talk, &request);
	CU_ASSERT_EQUAL_FATAL(reply->body_case, CRATON__REPLY__BODY_STATUS);
	bool says = strcmp(reply->status->state, state) == 0 && strstr(reply->status->waits_for, waits_for);
	reply_free(reply);
	return says;
}

static void start_with(const char *control_text)
{
	struct complaint complaint = { "" };
	use_shim();
	house_prepare(&house);
	order(control_text);
	CU_ASSERT_EQUAL_FATAL(node_open(&house.config, &house.node, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(node_start(house.node, &complaint), ERR_OK);
}

static void status_tells_what_a_slow_token_is_doing(void)
{
	start_with("hang = yes\nhang_function = C_GenerateKeyPair\n");
	AWAIT("the probe to reach RSA", status_says("starting", "(RSA keys)"));
	CU_ASSERT_FALSE(node_await_token(house.node, deadline_in(0)));
	order("");
	AWAIT("the probe to end", node_await_token(house.node, deadline_in(0)));
	CU_ASSERT_TRUE(status_says("serving", ""));
	CU_ASSERT_TRUE(offers(CKM_RSA_PKCS_KEY_PAIR_GEN));
	end();
}

/* Its token's module would hang for as long as [token] generate_limit allows: an hour. */
static void node_stops_while_its_token_is_tried(void)
{
	start_with("hang = yes\nhang_function = C_GenerateKeyPair\n");
	AWAIT("the probe to reach RSA", status_says("starting", "(RSA keys)"));
	node_stop(house.node, deadline_in(PATIENCE_MS));
	CU_ASSERT_TRUE(node_close(house.node));
	house.node = NULL;
	end();
}

static void token_for_one_process_is_left_to_the_other(void)
{
	start_with("one_process = yes\n");
	AWAIT("the probe to end", node_await_token(house.node, deadline_in(0)));
	CU_ASSERT_TRUE(status_says("serving", ""));
	end();
}

/* A mechanism without information is skipped, so this token has none. */
static void node_whose_token_can_use_no_key_does_not_serve(void)
{
	start_with("error = 0x54\nerror_function = C_GetMechanismInfo\n");
	AWAIT("the probe to end", node_await_token(house.node, deadline_in(0)));
	CU_ASSERT_TRUE(status_says("token out", "domain check"));
	CU_ASSERT_EQUAL(access(house_file(&house, "state/probe"), F_OK), -1); /* the next start tries it again */
	end();
}

TESTS("node trial", SAY(what_it_could_do_is_known_at_the_next_start), SAY(without_the_file_it_is_tried_anew),
      SAY(with_a_damaged_file_it_is_tried_anew), SAY(status_tells_what_a_slow_token_is_doing), SAY(node_stops_while_its_token_is_tried),
      SAY(token_for_one_process_is_left_to_the_other), SAY(node_whose_token_can_use_no_key_does_not_serve))
