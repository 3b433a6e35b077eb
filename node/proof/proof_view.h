/* The records that the members publish about their tokens, and the decision which members create
 * new keys of each kind, such as EC P-256. A record holds sample keys that are sealed (wrapped
 * under a domain key), and lists the other members' samples that the token could not unseal.
 *
 * A key should be usable on as many members as possible. So for each kind, the largest group of
 * members that can unseal each other's samples creates the new keys, and the other members leave
 * that to them. Some tokens seal a kind themselves, while other nodes must generate and hold it in
 * software (backend/key/held.h). All members then follow the method of the larger group. If no
 * second member could unseal a key, it would be lost with its token, so no member creates such
 * keys. */
#pragma once
#include "backend/survey/sample.h"
#include "store/cluster/members.h"

/* One member that has a token, with the record that it has published about that token. */
struct proof_member {
	uint64_t id;
	char name[IDENTITY_NAME_MAX + 1];

	/* The member's record, which this struct owns. It is NULL if the member has published none
	 * yet, or only one for another domain. */
	Craton__TokenRecord *record;

	/* The sample keys in `record`, by kind of key and by way of sealing. An entry is NULL if
	 * the record has no such sample. */
	const Craton__KeySample *samples[SAMPLE_KINDS_MAX][SAMPLE_WAY_COUNT];

	/* The kind of key for which the member has a SAMPLE_OPEN sample. The samples of this kind
	 * show whether two tokens hold the same domain keys. */
	size_t open_kind;
};

/* A copy of all members' token records, read from the directory. */
struct proof_view {
	size_t count;
	struct proof_member members[NODES_MAX];

	/* The ids of removed members whose records are still in the directory. */
	uint64_t gone[NODES_MAX];
	size_t gone_count;
};

/* Reads the token records of all members from the directory, and ignores those for another
 * `domain`. After ERR_OK the caller frees *out with proof_view_free. Returns ERR_NOT_FOUND if the
 * directory lists no member with a token yet, or ERR_NO_MEMORY or ERR_IO. */
enum err proof_view_read(struct directory *directory, const uint8_t domain[DOMAIN_ID_SIZE],
                         struct proof_view **out);

/* Frees the view with all its records. Accepts NULL. */
void proof_view_free(struct proof_view *view);

/* Frees the member's record, and replaces it with `record`, which may be NULL. Takes ownership of
 * `record`, and updates member->samples from it. */
void proof_member_set(struct proof_member *member, Craton__TokenRecord *record);

/* Returns the member with this `id`, or NULL if the view has no such member. */
struct proof_member *proof_view_find(struct proof_view *view, uint64_t id);

/* Returns the code with which the member's token failed to unseal the sample key `sample`. Returns
 * CKR_OK if the token succeeded, or has not tried that sample yet. */
CK_RV proof_refusal(const struct proof_member *member, const Craton__KeySample *sample);

/* The decision about which members create one kind of key. Sets of members are bit masks, in which
 * bit i stands for view->members[i]. */
struct proof_kind {
	/* The way in which new keys are made: SAMPLE_CLOSED by the token, or SAMPLE_HELD by the
	 * node in software. */
	enum sample_way way;

	/* The members that create new keys of this kind. They form the largest group whose tokens
	 * can unseal each other's sample keys. */
	uint32_t makers;

	/* The members that could create such keys too, but are not compatible with `makers`. */
	uint32_t others;

	/* The members whose tokens do not support this kind of key. */
	uint32_t lacking;

	/* True if the cluster creates such keys at all. That needs at least two members that can
	 * unseal them, unless only one member has a token. A member that has published no record
	 * yet is assumed to be able to. It is false if no member supports the kind. */
	bool is_made;
};

/* Decides which members create new keys of `kind`, a result of sample_kind. The function is
 * pure. */
struct proof_kind proof_judge(const struct proof_view *view, size_t kind);

/* Returns the mechanisms of all members, merged and sorted by type, and sets *count. For the member
 * `self` it uses `own`, because that member's record may be missing or describe an earlier token.
 * `view` may be NULL. `unmade` is the bit mask of the kinds of keys that no member creates. A
 * mechanism that generates only such kinds loses its flags for generation.
 *
 * The caller frees the array with free(). Returns NULL if memory runs out. */
Craton__MechanismInfo *proof_list_mechanisms(const struct proof_view *view, uint64_t self,
                                             const struct capabilities *own, uint64_t unmade,
                                             size_t *count);
