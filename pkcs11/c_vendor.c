#include "pkcs11/c_vendor.h"
#include "pkcs11/session/request.h"
#include "common/audit/destroyed_names.h"
#include "common/messages/bytes.h"
#include "common/wire/further_clients.h"
#include "common/wire/transport/tls.h"
#include <string.h>

#define REPORT_TIMEOUT_MS 2000
#define EXPORT_TIMEOUT_MS 8000

static void raise_barrier_index(struct library *library, uint64_t index)
{
	uint_fast64_t known = atomic_load(&library->barrier_index);
	while (index > known &&
	       !atomic_compare_exchange_weak(&library->barrier_index, &known, index))
		;
}

/* SlotInfo needs neither the token nor a login, and nodes of every release know it. */
static CK_RV vendor_synchronize(CK_SESSION_HANDLE handle, CK_BBOOL waits)
{
	struct session *session;
	Craton__Reply *reply;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	rv = request_slot_info(session->library, true, waits == CK_FALSE, &reply);
	if (rv == CKR_OK)
		raise_barrier_index(session->library, reply->index);
	reply_free(reply);
	/* FAULT_NO_MAJORITY */
	return session_leave(session, rv == CKR_FUNCTION_FAILED ? CKR_CRATON_NOT_CURRENT : rv);
}

static CK_RV vendor_get_unique_id(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object_handle,
                                  char id[ID_TEXT_SIZE])
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!id)
		return session_leave(session, CKR_ARGUMENTS_BAD);

	struct object *object = session_object(session, object_handle);
	if (!object)
		return session_leave(session, CKR_OBJECT_HANDLE_INVALID);

	if (object->carried)
		rv = CKR_OBJECT_HANDLE_INVALID;
	else
		id_text(&object->id, id);

	object_release(object);
	return session_leave(session, rv);
}

static CK_RV request_backup_state(struct library *library, struct object *object, CK_ULONG *state)
{
	struct request request = REQUEST_INIT;
	Craton__GetAttributes body = CRATON__GET_ATTRIBUTES__INIT;
	Craton__ObjectRef ref;
	Craton__Reply *reply;
	request_set_object(&request, object, &ref);
	body.object = &ref;
	body.wants_in_backup = true;
	request.message.body_case = CRATON__REQUEST__BODY_GET_ATTRIBUTES;
	request.message.get_attributes = &body;
	CK_RV rv = request_send(library, &request, CRATON__REPLY__BODY_ATTRIBUTES, &reply);
	if (rv == CKR_OK) /* a later release may know further states */
		*state = (CK_ULONG)reply->attributes->in_backup <= CK_CRATON_BACKUP_HAS
		                 ? (CK_ULONG)reply->attributes->in_backup
		                 : CK_CRATON_BACKUP_UNKNOWN;
	reply_free(reply);
	return rv;
}

static CK_RV vendor_get_backup_state(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE object_handle,
                                     CK_ULONG *state)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	struct object *object = state ? session_object(session, object_handle) : NULL;
	if (!object)
		return session_leave(session,
		                     state ? CKR_OBJECT_HANDLE_INVALID : CKR_ARGUMENTS_BAD);
	*state = object->carried ? CK_CRATON_BACKUP_LACKS : CK_CRATON_BACKUP_UNKNOWN;
	rv = object->carried ? CKR_OK : request_backup_state(session->library, object, state);
	object_release(object);
	return session_leave(session, rv);
}

static CK_RV vendor_get_pin_generation(CK_SESSION_HANDLE handle, CK_ULONG *generation)
{
	struct session *session;
	Craton__Reply *reply = NULL;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	rv = generation ? request_slot_info(session->library, false, false, &reply)
	                : CKR_ARGUMENTS_BAD;
	if (rv == CKR_OK)
		*generation = (CK_ULONG)reply->slot_info->pin_generation;
	reply_free(reply);
	return session_leave(session, rv);
}

static CK_RV vendor_check_settings(void)
{
	struct client_config config;
	struct complaint complaint;
	struct tls *tls = NULL;
	enum err err = client_config_read(NULL, &config, &(struct config_warnings){ .count = 0 },
	                                  &complaint);
	if (err == ERR_OK && config.authority_file)
		err = tls_create(config.authority_file, config.certificate_file, config.key_file,
		                 NULL, &tls, &complaint);
	if (err == ERR_OK)
		err = further_clients_check(&config, &complaint);
	tls_destroy(tls);
	client_config_release(&config);
	return err == ERR_OK ? CKR_OK : CKR_GENERAL_ERROR;
}

static bool is_kmip_name(const char *name)
{
	return name && strlen(name) <= CK_CRATON_KMIP_NAME_MAX;
}

static CK_RV vendor_set_kmip_client(CK_SESSION_HANDLE handle, const char *client, const char *group)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!is_kmip_name(client) || !is_kmip_name(group))
		return session_leave(session, CKR_ARGUMENTS_BAD);

	memcpy(session->kmip_client, client, strlen(client) + 1);
	memcpy(session->kmip_group, group, strlen(group) + 1);
	return session_leave(session, CKR_OK);
}

static CK_RV send_kmip_report(struct session *session, Craton__KmipReport *body)
{
	struct request request = REQUEST_INIT;
	request.message.body_case = CRATON__REQUEST__BODY_KMIP_REPORT;
	request.message.kmip_report = body;
	request.is_look = true;
	request.most_ms = REPORT_TIMEOUT_MS;

	Craton__Reply *reply;
	CK_RV rv = session_send(session, &request, CRATON__REPLY__BODY_DONE, &reply);
	reply_free(reply);
	return rv;
}

static CK_RV vendor_report_kmip_result(CK_SESSION_HANDLE handle, const char *operation,
                                       CK_OBJECT_HANDLE object_handle, const char *refusal,
                                       const char *detail)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!operation || !refusal || !detail)
		return session_leave(session, CKR_ARGUMENTS_BAD);

	Craton__KmipReport body = CRATON__KMIP_REPORT__INIT;
	body.operation = wire_text(operation);
	body.refusal = wire_text(refusal);
	body.detail = wire_text(detail);

	struct object *object = session_object(session, object_handle);
	if (object)
		body.object = (ProtobufCBinaryData){ ID_SIZE, object->id.bytes };

	rv = send_kmip_report(session, &body);
	object_release(object);
	return session_leave(session, rv);
}

static CK_RV send_key_export(struct session *session, const struct object *key,
                             const char *recipient)
{
	Craton__KeyExport body = CRATON__KEY_EXPORT__INIT;
	Craton__ObjectRef ref;
	object_ref_init(key, &ref);
	body.key = &ref;
	body.recipient = wire_text(recipient);

	struct request request = REQUEST_INIT;
	request.message.body_case = CRATON__REQUEST__BODY_KEY_EXPORT;
	request.message.key_export = &body;
	request.is_look = true;
	request.most_ms = EXPORT_TIMEOUT_MS;

	Craton__Reply *reply;
	CK_RV rv = request_send(session->library, &request, CRATON__REPLY__BODY_DONE, &reply);
	reply_free(reply);
	return rv_for_key(rv);
}

static CK_RV vendor_record_export(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE key_handle,
                                  const char *recipient)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!recipient)
		return session_leave(session, CKR_ARGUMENTS_BAD);

	struct object *key = session_object(session, key_handle);
	if (!key)
		return session_leave(session, CKR_KEY_HANDLE_INVALID);

	rv = send_key_export(session, key, recipient);
	object_release(key);
	return session_leave(session, rv);
}

static CK_RV vendor_get_exposure(CK_SESSION_HANDLE handle, CK_ULONG *exposure)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!exposure)
		return session_leave(session, CKR_ARGUMENTS_BAD);

	/* A later release may know further values. */
	*exposure = session->exposure;
	if (*exposure > CK_CRATON_EXPOSURE_NODE)
		*exposure = CK_CRATON_EXPOSURE_UNKNOWN;
	return session_leave(session, CKR_OK);
}

typedef void name_visitor(void *context, const CK_BYTE *hash);

static CK_RV visit_destroyed(struct session *session, bool reads_trail, name_visitor *visit,
                             void *context)
{
	Craton__DestroyedNamesRequest body = CRATON__DESTROYED_NAMES_REQUEST__INIT;
	body.reads_trail = reads_trail;

	for (bool has_more = true; has_more;) {
		struct request request = REQUEST_INIT;
		request.message.body_case = CRATON__REQUEST__BODY_DESTROYED_NAMES;
		request.message.destroyed_names = &body;

		Craton__Reply *reply;
		CK_RV rv = request_send(session->library, &request,
		                        CRATON__REPLY__BODY_DESTROYED_NAMES, &reply);
		if (rv != CKR_OK) {
			reply_free(reply);
			return rv;
		}

		const Craton__DestroyedNames *page = reply->destroyed_names;
		for (size_t i = 0; i < page->hashes.len / DESTROYED_NAME_SIZE; i++)
			visit(context, page->hashes.data + (i * DESTROYED_NAME_SIZE));

		has_more = page->more && page->after > body.after;
		body.after = page->after;
		reply_free(reply);
	}
	return CKR_OK;
}

static CK_RV vendor_list_destroyed(CK_SESSION_HANDLE handle, name_visitor *visit, void *context)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!visit)
		return session_leave(session, CKR_ARGUMENTS_BAD);

	rv = visit_destroyed(session, false, visit, context);
	if (rv == CKR_OK)
		rv = visit_destroyed(session, true, visit, context);
	return session_leave(session, rv);
}

struct craton_functions vendor_functions = {
	{ 1, 3 },
	vendor_synchronize,
	vendor_get_backup_state,
	vendor_get_pin_generation,
	vendor_check_pin,
	vendor_check_settings,
	vendor_destroy_kmip_object,
	vendor_set_kmip_client,
	vendor_report_kmip_result,
	vendor_get_unique_id,
	vendor_record_export,
	vendor_get_exposure,
	vendor_list_destroyed,
};
