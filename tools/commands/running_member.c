#include "tools/commands/refound.h"
#include "common/base/terminal/advice.h"
#include "common/base/terminal/progress.h"
#include "node/node_secrets.h"
#include "raft/peer/introduction.h"
#include "store/cluster/members.h"
#include "common/wire/transport/channel.h"
#include <openssl/ssl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define ANSWER_MS 1000   /* for a node that runs to complete a TLS handshake */
#define ANSWERS_MS 10000 /* for all of them */

/* Of any release. */
static bool is_answered(struct tls *tls, const char *name, const struct address *address)
{
	struct identity expected = { .kind = IDENTITY_NODE }, peer;
	SSL *ssl = NULL;
	int fd = -1;
	deadline_ms deadline = deadline_in(ANSWER_MS);
	if (strlen(name) >= sizeof expected.name)
		return false;

	enum err err = address_connect(address, deadline, &fd);
	if (err == ERR_NOT_FOUND)
		fprintf(stderr, "cratond: cannot check whether node %s still runs: %s\n", name,
		        advice_explain_unresolved(address->host).text);
	if (err != ERR_OK)
		return false;

	memcpy(expected.name, name, strlen(name) + 1);
	bool is = tls_handshake(tls, false, fd, &expected, deadline, &ssl, &peer) == ERR_OK;
	SSL_free(ssl);
	close(fd);
	return is;
}

/* A host where `cratond join` waits for the new cluster is no node yet. */
static bool is_joining(const struct refound *refound, struct tls *tls, const Craton__Member *member,
                       const struct address *address)
{
	struct introducer introducer = { (uint64_t)refound->config->id, tls, refound->secret,
		                         refound->config->message_age_ms_max, false };
	struct introduction introduction;
	struct complaint ignored;
	if (introduction_open(&introducer, address, member->id, member->name,
	                      deadline_in(ANSWER_MS), &introduction, &ignored) != ERR_OK)
		return false;
	bool is = introduction.side == INTRODUCTION_WAITS;
	introduction_end(&introduction);
	return is;
}

static bool is_running(const struct refound *refound, struct tls *tls, const Craton__Member *member)
{
	struct address address;
	struct complaint ignored;
	return address_parse(&address, member->address, &ignored) == ERR_OK &&
	       is_answered(tls, member->name, &address) &&
	       !is_joining(refound, tls, member, &address);
}

const Craton__Member *running_member_find(const struct refound *refound,
                                          Craton__Member *const *members, size_t count,
                                          uint64_t self)
{
	struct complaint why = { "" };
	struct tls *tls = NULL;
	if (node_load_tls(refound->config, &tls, &why) != ERR_OK) {
		fprintf(stderr, "cratond: cannot check whether other nodes still run: %s\n",
		        why.text);
		return NULL;
	}
	const Craton__Member *running = NULL;
	deadline_ms until = deadline_in(ANSWERS_MS);
	struct progress progress;
	progress_begin(&progress);
	for (size_t i = 0; !running && i < count && !deadline_passed(until); i++) {
		if (members[i]->id == self || member_is_removed(members[i]))
			continue;
		progress_show(&progress, "checking whether node %s runs", members[i]->name);
		if (is_running(refound, tls, members[i]))
			running = members[i];
	}
	progress_end(&progress);
	tls_destroy(tls);
	return running;
}
