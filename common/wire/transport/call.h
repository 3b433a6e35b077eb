/* A request and its reply over one channel. */
#pragma once
#include "common/wire/transport/channel.h"
#include "common/messages/unpacking.h"

/* Sends Hello. The reply, which may be a refusal (call_judge_hello), is the caller's:
 * reply_free. */
enum err call_hello_for_reply(struct channel *channel, const char *program, deadline_ms deadline,
                              Craton__Reply **out);
/* The same, and asks for the node's health. */
enum err call_hello_for_health(struct channel *channel, const char *program, deadline_ms deadline,
                               Craton__Reply **out);
/* Sends a request and waits for its reply: for up to `patience_ms`, which starts again with each
 * heartbeat received, but never beyond `last`. The reply is the caller's: reply_free (or
 * craton__reply__free_unpacked(reply, NULL), which wipes nothing). ERR_TOO_BIG: the request is
 * beyond FRAME_SIZE_MAX and nothing was sent. After any other error the channel must be closed. */
enum err call(struct channel *channel, const Craton__Request *request, int64_t patience_ms,
              deadline_ms last, Craton__Reply **out);

/* Client side, for a thread that serves several connections. */

/* Packs a request and sends at once what the socket takes; call_receive_reply sends the rest
 * (channel_is_sending: some is left). ERR_TOO_BIG, ERR_NO_MEMORY: nothing was sent and the channel
 * is as before. ERR_CLOSED: the peer has closed; it cannot have received the whole request. */
enum err call_send_request(struct channel *channel, const Craton__Request *request);
enum received { RECEIVED_NOTHING, RECEIVED_HEARTBEAT, RECEIVED_REPLY };
/* Next heartbeat or reply of the node. Waits for up to wait_ms (0: not at all) itself, so that the
 * caller polls only in unusual cases. RECEIVED_NOTHING: poll the descriptor for *events, then call
 * it again. *reply is the caller's (reply_free). After an error the channel must be closed; the
 * node cannot have received the whole request if channel_is_sending still says so. */
enum err call_receive_reply(struct channel *channel, size_t size_max, int64_t wait_ms,
                            enum received *received, Craton__Reply **reply, short *events);
/* Hello in the same way: its reply is received with size_max FRAME_SIZE_MAX_EARLY. `era`: the
 * latest of the cluster that is known, or 0. */
enum err call_send_hello(struct channel *channel, const char *program, uint64_t era);
enum err call_send_hello_for_health(struct channel *channel, const char *program);
/* Checks whether that reply accepts the client. ERR_REFUSED if the node does not, ERR_BUSY if it
 * has no connection left. */
enum err call_judge_hello(const Craton__Reply *reply);

/* Server side. Receives one request of at most size_max bytes, which is FRAME_SIZE_MAX_EARLY until
 * Hello is answered. Deadlines as in channel_await_frame. The request is the caller's:
 * request_free. ERR_MALFORMED also for a small frame that would need far more memory once
 * unpacked. */
enum err call_receive(struct channel *channel, size_t size_max, deadline_ms idle, int64_t rest_ms,
                      Craton__Request **out);
enum err call_answer(struct channel *channel, const Craton__Reply *reply, deadline_ms deadline);
