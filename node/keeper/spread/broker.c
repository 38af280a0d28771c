/*
 * The broker is mosrun's Java side (SlotBroker.java), which starts at the first demand. Each message is one line.
 *
 *   broker:      address HOST       the address at which the other nodes reach this machine
 *   supervisor:  listen PORT KEY
 *   supervisor:  slots COUNT MIB    the number of slots that should run or wait, and the memory of new ones
 *   supervisor:  exclude NODE
 *   broker:      job ID
 *   broker:      problem TEXT       why there are no further slots
 */
#define _GNU_SOURCE
#include "supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { LINE_BYTES = 1024, STOP_MILLIS_MAX = 2000 };

static int input = -1, output = -1;
static char buffer[LINE_BYTES];
static size_t filled, consumed;

/* In its own session, the broker survives Ctrl-C, and can still withdraw the slots. */
void broker_start(char **arguments) {
  int requests[2], answers[2];
  if (pipe2(requests, O_CLOEXEC) < 0 || pipe2(answers, O_CLOEXEC) < 0) return;
  if (fork() == 0) {
    sigset_t none;
    sigemptyset(&none);
    setsid();
    dup2(STDIN_FILENO, STDERR_FILENO);
    dup2(requests[0], STDIN_FILENO);
    dup2(answers[1], STDOUT_FILENO);
    sigprocmask(SIG_SETMASK, &none, NULL);
    setenv("MOSEY_SPREAD_BROKER", "1", 1);
    execv(*arguments, arguments);
    _exit(FAILURE_STATUS);
  }
  close(requests[0]);
  close(answers[1]);
  input = requests[1];
  output = answers[0];
  fcntl(input, F_SETFL, O_NONBLOCK);
  fcntl(output, F_SETFL, O_NONBLOCK);
}

int broker_output(void) { return output; }

char *broker_read(void) {
  memmove(buffer, buffer + consumed, filled -= consumed);
  consumed = 0;
  while (output >= 0 && !memchr(buffer, '\n', filled)) {
    if (filled == sizeof buffer) filled = 0;
    ssize_t count = read(output, buffer + filled, sizeof buffer - filled);
    if (count < 0 && errno == EAGAIN) return NULL;
    filled += (size_t)MAX(count, 0);
    if (count > 0) continue;
    close(output);
    output = -1;
  }
  char *end = memchr(buffer, '\n', filled);
  if (!end) return NULL;
  *end = 0;
  consumed = (size_t)(end + 1 - buffer);
  return buffer;
}

/* A line is written whole or not at all. */
void broker_send(const char *format, ...) {
  char line[LINE_BYTES];
  va_list arguments;
  va_start(arguments, format);
  size_t length = MIN((size_t)vsnprintf(line, sizeof line, format, arguments), sizeof line - 1);
  va_end(arguments);
  line[length] = '\n';
  write_all(input, line, length + 1);
}

/* Inside a job, the broker would be killed once this process has exited. */
void broker_stop(void) {
  if (input < 0) return;
  close(input);
  input = -1;
  for (int64_t end = now_micros() + STOP_MILLIS_MAX * MICROS_PER_MILLI; output >= 0 && now_micros() < end;)
    if (!broker_read() && output >= 0) poll(&(struct pollfd){output, POLLIN, 0}, 1, TICK_MILLIS);
}
