/*
 * Makes a checkpoint invisible to threads that are blocked in a system call.
 *
 * Stopping a thread interrupts its call. CRIU then lets sleeps, polls and futex waits fail with EINTR, and the kernel
 * does the same to epoll_wait and a few others. So every interrupted call is rewound to be issued again, with the
 * remaining time in place of its timeout. docs/adr/0029 explains how that time is found.
 */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"
#include "snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

/* The kernel's internal results of an interrupted call. */
enum { ERESTARTSYS = 512, ERESTARTNOHAND = 514, ERESTART_RESTARTBLOCK = 516 };
enum { SYSCALL_INSTRUCTION_BYTES = 2, TIMEOUTS_BYTES = 16 * PAGE, CLOCK_IDS_MAX = 16 };

#define REGISTER(name) offsetof(struct user_regs_struct, name)

/* The calls whose relative timeout the kernel does not update in place. */
static const struct timed_call {
  long number;
  size_t timeout; /* the register that holds it */
  bool is_millis; /* otherwise it points to a timespec */
} timed_calls[] = {
    {SYS_nanosleep, REGISTER(rdi), false},      {SYS_clock_nanosleep, REGISTER(rdx), false}, {SYS_futex, REGISTER(r10), false},
    {SYS_poll, REGISTER(rdx), true},            {SYS_epoll_wait, REGISTER(r10), true},       {SYS_epoll_pwait, REGISTER(r10), true},
    {SYS_epoll_pwait2, REGISTER(r10), false},   {SYS_rt_sigtimedwait, REGISTER(rdx), false}, {SYS_semtimedop, REGISTER(r10), false},
    {SYS_io_getevents, REGISTER(r8), false},
};

/* A thread that was blocked in a timed call just before the job was stopped. */
struct sleeper {
  pid_t thread;
  long call;
  int cpu;
  int64_t last_ran_ns; /* on the scheduler's clock of that CPU */
  long switches;       /* voluntary context switches so far */
  int64_t elapsed_ns;
};

/* A call that has been rewound. */
struct rewound {
  pid_t thread;
  long call, result; /* the result that interrupts it again if a signal handler is due */
  uint64_t next_instruction;
  size_t pointer_register; /* valid if has_timespec */
  bool has_timespec;
  struct timespec remaining;
  bool holds_signals; /* the thread blocks all signals until the job resumes */
  uint64_t signal_mask; /* its own mask, valid if holds_signals */
};

static LIST(struct sleeper) sleepers;
static LIST(struct rewound) rewound;
static const char *obstacle;

static const struct timed_call *timed_call(long number) {
  for (size_t i = 0; i < LENGTH(timed_calls); i++)
    if (timed_calls[i].number == number) return &timed_calls[i];
  return NULL;
}

static unsigned long long *register_at(struct user_regs_struct *registers, size_t offset) {
  return (unsigned long long *)((char *)registers + offset);
}

/* ---- before the stop: how long has each thread been waiting? ---- */

static const char *value_of(const char *text, const char *name) {
  const char *line = strstr(text, name), *colon = line ? strchr(line, ':') : NULL;
  return colon ? colon + 1 : NULL;
}

static bool read_scheduler_state(pid_t thread, int64_t *last_ran_ns, long *switches) {
  char text[4096];
  read_proc_file(thread, "sched", text, sizeof text);
  const char *start = value_of(text, "\nse.exec_start"), *count = value_of(text, "\nnr_voluntary_switches");
  long long millis, rest;
  if (!start || !count || sscanf(start, "%lld.%lld", &millis, &rest) != 2) return false;
  *last_ran_ns = millis * NANOS_PER_MILLI + rest;
  *switches = atol(count);
  return true;
}

static int last_cpu(pid_t thread) {
  char text[1024];
  read_proc_file(thread, "stat", text, sizeof text);
  const char *field = strrchr(text, ')');
  for (int number = 2; field && number < 39; number++) field = strchr(field + 1, ' ');
  return field ? atoi(field) : -1;
}

/* After an earlier stop signal, the kernel continues a wait in restart_syscall, which hides the original call. */
static long restarted_call(pid_t thread, uint64_t first_argument) {
  char function[128];
  read_proc_file(thread, "wchan", function, sizeof function);
  if (strstr(function, "poll")) return SYS_poll;
  if (strstr(function, "futex")) return SYS_futex;
  if (!*function || *function == '0') return SYS_restart_syscall;
  return first_argument < CLOCK_IDS_MAX ? SYS_clock_nanosleep : SYS_nanosleep;
}

/* Returns the socket option that limits how long this call blocks, or 0. */
static int socket_timeout_option(long call) {
  switch (call) {
    case SYS_read: case SYS_readv: case SYS_recvfrom: case SYS_recvmsg: case SYS_recvmmsg: case SYS_accept: case SYS_accept4:
      return SO_RCVTIMEO;
    case SYS_write: case SYS_writev: case SYS_sendto: case SYS_sendmsg: case SYS_sendmmsg:
      return SO_SNDTIMEO;
    default:
      return 0;
  }
}

static bool has_socket_timeout(pid_t thread, int fd, int option) {
  struct timeval timeout = {0};
  socklen_t size = sizeof timeout;
  int socket = borrow_descriptor((pid_t)status_number(thread, "Tgid", 10), fd);
  if (socket < 0) return false;
  getsockopt(socket, SOL_SOCKET, option, &timeout, &size);
  close(socket);
  return timerisset(&timeout);
}

static int sample_thread(pid_t thread) {
  char text[256];
  long call;
  uint64_t first_argument;
  read_proc_file(thread, "syscall", text, sizeof text);
  if (sscanf(text, "%ld %lx", &call, &first_argument) != 2 || state_of(thread) != 'S') return 0;
  int option = socket_timeout_option(call);
  if (option && has_socket_timeout(thread, (int)first_argument, option))
    obstacle = "the job waits on a socket with a timeout, which a checkpoint would reset";
  if (call == SYS_restart_syscall) call = restarted_call(thread, first_argument);
  if (!timed_call(call)) return 0;
  struct sleeper sleeper = {.thread = thread, .call = call, .cpu = last_cpu(thread)};
  if (read_scheduler_state(thread, &sleeper.last_ran_ns, &sleeper.switches)) *APPEND(sleepers) = sleeper;
  return 0;
}

/* The scheduler's clock differs between CPUs, so this process must run on a CPU to read its clock. Returns 0 on failure. */
static int64_t scheduler_clock(int cpu) {
  cpu_set_t allowed, one;
  int64_t now = 0;
  long switches;
  if (cpu < 0 || cpu >= CPU_SETSIZE || sched_getaffinity(0, sizeof allowed, &allowed) < 0) return 0;
  CPU_ZERO(&one);
  CPU_SET((size_t)cpu, &one);
  if (sched_setaffinity(0, sizeof one, &one) < 0) return 0;
  /* Reading the thread's CPU time brings se.exec_start up to date. */
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &(struct timespec){0});
  read_scheduler_state(getpid(), &now, &switches);
  sched_setaffinity(0, sizeof allowed, &allowed);
  return now;
}

const char *waits_sample(void) {
  CLEAR(sleepers);
  obstacle = NULL;
  each_thread(sample_thread);
  EACH(first, sleepers) {
    if (first->elapsed_ns) continue;
    int64_t now = scheduler_clock(first->cpu);
    EACH(sleeper, sleepers) {
      if (sleeper->cpu == first->cpu) sleeper->elapsed_ns = sleeper->last_ran_ns && now > sleeper->last_ran_ns ? now - sleeper->last_ran_ns : 1;
    }
  }
  return obstacle;
}

/* ---- after the stop: rewind the calls ---- */

/* Returns the thread's sample if the stop is all that woke it since. Attaching with ptrace would spoil this test. */
static const struct sleeper *sample_of(pid_t thread) {
  int64_t last_ran_ns;
  long switches;
  EACH(sleeper, sleepers) {
    if (sleeper->thread == thread)
      return read_scheduler_state(thread, &last_ran_ns, &switches) && switches == sleeper->switches + 1 ? sleeper : NULL;
  }
  return NULL;
}

static bool is_interrupted(long call, long result) {
  if (result == -EINTR) return timed_call(call) || socket_timeout_option(call) || call == SYS_semop;
  return call >= 0 && (result == -ERESTARTSYS || result == -ERESTARTNOHAND || result == -ERESTART_RESTARTBLOCK);
}

static bool has_relative_timeout(long call, const struct user_regs_struct *registers) {
  if (call == SYS_futex) return ((int)registers->rsi & FUTEX_CMD_MASK) == FUTEX_WAIT;
  return call != SYS_clock_nanosleep || !(registers->rsi & TIMER_ABSTIME);
}

static void require_elapsed_time(void) {
  if (access("/proc/self/sched", R_OK) < 0) obstacle = "this kernel does not show how long the job has been waiting (CONFIG_SCHED_DEBUG)";
}

static void shorten_timeout(struct rewound *call, struct user_regs_struct *registers, int64_t elapsed_ns) {
  const struct timed_call *timed = timed_call(call->call);
  if (!timed || !has_relative_timeout(call->call, registers)) return;
  unsigned long long *timeout = register_at(registers, timed->timeout);
  if (timed->is_millis) {
    int64_t millis = (int)*timeout, elapsed = elapsed_ns / NANOS_PER_MILLI;
    if (millis <= 0) return;
    require_elapsed_time();
    *timeout = millis > elapsed ? (uint64_t)(millis - elapsed) : 0;
    return;
  }
  call->pointer_register = timed->timeout;
  /* A sleep that passed a second timespec has received its remaining time from the kernel. */
  uint64_t reported = call->call == SYS_nanosleep ? registers->rsi : call->call == SYS_clock_nanosleep ? registers->r10 : 0;
  if (reported) {
    call->has_timespec = reported != *timeout && read_memory(call->thread, reported, &call->remaining, sizeof call->remaining);
    return;
  }
  bool counts_cpu_time = call->call == SYS_clock_nanosleep && ((int)registers->rdi == CLOCK_PROCESS_CPUTIME_ID || (int)registers->rdi < 0);
  struct timespec requested;
  if (counts_cpu_time || !*timeout) return;
  require_elapsed_time();
  if (!elapsed_ns || !read_memory(call->thread, *timeout, &requested, sizeof requested)) return;
  int64_t remaining = nanos(requested) > elapsed_ns ? nanos(requested) - elapsed_ns : 0;
  call->remaining = (struct timespec){remaining / NANOS_PER_SECOND, remaining % NANOS_PER_SECOND};
  call->has_timespec = true;
}

static void rewind_call(pid_t thread, struct user_regs_struct *registers, const struct sleeper *sample) {
  long number = (long)registers->orig_rax, result = (long)registers->rax;
  if (!is_interrupted(number, result)) return;
  if (number == SYS_restart_syscall && !sample) {
    obstacle = "the job is in a timed wait whose remaining time cannot be determined";
    return;
  }
  struct rewound *call = APPEND(rewound);
  *call = (struct rewound){
      .thread = thread,
      .call = number == SYS_restart_syscall ? sample->call : number,
      .result = result == -ERESTARTSYS ? result : -ERESTARTNOHAND,
      .next_instruction = registers->rip,
  };
  shorten_timeout(call, registers, sample ? sample->elapsed_ns : 0);
  registers->rax = (uint64_t)call->call;
  registers->rip -= SYSCALL_INSTRUCTION_BYTES;
  registers->orig_rax = -1ul; /* The kernel must not restart the call as well. */
  ptrace(PTRACE_SETREGS, thread, 0, registers);
  /* Reading and writing the mask undoes the temporary one of sigsuspend or ppoll, which the repeated call sets again. */
  uint64_t mask;
  if (ptrace(PTRACE_GETSIGMASK, thread, sizeof mask, &mask) == 0) ptrace(PTRACE_SETSIGMASK, thread, sizeof mask, &mask);
}

static int rewind_thread(pid_t thread) {
  struct user_regs_struct registers;
  if (state_of(thread) != 'T') return 0;
  const struct sleeper *sample = sample_of(thread);
  if (attach(thread, 0) && ptrace(PTRACE_GETREGS, thread, 0, &registers) == 0) rewind_call(thread, &registers, sample);
  detach(thread);
  return 0;
}

/* The mapping holds a process's shortened timeouts. Later checkpoints find it again by the file's name. */
static uint64_t map_timeouts(struct remote *remote) {
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/timeouts", layout.replacements);
  uint64_t known = find_mapping(remote->thread, path, NULL);
  if (known) return known;
  mkdir(layout.replacements, 0700);
  int file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
  bool exists = file >= 0 && ftruncate(file, TIMEOUTS_BYTES) == 0;
  if (file >= 0) close(file);
  long fd = exists ? remote_open(remote, path, O_RDONLY | O_CLOEXEC) : -1;
  if (fd < 0) return 0;
  long address = REMOTE_CALL(remote, SYS_mmap, 0, TIMEOUTS_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE, fd);
  REMOTE_CALL(remote, SYS_close, fd);
  return address < 0 ? 0 : (uint64_t)address;
}

/* The program's own timespec may be constant or used again, so the call gets a pointer to a copy. */
static bool pass_remaining_time(const struct rewound *call, size_t slot) {
  struct remote remote;
  if ((slot + 1) * sizeof call->remaining > TIMEOUTS_BYTES || !remote_begin(&remote, call->thread)) return false;
  uint64_t timeouts = map_timeouts(&remote), address = timeouts + slot * sizeof call->remaining;
  bool is_passed = timeouts && write_memory(call->thread, address, &call->remaining, sizeof call->remaining);
  if (is_passed) *register_at(&remote.registers, call->pointer_register) = address;
  remote_end(&remote);
  return is_passed;
}

const char *waits_rewind(void) {
  obstacle = NULL;
  each_thread(rewind_thread);
  /* This is a second pass, because the first one reads the slots that earlier checkpoints filled. */
  size_t slot = 0;
  EACH(call, rewound) {
    if (call->has_timespec && !pass_remaining_time(call, slot++)) obstacle = "cannot save the remaining time of a sleep or timed wait";
  }
  CLEAR(sleepers);
  return obstacle;
}

/* ---- before the dump, and before the job resumes ---- */

void waits_write_notes(FILE *notes) {
  EACH(call, rewound) {
    fprintf(notes, "call %d %ld %ld %lx", call->thread, call->call, call->result, call->next_instruction);
    if (call->holds_signals) fprintf(notes, " %lx", call->signal_mask);
    fputc('\n', notes);
  }
}

void waits_read_note(const char *words) {
  struct rewound call = {0};
  int fields = sscanf(words, "%d %ld %ld %lx %lx", &call.thread, &call.call, &call.result, &call.next_instruction, &call.signal_mask);
  call.holds_signals = fields == 5;
  if (fields >= 4) *APPEND(rewound) = call;
}

/* The stop itself causes SIGCHLD and SIGCONT, so these do not count. */
static bool has_handler_due(pid_t thread) {
  uint64_t pending = status_number(thread, "SigPnd", 16) | status_number(thread, "ShdPnd", 16);
  pending &= ~(SIGNAL_BIT(SIGCHLD) | SIGNAL_BIT(SIGCONT));
  return pending && (pending & ~status_number(thread, "SigBlk", 16) & status_number(thread, "SigCgt", 16));
}

/* A restored thread would otherwise enter the handler before it stops, and repeat its call afterwards. */
void waits_hold_signals(void) {
  EACH(call, rewound) {
    uint64_t all = ~0ul;
    if (!has_handler_due(call->thread)) continue;
    call->holds_signals = attach(call->thread, 0) && ptrace(PTRACE_GETSIGMASK, call->thread, sizeof all, &call->signal_mask) == 0 &&
                          ptrace(PTRACE_SETSIGMASK, call->thread, sizeof all, &all) == 0;
    detach(call->thread);
  }
}

/* A signal that arrived during the checkpoint must still interrupt the call: a program in pause() would miss it otherwise. */
void waits_prepare_resume(void) {
  EACH(call, rewound) {
    struct user_regs_struct registers;
    if (!call->holds_signals && !has_handler_due(call->thread)) continue;
    bool is_attached = attach(call->thread, 0);
    if (call->holds_signals) ptrace(PTRACE_SETSIGMASK, call->thread, sizeof call->signal_mask, &call->signal_mask);
    if (is_attached && ptrace(PTRACE_GETREGS, call->thread, 0, &registers) == 0 &&
        registers.rip + SYSCALL_INSTRUCTION_BYTES == call->next_instruction && (long)registers.rax == call->call) {
      registers.rip = call->next_instruction;
      registers.orig_rax = (uint64_t)call->call;
      registers.rax = (uint64_t)call->result;
      ptrace(PTRACE_SETREGS, call->thread, 0, &registers);
    }
    detach(call->thread);
  }
  CLEAR(rewound);
}
