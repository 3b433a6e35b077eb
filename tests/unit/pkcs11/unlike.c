/* Members whose tokens give different output: an operation returns the output of one of them, or
 * fails. */
#include "tests/unit/pkcs11/parts.h"
#include <stdio.h>

#define SIZE 96
#define LONG_SIZE (3u << 20)
#define ALL 7u
#define MECHANISMS ((size_t)8)

/* A member's token, and its state. */
struct token {
	struct toy_habits habits;
	bool counts_first; /* the counter of CKM_AES_CTR is in the first four bytes of the block */
	bool makes_iv;
	bool ends_empty;        /* its results are empty */
	atomic_uint busy;       /* so many requests get FAULT_BUSY */
	atomic_uint busy_after; /* after so many have been served */
};
static struct token tokens[NODES_MAX];
static atomic_uint serving; /* a bit for each member; the others reply FAULT_UNABLE */
static atomic_uint crypts;
static atomic_bool takes_turns; /* each request is served by the next member */

static CK_SESSION_HANDLE session;
static CK_OBJECT_HANDLE key;
static CK_BYTE iv[16] = { 3, 1, 4 };
static CK_AES_CTR_PARAMS counter = { 32, { 1, 2, 3, 4, [15] = 5 } };
static CK_GCM_PARAMS gcm_parameter = { .pIv = iv, .ulIvLen = 12, .ulIvBits = 96, .ulTagBits = 128 };
static CK_MECHANISM ctr = { CKM_AES_CTR, &counter, sizeof counter },
		    cbc_pad = { CKM_AES_CBC_PAD, iv, 16 },
		    gcm = { CKM_AES_GCM, &gcm_parameter, sizeof gcm_parameter },
		    cts = { CKM_AES_CTS, iv, 16 }, ecb = { CKM_AES_ECB, NULL, 0 },
		    cbc = { CKM_AES_CBC, iv, 16 }, ofb = { CKM_AES_OFB, iv, 16 },
		    cfb = { CKM_AES_CFB128, iv, 16 };
/* The last two are replayed, the others cut into pieces. */
static CK_MECHANISM *const mechanisms[MECHANISMS] = { &ctr, &ecb, &cbc, &cbc_pad,
	                                              &ofb, &cfb, &cts, &gcm };

static void move_counter_first(Craton__Mechanism *mechanism)
{
	uint8_t *block = mechanism->ctr->block.data, given[16];
	memcpy(given, block, 16);
	memcpy(block, given + 4, 12);
	memcpy(block + 12, given, 4);
}

static bool is_busy(struct token *token)
{
	if (token->busy_after) {
		token->busy_after--;
		return false;
	}
	return token->busy && token->busy--;
}

static void answer_as_token(void *context, struct fake_call *call, const Craton__Request *request,
                            Craton__Reply *reply)
{
	struct token *token = context;
	size_t n = (size_t)(token - tokens);
	const Craton__Crypt *crypt = request->body_case == CRATON__REQUEST__BODY_CRYPT
	                                     ? request->crypt
	                                     : NULL;
	bool is_use = crypt && crypt->stage != CRATON__CRYPT_STAGE__TRY;
	if (is_use && (!(serving >> n & 1) || (takes_turns && crypts % NODES_MAX != n)))
		reply->fault = CRATON__FAULT__FAULT_UNABLE;
	else if (is_use && is_busy(token))
		reply->fault = CRATON__FAULT__FAULT_BUSY;
	if (reply->fault != CRATON__FAULT__FAULT_NONE)
		return;
	crypts += is_use;
	if (is_use && token->counts_first && crypt->mechanism &&
	    crypt->mechanism->type == CKM_AES_CTR)
		move_counter_first(crypt->mechanism);
	toy_habits = token->habits;
	toy_answer(&module.toy, call, request, reply);
	if (is_use && reply->crypt && token->makes_iv)
		reply->crypt->iv = fake_bytes(call, "made by toys", 12);
	if (is_use && reply->crypt && token->ends_empty)
		reply->crypt->data.len = 0;
}

static void start_token(size_t n)
{
	static const char *const names[] = { "a", "b", "c" };
	char path[64];
	snprintf(path, sizeof path, "%s/%s.sock", module.folder, names[n]);
	module.nodes[n] = fake_node_start(names[n], path, answer_as_token, &tokens[n]);
}

/* Members with the same number have like tokens. */
static void start_members(uint8_t a, uint8_t b, uint8_t c)
{
	const uint8_t variants[] = { a, b, c };
	module_prepare(NODES_MAX, "interval = 20ms");
	for (size_t n = 0; n < NODES_MAX; n++) {
		node_stop(n);
		tokens[n] = (struct token){ .habits.variant = variants[n] };
		start_token(n);
	}
	serving = ALL;
	takes_turns = false;
	EXPECT(C_Initialize(NULL), CKR_OK);
	session = open_session(RW);
	EXPECT(login(session, CKU_USER, TOY_PIN), CKR_OK);
	key = make_aes(session, true, "key");
	for (size_t i = 0; i < sizeof text; i++)
		text[i] = (CK_BYTE)(i * 13);
}

/* An operation in parts whose first part only member a may serve. */
struct run {
	bool decrypts;
	CK_BYTE in[1100], expected[1100], out[1100];
	CK_ULONG in_size, expected_size, taken, made;
};

static CK_RV add_part(struct run *run, CK_ULONG size)
{
	CK_ULONG made = sizeof run->out - run->made;
	CK_RV rv = (run->decrypts ? C_DecryptUpdate : C_EncryptUpdate)(
		session, run->in + run->taken, size, run->out + run->made, &made);
	run->taken += size;
	run->made += rv == CKR_OK ? made : 0;
	return rv;
}

static void begin_on_a(struct run *run, CK_MECHANISM *mechanism, bool decrypts, CK_ULONG first_size)
{
	*run = (struct run){ .decrypts = decrypts, .in_size = SIZE, .expected_size = SIZE };
	serving = 1;
	memcpy(decrypts ? run->expected : run->in, text, SIZE);
	*(decrypts ? &run->in_size : &run->expected_size) =
		encrypt_whole(session, mechanism, key, SIZE, decrypts ? run->in : run->expected);
	EXPECT((decrypts ? C_DecryptInit : C_EncryptInit)(session, mechanism, key), CKR_OK);
	EXPECT(add_part(run, first_size), CKR_OK);
	serving = ALL;
}

static CK_RV add_final(struct run *run)
{
	CK_ULONG made = sizeof run->out - run->made;
	CK_RV rv = (run->decrypts ? C_DecryptFinal : C_EncryptFinal)(session, run->out + run->made,
	                                                             &made);
	run->made += rv == CKR_OK ? made : 0;
	return rv;
}

/* Whatever the code, all output is that of a's token. */
static CK_RV finish_run(struct run *run)
{
	CK_RV rv = run->taken < run->in_size ? add_part(run, run->in_size - run->taken) : CKR_OK;
	if (rv == CKR_OK)
		rv = add_final(run);
	CU_ASSERT(memcmp(run->out, run->expected, run->made) == 0);
	if (rv == CKR_OK)
		CHECK_EQUAL(run->made, run->expected_size);
	return rv;
}

/* Member a loses the operation, and is busy for so many requests. Authenticated decryption has no
 * output before its end, so it is left out. */
static void run_all_modes(unsigned busy_count)
{
	struct run run;
	for (size_t i = 0; i < 2 * MECHANISMS - 1; i++) {
		begin_on_a(&run, mechanisms[i / 2], i % 2, 37);
		tokens[0].busy = busy_count;
		EXPECT(finish_run(&run), CKR_OK);
		tokens[0].busy = 0;
	}
}

static void operation_continues_on_a_like_member(void)
{
	start_members(0, 1, 0);
	run_all_modes(UINT32_MAX);
	module_stop();
}

static void operation_returns_to_its_member_among_unlike_ones(void)
{
	start_members(0, 1, 2);
	run_all_modes(1);
	module_stop();
}

static void operation_fails_if_only_unlike_members_serve(void)
{
	struct run run;
	start_members(0, 1, 2);
	for (size_t i = 0; i < 2 * MECHANISMS - 1; i++) {
		begin_on_a(&run, mechanisms[i / 2], i % 2, 37);
		node_stop(0);
		EXPECT(finish_run(&run), CKR_DEVICE_ERROR);
		EXPECT(add_final(&run), CKR_OPERATION_NOT_INITIALIZED);
		start_token(0);
	}
	module_stop();
}

static void member_that_returns_with_another_token_does_not_continue(void)
{
	struct run run;
	start_members(0, 1, 1);
	for (size_t i = 0; i < MECHANISMS; i++) {
		begin_on_a(&run, mechanisms[i], false, 37);
		node_stop(0);
		tokens[0].habits.variant ^= 2;
		start_token(0);
		EXPECT(finish_run(&run), CKR_DEVICE_ERROR);
	}
	module_stop();
}

static void output_of_less_than_a_block_binds_the_operation(void)
{
	struct run run;
	start_members(0, 1, 1);
	begin_on_a(&run, &ctr, false, 9);
	serving = 6;
	EXPECT(finish_run(&run), CKR_DEVICE_ERROR);
	module_stop();
}

static void padding_is_added_and_removed_by_a_like_member(void)
{
	struct run run;
	start_members(0, 1, 1);
	begin_on_a(&run, &cbc_pad, false, SIZE);
	serving = 6;
	EXPECT(finish_run(&run), CKR_DEVICE_ERROR);
	tokens[2].habits.variant = 0;
	/* b finds a wrong padding, whenever its turn comes first */
	for (int i = 0; i < NODES_MAX; i++) {
		begin_on_a(&run, &cbc_pad, true, SIZE + 16);
		serving = 6;
		EXPECT(finish_run(&run), CKR_OK);
	}
	module_stop();
}

static void replay_is_compared_when_its_output_comes_late(void)
{
	struct run run;
	start_members(0, 1, 0);
	tokens[1].habits.holds_output = true;
	begin_on_a(&run, &gcm, false, 37);
	tokens[0].busy = UINT32_MAX;
	serving = 3;
	EXPECT(add_part(&run, 20), CKR_OK);
	serving = 6;
	EXPECT(finish_run(&run), CKR_OK);
	module_stop();
}

static void replay_with_a_shorter_result_fails(void)
{
	struct run run;
	start_members(0, 0, 0);
	tokens[1].ends_empty = tokens[2].ends_empty = true;
	begin_on_a(&run, &cts, false, 37);
	node_stop(0);
	EXPECT(finish_run(&run), CKR_DEVICE_ERROR);
	module_stop();
}

static void restored_state_is_bound_to_its_output(void)
{
	struct run run;
	CK_BYTE state[64];
	CK_ULONG size = sizeof state;
	start_members(0, 1, 1);
	begin_on_a(&run, &ctr, false, 37);
	EXPECT(C_GetOperationState(session, state, &size), CKR_OK);
	struct run saved = run;
	EXPECT(C_SetOperationState(session, state, size, key, CK_INVALID_HANDLE), CKR_OK);
	serving = 6;
	EXPECT(finish_run(&run), CKR_DEVICE_ERROR);
	EXPECT(C_SetOperationState(session, state, size, key, CK_INVALID_HANDLE), CKR_OK);
	serving = ALL;
	EXPECT(finish_run(&saved), CKR_OK);
	module_stop();
}

static void dual_function_is_bound_to_its_output(void)
{
	struct run run;
	CK_MECHANISM sha256 = { CKM_SHA256, NULL, 0 };
	CK_ULONG size = 32;
	start_members(0, 1, 1);
	begin_on_a(&run, &cbc, false, 32);
	EXPECT(C_DigestInit(session, &sha256), CKR_OK);
	serving = 6;
	EXPECT(C_DigestEncryptUpdate(session, text, 32, run.out, &size), CKR_DEVICE_ERROR);
	module_stop();
}

static CK_RV crypt_long(CK_MECHANISM *mechanism, bool decrypts, CK_BYTE *in, CK_ULONG size,
                        CK_BYTE *out, CK_ULONG *made)
{
	*made = LONG_SIZE + 16;
	EXPECT((decrypts ? C_DecryptInit : C_EncryptInit)(session, mechanism, key), CKR_OK);
	return (decrypts ? C_Decrypt : C_Encrypt)(session, in, size, out, made);
}

static void long_call_has_the_output_of_one_token(void)
{
	CK_BYTE *plain = long_data(LONG_SIZE), *cipher = malloc(LONG_SIZE + 16),
		*out = malloc(LONG_SIZE + 16);
	CK_ULONG size, made;
	start_members(0, 0, 0);
	takes_turns = true;
	EXPECT(crypt_long(&cbc_pad, false, plain, LONG_SIZE, cipher, &size), CKR_OK);
	EXPECT(crypt_long(&cbc_pad, true, cipher, size, out, &made), CKR_OK);
	CU_ASSERT(made == LONG_SIZE && memcmp(out, plain, made) == 0);
	tokens[1].habits.variant = tokens[2].habits.variant = 1;
	crypts = 0;
	EXPECT(crypt_long(&cbc_pad, false, plain, LONG_SIZE, out, &made), CKR_DEVICE_ERROR);
	crypts = 0; /* a finds the padding, and b and c decrypt the rest */
	CU_ASSERT_NOT_EQUAL(crypt_long(&cbc_pad, true, cipher, size, out, &made), CKR_OK);
	free(plain);
	free(cipher);
	free(out);
	module_stop();
}

static void token_that_counts_otherwise_does_the_operation_itself(void)
{
	struct run run;
	start_members(0, 0, 0);
	tokens[0].counts_first = true;
	for (int i = 0; i < 2; i++) {
		begin_on_a(&run, &ctr, i, 37);
		EXPECT(add_part(&run, 20), CKR_OK);
		EXPECT(finish_run(&run), CKR_OK);
	}
	CK_BYTE *plain = long_data(LONG_SIZE), *cipher = malloc(LONG_SIZE + 16);
	CK_ULONG size;
	serving = 1;
	EXPECT(crypt_long(&ctr, false, plain, LONG_SIZE, cipher, &size), CKR_OK);
	CHECK_EQUAL(size, LONG_SIZE);
	tokens[0].counts_first = false;
	CK_AES_CTR_PARAMS moved = { 128, { [11] = 5, 1, 2, 3, 4 } };
	EXPECT(crypt_long(&(CK_MECHANISM){ CKM_AES_CTR, &moved, sizeof moved }, true, cipher, size,
	                  cipher, &size),
	       CKR_OK);
	CU_ASSERT(memcmp(cipher, plain, LONG_SIZE) == 0);
	free(plain);
	free(cipher);
	module_stop();
}

static void iv_of_a_lost_token_is_taken_back(void)
{
	CK_BYTE *plain = long_data(LONG_SIZE), *out = malloc(LONG_SIZE + 16);
	CK_ULONG size;
	start_members(0, 0, 0);
	tokens[0].makes_iv = true;
	tokens[0].busy_after = 1;
	tokens[0].busy = tokens[1].busy = UINT32_MAX;
	tokens[2].busy = 3; /* until a has had its turn */
	EXPECT(crypt_long(&gcm, false, plain, LONG_SIZE, out, &size), CKR_OK);
	CHECK_EQUAL(tokens[0].busy_after, 0);
	CU_ASSERT(memcmp(iv, (CK_BYTE[16]){ 3, 1, 4 }, 16) == 0);
	free(plain);
	free(out);
	module_stop();
}

TESTS("pkcs11: unlike members", SAY(operation_continues_on_a_like_member),
      SAY(operation_returns_to_its_member_among_unlike_ones),
      SAY(operation_fails_if_only_unlike_members_serve),
      SAY(member_that_returns_with_another_token_does_not_continue),
      SAY(output_of_less_than_a_block_binds_the_operation),
      SAY(padding_is_added_and_removed_by_a_like_member),
      SAY(replay_is_compared_when_its_output_comes_late), SAY(replay_with_a_shorter_result_fails),
      SAY(restored_state_is_bound_to_its_output), SAY(dual_function_is_bound_to_its_output),
      SAY(long_call_has_the_output_of_one_token),
      SAY(token_that_counts_otherwise_does_the_operation_itself),
      SAY(iv_of_a_lost_token_is_taken_back))
