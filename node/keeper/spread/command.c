/*
 * A separate process is the command's parent, because waiting for a child would also consume its ptrace stops. It adopts
 * the command's orphans too, since Yama allows tracing only descendants.
 */
#define _GNU_SOURCE
#include "supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* A program that signals each of a job's processes needs a moment to reach the reaper. */
enum { NOT_EXECUTABLE = 126, NOT_FOUND = 127, GROUP_SIGNAL_NANOS = 10000000 };

void command_execute(char **arguments) {
  execvp(*arguments, arguments);
  int error = errno;
  report("%s: %s", *arguments, error == ENOENT ? "command not found" : strerror(error));
  _exit(error == ENOENT ? NOT_FOUND : NOT_EXECUTABLE);
}

/* The reaper blocks all signals, so a pending one shows that the group has received it. */
static void forward(pid_t command, int signal) {
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, signal);
  bool has_reached_group = sigtimedwait(&one, NULL, &(struct timespec){0, GROUP_SIGNAL_NANOS}) == signal;
  if (command && (!has_reached_group || getpgid(command) != getpgrp())) kill(command, signal);
}

static pid_t reap(pid_t command, int channel) {
  struct command_exit result = {0};
  struct rusage usage;
  for (pid_t child; (child = waitpid(-1, &result.status, WNOHANG)) > 0;) {
    if (child != command) continue;
    getrusage(RUSAGE_CHILDREN, &usage);
    result.cpu_micros = (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * MICROS_PER_SECOND + usage.ru_utime.tv_usec + usage.ru_stime.tv_usec;
    write_all(channel, &result, sizeof result);
    command = 0;
  }
  return command;
}

/* A killed supervisor takes the processes that are away with it, and the others must not go on without their results. */
static void kill_descendants(void) {
  do {
    struct ids tree = {0};
    add_children_of(getpid(), getpid(), &tree);
    for (size_t i = 0; i < tree.count; i++) {
      kill(tree.items[i], SIGSTOP);
      add_children_of(tree.items[i], tree.items[i], &tree);
    }
    EACH(process, tree) kill(*process, SIGKILL);
    CLEAR(tree);
  } while (wait(NULL) > 0);
}

static _Noreturn void run_reaper(char **arguments, const sigset_t *mask, const struct sigaction *on_child, int channel) {
  sigset_t signals;
  sigfillset(&signals);
  sigprocmask(SIG_SETMASK, &signals, NULL);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  pid_t command = fork();
  if (command == 0) {
    sigaction(SIGCHLD, on_child, NULL);
    sigprocmask(SIG_SETMASK, mask, NULL);
    command_execute(arguments);
  }
  if (command < 0) fail("cannot start %s: %s", *arguments, strerror(errno));
  prctl(PR_SET_NAME, "mosd-reaper");
  close_from(0, channel);
  sigemptyset(&signals);
  sigaddset(&signals, SIGCHLD);
  for (struct pollfd events[] = {{channel, POLLIN, 0}, {signalfd(-1, &signals, 0), POLLIN, 0}};;) {
    struct signalfd_siginfo info;
    int signal;
    poll(events, LENGTH(events), -1);
    if (events[1].revents && read(events[1].fd, &info, sizeof info) > 0) command = reap(command, channel);
    if (!events[0].revents) continue;
    if (read(channel, &signal, sizeof signal) != sizeof signal) break;
    forward(command, signal);
  }
  if (command) kill_descendants();
  _exit(0);
}

struct command command_start(char **arguments, const sigset_t *mask) {
  int channel[2];
  struct sigaction on_child;
  sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_DFL}, &on_child);
  pid_t reaper = socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, channel) < 0 ? -1 : fork();
  if (reaper == 0) run_reaper(arguments, mask, &on_child, channel[1]);
  if (reaper < 0) fail("cannot start %s: %s", *arguments, strerror(errno));
  /* The command's readers and writers must notice when it closes its streams. */
  int nothing = open("/dev/null", O_RDWR);
  dup2(nothing, STDIN_FILENO);
  dup2(nothing, STDOUT_FILENO);
  close_from(STDERR_FILENO + 1, channel[0]);
  return (struct command){reaper, channel[0]};
}

void command_forward(struct command command, int signal) { write_all(command.channel, &signal, sizeof signal); }

struct command_exit command_read_exit(struct command command) {
  struct command_exit result;
  return read(command.channel, &result, sizeof result) == sizeof result ? result : (struct command_exit){.status = W_EXITCODE(FAILURE_STATUS, 0)};
}
