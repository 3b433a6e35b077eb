#include "tools/cli/certificate/trust_view.h"
#include "common/base/path.h"
#include "tools/cli/credentials/records.h"
#include "tools/cli/member/member.h"
#include "common/wire/transport/identity.h"
#include "common/wire/transport/tls_trust.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define IS_REVOKED \
	"its certificate is revoked; remove the member, or if its host is safe run `cratond -c " \
	"FILE certificate request` there"

/* ---- opening */

/* After a change to a company's PKI the folder has no key, so authority_find passes it over. */
static enum err find_folder(const struct options *options, struct trust_view *view,
                            struct complaint *complaint)
{
	struct path beside = path_parent(view->admin->config.file);
	enum err err = authority_find(options->authority, view->admin->config.file, &view->folder,
	                              complaint);
	view->has_folder = err == ERR_OK ||
	                   (err == ERR_NOT_FOUND &&
	                    authority_locate(beside.text, &view->folder, NULL) == ERR_OK &&
	                    access(view->folder.certificates, F_OK) == 0);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err trust_view_open(struct admin *admin, const struct options *options,
                         struct trust_view *view, struct complaint *complaint)
{
	*view = (struct trust_view){ .admin = admin };
	if (admin->tls && !tls_get_credentials(admin->tls, &view->own))
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	return find_folder(options, view, complaint);
}

void trust_view_close(struct trust_view *view)
{
	for (size_t i = 0; i < view->count; i++) {
		reply_free(view->members[i].state);
		reply_free(view->members[i].records);
		pki_certificates_free(view->members[i].chain);
		pki_certificates_free(view->members[i].authorities);
	}
	reply_free(view->list);
	tls_release_credentials(&view->own);
}

/* ---- asking the members */

static enum err parse_text(const char *text, const char *source, pki_certificates **out,
                           struct complaint *complaint)
{
	return pki_certificates_parse(text, strlen(text), source, out, complaint);
}

static enum err fetch_state(struct admin_connection *connection, int64_t patience_ms,
                            struct trust_member *member)
{
	enum err err = admin_exchange(connection, REQUEST_FOR(tls_show, NULL), patience_ms,
	                              &member->state, &member->complaint);
	if (err == ERR_OK)
		err = parse_text(member->state->tls_state->chain, member->name, &member->chain,
		                 &member->complaint);
	return err == ERR_OK ? parse_text(member->state->tls_state->authorities, member->name,
	                                  &member->authorities, &member->complaint)
	                     : err;
}

/* NULL unless the list has an admitted member of this name. */
static const Craton__Member *find_admitted(const Craton__MemberListReply *list, const char *name)
{
	const Craton__Member *member = member_find(list, name);
	return member && member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED ? member : NULL;
}

static void fetch_member(const struct trust_view *view, struct trust_member *member)
{
	struct admin *admin = view->admin;
	struct admin_connection connection;
	const Craton__Member *listed = find_admitted(view->list->member_list, member->name);
	if (listed && listed->is_revoked) {
		complaint_set(&member->complaint, "%s: " IS_REVOKED, member->name);
		return;
	}
	if (!member->member) {
		complaint_set(&member->complaint,
		              "%s: has no address for clients; add [member %s] to %s, or make the "
		              "change on its host",
		              member->name, member->name, admin->config.file);
		return;
	}
	if (admin_connect(admin, member->member, &connection, &member->complaint) != ERR_OK)
		return;
	if (fetch_state(&connection, admin->config.command_ms, member) == ERR_OK) {
		/* `records` stays NULL. */
		(void)admin_exchange(&connection, REQUEST_FOR(certificate_list, NULL),
		                     admin->config.command_ms, &member->records, NULL);
	} else {
		reply_free(member->state);
		member->state = NULL;
	}
	admin_disconnect(&connection);
}

/* A member of the settings that the list lacks may have joined after the node that gave it was cut
 * off. */
static bool is_left_out(const Craton__MemberListReply *list, const char *name)
{
	return member_find(list, name) && !find_admitted(list, name);
}

static void collect_members(struct trust_view *view, const Craton__MemberListReply *list)
{
	const struct client_config *config = &view->admin->config;
	for (size_t i = 0; i < config->member_count; i++)
		if (!is_left_out(list, config->members[i].name))
			view->members[view->count++] = (struct trust_member){
				.name = config->members[i].name, .member = &config->members[i]
			};
	for (size_t i = 0; i < list->n_members && view->count < MEMBERS_MAX; i++)
		if (list->members[i]->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED &&
		    !admin_member(view->admin, list->members[i]->name, NULL))
			view->members[view->count++] =
				(struct trust_member){ .name = list->members[i]->name };
}

enum err trust_view_fetch(struct trust_view *view, struct complaint *complaint)
{
	enum err err = admin_learn_members(view->admin, &view->list, complaint);
	if (err != ERR_OK)
		return err;
	collect_members(view, view->list->member_list);
	for (size_t i = 0; i < view->count; i++)
		fetch_member(view, &view->members[i]);
	return ERR_OK;
}

/* ---- checks of nodes */

enum err trust_view_require_all(const struct trust_view *view, struct complaint *complaint)
{
	for (size_t i = 0; i < view->count; i++)
		if (!view->members[i].state)
			return complain(complaint, ERR_REFUSED,
			                "%s. A change of authority needs every member",
			                view->members[i].complaint.text);
	return ERR_OK;
}

enum err trust_view_check_list(const struct trust_view *view, struct complaint *complaint)
{
	struct admin *admin = view->admin;
	for (const struct client_member *member = admin->config.members;
	     member < admin->config.members + admin->config.member_count; member++) {
		struct admin_connection connection;
		if (!is_left_out(view->list->member_list, member->name) ||
		    admin_connect(admin, member, &connection, NULL) != ERR_OK)
			continue;
		bool is_in_contact = connection.standing == STANDING_IN_CONTACT;
		admin_disconnect(&connection);
		if (is_in_contact)
			return complain(complaint, ERR_REFUSED,
			                "%s is in contact with a majority, but %s lists it as no "
			                "member; if that lasts, one of them is captured",
			                member->name, admin->config.members[admin->member].name);
	}
	return ERR_OK;
}

static bool is_revoked(const struct trust_member *member, const char *identity,
                       const struct key_forms *key)
{
	const Craton__CertificateListReply *list = member->records
	                                                   ? member->records->certificate_list
	                                                   : NULL;
	return list && certificate_find_revocation(list->entries, list->n_entries, identity, key) !=
	                       CRATON__REVOCATION__NOT_REVOKED;
}

bool trust_view_is_revoked(const struct trust_view *view, const char *identity,
                           const struct key_forms *key)
{
	for (size_t i = 0; i < view->count; i++)
		if (is_revoked(&view->members[i], identity, key))
			return true;
	return false;
}

bool trust_view_has_other(const struct trust_view *view, const struct trust_member *node)
{
	for (const struct trust_member *other = view->members; other < view->members + view->count;
	     other++)
		if (other != node && other->records)
			return true;
	return view->count == 1;
}

enum err trust_view_check_not_revoked(const struct trust_view *view,
                                      const struct trust_member *node,
                                      const struct certificate_summary *shown,
                                      struct complaint *complaint)
{
	if (trust_view_is_revoked(view, shown->identity, &shown->forms))
		return complain(complaint, ERR_REFUSED, "%s: " IS_REVOKED, node->name);
	if (!trust_view_has_other(view, node))
		return complain(complaint, ERR_REFUSED,
		                "%s: no other member confirms that its certificate is not revoked; "
		                "start one",
		                node->name);
	return ERR_OK;
}

enum err trust_view_check_chain(const struct trust_view *view, pki_certificates *chain,
                                const char *name, struct complaint *complaint)
{
	for (size_t i = 0; i < view->count; i++)
		if (view->members[i].state &&
		    !tls_trust_covers(view->members[i].authorities, chain))
			return complain(complaint, ERR_REFUSED,
			                "%s: node %s does not trust the authority of the new "
			                "certificate; run `craton authority add` first",
			                name, view->members[i].name);
	if (view->own.authorities && !tls_trust_covers(view->own.authorities, chain))
		return complain(complaint, ERR_REFUSED,
		                "%s: this command does not trust the authority of the new "
		                "certificate; add it to %s",
		                name, view->admin->config.authority_file);
	return ERR_OK;
}

/* ---- checks of clients */

struct seen_client {
	struct certificate_summary summary;
	const Craton__TlsClient *report;
	bool is_old, is_new; /* accepted only before the change; accepted after it */
};

static void judge_client(const struct trust_member *member, const pki_certificates *before,
                         const pki_certificates *after, struct seen_client *client)
{
	pki_certificates *chain = NULL;
	if (parse_text(client->report->chain, member->name, &chain, NULL) == ERR_OK &&
	    certificate_summarise(sk_X509_value(chain, 0), &client->summary)) {
		client->is_new = tls_trust_covers(after, chain);
		client->is_old = !client->is_new && tls_trust_covers(before, chain) &&
		                 !is_revoked(member, client->summary.identity,
		                             &client->summary.forms);
	}
	pki_certificates_free(chain);
}

static bool has_moved_on(const struct seen_client *clients, size_t count,
                         const struct seen_client *client)
{
	for (size_t i = 0; i < count && !client->report->connections; i++)
		if (clients[i].is_new &&
		    clients[i].report->connected_ms >= client->report->connected_ms &&
		    strcmp(clients[i].summary.identity, client->summary.identity) == 0)
			return true;
	return false;
}

/* Each identity once. */
static size_t list_old_clients(const struct trust_view *view, struct seen_client *clients,
                               size_t count)
{
	char own[IDENTITY_TEXT_SIZE] = "";
	size_t listed = 0;
	if (view->admin->tls)
		identity_format_short(tls_identity(view->admin->tls), own);
	for (size_t i = 0; i < count; i++) {
		if (!clients[i].is_old || strcmp(clients[i].summary.identity, own) == 0 ||
		    has_moved_on(clients, count, &clients[i]))
			continue;
		fprintf(stderr, "craton: %s still uses the old authority\n",
		        clients[i].summary.identity);
		listed++;
		for (size_t later = i + 1; later < count; later++)
			clients[later].is_old &= strcmp(clients[later].summary.identity,
			                                clients[i].summary.identity) != 0;
	}
	return listed;
}

static size_t count_reports(const struct trust_member *member)
{
	return member->state ? member->state->tls_state->n_clients : 0;
}

enum err trust_view_check_clients(const struct trust_view *view, const pki_certificates *before,
                                  const pki_certificates *after, const char *consequence,
                                  struct complaint *complaint)
{
	size_t count = 0;
	for (size_t i = 0; i < view->count; i++)
		count += count_reports(&view->members[i]);
	struct seen_client *clients = calloc(count + 1, sizeof *clients), *next = clients;
	if (!clients)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	for (const struct trust_member *member = view->members;
	     member < view->members + view->count; member++) {
		for (size_t i = 0; i < count_reports(member); i++, next++) {
			next->report = member->state->tls_state->clients[i];
			judge_client(member, before, after, next);
		}
	}
	size_t listed = list_old_clients(view, clients, count);
	free(clients);
	if (!listed)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "these clients %s. Give each its new files (`craton client add`, `craton "
	                "certificate issue`), or after `craton "
	                "authority add --planned` wait for its timer. Let it make a call, or "
	                "repeat with --force",
	                consequence);
}
