/* The templates of an import's objects, and their creation. The label and id are those in import->label and import->id. */
#pragma once
#include "cli/key/import/import.h"

/* Each makes a token object. If an older one has the same place, it is destroyed again, and *is_beaten is set. `is_first` says that the name is new,
 * so that the place is the label alone. */
CK_RV import_create_public_key(const struct import *import, const struct key_session *session, bool is_first, bool *is_beaten);
CK_RV import_create_key(const struct import *import, const struct key_session *session, bool is_first, bool *is_beaten);
/* The certificate at this index of the chain, unless the slot has it. *is_created tells which. */
CK_RV import_create_certificate(const struct import *import, const struct key_session *session, size_t index, bool *is_created);
