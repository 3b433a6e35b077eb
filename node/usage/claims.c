#include "node/usage/claims.h"

static bool admit_locked(struct claims *claims, uint64_t client, uint64_t name)
{
	size_t taken = 0;
	for (size_t i = 0; i < claims->count; i++) {
		if (claims->list[i].client != client)
			continue;
		if (claims->list[i].name == name)
			return true;
		taken++;
	}

	/* Refuse a further name if the client has CLIENT_CLAIMS_MAX names, or as many names as the
	 * list has free entries. By the second rule, a client takes at most half of the entries
	 * that the other clients have left. */
	if (taken >= CLIENT_CLAIMS_MAX || taken >= CLAIMS_MAX - claims->count)
		return false;

	claims->list[claims->count++] = (struct admitted_claim){ client, name };
	return true;
}

bool claims_admit(struct claims *claims, uint64_t client, uint64_t name, int64_t minute)
{
	pthread_mutex_lock(&claims->lock);

	/* The list holds the names of one minute, so empty it when another minute begins. A call
	 * that is dated in the previous minute does not empty it, because a call from the end of
	 * one minute may arrive after a call of the next. */
	if (minute != claims->minute && minute != claims->minute - 1) {
		claims->minute = minute;
		claims->count = 0;
	}

	bool is_admitted = admit_locked(claims, client, name);
	pthread_mutex_unlock(&claims->lock);
	return is_admitted;
}
