/*
 * mosd-step is srun inside a job. It takes srun's arguments, waits for the step's share of the job's resources, runs the
 * tasks and exits with their highest status. The tasks are its children, so they share the job's user, limits,
 * accounting and mounts.
 *
 *   batch script -- mosd-step -+- task 0, task 1, ...
 *                              +- relay       if tasks share or label a stream (relay.c)
 *                              +- mosd-pmix   if the tasks may need it (pmix.c)
 *
 * On each other node of the step, a child of the job's agent (agent.c) has the same tree. It reports to srun, which
 * serves PMI for all tasks and decides when the step has failed.
 *
 * The process of a running step is named "srun:ID", by which the daemon and the warden find it.
 *
 * Each task has its own process group, so a signal to the script's group reaches it once, through this process. On a
 * terminal, the tasks stay in srun's group instead, where they can read input and the shell's job control applies.
 */
#define _GNU_SOURCE
#include "../src/keeper.h"
#include "step.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
  TERMINATION_GRACE_MS = 30000, /* between SIGTERM and SIGKILL at the time limit */
  UNFINALIZED_GRACE_MS = 30000, /* for the other ranks, after one has exited without MPI_Finalize */
  LEFTOVER_GRACE_MS = 100,      /* for processes that outlive their task, such as a tee */
  BUSY_LEFTOVER_GRACE_MS = 1000,
  LEFTOVER_POLL_MS = 5,
  PMIX_EXIT_TIMEOUT_MS = 2000,
  JOB_POLL_MS = 100,
  POLL_MS_MAX = 3600000,
  SIGNAL_STATUS_BASE = 128,
};
enum { RELAY, PMIX_SERVER, HELPER_COUNT };

static const int FORWARDED_SIGNALS[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGURG, SIGXCPU, SIGCONT, SIGWINCH};

static struct plan plan;
static struct step step;
static struct task *tasks;
static long running_count, remote_count; /* the tasks that have not exited, and the other nodes that have not finished */
static pid_t helpers[HELPER_COUNT]; /* 0: not running */
static int pmix_server = -1;
static bool has_terminal, is_killed;
static int64_t limit_due, kill_due; /* 0: not scheduled */
static long unfinalized_rank = -1;  /* the rank whose exit without MPI_Finalize has set kill_due, or -1 */
static int failure_status;          /* the exit status if no task has failed by itself */

static int shell_status(int status) { return WIFSIGNALED(status) ? SIGNAL_STATUS_BASE + WTERMSIG(status) : WEXITSTATUS(status); }

/* In srun, returns the connection to another node that has not finished, or -1. */
static int connection_to(const struct share *share) { return share != step.local && share->channels ? share->channels[CHANNEL_MESSAGES] : -1; }

static void send_to_nodes(enum message_type type, int value) {
  for (long index = 0; index < step.share_count; index++) message_send(connection_to(&step.shares[index]), (struct message){.type = type, .value = value}, NULL);
}

/* When the job is cancelled, a node gets SIGTERM from both srun and its daemon. The tasks get it from the first only. */
static void signal_tasks(int number, bool is_from_srun) {
  static bool has_terminated[2];
  if (number == SIGTERM && has_terminated[!is_from_srun]) return;
  has_terminated[is_from_srun] |= number == SIGTERM;
  for (long rank = 0; rank < plan.tasks; rank++)
    if (tasks[rank].pid && kill(-tasks[rank].pid, number) < 0) kill(tasks[rank].pid, number);
}

static void report_termination(const char *reason, int status) {
  fprintf(stderr, "srun: error: terminating step %s.%ld: %s\n", variable_or("SLURM_JOB_ID", ""), step.id, reason);
  failure_status = status;
}

static void kill_step(const char *reason, int status) {
  if (is_killed || running_count == 0) return;
  is_killed = true;
  for (long rank = 0; rank < plan.tasks; rank++) tasks[rank].was_killed = tasks[rank].is_running;
  send_to_nodes(MESSAGE_KILL, 0);
  tree_kill(getpid(), helpers, HELPER_COUNT);
  report_termination(reason, status);
}

static void on_task_exit(long rank, int status) {
  if (!tasks[rank].is_running) return;
  tasks[rank].pid = 0;
  tasks[rank].is_running = false;
  tasks[rank].status = status;
  running_count--;
  if (plan.straggler_seconds && !kill_due && step.upstream < 0) kill_due = now_ms() + plan.straggler_seconds * 1000;
}

/* Handles a message from a PMIx server or another node, or passes it on to srun. */
static void on_report(struct message message, const char *payload) {
  struct task *task = message.rank < plan.tasks ? &tasks[message.rank] : NULL;
  if (step.upstream >= 0) {
    message_send(step.upstream, message, payload);
  } else if (message.type == MESSAGE_FENCE) {
    pmix_add_to_fence(&step, pmix_server, payload, message.size);
  } else if (message.type == MESSAGE_EXIT && task) {
    on_task_exit(message.rank, message.value);
  } else if (message.type == MESSAGE_MPI && task && task->mpi != MPI_ABORTED) {
    task->mpi = message.state;
    task->abort_status = message.value;
  }
}

static void read_pmix_server(void) {
  for (struct message message; message_is_waiting(pmix_server);) {
    char *payload = message_receive(pmix_server, &message);
    if (payload) on_report(message, payload);
    else pmix_server = -1;
    free(payload);
  }
}

static void read_node(struct share *share) {
  struct message message;
  char *payload = message_receive(connection_to(share), &message);
  if (payload && message.type != MESSAGE_DONE) {
    on_report(message, payload);
  } else {
    if (!payload) kill_step(format("%s has stopped its tasks; if no reason is shown, run 'mosq why %s'", share->name, variable_or("MOSEY_ID", "ID")), STATUS_FAILED);
    if ((!payload || message.value) && !failure_status) failure_status = STATUS_FAILED;
    for (long i = 0; i < share->tasks; i++) on_task_exit(share->ranks[i], 0);
    shutdown(connection_to(share), SHUT_RDWR);
    share->channels[CHANNEL_MESSAGES] = -1;
    remote_count--;
  }
  free(payload);
}

/* Returns false if srun is gone. */
static bool read_srun(void) {
  struct message message;
  char *payload = message_receive(step.upstream, &message);
  if (!payload || message.type == MESSAGE_KILL) tree_kill(getpid(), helpers, HELPER_COUNT);
  if (!payload) return false;
  if (message.type == MESSAGE_SIGNAL) signal_tasks(message.value, true);
  if (message.type == MESSAGE_FENCE) message_send(pmix_server, message, payload);
  free(payload);
  return true;
}

static void on_child_exit(pid_t pid, int status) {
  if (pid == helpers[RELAY] && status) failure_status = STATUS_FAILED;
  for (int i = 0; i < HELPER_COUNT; i++)
    if (helpers[i] == pid) helpers[i] = 0;
  for (long rank = 0; rank < plan.tasks; rank++) {
    if (tasks[rank].pid != pid) continue;
    read_pmix_server(); /* srun must learn of MPI_Finalize before the exit */
    on_task_exit(rank, status);
    message_send(step.upstream, (struct message){.type = MESSAGE_EXIT, .rank = (uint32_t)rank, .value = status}, NULL);
  }
}

/* Returns true if any child is left. */
static bool reap(void) {
  int status;
  pid_t pid;
  while ((pid = waitpid(-1, &status, WNOHANG)) > 0) on_child_exit(pid, status);
  return pid == 0;
}

/* The other ranks of an MPI program would wait forever for one that has exited early. */
static void check_failures(void) {
  bool uses_mpi = false;
  for (long rank = 0; rank < plan.tasks; rank++) uses_mpi |= tasks[rank].mpi == MPI_INITIALIZED;
  for (long rank = 0; rank < plan.tasks && !is_killed; rank++) {
    const struct task *task = &tasks[rank];
    if (task->mpi == MPI_ABORTED)
      kill_step(format("task %ld aborted the MPI program", rank), task->abort_status & 255 ? task->abort_status & 255 : STATUS_FAILED);
    else if (task->status && (plan.kills_on_failure || (uses_mpi && task->mpi != MPI_FINALIZED)))
      kill_step(format("task %ld failed", rank), STATUS_FAILED);
    else if (!task->is_running && uses_mpi && task->mpi == MPI_UNUSED)
      kill_step(format("task %ld exited without joining the MPI program; use --mpi=none for independent tasks", rank), STATUS_FAILED);
  }
}

/*
 * A rank that exits with 0 but without MPI_Finalize may have left the others waiting, or the program may never call it.
 * Waiting ranks spin, so they look like working ones, and only a timeout separates the cases. --wait replaces it.
 */
static void check_unfinalized(void) {
  for (long rank = 0; rank < plan.tasks && !kill_due && !is_killed; rank++) {
    if (tasks[rank].is_running || tasks[rank].mpi != MPI_INITIALIZED) continue;
    unfinalized_rank = rank;
    kill_due = now_ms() + UNFINALIZED_GRACE_MS;
  }
}

static void run_timers(void) {
  int64_t now = now_ms();
  if (beside_has_lost_job()) kill_step("the job has ended or left this node", SIGNAL_STATUS_BASE + SIGKILL);
  if (limit_due && now >= limit_due && running_count > 0) {
    limit_due = 0;
    if (!kill_due || kill_due > now + TERMINATION_GRACE_MS) kill_due = now + TERMINATION_GRACE_MS;
    signal_tasks(SIGTERM, false);
    send_to_nodes(MESSAGE_SIGNAL, SIGTERM);
    report_termination("CANCELLED DUE TO TIME LIMIT", SIGNAL_STATUS_BASE + SIGTERM);
  }
  if (kill_due && now >= kill_due) {
    kill_due = 0;
    if (unfinalized_rank >= 0)
      kill_step(format("task %ld exited without calling MPI_Finalize; use --wait=SECONDS if the other tasks need more than %d s to finish",
                       unfinalized_rank, UNFINALIZED_GRACE_MS / 1000), STATUS_FAILED);
    else
      kill_step("the remaining tasks did not exit in time", SIGNAL_STATUS_BASE + SIGKILL);
  }
}

static int timeout_ms(void) {
  if (beside_is_watching()) return JOB_POLL_MS;
  int64_t due = kill_due && (!limit_due || kill_due < limit_due) ? kill_due : limit_due, remaining = due - now_ms();
  return !due ? -1 : remaining < 0 ? 0 : remaining > POLL_MS_MAX ? POLL_MS_MAX : (int)remaining;
}

static int open_signals(void) {
  sigset_t mask;
  struct sigaction hangup;
  sigemptyset(&mask);
  for (size_t i = 0; i < sizeof FORWARDED_SIGNALS / sizeof *FORWARDED_SIGNALS; i++) sigaddset(&mask, FORWARDED_SIGNALS[i]);
  for (int number = SIGRTMIN; number <= SIGRTMAX; number++) sigaddset(&mask, number);
  if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler == SIG_IGN) sigdelset(&mask, SIGHUP); /* nohup */
  sigaddset(&mask, SIGCHLD);
  int fd = signalfd(-1, &mask, SFD_NONBLOCK | SFD_CLOEXEC);
  if (fd < 0) fail("signalfd: %m");
  sigaddset(&mask, SIGPIPE);
  sigprocmask(SIG_BLOCK, &mask, NULL);
  return fd;
}

static void read_signals(int signals) {
  struct signalfd_siginfo info;
  while (read(signals, &info, sizeof info) == sizeof info) {
    bool is_from_terminal = has_terminal && info.ssi_code == SI_KERNEL && info.ssi_signo != SIGHUP;
    if (info.ssi_signo == SIGCHLD) continue;
    if (!is_from_terminal) signal_tasks((int)info.ssi_signo, false);
    send_to_nodes(MESSAGE_SIGNAL, (int)info.ssi_signo);
  }
  reap();
}

static void supervise(int signals) {
  enum { SIGNALS, PMIX, UPSTREAM, FIXED_COUNT };
  size_t count = (size_t)(FIXED_COUNT + plan.tasks + step.share_count);
  struct pollfd *polled = allocate(count, sizeof *polled), *pmi = polled + FIXED_COUNT, *nodes = pmi + plan.tasks;
  for (size_t i = 0; i < count; i++) polled[i].events = POLLIN;
  polled[SIGNALS].fd = signals;
  polled[UPSTREAM].fd = step.upstream;
  while (running_count + remote_count > 0) {
    polled[PMIX].fd = pmix_server;
    for (long rank = 0; rank < plan.tasks; rank++) pmi[rank].fd = tasks[rank].pmi_fd;
    for (long index = 0; index < step.share_count; index++) nodes[index].fd = connection_to(&step.shares[index]);
    if (poll(polled, count, running_count ? timeout_ms() : -1) < 0 && errno != EINTR) fail("poll: %m");
    for (long rank = 0; rank < plan.tasks; rank++)
      if (pmi[rank].revents) pmi_serve(&step, tasks, plan.tasks, rank);
    for (long index = 0; index < step.share_count; index++)
      if (nodes[index].revents) read_node(&step.shares[index]);
    if (polled[UPSTREAM].revents && !read_srun()) polled[UPSTREAM].fd = -1;
    if (polled[SIGNALS].revents) read_signals(signals);
    read_pmix_server();
    if (step.upstream >= 0) continue;
    check_failures();
    check_unfinalized();
    run_timers();
  }
}

static void await_helper(int helper) {
  int status;
  if (helpers[helper] && waitpid(helpers[helper], &status, 0) > 0) on_child_exit(helpers[helper], status);
}

static void stop_pmix_server(void) {
  if (!helpers[PMIX_SERVER]) return;
  if (shutdown(pmix_server, SHUT_WR) == 0) poll(&(struct pollfd){.fd = pmix_server}, 1, PMIX_EXIT_TIMEOUT_MS);
  kill(helpers[PMIX_SERVER], SIGKILL);
  await_helper(PMIX_SERVER);
}

/* Processes that outlive their task would use resources that the next step has reserved. */
static void kill_leftovers(void) {
  bool is_busy;
  for (int64_t start = now_ms(); reap() && tree_count_children(getpid(), helpers[RELAY], &is_busy) > 0; poll(NULL, 0, LEFTOVER_POLL_MS)) {
    if (now_ms() - start < (is_busy ? BUSY_LEFTOVER_GRACE_MS : LEFTOVER_GRACE_MS)) continue;
    if (tree_kill(getpid(), helpers, HELPER_COUNT) > 0 && !plan.is_quiet) fputs("srun: killed processes that the step's tasks left running\n", stderr);
    return;
  }
}

static int report_tasks(void) {
  int highest = 0;
  for (long rank = 0; rank < plan.tasks; rank++) {
    int status = tasks[rank].status;
    if (!status || (tasks[rank].was_killed && WIFSIGNALED(status))) continue;
    if (shell_status(status) > highest) highest = shell_status(status);
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGPIPE) continue;
    fprintf(stderr, "srun: error: %s: task %ld: %s\n", share_of(&step, rank)->name, rank,
            WIFSIGNALED(status) ? strsignal(WTERMSIG(status)) : format("Exited with exit code %d", WEXITSTATUS(status)));
  }
  return highest ? highest : failure_status;
}

static void enter_directory(const char *directory) {
  char *path = chdir(directory) < 0 ? NULL : getcwd(NULL, 0);
  if (!path) fail("cannot enter the directory %s on %s: %m", directory, variable_or("SLURMD_NODENAME", "this node"));
  setenv("PWD", path, 1);
}

static void start_tasks(void) {
  send_to_nodes(MESSAGE_PROCEED, 0);
  if (plan.serves_mpi && step.local) helpers[PMIX_SERVER] = pmix_start(&plan, &step, tasks, &pmix_server);
  for (long index = 0; index < step.share_count; index++) remote_count += connection_to(&step.shares[index]) >= 0;
  for (long rank = 0; rank < plan.tasks; rank++) {
    bool is_local = share_of(&step, rank) == step.local;
    if (is_local) task_start(&plan, &step, &tasks[rank], rank, has_terminal);
    tasks[rank].is_running = is_local || step.upstream < 0;
    running_count += tasks[rank].is_running;
  }
}

/* Closing a connection with unread messages would reset it, and could discard the last ones sent. */
static int report_to_srun(void) {
  message_send(step.upstream, (struct message){.type = MESSAGE_DONE, .value = failure_status}, NULL);
  read_all(step.upstream, &(size_t){0});
  return 0;
}

int main(int argc, char **argv) {
  prctl(PR_SET_NAME, "srun");
  signal(SIGCHLD, SIG_DFL);
  bool is_agent = argc == 2 && !strcmp(argv[1], "--mosey-agent");
  plan = is_agent ? agent_serve(&step) : plan_fetch(argc, argv);
  if (plan.directory) mount_notify("step-start");
  if (plan.directory) enter_directory(plan.directory);
  beside_join_job();
  if (!is_agent) step = queue_wait(&plan);
  mount_notify("step-start"); /* after the wait for earlier steps */
  step_assign_ranks(&plan, &step);
  if (plan.is_verbose) step_announce(&step);
  prctl(PR_SET_NAME, format(STEP_NAME_PREFIX "%ld", step.id));
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  int terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK);
  has_terminal = terminal >= 0 && close(terminal) == 0;
  tasks = allocate((size_t)plan.tasks, sizeof *tasks);
  for (long rank = 0; rank < plan.tasks; rank++) tasks[rank].pmi_fd = -1;
  if (!is_agent) {
    task_raise_file_limit();
    launch_shares(&plan, &step, tasks);
  }
  streams_open(&plan, &step, tasks);
  int signals = open_signals();
  helpers[RELAY] = relay_start(&plan);
  start_tasks();
  relay_close_task_ends();
  if (plan.limit_seconds && !is_agent) limit_due = now_ms() + plan.limit_seconds * 1000;

  supervise(signals);

  stop_pmix_server();
  kill_leftovers();
  relay_finish();
  await_helper(RELAY);
  if (!is_agent) mount_notify("step-end");
  _exit(is_agent ? report_to_srun() : report_tasks());
}
