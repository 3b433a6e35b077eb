/* craton key create and rotate: they perform the steps of tools/keys/version.h. */
#include "tools/cli/key/create.h"
#include "common/base/text/json_output.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/key/existing.h"
#include "tools/cli/key/master_name.h"
#include "tools/cli/key/period/by_label.h"
#include "tools/cli/key/period/period.h"
#include "tools/cli/key/require.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* ---- steps */

static enum err make_escrowed(struct key_create_task *creation, struct complaint *complaint)
{
	const struct key_session *session = &creation->session;
	struct key_order *order = &creation->order;
	order->recipient_hash = creation->escrow.recipient.hash;

	CK_OBJECT_HANDLE key;
	CK_RV rv = key_kind_generate(session, order, true, &key);
	if (rv != CKR_OK)
		return key_explain(rv, complaint,
		                   "an extractable %s key, which escrow needs, cannot be generated",
		                   order->kind.name);
	enum err err = escrow_write_file(&creation->escrow, session, key, order->label, &order->id,
	                                 complaint);
	if (err == ERR_OK) {
		rv = key_kind_store(session, order, key, &creation->own);
		err = key_explain(rv, complaint, "the key cannot be stored");
	}
	if (rv == CKR_TOKEN_WRITE_PROTECTED || rv == CKR_ATTRIBUTE_TYPE_INVALID ||
	    rv == CKR_ATTRIBUTE_VALUE_INVALID || rv == CKR_ACTION_PROHIBITED)
		escrow_remove_file(&creation->escrow, order->label, &order->id);
	session->p11->C_DestroyObject(session->handle, key);
	return err;
}

static enum err make_version(struct key_create_task *creation, uint32_t number,
                             struct complaint *complaint)
{
	const struct key_kind *kind = &creation->order.kind;
	creation->order.id = version_id_create(number);
	if (creation->run.escrow == ESCROW_WANTED)
		return make_escrowed(creation, complaint);
	CK_RV rv = key_kind_generate(&creation->session, &creation->order, false, &creation->own);
	if (key_kind_is_post_quantum(kind) &&
	    (rv == CKR_MECHANISM_INVALID || rv == CKR_PARAMETER_SET_NOT_SUPPORTED))
		return complain(
			complaint, ERR_REFUSED,
			"the %s key cannot be generated: too few members have this algorithm (a "
			"cluster of several nodes needs two); " KEY_POST_QUANTUM_REMEDY,
			kind->name);
	if (rv != CKR_OK && rv != CKR_TOKEN_WRITE_PROTECTED && kind->type == CKK_EC_EDWARDS)
		return key_explain(rv, complaint,
		                   "the %s key cannot be generated (SoftHSM needs node_generated "
		                   "in cratond.conf)",
		                   kind->name);
	return key_explain(rv, complaint, "the %s key cannot be generated", kind->name);
}

static CK_RV apply_step(const struct key_create_task *creation, const struct key_versions *versions,
                        struct version_step step)
{
	const struct key_slot *slot = KEY_SLOT(&creation->session);
	if (step.action == VERSION_DESTROY)
		return version_destroy(slot, step.version);
	if (step.action == VERSION_ABANDON)
		return version_abandon(slot, step.version);
	if (step.action == VERSION_SWITCH_OFF)
		return version_switch_off(slot, creation->order.label, versions, step.version);
	if (step.version->class == CKO_PRIVATE_KEY)
		return key_kind_switch_on_pair(&creation->session, versions, step.version);
	return version_switch_on(slot, step.version, NULL);
}

static enum err change_version(const struct key_create_task *creation,
                               const struct key_versions *versions, struct version_step step,
                               struct complaint *complaint)
{
	CK_RV rv = apply_step(creation, versions, step);
	if (rv == CKR_OBJECT_HANDLE_INVALID) /* another run was faster */
		return ERR_OK;
	return key_explain(rv, complaint,
	                   "the work on version %" PRIu32
	                   " of \"%s\" is unfinished, and the same command completes it",
	                   step.version->number, creation->order.label);
}

struct admin *key_create_choose_identity(struct key_create_task *creation)
{
	struct module_settings *settings = &creation->session.settings;
	return settings->administrator.config.file ? &settings->administrator : &settings->client;
}

static enum err check_members(struct key_create_task *creation, struct complaint *complaint)
{
	if (!creation->options->require || creation->are_members_checked)
		return ERR_OK;
	creation->are_members_checked = true;
	return require_all_members(key_create_choose_identity(creation),
	                           creation->order.kind.example, complaint);
}

enum err key_create_perform(struct key_create_task *creation, const struct key_versions *versions,
                            struct version_step step, struct complaint *complaint)
{
	if (step.action == VERSION_MAKE)
		return make_version(creation, step.goal, complaint);
	return change_version(creation, versions, step, complaint);
}

static enum err check_recipient(const struct key_create_task *creation,
                                const struct key_versions *versions, struct complaint *complaint)
{
	const char *label = creation->order.label;
	const struct key_version *escrowed = due_find_escrowed(versions);
	if (!escrowed || creation->run.escrow != ESCROW_WANTED || creation->options->force)
		return ERR_OK;

	enum escrow_match match;
	CK_RV rv = escrow_compare_recipient(&creation->escrow, &creation->session, label, escrowed,
	                                    &match);
	if (rv != CKR_OK || match == ESCROW_SAME_RECIPIENT)
		return key_explain(rv, complaint, "the recipient of \"%s\" cannot be read", label);

	if (match == ESCROW_UNKNOWN_RECIPIENT)
		return complain(
			complaint, ERR_REFUSED,
			"\"%s\" is in escrow, but does not tell for which recipient; give the "
			"folder of its present escrow file with --folder, or add --force if you "
			"are sure of %s",
			label, creation->escrow.recipient.description);

	return complain(complaint, ERR_REFUSED,
	                "\"%s\" is in escrow for another recipient than %s; give its own with "
	                "--escrow, or add --force to change the recipient",
	                label, creation->escrow.recipient.description);
}

static enum err permit_rotation(struct key_create_task *creation,
                                const struct key_versions *versions, struct complaint *complaint)
{
	const char *label = creation->order.label;
	if (!creation->run.is_rotation || creation->is_permitted)
		return ERR_OK;

	creation->is_permitted = true;
	enum err err = by_label_check_rotation(&creation->session, label, versions, complaint);
	if (err == ERR_OK)
		err = check_recipient(creation, versions, complaint);
	if (err != ERR_OK)
		return err;

	return by_label_confirm_rotation(creation->options, &creation->session, label, versions,
	                                 creation->order.period_s, complaint);
}

static enum err perform_step(struct key_create_task *creation, const struct key_versions *versions,
                             struct version_step step, struct complaint *complaint)
{
	if (creation->options->if_missing && step.action == VERSION_MAKE && !creation->own) {
		bool has_appeared = false;
		enum err err = key_existing_check_destroyed(creation, &has_appeared, complaint);
		if (err != ERR_OK || has_appeared)
			return err;
	}

	enum err err = permit_rotation(creation, versions, complaint);
	if (err == ERR_OK && step.action != VERSION_DESTROY)
		err = check_members(creation, complaint);
	if (err != ERR_OK)
		return err;

	creation->has_switched_on |= step.action == VERSION_SWITCH_ON;
	return key_create_perform(creation, versions, step, complaint);
}

/* ---- the result */

static bool is_in_backup(const struct key_create_task *creation, const struct key_version *version)
{
	CK_ULONG state;
	return key_slot_get_backup_state(KEY_SLOT(&creation->session), version->handle, &state) ==
	               CKR_OK &&
	       state == CK_CRATON_BACKUP_HAS;
}

/* The key is complete by now, so an error only leaves the schedule empty. */
static struct key_schedule read_schedule(const struct key_create_task *creation,
                                         const struct key_version *version)
{
	struct key_schedule schedule = { .period_s = 0 };
	if (creation->run.is_rotation || creation->order.period_s)
		period_read_schedule(&creation->session, version->handle, &schedule);
	return schedule;
}

static void print_json(const struct key_create_task *creation, const struct key_version *version,
                       const char *uri, const struct escrow_file *file)
{
	json_t *document = json_object();
	json_put_unsigned(document, "slot", creation->session.slot);
	json_put_text(document, "label", creation->order.label);
	json_put_text(document, "type", creation->order.kind.name);
	json_put_unsigned(document, "version", creation->run.is_rotation ? version->number : 1);
	json_put_text(document, "id", key_id_format(&version->id).text);
	json_put_text(document, "uri", uri);
	json_put(document, "escrow", file ? json_from_text(file->path) : json_null());
	json_put(document, "escrow_spare", escrow_format_spare(file));
	json_put(document, "escrow_recipient",
	         file ? json_from_text(creation->escrow.recipient.description) : json_null());
	json_put_bool(document, "extractable", creation->order.is_extractable);
	json_put(document, "in_backup", json_boolean(is_in_backup(creation, version)));

	struct key_schedule schedule = read_schedule(creation, version);
	period_put_json(document, &schedule);
	json_put_bool(document, "rotation_refused", creation->order.period_s == KEY_PERIOD_REFUSED);
	json_put_bool(document, "changed", true);
	json_print(document);
}

static void print_text(const struct key_create_task *creation, const struct key_version *version,
                       const char *uri, const struct escrow_file *file)
{
	const char *label = creation->order.label;
	if (creation->run.is_rotation)
		printf("\"%s\" has the new version %" PRIu32
		       ", id %s\nEarlier versions still unwrap their files. `craton key rewrap %s "
		       "FILE...` moves files to the new one.\n",
		       label, version->number, key_id_format(&version->id).text,
		       shell_word_quote(label).text);
	else
		printf("created the %s key \"%s\" in slot %lu, id %s\n%s\n",
		       creation->order.kind.name, label, creation->session.slot,
		       key_id_format(&version->id).text, uri);
	if (file)
		printf("The escrow file is for %s.\nKeep the escrow file outside the cluster. With "
		       "the private key, this prints the key's bytes:\n"
		       "    openssl pkeyutl -decrypt -pkeyopt rsa_padding_mode:oaep -pkeyopt "
		       "rsa_oaep_md:%s -inkey PRIVATE.pem -in %s\n",
		       creation->escrow.recipient.description, file->hash,
		       shell_word_quote(file->path).text);
	if (file && file->has_spare)
		printf("Keep its spare too. It opens in the same way, should the first fail: %s\n",
		       file->spare_path);
}

static void print_advice(const struct key_create_task *creation,
                         const struct key_versions *versions, const struct key_version *version)
{
	struct key_schedule schedule = read_schedule(creation, version);
	if (schedule.period_s)
		printf("Rotation: %s. `craton key rotate --due` or its timer does it.\n",
		       period_describe(&schedule).text);

	if (creation->order.period_s == KEY_PERIOD_REFUSED)
		printf("The key is marked as never to be rotated.\n");
	if (creation->order.is_extractable)
		printf("The key is extractable: every client with the PIN and all rights can "
		       "export it.\n");
	if (version->type == CKK_AES && !is_in_backup(creation, version))
		printf("Version %" PRIu32
		       " is in no backup yet, so a restore would lose it. `craton backup save` or "
		       "`craton backup follow` saves it.\n",
		       version->number);
	if (creation->run.is_rotation && !versions->renames && version_is_label_shared(versions))
		printf("The versions share one label, so Java cannot open this slot. `craton key "
		       "convert --help` tells what to do.\n");
}

/* A period or a first rotation is the moment at which the owner consents to rotations. */
static void warn_of_label_programs(const struct key_create_task *creation)
{
	uint64_t period_s = creation->order.period_s;
	bool is_first = creation->run.is_rotation && creation->first.list &&
	                by_label_is_first_rotation(&creation->first);
	if (!is_first && (!period_s || period_s == KEY_PERIOD_REFUSED))
		return;

	fflush(stdout);
	by_label_print_risk(stderr);

	const struct key_version *previous = version_find_labelled(&creation->first);
	if (is_first && previous)
		by_label_advise_revert(creation->order.label, previous);
}

static void warn_of_doubtful_keys(const struct key_versions *versions)
{
	fflush(stdout);
	for (const struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++)
		if (version->state == VERSION_UNUSED ||
		    (version->state != VERSION_FOREIGN && version->number > 1 &&
		     !version->is_generated))
			fprintf(stderr,
			        "craton: warning: the key with the id %s has this label, but its "
			        "origin cannot be proven, so it does not wrap; "
			        "if no file needs it, run `craton key destroy %s`\n",
			        key_id_format(&version->id).text, key_id_format(&version->id).text);
}

/* A resident key has no number, since Craton has not created it. */
static void warn_of_resident_version(const struct key_create_task *creation,
                                     const struct key_versions *versions)
{
	for (size_t i = 0; creation->run.is_rotation && i < versions->count; i++) {
		const struct key_version *version = &versions->list[i];
		if (!version->number &&
		    key_session_is_resident(&creation->session, version->handle))
			fprintf(stderr,
			        "craton: warning: version 0 is a resident key, but the new version "
			        "is "
			        "not: the nodes' own tokens protect it, and backups have it\n");
	}
}

/* A version that a client could have read must never replace another, so no rotation makes one. */
static void warn_of_extractable_version(const struct key_create_task *creation)
{
	const struct key_version *previous = version_find_current(&creation->first);
	if (!previous || !previous->number || previous->is_generated)
		return;

	CK_BBOOL is_extractable = CK_FALSE;
	CK_ATTRIBUTE attribute = KEY_ATTRIBUTE(CKA_EXTRACTABLE, is_extractable);
	key_slot_read(KEY_SLOT(&creation->session), previous->handle, &attribute, 1);
	if (is_extractable)
		fprintf(stderr,
		        "craton: warning: version %" PRIu32
		        " is extractable, but the new version is not; a rotation with --escrow "
		        "keeps a copy outside the cluster\n",
		        previous->number);
}

/* A master key's URI has no id, and so stays valid after a rotation. The caller frees the URI. */
static char *format_uri(const struct key_create_task *creation, const struct key_version *version)
{
	const struct key_order *order = &creation->order;
	return uri_format(creation->session.slot_label, order->label, strlen(order->label),
	                  version->id.bytes, version->type == CKK_AES ? 0 : version->id.size,
	                  key_kind_is_pair(&order->kind) ? CKO_PRIVATE_KEY : CKO_SECRET_KEY);
}

/* For --if-missing. */
static enum err keep_key(const struct key_create_task *creation,
                         const struct key_versions *versions, struct complaint *complaint)
{
	const struct key_order *order = &creation->order;
	const struct key_version *version = nullptr;
	enum err err = key_existing_check(creation, versions, &version, complaint);
	if (err != ERR_OK)
		return err;

	char *uri = format_uri(creation, version);
	if (!uri)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	printf("slot %lu has the key \"%s\" already, id %s\n%s\n", creation->session.slot,
	       order->label, key_id_format(&version->id).text, uri);
	json_put_unsigned(json_result(), "slot", creation->session.slot);
	json_put_text(json_result(), "label", order->label);
	json_put_text(json_result(), "id", key_id_format(&version->id).text);
	json_put_text(json_result(), "uri", uri);
	json_put_bool(json_result(), "changed", creation->has_switched_on);
	free(uri);
	return ERR_OK;
}

static enum err print_result(struct key_create_task *creation, const struct key_versions *versions,
                             const struct key_version *version, struct complaint *complaint)
{
	const struct key_order *order = &creation->order;
	struct escrow_file file;
	bool has_file = creation->run.escrow == ESCROW_WANTED &&
	                escrow_find_file(&creation->escrow, order->label, &version->id, &file);
	char *uri = format_uri(creation, version);
	if (!uri)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	(creation->options->json ? print_json : print_text)(creation, version, uri,
	                                                    has_file ? &file : NULL);
	free(uri);
	if (!creation->options->json)
		print_advice(creation, versions, version);
	warn_of_label_programs(creation);
	warn_of_doubtful_keys(versions);
	if (order->period_s && order->period_s != KEY_PERIOD_REFUSED)
		period_warn_of_obstacle(order->label, versions);
	warn_of_resident_version(creation, versions);
	if (creation->run.is_rotation && creation->first.list && !has_file)
		warn_of_extractable_version(creation);
	if (key_kind_is_post_quantum(&order->kind) && !creation->are_members_checked)
		require_warn_of_members(key_create_choose_identity(creation), order->kind.example);
	return ERR_OK;
}

/* Should another program destroy the new version, the earlier ones tell its number only if none was
 * skipped. The rotation is done either way. */
void key_create_record_number(const struct key_create_task *creation,
                              const struct key_versions *versions, const struct key_version *result)
{
	for (size_t i = 0; i < versions->count; i++)
		if (versions->list[i].number + 1 == result->number)
			return;
	if (versions->count > 1 && result->number > 1)
		version_write_last_number(KEY_SLOT(&creation->session), creation->order.label,
		                          result->number);
}

/* The nodes give a new version the period of its predecessor, whatever its template has. */
static enum err replace_period(const struct key_create_task *creation, struct complaint *complaint)
{
	if (!creation->run.is_rotation || !creation->options->rotate_after)
		return ERR_OK;
	return period_store(&creation->session, creation->order.label, creation->order.period_s,
	                    complaint);
}

static enum err report_end(struct key_create_task *creation, const struct key_versions *versions,
                           struct version_step step, struct complaint *complaint)
{
	const char *label = creation->order.label;
	struct shell_word word = shell_word_quote(label);
	switch (step.action) {
	case VERSION_DONE:
		key_create_record_number(creation, versions, step.version);
		if (replace_period(creation, complaint) != ERR_OK)
			return complain(complaint, ERR_REFUSED, "the key is rotated, but %s",
			                complaint->text);
		return print_result(creation, versions, step.version, complaint);
	case VERSION_LABEL_TAKEN:
		if (creation->options->if_missing && step.version &&
		    step.version->state != VERSION_PENDING)
			return keep_key(creation, versions, complaint);
		if (creation->has_switched_on)
			return complain(
				complaint, ERR_REFUSED,
				"slot %lu already has a key \"%s\": another command had begun it, "
				"and it is complete now; see `craton key show %s`",
				creation->session.slot, label, word.text);
		if (step.version && step.version->state == VERSION_PENDING)
			return complain(complaint, ERR_REFUSED,
			                "slot %lu already has a key \"%s\", which is unfinished "
			                "and of unproven origin; unless another command is "
			                "creating it now, run `craton key destroy %s` first",
			                creation->session.slot, label, word.text);
		return complain(complaint, ERR_REFUSED,
		                "slot %lu already has a key \"%s\"; choose another label, or see "
		                "`craton key %s %s`",
		                creation->session.slot, label,
		                step.version && step.version->type == CKK_AES ? "rotate" : "show",
		                word.text);
	case VERSION_NEEDS_ESCROW:
		return complain(complaint, ERR_REFUSED,
		                "\"%s\" is in escrow, and the new version would not be; add "
		                "--escrow PUBLIC.pem, or end the escrow with --escrow none",
		                label);
	case VERSION_EXHAUSTED:
		return complain(complaint, ERR_REFUSED,
		                "\"%s\" has the highest version that there can be; create a key "
		                "with another label",
		                label);
	default:
		return master_name_explain_missing(&creation->session, label, complaint);
	}
}

/* ---- the run */

static bool was_found_first(const struct key_create_task *creation,
                            const struct key_version *version)
{
	for (size_t i = 0; i < creation->first.count; i++)
		if (creation->first.list[i].handle == version->handle)
			return true;
	return !creation->first.list;
}

/* An extractable AES key never counts as a generated version, so the search does not report it as
 * pending. Of other runs' keys only the oldest is taken for pending, because no step destroys it.
 */
static bool is_unfinished(const struct key_version *version, const struct key_versions *versions)
{
	return version->state == VERSION_UNUSED && !version->is_started && !version->is_fixed &&
	       (version->is_own || version == versions->list);
}

/* A version that has appeared during this run comes from a holder of the present PIN. An older one
 * may be a thief's, unless its attributes or this run's escrow file prove its origin. An own
 * version that is gone has lost against another run's, so its escrow file opens nothing. */
void key_create_annotate(const struct key_create_task *creation, struct key_versions *versions)
{
	const struct key_order *order = &creation->order;
	bool wants_escrow = creation->run.escrow == ESCROW_WANTED, has_own = false;
	for (struct key_version *version = versions->list;
	     version < versions->list + versions->count; version++) {
		bool has_file = wants_escrow &&
		                escrow_find_file(&creation->escrow, order->label, &version->id,
		                                 &(struct escrow_file){ .hash = NULL });
		bool fits = key_mechanisms_within(&version->mechanisms, &order->mechanisms) &&
		            (!creation->run.is_rotation ||
		             (version->size == order->kind.size &&
		              (version->marks_renaming || !order->marks_renaming)));
		version->is_own = version->handle == creation->own;
		version->is_suitable = version->is_own || (fits && has_file == wants_escrow);
		version->is_trusted = !was_found_first(creation, version) ||
		                      (fits && (has_file || version->is_proven));
		if (order->is_extractable && is_unfinished(version, versions))
			version->state = VERSION_PENDING;
		has_own |= version->is_own;
	}
	if (wants_escrow && creation->own && !has_own)
		escrow_remove_file(&creation->escrow, order->label, &order->id);
}

enum err key_create_inherit(struct key_create_task *creation, struct key_versions *versions,
                            struct complaint *complaint)
{
	struct key_order *order = &creation->order;
	if (version_count_rivals(versions, false) > 1)
		return master_name_explain_missing(&creation->session, order->label, complaint);
	struct key_mechanisms limits = version_find_limits(versions);
	if (creation->asked.count && !key_mechanisms_within(&creation->asked, &limits))
		return complain(complaint, ERR_REFUSED,
		                "\"%s\" is limited to fewer mechanisms, and a rotation cannot add "
		                "one; create a key with another label",
		                order->label);
	order->mechanisms = creation->asked.count ? creation->asked : limits;
	order->kind = key_kind_continue(versions);
	order->marks_renaming = versions->renames;
	return key_explain(version_read_last_number(KEY_SLOT(&creation->session), order->label,
	                                            &versions->last_number),
	                   complaint, "the last version of \"%s\" cannot be read", order->label);
}

static enum err run_steps(struct key_create_task *creation, struct complaint *complaint)
{
	enum err err = ERR_OK;
	for (bool has_ended = false; err == ERR_OK && !has_ended;) {
		struct key_versions versions;
		err = master_name_search(&creation->session, creation->order.label,
		                         creation->run.is_rotation ? VERSIONS_OF_MASTER
		                                                   : VERSIONS_OF_ANY_TYPE,
		                         &versions, complaint);
		if (err == ERR_OK && creation->run.is_rotation)
			err = key_create_inherit(creation, &versions, complaint);
		else if (err == ERR_OK && versions.has_kmip_namesake && !versions.count)
			err = complain(
				complaint, ERR_REFUSED,
				"slot %lu already has a KMIP key \"%s\"; choose another label",
				creation->session.slot, creation->order.label);
		if (err == ERR_OK) {
			key_create_annotate(creation, &versions);
			struct version_step step = version_next(&creation->run, &versions);
			creation->run.goal = step.goal;
			has_ended = step.action >= VERSION_DONE;
			err = has_ended ? report_end(creation, &versions, step, complaint)
			                : perform_step(creation, &versions, step, complaint);
		}
		if (creation->first.list)
			free(versions.list);
		else
			creation->first = versions;
	}
	free(creation->first.list);
	return err;
}

static enum err read_period(const struct options *options, struct key_order *order,
                            struct complaint *complaint)
{
	bool refuses_rotation = false;
	enum err err = ERR_OK;
	if (options->rotate_after)
		err = period_parse(options->rotate_after, &order->period_s, complaint);
	if (err == ERR_OK)
		err = by_label_parse_option(options->rotation, order->period_s, &refuses_rotation,
		                            complaint);
	if (refuses_rotation)
		order->period_s = KEY_PERIOD_REFUSED;

	if (err == ERR_OK && order->period_s && order->kind.type != CKK_AES)
		return complain(complaint, ERR_CONFIG,
		                "%s is for master keys, which are AES keys; a key of the type %s "
		                "has no versions",
		                refuses_rotation ? "--rotation" : "--rotate-after",
		                order->kind.name);
	return err;
}

static enum err read_options(struct key_create_task *creation, struct complaint *complaint)
{
	const struct options *options = creation->options;
	creation->run.escrow = !options->escrow                       ? ESCROW_UNSAID
	                       : strcmp(options->escrow, "none") == 0 ? ESCROW_DROPPED
	                                                              : ESCROW_WANTED;
	if (key_kind_find(options->type ? options->type : KEY_KIND_DEFAULT, &creation->order.kind,
	                  complaint) != ERR_OK)
		return ERR_CONFIG;
	if (key_kind_parse_mechanisms(&creation->order.kind, options->mechanisms, &creation->asked,
	                              complaint) != ERR_OK)
		return ERR_CONFIG;
	if (read_period(options, &creation->order, complaint) != ERR_OK)
		return ERR_CONFIG;
	creation->order.mechanisms = creation->asked;
	creation->order.is_extractable = options->extractable;
	creation->order.marks_renaming = creation->order.kind.type == CKK_AES &&
	                                 !options->extractable;
	if (options->require && strcmp(options->require, "all") != 0)
		return complain(complaint, ERR_CONFIG, "--require %s: the only value is all",
		                options->require);
	if (creation->run.escrow != ESCROW_WANTED)
		return options->folder ? complain(complaint, ERR_CONFIG,
		                                  "--folder is the place of the escrow file; add "
		                                  "--escrow PUBLIC.pem")
		                       : ERR_OK;
	if (key_kind_is_pair(&creation->order.kind))
		return complain(complaint, ERR_CONFIG,
		                "--escrow is for AES and HMAC keys; to keep a copy of a pair, make "
		                "it with OpenSSL and use `craton key import`");
	return escrow_open(options->escrow, options->folder, &creation->escrow, complaint);
}

static enum err finish_command(struct key_create_task *creation, enum err err,
                               struct complaint *complaint)
{
	if (err == ERR_OK)
		err = run_steps(creation, complaint);
	key_session_close(&creation->session);
	return err;
}

COMMAND(key_create_run)(const struct options *options, struct complaint *complaint)
{
	struct key_create_task creation = { .options = options, .order.label = options->operand };
	enum err err = key_label_check(creation.order.label, complaint);
	if (err == ERR_OK)
		err = read_options(&creation, complaint);
	if (err == ERR_OK)
		err = key_session_open(options, NULL, &creation.session, complaint);
	if (err == ERR_OK)
		err = key_session_require_current(&creation.session, complaint);
	return finish_command(&creation, err, complaint);
}

enum err key_create_rotate(const struct options *options, struct complaint *complaint)
{
	struct uri_value label;
	struct key_create_task creation = { .options = options,
		                            .order.label = label.data,
		                            .run.is_rotation = true };
	enum err err = read_options(&creation, complaint);
	if (err == ERR_OK)
		err = master_name_open(options, options->operand, true, &creation.session, &label,
		                       complaint);
	return finish_command(&creation, err, complaint);
}
