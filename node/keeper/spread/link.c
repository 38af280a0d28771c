#define _GNU_SOURCE
#include "link.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum { HEARTBEAT_MICROS = 500000, QUEUED_BYTES_MAX = 64 << 10 };
/* A longer gap means that this side was stopped, which says nothing about the peer. */
enum { COUNTED_GAP_MICROS_MAX = 250000 };

struct link link_open(int socket, int timeout_seconds) {
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  ioctl(socket, FIONBIO, &(int){1});
  return (struct link){.socket = socket, .timeout_micros = (int64_t)timeout_seconds * MICROS_PER_SECOND, .sent_at_micros = now_micros()};
}

void link_close(struct link *link) {
  if (link->tls) tls_close(link->tls);
  if (link->socket >= 0) close(link->socket);
  CLEAR(link->in);
  CLEAR(link->out);
  link->tls = NULL;
  link->socket = -1;
  link->is_lost = true;
}

static void count_silence(struct link *link) {
  int64_t now = now_micros();
  link->silent_micros += MIN(now - link->counted_at_micros, COUNTED_GAP_MICROS_MAX);
  link->counted_at_micros = now;
  link->is_lost |= link->silent_micros > link->timeout_micros;
}

static void await(struct link *link, short events, int millis) {
  if (millis) poll(&(struct pollfd){link->socket, events, 0}, 1, millis);
  count_silence(link);
}

bool link_secure(struct link *link, bool is_server) {
  link->tls = tls_open(link->socket, is_server);
  short events;
  for (int result; !link->is_lost && (result = tls_handshake(link->tls, &events)) <= 0;) {
    if (result < 0) link->is_lost = true;
    else await(link, events, TICK_MILLIS);
  }
  return !link->is_lost;
}

/* Returns the number of bytes, or 0 after a failure or if the socket is not ready for *events. */
static size_t transfer(struct link *link, void *data, size_t size, bool writes, short *events) {
  ssize_t count;
  if (link->tls) {
    count = writes ? tls_write(link->tls, data, size, events) : tls_read(link->tls, data, size, events);
  } else {
    *events = writes ? POLLOUT : POLLIN;
    count = writes ? send(link->socket, data, size, MSG_NOSIGNAL) : recv(link->socket, data, size, 0);
    if (count <= 0) count = count < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -1;
  }
  link->is_lost |= count < 0;
  return (size_t)MAX(count, 0);
}

/* A peer that is too busy to read still sends heartbeats. */
static void await_room(struct link *link, short events) {
  int unread = 0;
  ioctl(link->socket, FIONREAD, &unread);
  if (unread != link->unread_bytes) link->silent_micros = 0;
  link->unread_bytes = unread;
  await(link, events, TICK_MILLIS);
}

void link_flush(struct link *link) {
  short events;
  for (size_t done = 0, count, waits = 0; done < link->out.count && !link->is_lost; done += count) {
    count = transfer(link, link->out.items + done, link->out.count - done, true, &events);
    if (count && waits) link->silent_micros = 0;
    waits = !count;
    if (waits && !link->is_lost) await_room(link, events);
  }
  link->bytes_sent += link->out.count;
  link->out.count = 0;
  link->sent_at_micros = now_micros();
}

void *link_queue(struct link *link, enum frame_kind kind, size_t size) {
  if (link->out.count >= QUEUED_BYTES_MAX) link_flush(link);
  bytes_append(&link->out, &(struct frame_header){(uint32_t)kind, (uint32_t)size}, sizeof(struct frame_header));
  return bytes_extend(&link->out, size);
}

void link_unqueue(struct link *link, size_t size) { link->out.count -= sizeof(struct frame_header) + size; }

void link_send(struct link *link, enum frame_kind kind, const void *data, size_t size) {
  void *payload = link_queue(link, kind, size);
  if (size) memcpy(payload, data, size);
  link_flush(link);
}

void link_keep_alive(struct link *link) {
  if (now_micros() - link->sent_at_micros > HEARTBEAT_MICROS) link_send(link, FRAME_HEARTBEAT, NULL, 0);
}

/* Reads as much of the current frame as has arrived, and returns true once it is complete. */
static bool read_frame(struct link *link, short *events) {
  while (!link->is_lost) {
    bool has_header = link->received >= sizeof link->header;
    size_t done = has_header ? link->received - sizeof link->header : link->received, size = has_header ? link->header.size : sizeof link->header;
    if (has_header && !frame_header_is_valid(link->header)) break;
    if (has_header) RESERVE(link->in, size);
    if (has_header && done == size) return true;
    size_t count = transfer(link, (has_header ? link->in.items : (uint8_t *)&link->header) + done, size - done, false, events);
    if (!count) return false;
    link->received += count;
    link->bytes_received += count;
    link->silent_micros = 0;
  }
  link->is_lost = true;
  return false;
}

enum frame_kind link_poll(struct link *link, int millis) {
  short events = POLLIN;
  link_keep_alive(link);
  for (bool has_waited = false; !link->is_lost;) {
    if (read_frame(link, &events)) {
      enum frame_kind kind = (enum frame_kind)link->header.kind;
      link->received = 0;
      link->in.count = link->header.size;
      link->is_lost = !frame_is_valid(kind, link->in.items, link->in.count);
      if (!link->is_lost && kind != FRAME_HEARTBEAT) return kind;
    } else if (!link->is_lost) {
      if (has_waited) return FRAME_NONE;
      await(link, events, millis);
      has_waited = true;
    }
  }
  return FRAME_LOST;
}

enum frame_kind link_receive(struct link *link) {
  for (;;) {
    enum frame_kind kind = link_poll(link, TICK_MILLIS);
    if (kind != FRAME_NONE) return kind;
  }
}

/* Closing a socket with unread data would discard its unsent data. */
void link_drain(struct link *link) {
  short events = POLLIN;
  uint8_t data[PAGE_BYTES];
  shutdown(link->socket, SHUT_WR);
  while (!link->is_lost)
    if (!transfer(link, data, sizeof data, false, &events) && !link->is_lost) await(link, events, TICK_MILLIS);
}
