/* A lane runs short tasks of one array, one after the other, in surroundings that are set up once. lane.c has the protocol. */
#ifndef MOSEY_LANE_H
#define MOSEY_LANE_H

#include <poll.h>
#include <stdbool.h>
#include <sys/types.h>

struct lane {
  char *title;           /* an argument of this process, which is overwritten with the current attempt */
  const char *directory; /* the lane's own, for the file "results" */
  const char *export;    /* a directory on the mount of the home's files, or NULL */
  const char *guard;     /* runs each task's program, or NULL */
  char **argv;           /* for tasks that bring none */
  int *streams;          /* the warden's three, which a promotion replaces with the task's */
  int wake_fd;           /* becomes readable if the lane must end, or -1 */
  /* Both can be NULL. The first may change the task's arguments. */
  void (*before_task)(char **argv);
  const char *temporary; /* a directory in which tasks may create files, provided that they remove them */
};

/* The task that has taken the lane over. */
struct lane_task {
  pid_t pid;    /* 0 if the lane has ended without a promotion */
  int error_fd; /* delivers the errno of a failed exec */
  bool has_exited;
  int status;
};

/* lane.c */

/* Runs batches until a task is promoted or the lane ends. The caller is a subreaper, and has blocked all signals. */
struct lane_task lane_run(const struct lane *lane);
/* Waits for the promoted task's exec. Returns 0 or an errno. */
int lane_await_exec(const struct lane_task *task);
/* Like waitpid(-1, status, WNOHANG), and adds the child to the current task's usage. */
pid_t lane_reap(int *status);
/* After a promotion, reports the task's own peak memory, because the warden's figure includes the earlier tasks. */
void lane_report_peak(void);
/* Gives up this process's copies of stdout and stderr, which would look like a task's leftovers. */
void lane_drop_output(void);

/* traces.c: observes whether a task has changed anything that its successor would see */

/* Watches a directory tree, except the directory that is skipped, which can be NULL. */
void traces_watch(const char *directory, const char *skipped);
/* Adds the lane's directories and its mount table. Returns false if any watch has failed. */
bool traces_begin(const struct lane *lane);
bool traces_exist(void);
void traces_end(void);

#endif
