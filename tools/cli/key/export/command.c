/* The options of `craton key export`, and the choice of its key. */
#include "common/base/text/json_result.h"
#include "tools/cli/key/export/export.h"
#include "tools/cli/key/transfer/wrapping.h"

#define EXTRACT_REMEDY \
	"`cratond extract` puts a slot's keys into a token of the domain (migrating.md)"

/* ---- Keys that cannot leave */

static enum err check_key(const struct exported_key *key, struct complaint *complaint)
{
	const struct attribute_list *attributes = &key->object->attributes;
	struct key_text label = key_describe_label(key->object);
	bool is_extractable = attribute_list_bool(attributes, CKA_EXTRACTABLE, false);
	if (is_extractable && !attribute_list_bool(attributes, CKA_WRAP_WITH_TRUSTED, false))
		return ERR_OK;

	if (key_object_is_resident(key->object))
		return complain(complaint, ERR_REFUSED,
		                "the key %s is resident, so Craton never copies it; use it in its "
		                "holders' tokens, which `craton key show` names, or clone it with "
		                "their maker's tools",
		                label.text);

	/* A client with limited rights sees every key as not extractable. */
	enum rights rights = key_session_fetch_rights(key->session);
	if (rights == RIGHTS_SIGN || rights == RIGHTS_USE)
		return complain(
			complaint, ERR_REFUSED,
			"this client has only the rights `%s` in slot %lu, and an export needs "
			"`all`; use another client, as `craton client list` shows them",
			rights_name(rights), key->session->slot);

	if (is_extractable)
		return complain(complaint, ERR_REFUSED,
		                "the key %s may be wrapped only by a key that the security officer "
		                "trusts (CKA_WRAP_WITH_TRUSTED); " EXTRACT_REMEDY,
		                label.text);
	return complain(complaint, ERR_REFUSED,
	                "the key %s is not extractable, which cannot be changed; " EXTRACT_REMEDY
	                ", and `craton key create --extractable` makes a key that can be exported",
	                label.text);
}

/* Only a node's own refusal reaches the audit trail. The wrapping key ends with the session. */
static void record_refusal(const struct exported_key *key)
{
	CK_OBJECT_HANDLE wrapping_key = 0;
	if (wrapping_generate_aes(key->session, &wrapping_key) != CKR_OK)
		return;

	struct buf wrapped = { .data = NULL };
	CK_RV rv = CKR_MECHANISM_INVALID;
	for (const CK_MECHANISM_TYPE *type = wrapping_list_mechanisms(WRAP_RFC5649);
	     *type && rv == CKR_MECHANISM_INVALID; type++)
		rv = wrapping_wrap_key(key->session, (CK_MECHANISM){ *type, NULL, 0 }, wrapping_key,
		                       key->object->handle, &wrapped);
	buf_finish(&wrapped);
}

/* ---- The key */

enum err export_find_key(const struct options *options, struct catalog *catalog,
                         struct key_search *search, struct found_keys *keys,
                         struct exported_key *out, struct complaint *complaint)
{
	key_session_warn_if_stale(&catalog->session);
	search->takes_versions = true;
	enum err err = key_lookup(catalog, search, keys, complaint);
	if (err != ERR_OK)
		return err;

	*out = (struct exported_key){ options, &catalog->session, keys->list,
		                      &keys->list->parts->object };
	if (keys->count > 1)
		return complain(complaint, ERR_CONFIG,
		                "%s has %zu versions, which `craton key show` lists; export one at "
		                "a time, with --version N",
		                key_describe_label(out->object).text, keys->count);

	CK_OBJECT_CLASS class = key_object_class(out->object);
	if (class != CKO_PRIVATE_KEY && class != CKO_SECRET_KEY)
		return complain(complaint, ERR_REFUSED,
		                "%s is no private or secret key; `craton key show --public` prints "
		                "a public key",
		                key_describe_label(out->object).text);

	err = found_key_check_name(out->found, "export", complaint);
	if (err != ERR_OK)
		return err;

	err = check_key(out, complaint);
	if (err != ERR_OK)
		record_refusal(out);
	return err;
}

void export_report_exposure(enum node_exposure exposure, FILE *out)
{
	if (exposure == NODE_EXPOSURE_POSSIBLE) {
		fprintf(out, "The key may have passed through a node's memory. This is unknown "
		             "because a call failed.\n");
		json_put(json_result(), "in_node_memory", json_null());
		return;
	}

	if (exposure == NODE_EXPOSURE_CERTAIN)
		fprintf(out, "The key has passed through a node's memory, because that node's "
		             "token cannot handle such a key alone.\n");
	json_put_bool(json_result(), "in_node_memory", exposure == NODE_EXPOSURE_CERTAIN);
}

void export_put_key(const struct exported_key *key, enum record_state record)
{
	struct bytes id = key_object_bytes(key->object, CKA_ID);
	json_t *result = json_result();
	json_put_unsigned(result, "slot", key->session->slot);
	json_put(result, "label",
	         key_describe_label_json(key_object_bytes(key->object, CKA_LABEL)));
	json_put(result, "id", json_from_bytes(id.data, id.size));
	json_put_text(result, "type", key_describe_type(key->found).text);
	json_put_text(result, "audit_record", export_record_name_state(record));
}

void export_advise_destruction(const struct exported_key *key, FILE *out)
{
	fprintf(out,
	        "The key is still in slot %lu. When the copy is in use, `craton key destroy KEY` "
	        "removes it there.\n",
	        key->session->slot);
}

/* ---- The command */

COMMAND(key_export_run)(const struct options *options, struct complaint *complaint)
{
	if (!options->recipient == !options->to_module)
		return complain(complaint, ERR_USAGE,
		                "give either --for CERTIFICATE or --to-module FILE");
	if (options->recipient && (options->to_token || options->to_pin_file ||
	                           options->to_config || options->to_init_arguments))
		return complain(complaint, ERR_USAGE,
		                "--to-init-arguments, --to-token, --to-pin-file and --to-config "
		                "need --to-module");
	if (options->to_module &&
	    (options->output || options->format || options->oaep_hash || options->oaep_on_host))
		return complain(complaint, ERR_USAGE,
		                "--output, --format, --oaep-hash and --oaep-on-host need --for");

	if (options->to_module)
		return key_lookup_run(options, CATALOG_MODULE, export_copy_to_token, complaint);

	enum err err = export_check_file_options(options, complaint);
	if (err != ERR_OK)
		return err;
	return key_lookup_run(options, CATALOG_MODULE, export_write_file, complaint);
}
