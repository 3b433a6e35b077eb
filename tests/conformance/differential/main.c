/* The differential test: the same seeded calls go through each member alone and through the whole
 * cluster, and the results are compared with each other and with OpenSSL. `run` starts the cluster
 * and sets the environment. */
#include "tests/conformance/differential/call.h"
#include <fnmatch.h>
#include <inttypes.h>
#include <openssl/err.h>
#include <openssl/provider.h>

#define FIRST_USES \
	(CKF_DIGEST | CKF_SIGN | CKF_SIGN_RECOVER | CKF_ENCRYPT | CKF_WRAP | CKF_DERIVE | \
	 CKF_GENERATE | CKF_GENERATE_KEY_PAIR | CKF_ENCAPSULATE)
#define INVERSE_USES (CKF_VERIFY | CKF_VERIFY_RECOVER | CKF_DECRYPT | CKF_UNWRAP | CKF_DECAPSULATE)
/* A use that has not worked in its rounds gets further ones, up to this number. */
#define ROUNDS_MAX 200

static struct offer offer;
static OSSL_PROVIDER *providers[2];
static uint64_t seed;
static const char *only;
static unsigned untested;

bool offer_has(CK_MECHANISM_TYPE type, CK_FLAGS use)
{
	for (size_t i = 0; i < offer.count; i++)
		if (offer.types[i] == type)
			return offer.uses[i] & use;
	return false;
}

static const char *read_setting(const char *name)
{
	const char *value = getenv(name);
	return value ? value : "";
}

static void set_up(void)
{
	seed = strtoull(read_setting("DIFFERENTIAL_SEED"), NULL, 10);
	only = read_setting("DIFFERENTIAL_ONLY");
	providers[0] = OSSL_PROVIDER_load(NULL, "default");
	providers[1] = OSSL_PROVIDER_load(NULL, "legacy"); /* SEED */
	draw_seed_openssl();
	keys_set_seed(seed);
	routes_open(read_setting("DIFFERENTIAL_CLUSTER"), read_setting("DIFFERENTIAL_MEMBERS"));
	routes_read_offer(&offer);
}

static void tear_down(void)
{
	keys_release();
	routes_close();
	OSSL_PROVIDER_unload(providers[1]);
	OSSL_PROVIDER_unload(providers[0]);
}

static CK_FLAGS find_inverse(CK_FLAGS use)
{
	if (use == CKF_ENCAPSULATE)
		return CKF_DECAPSULATE;
	return use == CKF_SIGN           ? CKF_VERIFY
	       : use == CKF_SIGN_RECOVER ? CKF_VERIFY_RECOVER
	       : use == CKF_ENCRYPT      ? CKF_DECRYPT
	       : use == CKF_WRAP         ? CKF_UNWRAP
	                                 : 0;
}

/* The first round makes the usual call. Returns the uses that have worked. */
static CK_FLAGS run_rounds(const struct subject *subject, CK_FLAGS use, CK_FLAGS offered)
{
	CK_FLAGS worked = 0, wanted = use | (offered & find_inverse(use));
	unsigned differences = tally.differences, retried = tally.retried;
	char name[96];
	for (unsigned round = 0;
	     round < subject->family->rounds ||
	     (worked != wanted && differences == tally.differences && round < ROUNDS_MAX);
	     round++) {
		snprintf(name, sizeof name, "--seed %" PRIu64 " --only %s, round %u", seed,
		         subject->name, round);
		judge_set_replay(name);
		snprintf(name, sizeof name, "%s %lu", subject->name, use);
		draw_restart(seed, name, round);
		draw_state.is_plain = round == 0;
		worked |= flow_run(subject, use, offered);
		ERR_clear_error();
		if (tally.retried != retried)
			break; /* each further call might take as long */
	}
	return worked;
}

static void test_subject(const struct subject *subject, CK_FLAGS offered)
{
	CK_FLAGS worked = 0;
	unsigned calls = tally.calls;
	if (*only && fnmatch(only, subject->name, FNM_EXTMATCH) != 0)
		return;
	if (resident_is_tested())
		offered &= resident_list_uses();
	for (CK_FLAGS use = 1; use; use <<= 1)
		if (offered & use & (FIRST_USES | USE_IMPORT))
			worked |= run_rounds(subject, use, offered);
	if (worked == offered)
		return;
	untested++;
	printf("UNTESTED %s: no call has worked for the uses 0x%lx; the last one gave %s\n",
	       subject->name, offered & ~worked,
	       calls == tally.calls ? "nothing, because the slot takes no key for it"
	                            : rv_text(tally.last_rv));
}

static void print_counts(void)
{
	printf("seed %" PRIu64 ": %zu mechanisms, %u calls, %u differences; %u right or open calls "
	       "refused by all (%u left by all), %u not sent for lack of a key\n",
	       seed, offer.count, tally.calls, tally.differences, tally.refused, tally.unserved,
	       tally.without_key);
	if (resident_is_tested())
		printf("    %u calls compared between a resident and a sealed key\n",
		       tally.resident);
	for (size_t i = 0; i < member_count; i++)
		printf("    %-13s %5u compared (%u results confirmed by OpenSSL), %u left to "
		       "others (%u after a try)\n",
		       routes[i].name, routes[i].compared, routes[i].confirmed, routes[i].left,
		       routes[i].tried);
}

static void every_member_gives_the_same_answer(void)
{
	for (size_t i = 0; i < offer.count; i++) {
		const struct subject *subject = subject_find(offer.types[i]);
		if (subject) {
			test_subject(subject, offer.uses[i] & (FIRST_USES | INVERSE_USES));
		} else {
			untested++;
			printf("UNTESTED 0x%lx: it has no row in subjects.c\n", offer.types[i]);
		}
	}
	test_subject(&import_subject, USE_IMPORT);
	print_counts();
	CHECK_EQUAL(tally.differences, 0);
	CHECK_EQUAL(untested, 0);
	CU_ASSERT_NOT_EQUAL(tally.calls, 0);
	CHECK_EQUAL(tally.resident > 0, resident_is_tested());
	/* A member cannot pass by leaving everything to the others. */
	for (size_t i = 0; !*only && i < member_count; i++)
		CU_ASSERT(routes[i].confirmed > tally.calls / 20);
}

TESTS_WITH("differential", set_up, tear_down, SAY(every_member_gives_the_same_answer))
