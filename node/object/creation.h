/* The steps that all requests which create objects share, whether the objects come from a template,
 * from the token or from other objects:
 * 1. If an earlier attempt of the same request has stored the objects, reply with these.
 * 2. Otherwise make the objects on this node's token, and seal them (wrap their keys under a domain
 *    key).
 * 3. Commit the token objects to the directory through the Raft log.
 *
 * Session objects are not stored. They go to the client sealed in the reply, and the library keeps
 * them. */
#pragma once
#include "node/object/object.h"

/* The largest number of objects that one request creates, which is the two of a key pair. */
#define CREATION_OBJECTS_MAX 2

/* The state of one request that creates objects. */
struct creation {
	struct context *context;

	/* Checked copies of the client's templates. For a key pair, the public key's is first. */
	struct attribute_list templates[CREATION_OBJECTS_MAX];

	/* True if at least one of the new objects is a token object. Otherwise the request stores
	 * nothing in the directory. */
	bool has_token_objects;

	/* The id under which the directory records this request's outcome (change_key). */
	struct id key;

	/* The log index of the slot's creation or last C_InitToken, as read when the request began.
	 * The event carries it, so that the directory notices a C_InitToken in between. */
	uint64_t life;

	/* True if the slot refused new stored keys when the request began. */
	bool refuses_software_keys;

	/* The value of clock_us() when the request began. */
	int64_t begun_us;

	/* The objects that have been made so far. The creation owns them. */
	Craton__Object *objects[CREATION_OBJECTS_MAX];
	size_t count;

	/* The ciphertext that C_EncapsulateKey returns. It is empty for all other requests. */
	struct buf ciphertext;
};

/* A callback that adds the request's objects with creation_add and makes them on the token. If the
 * token runs out of memory and the node evicts cached keys to make room, the objects are discarded
 * and the callback runs a second time. */
typedef CK_RV creation_step(struct creation *creation);

/* The parts in which one kind of creating request, such as C_UnwrapKey, differs from the others. */
struct creation_kind {
	creation_step *make;

	/* The counter that is incremented when the request succeeds. */
	enum counter counter;

	/* True if the new object can get CKA_TOKEN from another object instead of the template.
	 * That object may be gone when the request is retried, so the node must always look for the
	 * result of an earlier attempt. */
	bool is_token_implied;
};

/* Handles a whole request that creates `count` objects, and fills the reply. `templates` holds one
 * template for each object, as the client sent it. The function checks and sorts its own copies. */
CK_RV creation_run(struct context *context, const struct creation_kind *kind,
                   const struct attribute_list *templates, size_t count);

/* Makes the new key a token object if the template attribute `type` of `key`, such as its
 * CKA_UNWRAP_TEMPLATE, sets CKA_TOKEN. Does nothing if the client's template has CKA_TOKEN itself.
 * Call this before creation_id. */
void creation_obey(struct creation *creation, const struct attribute_list *key,
                   CK_ATTRIBUTE_TYPE type);

/* Returns the id for the request's object number `ordinal`, counted from 0. A token object's id is
 * derived from the request id, so that every retry proposes the same id. A session object's id is
 * random. */
struct id creation_id(const struct creation *creation, uint8_t ordinal, bool is_token);

/* Adds a new object with these `attributes` to creation->objects. Takes ownership of the
 * attributes, also on failure. Returns CKR_HOST_MEMORY if memory runs out.
 *
 * Also checks that this node may create such a key (node/proof/proof.h). Sets FAULT_UNABLE if only
 * other members create this kind of key, and FAULT_BUSY if that is not known yet. Returns
 * CKR_MECHANISM_INVALID or CKR_ATTRIBUTE_VALUE_INVALID if no member creates it, and
 * CKR_TOKEN_WRITE_PROTECTED if the slot refuses to store it. */
CK_RV creation_add(struct creation *creation, const struct id *id,
                   struct attribute_list *attributes);

/* Restores CKA_EC_PARAMS in the finished objects to the encoding that the client's first template
 * has, so that the application reads back what it gave. Seals each changed key again, because the
 * seal's HMAC covers the attributes. */
CK_RV creation_keep_given_curve(struct creation *creation);

/* Replies with the session object `object`, which replaces one whose attributes the client has
 * changed. Takes ownership of `object`, also on failure. */
CK_RV creation_reply_changed(struct context *context, Craton__Object *object);
