#include "tools/cli/key/import/neighbours.h"
#include "common/base/array.h"
#include <openssl/x509.h>
#include <stdlib.h>

CK_RV neighbours_read_object(const struct key_session *session, CK_OBJECT_HANDLE handle,
                             struct attribute_list *out)
{
	static const CK_ATTRIBUTE_TYPE of_all[] = { CKA_CLASS, CKA_LABEL, CKA_ID, CKA_KEY_TYPE,
		                                    CKA_EXTRACTABLE };
	static const CK_ATTRIBUTE_TYPE of_certificate[] = { CKA_VALUE, CKA_DESTROYABLE,
		                                            CKA_COPYABLE, CKA_TRUSTED };
	static const CK_ATTRIBUTE_TYPE of_secret[] = { CKA_VALUE_LEN, CKA_CHECK_VALUE },
				       of_public[] = { PUBLIC_KEY_ATTRIBUTES };
	static const CK_ATTRIBUTE_TYPE of_private[] = { CKA_PUBLIC_KEY_INFO, CKA_MODULUS,
		                                        CKA_PUBLIC_EXPONENT };
	CK_RV rv = key_session_read_each(session, handle, KEY_TEMPLATE(of_all), out);
	switch (rv == CKR_OK ? attribute_list_ulong(out, CKA_CLASS, CKO_DATA) : CKO_DATA) {
	case CKO_CERTIFICATE:
		return key_session_read_each(session, handle, KEY_TEMPLATE(of_certificate), out);
	case CKO_PUBLIC_KEY:
		return key_session_read_each(session, handle, KEY_TEMPLATE(of_public), out);
	case CKO_PRIVATE_KEY:
		return key_session_read_each(session, handle, KEY_TEMPLATE(of_private), out);
	case CKO_SECRET_KEY:
		return key_session_read_each(session, handle, KEY_TEMPLATE(of_secret), out);
	default:
		return rv;
	}
}

struct key_mark neighbours_mark_key(const struct attribute_list *object)
{
	struct key_mark mark = { .is_known = false };
	if (attribute_list_ulong(object, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY) {
		struct bytes parts[] = {
			attribute_list_bytes(object, CKA_CHECK_VALUE),
			attribute_list_bytes(object, CKA_KEY_TYPE),
			attribute_list_bytes(object, CKA_VALUE_LEN),
		};
		mark.is_known = parts[0].size > 0;
		sha256(KEY_TEMPLATE(parts), mark.hash);
		return mark;
	}
	struct attribute_list key = { 0 };
	if (key_parts_describe_object(object, "", &key, NULL) == ERR_OK)
		mark = key_parts_mark(&key);
	attribute_list_finish(&key);
	return mark;
}

enum likeness neighbours_compare(const struct attribute_list *object, const struct key_mark *mark)
{
	struct key_mark own = neighbours_mark_key(object);
	if (!own.is_known || !mark->is_known)
		return attribute_list_ulong(object, CKA_CLASS, CKO_DATA) == CKO_PRIVATE_KEY
		               ? LIKENESS_UNKNOWN
		               : LIKENESS_OTHER;
	return key_mark_equal(own, *mark) ? LIKENESS_SAME : LIKENESS_OTHER;
}

static CK_RV add_neighbour(struct neighbours *neighbours, const struct key_session *session,
                           CK_OBJECT_HANDLE handle, const struct key_mark *mark)
{
	for (size_t i = 0; i < neighbours->count; i++)
		if (neighbours->list[i].handle == handle)
			return CKR_OK;
	if (neighbours->count == NEIGHBOURS_MAX)
		return CKR_BUFFER_TOO_SMALL;
	if (!ARRAY_RESERVE(neighbours->list, neighbours->count + 1))
		return CKR_HOST_MEMORY;
	struct attribute_list object = { 0 };
	CK_RV rv = neighbours_read_object(session, handle, &object);
	CK_OBJECT_CLASS class = attribute_list_ulong(&object, CKA_CLASS, CKO_DATA);
	enum likeness likeness = neighbours_compare(&object, mark);
	/* its clients may revoke or destroy it, so it cannot stand in for the imported key */
	bool is_kmip = false;
	if (rv == CKR_OK && class != CKO_CERTIFICATE && likeness == LIKENESS_SAME)
		rv = key_slot_detect_kmip(KEY_SLOT(session), handle, &is_kmip);
	if (rv != CKR_OK || class < CKO_CERTIFICATE || class > CKO_SECRET_KEY) {
		attribute_list_finish(&object);
		/* destroyed since the search */
		return rv == CKR_OBJECT_HANDLE_INVALID ? CKR_OK : rv;
	}
	struct bytes value = attribute_list_bytes(&object, CKA_VALUE),
		     label = attribute_list_bytes(&object, CKA_LABEL),
		     id = attribute_list_bytes(&object, CKA_ID);
	X509 *certificate = class == CKO_CERTIFICATE
	                            ? d2i_X509(NULL, &(const unsigned char *){ value.data },
	                                       (long)value.size)
	                            : NULL;
	neighbours->list[neighbours->count++] = (struct neighbour){
		class, label, id, is_kmip ? LIKENESS_OTHER : likeness, object, handle, certificate
	};
	return CKR_OK;
}

CK_RV neighbours_search(struct neighbours *neighbours, const struct key_session *session,
                        CK_ATTRIBUTE *template, size_t count, const struct key_mark *mark)
{
	struct key_handles found;
	CK_RV rv = key_slot_find(KEY_SLOT(session), template, count, &found);
	for (size_t i = 0; rv == CKR_OK && i < found.count; i++)
		rv = add_neighbour(neighbours, session, found.list[i], mark);
	free(found.list);
	return rv;
}

CK_RV neighbours_find_partner(const struct key_session *session, const struct attribute_list *key,
                              struct attribute_list *out)
{
	CK_ATTRIBUTE_TYPE link = attribute_list_get(key, CKA_ID) ? CKA_ID : CKA_LABEL;
	struct bytes value = attribute_list_bytes(key, link);
	struct neighbours found = { .count = 0 };
	CK_RV rv = neighbours_search(&found, session,
	                             &(CK_ATTRIBUTE){ link, (void *)value.data, value.size }, 1,
	                             &(struct key_mark){ .is_known = false });
	struct key_mark first = { .is_known = false };
	bool agree = true;
	for (size_t i = 0; rv == CKR_OK && i < found.count; i++) {
		struct key_mark mark = neighbours_mark_key(&found.list[i].attributes);
		if (!mark.is_known || found.list[i].class == CKO_SECRET_KEY)
			continue;
		if (first.is_known) {
			agree &= key_mark_equal(first, mark);
		} else {
			first = mark;
			agree = key_parts_describe_object(&found.list[i].attributes, "", out,
			                                  NULL) == ERR_OK;
		}
	}
	if (!agree)
		attribute_list_finish(out);
	neighbours_finish(&found);
	return rv;
}

void neighbours_finish(struct neighbours *neighbours)
{
	for (size_t i = 0; i < neighbours->count; i++) {
		attribute_list_finish(&neighbours->list[i].attributes);
		X509_free(neighbours->list[i].certificate);
	}
	free(neighbours->list);
	*neighbours = (struct neighbours){ .count = 0 };
}
