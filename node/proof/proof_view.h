/* What the cluster's members tell each other of their tokens, and what follows from it: which of
 * them make new keys of a kind.
 *
 * A key is to open on as many members as possible. So of each kind those make new keys whose tokens
 * open each other's samples: the largest such group, and the others leave it to them. Where the
 * token of one seals a kind, and another's node has to make and hold it (backend/key/held.h), the
 * way of the larger group is taken by all. A key that no second member can open would be lost with
 * its token: then none makes such keys. */
#pragma once
#include "backend/survey/sample.h"
#include "store/members.h"

struct proof_member {
	uint64_t id;
	char name[IDENTITY_NAME_MAX + 1];
	Craton__TokenRecord *record; /* NULL: it has told nothing yet, or of another domain */
	/* the record's; NULL: none */
	const Craton__KeySample *samples[SAMPLE_KINDS_MAX][SAMPLE_WAY_COUNT];
	size_t open_kind; /* of the one that is sealed in SAMPLE_OPEN */
};
struct proof_view {
	size_t count;
	struct proof_member members[NODES_MAX];
	uint64_t gone[NODES_MAX]; /* members that were removed, and still have a record */
	size_t gone_count;
};

/* ERR_NOT_FOUND: the cluster has no records of its members yet; ERR_NO_MEMORY, ERR_IO. To be
 * released after ERR_OK, and freed. */
enum err proof_view_read(struct directory *directory, const uint8_t domain[DOMAIN_ID_SIZE],
                         struct proof_view **out);
void proof_view_free(struct proof_view *view); /* accepts NULL */
/* Takes the record in the place of the one that the member had. */
void proof_member_set(struct proof_member *member, Craton__TokenRecord *record);
/* NULL: it is no member */
struct proof_member *proof_view_find(struct proof_view *view, uint64_t id);

/* Why a member does not open a sample: CKR_OK if it does, or has not tried it. */
CK_RV proof_refusal(const struct proof_member *member, const Craton__KeySample *sample);

/* Sets of members: bit i is view->members[i]. */
struct proof_kind {
	enum sample_way way; /* of new keys */
	uint32_t makers;     /* open each other's */
	uint32_t others;     /* make such keys, too, and are not of one mind with the makers */
	uint32_t lacking;    /* their tokens have no such keys */
	/* at least two members can open new keys, or there is but one; false, too, where no member
	 * has such keys */
	bool is_made;
};
/* Pure. */
struct proof_kind proof_judge(const struct proof_view *view, size_t kind);

/* The mechanisms of all members, sorted by type. For member `self` they are `own`, because its
 * record may be missing or describe an earlier token. `view` may be NULL. `unmade` is the set of
 * kinds that no member creates. NULL without memory; free(). */
Craton__MechanismInfo *proof_list_mechanisms(const struct proof_view *view, uint64_t self,
                                             const struct capabilities *own, uint64_t unmade,
                                             size_t *count);
