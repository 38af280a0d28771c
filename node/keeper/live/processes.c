/*
 * Stops and resumes the job's processes.
 *
 * CRIU needs each process stopped by exactly one signal, and can fail if a second one is pending. So each process is
 * signalled once. A process that was already stopped, or about to stop, is neither signalled nor resumed.
 */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"

#include <fcntl.h>
#include <linux/kcmp.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

/* About two seconds in all. A thread in an uninterruptible call does not stop. */
enum { QUICK_POLLS = 20, POLLS_MAX = 2000 };

static int count_pending_signals_of(pid_t thread) {
  uint64_t pending = status_number(thread, "SigPnd", 16) | status_number(thread, "ShdPnd", 16);
  return __builtin_popcountll(pending & ~(SIGNAL_BIT(SIGCHLD) | SIGNAL_BIT(SIGCONT) | SIGNAL_BIT(SIGSTOP)));
}

int count_pending_signals(void) { return each_thread(count_pending_signals_of); }

static int is_running(pid_t thread) { return !strchr("TtZX", state_of(thread)); }

/* A child between vfork and exec must keep running, because its parent cannot stop until then. */
static bool shares_memory_with_parent(pid_t pid) { return syscall(SYS_kcmp, pid, parent_of(pid), KCMP_VM, 0, 0) == 0; }

static int is_stopped(pid_t thread) { return state_of(thread) == 'T'; }

/* The pending signal is read first, because a process takes it and stops in one step. */
static bool is_stopping(pid_t pid) { return (status_number(pid, "ShdPnd", 16) & SIGNAL_BIT(SIGSTOP)) || each_thread_of(pid, is_stopped); }

static struct stopped *signalled;

/* Children that someone else stopped between vfork and exec. They run until the exec, and then stay stopped. */
static struct stopped released;

static bool includes(const struct stopped *processes, pid_t pid) {
  EACH(known, processes->pids) {
    if (*known == pid) return true;
  }
  return false;
}

static int request_stop(pid_t pid) {
  if (shares_memory_with_parent(pid) && each_thread_of(parent_of(pid), is_running) && is_stopping(pid)) {
    *APPEND(released.pids) = pid;
    kill(pid, SIGCONT);
    return 1;
  }
  if (!each_thread_of(pid, is_running)) return 0;
  if (includes(signalled, pid) || shares_memory_with_parent(pid) || is_stopping(pid)) return 1;
  if (!includes(&released, pid)) *APPEND(signalled->pids) = pid;
  kill(pid, SIGSTOP);
  return 1;
}

/* Sleeps between two polls. Returns false when the time is up. */
static bool pause_poll(int poll) {
  usleep(poll < QUICK_POLLS ? 100 : 1000);
  return poll < POLLS_MAX;
}

/* A pass can miss a child that is forked or orphaned meanwhile, so two in a row must find everything stopped. */
bool stop_all(struct stopped *stopped) {
  signalled = stopped;
  bool has_time = true;
  for (int poll = 0; has_time && (each_process(request_stop) || each_process(request_stop)); poll++) has_time = pause_poll(poll);
  EACH(pid, released.pids) {
    if (!has_time && is_in_job(*pid) && !is_stopping(*pid)) kill(*pid, SIGSTOP);
  }
  CLEAR(released.pids);
  return has_time;
}

static bool await_stop_of(pid_t pid) {
  for (int poll = 0; each_thread_of(pid, is_running); poll++)
    if (!pause_poll(poll)) return false;
  return true;
}

bool await_stop(void) {
  for (int poll = 0; each_thread(is_running); poll++)
    if (!pause_poll(poll)) return false;
  return true;
}

/* src/tree.c recognizes the supervisor by this name and by its normal one. */
void announce_hold(void) { prctl(PR_SET_NAME, "mosd-live:hold"); }

static int discard_stop_signal_of(pid_t pid) {
  struct remote remote;
  if (!(status_number(pid, "ShdPnd", 16) & SIGNAL_BIT(SIGSTOP)) || !remote_begin(&remote, pid)) return 0;
  REMOTE_CALL(&remote, SYS_getpid, 0); /* Any remote call swallows the signal. */
  remote_end(&remote);
  return 0;
}

void discard_stop_signals(void) { each_process(discard_stop_signal_of); }

static pid_t resuming;

static int hold_other_thread(pid_t thread) { return thread != resuming && attach(thread, 0); }

static int release_other_thread(pid_t thread) {
  if (thread != resuming) detach(thread);
  return 0;
}

/* Consumes the SIGCONT before any thread runs, so that the program's handler does not see a signal it never got. */
static bool resume_silently(pid_t pid) {
  struct remote remote;
  if (!(status_number(pid, "SigCgt", 16) & SIGNAL_BIT(SIGCONT)) || !await_stop_of(pid) || !remote_begin(&remote, pid)) return false;
  resuming = pid;
  each_thread_of(pid, hold_other_thread);
  kill(pid, SIGCONT);
  struct {
    uint64_t set;
    struct timespec no_wait;
  } arguments = {SIGNAL_BIT(SIGCONT), {0, 0}};
  long set = remote_argument(&remote, &arguments, sizeof arguments);
  if (set) REMOTE_CALL(&remote, SYS_rt_sigtimedwait, set, 0, set + (long)sizeof arguments.set, sizeof arguments.set);
  remote_end(&remote);
  each_thread_of(pid, release_other_thread);
  return true;
}

/* Children resume first, so that a parent that waits with WUNTRACED does not find them stopped. */
void resume_all(struct stopped *stopped) {
  waits_prepare_resume();
  prctl(PR_SET_NAME, "mosd-live");
  for (size_t i = stopped->pids.count; i-- > 0;)
    if (!resume_silently(stopped->pids.items[i])) kill(stopped->pids.items[i], SIGCONT);
  CLEAR(stopped->pids);
}
