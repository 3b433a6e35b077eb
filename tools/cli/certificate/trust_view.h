/*
 * A trust view holds the certificate that each member presents and the authorities that it trusts.
 * `craton certificate renew` and `craton authority` use it to check that a change locks out no node
 * and no client.
 */
#pragma once
#include "tools/cli/command.h"
#include "common/pki/authority.h"
#include "common/wire/transport/peer_certificate.h"

struct trust_member {
	const char *name;

	/* The member's entry in the settings, or NULL if it has no address for clients. */
	const struct client_member *member;

	/* The member's reply with its TlsState, or NULL if the member did not answer. */
	Craton__Reply *state;

	/* The reason why `state` is NULL. */
	struct complaint complaint;

	/*
	 * The member's certificate chain and the authorities that it trusts, parsed from `state`.
	 */
	pki_certificates *chain, *authorities;

	/* The member's list of recorded and revoked certificates, or NULL if it sent none. */
	Craton__Reply *records;
};

struct trust_view {
	struct admin *admin;

	/*
	 * The administrator's own TLS credentials. They are all zeros if the settings have no
	 * [tls].
	 */
	struct tls_credentials own;

	/* True if the certificate authority's folder was found. `folder` then has its paths. */
	bool has_folder;

	struct authority_files folder;

	/* The reply with the cluster's list of members. */
	Craton__Reply *list;

	struct trust_member members[MEMBERS_MAX];
	size_t count;
};

/*
 * Initialises `view` with the administrator's credentials, and finds the certificate authority's
 * folder if there is one. The caller calls trust_view_close also after an error.
 */
enum err trust_view_open(struct admin *admin, const struct options *options,
                         struct trust_view *view, struct complaint *complaint);

/*
 * Fetches the TLS state and the revocations of every member, including members that the settings do
 * not list. It fails only if no node sends the list of members.
 */
enum err trust_view_fetch(struct trust_view *view, struct complaint *complaint);

void trust_view_close(struct trust_view *view);

/* Returns ERR_REFUSED unless every member has sent its TLS state. */
enum err trust_view_require_all(const struct trust_view *view, struct complaint *complaint);

/*
 * Cross-checks the cluster's list of members. Returns ERR_REFUSED if the list shows a node of the
 * settings as not admitted, although that node is in contact with a majority. A compromised node
 * could otherwise hide the members that would contradict it.
 */
enum err trust_view_check_list(const struct trust_view *view, struct complaint *complaint);

/* Returns true if any member lists `key` or `identity` as revoked. */
bool trust_view_is_revoked(const struct trust_view *view, const char *identity,
                           const struct key_forms *key);

/*
 * Returns true if a member other than `node` has sent its list of revocations, or if `node` is the
 * only member.
 */
bool trust_view_has_other(const struct trust_view *view, const struct trust_member *node);

/*
 * Returns ERR_REFUSED if any member lists `shown`, the certificate of `node`, as revoked, or if no
 * other member has answered. A compromised node could otherwise exchange its revoked certificate
 * for a new one.
 */
enum err trust_view_check_not_revoked(const struct trust_view *view,
                                      const struct trust_member *node,
                                      const struct certificate_summary *shown,
                                      struct complaint *complaint);

/*
 * Returns ERR_REFUSED unless the administrator and every member that has answered trust the
 * authority of `chain`. `name` names the certificate in the complaint.
 */
enum err trust_view_check_chain(const struct trust_view *view, pki_certificates *chain,
                                const char *name, struct complaint *complaint);

/*
 * Returns ERR_REFUSED if there are clients whose certificates the authorities `before` accept and
 * the authorities `after` do not. It lists these clients on stderr, and puts `consequence` into the
 * complaint after "these clients".
 *
 * A client counts while it has a connection with such a certificate open, or until it connects with
 * a certificate that `after` accepts. The administrator who runs the command does not count.
 */
enum err trust_view_check_clients(const struct trust_view *view, const pki_certificates *before,
                                  const pki_certificates *after, const char *consequence,
                                  struct complaint *complaint);
