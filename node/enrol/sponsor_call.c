#include "common/base/crypto/join_code.h"
#include "common/base/log/log.h"
#include "node/enrol/enrol_private.h"
#include "node/enrol/sponsor.h"
#include "store/cluster/certificates.h"
#include "common/messages/bytes.h"
#include "common/wire/transport/tls_group.h"
#include <stdio.h>
#include <string.h>

#define CONNECT_MS 3000
#define REPLY_MS 10000

enum err sponsor_probe_host(struct node *node, const Craton__Member *member, bool *needs_code,
                            struct complaint *complaint)
{
	struct address address;
	enum err err = address_parse(&address, member->address, complaint);
	return err == ERR_OK ? introduction_probe(node->tls, &address, deadline_in(CONNECT_MS),
	                                          needs_code, complaint)
	                     : err;
}

/* Sends `message`, frees it, and reads the host's reply into call->reply. Returns ERR_REFUSED if
 * the reply has an error text. */
static enum err exchange_message(struct sponsor_call *call, struct buf *message,
                                 deadline_ms deadline, struct complaint *complaint)
{
	struct bytes received;
	enum err err = enrol_send_message(&call->introduction, message);
	if (err == ERR_OK)
		err = introduction_receive(&call->introduction, deadline, &received);
	if (err == ERR_OK)
		err = enrol_reply_parse(&received, &call->reply);
	if (err != ERR_OK)
		return complain(
			complaint, err,
			"%s closed the connection (%s); see the output of cratond on that host",
			call->member->name, err_name(err));

	return *call->reply.complaint.text
	               ? complain(complaint, ERR_REFUSED, "%s", call->reply.complaint.text)
	               : ERR_OK;
}

static enum err check_revocation(const struct sponsor_call *call, const struct key_forms *key,
                                 struct complaint *complaint)
{
	char identity[IDENTITY_TEXT_SIZE];
	Craton__Revocation revocation;
	snprintf(identity, sizeof identity, "node:%s", call->member->name);
	enum err err = certificates_judge(call->node->directory, identity, key, &revocation);
	if (call->is_trial && revocation == CRATON__REVOCATION__REVOKED_IDENTITY)
		revocation = CRATON__REVOCATION__NOT_REVOKED;

	return err == ERR_OK ? sponsor_refuse_revoked(call->member->name, revocation, complaint)
	                     : complain(complaint, err, "the revocations cannot be read");
}

/* Checks that this host is the one that has shown the join code. The code is bound to the host's
 * name, its protection level and its public keys, so all of these must match. */
static enum err check_commitment(const struct sponsor_call *call, struct complaint *complaint)
{
	struct join_offer offer = {
		.name = call->member->name,
		.level = call->is_witness          ? JOIN_OFFER_WITNESS
		         : call->reply.is_enrolled ? ""
		                                   : enrol_request_name_level(&call->request),
		.transport_key = { call->request.fingerprint,
		                   call->reply.is_enrolled ? 0 : SHA256_SIZE },
	};

	/* The join code covers a hash of the host's TLS key, as encoded in the host's key file. The
	 * certificate may encode the same key differently, so each encoding is tried. */
	for (size_t i = 0; i < call->introduction.key.count; i++) {
		offer.tls_key = (struct bytes){ call->introduction.key.hashes[i], SHA256_SIZE };
		if (join_code_matches(call->code, &offer))
			return ERR_OK;
	}

	return complain(complaint, ERR_REFUSED,
	                "the host at %s knows the code, but is not the host %s that showed it; "
	                "nothing was given to it. Check the address, "
	                "and run `cratond join` again for a new code",
	                call->member->address, call->member->name);
}

static enum err read_request(struct sponsor_call *call, struct complaint *complaint)
{
	enum err err = enrol_request_read(call->node->tls, &call->reply.request, &call->request,
	                                  complaint);
	if (err != ERR_OK || call->code)
		return err;

	if (!call->request.is_signed || strcmp(call->request.name, call->member->name) != 0)
		return complain(complaint, ERR_REFUSED, "the transport key is not signed by %s",
		                call->member->name);
	return check_revocation(call, &call->request.signer.key, complaint);
}

static enum err fetch_request(struct sponsor_call *call, struct complaint *complaint)
{
	struct enrol_call first = { .id = call->member->id,
		                    .is_member = call->member->stage ==
		                                 CRATON__MEMBER_STAGE__MEMBER_ADMITTED,
		                    .is_trial = call->is_trial };
	struct buf message;
	memcpy(first.domain, domain_id(call->node->domain), DOMAIN_ID_SIZE);
	buf_init(&message, INTRODUCTION_SIZE_MAX);
	enrol_call_write(&first, &message);

	enum err err = exchange_message(call, &message, deadline_in(REPLY_MS), complaint);
	call->is_witness = call->reply.is_witness;
	if (err == ERR_OK && !call->reply.is_enrolled)
		err = read_request(call, complaint);
	return err == ERR_OK && call->code ? check_commitment(call, complaint) : err;
}

enum err sponsor_call_open(struct sponsor_call *call, struct complaint *complaint)
{
	const struct node *node = call->node;
	const struct introducer introducer = {
		.self = (uint64_t)node->config->id,
		.tls = node->tls,
		.secret = call->code ? call->code : node->cluster_secret,
		.age_ms_max = node->config->message_age_ms_max,
		.has_code = call->code != NULL,
	};

	enum err err = address_parse(&call->address, call->member->address, complaint);
	if (err == ERR_OK)
		err = introduction_open(&introducer, &call->address, call->member->id,
		                        call->member->name, deadline_in(CONNECT_MS),
		                        &call->introduction, complaint);
	if (err != ERR_OK)
		return err;

	call->is_open = true;
	call->is_witness = !call->code && call->introduction.side == INTRODUCTION_RUNS_WITNESS;
	call->is_running = call->is_witness ||
	                   (!call->code && call->introduction.side == INTRODUCTION_RUNS);

	if (!call->code)
		err = check_revocation(call, &call->introduction.key, complaint);
	return err != ERR_OK || call->is_running ? err : fetch_request(call, complaint);
}

static enum err check_chain(const struct sponsor_call *call, pki_certificates *chain,
                            const char *source, struct complaint *complaint)
{
	struct identity expected = { .kind = IDENTITY_NODE };
	struct pki_description description;
	struct tls_credentials own;
	snprintf(expected.name, sizeof expected.name, "%s", call->member->name);
	enum err err = tls_get_credentials(call->node->tls, &own)
	                       ? pki_chain_verify(chain, own.authorities, &expected, source,
	                                          complaint)
	                       : complain(complaint, ERR_NO_MEMORY, "out of memory");
	tls_release_credentials(&own);

	if (err == ERR_OK)
		err = pki_chain_describe(chain, source, &description, complaint);
	if (err == ERR_OK && !key_forms_match(&description.key, &call->introduction.key))
		err = complain(complaint, ERR_REFUSED, "%s: is not for the key of that host",
		               source);
	return err == ERR_OK ? check_revocation(call, &description.key, complaint) : err;
}

enum err sponsor_call_check_certificate(const struct sponsor_call *call,
                                        const struct bytes *certificate, struct buf *out,
                                        struct complaint *complaint)
{
	char source[IDENTITY_NAME_MAX + 32];
	pki_certificates *chain = NULL;
	snprintf(source, sizeof source, "the certificate of %s", call->member->name);
	if (!certificate->size)
		return complain(complaint, ERR_REFUSED, "%s has no certificate, and was given none",
		                call->member->name);

	enum err err = pki_certificates_parse(certificate->data, certificate->size, source, &chain,
	                                      complaint);
	if (err == ERR_OK)
		err = check_chain(call, chain, source, complaint);
	if (err == ERR_OK)
		err = pki_certificates_encode(chain, out, complaint);
	pki_certificates_free(chain);
	return err == ERR_OK ? ERR_OK : ERR_REFUSED;
}

static enum err encode_authorities(struct node *node, struct buf *out, struct complaint *complaint)
{
	struct tls_credentials own;
	enum err err = tls_get_credentials(node->tls, &own)
	                       ? pki_certificates_encode(own.authorities, out, complaint)
	                       : complain(complaint, ERR_NO_MEMORY, "out of memory");
	tls_release_credentials(&own);

	if (out->failed)
		return complain(complaint, ERR_TOO_BIG,
		                "[tls] authority of this node has more than %u KiB of "
		                "certificates; list only the cluster's authorities there",
		                ENROL_TEXT_SIZE_MAX >> 10);
	return err;
}

/* Builds the message for a host that joins with a code. The cluster secret is added only after the
 * host's certificate and the administrator's PIN have been checked. */
static enum err write_grant(struct sponsor_call *call, const struct sponsor_terms *terms,
                            const struct bytes *given, struct buf *out, struct complaint *complaint)
{
	struct node *node = call->node;
	struct buf chain, authorities, answer;
	buf_init(&chain, ENROL_TEXT_SIZE_MAX);
	buf_init(&authorities, ENROL_TEXT_SIZE_MAX);
	buf_init(&answer, ENROL_TEXT_SIZE_MAX);

	enum err err = sponsor_call_check_certificate(
		call, given->size ? given : &call->reply.certificate, &chain, complaint);
	if (err == ERR_OK)
		err = encode_authorities(node, &authorities, complaint);
	if (err == ERR_OK)
		err = sponsor_answer_by_worker(node,
		                               call->reply.is_enrolled ? NULL : &call->request,
		                               terms, &answer, complaint);
	if (err == ERR_OK) {
		struct enrol_grant grant = {
			.answer = bytes_of_buf(&answer),
			.authority = bytes_of_buf(&authorities),
			.certificate = { chain.data, given->size ? chain.size : 0 },
			.secret = { node->cluster_secret->data, node->cluster_secret->size },
		};
		snprintf(grant.host, sizeof grant.host, "%s", call->address.host);
		enrol_grant_write(&grant, out);
	}

	buf_finish(&chain);
	buf_finish(&authorities);
	buf_finish(&answer);
	return err;
}

enum err sponsor_call_prepare(struct sponsor_call *call, const struct sponsor_terms *terms,
                              const struct bytes *certificate, struct complaint *complaint)
{
	buf_init(&call->message, INTRODUCTION_SIZE_MAX);
	return call->code ? write_grant(call, terms, certificate, &call->message, complaint)
	                  : sponsor_answer_by_worker(call->node, &call->request, terms,
	                                             &call->message, complaint);
}

enum err sponsor_call_send(struct sponsor_call *call, deadline_ms deadline,
                           struct complaint *complaint)
{
	if (!call->reply.is_enrolled)
		log_info("node", "sending domain keys name=%s group=%s", call->member->name,
		         tls_group_name(call->introduction.stream.ssl));

	enum err err = exchange_message(call, &call->message, deadline, complaint);
	if (err == ERR_OK && !call->reply.is_enrolled)
		err = complain(complaint, ERR_REFUSED,
		               "%s did not import the keys; see the output of cratond on that host",
		               call->member->name);
	return err;
}

void sponsor_call_close(struct sponsor_call *call)
{
	buf_finish(&call->message);
	if (call->is_open)
		introduction_end(&call->introduction);
}
