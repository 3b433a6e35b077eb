#include "backend/domain/mac_sessions.h"
#include "backend/domain/domain_private.h"
#include <stdlib.h>

#define READY_MAX 32

struct mac_sessions {
	struct domain *domain;

	/* Guards the fields below. No token call is made while it is held. */
	pthread_mutex_t lock;

	/* The number of calls of mac_sessions_take since the last refill. Needs no lock. */
	_Atomic size_t wanted;

	/* The number of sessions that are ready for C_Sign, the number that are being prepared, and
	 * the upper limit for `count + preparing`. */
	size_t count, preparing, count_max;

	/* The numbers by which token_take_up finds the `count` ready sessions. */
	uint64_t tickets[READY_MAX];
};

struct mac_sessions *mac_sessions_create(struct domain *domain)
{
	struct mac_sessions *sessions = calloc(1, sizeof *sessions);
	if (!sessions)
		return NULL;

	sessions->domain = domain;
	pthread_mutex_init(&sessions->lock, NULL);
	return sessions;
}

void mac_sessions_destroy(struct mac_sessions *sessions)
{
	if (!sessions)
		return;

	for (size_t i = 0; i < sessions->count; i++)
		token_give_up(domain_token(sessions->domain), sessions->tickets[i]);
	pthread_mutex_destroy(&sessions->lock);
	free(sessions);
}

void mac_sessions_set_limit(struct mac_sessions *sessions, size_t count_max)
{
	pthread_mutex_lock(&sessions->lock);
	sessions->count_max = count_max < READY_MAX ? count_max : READY_MAX;
	pthread_mutex_unlock(&sessions->lock);
}

/* Removes a prepared session from the stock, and returns the number by which token_take_up finds
 * it. Returns 0 if no session is ready. */
static uint64_t take_ticket(struct mac_sessions *sessions)
{
	uint64_t ticket = 0;
	pthread_mutex_lock(&sessions->lock);
	if (sessions->count)
		ticket = sessions->tickets[--sessions->count];
	pthread_mutex_unlock(&sessions->lock);
	return ticket;
}

/* Borrows a session on which C_SignInit was called in advance, or returns false if there is none.
 * The pool or a restart of the token may have closed such a session. So the loop tries one after
 * another until it gets one that is still open. */
bool mac_sessions_take(struct mac_sessions *sessions, CK_SESSION_HANDLE *out)
{
	sessions->wanted++;
	for (uint64_t ticket; (ticket = take_ticket(sessions));)
		if (token_take_up(domain_token(sessions->domain), ticket, out) == CKR_OK)
			return true;
	return false;
}

/* Calls C_SignInit with the domain's HMAC key on a spare session, and sets the session aside.
 * Returns its number for token_take_up, or 0 if no session is spare or the token fails. */
static uint64_t initialise_mac(struct domain *domain)
{
	struct token *token = domain_token(domain);
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key;
	if (token_borrow_for(token, &(struct token_need){ .is_spare = true }, &session) != CKR_OK)
		return 0;

	CK_RV rv = domain_key_handle(domain, session, DOMAIN_MAC, &key);
	if (rv == CKR_OK)
		rv = token_functions(token)->C_SignInit(
			session, &(CK_MECHANISM){ CKM_SHA256_HMAC, NULL, 0 }, key);
	if (rv == CKR_OK)
		return token_lay_ready(token, session);

	token_return(token, session, rv);
	return 0;
}

static void prepare_session(void *argument)
{
	struct mac_sessions *sessions = *(struct mac_sessions **)argument;
	uint64_t ticket = initialise_mac(sessions->domain);

	pthread_mutex_lock(&sessions->lock);
	sessions->preparing--;
	if (ticket)
		sessions->tickets[sessions->count++] = ticket;
	pthread_mutex_unlock(&sessions->lock);
}

void mac_sessions_refill(struct mac_sessions *sessions)
{
	static struct job_timer timer;
	if (!sessions->wanted)
		return;

	pthread_mutex_lock(&sessions->lock);
	size_t wanted = atomic_exchange(&sessions->wanted, 0);
	size_t taken = sessions->count + sessions->preparing;
	size_t places = taken < sessions->count_max ? sessions->count_max - taken : 0;
	size_t count = wanted < places ? wanted : places;
	sessions->preparing += count;
	pthread_mutex_unlock(&sessions->lock);

	for (size_t i = 0; i < count; i++)
		background_run(domain_background(sessions->domain), &timer, prepare_session,
		               &sessions, sizeof(struct mac_sessions *));
}
