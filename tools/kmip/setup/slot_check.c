/* The checks of `init` that need the cluster: the slot's PIN, and its other clients. */
#include "common/base/pin/pin_input.h"
#include "common/token/choice.h"
#include "common/token/login.h"
#include "common/wire/client_config.h"
#include "common/wire/transport/call.h"
#include "tools/kmip/setup/setup_private.h"
#include "tools/loader/loader.h"
#include <errno.h>
#include <grp.h>
#include <string.h>
#include <unistd.h>

/* ---- the slot's other clients */

/* Returns NULL if the member does not answer. */
static Craton__Reply *fetch_slots(const struct client_config *config,
                                  const struct client_member *member, struct tls *tls)
{
	Craton__SlotListRequest body = CRATON__SLOT_LIST_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	request.body_case = CRATON__REQUEST__BODY_SLOT_LIST;
	request.slot_list = &body;
	request.timeout_ms = (uint32_t)config->connect_ms;

	struct identity node = { .kind = IDENTITY_NODE };
	struct channel *channel = NULL;
	Craton__Reply *hello = NULL, *reply = NULL;
	deadline_ms deadline = deadline_in(config->connect_ms);
	if (channel_connect(&member->address, tls, &node, deadline, &channel) == ERR_OK &&
	    call_hello_for_reply(channel, "craton-kmip", deadline, &hello) == ERR_OK &&
	    call_judge_hello(hello) == ERR_OK)
		/* `reply` stays NULL. */
		(void)call(channel, &request, config->connect_ms, deadline_in(config->connect_ms),
		           &reply);

	reply_free(hello);
	channel_close(channel);
	return reply;
}

static const Craton__SlotInfo *find_own_slot(const struct client_config *config,
                                             const Craton__Reply *reply)
{
	if (!reply || reply->body_case != CRATON__REPLY__BODY_SLOT_LIST || reply->may_be_stale)
		return NULL;

	for (size_t i = 0; i < reply->slot_list->n_list; i++) {
		const Craton__SlotInfo *slot = reply->slot_list->list[i];
		if (config->slot_label ? strcmp(slot->label, config->slot_label) == 0
		                       : slot->slot == config->slot)
			return slot;
	}
	return NULL;
}

/* Returns NULL if the server is the slot's only client. */
static const char *describe_sharing(const struct client_config *config, struct tls *tls)
{
	for (size_t i = 0; i < config->member_count; i++) {
		Craton__Reply *reply = fetch_slots(config, &config->members[i], tls);
		const Craton__SlotInfo *slot = find_own_slot(config, reply);
		bool is_open = slot && slot->is_open;
		uint32_t count = slot ? slot->client_count : 0;
		reply_free(reply);

		if (is_open)
			return "the slot is open to all other clients of the cluster";
		if (count > 1)
			return "the slot has other clients";
		if (count == 1)
			return NULL;
	}
	return "the nodes do not report whether the slot has other clients";
}

static void warn_of_other_clients(const struct kmip_settings *settings)
{
	struct client_config config;
	struct config_warnings warnings = { .count = 0 };
	struct complaint ignored;
	struct tls *tls = NULL;
	const char *sharing = NULL;
	if (client_config_read(settings->conf_file, &config, &warnings, &ignored) == ERR_OK &&
	    client_config_tls(&config, &tls, &ignored) == ERR_OK)
		sharing = describe_sharing(&config, tls);
	tls_destroy(tls);
	client_config_release(&config);

	if (sharing)
		fprintf(stderr,
		        "craton-kmip: warning: %s. With the PIN, every client of the slot can read "
		        "Secret Data and opaque objects, also with the rights `sign`. "
		        "Admit only KMIP servers to this slot; "
		        "`craton slot list` shows an administrator its clients\n",
		        sharing);
}

/* ---- the PIN */

static enum err try_login(const struct kmip_setup *setup, const struct secret *pin)
{
	struct service_settings library;
	enum err err = kmip_settings_open_library(setup->settings, &library, setup->complaint);
	if (err != ERR_OK)
		return err;

	struct token_login login = { .p11 = library.p11, .user = CKU_USER, .pin = pin };
	CK_RV rv = token_find_slot_at(library.p11, 0, &login.slot);
	if (rv == CKR_OK)
		rv = token_open_session(library.p11, login.slot, TOKEN_READ_ONLY, &login.session);
	if (rv == CKR_OK) {
		(void)token_log_in(&login, NULL); /* the verdict is in login.rv */
		rv = login.rv;
	}
	library.p11->C_Finalize(NULL);

	if (rv == CKR_OK)
		warn_of_other_clients(setup->settings);
	return key_explain(rv, setup->complaint, "cannot log in to the slot%s",
	                   secret_name_origin(pin).text);
}

/* A file that the service cannot read is noticed now. */
static enum err try_login_as_service(const struct kmip_setup *setup, const struct secret *pin)
{
	gid_t own_group = getegid(), group = setup->server_access.group;
	bool is_service = initgroups(SERVICE_USER, group) == 0 && setegid(group) == 0 &&
	                  seteuid(setup->service_uid) == 0;
	enum err err = is_service ? try_login(setup, pin) : ERR_IO;
	if (seteuid(0) != 0 || setegid(own_group) != 0 || !is_service)
		return complain(setup->complaint, ERR_IO,
		                "cannot act as the user " SERVICE_USER ": %s", strerror(errno));

	if (err == ERR_CONFIG)
		complaint_set(
			setup->complaint,
			"%s. The user " SERVICE_USER
			" must be able to read the slot's files: chown its key for the cluster to "
			"that user, or use `craton client add --user " SERVICE_USER "`",
			setup->complaint->text);
	return err;
}

/* The PIN is saved only after the slot has accepted it. */
enum err kmip_setup_check_slot(struct kmip_setup *setup)
{
	const char *file = setup->settings->pin_file;
	bool is_new = file && path_is_absent(file);
	struct secret *pin = NULL;
	struct pin_input input = { .file = is_new ? NULL : file,
		                   .variable = "CRATON_PIN",
		                   .credential = "pin" };
	enum err err = pin_input_read(&input, &pin, setup->complaint);
	if (err == ERR_NOT_FOUND) {
		input.question = "User PIN of the slot";
		err = pin_input_read(&input, &pin, NULL);
		if (err != ERR_OK)
			return complain(setup->complaint, err,
			                "the slot's PIN is needed; type it on a terminal, or set "
			                "CRATON_PIN");
	}

	if (err == ERR_OK)
		err = setup->service_uid ? try_login_as_service(setup, pin) : try_login(setup, pin);
	if (err == ERR_OK && is_new)
		err = file_save(file, (struct bytes){ pin->data, pin->size },
		                &(struct file_options){ .access = setup->server_access },
		                setup->complaint);
	secret_destroy(pin);
	return err;
}
