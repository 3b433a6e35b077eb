#include "ha/endpoints.h"
#include <stdlib.h>
#include <string.h>

static struct endpoint *add_endpoint(struct endpoints *endpoints, const struct address *address)
{
	struct endpoint *endpoint = calloc(1, sizeof *endpoint);
	if (!endpoint)
		return NULL;

	if (!address->is_unix) {
		endpoint->names = names_create(address, endpoints->may_start_threads);
		if (!endpoint->names) {
			free(endpoint);
			return NULL;
		}
	}

	endpoint->address = *address;
	endpoint->next = endpoints->all;
	endpoints->all = endpoint;
	return endpoint;
}

bool endpoints_init(struct endpoints *endpoints, const struct address *address,
                    bool may_start_threads)
{
	*endpoints = (struct endpoints){ .may_start_threads = may_start_threads };
	endpoints->current = add_endpoint(endpoints, address);
	if (!endpoints->current)
		return false;

	pthread_mutex_init(&endpoints->lock, NULL);
	return true;
}

void endpoints_finish(struct endpoints *endpoints)
{
	for (struct endpoint *endpoint = endpoints->all, *next; endpoint; endpoint = next) {
		next = endpoint->next;
		names_destroy(endpoint->names);
		free(endpoint);
	}
	pthread_mutex_destroy(&endpoints->lock);
}

void endpoints_interrupt(struct endpoints *endpoints)
{
	pthread_mutex_lock(&endpoints->lock);
	for (struct endpoint *endpoint = endpoints->all; endpoint; endpoint = endpoint->next)
		if (endpoint->names)
			names_interrupt(endpoint->names);
	pthread_mutex_unlock(&endpoints->lock);
}

static struct endpoint *find_endpoint(const struct endpoints *endpoints,
                                      const struct address *address)
{
	for (struct endpoint *endpoint = endpoints->all; endpoint; endpoint = endpoint->next) {
		const struct address *known = &endpoint->address;
		if (known->is_unix == address->is_unix && known->port == address->port &&
		    strcmp(known->host, address->host) == 0)
			return endpoint;
	}
	return NULL;
}

bool endpoints_learn(struct endpoints *endpoints, const struct address *address)
{
	pthread_mutex_lock(&endpoints->lock);
	struct endpoint *endpoint = find_endpoint(endpoints, address);
	if (!endpoint)
		endpoint = add_endpoint(endpoints, address);

	bool is_new = endpoint && endpoint != endpoints->current && endpoint != endpoints->other;
	if (is_new)
		endpoints->other = endpoint;
	if (is_new && endpoints->is_listed)
		endpoints->failures = ADDRESS_TRIES - 2;
	endpoints->is_listed = true;
	pthread_mutex_unlock(&endpoints->lock);
	return is_new;
}

struct endpoint *endpoints_choose(struct endpoints *endpoints)
{
	pthread_mutex_lock(&endpoints->lock);
	bool is_turn_of_other = endpoints->other &&
	                        endpoints->failures % ADDRESS_TRIES == ADDRESS_TRIES - 1;
	struct endpoint *endpoint = is_turn_of_other ? endpoints->other : endpoints->current;
	pthread_mutex_unlock(&endpoints->lock);
	return endpoint;
}

void endpoints_judge(struct endpoints *endpoints, struct endpoint *endpoint, bool is_good)
{
	pthread_mutex_lock(&endpoints->lock);
	endpoints->failures = is_good ? 0 : endpoints->failures + 1;
	if (is_good && endpoint == endpoints->other) {
		endpoints->other = endpoints->current;
		endpoints->current = endpoint;
	}
	pthread_mutex_unlock(&endpoints->lock);
}
