/* Sends reply lines to the daemon over the workload's control channel. */
#define _GNU_SOURCE
#include "live.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { REPLY_FD = 4 };

void reply(const char *format, ...) {
  char line[1024];
  va_list arguments;
  va_start(arguments, format);
  int size = vsnprintf(line, sizeof line - 1, format, arguments);
  va_end(arguments);
  if (size >= (int)sizeof line - 1) size = sizeof line - 2;
  for (int i = 0; i < size; i++)
    if (line[i] == '\n') line[i] = ' ';
  line[size++] = '\n';
  while (write(REPLY_FD, line, (size_t)size) < 0 && errno == EINTR) continue;
}

void reply_in_full(const char *start, const char *rest) { dprintf(REPLY_FD, "%s%s\n", start, rest); }

void await_replies_read(void) {
  struct pollfd hangup = {.fd = REPLY_FD}; /* with no events, poll reports only that the reader has closed the pipe */
  int unread = 0;
  while (ioctl(REPLY_FD, FIONREAD, &unread) == 0 && unread > 0 && poll(&hangup, 1, 1) <= 0) continue;
}

const char *errno_message(const char *context, int error) {
  static char text[256];
  snprintf(text, sizeof text, "%s: %s", context, strerror(error));
  return text;
}
