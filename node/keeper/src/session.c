/*
 * A user's session is opened by modules of the machine (PAM), which a static program can't load. So the first program of
 * such a body is mosd-session; it opens the session, leaves a process that will close it, and becomes the body's program.
 *
 *   warden -- PROGRAM (was mosd-session) -- what it starts
 *          \_ the holder of the session
 */
#define _GNU_SOURCE
#include "keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

/* Where an administrator says what a session takes; without it there is none. */
#define MODULES "/etc/pam.d/mosey"

enum {
  OPEN_PATIENCE_MS = 60000, /* a home directory may be brought from elsewhere */
  GIVEN_MIN = 64,          /* above all that dup2 aims at */
};

/* What the new program is to find open: the request, where to report, what to wait for, and its streams. */
enum { REQUEST, REPORT, HOLD, STREAMS, GIVEN = STREAMS + 5 };

bool session_is_wanted(const struct spawn *spawn) { return spawn->session && access(MODULES, R_OK) == 0; }

static int request_file(const struct frame *frame) {
  int fd = memfd_create("request", MFD_CLOEXEC);
  if (fd >= 0 && write(fd, frame->payload, frame->size) == (ssize_t)frame->size && lseek(fd, 0, SEEK_SET) == 0) return fd;
  if (fd >= 0) close(fd);
  return -1;
}

/* The last word that is told before the other end is closed: which is when the program runs, or can't. */
static void hear(int report, pid_t *holder, struct failure *failure) {
  struct session_word word;
  int64_t until = monotonic_ms() + OPEN_PATIENCE_MS;
  while (true) {
    struct pollfd polled = {report, POLLIN, 0};
    int64_t left = until - monotonic_ms();
    if (left <= 0 || (poll(&polled, 1, (int)left) < 0 && errno != EINTR)) {
      *failure = (struct failure){STAGE_USER, ETIMEDOUT, "timed out opening a PAM session for the user"};
      return;
    }
    if (!polled.revents) continue;
    if (read(report, &word, sizeof word) != sizeof word) return;
    if (word.holder) *holder = word.holder;
    if (word.failure.stage) *failure = word.failure;
  }
}

pid_t session_start(const struct frame *frame, const struct spawn *spawn, const int fds[5], pid_t *holder, int *hold, struct failure *failure) {
  int report[2] = {-1, -1}, held[2] = {-1, -1}, request = request_file(frame);
  char numbers[GIVEN + 1][16], path[4096];
  const char *program = strchr(spawn->session, '\n');
  pid_t pid = -1, warden = getpid();
  *failure = (struct failure){.stage = STAGE_FORK};
  if (!program || request < 0 || pipe2(report, O_CLOEXEC) < 0 || pipe2(held, O_CLOEXEC) < 0) {
    failure->error = program ? errno : EINVAL;
  } else {
    snprintf(path, sizeof path, "%s", program + 1);
    int given[GIVEN] = {request, report[1], held[0], fds[0], fds[1], fds[2], fds[3], fds[4]};
    pid = fork();
    if (pid == 0) {
      char *arguments[GIVEN + 3] = {path};
      for (int i = 0; i < GIVEN; i++) {
        int fd = given[i] < 0 ? -1 : fcntl(given[i], F_DUPFD, GIVEN_MIN);
        snprintf(numbers[i], sizeof *numbers, "%d", fd);
        arguments[1 + i] = numbers[i];
      }
      snprintf(numbers[GIVEN], sizeof *numbers, "%d", warden);
      arguments[1 + GIVEN] = numbers[GIVEN];
      char *nothing[] = {NULL};
      execve(path, arguments, nothing);
      struct session_word word = {.failure = {STAGE_USER, errno, "cannot start mosd-session"}};
      if (write(report[1], &word, sizeof word) < 0) _exit(126);
      _exit(127);
    }
    failure->error = errno;
  }
  for (int i = 0; i < 2; i++) {
    if (i == 1 && report[1] >= 0) close(report[1]);
    if (i == 0 && held[0] >= 0) close(held[0]);
  }
  if (request >= 0) close(request);
  if (pid > 0) {
    *failure = (struct failure){0};
    hear(report[0], holder, failure);
    if (failure->stage) kill(pid, SIGKILL);
  }
  if (report[0] >= 0) close(report[0]);
  if (failure->stage && held[1] >= 0) close(held[1]);
  *hold = failure->stage ? -1 : held[1];
  return pid;
}
