/* Creating objects: from a template, by the token, or out of other objects. Every request that does
 * so runs the same way:
 *
 *   the reply of an earlier attempt, if there is one → the objects, made and sealed on this node's
 *     token → the cluster's agreement
 *
 * Token objects are stored in the directory. Session objects are not: they leave sealed with the
 * reply, and the library keeps them. */
#pragma once
#include "node/object/object.h"

#define CREATION_OBJECTS_MAX 2 /* a key pair */

struct creation {
	struct context *context;
	/* the client's; of a pair first the public key's */
	struct attribute_list templates[CREATION_OBJECTS_MAX];
	bool has_token_objects;                        /* else nothing is stored */
	struct id key;                                 /* of the request, in the directory */
	uint64_t life;                                 /* of the slot, when the request began */
	int64_t begun_us;                              /* the request's start, by clock_us */
	Craton__Object *objects[CREATION_OBJECTS_MAX]; /* made so far, owned */
	size_t count;
	struct buf ciphertext; /* empty unless the key is encapsulated */
};

/* Makes the objects on the token and adds them. Called a second time, from the beginning, if the
 * token was out of memory and keys were evicted. */
typedef CK_RV creation_step(struct creation *creation);

struct creation_kind {
	creation_step *make;
	enum counter counter;
	/* CKA_TOKEN may come from another object, which may be gone when the request is repeated */
	bool is_token_implied;
};
/* Handles a whole request. `templates`: one for each object, as it came: neither checked nor
 * sorted. */
CK_RV creation_run(struct context *context, const struct creation_kind *kind,
                   const struct attribute_list *templates, size_t count);

/* Stores the new key if that template of `key` says so and the client's template does not say
 * CKA_TOKEN. Before creation_id. */
void creation_obey(struct creation *creation, const struct attribute_list *key,
                   CK_ATTRIBUTE_TYPE type);

/* The id of the request's `ordinal`th object: derived from the request for a token object, so that
 * every attempt proposes the same; random for a session object. */
struct id creation_id(const struct creation *creation, uint8_t ordinal, bool is_token);
/* Adds an object of these attributes (taken in any case) to `objects`. CKR_HOST_MEMORY; a fault, or
 * a refusal, where this node makes no such keys (node/proof/proof.h). */
CK_RV creation_add(struct creation *creation, const struct id *id,
                   struct attribute_list *attributes);

/* Gives the complete objects CKA_EC_PARAMS in the form of the first template, and seals them
 * again. */
CK_RV creation_keep_given_curve(struct creation *creation);

/* Replies with a session object that takes the place of another; takes `object`. */
CK_RV creation_reply_changed(struct context *context, Craton__Object *object);
