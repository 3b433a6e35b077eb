#include "pkcs11/c_vendor.h"
#include "pkcs11/session/request.h"
#include "common/wire/further_clients.h"
#include "common/wire/transport/tls.h"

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

struct craton_functions vendor_functions = {
	{ 1, 0 },
	vendor_synchronize,
	vendor_get_backup_state,
	vendor_get_pin_generation,
	vendor_check_pin,
	vendor_check_settings,
	vendor_destroy_kmip_object,
};
