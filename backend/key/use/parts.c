#include "backend/key/use/parts.h"
#include "backend/key/use/operate_private.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "common/cryptoki/key/parameter_set.h"
#include <stdlib.h>
#include <string.h>

/* The bytes that a cipher may output in addition to its input, such as padding or a tag. */
#define BLOCK_ROOM 4096

/* The limit for the input bytes for which the token has not returned output yet. */
#define OWED_SIZE_MAX ((size_t)1 << 30)

#define MAC_SIZE_MAX 64
#define KEPT_SIZE_MAX ((size_t)64 << 20)
#define COPY_SIZE_MAX ((size_t)4 << 20)
#define PIECE_SIZE ((size_t)1 << 20)

typedef CK_RV (*init_function)(CK_SESSION_HANDLE, CK_MECHANISM *, CK_OBJECT_HANDLE);

static init_function init_of(CK_FUNCTION_LIST *p11, Craton__CryptKind kind)
{
	switch (kind) {
	case CRATON__CRYPT_KIND__SIGN:
		return p11->C_SignInit;
	case CRATON__CRYPT_KIND__VERIFY:
		return p11->C_VerifyInit;
	case CRATON__CRYPT_KIND__ENCRYPT:
		return p11->C_EncryptInit;
	case CRATON__CRYPT_KIND__DECRYPT:
		return p11->C_DecryptInit;
	default:
		return NULL;
	}
}

static CK_RV begin_on_session(struct parts *parts, enum token_hold hold)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow_for(
		parts->token,
		&(struct token_need){ .generation = parts->key->generation, .hold = hold },
		&session);
	if (rv != CKR_OK)
		return rv;

	rv = init_of(token_functions(parts->token), parts->kind)(session, parts->mechanism,
	                                                         parts->key->handle);
	if (rv == CKR_OK)
		parts->ticket = token_lay_aside(parts->token, session);
	else
		token_return(parts->token, session, rv);
	return rv;
}

static size_t find_mac_size(const CK_MECHANISM *mechanism)
{
	const struct mechanism_facts *facts = mechanism_facts(mechanism->mechanism);
	if (!facts || (facts->result != RESULT_FIXED && facts->result != RESULT_GENERAL))
		return 0;

	CK_ULONG size = facts->result_size;
	if (facts->result == RESULT_GENERAL && mechanism->ulParameterLen == sizeof size)
		memcpy(&size, mechanism->pParameter, sizeof size);
	return size <= MAC_SIZE_MAX ? size : 0;
}

static CK_RV begin_parts(struct parts *parts, struct token *token, Craton__CryptKind kind,
                         CK_MECHANISM *mechanism, const struct loaded_key *key,
                         enum token_hold hold)
{
	if (!init_of(token_functions(token), kind))
		return CKR_FUNCTION_NOT_SUPPORTED;

	struct parts begun = { .token = token,
		               .kind = kind,
		               .mechanism = mechanism,
		               .key = key,
		               .is_kept = key->is_in_second_token || token_sessions(token, 2) == 1,
		               .has_all_input = true };
	begun.mac_size = find_mac_size(mechanism);
	buf_init(&begun.input, KEPT_SIZE_MAX);
	buf_init(&begun.first_output, COPY_SIZE_MAX);

	CK_RV rv = begun.is_kept ? CKR_OK : begin_on_session(&begun, hold);
	if (rv == CKR_OK)
		*parts = begun;
	return rv;
}

CK_RV parts_begin(struct parts *parts, struct token *token, Craton__CryptKind kind,
                  CK_MECHANISM *mechanism, const struct loaded_key *key)
{
	return begin_parts(parts, token, kind, mechanism, key, TOKEN_HOLD_PARTS);
}

CK_RV parts_try(struct token *token, Craton__CryptKind kind, CK_MECHANISM *mechanism,
                const struct loaded_key *key)
{
	struct parts parts = { .token = NULL };
	CK_RV rv = begin_parts(&parts, token, kind, mechanism, key, TOKEN_HOLD_NONE);
	parts_end(&parts, CKR_OPERATION_ACTIVE);
	return rv;
}

static CK_RV length_refusal(const struct parts *parts)
{
	return parts->kind == CRATON__CRYPT_KIND__DECRYPT ? CKR_ENCRYPTED_DATA_LEN_RANGE
	                                                  : CKR_DATA_LEN_RANGE;
}

/* Calls C_EncryptUpdate or C_DecryptUpdate. The output buffer has space for this part, and for all
 * earlier input that has given no output yet. A token may demand that much space even if it returns
 * nothing, as SoftHSM does for GCM decryption. The large buffer is cheap, because the system
 * provides its pages only when they are written. */
static CK_RV cipher(struct parts *parts, CK_SESSION_HANDLE session, const struct bytes *data,
                    struct buf *out)
{
	CK_FUNCTION_LIST *p11 = token_functions(parts->token);
	run_function update = parts->kind == CRATON__CRYPT_KIND__ENCRYPT ? p11->C_EncryptUpdate
	                                                                 : p11->C_DecryptUpdate;
	size_t room = parts->owed + data->size + BLOCK_ROOM;
	CK_ULONG size = room;
	if (parts->owed > OWED_SIZE_MAX)
		return length_refusal(parts);

	CK_BYTE *result = malloc(room);
	if (!result)
		return CKR_HOST_MEMORY;

	CK_RV rv = update(session, (CK_BYTE *)(uintptr_t)data->data, data->size, result, &size);
	if (rv == CKR_OK && size > room)
		rv = CKR_DEVICE_ERROR;
	if (rv == CKR_OK && size)
		buf_add(out, result, size);

	secret_wipe(result, rv == CKR_OK ? size : data->size + BLOCK_ROOM);
	free(result);
	if (rv != CKR_OK)
		return rv;

	parts->owed += data->size;
	parts->owed -= size < parts->owed ? size : parts->owed;
	return out->failed ? CKR_DEVICE_MEMORY : CKR_OK;
}

static CK_RV update_on(struct parts *parts, CK_SESSION_HANDLE session, const struct bytes *data,
                       struct buf *out)
{
	CK_FUNCTION_LIST *p11 = token_functions(parts->token);
	CK_BYTE *input = (CK_BYTE *)(uintptr_t)data->data; /* PKCS#11 does not use const */
	switch (parts->kind) {
	case CRATON__CRYPT_KIND__SIGN:
		return p11->C_SignUpdate(session, input, data->size);
	case CRATON__CRYPT_KIND__VERIFY:
		return p11->C_VerifyUpdate(session, input, data->size);
	default:
		return cipher(parts, session, data, out);
	}
}

typedef CK_RV (*step_function)(struct parts *parts, CK_SESSION_HANDLE session,
                               const struct bytes *input, struct buf *out);

static CK_RV step(struct parts *parts, step_function function, const struct bytes *input,
                  struct buf *out)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_take_up(parts->token, parts->ticket, &session);
	if (rv != CKR_OK)
		return rv;

	rv = function(parts, session, input, out);
	parts->ticket = token_lay_aside(parts->token, session);
	return rv;
}

static CK_RV keep_more(struct parts *parts, const struct bytes *data)
{
	buf_add(&parts->input, data->data, data->size);
	parts->has_all_input = !parts->input.failed;
	return parts->has_all_input ? CKR_OK : length_refusal(parts);
}

/* Keeps a copy of the input, so that the operation can start again after a failure. Once the input
 * exceeds COPY_SIZE_MAX, the copy is freed, and a restart is no longer possible. */
static void copy_input(struct parts *parts, const struct bytes *data)
{
	if (!parts->has_all_input ||
	    (data->size <= COPY_SIZE_MAX - parts->input.size && keep_more(parts, data) == CKR_OK))
		return;

	parts->has_all_input = false;
	buf_finish(&parts->input);
}

#define IV_SIZE 12
#define BLOCK_SIZE 16
#define FIRST_COUNTER 2 /* GCM uses counter 1 for the tag, and encrypts from 2 on */

/* Returns true if the ciphertext of this AES-GCM encryption can be computed with AES-CTR (SP
 * 800-38D, 7.1). A token that supports GCM only in a single part can then still give output for
 * each part. The IV must have 12 bytes, so that the first counter block is known. It must not be
 * all zeros, because the token may replace such an IV. */
static bool gcm_stream_is_possible(const CK_MECHANISM *mechanism)
{
	static const uint8_t zeros[IV_SIZE];
	const CK_GCM_PARAMS *gcm = mechanism->mechanism == CKM_AES_GCM ? mechanism->pParameter
	                                                               : NULL;
	return gcm && gcm->ulIvLen == IV_SIZE && memcmp(gcm->pIv, zeros, IV_SIZE) != 0;
}

static CK_AES_CTR_PARAMS make_counter(const CK_GCM_PARAMS *gcm, size_t block)
{
	CK_AES_CTR_PARAMS counter = { .ulCounterBits = 32 };
	memcpy(counter.cb, gcm->pIv, IV_SIZE);
	for (size_t i = 0; i < BLOCK_SIZE - IV_SIZE; i++)
		counter.cb[BLOCK_SIZE - 1 - i] = (uint8_t)((FIRST_COUNTER + block) >> 8 * i);
	return counter;
}

/* Encrypts the buffered input that has given no output yet with CKM_AES_CTR, and appends the
 * ciphertext to `out`. The input is extended to whole blocks at both ends, because some tokens
 * accept nothing else. Returns the token's code. */
static CK_RV gcm_stream_encrypt(const struct parts *parts, struct buf *out)
{
	static const uint8_t zeros[BLOCK_SIZE];
	const struct bytes plain = { parts->input.data, parts->input.size };
	size_t start = parts->output_size;
	size_t known = start % BLOCK_SIZE, size = plain.size - start,
	       filling = (BLOCK_SIZE - plain.size % BLOCK_SIZE) % BLOCK_SIZE;
	CK_AES_CTR_PARAMS counter = make_counter(parts->mechanism->pParameter, start / BLOCK_SIZE);
	CK_MECHANISM ctr = { CKM_AES_CTR, &counter, sizeof counter };

	struct buf blocks, encrypted;
	buf_init(&blocks, known + size + filling);
	buf_init(&encrypted, known + size + filling + BLOCK_SIZE);
	buf_add(&blocks, (const uint8_t *)plain.data + start - known, known + size);
	buf_add(&blocks, zeros, filling);

	CK_RV rv = blocks.failed ? CKR_HOST_MEMORY
	                         : operate(parts->token, parts->kind, &ctr, parts->key, blocks.data,
	                                   blocks.size, NULL, 0, &encrypted);
	if (rv == CKR_OK && encrypted.size != blocks.size)
		rv = CKR_DEVICE_ERROR;
	if (rv == CKR_OK)
		buf_add(out, encrypted.data + known, size);

	buf_finish(&blocks);
	buf_finish(&encrypted);
	return rv;
}

/* Appends the GCM ciphertext for the latest part to `out`. If the token fails with AES-CTR, that is
 * no error: the remaining output then comes from parts_final. */
static CK_RV stream_gcm(struct parts *parts, struct buf *out)
{
	if (parts->output_size < parts->input.size && gcm_stream_encrypt(parts, out) != CKR_OK)
		parts->streams_gcm = false;
	return out->failed ? CKR_DEVICE_MEMORY : CKR_OK;
}

static void note_output(struct parts *parts, const uint8_t *output, size_t size)
{
	size_t left = COPY_SIZE_MAX - parts->first_output.size;
	buf_add(&parts->first_output, output, size < left ? size : left);
	parts->output_size += size;
}

CK_RV parts_update(struct parts *parts, const struct bytes *data, struct buf *out)
{
	/* An empty part is skipped, because not every token accepts one. */
	if (!data->size)
		return CKR_OK;

	bool has_output = parts->kind != CRATON__CRYPT_KIND__SIGN &&
	                  parts->kind != CRATON__CRYPT_KIND__VERIFY;
	size_t before = has_output ? out->size : 0;

	CK_RV rv = parts->is_kept ? keep_more(parts, data) : step(parts, update_on, data, out);
	if (rv == CKR_OK && !parts->is_kept)
		copy_input(parts, data);
	if (rv == CKR_OK && parts->streams_gcm)
		rv = stream_gcm(parts, out);

	if (rv == CKR_OK && has_output && out->size > before)
		note_output(parts, out->data + before, out->size - before);
	return rv;
}

typedef CK_RV (*final_function)(CK_SESSION_HANDLE, CK_BYTE *, CK_ULONG *);

/* Calls a Final function with an output buffer of `room` bytes, and again with a larger one if the
 * token asks for that. operate_run cannot be used here, because a Final function has no input
 * argument. */
static CK_RV finish(final_function function, CK_SESSION_HANDLE session, size_t room,
                    struct buf *out)
{
	CK_ULONG size = room;
	CK_BYTE *result = buf_extend(out, room);
	if (!result)
		return CKR_HOST_MEMORY;

	CK_RV rv = function(session, result, &size);
	if (rv == CKR_OK && size > room)
		rv = CKR_DEVICE_ERROR;
	operate_keep(out, result, room, rv == CKR_OK ? size : 0);

	if (rv != CKR_BUFFER_TOO_SMALL || size <= room)
		return rv;
	return out->size_max - out->size < size ? CKR_DEVICE_MEMORY
	                                        : finish(function, session, size, out);
}

static CK_RV final_on(struct parts *parts, CK_SESSION_HANDLE session, const struct bytes *signature,
                      struct buf *out)
{
	CK_FUNCTION_LIST *p11 = token_functions(parts->token);
	switch (parts->kind) {
	case CRATON__CRYPT_KIND__SIGN:
		return finish(p11->C_SignFinal, session,
		              operate_room(out, PARAMETER_SET_SIGNATURE_SIZE_MAX), out);
	case CRATON__CRYPT_KIND__VERIFY:
		return p11->C_VerifyFinal(session, (CK_BYTE *)(uintptr_t)signature->data,
		                          signature->size);
	case CRATON__CRYPT_KIND__ENCRYPT:
		return finish(p11->C_EncryptFinal, session, operate_room(out, parts->owed), out);
	default:
		return finish(p11->C_DecryptFinal, session, operate_room(out, parts->owed), out);
	}
}

static CK_RV update_with_all(struct parts *parts, CK_SESSION_HANDLE session,
                             const struct bytes *data, struct buf *out)
{
	CK_RV rv = CKR_OK;
	parts->owed = 0;
	for (size_t at = 0, size; rv == CKR_OK && at < data->size; at += size) {
		size = data->size - at < PIECE_SIZE ? data->size - at : PIECE_SIZE;
		rv = update_on(parts, session,
		               &(struct bytes){ (const uint8_t *)data->data + at, size }, out);
	}
	return rv;
}

static CK_RV run_kept_on(struct parts *parts, CK_SESSION_HANDLE session,
                         const struct bytes *signature, struct buf *out)
{
	CK_FUNCTION_LIST *p11 = token_functions(parts->token);
	const struct bytes data = { parts->input.data, parts->input.size };
	if (parts->is_whole)
		return operate_on(p11, session, parts->kind, parts->mechanism, parts->key->handle,
		                  &data, signature, out);

	CK_RV rv = init_of(p11, parts->kind)(session, parts->mechanism, parts->key->handle);
	if (rv == CKR_OK)
		rv = update_with_all(parts, session, &data, out);
	return rv == CKR_OK ? final_on(parts, session, signature, out) : rv;
}

/* After an operation has been repeated, removes the output that the caller has already received.
 * The new output begins at `start` in `out`. Returns CKR_DEVICE_ERROR if it does not begin with the
 * same bytes as the first time. */
static CK_RV drop_known_output(const struct parts *parts, struct buf *out, size_t start)
{
	size_t size = out->size - start, known = parts->output_size,
	       compared = parts->first_output.size;
	if (size < known || parts->first_output.failed ||
	    !secret_equal(out->data + start, compared, parts->first_output.data, compared))
		return CKR_DEVICE_ERROR;

	memmove(out->data + start, out->data + start + known, size - known);
	operate_keep(out, out->data + start, size, size - known);
	return CKR_OK;
}

/* Runs a multi-part operation whose whole input the node has buffered, on a session of the pool.
 * The input may be large, so the work is declared as long-running. Other calls may have to wait for
 * it. */
static CK_RV run_kept_in_pool(struct parts *parts, const struct bytes *signature, struct buf *out)
{
	struct token_need need = { .work = TOKEN_WORK_LONG, .generation = parts->key->generation };
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow_for(parts->token, &need, &session);
	if (rv != CKR_OK)
		return rv;

	rv = run_kept_on(parts, session, signature, out);
	token_return(parts->token, session, rv);
	return rv;
}

static CK_RV run_kept(struct parts *parts, const struct bytes *signature, struct buf *out)
{
	size_t start = parts->output_size ? out->size : 0;
	CK_RV rv;
	if (parts->key->is_in_second_token)
		rv = operate(parts->token, parts->kind, parts->mechanism, parts->key,
		             parts->input.data, parts->input.size, signature->data, signature->size,
		             out);
	else
		rv = run_kept_in_pool(parts, signature, out);

	return rv == CKR_OK && parts->output_size ? drop_known_output(parts, out, start) : rv;
}

CK_RV parts_final(struct parts *parts, const struct bytes *signature, struct buf *out)
{
	if (parts->is_kept)
		return run_kept(parts, signature, out);
	return step(parts, final_on, signature, out);
}

/* Ends an unfinished MAC operation with its Final call, and ignores the result. Some modules crash
 * if a session is closed in the middle of a MAC. */
static void finish_abandoned_mac(const struct parts *parts, CK_SESSION_HANDLE session)
{
	CK_BYTE mac[MAC_SIZE_MAX] = { 0 };
	CK_ULONG size = parts->mac_size;
	if (parts->kind == CRATON__CRYPT_KIND__VERIFY)
		token_functions(parts->token)->C_VerifyFinal(session, mac, size);
	else if (parts->kind == CRATON__CRYPT_KIND__SIGN)
		token_functions(parts->token)->C_SignFinal(session, mac, &size);

	secret_wipe(mac, sizeof mac);
}

static void return_session(struct parts *parts, CK_RV rv)
{
	CK_SESSION_HANDLE session;
	if (!parts->token || parts->is_kept ||
	    token_take_up(parts->token, parts->ticket, &session) != CKR_OK)
		return;

	if (rv != CKR_OK && parts->mac_size && (parts->input.size || !parts->has_all_input))
		finish_abandoned_mac(parts, session);
	token_return(parts->token, session, rv);
}

void parts_release_session(struct parts *parts)
{
	return_session(parts, CKR_OK);
	parts->is_kept = true;
}

void parts_mark(struct parts *parts)
{
	parts->marked_input_size = parts->input.size;
	parts->marked_output_size = parts->output_size;
}

bool parts_can_rewind(const struct parts *parts)
{
	return parts->has_all_input;
}

static void go_back_to_mark(struct parts *parts)
{
	return_session(parts, CKR_OPERATION_ACTIVE);

	if (parts->input.size > parts->marked_input_size)
		secret_wipe(parts->input.data + parts->marked_input_size,
		            parts->input.size - parts->marked_input_size);
	parts->input.size = parts->marked_input_size;
	parts->output_size = parts->marked_output_size;
	if (parts->first_output.size > parts->output_size)
		operate_keep(&parts->first_output, parts->first_output.data,
		             parts->first_output.size, parts->output_size);
}

/* Passes the input so far to an operation that has just begun. It must give the known output. */
static CK_RV replay_input(struct parts *parts)
{
	struct buf known;
	buf_init(&known, COPY_SIZE_MAX + BLOCK_ROOM);
	CK_RV rv = step(parts, update_with_all,
	                &(struct bytes){ parts->input.data, parts->input.size }, &known);

	if (rv == CKR_OK && known.size != parts->output_size)
		rv = CKR_DEVICE_ERROR;
	if (rv == CKR_OK && known.size)
		rv = drop_known_output(parts, &known, 0);

	buf_finish(&known);
	return rv;
}

CK_RV parts_rewind(struct parts *parts)
{
	go_back_to_mark(parts);
	if (parts->is_kept)
		return CKR_OK;

	CK_RV rv = begin_on_session(parts, TOKEN_HOLD_PARTS);
	return rv == CKR_OK ? replay_input(parts) : rv;
}

CK_RV parts_duplicate(struct parts *copy, const struct parts *parts, CK_MECHANISM *mechanism)
{
	*copy = *parts;
	copy->ticket = 0;
	copy->mechanism = mechanism;
	buf_init(&copy->input, KEPT_SIZE_MAX);
	buf_init(&copy->first_output, COPY_SIZE_MAX);

	/* The session comes first, because the caller tries again with each part if there is none.
	 */
	CK_RV rv = copy->is_kept ? CKR_OK : begin_on_session(copy, TOKEN_HOLD_PARTS);
	if (rv == CKR_SESSION_COUNT && token_double_pool(copy->token))
		rv = begin_on_session(copy, TOKEN_HOLD_PARTS);
	if (rv != CKR_OK)
		return rv;

	buf_add(&copy->input, parts->input.data, parts->input.size);
	buf_add(&copy->first_output, parts->first_output.data, parts->first_output.size);
	if (copy->input.failed || copy->first_output.failed)
		return CKR_HOST_MEMORY;
	return copy->is_kept ? CKR_OK : replay_input(copy);
}

void parts_keep_whole(struct parts *parts, bool has_own_iv)
{
	go_back_to_mark(parts);
	parts->is_kept = parts->is_whole = true;
	parts->streams_gcm = parts->kind == CRATON__CRYPT_KIND__ENCRYPT && !has_own_iv &&
	                     gcm_stream_is_possible(parts->mechanism);
}

void parts_end(struct parts *parts, CK_RV rv)
{
	return_session(parts, rv);
	buf_finish(&parts->input);
	buf_finish(&parts->first_output);
	*parts = (struct parts){ .token = NULL };
}
