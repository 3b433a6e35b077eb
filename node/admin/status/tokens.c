/* Describes for the status which kinds of keys each member's token creates, and explains to the
 * operator why a member leaves a kind to the others (node/proof/proof_view.h). */
#include "common/base/array.h"
#include "common/base/revealing.h"
#include "node/admin/admin_private.h"
#include "node/agreement/agreement.h"
#include "node/proof/proof_view.h"
#include <stdio.h>
#include <string.h>

#define NAMES_SIZE 256

static bool add_text_once(char ***list, size_t *count, const char *text)
{
	for (size_t i = 0; i < *count; i++)
		if (strcmp((*list)[i], text) == 0)
			return true;
	return message_append_text(list, count, text);
}

/* Writes the names of the members in the bit mask `set`, in the form "a, b and c". */
static void name_members(const struct proof_view *view, uint32_t set, char out[NAMES_SIZE])
{
	size_t size = 0;
	out[0] = '\0';
	for (size_t i = 0; i < view->count && size < NAMES_SIZE; i++) {
		if (!(set & 1u << i))
			continue;
		set &= ~(1u << i);
		size += (size_t)snprintf(out + size, NAMES_SIZE - size, "%s%s",
		                         !size ? ""
		                         : set ? ", "
		                               : " and ",
		                         view->members[i].name);
	}
}

/* Returns true if `member` has refused a test key of this `kind` (such as EC P-256) that some node
 * generated in software. The refusal must be CKR_KEY_FUNCTION_NOT_PERMITTED, which means that the
 * member's setting `node_generated` does not allow such keys. */
static bool is_forbidden(const struct proof_view *view, const struct proof_member *member,
                         size_t kind)
{
	bool is = false;
	for (size_t i = 0; i < view->count; i++) {
		const Craton__KeySample *sample = view->members[i].samples[kind][SAMPLE_HELD];
		is = is ||
		     (sample && proof_refusal(member, sample) == CKR_KEY_FUNCTION_NOT_PERMITTED);
	}
	return is;
}

/* Returns true if the member's node could generate keys of this `kind` (such as EC P-256) in
 * software, in place of its token. For a post-quantum kind, the member must also have shown that it
 * supports the kind. It has if it has published a test key (sample) of that kind, or has refused
 * another member's sample with a code other than CKR_MECHANISM_INVALID. CKR_MECHANISM_INVALID comes
 * from a token without the mechanisms. The absence of a refusal is not enough, because an older
 * release ignores such samples. */
static bool may_hold(const struct proof_view *view, const struct proof_member *member, size_t kind)
{
	bool may = !sample_kind_is_post_quantum(kind) || member->samples[kind][SAMPLE_CLOSED] ||
	           member->samples[kind][SAMPLE_HELD];
	for (size_t i = 0; i < view->count; i++) {
		const Craton__KeySample *sample = view->members[i].samples[kind][SAMPLE_CLOSED];
		CK_RV rv = sample ? proof_refusal(member, sample) : CKR_OK;
		may = may || (rv != CKR_OK && rv != CKR_MECHANISM_INVALID);
	}
	return may && sample_kind_held(kind);
}

/* Returns true if the setting `node_generated` may be the reason that the member `index` does not
 * create this `kind` of key. That setting lets a node generate keys in software. If some node has
 * published a test key that was made that way (SAMPLE_HELD), the setting is to blame if it made
 * this member or one of `makers` refuse that key. Otherwise it may be to blame if this member could
 * generate such keys in software. */
static bool lacks_setting(const struct proof_view *view, size_t index, size_t kind, uint32_t makers)
{
	bool has_held = false, is_refused = false;
	for (size_t i = 0; i < view->count; i++) {
		has_held = has_held || view->members[i].samples[kind][SAMPLE_HELD];
		is_refused = is_refused || ((i == index || makers & 1u << i) &&
		                            is_forbidden(view, &view->members[i], kind));
	}
	return has_held ? is_refused : may_hold(view, &view->members[index], kind);
}

/* Returns true if a member in the bit mask `set` has completed an operation with its test key of
 * this `kind` (such as EC P-256). A token may create and wrap keys that it cannot use, as
 * openCryptoki does with Ed448. */
static bool has_used_kind(const struct proof_view *view, uint32_t set, size_t kind)
{
	for (size_t i = 0; i < view->count; i++)
		for (size_t way = 0; set & 1u << i && way < SAMPLE_WAY_COUNT; way++)
			if (view->members[i].samples[kind][way] &&
			    view->members[i].samples[kind][way]->result.len)
				return true;
	return false;
}

/* Returns true if the operator should look into a mismatch for this `kind` of key. The mismatch is
 * that the member `index` and the members that create such keys (`makers`) cannot unseal each
 * other's keys. It is ignored if only one of the two sides can use such keys. The tokens then
 * simply offer different mechanisms, which no operator can change. */
static bool is_disputed(const struct proof_view *view, size_t index, size_t kind,
                        const struct proof_kind *judged)
{
	return judged->others & 1u << index &&
	       has_used_kind(view, 1u << index, kind) == has_used_kind(view, judged->makers, kind);
}

/* Writes to `out` why the member `index` does not create keys of this kind. Writes "" if it does
 * create them, or if there is nothing to report. */
static void explain(const struct proof_view *view, size_t index, size_t kind,
                    const struct proof_kind *judged, char *out, size_t size)
{
	uint32_t bit = 1u << index;
	char makers[NAMES_SIZE];
	name_members(view, judged->makers & ~bit, makers);
	bool is_other = judged->others & bit, disputes = is_disputed(view, index, kind, judged);
	bool is_lacking = judged->lacking & bit ||
	                  (is_other && !disputes && !has_used_kind(view, bit, kind));

	*out = '\0';
	if ((is_lacking || is_other) && judged->makers &&
	    lacks_setting(view, index, kind, judged->makers))
		snprintf(out, size,
		         "its token does not seal them as the others' do; if it can use them, set "
		         "node_generated under [token] alike in every node's cratond.conf, and all "
		         "members make them");
	else if (is_lacking && judged->is_made && sample_kind_is_post_quantum(kind))
		snprintf(out, size,
		         "its token or its release of cratond has no such keys; calls go to %s",
		         makers);
	else if (is_lacking && judged->is_made)
		snprintf(out, size, "its token has no such keys; the tokens of %s have", makers);
	else if (disputes)
		snprintf(out, size,
		         "its token and those of %s do not open each other's; compare the tokens' "
		         "firmware and settings, and replace the one that differs",
		         makers);
	else if (is_other || (judged->makers & bit && !judged->is_made))
		snprintf(out, size, "no other member could open them");
}

static Craton__KeyTrouble *find_trouble(Craton__MemberToken *token, const char *why)
{
	for (size_t i = 0; i < token->n_troubles; i++)
		if (strcmp(token->troubles[i]->why, why) == 0)
			return token->troubles[i];

	Craton__KeyTrouble *trouble = MESSAGE_APPEND(token, troubles);
	return trouble && (trouble->why = strdup(why)) ? trouble : NULL;
}

/* Adds the name of the key `kind` to the token's list of troubles, under the reason `why`. Each
 * name is listed only once. X25519 would otherwise appear twice, because it has two PKCS#11 key
 * types, and each is a kind of its own. */
static bool add_kind(Craton__MemberToken *token, size_t kind, const char *why, bool needs_attention)
{
	Craton__KeyTrouble *trouble = find_trouble(token, why);
	if (!trouble)
		return false;

	trouble->needs_attention |= needs_attention;
	return add_text_once(&trouble->kinds, &trouble->n_kinds, sample_kind_name(kind));
}

static bool add_troubles(const struct proof_view *view,
                         const struct proof_kind judged[SAMPLE_KINDS_MAX], size_t index,
                         Craton__MemberToken *token)
{
	char why[NAMES_SIZE + 256];
	bool ok = true;
	for (size_t kind = 0; ok && kind < SAMPLE_KINDS_MAX; kind++) {
		explain(view, index, kind, &judged[kind], why, sizeof why);
		if (*why)
			ok = add_kind(token, kind, why,
			              is_disputed(view, index, kind, &judged[kind]));
	}
	return ok;
}

/* Returns true if a member other than `index` can unseal the test key `sample`. If `sample` is
 * NULL, it returns true if another member has the domain's RSA key pair. A member counts only if it
 * has published a record about its token. For a post-quantum key, it must also have a test key of
 * that kind itself. A member without them tests none, which would look like success. */
static bool is_opened_by_other(const struct proof_view *view, size_t index,
                               const Craton__KeySample *sample)
{
	size_t kind = sample ? sample_kind(sample->object) : SAMPLE_KIND_NONE;
	bool is = false;
	for (size_t i = 0; i < view->count; i++) {
		const struct proof_member *other = &view->members[i];
		bool knows_kind = !sample_kind_is_post_quantum(kind) ||
		                  other->samples[kind][SAMPLE_CLOSED] ||
		                  other->samples[kind][SAMPLE_HELD];
		is = is ||
		     (i != index && other->record && knows_kind &&
		      (sample ? proof_refusal(other, sample) == CKR_OK : other->record->has_pair));
	}
	return is;
}

/* Lists the kinds of keys that only the member `index` can unseal. Keys that are sealed under the
 * domain's RSA pair are checked separately, because there is no sample key for them. */
static bool add_sole_kinds(const struct proof_view *view, size_t index, Craton__MemberToken *token)
{
	const struct proof_member *member = &view->members[index];
	bool ok = !member->record->has_pair || is_opened_by_other(view, index, NULL) ||
	          add_text_once(&token->sole_kinds, &token->n_sole_kinds,
	                        "secret sealed under the domain's RSA pair");
	for (size_t kind = 0; kind < SAMPLE_KINDS_MAX; kind++)
		for (size_t way = 0; ok && way < SAMPLE_WAY_COUNT; way++)
			if (member->samples[kind][way] &&
			    !is_opened_by_other(view, index, member->samples[kind][way]))
				ok = add_text_once(&token->sole_kinds, &token->n_sole_kinds,
				                   sample_kind_name(kind));
	return ok;
}

static bool add_token(const struct proof_view *view,
                      const struct proof_kind judged[SAMPLE_KINDS_MAX], size_t index,
                      Craton__Status *status)
{
	const struct proof_member *member = &view->members[index];
	Craton__MemberToken *token = MESSAGE_APPEND(status, tokens);
	if (!token)
		return false;

	token->node = strdup(member->name);
	token->level = strdup(member->record->level);
	token->other_domains = member->record->other_domains;
	token->is_software = !member->record->is_hardware;
	return token->node && token->level && add_troubles(view, judged, index, token) &&
	       add_sole_kinds(view, index, token);
}

static bool add_openers(const struct proof_view *view, size_t kind, const struct proof_kind *judged,
                        Craton__Status *status)
{
	Craton__KeyOpeners *openers = MESSAGE_APPEND(status, post_quantum_keys);
	if (!openers)
		return false;

	openers->kind = strdup(sample_kind_name(kind));
	openers->members = (uint32_t)view->count;
	openers->is_made = judged->is_made;

	bool ok = openers->kind;
	for (size_t i = 0; ok && i < view->count; i++)
		ok = !(judged->makers & 1u << i) ||
		     message_append_text(&openers->nodes, &openers->n_nodes, view->members[i].name);
	return ok;
}

static bool has_level(const struct proof_view *view, const char *level)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->members[i].record && strcmp(view->members[i].record->level, level) == 0)
			return true;
	return false;
}

/* Sets the cluster's protection level, which is the lowest of all members' tokens. */
static bool set_level(const struct proof_view *view, Craton__Status *status)
{
	const char *const levels[] = { domain_level_name(DOMAIN_USER), REVEALING_NAME,
		                       domain_level_name(DOMAIN_ADOPTED),
		                       domain_level_name(DOMAIN_TRUSTED) };
	size_t lowest = 0;
	while (lowest < COUNT(levels) && !has_level(view, levels[lowest]))
		lowest++;

	status->protection_level = strdup(lowest < COUNT(levels) ? levels[lowest] : "");
	return status->protection_level;
}

bool tokens_describe_view(const struct proof_view *view, Craton__Status *status)
{
	struct proof_kind judged[SAMPLE_KINDS_MAX];
	for (size_t kind = 0; kind < SAMPLE_KINDS_MAX; kind++)
		judged[kind] = proof_judge(view, kind);

	bool ok = set_level(view, status);
	for (size_t i = 0; ok && i < view->count; i++)
		if (view->members[i].record)
			ok = add_token(view, judged, i, status);
	for (size_t kind = 0; ok && kind < SAMPLE_KINDS_MAX; kind++)
		if (judged[kind].makers && sample_kind_is_post_quantum(kind))
			ok = add_openers(view, kind, &judged[kind], status);
	return ok;
}

/* Adds the notes about calls for which the members' tokens give different results. A node with a
 * token has cached the decisions about which member serves which call (rulings). A witness has no
 * token and no such cache, so it computes them here from the directory. */
static enum err describe_calls(struct node *node, Craton__Status *status)
{
	if (!node->config->is_witness)
		return agreement_describe(node->agreement, status);

	struct agreement_view *view = NULL;
	struct rulings rulings = { 0 };
	enum err err = agreement_view_read(node->directory, &view);
	if (err == ERR_OK)
		err = rulings_judge(view, &rulings);
	if (err == ERR_OK)
		err = report_cluster(&rulings, view, status);

	rulings_finish(&rulings);
	agreement_view_free(view);
	return err;
}

enum err tokens_describe(struct node *node, Craton__Status *status)
{
	struct proof_view *view;
	bool has_records = status->domain.len == DOMAIN_ID_SIZE;
	enum err err = has_records ? proof_view_read(node->directory, status->domain.data, &view)
	                           : ERR_NOT_FOUND;
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? describe_calls(node, status) : err;

	bool ok = tokens_describe_view(view, status);
	proof_view_free(view);
	return ok ? describe_calls(node, status) : ERR_NO_MEMORY;
}

bool tokens_add_own_kinds(struct node *node, Craton__NodeHealth *health)
{
	struct proof_view *view;
	bool ok = true;
	health->tells_key_kinds = true;
	if (node->config->is_witness || node_state(node) != NODE_SERVING ||
	    proof_view_read(node->directory, domain_id(node->domain), &view) != ERR_OK)
		return true;

	const struct proof_member *self = proof_view_find(view, (uint64_t)node->config->id);
	for (size_t kind = 0; ok && self && kind < SAMPLE_KINDS_MAX; kind++)
		if (proof_judge(view, kind).makers & 1u << (self - view->members))
			ok = message_append_text(&health->key_kinds, &health->n_key_kinds,
			                         sample_kind_name(kind));

	proof_view_free(view);
	return ok;
}
