/*
 * Starts a workload inside a PAM session. The statically linked keeper cannot load PAM modules, so it runs
 * mosd-session, which opens the session, forks a holder process to close it later, and execs the workload's program.
 *
 *   warden -- PROGRAM (was mosd-session) -- descendants
 *          \_ session holder
 */
#define _GNU_SOURCE
#include "keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

/* Sessions are opened only if the administrator has created this file. */
#define PAM_CONFIG "/etc/pam.d/mosey"

enum { PASSED_FD_MIN = 64 }; /* above all dup2 targets */

/* The descriptors passed to mosd-session: the SPAWN payload, the report pipe, the hold pipe and five streams. */
enum { REQUEST_FD, REPORT_FD, HOLD_FD, STREAM_FDS, PASSED_FDS = STREAM_FDS + 5 };

bool session_is_required(const struct spawn *spawn) { return spawn->session && access(PAM_CONFIG, R_OK) == 0; }

static int request_file(const struct frame *frame) {
  int fd = memfd_create("request", MFD_CLOEXEC);
  if (fd >= 0 && write(fd, frame->payload, frame->size) == (ssize_t)frame->size && lseek(fd, 0, SEEK_SET) == 0) return fd;
  if (fd >= 0) close(fd);
  return -1;
}

bool session_read_report(struct pending_session *session, pid_t *holder) {
  struct session_report message;
  if (read(session->report_fd, &message, sizeof message) != sizeof message) return false;
  session->has_report = true;
  if (message.holder) *holder = message.holder;
  if (message.failure.stage) session->failure = message.failure;
  return true;
}

/* Copies mosd-session's stderr to the daemon's log. Returns the first line, without the program's path. */
static const char *forward_errors(int errors, const char *path) {
  static char text[4096];
  ssize_t size = pread(errors, text, sizeof text - 1, 0);
  text[size > 0 ? size : 0] = 0;
  if (*text) fputs(text, stderr);
  text[strcspn(text, "\n")] = 0;
  const char *line = strncmp(text, path, strlen(path)) == 0 ? text + strlen(path) : text;
  return line + strspn(line, ": ");
}

pid_t session_start(const struct frame *frame, const struct spawn *spawn, const int fds[5], struct pending_session *session, int *hold_fd, struct failure *failure) {
  int report[2] = {-1, -1}, hold_pipe[2] = {-1, -1}, request = request_file(frame), errors = memfd_create("errors", MFD_CLOEXEC);
  char numbers[PASSED_FDS + 1][16], *path = session->path;
  *session = (struct pending_session){.errors_fd = errors};
  const char *program = strchr(spawn->session, '\n');
  pid_t pid = -1, warden = getpid();
  *failure = (struct failure){.stage = STAGE_FORK};
  if (!program || request < 0 || errors < 0 || pipe2(report, O_CLOEXEC) < 0 || pipe2(hold_pipe, O_CLOEXEC) < 0) {
    failure->error = program ? errno : EINVAL;
  } else {
    snprintf(path, sizeof session->path, "%s", program + 1);
    int passed[PASSED_FDS] = {request, report[1], hold_pipe[0], fds[0], fds[1], fds[2], fds[3], fds[4]};
    pid = fork();
    if (pid == 0) {
      char *arguments[PASSED_FDS + 3] = {path};
      for (int i = 0; i < PASSED_FDS; i++) {
        int fd = passed[i] < 0 ? -1 : fcntl(passed[i], F_DUPFD, PASSED_FD_MIN);
        snprintf(numbers[i], sizeof *numbers, "%d", fd);
        arguments[1 + i] = numbers[i];
      }
      snprintf(numbers[PASSED_FDS], sizeof *numbers, "%d", warden);
      arguments[1 + PASSED_FDS] = numbers[PASSED_FDS];
      char *empty_environment[] = {NULL};
      dup2(errors, STDERR_FILENO);
      execve(path, arguments, empty_environment);
      struct session_report message = {.failure = {STAGE_USER, errno, ""}};
      snprintf(message.failure.reason, sizeof message.failure.reason, "cannot start mosd-session: %s", strerror(errno));
      if (write(report[1], &message, sizeof message) < 0) _exit(126);
      _exit(127);
    }
    failure->error = errno;
  }
  for (int i = 0; i < 2; i++) {
    if (i == 1 && report[1] >= 0) close(report[1]);
    if (i == 0 && hold_pipe[0] >= 0) close(hold_pipe[0]);
  }
  if (request >= 0) close(request);
  if (pid > 0) {
    *failure = (struct failure){0};
    session->report_fd = report[0];
    *hold_fd = hold_pipe[1];
    return pid;
  }
  if (errors >= 0) close(errors);
  if (report[0] >= 0) close(report[0]);
  if (hold_pipe[1] >= 0) close(hold_pipe[1]);
  return pid;
}

struct failure session_finish(struct pending_session *session) {
  struct failure failure = session->failure;
  const char *error = forward_errors(session->errors_fd, session->path);
  /* mosd-session exits without a report after an error of the dynamic loader, or a crash in a PAM module. */
  if (!session->has_report && !failure.stage) {
    failure = (struct failure){.stage = STAGE_USER, .error = ELIBBAD};
    snprintf(failure.reason, sizeof failure.reason, "mosd-session failed: %.106s", *error ? error : "no error message; check the modules in " PAM_CONFIG);
  }
  close(session->errors_fd);
  close(session->report_fd);
  return failure;
}
