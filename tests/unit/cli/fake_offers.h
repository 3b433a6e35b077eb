/* The members a, b and c, which offer keys to slot 1 "ca" and attach them. A key is a number, from
 * which its identity and its object id follow. */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FAKE_OFFERS_MAX 1024

struct fake_offer {
	/* The names of the members that have the key, such as "ab". */
	const char *members;

	char label[16];
	uint16_t key;

	/* The CKA_ID and the CKA_CHECK_VALUE, of one byte each. 0 means none. */
	uint8_t id, check_value;

	/* A secret key shows its identity only once it is attached. */
	bool is_secret;

	const char *refusal;

	/* True if its members report that the key will not derive. */
	bool loses_derivation;
};

extern struct fake_offers {
	struct fake_offer list[FAKE_OFFERS_MAX];
	size_t count;
	bool is_attached[FAKE_OFFERS_MAX];

	/* The member without a majority, and the one whose token fails when it attaches. */
	char stale_member, failing_member;

	/* The member whose reply to an attachment is lost, and the one that loses the request. */
	char member_without_reply, member_without_request;

	/* The member that does not compare its token with the slot, and the one whose token has
	 * data objects. */
	char uncompared_member, member_with_data;

	/* With approvals on, a request's act has the number of its first key. */
	bool needs_approval, is_approved[FAKE_OFFERS_MAX];

	/* The changes that were requested, such as "a:1-100 " for the keys 1 to 100 on a. */
	char sent[512];
} fake_offers;

/* Starts the members in a new folder, and names their settings in $CRATON_ADMIN_CONF. */
void fake_offers_start(void);

void fake_offers_stop(void);
void fake_offers_reset(void);

/* Makes the member say on connecting that it does not serve yet, until the next reset. */
void fake_offers_set_starting(char member);

/* Makes the member greet like a node of 0.5.0, until the next reset. */
void fake_offers_set_too_old(char member);

struct fake_offer *fake_offers_add(const char *members, const char *label, uint16_t key);
