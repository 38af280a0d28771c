/* Sends requests to the host's daemon, on the socket MOSEY_STEP_SOCKET. Replies are NUL-terminated strings, of which the last is "end=". */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* Connects through /proc, because the path may not fit into a socket address. */
int daemon_connect(void) {
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  int file = open(variable_or("MOSEY_STEP_SOCKET", ""), O_PATH | O_CLOEXEC);
  if (file < 0) return -1;
  snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d", file);
  int connection = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int error = connect(connection, (struct sockaddr *)&address, sizeof address) < 0 ? errno : 0;
  close(file);
  if (error) close(connection);
  errno = error;
  return error ? -1 : connection;
}

char *daemon_exchange(int connection, const char *request, size_t size) {
  if (connection < 0) return NULL;
  for (size_t offset = 0; offset < size;) {
    ssize_t sent = send(connection, request + offset, size - offset, MSG_NOSIGNAL);
    if (sent < 0) break;
    offset += (size_t)sent;
  }
  shutdown(connection, SHUT_WR);
  char *reply = read_all(connection, &size);
  close(connection);
  const char *last = size > sizeof END_FIELD ? reply + size - sizeof END_FIELD : NULL;
  if (last && !last[-1] && !strcmp(last, END_FIELD)) return reply;
  free(reply);
  return NULL;
}
