/* A slot in memory, with the nodes' rules for KMIP records, and with faults. Its cipher only adds 1
 * to each byte, and a GCM tag repeats the letter T. */
#pragma once
#include "tools/kmip/service/service.h"
#include "common/cryptoki/attribute/attributes.h"

#define FAKE_OBJECTS_MAX 64
#define FAKE_PIN "right-pin"

struct fake_slot {
	/* by handle, which is also the number in CKA_UNIQUE_ID; a destroyed one is empty */
	struct attribute_list objects[FAKE_OBJECTS_MAX + 1];
	size_t count;
	bool is_logged_in;
	unsigned logins, barriers;
	unsigned value_reads; /* of a secret, or of its digest */
	CK_ULONG pin_generation;

	bool lacks_majority;
	/* without a majority, the member lacks this many of the newest objects */
	size_t missed_count;
	unsigned lost_replies; /* this many mutations take effect, and return CKR_DEVICE_ERROR */
	unsigned failed_reads; /* this many reads of attributes return CKR_DEVICE_ERROR */
	CK_RV refusal;         /* the result of each mutation, unless it is CKR_OK */
	void (*before_search)(void); /* each of these runs once */
	void (*before_read)(void);
	void (*before_change)(void);
};

extern struct fake_slot fake;
extern struct service_settings fake_settings;

/* Also sets $CRATON_PIN. */
void fake_slot_reset(void);
