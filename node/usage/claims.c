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

	/* A client gets a further name only while it has fewer names than the list has free
	 * entries. So it takes at most half of the room that the other clients have left. */
	if (taken >= CLIENT_CLAIMS_MAX || taken >= CLAIMS_MAX - claims->count)
		return false;

	claims->list[claims->count++] = (struct admitted_claim){ client, name };
	return true;
}

bool claims_admit(struct claims *claims, uint64_t client, uint64_t name, int64_t minute)
{
	pthread_mutex_lock(&claims->lock);

	/* A new minute empties the list. The previous minute does not, because a call from the end
	 * of one minute may arrive after a call of the next. */
	if (minute != claims->minute && minute != claims->minute - 1) {
		claims->minute = minute;
		claims->count = 0;
	}

	bool is_admitted = admit_locked(claims, client, name);
	pthread_mutex_unlock(&claims->lock);
	return is_admitted;
}
