#include "backend/second/child_session.h"
#include "backend/key/use/operate_private.h"
#include "backend/second/protocol.h"
#include "backend/second/second_token.h"
#include "backend/token/answer.h"
#include "common/cryptoki/mechanism/mechanism.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/messages/bytes.h"
#include "common/messages/unpacking.h"
#include "common/token/login.h"
#include <stdlib.h>
#include <sys/socket.h>

CK_RV child_session_open(struct child_token *token, CK_SESSION_HANDLE *out)
{
	const struct module *module = &token->module;
	CK_RV rv = token_open_session(module->p11, module->slot, TOKEN_PREFER_READ_ONLY, out);
	if (rv != CKR_OK)
		return rv;

	rv = child_login_extend(&token->login, module, *out);
	if (rv != CKR_OK)
		module->p11->C_CloseSession(*out);
	return rv;
}

CK_RV child_session_operate(const struct child_session *session, CK_OBJECT_HANDLE key,
                            const struct source_operation *operation, struct buf *out)
{
	return operate_on(session->token->module.p11, session->handle, operation->kind,
	                  operation->mechanism, key, &operation->data, &operation->signature, out);
}

bool child_session_replace(struct child_session *session)
{
	CK_SESSION_HANDLE fresh;
	CK_RV rv = child_session_open(session->token, &fresh);
	if (rv != CKR_OK && session->token->session_count == 1)
		return false;

	session->token->module.p11->C_CloseSession(session->handle);
	if (rv != CKR_OK)
		rv = child_session_open(session->token, &fresh);

	session->handle = rv == CKR_OK ? fresh : CK_INVALID_HANDLE;
	return rv == CKR_OK;
}

/* Ends a series of signatures with one key (sign_ahead.h). If the next signature was initialised in
 * advance, the session is replaced to get rid of that operation. */
static void end_streak(struct child_session *session)
{
	if (session->ahead.is_begun)
		child_session_replace(session);
	session->ahead = (struct sign_ahead){ .streak = 0 };
}

/* Performs `operation`. If C_SignInit has been called in advance for the same key and mechanism
 * (sign_ahead.h), only C_Sign is left to do. With tpm2-pkcs11 nothing is done in advance, because
 * its C_SignInit does not reach the TPM and so takes no time worth saving. */
static CK_RV use_key(struct child_session *session, CK_OBJECT_HANDLE key,
                     const struct source_operation *operation, struct buf *out)
{
	const struct child_token *token = session->token;
	if (token->is_tpm)
		return tpm_keys_operate(session, key, operation, out);
	if (!sign_ahead_matches(&session->ahead, key, operation))
		end_streak(session);

	CK_RV rv;
	if (session->ahead.is_begun)
		rv = operate_sign_begun(token->module.p11, session->handle, &operation->data, out);
	else
		rv = child_session_operate(session, key, operation, out);
	session->ahead.is_begun = false;

	/* Count this signature, so that after several in a row C_SignInit is called in advance. An
	 * unused C_SignInit can only be undone by replacing the session. So signatures are counted
	 * only if the token allows several sessions, and a new session needs no login. */
	if (rv == CKR_OK && token->session_count > 1 && !token->login.is_per_session)
		sign_ahead_count(&session->ahead, key, operation);
	else
		end_streak(session);
	return rv;
}

/* ---- Health checks */

static CK_RV check_login(const struct child_token *token, CK_SESSION_HANDLE session)
{
	CK_SESSION_INFO info;
	CK_RV rv = token->module.p11->C_GetSessionInfo(session, &info);
	if (rv != CKR_OK)
		return rv;

	bool is_user = info.state == CKS_RO_USER_FUNCTIONS || info.state == CKS_RW_USER_FUNCTIONS;
	return is_user ? CKR_OK : CKR_USER_NOT_LOGGED_IN;
}

/* Asks for random bytes, as a test of the device. Most modules take them from the device, but
 * ykcs11 (the YubiKey's module) does not. */
static CK_RV draw_random(const struct child_token *token, CK_SESSION_HANDLE session)
{
	CK_BYTE bytes[8];
	return token->module.p11->C_GenerateRandom(session, bytes, sizeof bytes);
}

void child_session_choose_checks(struct child_token *token, CK_SESSION_HANDLE session)
{
	token->shows_login = check_login(token, session) == CKR_OK;
	token->has_random = (token->module.info.flags & CKF_RNG) &&
	                    draw_random(token, session) == CKR_OK;
}

static CK_RV check_session(const struct child_session *session)
{
	if (!session->token->shows_login)
		return CKR_OK;
	return check_login(session->token, session->handle);
}

static CK_RV check_slot(const struct child_session *session)
{
	CK_RV rv = module_check_presence(&session->token->module);
	return rv == CKR_OK ? check_session(session) : rv;
}

CK_RV child_session_check_token(const struct child_session *session)
{
	CK_RV rv = check_slot(session);
	if (rv != CKR_OK)
		return rv;

	CK_TOKEN_INFO info;
	if (!session->token->has_random)
		return module_recognize(&session->token->module, &info);

	rv = draw_random(session->token, session->handle);
	return rv == CKR_OPERATION_ACTIVE ? CKR_OK : rv;
}

/* Returns the status to report for a call that has failed with `rv`. The status says whether the
 * token is still healthy. If `rv` does not show whether the call or the token is at fault, the
 * token's health is checked. */
static struct child_status diagnose_failure(const struct child_session *session, CK_RV rv)
{
	enum answer_class class = answer_classify(rv);
	if (class == ANSWER_CALL || class == ANSWER_MEMORY)
		return (struct child_status){ CHILD_HEALTHY, rv };

	bool is_session_lost = rv == CKR_SESSION_HANDLE_INVALID || rv == CKR_SESSION_CLOSED ||
	                       rv == CKR_OPERATION_ACTIVE;
	CK_RV token_rv = is_session_lost ? rv : child_session_check_token(session);
	if (token_rv != CKR_OK)
		return (struct child_status){ CHILD_TOKEN_LOST, token_rv };
	return (struct child_status){ CHILD_HEALTHY, rv };
}

/* Performs the health check that the node has requested. It lists the slots first, because some
 * modules look for their devices only then. */
static struct child_status check_health(const struct child_session *session, uint8_t check)
{
	CK_ULONG count = 0;
	CK_RV rv = session->token->module.p11->C_GetSlotList(CK_TRUE, NULL, &count);
	if (rv == CKR_OK && check == SECOND_CHECK_SLOT)
		rv = check_slot(session);
	else if (rv == CKR_OK)
		rv = child_session_check_token(session);

	if (rv != CKR_OK)
		return (struct child_status){ CHILD_TOKEN_LOST, rv };
	if (tpm_store_has_changed(&session->token->store))
		return (struct child_status){ CHILD_OUTDATED, CKR_OK };
	return (struct child_status){ CHILD_HEALTHY, CKR_OK };
}

/* ---- Requests. Each function adds to `reply` only if it succeeds. */

static CK_RV serve_find(const struct child_session *session, struct cursor request,
                        struct buf *reply)
{
	struct attribute_list match = { NULL, 0 };
	CK_OBJECT_HANDLE *handles;
	size_t count;
	if (child_read_attributes(request, NULL, 0, &match) != ERR_OK)
		return CKR_HOST_MEMORY;

	CK_RV rv = session_find_objects(session->token->module.p11, session->handle, &match,
	                                &handles, &count);

	/* If the session has lost its login, the search succeeds but misses the private objects. So
	 * check that the login is still there. */
	if (rv == CKR_OK)
		rv = check_session(session);
	if (rv == CKR_OK)
		child_write_handles(handles, count, reply);

	free(handles);
	attribute_list_finish(&match);
	return rv;
}

static CK_RV serve_read(const struct child_session *session, struct cursor request,
                        struct buf *reply)
{
	CK_ATTRIBUTE_TYPE types[KEY_SOURCE_TYPES_MAX] = { 0 };
	size_t count = 0;
	CK_OBJECT_HANDLE object = (CK_OBJECT_HANDLE)cursor_u64(&request);
	while (request.size && count < KEY_SOURCE_TYPES_MAX)
		types[count++] = (CK_ATTRIBUTE_TYPE)cursor_u64(&request);

	struct attribute_list list = { NULL, 0 };
	CK_RV rv = session_read_attributes(session->token->module.p11, session->handle, object,
	                                   types, count, &list);
	if (rv == CKR_OK)
		child_write_attributes(&list, reply);

	attribute_list_finish(&list);
	return rv;
}

/* Unpacks the mechanism of an operation. A parameter of raw bytes is accepted here, because the
 * node has already decided whether a vendor's mechanism may have one. */
static CK_RV read_mechanism(struct cursor request, CK_MECHANISM **out)
{
	Craton__Mechanism *wire = craton__mechanism__unpack(&unpack_wiping, request.size,
	                                                    request.data);
	if (!wire)
		return CKR_HOST_MEMORY;

	bool takes_bytes = wire->parameter_case == CRATON__MECHANISM__PARAMETER_RAW;
	CK_RV rv = mechanism_from_wire(mechanism_find(wire->type), wire, takes_bytes, NULL, out);
	craton__mechanism__free_unpacked(wire, &unpack_wiping);
	return rv;
}

static CK_RV serve_operation(struct child_session *session, struct cursor request,
                             struct buf *reply)
{
	struct source_operation operation = { .wire = NULL };
	CK_OBJECT_HANDLE key = (CK_OBJECT_HANDLE)cursor_u64(&request);
	operation.kind = (Craton__CryptKind)cursor_u8(&request);
	operation.data = child_read_block(&request);
	operation.signature = child_read_block(&request);
	CK_RV rv = read_mechanism(request, &operation.mechanism);
	if (rv != CKR_OK)
		return rv;

	struct buf output;
	buf_init(&output, operation.data.size + (CHILD_REPLY_SIZE_MAX / 2));
	rv = use_key(session, key, &operation, &output);
	if (rv == CKR_OK) {
		struct bytes iv;
		if (!mechanism_new_iv(operation.mechanism, &iv))
			iv.size = 0;
		child_write_output(bytes_of_buf(&output), iv, reply);
	}

	buf_finish(&output);
	free(operation.mechanism);
	return rv;
}

static CK_RV call_token(struct child_session *session, uint8_t kind, struct cursor request,
                        struct buf *reply)
{
	switch (kind) {
	case CHILD_FIND:
		return serve_find(session, request, reply);
	case CHILD_READ:
		return serve_read(session, request, reply);
	case CHILD_OPERATE:
		return serve_operation(session, request, reply);
	default:
		return CKR_FUNCTION_NOT_SUPPORTED;
	}
}

static void answer_request(struct child_session *session, struct cursor request, struct buf *reply)
{
	uint8_t kind = cursor_u8(&request);
	if (kind != CHILD_OPERATE)
		end_streak(session);
	if (kind == CHILD_CHECK) {
		child_write_status(check_health(session, cursor_u8(&request)), reply);
		return;
	}

	child_write_status((struct child_status){ CHILD_HEALTHY, CKR_OK }, reply);
	CK_RV rv = call_token(session, kind, request, reply);
	if (rv == CKR_OPERATION_ACTIVE && child_session_replace(session))
		rv = call_token(session, kind, request, reply);
	if (reply->failed)
		rv = CKR_HOST_MEMORY;

	if (rv != CKR_OK) {
		buf_reset(reply);
		child_write_status(diagnose_failure(session, rv), reply);
	}
}

void *child_session_serve(void *argument)
{
	struct child_session *session = argument;
	enum err err = ERR_OK;

	while (err == ERR_OK) {
		struct buf request, reply;
		buf_init(&request, CHILD_REQUEST_SIZE_MAX);
		buf_init(&reply, KEY_SOURCE_INPUT_SIZE_MAX + CHILD_REPLY_SIZE_MAX);

		err = token_channel_receive(&session->channel, &request);
		if (err == ERR_OK) {
			pthread_rwlock_rdlock(&session->token->login_lock);
			answer_request(session, cursor_over(request.data, request.size), &reply);
			pthread_rwlock_unlock(&session->token->login_lock);

			err = token_channel_send(&session->channel, &reply);
		}

		buf_finish(&request);
		buf_finish(&reply);
		if (err == ERR_OK)
			sign_ahead_begin(&session->ahead, session->token->module.p11,
			                 session->handle);
	}

	shutdown(session->channel.fd, SHUT_RDWR);
	return NULL;
}
