#include "node/reconcile/own_keys.h"
#include "common/base/routine.h"
#include "node/propose.h"
#include "node/tls/tls_watch.h"
#include "store/approval/member_keys.h"
#include "store/certificates.h"
#include <poll.h>
#include <string.h>

#define LOOK_MS 10000 /* a change of the keys or of the directory wakes the reconciler earlier */
#define RETRY_MS 500
#define AWAIT_STEP_MS 5

static bool read_own_keys(struct node *node, struct member_keys *out)
{
	return node->tls_watch && tls_watch_read_keys(node->tls_watch, &out->present, &out->next);
}

static bool are_forms_equal(const struct key_forms *a, const struct key_forms *b)
{
	return a->count == b->count && memcmp(a->hashes, b->hashes, a->count * SHA256_SIZE) == 0;
}

/* Returns true if `own`, which it fills, has yet to be published. */
static bool find_unpublished(struct node *node, struct member_keys *own)
{
	struct member_keys published;
	if (directory_level(node->directory) < ROUTINE_RENEWAL_LEVEL || !read_own_keys(node, own))
		return false;
	if (member_keys_read(node->directory, (uint64_t)node->config->id, &published) != ERR_OK)
		return true;

	return !are_forms_equal(&own->present, &published.present) ||
	       !are_forms_equal(&own->next, &published.next);
}

void own_keys_drop_revoked(struct node *node)
{
	struct member_keys own;
	Craton__Revocation revocation;
	if (!read_own_keys(node, &own) || !own.next.count)
		return;

	enum err err = certificates_judge(node->directory, "", &own.next, &revocation);
	if (err == ERR_OK && revocation == CRATON__REVOCATION__REVOKED_KEY)
		tls_watch_drop_next_key(node->tls_watch, &own.next);
}

int64_t own_keys_take_turn(struct node *node)
{
	struct member_keys own;
	struct buf value;
	bool has_changed = false;

	own_keys_drop_revoked(node);
	if (!find_unpublished(node, &own))
		return LOOK_MS;
	if (!consensus_has_majority(node->consensus))
		return RETRY_MS;

	buf_init(&value, SETTING_SIZE_MAX);
	if (member_keys_pack(&own, &value))
		node_publish_record(node, SETTING_MEMBER_KEYS, (uint64_t)node->config->id, &value,
		                    &has_changed);

	buf_finish(&value);
	return RETRY_MS;
}

void own_keys_await_record(struct node *node, deadline_ms deadline)
{
	struct member_keys own;
	routine_wake(node->reconciler);
	while (find_unpublished(node, &own) && consensus_has_majority(node->consensus) &&
	       !deadline_passed(deadline))
		poll(NULL, 0, AWAIT_STEP_MS);
}
