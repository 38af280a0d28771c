/* A deputy blocks all signals, so they stay pending until the process has returned. */
#define _GNU_SOURCE
#include "deputy.h"

#include <signal.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <unistd.h>

/* SIGCONT is missing, because it interrupts a traced thread's call even while it is blocked. */
#define IGNORED_BY_DEFAULT (SIGNAL_BIT(SIGCHLD) | SIGNAL_BIT(SIGURG) | SIGNAL_BIT(SIGWINCH))
/* These leave no core dump, so the process's memory does not matter. */
#define FATAL_BY_DEFAULT \
  (SIGNAL_BIT(SIGHUP) | SIGNAL_BIT(SIGINT) | SIGNAL_BIT(SIGPIPE) | SIGNAL_BIT(SIGALRM) | SIGNAL_BIT(SIGTERM) | SIGNAL_BIT(SIGUSR1) | SIGNAL_BIT(SIGUSR2))

enum { PEEK_SIGNALS = 0x4209, DELIVERY_WAIT_MILLIS_MAX = 100 };

struct signals {
  uint64_t for_thread, for_process, caught, ignored;
};

static struct signals read_signals(const struct deputy *deputy) {
  char status[STATUS_BYTES];
  proc_read(deputy->tracee.id, "status", status, sizeof status);
  uint64_t caught = field_of(status, "\nSigCgt:", 16);
  return (struct signals){field_of(status, "\nSigPnd:", 16), field_of(status, "\nShdPnd:", 16), caught,
                          field_of(status, "\nSigIgn:", 16) | (IGNORED_BY_DEFAULT & ~caught)};
}

void signals_read_dispositions(struct deputy *deputy) { deputy->ignored = read_signals(deputy).ignored; }

/* Much faster than /proc. Also true if the thread is no longer stopped, which means that it is being killed. */
static bool may_have_signals(const struct deputy *deputy) {
  siginfo_t info;
  for (uint32_t is_shared = 0; is_shared < 2; is_shared++) {
    struct {
      uint64_t offset;
      uint32_t flags, count;
    } query = {0, is_shared, 1};
    if (ptrace((int)PEEK_SIGNALS, deputy->tracee.id, &query, &info) != 0) return true;
  }
  return false;
}

/* The thread runs only the injected call, so none of the program's code sees the outdated memory. */
static void deliver(struct deputy *deputy, uint64_t signals) {
  tracee_set_mask(&deputy->tracee, ~signals);
  INJECT(&deputy->tracee, SYS_getpid, 0);
  tracee_set_mask(&deputy->tracee, ALL_SIGNALS);
}

bool signals_need_return(struct deputy *deputy) {
  struct user_regs_struct registers;
  if (deputy->tracee.is_dead || !may_have_signals(deputy)) return deputy->tracee.has_received_stop;
  if (!tracee_get_registers(&deputy->tracee, &registers)) return tracee_wait(&deputy->tracee) != STOP_DEAD;
  struct signals signals = read_signals(deputy);
  uint64_t pending = signals.for_thread | signals.for_process, due = pending & ~deputy->blocked;
  uint64_t settled = due & (signals.ignored | (FATAL_BY_DEFAULT & ~signals.caught)) & ~SIGNAL_BIT(SIGCONT);
  if (settled) deliver(deputy, settled);
  /* An idle thread may accept a signal that this one blocks. */
  if (deputy->idle_threads.count) due |= signals.for_process;
  return deputy->tracee.has_received_stop || ((due | (pending & SIGNAL_BIT(SIGCONT))) & ~settled);
}

bool signals_have_pending_handler(struct deputy *deputy) {
  struct signals signals = read_signals(deputy);
  uint64_t due = (signals.for_thread | signals.for_process) & ~deputy->blocked;
  return due && !(due & ~signals.caught) && !deputy->tracee.has_received_stop;
}

void signals_await_delivery(struct deputy *deputy) {
  for (int i = 0; i < DELIVERY_WAIT_MILLIS_MAX && read_signals(deputy).for_process & ~deputy->blocked; i++) usleep(MICROS_PER_MILLI);
}
