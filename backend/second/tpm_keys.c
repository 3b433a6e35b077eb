#include "backend/second/tpm_keys.h"
#include "backend/second/child_session.h"
#include <stdatomic.h>

/* The least time between two logins, if the second one is made because a key that is already loaded
 * in the TPM has failed. */
#define LOGIN_PAUSE_MS 2000

static bool is_loaded(const struct tpm_keys *keys, CK_OBJECT_HANDLE key)
{
	for (size_t i = 0; i < TPM_KEYS_LOADED_MAX; i++) {
		if (keys->loaded[i] == key)
			return true;
	}
	return false;
}

/* Returns true if CKR_GENERAL_ERROR for `key` is a reason to log out and in again. */
static bool may_need_login(const struct tpm_keys *keys, CK_OBJECT_HANDLE key)
{
	return !is_loaded(keys, key) || clock_ms() >= keys->next_login_ms;
}

static void note_loaded(struct tpm_keys *keys, CK_OBJECT_HANDLE key)
{
	for (size_t i = 0; i < TPM_KEYS_LOADED_MAX; i++) {
		CK_OBJECT_HANDLE found = 0;
		if (atomic_compare_exchange_strong(&keys->loaded[i], &found, key) || found == key)
			return;
	}
}

/* Logs out and in again, which makes tpm2-pkcs11 unload all keys from the TPM. This login need not
 * go into the record that guards against wrong PINs (login_record.h). A change of the PIN would
 * have changed the module's database (its store), and the login is made only if that is
 * unchanged. */
static CK_RV unload_keys(const struct child_session *session)
{
	struct tpm_keys *keys = &session->token->tpm_keys;
	CK_FUNCTION_LIST *p11 = session->token->module.p11;
	if (!keys->pin || tpm_store_has_changed(&session->token->store))
		return CKR_SESSION_CLOSED;

	for (size_t i = 0; i < TPM_KEYS_LOADED_MAX; i++)
		keys->loaded[i] = 0;

	CK_RV rv = p11->C_Logout(session->handle);
	if (rv == CKR_OK)
		rv = p11->C_Login(session->handle, CKU_USER, keys->pin->data, keys->pin->size);
	keys->next_login_ms = clock_ms() + LOGIN_PAUSE_MS;
	if (rv == CKR_OK)
		return CKR_OK;

	secret_destroy(keys->pin);
	keys->pin = NULL;
	return CKR_SESSION_CLOSED;
}

/* Unloads the TPM's keys, and repeats the failed operation. The caller holds the login lock for
 * writing. The need for unloading is checked again, because another session may have loaded the key
 * while the caller waited for that lock. */
static CK_RV repeat_alone(const struct child_session *session, CK_OBJECT_HANDLE key,
                          const struct source_operation *operation, struct buf *out)
{
	struct tpm_keys *keys = &session->token->tpm_keys;
	CK_RV rv = may_need_login(keys, key) ? unload_keys(session) : CKR_OK;
	if (rv != CKR_OK)
		return rv;

	/* The TPM has space for the key now. So CKR_GENERAL_ERROR means that the input is wrong,
	 * and the key counts as loaded after that code too. */
	rv = child_session_operate(session, key, operation, out);
	if (rv == CKR_OK || rv == CKR_GENERAL_ERROR)
		note_loaded(keys, key);
	return rv;
}

CK_RV tpm_keys_operate(struct child_session *session, CK_OBJECT_HANDLE key,
                       const struct source_operation *operation, struct buf *out)
{
	struct child_token *token = session->token;
	CK_RV rv = child_session_operate(session, key, operation, out);
	if (rv == CKR_OK)
		note_loaded(&token->tpm_keys, key);
	if (rv != CKR_GENERAL_ERROR || !may_need_login(&token->tpm_keys, key))
		return rv;
	if (child_session_check_token(session) != CKR_OK || !child_session_replace(session))
		return rv;

	pthread_rwlock_unlock(&token->login_lock);
	pthread_rwlock_wrlock(&token->login_lock);
	rv = repeat_alone(session, key, operation, out);
	pthread_rwlock_unlock(&token->login_lock);

	pthread_rwlock_rdlock(&token->login_lock);
	return rv;
}
