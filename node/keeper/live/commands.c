/* Reads the daemon's commands, which supervisor.c describes, from the workload's control channel. */
#define _GNU_SOURCE
#include "live.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { COMMAND_FD = 3 };

static int command_fd = COMMAND_FD;
static LIST(int) signals;

int command_descriptor(void) { return command_fd; }

void take_signals(void (*deliver)(int number)) {
  EACH(number, signals) deliver(*number);
  CLEAR(signals);
}

bool next_command(char command[COMMAND_LINE_BYTES], int timeout_ms) {
  static char text[2 * COMMAND_LINE_BYTES];
  static size_t buffered;
  while (true) {
    char *end = memchr(text, '\n', buffered);
    if (end) {
      *end = 0;
      snprintf(command, COMMAND_LINE_BYTES, "%.*s", COMMAND_LINE_BYTES - 1, text);
      buffered -= (size_t)(end + 1 - text);
      memmove(text, end + 1, buffered);
      if (starts_with(command, "signal ")) *APPEND(signals) = atoi(command + strlen("signal "));
      else if (starts_with(command, "echo ")) reply("%s", command);
      else return true;
      continue;
    }
    struct pollfd polled = {command_fd, POLLIN, 0};
    if (poll(&polled, 1, timeout_ms) <= 0) return false;
    ssize_t received = read(command_fd, text + buffered, sizeof text - buffered);
    if (received <= 0) {
      command_fd = -1;
      return false;
    }
    buffered += (size_t)received;
  }
}
