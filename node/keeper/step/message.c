/* The messages between srun, the processes that run its tasks on other nodes, and their PMIx servers. */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum { PAYLOAD_BYTES_MAX = 1 << 28 };

static bool receive_all(int fd, void *bytes, size_t size) {
  for (size_t offset = 0; offset < size;) {
    ssize_t received = recv(fd, (char *)bytes + offset, size - offset, MSG_WAITALL);
    if (received > 0) offset += (size_t)received;
    else if (received == 0 || errno != EINTR) return false;
  }
  return true;
}

/* A failure shows when the connection is next read. */
void message_send(int fd, struct message message, const void *payload) {
  if (fd >= 0 && write_all(fd, &message, sizeof message)) write_all(fd, payload, message.size);
}

bool message_is_waiting(int fd) { return fd >= 0 && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) > 0; }

char *message_receive(int fd, struct message *message) {
  if (!receive_all(fd, message, sizeof *message) || message->size > PAYLOAD_BYTES_MAX) return NULL;
  char *payload = resize(NULL, message->size + 1);
  if (receive_all(fd, payload, message->size)) return payload;
  free(payload);
  return NULL;
}
