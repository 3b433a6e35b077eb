/* The domain keys, backups and changes of trust are recorded first, and a certificate counts only
 * where the node can know of its revocation. The test plays the worker that wraps the keys, and the
 * approvers. admission.c has the calls to a member's host. */
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/base/text/format.h"
#include "node/backup/backups.h"
#include "tools/commands/command_audit.h"
#include "node/enrol/sponsor.h"
#include "node/request/approval.h"
#include "node/tls/tls_watch.h"
#include "node/usage/spool.h"
#include "node/usage/usage.h"
#include "common/pki/authority.h"
#include "store/audit.h"
#include "tests/unit/node/asks.h"
#include <openssl/x509.h>
#include <sys/stat.h>
#include <unistd.h>

#define NO_FAULT CRATON__FAULT__FAULT_NONE
#define REFUSED CRATON__FAULT__FAULT_REFUSED
#define NO_MAJORITY CRATON__FAULT__FAULT_NO_MAJORITY

static struct talk bob; /* an administrator with a certificate; `talk` is root */
static struct peer_certificate certificate = { .summary = { .identity = "admin:bob",
	                                                    .key = { 1 },
	                                                    .forms = { .hashes = { { 1 } },
	                                                               .count = 1 } } };
static struct enrol_request spare = { .name = "safe",
	                              .label = "a \"label\"",
	                              .serial = "11",
	                              .is_spare = true,
	                              .level = DOMAIN_TRUSTED };
static char fingerprint[256], refusal[512];
static unsigned wrappings;
static void (*while_wrapping)(void *unused);

typeof(sponsor_answer_by_worker) __wrap_sponsor_answer_by_worker;
enum err __wrap_sponsor_answer_by_worker(struct node *node, const struct enrol_request *request,
                                         const struct sponsor_terms *terms, struct buf *out,
                                         struct complaint *complaint)
{
	(void)node, (void)request, (void)terms, (void)complaint;
	wrappings++;
	if (while_wrapping)
		while_wrapping(NULL);
	buf_add(out, "wrapped keys", 12);
	return ERR_OK;
}

static struct {
	bool lacks_votes;
	unsigned requests;
	char words[1024];
} approval;

static CK_RV take_approval(struct context *context, const char *words)
{
	approval.requests++;
	snprintf(approval.words, sizeof approval.words, "%s", words);
	return approval.lacks_votes ? context_fail(context, REFUSED, "the act waits") : CKR_OK;
}

typeof(approval_take) __wrap_approval_take;
CK_RV __wrap_approval_take(struct context *context, const char *act, bool is_for_each_node,
                           Craton__SpareToken *token)
{
	CHECK_EQUAL(is_for_each_node, token == NULL);
	if (token)
		CU_ASSERT_STRING_EQUAL(token->serial, spare.serial);
	return take_approval(context, act);
}

static struct path locate_spool(void)
{
	return path_format("%s/" SPOOL_FOLDER, house.config.state_folder);
}

static void begin_test(void)
{
	fake_with_barrier(NULL, NULL); /* a failed case may have left one */
	house_renew(&house);
	begin();
	talk_begin(&bob, &house, 0);
	bob.client.identity = (struct identity){ IDENTITY_ADMIN, "bob" };
	bob.client.certificate = &certificate;
	enrol_request_set_key(&spare, &(struct bytes){ "a transport key", 15 });
	snprintf(fingerprint, sizeof fingerprint, "fingerprint=%s",
	         hex_format(spare.fingerprint, SHA256_SIZE).text);
	wrappings = approval.requests = 0;
	approval.lacks_votes = false;
	while_wrapping = NULL;
	CHECK_EQUAL(usage_flush(house.node->usage, DEADLINE_NEVER), ERR_OK);
}

/* In the chain of changes as it is now. `detail` NULL: any. */
static unsigned count_records(const char *action, const char *detail)
{
	Craton__AuditPage *page = NULL;
	unsigned count = 0;
	CU_ASSERT_EQUAL_FATAL(
		directory_audit_query(
			house.node->directory,
			&(struct audit_query){ .chain = CRATON__AUDIT_CHAIN__AUDIT_CHANGES },
			&page),
		ERR_OK);
	for (size_t i = 0; i < page->n_records; i++)
		count += strcmp(page->records[i]->action, action) == 0 &&
		         (!detail || strcmp(page->records[i]->detail, detail) == 0);
	craton__audit_page__free_unpacked(page, NULL);
	return count;
}

static unsigned count_after_flush(const char *action, const char *detail)
{
	fake_majority(true);
	CHECK_EQUAL(usage_flush(house.node->usage, DEADLINE_NEVER), ERR_OK);
	return count_records(action, detail);
}

/* A refusal carries neither keys nor a piece of a backup. */
static Craton__Fault send_request(struct talk *caller, Craton__Request *request)
{
	Craton__Reply *reply = talk_ask(caller, request);
	Craton__Fault fault = reply->fault;
	if (reply->body_case == CRATON__REPLY__BODY_SPARE_ADMIT)
		CHECK_EQUAL(reply->spare_admit->answer.len > 0, fault == NO_FAULT);
	if (reply->body_case == CRATON__REPLY__BODY_BACKUP_PIECE)
		CHECK_EQUAL(reply->backup_piece->data.len > 0, fault == NO_FAULT);
	snprintf(refusal, sizeof refusal, "%s", reply->complaint);
	reply_free(reply);
	return fault;
}

static void set_minority(char *value)
{
	Craton__ClusterSetting body = CRATON__CLUSTER_SETTING__INIT;
	body.name = "minority";
	body.value = value;
	REQUEST(CLUSTER_SET, cluster_set, body);
	CHECK_EQUAL(send_request(&talk, &request), NO_FAULT);
}

static void revoke_bob(void *unused)
{
	Craton__CertificateInfo body = CRATON__CERTIFICATE_INFO__INIT;
	(void)unused;
	body.identity = "admin:bob";
	REQUEST(CERTIFICATE_REVOKE, certificate_revoke, body);
	CHECK_EQUAL(send_request(&talk, &request), NO_FAULT);
}

static void lose_majority(void *unused)
{
	(void)unused;
	fake_majority(false);
}

/* A file takes the folder's place, which stops root too. */
static void break_spool(void)
{
	rmdir(locate_spool().text);
	CHECK_EQUAL(file_write(locate_spool().text, "", 0, 0600), ERR_OK);
}

/* ---- the domain keys */

static Craton__Fault export_keys(struct talk *caller)
{
	Craton__SpareAdmit body = CRATON__SPARE_ADMIT__INIT;
	struct buf text;
	buf_init(&text, ENROL_TEXT_SIZE_MAX);
	CHECK_EQUAL(enrol_request_write(NULL, &spare, &text, NULL), ERR_OK);
	body.request = (ProtobufCBinaryData){ text.size, text.data };
	body.so_pin = (ProtobufCBinaryData){ 6, (uint8_t *)"123456" };
	REQUEST(SPARE_ADMIT, spare_admit, body);
	Craton__Fault fault = send_request(caller, &request);
	buf_finish(&text);
	return fault;
}

static void export_in_contact_is_in_the_trail_before_the_reply(void)
{
	begin_test();
	CHECK_EQUAL(export_keys(&bob), NO_FAULT);
	CHECK_EQUAL(count_records("token.admit", fingerprint), 1);
	CHECK_EQUAL(export_keys(&talk), NO_FAULT);
	CHECK_EQUAL(count_records("token.admit", fingerprint), 2);
	CHECK_EQUAL(count_after_flush("spare.admit", fingerprint), 2);
}

static void out_of_contact_only_root_exports_and_the_record_waits_on_the_disk(void)
{
	begin_test();
	fake_majority(false);
	CHECK_EQUAL(export_keys(&bob), REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(refusal, "export the domain keys as root"));
	CHECK_EQUAL(wrappings, 0);
	CHECK_EQUAL(export_keys(&talk), NO_FAULT);
	CHECK_EQUAL(count_records("token.admit", NULL), 0);
	house_stop(&house);
	house_start(&house, false);
	CHECK_EQUAL(count_after_flush("token.admit", fingerprint), 1);
}

static void node_with_a_lease_catches_up_before_it_tries_the_pin(void)
{
	begin_test();
	fake_with_barrier(revoke_bob, NULL);
	CHECK_EQUAL(export_keys(&bob), REFUSED);
	CU_ASSERT_STRING_EQUAL(refusal, "certificate revoked");
	CHECK_EQUAL(wrappings, 0);
}

static void keys_stay_if_the_caller_is_revoked_while_the_token_works(void)
{
	begin_test();
	while_wrapping = revoke_bob;
	CHECK_EQUAL(export_keys(&bob), REFUSED);
	CU_ASSERT_STRING_EQUAL(refusal, "certificate revoked");
}

static void keys_stay_if_the_majority_is_lost_while_the_token_works(void)
{
	begin_test();
	while_wrapping = lose_majority;
	CHECK_EQUAL(export_keys(&bob), REFUSED);
}

static void keys_stay_if_a_full_disk_keeps_the_record_from_the_trail(void)
{
	begin_test();
	space_set_view(&house.node->space, &(struct space_view){ .peer_count = 1,
	                                                         .peer_voter_count = 1,
	                                                         .disks[0].name = "b",
	                                                         .disk_count = 1 });
	CHECK_EQUAL(export_keys(&bob), REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(refusal, "cannot be committed"));
}

static void keys_stay_if_the_record_cannot_be_written(void)
{
	struct complaint complaint = { "" };
	begin_test();
	break_spool();
	CHECK_EQUAL(export_keys(&bob), REFUSED);
	fake_majority(false);
	CHECK_EQUAL(export_keys(&talk), REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(refusal, locate_spool().text));
	CHECK_EQUAL(command_audit_record_export(&house.config, 7, &spare, false, &complaint),
	            ERR_IO);
	CHECK_EQUAL(unlink(locate_spool().text), 0);
}

static void export_needs_its_approval_except_for_root_out_of_contact(void)
{
	char words[sizeof approval.words], digits[ENROL_FINGERPRINT_TEXT_SIZE];
	begin_test();
	approval.lacks_votes = true;
	CHECK_EQUAL(export_keys(&bob), REFUSED);
	CHECK_EQUAL(export_keys(&talk), REFUSED);
	CHECK_EQUAL(count_after_flush("token.admit", NULL), 0);
	enrol_format_fingerprint(&spare, digits);
	snprintf(words, sizeof words,
	         "admit the spare token \"safe\" with the label \"a \\\"label\\\"\" and the serial "
	         "\"11\", "
	         "and give the domain keys at level trusted to the transport key %s",
	         digits);
	CU_ASSERT_STRING_EQUAL(approval.words, words);
	fake_majority(false);
	CHECK_EQUAL(export_keys(&talk), NO_FAULT);
}

static void full_spool_stops_certificates_but_not_root(void)
{
	begin_test();
	CHECK_EQUAL(file_make_folder(locate_spool().text, 0700), ERR_OK);
	for (unsigned i = 0; i < SPOOL_FILES_MAX; i++)
		CHECK_EQUAL(mknod(path_format("%s/%016x-%016x", locate_spool().text, i, 0U).text,
		                  S_IFREG | 0600, 0),
		            0);
	CHECK_EQUAL(export_keys(&bob), REFUSED);
	fake_majority(false);
	CHECK_EQUAL(export_keys(&talk), NO_FAULT);
	CHECK_EQUAL(command_audit_record_export(&house.config, 7, &spare, false, NULL), ERR_OK);
	for (unsigned i = 0; i < SPOOL_FILES_MAX; i++)
		unlink(path_format("%s/%016x-%016x", locate_spool().text, i, 0U).text);
	CHECK_EQUAL(count_after_flush("token.admit", fingerprint), 2);
}

/* ---- backups */

static struct id backup;

static Craton__Fault begin_backup(struct talk *caller)
{
	Craton__BackupBegin body = CRATON__BACKUP_BEGIN__INIT;
	backup = id_random();
	body.id = (ProtobufCBinaryData){ ID_SIZE, backup.bytes };
	REQUEST(BACKUP_BEGIN, backup_begin, body);
	return send_request(caller, &request);
}

static bool is_backup_written(void)
{
	struct backup_state state = { .size = 0 };
	return backups_look(house.node->backups, &backup, &state, NULL) == ERR_OK && state.size;
}

static void begin_with_backup(void)
{
	begin_test();
	routines_start_thread(house.node->backups);
	CHECK_EQUAL(begin_backup(&bob), NO_FAULT);
	AWAIT("the backup to be written", is_backup_written());
}

static Craton__Fault read_backup(struct talk *caller)
{
	Craton__BackupRead body = CRATON__BACKUP_READ__INIT;
	body.id = (ProtobufCBinaryData){ ID_SIZE, backup.bytes };
	body.size = 16;
	REQUEST(BACKUP_READ, backup_read, body);
	return send_request(caller, &request);
}

static void minority_that_refuses_gives_backups_only_to_root(void)
{
	begin_with_backup();
	fake_majority(false);
	CHECK_EQUAL(read_backup(&bob), NO_FAULT);
	fake_majority(true);
	set_minority("refuse");
	CHECK_EQUAL(read_backup(&bob), NO_FAULT);
	fake_majority(false);
	CHECK_EQUAL(read_backup(&bob), NO_MAJORITY);
	CHECK_EQUAL(read_backup(&talk), NO_FAULT);
	CHECK_EQUAL(begin_backup(&bob), REFUSED);
	CU_ASSERT_PTR_NOT_NULL(strstr(refusal, "save the backup as root"));
	CHECK_EQUAL(begin_backup(&talk), NO_FAULT);
}

static void node_that_regains_contact_checks_the_reader_of_a_backup_again(void)
{
	begin_with_backup();
	set_minority("refuse");
	fake_contact(false);
	fake_with_barrier(revoke_bob, NULL);
	CHECK_EQUAL(read_backup(&bob), REFUSED);
	CU_ASSERT_STRING_EQUAL(refusal, "certificate revoked");
}

static void backup_stays_until_its_download_can_be_recorded(void)
{
	begin_with_backup();
	CHECK_EQUAL(count_after_flush("backup.begin", NULL), 1);
	break_spool();
	CHECK_EQUAL(read_backup(&bob), CRATON__FAULT__FAULT_NOT_SERVING);
	CHECK_EQUAL(unlink(locate_spool().text), 0);
	CHECK_EQUAL(read_backup(&bob), NO_FAULT);
	CHECK_EQUAL(read_backup(&bob), NO_FAULT);
	CHECK_EQUAL(count_after_flush("backup.read", NULL), 1);
}

/* ---- TLS files, and reads */

/* Sends a request with only default values. */
static bool is_sent_to_root(struct talk *caller, Craton__Request__BodyCase kind)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	const ProtobufCMessageDescriptor *type =
		protobuf_c_message_descriptor_get_field(&craton__request__descriptor, kind)
			->descriptor;
	request.body_case = kind;
	request.status = message_create(type);
	send_request(caller, &request);
	free(request.status);
	return strstr(refusal, "as root on its host") != NULL;
}

static void minority_that_refuses_changes_tls_only_for_root(void)
{
	static const Craton__Request__BodyCase kinds[] = { BODY(TLS_REQUEST), BODY(TLS_INSTALL),
		                                           BODY(TLS_TRUST) };
	begin_test();
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
		fake_majority(false);
		CU_ASSERT_FALSE(is_sent_to_root(&bob, kinds[i]));
		fake_majority(true);
		set_minority("refuse");
		CU_ASSERT_FALSE(is_sent_to_root(&bob, kinds[i]));
		fake_majority(false);
		CU_ASSERT_TRUE(is_sent_to_root(&bob, kinds[i]));
		CU_ASSERT_FALSE(is_sent_to_root(&talk, kinds[i]));
		CU_ASSERT_FALSE(is_sent_to_root(&bob, BODY(STATUS)));
		CU_ASSERT_FALSE(is_sent_to_root(&bob, BODY(AUDIT_READ)));
		fake_majority(true);
		set_minority("serve");
	}
}

/* Appends its certificate to `text`. */
static struct authority create_authority(const char *name, struct buf *text)
{
	struct authority_files files;
	struct authority authority;
	CHECK_EQUAL(authority_locate(path_format("%s/%s", house.config.state_folder, name).text,
	                             &files, NULL),
	            ERR_OK);
	CU_ASSERT_EQUAL_FATAL(authority_create(&files, NULL, &authority, NULL), ERR_OK);
	CHECK_EQUAL(pki_certificates_encode(authority.trusted, text, NULL), ERR_OK);
	return authority;
}

static Craton__Fault add_authorities(char *added, const struct authority *signer)
{
	Craton__TlsTrust body = CRATON__TLS_TRUST__INIT;
	struct id challenge = tls_watch_get_challenge(house.node->tls_watch);
	struct authority_change change = {
		house.config.name, { challenge.bytes, ID_SIZE }, { added, strlen(added) }, { "", 0 }
	};
	struct buf signature;
	buf_init(&signature, ENROL_TEXT_SIZE_MAX);
	CHECK_EQUAL(authority_change_sign(&change, signer, &signature, NULL), ERR_OK);
	body.added = added;
	body.signature = (ProtobufCBinaryData){ signature.size, signature.data };
	REQUEST(TLS_TRUST, tls_trust, body);
	Craton__Fault fault = send_request(&bob, &request);
	buf_finish(&signature);
	return fault;
}

static bool is_named_in_approval(const struct authority *authority)
{
	uint8_t hash[SHA256_SIZE];
	return X509_digest(sk_X509_value(authority->trusted, 0), EVP_sha256(), hash, NULL) &&
	       strstr(approval.words, hex_format(hash, sizeof hash).text);
}

static void each_authority_is_approved_and_recorded_before_it_is_trusted(void)
{
	struct buf trusted, added;
	begin_test();
	buf_init(&trusted, ENROL_TEXT_SIZE_MAX);
	buf_init(&added, ENROL_TEXT_SIZE_MAX);
	CHECK_EQUAL(file_read(house.config.authority_file, &trusted), ERR_OK);
	struct authority signer = create_authority("signer", &trusted),
			 first = create_authority("first", &added),
			 second = create_authority("second", &added);
	CHECK_EQUAL(file_write(house.config.authority_file, trusted.data, trusted.size, 0644),
	            ERR_OK);
	buf_add_u8(&added, 0);
	CHECK_EQUAL(add_authorities((char *)added.data, &first), REFUSED);
	CHECK_EQUAL(approval.requests, 0);
	approval.lacks_votes = true;
	CHECK_EQUAL(add_authorities((char *)added.data, &signer), REFUSED);
	CU_ASSERT_TRUE(is_named_in_approval(&first) && is_named_in_approval(&second));
	approval.lacks_votes = false;
	break_spool();
	CHECK_EQUAL(add_authorities((char *)added.data, &signer), REFUSED);
	CU_ASSERT_FALSE(path_exists(tls_files_locate(&house.config, TLS_FILE_AUTHORITY)));
	CHECK_EQUAL(unlink(locate_spool().text), 0);
	CHECK_EQUAL(add_authorities((char *)added.data, &signer), NO_FAULT);
	approval.lacks_votes = true; /* a change that changes nothing needs none */
	CHECK_EQUAL(add_authorities((char *)added.data, &second), NO_FAULT);
	CHECK_EQUAL(count_after_flush("tls.trust", NULL), 2);
	authority_close(&signer);
	authority_close(&first);
	authority_close(&second);
	buf_finish(&trusted);
	buf_finish(&added);
}

static void tear_down(void)
{
	house_close(&house);
}

TESTS_WITH("node: exports", NULL, tear_down,
           SAY(export_in_contact_is_in_the_trail_before_the_reply),
           SAY(out_of_contact_only_root_exports_and_the_record_waits_on_the_disk),
           SAY(node_with_a_lease_catches_up_before_it_tries_the_pin),
           SAY(keys_stay_if_the_caller_is_revoked_while_the_token_works),
           SAY(keys_stay_if_the_majority_is_lost_while_the_token_works),
           SAY(keys_stay_if_a_full_disk_keeps_the_record_from_the_trail),
           SAY(keys_stay_if_the_record_cannot_be_written),
           SAY(export_needs_its_approval_except_for_root_out_of_contact),
           SAY(full_spool_stops_certificates_but_not_root),
           SAY(minority_that_refuses_gives_backups_only_to_root),
           SAY(node_that_regains_contact_checks_the_reader_of_a_backup_again),
           SAY(backup_stays_until_its_download_can_be_recorded),
           SAY(minority_that_refuses_changes_tls_only_for_root),
           SAY(each_authority_is_approved_and_recorded_before_it_is_trusted))
