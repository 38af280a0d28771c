/*
 * mosd-keeper runs the workloads of one daemon, and kills them when the daemon fails or their lease expires. A workload
 * is a main process with all its descendants. Each workload is supervised by a child of the keeper, its warden.
 *
 *   daemon (JVM) ==frames over stdin/stdout== keeper --socket pair-- warden (one per slot) -- workload
 *
 * Failure handling:
 *   - The daemon exits, closes its pipe or misses the heartbeat timeout: the keeper kills everything and exits.
 *   - A lease expires: both the keeper and the warden kill the workload, in case one of them is stopped. If both are
 *     stopped, a kernel timer kills the warden shortly afterwards. After SUSPEND_AT the warden suspends the workload
 *     instead.
 *   - The keeper dies: the kernel sends SIGTERM to every warden, which kills its descendants and exits.
 *   - A warden dies: the kernel sends SIGKILL to the main process. The keeper adopts and kills the other processes.
 *   - All of them die at once: the next daemon kills the remaining processes, which it finds by MOSEY_FENCE.
 *
 * Clocks: a lease is an expiry time on CLOCK_BOOTTIME, which advances during system suspend, as time does on other
 * nodes. The time is absolute, so that a frame delayed in a stopped daemon cannot extend the lease. The heartbeat
 * timeout uses CLOCK_MONOTONIC, which pauses during suspend, so a laptop that has slept keeps the workloads that need
 * no lease.
 *
 * Frame format: u32 payload size | u8 type | u64 workload ID | payload
 *
 * Integers are big-endian, and `text` or `bytes` fills the rest of the payload. The daemon assigns workload IDs, which
 * are nonzero and unique among current workloads. Frames for an unknown or finished workload are ignored. On a
 * malformed frame the keeper logs one line to stderr, kills everything and exits with status 2.
 *
 * daemon to keeper           payload
 *   1 HELLO (first, ID 0)    u32 version, u32 heartbeat timeout ms, u32 max workloads, u32 max idle wardens,
 *                            u32 max payload bytes, u32 kill timeout ms
 *   2 HEARTBEAT (ID 0)       none
 *   3 SPAWN                  u64 lease expiry (boot-time ns, 0: no lease), u32 output credit, u32 control credit,
 *                            u8 flags, i8 nice, u16 terminal rows, u16 terminal columns, u32 limit count,
 *                            u32 argument count, u32 variable count, the limits (each u8 resource, u64 value), and
 *                            NUL-terminated strings: directory, stdin file ("": /dev/null), arguments, variables
 *   4 SET_LEASE              u64 lease expiry (boot-time ns, 0: no lease)
 *   5 CREDIT                 u8 stream (1: stdout and stderr together, 3: control), u32 additional bytes
 *   6 INPUT                  u8 stream (0: stdin, 3: control), bytes; at most 256 KiB per stream may await INPUT_ACK
 *   7 STREAM_END             u8 stream; closes an input stream, or stops reading an output stream
 *   8 SIGNAL                 u8 number, u8 scope (0: process group, 1: whole tree)
 *   9 FREEZE                 none; stops the whole tree
 *  10 THAW                   none; resumes the whole tree
 *  11 KILL                   none; kills the whole tree
 *  12 STATS (ID 0)           none
 *  13 HAND_OVER (ID 0)       u32 timeout ms; the daemon is about to replace itself with execve, keeping its PID and
 *                            pipes. After HAND_OVER_ACK the keeper sends nothing until the new daemon's HELLO, which
 *                            it answers with WELCOME and INHERITED.
 *  14 RESIZE                 u16 terminal rows, u16 terminal columns
 *  15 SUSPEND_AT             like SET_LEASE, but expiry stops the whole tree. Only a later SET_LEASE or SUSPEND_AT
 *                            resumes it; THAW and SIGCONT take effect then.
 *
 * keeper to daemon
 *  64 WELCOME (ID 0)         u32 version, u32 PID of the keeper, u32 features (1: SUSPEND_AT; older keepers omit them)
 *  65 STARTED                u32 PID
 *  66 OUTPUT                 u8 stream (1: stdout, 2: stderr, 3: control), bytes
 *  67 EXITED                 u32 kind (0: exit code, 1: signal), u32 value, u64 user us, u64 system us, u64 peak memory
 *                            bytes, u64 signals (bit n - 1: signal n was sent before the main process exited),
 *                            u32 leftover programs killed; sent after all output, once all processes are gone
 *  68 REFUSED                u32 stage, u32 errno, text; sent instead of STARTED
 *  69 LEASE_EXPIRED          none; EXITED or LOST follows
 *  70 LOST                   none; the warden died, and all processes of the workload are gone
 *  71 INPUT_ACK              u8 stream, u32 bytes of input consumed
 *  72 USAGE                  u64 CPU us, u64 memory bytes, u32 processes; one per workload after one or more STATS
 *  73 ALIVE (ID 0)           none; answers HEARTBEAT. The daemon kills a keeper that does not answer.
 *  74 FROZEN                 none; answers FREEZE once the workload's processes have stopped
 *  75 HAND_OVER_ACK (ID 0)   none; answers HAND_OVER
 *  76 INHERITED              none; one per existing workload, after the WELCOME that completes a handover
 *  77 STOPPED                none; the main process of a workload with a terminal has stopped, by Ctrl-Z or by itself
 *
 * SPAWN flags:
 *   1  stdin is a pipe
 *   2  descriptors 3 and 4 are a control channel
 *   4  the standard streams are a controlling terminal
 *   8  with flag 4, stderr is a separate pipe
 *
 * In SPAWN, the limits 128 and 129 are the uid and gid to run as. These variables are removed from the environment:
 *   MOSEY_UMASK                 the umask, in octal
 *   MOSEY_LIMITS                soft limits, such as "stack=8388608 core=0"
 *   MOSEY_STDOUT, MOSEY_STDERR  files that the workload writes to directly, if they can be opened
 *   MOSEY_CGROUP                the directory of a cgroup to join, if possible
 *   MOSEY_GROUPS                only with a uid: the supplementary groups
 *   MOSEY_SESSION               only with a uid: the user name and the program that opens the PAM session
 */
#define _GNU_SOURCE
#include "slots.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
  HELLO_TIMEOUT_MS = 10000,
  READS_PER_EVENT = 4,
  PIPE_BYTES = 512 * 1024,
  HAND_OVER_POLL_MS = 100,
};

static void flush_daemon(void) {
  if (keeper.in_handover) return;
  if (!channel_flush(&keeper.daemon)) kill_all_and_exit(0);
  bool wants_write = buffer_size(&keeper.daemon.out) > 0;
  if (wants_write == keeper.daemon_wants_write) return;
  keeper.daemon_wants_write = wants_write;
  epoll_update(EPOLL_CTL_MOD, keeper.daemon.out_fd, wants_write ? EPOLLOUT : 0, EVENT_DAEMON_OUT);
}

/* ---- frames from the daemon ---- */

static _Noreturn void protocol_error(const char *problem, const struct frame *frame) {
  log_error("mosd-keeper: %s (frame type %u, %zu bytes, workload %llu); killing all tasks", problem, frame->type,
            frame->size, (unsigned long long)frame->workload);
  kill_all_and_exit(2);
}

/* Existing slots keep their indices, which epoll events refer to. */
static void grow_slots(const struct frame *frame, uint32_t workloads_max) {
  if (workloads_max <= keeper.workloads_max) return;
  struct slot *slots = calloc(SLOTS_PER_WORKLOAD * (size_t)workloads_max, sizeof *slots);
  if (!slots) protocol_error("out of memory", frame);
  if (keeper.slots) memcpy(slots, keeper.slots, keeper.slot_count * sizeof *slots);
  free(keeper.slots);
  keeper.slots = slots;
  keeper.workloads_max = workloads_max;
}

static void handle_hello(const struct frame *frame) {
  if ((keeper.hello_received && !keeper.in_handover) || frame->type != HELLO || frame->size != 24)
    protocol_error("expected exactly one HELLO as the first frame", frame);
  uint32_t version = get_u32(frame->payload);
  keeper.heartbeat_timeout_ms = get_u32(frame->payload + 4);
  uint32_t workloads_max = get_u32(frame->payload + 8);
  keeper.idle_max = get_u32(frame->payload + 12);
  uint32_t frame_bytes_max = get_u32(frame->payload + 16);
  if (frame_bytes_max != keeper.frame_bytes_max) slots_retire_idle(); /* they have the old limit */
  keeper.frame_bytes_max = frame_bytes_max;
  keeper.kill_timeout_ms = get_u32(frame->payload + 20);
  if (version != PROTOCOL_VERSION) protocol_error("the daemon uses a different protocol version", frame);
  if (keeper.heartbeat_timeout_ms == 0 || workloads_max == 0 || workloads_max > WORKLOADS_MAX ||
      keeper.frame_bytes_max < 2 * CHUNK_BYTES || keeper.frame_bytes_max > FRAME_BYTES_MAX)
    protocol_error("a limit in the HELLO frame is out of range", frame);
  grow_slots(frame, workloads_max);
  keeper.hello_received = true;
  keeper.in_handover = false;
  keeper.heartbeat_deadline_ms = monotonic_ms() + keeper.heartbeat_timeout_ms;
  uint8_t payload[12];
  put_u32(payload, PROTOCOL_VERSION);
  put_u32(payload + 4, (uint32_t)keeper.pid);
  put_u32(payload + 8, FEATURE_SUSPEND);
  send_to_daemon(WELCOME, 0, payload, sizeof payload);
  for (uint32_t i = 0; i < keeper.slot_count; i++)
    if (keeper.slots[i].state == BUSY || keeper.slots[i].state == DEAD) send_to_daemon(INHERITED, keeper.slots[i].workload, NULL, 0);
}

/* Nothing may be written after HAND_OVER_ACK: a frame that the old daemon read would be lost in its execve. */
static void handle_hand_over(const struct frame *frame) {
  if (frame->size != 4) protocol_error("malformed HAND_OVER frame", frame);
  keeper.heartbeat_timeout_ms = get_u32(frame->payload);
  keeper.heartbeat_deadline_ms = monotonic_ms() + keeper.heartbeat_timeout_ms;
  send_to_daemon(HAND_OVER_ACK, 0, NULL, 0);
  while (buffer_size(&keeper.daemon.out) > 0) {
    struct pollfd out = {.fd = keeper.daemon.out_fd, .events = POLLOUT};
    if (monotonic_ms() >= keeper.heartbeat_deadline_ms || !channel_flush(&keeper.daemon)) kill_all_and_exit(0);
    if (buffer_size(&keeper.daemon.out) > 0) poll(&out, 1, HAND_OVER_POLL_MS);
  }
  flush_daemon();
  keeper.in_handover = true;
}

static void refuse_spawn(uint64_t workload, int stage, int error, const char *text) {
  uint8_t payload[8 + 128];
  size_t size = strnlen(text, 128);
  put_u32(payload, (uint32_t)stage);
  put_u32(payload + 4, (uint32_t)error);
  memcpy(payload + 8, text, size);
  send_to_daemon(REFUSED, workload, payload, 8 + size);
}

static void handle_spawn(const struct frame *frame) {
  struct spawn request;
  if (frame->workload == 0 || slot_of(frame->workload)) protocol_error("the workload ID is 0 or already in use", frame);
  if (!spawn_parse(frame->payload, frame->size, false, &request)) protocol_error("malformed SPAWN frame", frame);
  if (request.lease_boot_ns && request.lease_boot_ns <= boot_ns()) {
    refuse_spawn(frame->workload, STAGE_LEASE, ETIME, "the lease expired before the task could start");
    return;
  }
  if (keeper.busy_count == keeper.workloads_max) {
    refuse_spawn(frame->workload, STAGE_FULL, EAGAIN, "the node is already running its maximum number of programs");
    return;
  }
  struct slot *slot = slot_acquire(frame->workload);
  if (!slot) {
    refuse_spawn(frame->workload, STAGE_FORK, errno, strerror(errno));
    return;
  }
  slot_send(slot, frame);
  slot_begin_lease(slot, request.lease_boot_ns);
}

/* Runs at most once per event loop iteration, because a scan of /proc takes milliseconds. */
static void report_usage(void) {
  keeper.usage_requested = false;
  struct process *processes;
  size_t count = tree_scan(&processes);
  long tick_us = 1000000 / sysconf(_SC_CLK_TCK), page_bytes = sysconf(_SC_PAGESIZE);
  for (uint32_t i = 0; i < keeper.slot_count; i++) {
    struct slot *slot = &keeper.slots[i];
    if (slot->state != BUSY) continue;
    for (size_t p = 0; p < count; p++) processes[p].selected = false;
    uint32_t found = (uint32_t)tree_select(processes, count, slot->pid, NULL, 0);
    uint64_t ticks = 0, pages = 0;
    uint32_t runnable = 0;
    for (size_t p = 0; p < count; p++) {
      if (!processes[p].selected) continue;
      ticks += processes[p].cpu_ticks;
      pages += processes[p].rss_pages;
      runnable += count_runnable_threads(&processes[p]);
    }
    uint8_t payload[24];
    put_u64(payload, ticks * (uint64_t)tick_us);
    put_u64(payload + 8, pages * (uint64_t)page_bytes);
    put_u32(payload + 16, found);
    put_u32(payload + 20, runnable);
    send_to_daemon(USAGE, slot->workload, payload, sizeof payload);
  }
}

static bool is_well_formed(const struct frame *frame) {
  switch (frame->type) {
    case SET_LEASE:
    case SUSPEND_AT: return frame->size == 8;
    case CREDIT: return frame->size == 5;
    case INPUT: return frame->size >= 1;
    case STREAM_END: return frame->size == 1;
    case RESIZE: return frame->size == 4;
    case SIGNAL: return frame->size == 2 && frame->payload[0] >= 1 && frame->payload[0] <= 64;
    case FREEZE:
    case THAW:
    case KILL: return frame->size == 0;
    default: return false;
  }
}

static void handle_frame(const struct frame *frame) {
  if (!keeper.hello_received || frame->type == HELLO) {
    handle_hello(frame);
    return;
  }
  switch (frame->type) {
    case HEARTBEAT:
      keeper.heartbeat_deadline_ms = monotonic_ms() + keeper.heartbeat_timeout_ms;
      send_to_daemon(ALIVE, 0, NULL, 0);
      return;
    case SPAWN: handle_spawn(frame); return;
    case STATS: keeper.usage_requested = true; return;
    case HAND_OVER: handle_hand_over(frame); return;
    default: break;
  }
  if (!is_well_formed(frame)) protocol_error("unknown or malformed frame", frame);
  struct slot *slot = slot_of(frame->workload);
  if (!slot || slot->state != BUSY) return; /* the workload has just finished */
  if (frame->type == SET_LEASE || frame->type == SUSPEND_AT) {
    slot_set_lease(slot, frame);
  } else if (frame->type == KILL) {
    slot_kill(slot);
  } else {
    /* Flow control bounds the data queued for a warden, so an excess means that the daemon ignores the windows. */
    if (buffer_size(&slot->channel.out) + frame->size > 2 * INPUT_WINDOW_BYTES + keeper.frame_bytes_max)
      protocol_error("input exceeds the flow-control window", frame);
    slot_send(slot, frame);
  }
}

static void read_from_daemon(void) {
  for (int reads = 0; reads < READS_PER_EVENT; reads++) {
    enum fill fill = channel_fill(&keeper.daemon);
    if (fill == FILL_EOF) kill_all_and_exit(0);
    if (fill == FILL_AGAIN) return;
    struct frame frame;
    int result;
    while ((result = channel_next(&keeper.daemon, &frame, keeper.hello_received ? keeper.frame_bytes_max : CHUNK_BYTES)) == 1) {
      handle_frame(&frame);
      buffer_consume(&keeper.daemon.in, HEADER_BYTES + frame.size);
    }
    if (result < 0) protocol_error("frame exceeds the size limit", &frame);
  }
}

/* ---- event loop ---- */

/* Moves the daemon's pipes off descriptors 0 and 1, and reserves 0 to 9 as dup2 targets for workloads. */
static void setup_descriptors(void) {
  keeper.daemon.in_fd = fcntl(0, F_DUPFD_CLOEXEC, FIRST_FREE_FD);
  keeper.daemon.out_fd = fcntl(1, F_DUPFD_CLOEXEC, FIRST_FREE_FD);
  int null = open("/dev/null", O_RDWR | O_CLOEXEC);
  if (keeper.daemon.in_fd < 0 || keeper.daemon.out_fd < 0 || null < 0) {
    log_error("mosd-keeper: this program is started by mosd and needs pipes on stdin and stdout");
    _exit(2);
  }
  for (int fd = 0; fd < FIRST_FREE_FD; fd++)
    if (fd != STDERR_FILENO && fd != null) dup3(null, fd, O_CLOEXEC);
  /* A default-sized pipe holds less than one full frame. Failing to enlarge it is harmless. */
  fcntl(keeper.daemon.in_fd, F_SETPIPE_SZ, PIPE_BYTES);
  fcntl(keeper.daemon.out_fd, F_SETPIPE_SZ, PIPE_BYTES);
  set_nonblocking(keeper.daemon.in_fd);
  set_nonblocking(keeper.daemon.out_fd);
}

static void initialize(void) {
  setup_descriptors();
  setsid(); /* avoids signals sent to the daemon's process group */
  prctl(PR_SET_NAME, "mosd-keeper");
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  for (int number = 1; number <= 64; number++) signal(number, SIG_DFL);
  signal(SIGPIPE, SIG_IGN);
  struct sigaction children = {.sa_handler = SIG_DFL, .sa_flags = SA_NOCLDSTOP};
  sigaction(SIGCHLD, &children, NULL);
  sigset_t mask;
  sigemptyset(&mask);
  sigaddset(&mask, SIGCHLD);
  sigaddset(&mask, SIGTERM);
  sigprocmask(SIG_SETMASK, &mask, NULL);
  keeper.pid = getpid();
  keeper.epoll = epoll_create1(EPOLL_CLOEXEC);
  keeper.signals = signalfd(-1, &mask, SFD_NONBLOCK | SFD_CLOEXEC);
  keeper.lease_timer = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
  epoll_update(EPOLL_CTL_ADD, keeper.daemon.in_fd, EPOLLIN, EVENT_DAEMON_IN);
  epoll_update(EPOLL_CTL_ADD, keeper.daemon.out_fd, 0, EVENT_DAEMON_OUT);
  epoll_update(EPOLL_CTL_ADD, keeper.signals, EPOLLIN, EVENT_SIGNAL);
  epoll_update(EPOLL_CTL_ADD, keeper.lease_timer, EPOLLIN, EVENT_LEASE);
  keeper.heartbeat_timeout_ms = HELLO_TIMEOUT_MS;
  keeper.heartbeat_deadline_ms = monotonic_ms() + keeper.heartbeat_timeout_ms;
}

/*
 * Reads the pipe first, in case a heartbeat is waiting there. If the keeper itself woke up late (a paused virtual
 * machine or a frozen container), the daemon was probably paused too, so the timeout restarts.
 */
static bool is_heartbeat_overdue(int64_t now, int64_t wakeup_ms) {
  if (now < keeper.heartbeat_deadline_ms) return false;
  read_from_daemon();
  if (wakeup_ms && now - wakeup_ms > (int64_t)keeper.heartbeat_timeout_ms / 2)
    keeper.heartbeat_deadline_ms = now + keeper.heartbeat_timeout_ms;
  return now >= keeper.heartbeat_deadline_ms;
}

/* Handles all deadlines except leases. Returns the milliseconds until the next one. */
static int run_timers(void) {
  static int64_t wakeup_ms; /* the latest time at which this call was expected */
  int64_t now = monotonic_ms();
  bool overdue = is_heartbeat_overdue(now, wakeup_ms);
  int64_t next = keeper.heartbeat_deadline_ms;
  if (overdue) {
    log_error("mosd-keeper: no heartbeat from the daemon for %u ms; killing all tasks", keeper.heartbeat_timeout_ms);
    kill_all_and_exit(3);
  }
  if (keeper.orphan_scan_due_ms && now >= keeper.orphan_scan_due_ms) slots_kill_orphans();
  if (keeper.orphan_scan_due_ms && keeper.orphan_scan_due_ms < next) next = keeper.orphan_scan_due_ms;
  for (uint32_t i = 0; i < keeper.slot_count; i++) {
    struct slot *slot = &keeper.slots[i];
    if (!slot->kill_deadline_ms) continue;
    if (now >= slot->kill_deadline_ms) {
      kill(slot->pid, SIGKILL);
      slot->kill_deadline_ms = now + keeper.kill_timeout_ms;
    }
    if (slot->kill_deadline_ms < next) next = slot->kill_deadline_ms;
  }
  wakeup_ms = next > now ? next : now;
  return (int)(wakeup_ms - now);
}

static void dispatch(const struct epoll_event *event) {
  uint64_t buffer[16 * sizeof(struct signalfd_siginfo) / sizeof(uint64_t)];
  uint32_t source = event->data.u32;
  if (source >= EVENT_SLOT) {
    struct slot *slot = &keeper.slots[source - EVENT_SLOT];
    if (slot->channel.in_fd < 0 || slot->state == FREE) return; /* closed by an earlier event of this batch */
    if (event->events & EPOLLOUT) slot_flush(slot);
    if (event->events & ~(uint32_t)EPOLLOUT) slot_read(slot);
    return;
  }
  switch (source) {
    case EVENT_DAEMON_IN: read_from_daemon(); break;
    case EVENT_DAEMON_OUT: /* the event loop flushes on every iteration, which also detects errors */
      if (event->events & (EPOLLERR | EPOLLHUP)) kill_all_and_exit(0);
      break;
    case EVENT_SIGNAL: {
      ssize_t size = read(keeper.signals, buffer, sizeof buffer);
      const struct signalfd_siginfo *infos = (const struct signalfd_siginfo *)buffer;
      for (ssize_t i = 0; i < size / (ssize_t)sizeof *infos; i++)
        if (infos[i].ssi_signo == SIGTERM) kill_all_and_exit(0);
      slots_reap();
      break;
    }
    default:
      if (read(keeper.lease_timer, buffer, sizeof(uint64_t)) > 0) slots_enforce_leases();
      break;
  }
}

int main(int count, char **arguments) {
  if (count > 6 && strcmp(arguments[1], "as") == 0) identity_exec(arguments + 2);
  initialize();
  while (true) {
    flush_daemon();
    int timeout = run_timers();
    flush_daemon();
    struct epoll_event events[64];
    int count = epoll_wait(keeper.epoll, events, 64, timeout);
    for (int i = 0; i < count; i++) dispatch(&events[i]);
    if (keeper.usage_requested) report_usage();
  }
}
