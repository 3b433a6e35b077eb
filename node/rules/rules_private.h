/* What the files of the rules share. */
#pragma once
#include "common/base/crypto/digest.h"
#include "node/rules/rules.h"
#include "node/rules/rules_tables.h"
#include "common/cryptoki/attribute/attribute_form.h"
#include "common/cryptoki/key/key_period.h"
#include "common/cryptoki/key/kmip_head.h"
#include "common/cryptoki/key/parameter_set.h"

/* Into a session of that kind, by that role: an object that is a token object, or private. */
CK_RV rules_may_write(const struct asker *asker, const struct attribute_list *object);
bool rules_is_true(const Craton__Attribute *attribute);
bool rules_has_secret(const struct attribute_list *object); /* a private or secret key */
/* All of `from` set in `to`. */
CK_RV rules_add_all(struct attribute_list *to, const struct attribute_list *from);
CK_RV rules_set_unique_id(struct attribute_list *object, const struct id *id);
/* An attribute that is itself a template; *out is craton__attributes__free_unpacked's, NULL if absent or empty. */
CK_RV rules_template(const struct attribute_list *object, CK_ATTRIBUTE_TYPE type, Craton__Attributes **out);

/* In which way an object comes to be. */
struct origin {
	unsigned must, must_not;        /* footnotes */
	bool unwraps;
	bool takes_kmip_record;
	CK_MECHANISM_TYPE generated_by; /* CK_UNAVAILABLE_INFORMATION if it was not */
	const struct attribute_list *bases; /* the keys it is derived from */
	size_t base_count;
};

/* CKA_UNIQUE_ID, CKA_LOCAL, sensitivity, lengths … */
CK_RV rules_set_computed(const struct origin *origin, const struct family *family, const struct id *id,
                         struct attribute_list *out);
/* Values that can be judged by themselves, whatever object they are of: CKR_ATTRIBUTE_VALUE_INVALID. */
CK_RV rules_check_values(const struct attribute_list *said);
/* Checks the period of `object`, if `said` has given it one. */
CK_RV rules_check_period(const struct family *family, const struct attribute_list *said, const struct attribute_list *object);
/* Whether CKA_VALUE of a public or private key has the length and structure of this set. */
bool rules_is_value_of_set(const struct parameter_set *set, CK_OBJECT_CLASS class, struct bytes value);
/* CKR_ATTRIBUTE_VALUE_INVALID, CKR_TEMPLATE_INCONSISTENT, CKR_TEMPLATE_INCOMPLETE; a certificate gets its check value. */
CK_RV rules_check_whole(const struct family *family, struct attribute_list *out);
