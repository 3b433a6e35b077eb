/* The label and CKA_ID that an import uses, given the objects that the slot has already. Pure: no session, no clock. */
#pragma once
#include "base/crypto/digest.h"
#include "wire/cryptoki.h"

/* Some private keys do not tell their public key. One that shares label and id with the public key counts as its partner. */
enum likeness { LIKENESS_UNKNOWN, LIKENESS_SAME, LIKENESS_OTHER };

/* A key or certificate that has the import's label, id or public key. */
struct neighbour {
	CK_OBJECT_CLASS class;
	struct bytes label, id;
	enum likeness likeness;
};

struct placement_request {
	struct bytes label, id;
	bool is_label_given, is_id_given; /* otherwise they are defaults, and a key that is in the slot keeps its own */
	bool has_key;                     /* false: a certificate alone */
};

enum placement_verdict {
	PLACEMENT_NEW,         /* the slot has nothing of the key under this name */
	PLACEMENT_KNOWN,       /* it has some or all of its objects */
	PLACEMENT_NO_KEY,      /* a certificate alone, without its key */
	PLACEMENT_AMBIGUOUS,   /* the key is there with several ids */
	PLACEMENT_LABEL_TAKEN,
	PLACEMENT_ID_TAKEN,
};

struct placement {
	enum placement_verdict verdict;
	struct bytes label, id;           /* point into the request or a neighbour */
	const struct neighbour *obstacle; /* set with the last three verdicts */
};

struct placement placement_decide(const struct placement_request *request, const struct neighbour *neighbours, size_t count);
/* Whether the object is one of the placed key's own. */
bool placement_includes(const struct placement *placement, const struct neighbour *neighbour);
