/*
 * A warden is a child of the keeper that supervises one workload at a time, and is reused for the next.
 *
 *   idle --SPAWN--> running --main process exits--> terminating --no process is left--> draining
 *   draining --all output is forwarded: EXITED--> idle
 *
 * The warden is a subreaper, so even daemonized processes remain its descendants, and ECHILD from wait4 proves that no
 * process is left. When the keeper dies, the warden gets SIGTERM, kills its descendants and exits.
 *
 * The warden enforces the lease independently, because the keeper may be stopped. If the warden is stopped too, a
 * watchdog timer in the kernel kills it shortly after the expiry, which kills the workload's main process.
 *
 * A lease set by SUSPEND_AT suspends the workload instead, until it is renewed. Its watchdog continues the warden rather
 * than killing it: after a system suspend both timers fire at once, and the workload must survive that.
 */
#define _GNU_SOURCE
#include "keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
  SESSION_OPEN_TIMEOUT_MS = 60000, /* a PAM module may have to fetch a remote home directory */
  SESSION_CLOSE_TIMEOUT_MS = 10000,
  BULK_PIPE_BYTES = 256 * 1024,
  AUTOGROUP_DELAY_MS = 15,  /* shorter workloads are not worth the call */
  AUTOGROUP_RETRY_MS = 150, /* the kernel allows ten unprivileged changes per second, system-wide */
  KILL_RETRY_MS = 5,
  KILL_RETRY_MS_MAX = 1000,
  WATCHDOG_DELAY_MS = 100, /* counted from lease expiry; shorter than the home's safety margin */
  GRACE_PERIOD_MS = 100,   /* time for helper processes to exit after the main process */
  GRACE_PERIODS_MAX = 10,  /* the grace period repeats while they may be waiting for a CPU */
  STEP_GRACE_PERIODS_MAX = 300,
  STOP_REPEAT_MS = 1000, /* a process outside Mosey can send SIGCONT to a suspended workload */
};

struct output {
  int fd;
  uint8_t stream;
};

struct input {
  int fd;
  uint8_t stream;
  bool open, closing; /* open: SPAWN requested this stream; closing: close it once the buffer is written */
  struct buffer bytes;
};

static struct channel keeper;
static size_t frame_bytes_max;
static int signals = -1;

static uint64_t workload; /* the workload ID, or 0 while idle */
static pid_t main_pid;
static bool main_exited, childless, killing, frozen;
static bool has_terminal; /* if so, the workload runs in the warden's session */
static bool reaped_any;   /* since the last kill attempt */
static int main_status, grace_periods;
static uint64_t signals_sent;     /* bit n - 1: signal n was sent while the main process was alive */
static uint32_t leftovers_killed; /* programs that were still running after the main process exited */
static pid_t session_holder;      /* the process that closes the PAM session, or 0 */
static int session_hold_fd = -1;  /* closing this makes the holder close the session */
static int64_t session_deadline;  /* when the holder is killed if it has not exited */
static bool is_opening_session;
static struct pending_session pending_session;
static struct channel deferred; /* its output buffer holds the frames that wait for the session to open */
static struct rusage usage;
static struct output outputs[3]; /* stdout, stderr, control */
static struct input inputs[2];   /* stdin, control */
static uint32_t credits[2];      /* stdout with stderr, control */
static int nice_value;
static int64_t autogroup_due, kill_due; /* ms on CLOCK_MONOTONIC; 0: not scheduled */
static int kill_delay_ms;
static int lease_timer = -1;
static timer_t kill_watchdog, wake_watchdog;
static bool has_watchdogs;
static bool suspends_on_expiry;

/* The suspension of a workload whose lease has expired. */
static struct {
  int64_t stop_due;      /* when to stop the processes again; 0: not suspended */
  pid_t *stopped;        /* the processes that were stopped before, and stay so afterwards */
  size_t stopped_count;
  uint8_t signal, scope; /* the last job control signal, which is held until the renewal; 0: none */
} suspension;

static uint32_t *credit_of(const struct output *output) { return &credits[output->stream == STREAM_CONTROL]; }

static void close_fd(int *fd) {
  if (*fd >= 0) close(*fd);
  *fd = -1;
}

static _Noreturn void kill_tree_and_exit(int code) {
  close_fd(&session_hold_fd);
  /* The retries catch forks and orphans that a scan missed. The keeper adopts any process that survives them. */
  for (int round = 0; round < 200; round++) {
    pid_t reaped;
    while ((reaped = waitpid(-1, NULL, WNOHANG)) > 0) continue;
    if (reaped < 0 && errno == ECHILD) break;
    tree_kill(getpid(), &session_holder, session_holder && round < 100);
    poll(NULL, 0, KILL_RETRY_MS);
  }
  _exit(code);
}

static void flush(void) {
  if (!channel_flush(&keeper)) kill_tree_and_exit(1);
}

/* ---- workload termination ---- */

static void add_usage(const struct rusage *child_usage) {
  timeradd(&usage.ru_utime, &child_usage->ru_utime, &usage.ru_utime);
  timeradd(&usage.ru_stime, &child_usage->ru_stime, &usage.ru_stime);
  if (child_usage->ru_maxrss > usage.ru_maxrss) usage.ru_maxrss = child_usage->ru_maxrss;
}

/* Called once the user's processes are gone. A holder that misses the deadline is killed like any other process. */
static void close_session(void) {
  int64_t now = monotonic_ms();
  if (session_hold_fd >= 0) {
    close_fd(&session_hold_fd);
    session_deadline = now + SESSION_CLOSE_TIMEOUT_MS;
  }
  if (now >= session_deadline) session_holder = 0;
}

static void start_killing(void) {
  size_t alive = tree_kill(getpid(), &session_holder, session_holder != 0);
  if (session_holder && alive == 0) close_session();
  /* Backs off only while nothing dies (uninterruptible sleep). A tree that still forks is retried quickly. */
  if (!killing || reaped_any) kill_delay_ms = KILL_RETRY_MS;
  killing = true;
  reaped_any = false;
  kill_due = monotonic_ms() + kill_delay_ms;
  kill_delay_ms = kill_delay_ms * 2 > KILL_RETRY_MS_MAX ? KILL_RETRY_MS_MAX : kill_delay_ms * 2;
}

/* Runs after the main process has exited. Extends the grace period if others may be about to exit, then kills them. */
static void kill_leftovers(void) {
  bool busy;
  uint32_t remaining = tree_count_children(getpid(), session_holder, &busy);
  if (session_holder && remaining == 0) {
    close_session();
    kill_due = session_holder ? session_deadline : monotonic_ms();
    return;
  }
  /* SIGTERM kills a batch script at once, while its steps may still be saving their work. */
  bool awaits_step = (signals_sent >> (SIGTERM - 1) & 1) && tree_has_step(getpid());
  if ((busy || awaits_step) && ++grace_periods < (awaits_step ? STEP_GRACE_PERIODS_MAX : GRACE_PERIODS_MAX)) {
    kill_due = monotonic_ms() + GRACE_PERIOD_MS;
    return;
  }
  leftovers_killed = remaining;
  start_killing();
}

/* ---- lease ---- */

static struct itimerspec one_shot_at(uint64_t ns) {
  return (struct itimerspec){.it_value = {(time_t)(ns / 1000000000u), (long)(ns % 1000000000u)}};
}

/* An expiry of 0 means no lease, and disarms the timers. */
static void set_lease(uint64_t expiry_boot_ns, bool suspends) {
  static bool armed;
  if (!armed && !expiry_boot_ns) return;
  armed = expiry_boot_ns;
  suspends_on_expiry = suspends;
  struct itimerspec expiry = one_shot_at(expiry_boot_ns);
  timerfd_settime(lease_timer, TFD_TIMER_ABSTIME, &expiry, NULL);
  if (!has_watchdogs) return;
  struct itimerspec kill_at = one_shot_at(armed && !suspends ? expiry_boot_ns + WATCHDOG_DELAY_MS * 1000000u : 0);
  struct itimerspec wake_at = one_shot_at(suspends ? expiry_boot_ns : 0);
  timer_settime(kill_watchdog, TIMER_ABSTIME, &kill_at, NULL);
  timer_settime(wake_watchdog, TIMER_ABSTIME, &wake_at, NULL);
}

static bool is_suspended(void) { return suspension.stop_due; }

static void suspend(void) {
  if (is_suspended()) {
    tree_stop(getpid(), session_holder);
  } else {
    suspension.stopped = tree_list_stopped(getpid(), &suspension.stopped_count);
    tree_freeze(getpid(), &session_holder, session_holder != 0);
  }
  suspension.stop_due = monotonic_ms() + STOP_REPEAT_MS;
}

static void clear_suspension(void) {
  suspension.stop_due = 0;
  suspension.signal = 0;
  free(suspension.stopped);
  suspension.stopped = NULL;
}

static void check_lease_timer(void) {
  uint64_t expirations;
  if (read(lease_timer, &expirations, sizeof expirations) != sizeof expirations || !workload) return;
  if (suspends_on_expiry) {
    suspend();
    return;
  }
  set_lease(0, false); /* disarms the watchdog, which could kill the warden before it has killed the whole tree */
  channel_send(&keeper, LEASE_EXPIRED, workload, NULL, 0);
  start_killing();
}

static uint64_t microseconds(struct timeval time) { return (uint64_t)time.tv_sec * 1000000u + (uint64_t)time.tv_usec; }

static void report_exit(void) {
  uint8_t report[44];
  bool signalled = WIFSIGNALED(main_status);
  put_u32(report, signalled ? 1 : 0);
  put_u32(report + 4, (uint32_t)(signalled ? WTERMSIG(main_status) : WEXITSTATUS(main_status)));
  put_u64(report + 8, microseconds(usage.ru_utime));
  put_u64(report + 16, microseconds(usage.ru_stime));
  put_u64(report + 24, (uint64_t)usage.ru_maxrss * 1024);
  put_u64(report + 32, signals_sent);
  put_u32(report + 40, leftovers_killed);
  channel_send(&keeper, EXITED, workload, report, sizeof report);
}

static void reset_workload(void) {
  for (size_t i = 0; i < 3; i++) close_fd(&outputs[i].fd);
  for (size_t i = 0; i < 2; i++) {
    close_fd(&inputs[i].fd);
    inputs[i].open = false;
    buffer_free(&inputs[i].bytes);
  }
  /* A workload with a terminal shared the warden's autogroup, whose nice value must now be reset. */
  autogroup_due = has_terminal && nice_value > 0 ? monotonic_ms() : 0;
  workload = 0;
  main_pid = 0;
  nice_value = 0;
  has_terminal = false;
  kill_due = 0;
  session_holder = 0;
  close_fd(&session_hold_fd);
  set_lease(0, false);
  clear_suspension();
}

/* ---- workload input and output ---- */

/*
 * A larger pipe saves context switches. Only pipes that have filled up are enlarged, because the kernel limits each
 * user's total. Failing to enlarge one is harmless.
 */
static void enlarge_pipe(int fd) {
  if (fcntl(fd, F_GETPIPE_SZ) < BULK_PIPE_BYTES) fcntl(fd, F_SETPIPE_SZ, BULK_PIPE_BYTES);
}

/*
 * Returns the number of bytes read. Closes the pipe at end of file or on an error. The stream must have credit, because
 * a read of zero bytes looks like end of file.
 */
static size_t forward_output(struct output *output) {
  uint32_t *credit = credit_of(output);
  size_t size = *credit < CHUNK_BYTES ? *credit : CHUNK_BYTES;
  /* Reads directly into the outgoing frame. The header is written first, and removed if there is no data. */
  struct buffer *out = &keeper.out;
  size_t frame_offset = buffer_size(out);
  channel_header(&keeper, OUTPUT, workload, 1 + size);
  buffer_append(out, &output->stream, 1);
  ssize_t received = read(output->fd, buffer_reserve(out, size), size);
  if (received > 0) {
    out->end += (size_t)received;
    put_u32(out->bytes + out->start + frame_offset, (uint32_t)(1 + received));
    *credit -= (uint32_t)received;
    return (size_t)received;
  }
  out->end = out->start + frame_offset;
  if (received == 0 || (errno != EAGAIN && errno != EINTR)) close_fd(&output->fd);
  return 0;
}

/* Forwards up to a full pipe, so that the keeper receives the frames together. */
static void forward_burst(struct output *output) {
  for (int chunks = 0; chunks < BULK_PIPE_BYTES / CHUNK_BYTES && *credit_of(output) > 0; chunks++) {
    if (forward_output(output) < CHUNK_BYTES) return;
    if (chunks == 0 && inputs[0].open) enlarge_pipe(output->fd); /* only for attached programs */
  }
}

/*
 * Forwards the outputs that poll reported as ready. Stdout and stderr share their credit, so the first read may use it
 * up. The other stream then goes first in the next round, which keeps a busy stream from starving it.
 */
static void forward_ready_outputs(const struct pollfd polled[3]) {
  static size_t first;
  size_t start = first;
  if (polled[first].revents) first = 0;
  for (size_t n = 0; n < 3; n++) {
    size_t i = (start + n) % 3;
    if (!polled[i].revents || outputs[i].fd < 0) continue;
    if (*credit_of(&outputs[i]) > 0)
      forward_burst(&outputs[i]);
    else
      first = i;
  }
}

static void acknowledge_input(const struct input *input, size_t size) {
  uint8_t payload[5];
  payload[0] = input->stream;
  put_u32(payload + 1, (uint32_t)size);
  channel_send(&keeper, INPUT_ACK, workload, payload, sizeof payload);
}

static void write_input(struct input *input) {
  size_t buffered = buffer_size(&input->bytes);
  if (input->fd >= 0 && buffered > 0) {
    if (buffered > CHUNK_BYTES && input->stream == STREAM_STDIN) enlarge_pipe(input->fd);
    ssize_t written = write(input->fd, input->bytes.bytes + input->bytes.start, buffered);
    if (written > 0) {
      buffer_consume(&input->bytes, (size_t)written);
      acknowledge_input(input, (size_t)written);
    } else if (written < 0 && errno != EAGAIN && errno != EINTR) {
      close_fd(&input->fd); /* the workload has closed its end */
    }
  }
  buffered = buffer_size(&input->bytes);
  if (input->fd < 0 && buffered > 0) {
    /* Discarded input is acknowledged too, or the sender would block forever. */
    acknowledge_input(input, buffered);
    buffer_consume(&input->bytes, buffered);
  }
  if (input->closing && buffer_size(&input->bytes) == 0) close_fd(&input->fd);
}

/*
 * Forwards the output left in the pipes after all processes have exited, and sends EXITED. Returns early if it needs
 * more credit. Does not wait for end of file, because a process outside the workload may hold a pipe open.
 */
static void drain_and_report(void) {
  for (size_t i = 0; i < 3; i++) {
    struct output *output = &outputs[i];
    while (output->fd >= 0) {
      int unread = 0;
      if (*credit_of(output) > 0) {
        if (!forward_output(output)) close_fd(&output->fd);
      } else if (ioctl(output->fd, FIONREAD, &unread) == 0 && unread > 0) {
        return;
      } else {
        close_fd(&output->fd);
      }
    }
  }
  report_exit();
  reset_workload();
}

/* Forwards pending output first, because the user gets the local terminal back after STOPPED. */
static void report_stop(void) {
  for (size_t i = 0; i < 2; i++)
    while (outputs[i].fd >= 0 && *credit_of(&outputs[i]) > 0 && forward_output(&outputs[i])) continue;
  channel_send(&keeper, STOPPED, workload, NULL, 0);
}

static void reap(void) {
  while (true) {
    int status;
    struct rusage child_usage;
    pid_t pid = wait4(-1, &status, WNOHANG | (has_terminal ? WUNTRACED : 0), &child_usage);
    if (pid == 0) break;
    if (pid < 0) {
      childless = errno == ECHILD;
      break;
    }
    if (WIFSTOPPED(status)) {
      if (pid == main_pid && !frozen && !killing && !is_suspended()) report_stop();
      continue;
    }
    if (pid == session_holder) {
      session_holder = 0;
      continue;
    }
    add_usage(&child_usage);
    reaped_any = true;
    if (pid != main_pid) continue;
    main_exited = true;
    main_status = status;
  }
  if (main_exited && !childless && !killing && !kill_due) kill_due = monotonic_ms() + (session_holder ? 0 : GRACE_PERIOD_MS);
}

/* ---- starting a workload ---- */

static void refuse_spawn(uint64_t workload_id, const struct failure *failure) {
  uint8_t payload[8 + 128];
  const char *text = *failure->reason ? failure->reason : strerror(failure->error);
  size_t size = strnlen(text, 128);
  put_u32(payload, (uint32_t)failure->stage);
  put_u32(payload + 4, (uint32_t)failure->error);
  memcpy(payload + 8, text, size);
  channel_send(&keeper, REFUSED, workload_id, payload, 8 + size);
}

/* Only the warden's end is non-blocking. */
static bool open_pipe(int *warden_fd, int *child_fd, bool workload_reads) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) < 0) return false;
  *warden_fd = ends[workload_reads ? 1 : 0];
  *child_fd = ends[workload_reads ? 0 : 1];
  set_nonblocking(*warden_fd);
  return true;
}

/* Terminal output is forwarded as stdout, and stdin is written to the same master. */
static bool open_terminal(const struct spawn *spawn, int child_fds[5]) {
  if (!terminal_open(spawn->rows, spawn->columns, &outputs[0].fd, &child_fds[0])) return false;
  inputs[0].fd = fcntl(outputs[0].fd, F_DUPFD_CLOEXEC, FIRST_FREE_FD);
  child_fds[1] = fcntl(child_fds[0], F_DUPFD_CLOEXEC, FIRST_FREE_FD);
  if (inputs[0].fd < 0 || child_fds[1] < 0) return false;
  if (spawn->flags & SPAWN_SEPARATE_STDERR) return open_pipe(&outputs[1].fd, &child_fds[2], false);
  child_fds[2] = fcntl(child_fds[0], F_DUPFD_CLOEXEC, FIRST_FREE_FD);
  return child_fds[2] >= 0;
}

static bool open_streams(const struct spawn *spawn, int child_fds[5]) {
  bool opened = spawn->flags & SPAWN_TERMINAL
                    ? open_terminal(spawn, child_fds)
                    : open_pipe(&outputs[0].fd, &child_fds[1], false) && open_pipe(&outputs[1].fd, &child_fds[2], false);
  if (opened && (spawn->flags & (SPAWN_STDIN_PIPE | SPAWN_TERMINAL)) == SPAWN_STDIN_PIPE)
    opened = open_pipe(&inputs[0].fd, &child_fds[0], true);
  if (opened && spawn->flags & SPAWN_CONTROL)
    opened = open_pipe(&inputs[1].fd, &child_fds[3], true) && open_pipe(&outputs[2].fd, &child_fds[4], false);
  return opened;
}

/* Opening /dev/stderr reopens the pipe, so the job's user needs permission on the pipe itself. */
static void chown_streams(const int child_fds[5], const struct identity *owner) {
  for (size_t i = 0; owner->switches_user && i < 5; i++)
    if (child_fds[i] >= 0 && fchown(child_fds[i], owner->user, (gid_t)-1) < 0)
      log_error("mosd-keeper: cannot give the task's user ownership of its stdio pipes: %s", strerror(errno));
}

static void finish_spawn(const struct failure *failure) {
  is_opening_session = false;
  if (failure->stage) {
    if (main_pid > 0) waitpid(main_pid, NULL, 0);
    refuse_spawn(workload, failure);
    reset_workload();
    return;
  }
  if (nice_value > 0) autogroup_due = monotonic_ms() + AUTOGROUP_DELAY_MS;
  uint8_t payload[4];
  put_u32(payload, (uint32_t)main_pid);
  channel_send(&keeper, STARTED, workload, payload, sizeof payload);
}

static void handle_spawn(const struct frame *frame) {
  struct spawn spawn;
  if (!spawn_parse(frame->payload, frame->size, true, &spawn)) kill_tree_and_exit(2);
  workload = frame->workload;
  main_exited = childless = killing = frozen = false;
  signals_sent = 0;
  leftovers_killed = 0;
  grace_periods = 0;
  has_terminal = spawn.flags & SPAWN_TERMINAL;
  usage = (struct rusage){0};
  credits[0] = spawn.output_credit;
  credits[1] = spawn.control_credit;
  nice_value = spawn.nice;
  set_lease(spawn.lease_boot_ns, false);
  inputs[0] = (struct input){.fd = -1, .stream = STREAM_STDIN, .open = spawn.flags & (SPAWN_STDIN_PIPE | SPAWN_TERMINAL)};
  inputs[1] = (struct input){.fd = -1, .stream = STREAM_CONTROL, .open = spawn.flags & SPAWN_CONTROL};

  int child_fds[5] = {-1, -1, -1, -1, -1};
  struct failure failure = {0};
  pid_t pid = -1;
  if (open_streams(&spawn, child_fds)) {
    chown_streams(child_fds, &spawn.identity);
    is_opening_session = session_is_required(&spawn);
    pid = is_opening_session ? session_start(frame, &spawn, child_fds, &pending_session, &session_hold_fd, &failure)
                             : workload_start(&spawn, child_fds, &failure);
  } else {
    failure = (struct failure){.stage = STAGE_FORK, .error = errno};
  }
  for (size_t i = 0; i < 5; i++) close_fd(&child_fds[i]);
  spawn_free(&spawn);
  main_pid = pid > 0 ? pid : 0;
  if (failure.stage || !is_opening_session) finish_spawn(&failure);
}

/*
 * setsid puts the workload into its own autogroup. A process's nice value counts only within that group, so the group's
 * value must be set to yield CPU time to the daemon. While idle, this resets the warden's own autogroup.
 */
static void set_autogroup_nice(void) {
  char path[64], value[16];
  snprintf(path, sizeof path, "/proc/%d/autogroup", main_pid ? main_pid : getpid());
  int size = snprintf(value, sizeof value, "%d", nice_value);
  autogroup_due = 0;
  int fd = open(path, O_WRONLY | O_CLOEXEC);
  if (fd < 0) return;
  if (write(fd, value, (size_t)size) < 0 && errno == EAGAIN) autogroup_due = monotonic_ms() + AUTOGROUP_RETRY_MS;
  close(fd);
}

/* ---- frames from the keeper, which has checked their sizes ---- */

static struct input *input_of(uint8_t stream) {
  struct input *input = &inputs[stream == STREAM_CONTROL];
  return input->open ? input : NULL;
}

static void accept_input(const struct frame *frame) {
  struct input *input = input_of(frame->payload[0]);
  if (!input || input->closing) return;
  if (buffer_size(&input->bytes) + frame->size - 1 > INPUT_WINDOW_BYTES) {
    log_error("mosd-keeper: input for workload %llu exceeds the flow-control window", (unsigned long long)workload);
    kill_tree_and_exit(2);
  }
  buffer_append(&input->bytes, frame->payload + 1, frame->size - 1);
  /* More data probably follows a full frame, and the event loop then writes it all at once. */
  if (frame->size <= CHUNK_BYTES || input->fd < 0) write_input(input);
}

/*
 * Closes an input once its buffer is written. Closes an output at once, so that writers get SIGPIPE, unless that output
 * is a terminal.
 */
static void end_stream(uint8_t stream) {
  if (stream == STREAM_STDOUT || stream == STREAM_STDERR) {
    if (stream == STREAM_STDERR || !has_terminal) close_fd(&outputs[stream - STREAM_STDOUT].fd);
    return;
  }
  struct input *input = input_of(stream);
  if (!input) return;
  input->closing = true;
  write_input(input);
}

static void add_credit(const struct frame *frame) {
  uint32_t *credit = &credits[frame->payload[0] == STREAM_CONTROL];
  uint32_t increment = get_u32(frame->payload + 1);
  *credit = increment > CREDIT_BYTES_MAX - *credit ? CREDIT_BYTES_MAX : *credit + increment;
}

/* A signal sent to a process that is already exiting did not cause the exit, so it is not recorded. */
static void record_signal(int number) {
  if (!main_exited && !is_exiting(main_pid)) signals_sent |= (uint64_t)1 << (number - 1);
}

static bool is_job_control(int number) {
  return number == SIGCONT || number == SIGSTOP || number == SIGTSTP || number == SIGTTIN || number == SIGTTOU;
}

static void send_signal(uint8_t number, uint8_t scope) {
  if (is_suspended() && is_job_control(number)) {
    suspension.signal = number;
    suspension.scope = scope;
    return;
  }
  record_signal(number);
  if (scope == SCOPE_TREE)
    tree_signal(getpid(), number);
  else if (!main_exited)
    kill(-main_pid, number);
}

static void renew_lease(uint64_t expiry_boot_ns, bool suspends) {
  set_lease(expiry_boot_ns, suspends);
  if (!is_suspended() || killing || (expiry_boot_ns && expiry_boot_ns <= boot_ns())) return;
  uint8_t held_signal = suspension.signal;
  if (!frozen) tree_resume(getpid(), suspension.stopped, suspension.stopped_count);
  clear_suspension();
  if (held_signal && !frozen) send_signal(held_signal, suspension.scope);
}

static void handle_frame(const struct frame *frame) {
  if (frame->type == SPAWN) {
    handle_spawn(frame);
    return;
  }
  if (frame->workload != workload || workload == 0) return; /* the frame is for a workload that has just finished */
  if (is_opening_session && frame->type != SET_LEASE && frame->type != SUSPEND_AT && frame->type != KILL) {
    channel_send(&deferred, frame->type, frame->workload, frame->payload, frame->size);
    return;
  }
  switch (frame->type) {
    case CREDIT: add_credit(frame); break;
    case INPUT: accept_input(frame); break;
    case STREAM_END: end_stream(frame->payload[0]); break;
    case SIGNAL: send_signal(frame->payload[0], frame->payload[1]); break;
    case RESIZE: terminal_resize(inputs[0].fd, get_u16(frame->payload), get_u16(frame->payload + 2)); break;
    case FREEZE:
      frozen = true;
      tree_freeze(getpid(), NULL, 0);
      channel_send(&keeper, FROZEN, workload, NULL, 0);
      break;
    case THAW:
      frozen = false;
      suspension.stopped_count = 0;
      if (!is_suspended()) tree_resume(getpid(), NULL, 0);
      break;
    case KILL:
      check_lease_timer(); /* if the lease has expired, disarms the watchdog before it can interrupt the kill */
      record_signal(SIGKILL);
      start_killing();
      break;
    case SET_LEASE:
    case SUSPEND_AT: renew_lease(get_u64(frame->payload), frame->type == SUSPEND_AT); break;
    default: kill_tree_and_exit(2);
  }
}

static void handle_frames(struct channel *channel) {
  struct frame frame;
  int result;
  while ((result = channel_next(channel, &frame, frame_bytes_max)) == 1) {
    handle_frame(&frame);
    buffer_consume(&channel->in, HEADER_BYTES + frame.size);
  }
  if (result < 0) kill_tree_and_exit(2);
}

static void read_from_keeper(void) {
  enum fill fill = channel_fill(&keeper);
  if (fill == FILL_EOF) kill_tree_and_exit(0);
  if (fill == FILL_DATA) handle_frames(&keeper);
}

static void read_signals(void) {
  struct signalfd_siginfo infos[4];
  ssize_t size = read(signals, infos, sizeof infos);
  for (ssize_t i = 0; i < size / (ssize_t)sizeof *infos; i++)
    if (infos[i].ssi_signo == SIGTERM) kill_tree_and_exit(0);
  if (workload && !is_opening_session) reap();
}

/* ---- event loop ---- */

static void initialize(int fd, pid_t keeper_pid) {
  prctl(PR_SET_NAME, "mosd-warden");
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  if (getppid() != keeper_pid) _exit(0);
  sigset_t mask;
  sigemptyset(&mask);
  sigaddset(&mask, SIGCHLD);
  sigaddset(&mask, SIGTERM);
  sigaddset(&mask, SIGHUP);  /* sent when the session's terminal is closed */
  sigaddset(&mask, SIGTTOU); /* a workload calls tcsetpgrp from the background */
  /* Keyboard signals, in case the warden becomes the foreground process group of a workload's terminal. */
  sigaddset(&mask, SIGINT);
  sigaddset(&mask, SIGQUIT);
  sigaddset(&mask, SIGTSTP);
  sigprocmask(SIG_SETMASK, &mask, NULL);
  signals = signalfd(-1, &mask, SFD_NONBLOCK | SFD_CLOEXEC);
  lease_timer = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
  if (signals < 0 || lease_timer < 0) _exit(4);
  /* The watchdog works even on a stopped process. It is needed only if the warden and the keeper are both stopped. */
  struct sigevent kill_self = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
  struct sigevent wake_self = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGCONT};
  has_watchdogs = timer_create(CLOCK_BOOTTIME, &kill_self, &kill_watchdog) == 0 && timer_create(CLOCK_BOOTTIME, &wake_self, &wake_watchdog) == 0;
  keeper = (struct channel){.in_fd = fd, .out_fd = fd};
  outputs[0] = (struct output){-1, STREAM_STDOUT};
  outputs[1] = (struct output){-1, STREAM_STDERR};
  outputs[2] = (struct output){-1, STREAM_CONTROL};
  inputs[0].fd = inputs[1].fd = -1;
}

static int timeout_ms(void) {
  int64_t due = autogroup_due;
  if (kill_due && (!due || kill_due < due)) due = kill_due;
  if (is_suspended() && (!due || suspension.stop_due < due)) due = suspension.stop_due;
  if (!due) return -1;
  int64_t remaining = due - monotonic_ms();
  return remaining < 0 ? 0 : (int)remaining;
}

static void run_timers(void) {
  if (!autogroup_due && !kill_due && !is_suspended()) return;
  int64_t now = monotonic_ms();
  if (is_suspended() && now >= suspension.stop_due) suspend();
  if (autogroup_due && now >= autogroup_due) set_autogroup_nice();
  if (kill_due && now >= kill_due) killing ? start_killing() : kill_leftovers();
}

/* PAM modules can take longer than a lease, so lease renewals and KILL are handled while the session opens. */
static void await_session(void) {
  int64_t deadline = monotonic_ms() + SESSION_OPEN_TIMEOUT_MS;
  while (true) {
    struct pollfd polled[] = {{keeper.in_fd, POLLIN, 0}, {signals, POLLIN, 0}, {lease_timer, POLLIN, 0}, {pending_session.report_fd, POLLIN, 0}};
    if (poll(polled, 4, killing ? kill_delay_ms : STOP_REPEAT_MS) < 0 && errno != EINTR) kill_tree_and_exit(4);
    if (polled[3].revents && !session_read_report(&pending_session, &session_holder)) return;
    if (is_suspended()) deadline = monotonic_ms() + SESSION_OPEN_TIMEOUT_MS;
    if (polled[0].revents) read_from_keeper();
    if (polled[1].revents) read_signals();
    if (polled[2].revents) check_lease_timer();
    run_timers();
    flush();
    if (monotonic_ms() >= deadline) break;
  }
  pending_session.failure = (struct failure){STAGE_USER, ETIMEDOUT, "timed out opening a PAM session for the user"};
  tree_kill(getpid(), &session_holder, session_holder != 0);
}

static void finish_session_spawn(void) {
  await_session();
  struct failure failure = session_finish(&pending_session);
  if (killing) failure.stage = 0; /* the kill is reported as an exit, because the host is not at fault */
  if (failure.stage) kill(main_pid, SIGKILL);
  finish_spawn(&failure);
  struct channel replay = {.in = deferred.out};
  deferred.out = (struct buffer){0};
  handle_frames(&replay);
  buffer_free(&replay.in);
  if (workload) reap();
}

_Noreturn void warden_run(int fd, pid_t keeper_pid, size_t size_max) {
  frame_bytes_max = size_max;
  initialize(fd, keeper_pid);
  while (true) {
    /* Polls outputs only with credit, and inputs only with buffered data. poll ignores a descriptor of -1. */
    struct pollfd polled[8] = {{.fd = fd, .events = (short)(POLLIN | (buffer_size(&keeper.out) ? POLLOUT : 0))},
                               {.fd = signals, .events = POLLIN}};
    for (size_t i = 0; i < 3; i++)
      polled[2 + i] = (struct pollfd){.fd = *credit_of(&outputs[i]) ? outputs[i].fd : -1, .events = POLLIN};
    for (size_t i = 0; i < 2; i++)
      polled[5 + i] = (struct pollfd){.fd = buffer_size(&inputs[i].bytes) ? inputs[i].fd : -1, .events = POLLOUT};
    polled[7] = (struct pollfd){.fd = lease_timer, .events = POLLIN};
    if (poll(polled, 8, timeout_ms()) < 0 && errno != EINTR) kill_tree_and_exit(4);

    forward_ready_outputs(polled + 2);
    for (size_t i = 0; i < 2; i++)
      if (polled[5 + i].revents) write_input(&inputs[i]);
    if (polled[0].revents & (POLLIN | POLLHUP | POLLERR)) read_from_keeper();
    if (polled[1].revents) read_signals();
    if (polled[7].revents) check_lease_timer();
    if (is_opening_session) finish_session_spawn();
    run_timers();
    if (workload && main_exited && childless) drain_and_report();
    flush();
  }
}
