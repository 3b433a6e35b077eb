/* The certificates that the members of a cluster show and trust, for `craton certificate renew` and
 * `craton authority`. */
#pragma once
#include "tools/cli/command.h"
#include "common/pki/authority.h"
#include "common/wire/transport/peer_certificate.h"

struct trust_member {
	const char *name;
	const struct client_member *member;    /* NULL: it has no address for clients */
	Craton__Reply *state;                  /* a TlsState; NULL: the member did not answer */
	struct complaint complaint;            /* why not */
	bool is_outdated;                      /* it runs an earlier release */
	pki_certificates *chain, *authorities; /* parsed from `state` */
	Craton__Reply *records;                /* its list of certificates; NULL: it gave none */
};

struct trust_view {
	struct admin *admin;
	struct tls_credentials own; /* the administrator's; zeros without [tls] */
	bool has_folder;
	struct authority_files folder;
	Craton__Reply *list;
	struct trust_member members[MEMBERS_MAX];
	size_t count;
};

/* Finds the authority's folder if there is one. Close `view` in any case. */
enum err trust_view_open(struct admin *admin, const struct options *options,
                         struct trust_view *view, struct complaint *complaint);
/* Asks every member, also those that the settings do not list. It fails only if none gives the list
 * of members. */
enum err trust_view_fetch(struct trust_view *view, struct complaint *complaint);
void trust_view_close(struct trust_view *view);

/* ERR_REFUSED unless every member has answered. */
enum err trust_view_require_all(const struct trust_view *view, struct complaint *complaint);
/* ERR_REFUSED if a member of the settings that the list leaves out is in contact. A captured node
 * could hide the members that would contradict it. */
enum err trust_view_check_list(const struct trust_view *view, struct complaint *complaint);
/* Whether any member says so. */
bool trust_view_is_revoked(const struct trust_view *view, const char *identity,
                           const struct key_forms *key);
/* Whether a member other than `node` has told its revocations, or the cluster has no other. */
bool trust_view_has_other(const struct trust_view *view, const struct trust_member *node);
/* ERR_REFUSED if any member has `shown`, the certificate of `node`, as revoked, or if no other
 * member has answered. A captured node would otherwise trade its revoked certificate for a new
 * one. */
enum err trust_view_check_not_revoked(const struct trust_view *view,
                                      const struct trust_member *node,
                                      const struct certificate_summary *shown,
                                      struct complaint *complaint);
/* ERR_REFUSED unless the administrator and every member that has answered accept `chain`. */
enum err trust_view_check_chain(const struct trust_view *view, pki_certificates *chain,
                                const char *name, struct complaint *complaint);
/* ERR_REFUSED if there are clients whose certificates are accepted by `before` but not by `after`.
 * It lists them on stderr, and ends the complaint with `consequence`. A client counts while it has
 * such a connection open, or has made no other since. The administrator is left out. */
enum err trust_view_check_clients(const struct trust_view *view, const pki_certificates *before,
                                  const pki_certificates *after, const char *consequence,
                                  struct complaint *complaint);
