/* The label and CKA_ID that an import uses, given the objects that the slot has already. Pure: no
 * session, no clock. */
#pragma once
#include "common/cryptoki/attributes.h"

/* Some private keys do not tell their public key. */
enum likeness { LIKENESS_UNKNOWN, LIKENESS_SAME, LIKENESS_OTHER };

/* An object that has the import's label, id or public key. Private and secret keys decide: a client
 * needs no PIN to create the others. */
struct neighbour {
	CK_OBJECT_CLASS class;
	struct bytes label, id; /* they point into `attributes` */
	enum likeness likeness;
	/* The placement does not read these. */
	struct attribute_list attributes;
	CK_OBJECT_HANDLE handle;
	X509 *certificate; /* NULL for a key, and for a damaged certificate */
};

struct placement_request {
	struct bytes label, id;
	/* otherwise they are defaults, and a key that is in the slot keeps its own */
	bool is_label_given, is_id_given;
	bool has_key; /* false: a certificate alone */
};

enum placement_verdict {
	PLACEMENT_NEW, /* the slot does not have the key under this name */
	/* it has the private or secret key; for a certificate alone, at least the public key */
	PLACEMENT_KNOWN,
	PLACEMENT_NO_KEY,    /* a certificate alone, without its key */
	PLACEMENT_AMBIGUOUS, /* the key is there with several ids */
	PLACEMENT_LABEL_TAKEN,
	PLACEMENT_ID_TAKEN,
};

struct placement {
	enum placement_verdict verdict;
	struct bytes label, id; /* point into the request or a neighbour */
	/* the key itself with PLACEMENT_KNOWN, and the obstacle with the last three verdicts */
	const struct neighbour *key;
};

struct placement placement_decide(const struct placement_request *request,
                                  const struct neighbour *neighbours, size_t count);
