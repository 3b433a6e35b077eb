/* Compares the results of a call, counts it, and reports a difference. */
#include "tests/conformance/differential/call.h"

#define KINDS_MAX 1024
#define BYTES_SHOWN 20

struct tally tally;
static char replay[128];

void judge_set_replay(const char *text)
{
	snprintf(replay, sizeof replay, "%s", text);
}

/* ---- the report */

static const char *name_use(CK_FLAGS use)
{
	static const struct {
		CK_FLAGS use;
		const char *name;
	} names[] = {
		{ CKF_ENCRYPT, "encrypt" },
		{ CKF_DECRYPT, "decrypt" },
		{ CKF_DIGEST, "digest" },
		{ CKF_SIGN, "sign" },
		{ CKF_SIGN_RECOVER, "sign-recover" },
		{ CKF_VERIFY, "verify" },
		{ CKF_VERIFY_RECOVER, "verify-recover" },
		{ CKF_GENERATE, "generate" },
		{ CKF_GENERATE_KEY_PAIR, "generate" },
		{ CKF_WRAP, "wrap" },
		{ CKF_UNWRAP, "unwrap" },
		{ CKF_DERIVE, "derive" },
		{ CKF_ENCAPSULATE, "encapsulate" },
		{ CKF_DECAPSULATE, "decapsulate" },
	};
	for (size_t i = 0; i < COUNT(names); i++)
		if (names[i].use == use)
			return names[i].name;
	return "import";
}

static void print_bytes(const struct blob *blob)
{
	printf(" [%zu] ", blob->size);
	for (size_t i = 0; i < blob->size; i++)
		if (i < BYTES_SHOWN / 2 || i + BYTES_SHOWN / 2 >= blob->size)
			printf("%02x", blob->data[i]);
		else if (i == BYTES_SHOWN / 2)
			printf("..");
}

static void print_call(const struct call *call)
{
	printf("    call:%s", call->notes);
	if (call->key)
		printf(" key=(%s)", strchr(call->key->label, ' ') + 1);
	if (call->second_key)
		printf(" second=(%s)", strchr(call->second_key->label, ' ') + 1);
	if (call_makes_key(call) && call->made.kind)
		printf(" makes=(%s %s)", call->made.is_closed ? "closed" : "open",
		       call->made.kind->name);
	else if (call_makes_key(call))
		printf(" makes=(%s type 0x%lx, CKA_VALUE_LEN %zu)",
		       call->made.is_closed ? "closed" : "open", call->made.type,
		       call->stated_size);
	printf(" input=%zu", call->input.size);
	for (size_t i = 0; i < call->part_count; i++)
		printf("%s%zu", i ? "+" : " parts=", call->part_sizes[i]);
	printf("\n");
}

/* A kind of difference is a mechanism, a use, a fault and the codes. Each is printed once. */
static bool note_kind(const struct call *call, const char *fault, const struct result *results)
{
	static uint64_t kinds[KINDS_MAX];
	static size_t count;
	uint64_t kind = (call->subject->type * 31 + call->use) * 31 + (uintptr_t)fault;
	for (size_t i = 0; results && i < member_count; i++)
		kind = kind * 1021 + results[i].rv;
	for (size_t i = 0; i < count; i++)
		if (kinds[i] == kind)
			return false;
	if (count < KINDS_MAX)
		kinds[count++] = kind;
	return true;
}

void call_report(const struct call *call, const char *fault, const struct result *results)
{
	tally.differences++;
	if (!note_kind(call, fault, results))
		return;
	printf("DIFFERENCE %s %s: %s (%s)\n", call->subject->name, name_use(call->use), fault,
	       replay);
	print_call(call);
	for (size_t i = 0; results && i <= member_count; i++) {
		printf("    %-13s%s%s", routes[i].name,
		       results[i].is_left      ? "left, "
		       : results[i].may_differ ? "refused, "
		                               : "",
		       rv_text(results[i].rv));
		if (results[i].output.size)
			print_bytes(&results[i].output);
		printf("%s\n", results[i].attributes);
	}
	if (call->verdict == VERDICT_BYTES && call->expected.size) {
		printf("    %-13sCKR_OK", "OpenSSL");
		print_bytes(&call->expected);
		printf("\n");
	}
}

/* ---- the rules */

/* PKCS#11 3.1, 5.1.6. */
static bool is_about_input(CK_FLAGS use, CK_RV rv)
{
	if (use == CKF_UNWRAP)
		return rv == CKR_WRAPPED_KEY_INVALID || rv == CKR_WRAPPED_KEY_LEN_RANGE;
	if (use == CKF_DECRYPT)
		return rv == CKR_ENCRYPTED_DATA_INVALID || rv == CKR_ENCRYPTED_DATA_LEN_RANGE ||
		       rv == CKR_AEAD_DECRYPT_FAILED;
	return rv == CKR_SIGNATURE_INVALID || rv == CKR_SIGNATURE_LEN_RANGE;
}

/* A closed key shows no value. The flows find it out by using the key. */
static bool is_checkable(const struct call *call, const struct result *result)
{
	return result->rv == CKR_OK && !result->label[0] &&
	       (call->verdict == VERDICT_BYTES || call->verdict == VERDICT_ACCEPTED);
}

static const char *check_against_openssl(struct call *call, const struct result *result)
{
	if (result->rv == CKR_DEVICE_ERROR)
		return "the call is taken for a failure of the token";
	if (result->rv == CKR_DEVICE_REMOVED)
		return "the member is lost";
	if (result->rv == CKR_BUFFER_TOO_SMALL)
		return "the result does not fit into any buffer";
	if (call->verdict == VERDICT_WRONG && result->rv == CKR_OK)
		return "a wrong input is accepted";
	if (call->verdict == VERDICT_WRONG && call->must_name_input &&
	    !is_about_input(call->use, result->rv))
		return "a wrong input does not get the standard's code";
	if (call->must_work && result->rv != CKR_OK)
		return "the slot refuses what it has made";
	if (!is_checkable(call, result))
		return NULL;
	bool is_right = call->verdict == VERDICT_BYTES
	                        ? blob_equals(&result->output, &call->expected)
	                        : call->accepts(call, &result->output);
	return is_right ? NULL : "the result is not OpenSSL's";
}

static const char *compare_results(const struct call *call, const struct result *a,
                                   const struct result *b)
{
	if (a->rv != b->rv)
		return "the return codes differ";
	if (!call->is_randomised && !blob_equals(&a->output, &b->output))
		return "the results differ";
	return strcmp(a->attributes, b->attributes) != 0 ? "the attributes differ" : NULL;
}

/* A token's refusal leaves the call to others only if one of them has an answer. Otherwise it is
 * the answer, and must be the same on each. */
static void settle_refusals(struct result *results)
{
	bool has_answer = false;
	for (size_t i = 0; i < member_count; i++)
		has_answer |= !results[i].is_left && !results[i].may_differ;
	for (size_t i = 0; i < member_count; i++)
		results[i].is_left |= has_answer && results[i].may_differ &&
		                      results[i].rv != results[member_count].rv;
}

/* One member's token may have the curve and another's the KDF, or each has one of two keys. Then no
 * member can serve the call, and the refusal is the slot's answer. The usual call of a mechanism
 * never needs that much. */
static const char *check_unserved(struct call *call, const struct result *results)
{
	tally.unserved++;
	for (size_t i = 0; i < member_count; i++)
		if (results[i].rv != results[member_count].rv)
			return "the return codes differ";
	return draw_state.is_plain ? "every member leaves the call to the others"
	                           : check_against_openssl(call, &results[member_count]);
}

/* Each member that serves the call is compared with the whole cluster, and so with the others. */
static const char *find_fault(struct call *call, const struct result *results)
{
	const struct result *cluster = &results[member_count];
	const char *fault = NULL;
	size_t serving = 0;
	for (size_t i = 0; !fault && i < member_count; i++) {
		serving += !results[i].is_left;
		if (!results[i].is_left)
			fault = compare_results(call, &results[i], cluster);
	}
	if (!fault && !serving)
		return check_unserved(call, results);
	for (size_t i = 0; !fault && i <= member_count; i++)
		if (!results[i].is_left)
			fault = check_against_openssl(call, &results[i]);
	return fault;
}

static const char *compare_with_sealed(struct call *call, const struct result *of_resident)
{
	struct key *resident = call->key;
	struct result of_sealed;
	call->key = resident->sealed;
	call_perform(call, member_count, &of_sealed);
	call->key = resident;

	tally.resident++;
	if (!compare_results(call, of_resident, &of_sealed))
		return NULL;

	call_note(call, " sealed=%s", rv_text(of_sealed.rv));
	return "a sealed key gives another answer";
}

const struct result *call_judge(struct call *call, struct result *results)
{
	size_t first = draw_below(member_count);
	const struct result *served = NULL;
	if ((call->key && !call->key->exists) || (call->second_key && !call->second_key->exists)) {
		tally.without_key++;
		return NULL;
	}
	for (size_t i = 0; i <= member_count; i++)
		call_perform(call, i, &results[i]);
	settle_refusals(results);
	const char *fault = find_fault(call, results);
	if (!fault && call->key && call->key->sealed)
		fault = compare_with_sealed(call, &results[member_count]);
	if (fault)
		call_report(call, fault, results);
	tally.calls++;
	tally.last_rv = results[member_count].rv;
	tally.refused += results[member_count].rv != CKR_OK && call->verdict != VERDICT_WRONG;
	for (size_t i = 0; i < member_count; i++) {
		const struct result *result = &results[(first + i) % member_count];
		tally.retried += results[i].rv == CKR_DEVICE_ERROR;
		routes[i].left += results[i].is_left;
		routes[i].tried += results[i].is_left && results[i].may_differ;
		routes[i].compared += !results[i].is_left;
		routes[i].confirmed += !fault && call->use != CKF_DIGEST &&
		                       is_checkable(call, &results[i]);
		if (!served && result->rv == CKR_OK)
			served = result;
	}
	return fault ? NULL : served;
}
