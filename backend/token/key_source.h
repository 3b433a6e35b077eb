/* A key source is a token in which resident keys are searched and used. It is the node's own token,
 * or a second token whose module runs in a child process (backend/second/second_token.h).
 *
 * The interface has no function that creates, changes, wraps, copies or destroys an object of the
 * owner. So code that reaches those objects only through it cannot harm them.
 *
 * A handle is valid for one generation of the source, which ends when the token is reopened. Each
 * function takes the generation of its handles, and returns CKR_SESSION_CLOSED if that has ended,
 * or CKR_TOKEN_NOT_PRESENT while the token is out of service. Any thread may call the functions,
 * but not while it holds a session of the token. */
#pragma once
#include "backend/queue/progress.h"
#include "backend/token/offered.h"
#include "common/base/buf.h"
#include "common/cryptoki/attribute/attributes.h"

/* The maximum number of handles that one search returns. */
#define KEY_SOURCE_FOUND_MAX 50000

/* The maximum number of attributes in one reading. */
#define KEY_SOURCE_TYPES_MAX 32

/* The maximum size in bytes of an attribute that is read. A longer one counts as absent. */
#define KEY_SOURCE_VALUE_SIZE_MAX (16u << 10)

/* The maximum size in bytes of the input of one operation. */
#define KEY_SOURCE_INPUT_SIZE_MAX (64u << 20)

/* An object of a key source. */
struct source_object {
	uint64_t generation;
	CK_OBJECT_HANDLE handle;
};

/* A whole signature, verification, encryption or decryption. */
struct source_operation {
	Craton__CryptKind kind;

	/* The mechanism. If the token replaces the IV in its parameter, the caller finds the new IV
	 * there afterwards. */
	CK_MECHANISM *mechanism;

	/* The message from which mechanism_from_wire has made `mechanism`, with the same type. */
	const Craton__Mechanism *wire;

	/* `signature` is used only for verification. */
	struct bytes data, signature;
};

/* The module and the slot of a token. */
struct source_place {
	CK_INFO library;
	CK_SLOT_ID slot_id;
	CK_SLOT_INFO slot;
};

/* The facts that a token states about itself. */
struct source_description {
	CK_TOKEN_INFO info;
	struct source_place place;

	/* True if its slot has the flag CKF_HW_SLOT. */
	bool is_hardware;

	/* True if a second token gives random bytes, which can serve as a test of its device. */
	bool has_random;

	/* The token's mechanisms, sorted by type. The caller frees the array with free(). */
	struct mechanism *mechanisms;
	size_t mechanism_count;
};

struct key_source;
struct proof_call;

struct key_source_ops {
	/* Returns the current generation, or 0 while the token is out of service. It neither blocks
	 * nor calls the token. */
	uint64_t (*get_generation)(struct key_source *source);

	CK_RV (*describe)(struct key_source *source, uint64_t generation,
	                  struct source_description *out);

	/* Searches for the objects that have all attributes in `match`. The caller frees *out with
	 * free(). Returns CKR_DEVICE_MEMORY if there are more than KEY_SOURCE_FOUND_MAX. */
	CK_RV (*find)(struct key_source *source, uint64_t generation,
	              const struct attribute_list *match, CK_OBJECT_HANDLE **out, size_t *count);

	/* Reads the attributes `types` of `object` into the empty list `out`, in their canonical
	 * form. An attribute that the object lacks or hides is left out. The caller frees `out`
	 * with attribute_list_finish. */
	CK_RV (*read)(struct key_source *source, struct source_object object,
	              const CK_ATTRIBUTE_TYPE *types, size_t count, struct attribute_list *out);

	/* Performs `operation` with `key`, and appends the result to `out`. Returns the token's
	 * code. */
	CK_RV (*operate)(struct key_source *source, struct source_object key,
	                 const struct source_operation *operation, struct buf *out);

	/* Only the node's own token has the following two, and they are NULL for a second token. */

	/* Performs a proof's `call` that derives, wraps or unwraps with `key`, as proof_call_run
	 * does. It makes one session object of its own, and destroys that again. */
	CK_RV (*prove)(struct key_source *source, struct source_object key, struct proof_call *call,
	               struct buf *out);

	/* Like `read`, for those of CKA_WRAP_TEMPLATE, CKA_UNWRAP_TEMPLATE and CKA_DERIVE_TEMPLATE
	 * that `object` has. It takes several token calls. */
	CK_RV (*read_templates)(struct key_source *source, struct source_object object,
	                        struct attribute_list *out);
};

/* An implementation begins with this structure. */
struct key_source {
	const struct key_source_ops *ops;

	/* The queue in which its calls wait, or NULL for that of the node's own token. */
	const struct queue_progress *queue;
};

/* ---- The steps of a key source on one session, for its implementations. They return the token's
 * code, and leave no search behind on the session. */

CK_RV session_find_objects(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                           const struct attribute_list *match, CK_OBJECT_HANDLE **out,
                           size_t *count);

/* It takes one token call, unless the token stops at an attribute that the object lacks. */
CK_RV session_read_attributes(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                              CK_OBJECT_HANDLE object, const CK_ATTRIBUTE_TYPE *types, size_t count,
                              struct attribute_list *out);

/* Fills in the mechanisms of `out`. A mechanism that the token cannot describe is left out. */
CK_RV slot_list_mechanisms(CK_FUNCTION_LIST *p11, CK_SLOT_ID slot, struct source_description *out);

/* Fills in `out`. A part that the module does not report is zeroed. */
void slot_describe_place(CK_FUNCTION_LIST *p11, CK_SLOT_ID slot, struct source_place *out);
