/* Replies that name the holders of a resident key. The members are called a, b, c and so on, and a
 * list of holders is a string of these letters. */
#pragma once
#include "common/messages/craton.pb-c.h"
#include <stdlib.h>
#include <string.h>

static inline Craton__KeyHolders *make_holders(const char *letters)
{
	Craton__KeyHolders *holders = malloc(sizeof *holders);
	craton__key_holders__init(holders);

	holders->n_nodes = strlen(letters);
	holders->nodes = calloc(holders->n_nodes + 1, sizeof *holders->nodes);
	for (size_t i = 0; i < holders->n_nodes; i++)
		holders->nodes[i] = strndup(letters + i, 1);
	return holders;
}

/* Gives `reply` the body with which a member says that it cannot serve the key. */
static inline void set_redirect_body(Craton__Reply *reply, const char *letters)
{
	reply->body_case = CRATON__REPLY__BODY_HOLDERS;
	reply->holders = make_holders(letters);
}

/* Gives `reply` the body of a successful use of the key. */
static inline void set_served_body(Craton__Reply *reply, const char *letters)
{
	reply->body_case = CRATON__REPLY__BODY_CRYPT;
	reply->crypt = malloc(sizeof *reply->crypt);
	craton__crypt_reply__init(reply->crypt);
	reply->crypt->holders = make_holders(letters);
}
