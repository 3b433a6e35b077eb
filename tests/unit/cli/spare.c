/* What `craton status` says of spare tokens. */
#include "cli/member/spare.h"
#include "tests/check.h"
#include <stdlib.h>
#include <string.h>

#define TEXT(literal) (char *)(uintptr_t)(literal)

static Craton__SpareToken spare = CRATON__SPARE_TOKEN__INIT;
static Craton__SpareToken *spares[] = { &spare };
static Craton__Status body;
static Craton__Reply reply;

/* A member that knows `count` spare tokens, at most one. */
static struct member_status member(size_t count)
{
	craton__reply__init(&reply);
	craton__status__init(&body);
	body.state = TEXT("serving");
	body.role = body.leader = TEXT("a");
	body.in_contact = true;
	body.level = 2;
	body.token_label = TEXT("craton-a");
	body.token_serial = TEXT("aa");
	body.spares = spares;
	body.n_spares = count;
	spare.name = TEXT("safe-1");
	spare.label = TEXT("spare");
	spare.serial = TEXT("11");
	spare.enrolled_ms = 86400000;
	reply.body_case = CRATON__REPLY__BODY_STATUS;
	reply.status = &body;
	return (struct member_status){ .name = "a", .reply = &reply };
}

static bool prints(void (*print)(FILE *, const struct member_status *, size_t), const struct member_status *status, const char *expected)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);
	CU_ASSERT_PTR_NOT_NULL_FATAL(out);
	print(out, status, 1);
	fclose(out);
	bool is_there = *expected ? strstr(text, expected) != NULL : size == 0;
	if (!is_there)
		printf("\n    \"%s\" is not in \"%s\"", expected, text);
	free(text);
	return is_there;
}

static void spare_tokens_are_listed(void)
{
	struct member_status status = member(1);
	CU_ASSERT_TRUE(prints(spares_print_status, &status, "cluster: spare token safe-1, label spare, serial 11, since 1970-01-02\n"));
	CU_ASSERT_TRUE(prints(spares_add_json, &status, "\"spares\":[{\"name\":\"safe-1\",\"label\":\"spare\",\"serial\":\"11\",\"enrolled_ms\":86400000}]"));
}

static void last_check_of_a_spare_token_is_shown(void)
{
	struct member_status status = member(1);
	body.level = 3;
	CU_ASSERT_TRUE(prints(spares_print_status, &status, "safe-1 has never passed a recorded check; run"));
	spare.passed_ms = 2 * spare.enrolled_ms;
	CU_ASSERT_TRUE(prints(spares_print_status, &status, "safe-1 last passed its check on 1970-01-03; run"));
	CU_ASSERT_TRUE(prints(spares_add_json, &status, "\"passed_ms\":172800000,\"is_check_due\":true"));
}

static void cluster_without_one_is_reminded(void)
{
	struct member_status status = member(0);
	CU_ASSERT_TRUE(prints(spares_print_status, &status, "has no spare token"));
	CU_ASSERT_TRUE(prints(spares_add_json, &status, "\"spares\":[]"));
}

static void token_that_a_node_uses_is_not_spare(void)
{
	struct member_status status = member(1);
	body.token_label = spare.label;
	body.token_serial = spare.serial;
	CU_ASSERT_TRUE(prints(spares_print_status, &status, "safe-1 is spare no longer, node a uses it"));
	CU_ASSERT_TRUE(prints(spares_print_status, &status, "has no spare token"));
}

static void clusters_that_cannot_know_are_not_reminded(void)
{
	struct member_status status = member(0);
	body.level = 1;
	CU_ASSERT_TRUE(prints(spares_print_status, &status, ""));
	status.reply = NULL;
	CU_ASSERT_TRUE(prints(spares_print_status, &status, ""));
}

TESTS("cli: spare", SAY(spare_tokens_are_listed), SAY(cluster_without_one_is_reminded), SAY(token_that_a_node_uses_is_not_spare),
      SAY(last_check_of_a_spare_token_is_shown), SAY(clusters_that_cannot_know_are_not_reminded))
