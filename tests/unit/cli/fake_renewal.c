#include "tests/unit/cli/fake_renewal.h"
#include "common/base/path.h"
#include "tests/support/fake_node.h"
#include "tests/unit/cli/runner.h"
#include "common/messages/bytes.h"
#include "common/wire/transport/identity.h"
#include <openssl/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct fake_renewal fake_renewal;
static char *node_chain;

static void require_done(bool is_done)
{
	if (!is_done)
		abort();
}

pki_certificates *fake_renewal_issue(const struct authority *authority, const char *identity,
                                     EVP_PKEY *key, long age_days, long left_days)
{
	struct identity parsed;
	pki_certificates *chain = NULL;
	require_done(identity_parse_short(&parsed, identity) &&
	             authority_issue(authority, &parsed, key, 0, &chain, NULL) == ERR_OK);
	X509 *certificate = sk_X509_value(chain, 0);
	require_done(X509_gmtime_adj(X509_getm_notBefore(certificate), -age_days * FAKE_DAY_S) &&
	             X509_gmtime_adj(X509_getm_notAfter(certificate), left_days * FAKE_DAY_S) &&
	             X509_sign(certificate, authority->key, EVP_sha256()) > 0);
	return chain;
}

void fake_renewal_give_files(long age_days, long left_days)
{
	EVP_PKEY *key = NULL;
	require_done(pki_key_create(&key, NULL) == ERR_OK);
	pki_certificates *chain = fake_renewal_issue(&fake_renewal.authority, "client:web", key,
	                                             age_days, left_days);
	require_done(pki_key_save(key, "web/web.key", NULL) == ERR_OK &&
	             pki_certificates_save(chain, "web/web.pem", NULL) == ERR_OK);
	pki_certificates_free(chain);
	EVP_PKEY_free(key);
}

void fake_renewal_end(void)
{
	authority_close(&fake_renewal.authority);
	craton__renewal_request__free_unpacked(fake_renewal.request, NULL);
	craton__renewal_answer__free_unpacked(fake_renewal.answer, NULL);
	free(node_chain);
	node_chain = NULL;
	fake_renewal = (struct fake_renewal){ .request = NULL };
}

void fake_renewal_begin(const char *socket)
{
	struct authority_files files;
	fake_renewal_end();
	snprintf(fake_renewal.socket, sizeof fake_renewal.socket, "%s", socket);
	require_done(authority_locate("ca", &files, NULL) == ERR_OK &&
	             authority_create(&files, NULL, &fake_renewal.authority, NULL) == ERR_OK &&
	             mkdir("web", 0700) == 0 &&
	             pki_certificates_save(fake_renewal.authority.trusted, "web/authority.pem",
	                                   NULL) == ERR_OK);
	pki_certificates *chain = fake_renewal_issue(&fake_renewal.authority, "node:a",
	                                             fake_renewal.authority.key, 1, 100);
	node_chain = pki_certificates_format(chain);
	pki_certificates_free(chain);
	fake_renewal_give_files(80, 20);
	runner_write("admin.conf", path_format("[member a]\naddress = unix:%s\n", socket).text);
	runner_write("web/craton.conf",
	             path_format("[member a]\naddress = unix:%s\n[tls]\nauthority = "
	                         "authority.pem\ncertificate = web.pem\nkey = web.key\n",
	                         socket)
	                     .text);
}

/* ---- the node */

static void *create_message(struct fake_call *call, const ProtobufCMessageDescriptor *descriptor)
{
	void *message = fake_alloc(call, descriptor->sizeof_message);
	protobuf_c_message_init(descriptor, message);
	return message;
}

static char *copy_file(struct fake_call *call, const char *path)
{
	const char *text = runner_read(path);
	return (char *)fake_bytes(call, text, strlen(text)).data;
}

static Craton__CertificateInfo *describe_key(struct fake_call *call, const struct key_forms *key)
{
	Craton__CertificateInfo *info = create_message(call, &craton__certificate_info__descriptor);
	info->key = fake_bytes(call, key->hashes[0], SHA256_SIZE);
	info->expires_ms = INT64_MAX;
	return info;
}

static Craton__Renewal *describe_renewal(struct fake_call *call)
{
	struct renewal_claim claim;
	Craton__Renewal *renewal = create_message(call, &craton__renewal__descriptor);
	(void)renewal_request_verify(fake_renewal.request, &claim, NULL);
	renewal->holder = describe_key(call, &claim.holder.key);
	renewal->successor = describe_key(call, &claim.next_forms);
	renewal->request = fake_renewal.answer ? NULL : fake_renewal.request;
	renewal->answer = fake_renewal.answer;
	renewal->is_contested = fake_renewal.is_contested;
	renewal_claim_finish(&claim);
	return renewal;
}

static void answer_holder(struct fake_call *call, const Craton__RenewalRequest *request,
                          Craton__Reply *reply)
{
	if (*request->chain) {
		craton__renewal_request__free_unpacked(fake_renewal.request, NULL);
		fake_renewal.request = wire_copy(&request->base);
	}
	reply->body_case = CRATON__REPLY__BODY_RENEWAL_STATE;
	reply->renewal_state = create_message(call, &craton__renewal_state__descriptor);
	reply->renewal_state->authorities = copy_file(call, "ca/authority.pem");
	reply->renewal_state->renewal = fake_renewal.request ? describe_renewal(call) : NULL;
}

static void list_certificates(struct fake_call *call, Craton__Reply *reply)
{
	Craton__CertificateListReply *list =
		create_message(call, &craton__certificate_list_reply__descriptor);
	reply->body_case = CRATON__REPLY__BODY_CERTIFICATE_LIST;
	reply->certificate_list = list;
	list->entries = &fake_renewal.revoked;
	list->n_entries = fake_renewal.revoked != NULL;
	list->renewals = fake_alloc(call, sizeof(Craton__Renewal *));
	if (fake_renewal.request)
		list->renewals[list->n_renewals++] = describe_renewal(call);
}

static void answer_request(void *context, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	(void)context;
	if (request->body_case == CRATON__REQUEST__BODY_RENEWAL_REQUEST) {
		answer_holder(call, request->renewal_request, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_RENEWAL_ANSWER) {
		craton__renewal_answer__free_unpacked(fake_renewal.answer, NULL);
		fake_renewal.answer = wire_copy(&request->renewal_answer->base);
	} else if (request->body_case == CRATON__REQUEST__BODY_CERTIFICATE_LIST) {
		list_certificates(call, reply);
	} else if (request->body_case == CRATON__REQUEST__BODY_TLS_SHOW) {
		reply->body_case = CRATON__REPLY__BODY_TLS_STATE;
		reply->tls_state = create_message(call, &craton__tls_state__descriptor);
		reply->tls_state->chain = node_chain;
		reply->tls_state->authorities = copy_file(call, "ca/authority.pem");
	} else if (request->body_case == CRATON__REQUEST__BODY_MEMBER_LIST &&
	           !fake_renewal.refuses_member_list) {
		reply->body_case = CRATON__REPLY__BODY_MEMBER_LIST;
		reply->member_list = create_message(call, &craton__member_list_reply__descriptor);
		reply->member_list->members = &fake_renewal.listed;
		reply->member_list->n_members = fake_renewal.listed != NULL;
	} else {
		reply->fault = CRATON__FAULT__FAULT_REFUSED;
	}
}

int fake_renewal_run(const char *words)
{
	unlink(fake_renewal.socket);
	struct fake_node *node = fake_node_start("a", fake_renewal.socket, answer_request, NULL);
	int status = runner_run(words);
	fake_node_stop(node);
	return status;
}
