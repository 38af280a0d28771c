#define _GNU_SOURCE
#include "supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

/* The interval grows so that sampling takes at most a hundredth of a core. */
enum { CENSUS_MICROS = 50000, FORCED_CENSUS_MICROS = 10000, CENSUS_COST_FACTOR = 100, KILL_DELAY_MICROS = 5 * MICROS_PER_SECOND };
/* A command that has hardly run, such as a mistyped one, gets no closing line. */
enum { SUMMARY_MICROS_MIN = 100000 };
enum { GETRANDOM = 318, GET_SYSCALL_INFO = 0x420e, FORCED_SLOTS_MAX = 8 };

static const int FORWARDED_SIGNALS[] = {SIGHUP, SIGINT, SIGQUIT, SIGABRT, SIGUSR1, SIGUSR2, SIGALRM, SIGTERM, SIGTSTP, SIGCONT, SIGWINCH};

static struct command command;
static char **broker_arguments;
static uint8_t key[TLS_KEY_BYTES];
static int listener = -1;
static bool is_forced, has_broker;
static struct demand requested;
static int64_t kill_at_micros; /* 0 unless a process has been lost */

/* Traces a child's system call. Returns the problem, or NULL. */
static const char *check_tracing(void) {
  char info[8], children[64];
  int status;
  pid_t child = fork();
  if (child == 0) {
    pause();
    _exit(0);
  }
  bool is_traced = child > 0 && ptrace(PTRACE_SEIZE, child, 0, 0) == 0 && ptrace(PTRACE_INTERRUPT, child, 0, 0) == 0 && waitpid(child, &status, 0) == child;
  bool is_recent = is_traced && ptrace((int)GET_SYSCALL_INFO, child, sizeof info, info) > 0;
  if (child > 0) kill(child, SIGKILL);
  if (child > 0) waitpid(child, &status, 0);
  if (!is_traced) return "this system forbids tracing processes; see 'sysctl kernel.yama.ptrace_scope'";
  snprintf(children, sizeof children, "/proc/self/task/%d/children", getpid());
  return !is_recent ? "Linux is older than 5.3" : access(children, R_OK) < 0 ? "the kernel does not list a process's children" : NULL;
}

static void set_problem(const char *text) {
  lock_state();
  summary_set_problem(text);
  unlock_state();
}

/* A command that never needs a slot loads no library and contacts no node. */
static void start_broker(void) {
  has_broker = true;
  const char *problem = syscall(GETRANDOM, key, sizeof key, 0) == sizeof key ? tls_load(key) : "there are no random numbers for a key";
  if (problem) set_problem(problem);
  else broker_start(broker_arguments);
}

static void listen_at(const char *address) {
  char text[2 * sizeof key + 1];
  unsigned port;
  listener = pool_listen(address, key, is_forced, &port);
  if (listener < 0) set_problem("it could not listen for connections");
  else broker_send("listen %u %s", port, format_hex(key, sizeof key, text));
}

static void read_broker(void) {
  for (char *line; (line = broker_read());) {
    const char *rest = line + strcspn(line, " ") + (strchr(line, ' ') != NULL);
    if (has_prefix(line, "address ") && listener < 0) listen_at(rest);
    if (has_prefix(line, "problem ")) set_problem(rest);
    lock_state();
    if (has_prefix(line, "job ")) summary_set_job(rest);
    unlock_state();
  }
}

/* An idle slot that does not suit the waiting processes ends at once, so it counts towards the demand. */
static void request_slots(struct demand demand, struct pool_status pool) {
  struct demand total = {MIN(MAX(pool.slots, pool.visits + demand.slots), is_forced ? FORCED_SLOTS_MAX : SLOTS_MAX), demand.memory_bytes};
  if (!demand.slots) total.memory_bytes = requested.memory_bytes;
  if (total.slots && !has_broker) start_broker();
  if (listener < 0 || (total.slots == requested.slots && total.memory_bytes == requested.memory_bytes)) return;
  broker_send("slots %d %" PRIu64, total.slots, total.memory_bytes / MIB);
  requested = total;
}

/* The command would otherwise wait for the lost process's results, or go on without them. */
static void end_after_failure(void) {
  lock_state();
  if (!kill_at_micros || now_micros() > kill_at_micros) census_signal_all(kill_at_micros ? SIGKILL : SIGTERM);
  unlock_state();
  if (!kill_at_micros) kill_at_micros = now_micros() + KILL_DELAY_MICROS;
}

/* Returns the time of the next census. */
static int64_t take_census(void) {
  int64_t start_cpu = thread_cpu_micros();
  lock_state();
  struct demand demand = census_take(command.reaper);
  unlock_state();
  int64_t cost = thread_cpu_micros() - start_cpu;
  struct pool_status pool = pool_status();
  request_slots(demand, pool);
  if (pool.has_failed) end_after_failure();
  return now_micros() + (is_forced ? FORCED_CENSUS_MICROS : MAX(cost * CENSUS_COST_FACTOR, (int64_t)CENSUS_MICROS));
}

static void recall_all(void) {
  pool_pause(true);
  request_slots((struct demand){0}, (struct pool_status){0});
  while (pool_status().visits) usleep(MICROS_PER_MILLI);
}

static void raise_unblocked(int number) {
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, number);
  raise(number);
  sigprocmask(SIG_UNBLOCK, &one, NULL);
  sigprocmask(SIG_BLOCK, &one, NULL);
}

/* A stopped command holds no slots. */
static void handle_signal(int signals) {
  struct signalfd_siginfo info;
  if (read(signals, &info, sizeof info) != sizeof info) return;
  command_forward(command, (int)info.ssi_signo);
  if (info.ssi_signo != SIGTSTP) return;
  recall_all();
  sigset_t pending;
  if (sigpending(&pending) == 0 && !sigismember(&pending, SIGCONT)) raise_unblocked(SIGTSTP);
  pool_pause(false);
}

static struct command_exit await_exit(int signals) {
  for (int64_t next_census = now_micros() + (is_forced ? 0 : CENSUS_MICROS);;) {
    struct pollfd events[] = {{command.channel, POLLIN, 0}, {signals, POLLIN, 0}, {broker_output(), POLLIN, 0}, {listener, POLLIN, 0}};
    poll(events, LENGTH(events), (int)(MAX(next_census - now_micros(), 0) / MICROS_PER_MILLI) + 1);
    if (events[0].revents) return command_read_exit(command);
    if (events[1].revents) handle_signal(signals);
    if (events[2].revents) read_broker();
    if (events[3].revents) pool_accept(listener);
    if (now_micros() >= next_census) next_census = take_census();
  }
}

static _Noreturn void exit_like(int status) {
  if (WIFSIGNALED(status)) {
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    prctl(PR_SET_DUMPABLE, 0);
    signal(WTERMSIG(status), SIG_DFL);
    raise_unblocked(WTERMSIG(status));
  }
  _exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
}

/* Returns the descriptor that reports the signals to forward. */
static int start_command(char **arguments) {
  sigset_t signals, original;
  sigemptyset(&signals);
  for (size_t i = 0; i < LENGTH(FORWARDED_SIGNALS); i++) sigaddset(&signals, FORWARDED_SIGNALS[i]);
  for (int signal = SIGRTMIN; signal <= SIGRTMAX; signal++) sigaddset(&signals, signal);
  sigprocmask(SIG_BLOCK, &signals, &original);
  command = command_start(arguments, &original);
  /* The kernel announces a broken lease with SIGIO. */
  signal(SIGIO, SIG_IGN);
  signal(SIGPIPE, SIG_IGN);
  return signalfd(-1, &signals, SFD_CLOEXEC);
}

void supervise(char **broker, char **arguments) {
  const char *problem = check_tracing();
  if (problem) {
    report("running everything on this machine, because %s", problem);
    command_execute(arguments);
  }
  broker_arguments = broker;
  is_forced = getenv("MOSEY_SPREAD_FORCE") != NULL;
  cpu_hide_avx512_from_glibc();
  int signals = start_command(arguments);
  prctl(PR_SET_NAME, "mosrun");
  raise_descriptor_limit();
  cpu_local();
  census_set_up(is_forced);
  struct command_exit result = await_exit(signals);
  /* The command's background processes continue without this one. */
  recall_all();
  broker_stop();
  if (pool_status().has_failed) _exit(FAILURE_STATUS);
  lock_state();
  if (has_broker || result.cpu_micros >= SUMMARY_MICROS_MIN) summary_print(result.cpu_micros);
  exit_like(result.status);
}
