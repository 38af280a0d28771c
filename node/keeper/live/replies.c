/* Lines to the daemon, over the control channel of a body. */
#define _GNU_SOURCE
#include "live.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { ANSWERS = 4 };

void answer(const char *format, ...) {
  char line[1024];
  va_list list;
  va_start(list, format);
  int size = vsnprintf(line, sizeof line - 1, format, list);
  va_end(list);
  if (size >= (int)sizeof line - 1) size = sizeof line - 2;
  for (int i = 0; i < size; i++)
    if (line[i] == '\n') line[i] = ' ';
  line[size++] = '\n';
  while (write(ANSWERS, line, (size_t)size) < 0 && errno == EINTR) continue;
}

void await_answers_taken(void) {
  struct pollfd unread = {.fd = ANSWERS}; /* tells only that nobody reads any more */
  int waiting = 0;
  while (ioctl(ANSWERS, FIONREAD, &waiting) == 0 && waiting > 0 && poll(&unread, 1, 1) <= 0) continue;
}

const char *because(const char *what, int error) {
  static char text[256];
  snprintf(text, sizeof text, "%s: %s", what, strerror(error));
  return text;
}
