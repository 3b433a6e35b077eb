/*
 * Decides which label and CKA_ID an imported key gets, given the objects that the slot already has.
 * The decision is a pure function, which uses no session and no clock.
 */
#pragma once
#include "common/cryptoki/attribute/attributes.h"

/*
 * Says whether an object belongs to the imported key. LIKENESS_UNKNOWN is for private keys that do
 * not reveal their public key.
 */
enum likeness { LIKENESS_UNKNOWN, LIKENESS_SAME, LIKENESS_OTHER };

/*
 * An object in the slot that has the imported key's label, id or public key. Only private and
 * secret keys can block an import, because a client needs no PIN to create other objects.
 */
struct neighbour {
	CK_OBJECT_CLASS class;

	/* The object's CKA_LABEL and CKA_ID. Both point into `attributes`. */
	struct bytes label, id;

	enum likeness likeness;

	/*
	 * The attributes that were read from the object. placement_decide uses neither this field
	 * nor the following ones.
	 */
	struct attribute_list attributes;

	CK_OBJECT_HANDLE handle;

	/* The parsed certificate, or NULL if the object is a key or a damaged certificate. */
	X509 *certificate;
};

struct placement_request {
	struct bytes label, id;

	/*
	 * True if the user has given the label or the id. Otherwise the value is only a default,
	 * and a key that is already in the slot keeps its own.
	 */
	bool is_label_given, is_id_given;

	/* True if a key is imported, and false if only a certificate is. */
	bool has_key;
};

enum placement_verdict {
	/* The slot does not have the key under this name, so the key can be created. */
	PLACEMENT_NEW,

	/*
	 * The slot already has the private or secret key. If only a certificate is imported, its
	 * public key is enough.
	 */
	PLACEMENT_KNOWN,

	/* Only a certificate is imported, and the slot does not have its key. */
	PLACEMENT_NO_KEY,

	/* The slot has the key several times, with different ids. */
	PLACEMENT_AMBIGUOUS,

	PLACEMENT_LABEL_TAKEN,
	PLACEMENT_ID_TAKEN,
};

struct placement {
	enum placement_verdict verdict;

	/* The label and CKA_ID to use. They point into the request or into a neighbour. */
	struct bytes label, id;

	/*
	 * With PLACEMENT_KNOWN, this is the key in the slot. With PLACEMENT_AMBIGUOUS,
	 * PLACEMENT_LABEL_TAKEN and PLACEMENT_ID_TAKEN, it is the conflicting object. Otherwise it
	 * is NULL.
	 */
	const struct neighbour *key;
};

/*
 * Decides whether the key of `request` is new, is already among `neighbours`, or conflicts with one
 * of them, and which label and id it gets.
 */
struct placement placement_decide(const struct placement_request *request,
                                  const struct neighbour *neighbours, size_t count);
