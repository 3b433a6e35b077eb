/* Tests that a token can store a member's token objects: a domain key and a node's record. The test
 * objects have the real templates, but the label CEREMONY_TRIAL_LABEL. */
#include "backend/domain/ceremony.h"
#include "backend/domain/domain_keys.h"
#include "backend/token/marker.h"

/* Destroys all test objects, including those that an interrupted earlier test has left. */
static enum err remove_objects(const struct ceremony *ceremony, struct complaint *complaint)
{
	CK_RV rv = ceremony_destroy_labelled(ceremony, CEREMONY_TRIAL_LABEL);
	return rv == CKR_OK ? ERR_OK
	                    : module_complain_unfit(&ceremony->module, complaint,
	                                            "the objects labelled " CEREMONY_TRIAL_LABEL
	                                            " can't be removed",
	                                            rv);
}

static enum err store_key(const struct ceremony *ceremony, struct complaint *complaint)
{
	static const struct domain_key_origin generated = { .how = DOMAIN_KEY_GENERATED };
	struct domain_keys keys = { .level = DOMAIN_USER, .trial_label = CEREMONY_TRIAL_LABEL };
	CK_RV rv = domain_key_make(&ceremony->module, ceremony->session, DOMAIN_CLOSED, &generated,
	                           &keys);
	domain_keys_destroy(&ceremony->module, ceremony->session, &keys);
	return rv == CKR_OK
	               ? ERR_OK
	               : module_complain_unfit(&ceremony->module, complaint, "C_GenerateKey", rv);
}

static void store_record(const struct ceremony *ceremony, struct complaint *lack)
{
	const struct marker written = { id_random(), 1 };
	struct marker found;

	CK_RV rv = marker_write(&ceremony->module, ceremony->session, CEREMONY_TRIAL_LABEL,
	                        &written);
	if (rv == CKR_OK)
		rv = marker_read(ceremony->module.p11, ceremony->session, CEREMONY_TRIAL_LABEL,
		                 &found);

	if (rv != CKR_OK)
		/* Only the text is needed. */
		(void)module_complain(&ceremony->module, lack, "it can't store the node's records",
		                      rv);
	else if (!id_equal(&found.id, &written.id))
		complaint_set(lack, "it does not return the node's records as they were stored");
}

enum err ceremony_try_storage(const struct ceremony *ceremony, struct complaint *lack,
                              struct complaint *complaint)
{
	struct complaint unheeded;
	enum err err = remove_objects(ceremony, complaint);
	if (err != ERR_OK)
		return err;

	err = store_key(ceremony, complaint);
	if (err == ERR_OK)
		store_record(ceremony, lack);

	enum err removed = remove_objects(ceremony, err == ERR_OK ? complaint : &unheeded);
	return err == ERR_OK ? removed : err;
}
