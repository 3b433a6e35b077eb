#include "pkcs11/session/login.h"
#include "pkcs11/session/failure.h"
#include <string.h>

void login_init(struct login *login)
{
	pthread_mutex_init(&login->lock, NULL);
	login->role = CRATON__ROLE__ROLE_NONE;
	login->ticket = NULL;
}

void login_finish(struct login *login)
{
	secret_destroy(login->ticket);
	pthread_mutex_destroy(&login->lock);
}

Craton__Role login_role(struct login *login)
{
	pthread_mutex_lock(&login->lock);
	Craton__Role role = login->role;
	pthread_mutex_unlock(&login->lock);
	return role;
}

void login_copy(struct login *login, struct ticket_copy *copy)
{
	pthread_mutex_lock(&login->lock);
	copy->size = login->ticket ? login->ticket->size : 0;
	copy->index = login->index;
	if (copy->size)
		memcpy(copy->data, login->ticket->data, copy->size);
	pthread_mutex_unlock(&login->lock);
}

static CK_RV check_conflict_locked(const struct login *login, Craton__Role role)
{
	if (login->role == CRATON__ROLE__ROLE_NONE)
		return CKR_OK;
	return login->role == role ? CKR_USER_ALREADY_LOGGED_IN : CKR_USER_ANOTHER_ALREADY_LOGGED_IN;
}

CK_RV login_conflict(struct login *login, Craton__Role role)
{
	pthread_mutex_lock(&login->lock);
	CK_RV rv = check_conflict_locked(login, role);
	pthread_mutex_unlock(&login->lock);
	return rv;
}

static CK_RV store_ticket_locked(struct login *login, const ProtobufCBinaryData *ticket, uint64_t index)
{
	struct secret *copy = secret_create(ticket->data, ticket->len);
	if (!copy)
		return CKR_HOST_MEMORY;
	secret_destroy(login->ticket);
	login->ticket = copy;
	login->index = index;
	return CKR_OK;
}

static bool is_valid_ticket(const ProtobufCBinaryData *ticket)
{
	return ticket->len > 0 && ticket->len <= TICKET_SIZE_MAX;
}

CK_RV login_begin(struct login *login, Craton__Role role, const ProtobufCBinaryData *ticket, uint64_t index)
{
	if (!is_valid_ticket(ticket))
		return failure_reject_reply("the login ticket is empty or too long");
	pthread_mutex_lock(&login->lock);
	CK_RV rv = check_conflict_locked(login, role);
	if (rv == CKR_OK)
		rv = store_ticket_locked(login, ticket, index);
	if (rv == CKR_OK)
		login->role = role;
	pthread_mutex_unlock(&login->lock);
	return rv;
}

static bool end_login_locked(struct login *login)
{
	bool was_logged_in = login->role != CRATON__ROLE__ROLE_NONE;
	login->role = CRATON__ROLE__ROLE_NONE;
	secret_destroy(login->ticket);
	login->ticket = NULL;
	login->ends += was_logged_in;
	return was_logged_in;
}

bool login_end(struct login *login)
{
	pthread_mutex_lock(&login->lock);
	bool was_logged_in = end_login_locked(login);
	pthread_mutex_unlock(&login->lock);
	return was_logged_in;
}

static bool has_ticket_locked(const struct login *login, const struct ticket_copy *ticket)
{
	return login->ticket && secret_equal(login->ticket->data, login->ticket->size, ticket->data, ticket->size);
}

bool login_end_of(struct login *login, const struct ticket_copy *dead)
{
	pthread_mutex_lock(&login->lock);
	bool was_logged_in = has_ticket_locked(login, dead) && end_login_locked(login);
	pthread_mutex_unlock(&login->lock);
	return was_logged_in;
}

bool login_has_another(struct login *login, const struct ticket_copy *dead)
{
	pthread_mutex_lock(&login->lock);
	bool has_another = login->ticket && !has_ticket_locked(login, dead);
	pthread_mutex_unlock(&login->lock);
	return has_another;
}

CK_RV login_check_key(struct login *login, unsigned ends)
{
	pthread_mutex_lock(&login->lock);
	bool is_user = login->role == CRATON__ROLE__ROLE_USER, is_same = login->ends == ends;
	pthread_mutex_unlock(&login->lock);
	return !is_user ? CKR_USER_NOT_LOGGED_IN : is_same ? CKR_OK : CKR_KEY_HANDLE_INVALID;
}

unsigned login_ends(struct login *login)
{
	pthread_mutex_lock(&login->lock);
	unsigned ends = login->ends;
	pthread_mutex_unlock(&login->lock);
	return ends;
}
