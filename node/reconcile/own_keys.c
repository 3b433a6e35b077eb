#include "node/reconcile/own_keys.h"
#include "common/base/routine.h"
#include "node/propose.h"
#include "node/tls/tls_watch.h"
#include "store/approval/member_keys.h"
#include "store/cluster/certificates.h"
#include <pthread.h>
#include <string.h>

/* The time between turns. A change of this node's TLS keys or of the directory wakes the thread
 * earlier. */
#define LOOK_MS 10000
#define RETRY_MS 500

/* One thread publishes at a time, so that earlier keys cannot overtake later ones in the log. */
static pthread_mutex_t publication_lock = PTHREAD_MUTEX_INITIALIZER;

static bool read_own_keys(struct node *node, struct member_keys *out)
{
	return node->tls_watch && tls_watch_read_keys(node->tls_watch, &out->present, &out->next);
}

static bool are_forms_equal(const struct key_forms *a, const struct key_forms *b)
{
	return a->count == b->count && memcmp(a->hashes, b->hashes, a->count * SHA256_SIZE) == 0;
}

/* Reads this node's TLS keys into `own`, and returns true if they have yet to be published. */
static bool find_unpublished(struct node *node, struct member_keys *own)
{
	struct member_keys published;
	if (node->is_below_floor || !read_own_keys(node, own))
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

static enum err publish_keys(struct node *node)
{
	struct member_keys own;
	struct buf value;
	bool has_changed = false;
	enum err err = ERR_OK;
	buf_init(&value, SETTING_SIZE_MAX);

	pthread_mutex_lock(&publication_lock);
	if (find_unpublished(node, &own) && member_keys_pack(&own, &value))
		err = node_publish_record(node, SETTING_MEMBER_KEYS, (uint64_t)node->config->id,
		                          &value, &has_changed);
	pthread_mutex_unlock(&publication_lock);

	buf_finish(&value);
	return err;
}

void own_keys_publish(struct node *node)
{
	if (publish_keys(node) != ERR_OK)
		routine_wake(node->reconciler);
}

int64_t own_keys_take_turn(struct node *node)
{
	struct member_keys own;
	own_keys_drop_revoked(node);
	if (!find_unpublished(node, &own))
		return LOOK_MS;

	bool is_published = consensus_has_majority(node->consensus) && publish_keys(node) == ERR_OK;
	return is_published ? LOOK_MS : RETRY_MS;
}
