/* A connection that carries frames, sends heartbeats and notices a silent peer. One thread uses it. After a failure, nothing is sent. */
#ifndef MOSEY_SPREAD_LINK_H
#define MOSEY_SPREAD_LINK_H

#include "frames.h"
#include "tls.h"

struct link {
  int socket;
  struct tls *tls; /* NULL within one machine */
  bool is_lost;
  int64_t timeout_micros, silent_micros, counted_at_micros, sent_at_micros;
  int unread_bytes; /* in the socket, when a write last had to wait */
  struct frame_header header;
  size_t received; /* of the current frame, with its header */
  struct bytes in; /* the payload of the latest frame */
  struct bytes out;
  uint64_t bytes_sent, bytes_received;
};

/* Takes over the socket. */
struct link link_open(int socket, int timeout_seconds);
bool link_secure(struct link *link, bool is_server);
/* Ends the output, and waits until the peer has read it and closed the connection. */
void link_drain(struct link *link);
/* May be repeated. */
void link_close(struct link *link);

/* Returns space for the payload of a frame, which is valid until the next call and may be unaligned. */
void *link_queue(struct link *link, enum frame_kind kind, size_t size);
/* Withdraws the frame that was queued last. */
void link_unqueue(struct link *link, size_t size);
void link_flush(struct link *link);
void link_send(struct link *link, enum frame_kind kind, const void *data, size_t size);
void link_keep_alive(struct link *link);

/* Returns a valid frame other than a heartbeat, or FRAME_NONE if there is none within about that time. */
enum frame_kind link_poll(struct link *link, int millis);
enum frame_kind link_receive(struct link *link);

#endif
