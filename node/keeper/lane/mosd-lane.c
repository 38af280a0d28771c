/*
 * mosd-lane -a TITLE -b DIRECTORY [-m EXPORT] -- PROGRAM ARGUMENT...
 *
 * Runs a lane (see lane.c) for tasks that are not live, and so need no sandbox. After a promotion, it stands in for the
 * task as the warden's main process: it forwards signals, executes the command "signal N", and exits with the task's status.
 */
#define _GNU_SOURCE
#include "../live/live.h"
#include "../view/view.h"
#include "lane.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

static struct lane_task task;

static void signal_task(int number) {
  if (!task.has_exited && kill(-task.pid, number) < 0) kill(task.pid, number);
}

/* Other senders reach the task itself, and so does the warden's SIGCONT. */
static void forward_signals(int signals) {
  struct signalfd_siginfo info;
  while (read(signals, &info, sizeof info) == sizeof info)
    if (info.ssi_signo != SIGCONT && info.ssi_signo != SIGCHLD && (pid_t)info.ssi_pid == getppid()) signal_task((int)info.ssi_signo);
}

static _Noreturn void supervise(const sigset_t *all) {
  char command[COMMAND_LINE_BYTES];
  int status, signals = signalfd(-1, all, SFD_CLOEXEC | SFD_NONBLOCK);
  prctl(PR_SET_CHILD_SUBREAPER, 0);
  if (!task.has_exited) set_autogroup_nice(task.pid);
  while (true) {
    forward_signals(signals);
    while (command_descriptor() >= 0 && next_command(command, 0)) continue;
    take_signals(signal_task);
    for (pid_t pid; (pid = lane_reap(&status)) > 0;)
      if (pid == task.pid) task.has_exited = true, task.status = status;
    if (task.has_exited) break;
    struct pollfd polled[] = {{signals, POLLIN, 0}, {command_descriptor(), POLLIN, 0}};
    poll(polled, LENGTH(polled), -1);
  }
  int error = lane_await_exec(&task);
  if (error) reply("refused %d", error);
  lane_report_peak();
  exit_with_status(task.status);
}

int main(int count, char **arguments) {
  int streams[3];
  struct lane lane = {.streams = streams, .wake_fd = -1};
  for (int option; (option = getopt(count, arguments, "+a:b:m:")) > 0;) {
    if (option == 'a') lane.title = optarg;
    if (option == 'b') lane.directory = optarg;
    if (option == 'm') lane.export = optarg;
  }
  if (!lane.title || !lane.directory || optind == count) {
    fprintf(stderr, "mosd-lane: this program is started by mosd; do not run it directly\n");
    return 2;
  }
  lane.argv = arguments + optind;
  hide_arguments(lane.argv);
  for (int fd = 3; fd < 5; fd++) fcntl(fd, F_SETFD, FD_CLOEXEC);
  for (int fd = 0; fd < 3; fd++) streams[fd] = fcntl(fd, F_DUPFD_CLOEXEC, 10);
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, NULL);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  limits_lift();
  task = lane_run(&lane);
  if (task.pid) supervise(&all);
  return 0;
}
