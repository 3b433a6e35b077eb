/* The exchange of a request and its reply over one channel (common/wire/transport/channel.h), for
 * both the client and the node. The first request on every connection is Hello. While a node works
 * on a request, it sends heartbeat frames to show that it is alive. */
#pragma once
#include "common/wire/transport/channel.h"
#include "common/messages/unpacking.h"

/* Sends Hello, the first request of a connection, and waits for the reply. `program` names the
 * client in the node's log. ERR_OK does not mean that the node accepts the client, so the caller
 * checks the reply with call_judge_hello. The caller frees `*out` with reply_free. */
enum err call_hello_for_reply(struct channel *channel, const char *program, deadline_ms deadline,
                              Craton__Reply **out);

/* Works like call_hello_for_reply, but also asks the node to report its health in the reply. */
enum err call_hello_for_health(struct channel *channel, const char *program, deadline_ms deadline,
                               Craton__Reply **out);

/* Sends `request` and waits for the reply. The wait ends after `patience_ms` of silence. Each
 * heartbeat from the node restarts that time, but the wait never goes beyond the deadline `last`.
 *
 * The caller frees `*out` with reply_free, or with craton__reply__free_unpacked(reply, NULL) if the
 * reply need not be wiped. Returns ERR_TOO_BIG if the request exceeds FRAME_SIZE_MAX, in which case
 * nothing was sent. After any other error, the caller must close the channel. */
enum err call(struct channel *channel, const Craton__Request *request, int64_t patience_ms,
              deadline_ms last, Craton__Reply **out);

/* ---- The client's side, for a thread that serves several connections at once */

/* Packs `request` and sends as much of it as the socket takes without waiting. If a part is left,
 * channel_is_sending returns true, and call_receive_reply sends the rest.
 *
 * After ERR_TOO_BIG or ERR_NO_MEMORY, nothing was sent and the channel is still usable. ERR_CLOSED
 * means that the node has closed the connection, and cannot have received the whole request. */
enum err call_send_request(struct channel *channel, const Craton__Request *request);

enum received { RECEIVED_NOTHING, RECEIVED_HEARTBEAT, RECEIVED_REPLY };

/* Receives the node's next heartbeat or reply, of at most `size_max` bytes, and sets `*received` to
 * say which arrived. The function itself waits for up to `wait_ms`, which may be 0, so that the
 * caller seldom has to poll. After RECEIVED_NOTHING, the caller polls the descriptor for `*events`
 * and calls again. After RECEIVED_REPLY, the caller frees `*reply` with reply_free.
 *
 * After an error, the caller must close the channel. If channel_is_sending is still true then, the
 * node cannot have received the whole request. */
enum err call_receive_reply(struct channel *channel, size_t size_max, int64_t wait_ms,
                            enum received *received, Craton__Reply **reply, short *events);

/* Sends the library's Hello, which asks for the node's release, without waiting, as
 * call_send_request does. The caller receives the reply with call_receive_reply and the limit
 * FRAME_SIZE_MAX_EARLY. `era` is a number that grows with each restore or recovery of the cluster.
 * The caller passes the highest that it has seen, or 0. */
enum err call_send_hello(struct channel *channel, const char *program, uint64_t era);

/* Sends Hello, the first request of a connection, without waiting, and asks the node to report its
 * health in the reply. Otherwise it works like call_send_hello with `era` set to 0. */
enum err call_send_hello_for_health(struct channel *channel, const char *program);

/* Returns ERR_OK if `reply`, the node's reply to Hello, accepts the client. Returns ERR_REFUSED if
 * the node refuses the client, and ERR_BUSY if it has no free connection. Returns ERR_MALFORMED for
 * a mismatch of the protocol, and ERR_CLOSED for any other fault. */
enum err call_judge_hello(const Craton__Reply *reply);

/* Returns true if the node is older than the previous release. `welcome` is its reply to a Hello
 * that asks for its health or its release, and must have passed call_judge_hello. */
bool call_is_node_too_old(const Craton__Reply *welcome);

/* ---- The node's side */

/* Receives one request of at most `size_max` bytes. The node passes FRAME_SIZE_MAX_EARLY until it
 * has answered Hello. The first byte must arrive before the deadline `idle`, and the rest within
 * `rest_ms` after it. The caller frees `*out` with request_free. Returns ERR_MALFORMED for an
 * invalid request, and also for a small frame that would need far more memory once unpacked. */
enum err call_receive(struct channel *channel, size_t size_max, deadline_ms idle, int64_t rest_ms,
                      Craton__Request **out);

/* Sends `reply` to the client, with the errors of channel_send. */
enum err call_answer(struct channel *channel, const Craton__Reply *reply, deadline_ms deadline);
