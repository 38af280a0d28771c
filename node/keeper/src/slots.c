/* The keeper's management of wardens: forks and reaps them, forwards their frames, and enforces leases. */
#define _GNU_SOURCE
#include "slots.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ORPHAN_RETRY_MS = 5 };

static void update_write_interest(struct slot *slot) {
  bool wants_write = buffer_size(&slot->channel.out) > 0;
  if (wants_write == slot->wants_write) return;
  slot->wants_write = wants_write;
  epoll_update(EPOLL_CTL_MOD, slot->channel.in_fd, EPOLLIN | (wants_write ? EPOLLOUT : 0),
        EVENT_SLOT + (uint32_t)(slot - keeper.slots));
}

void slot_flush(struct slot *slot) {
  if (slot->hung_up) {
    buffer_free(&slot->channel.out);
    return;
  }
  channel_flush(&slot->channel); /* a failure shows up as end of file, after the warden's remaining frames */
  update_write_interest(slot);
}

/* ---- wardens ---- */

struct slot *slot_of(uint64_t workload) {
  for (uint32_t i = 0; i < keeper.slot_count; i++)
    if (keeper.slots[i].workload == workload && keeper.slots[i].state != FREE) return &keeper.slots[i];
  return NULL;
}

static struct slot *slot_in_state(enum slot_state state) {
  for (uint32_t i = 0; i < keeper.slot_count; i++)
    if (keeper.slots[i].state == state) return &keeper.slots[i];
  return NULL;
}

/* Closes the keeper's descriptors in the new process. Only the warden's socket and the reserved 0 to 9 stay open. */
static _Noreturn void become_warden(int fd) {
  if (fd != FIRST_FREE_FD) {
    dup3(fd, FIRST_FREE_FD, O_CLOEXEC);
    fd = FIRST_FREE_FD;
  }
  if (syscall(SYS_close_range, fd + 1, ~0u, 0) < 0) {
    int last = (int)sysconf(_SC_OPEN_MAX);
    for (int other = fd + 1; other < last; other++) close(other);
  }
  warden_run(fd, keeper.pid, keeper.frame_bytes_max);
}

static struct slot *fork_warden(void) {
  struct slot *slot = slot_in_state(FREE);
  if (!slot) slot = &keeper.slots[keeper.slot_count];
  int pair[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) < 0) return NULL;
  /* The default buffer holds less than one window. Failing to enlarge it is harmless. */
  for (int i = 0; i < 2; i++) setsockopt(pair[i], SOL_SOCKET, SO_SNDBUF, &(int){INPUT_WINDOW_BYTES}, sizeof(int));
  pid_t pid = fork();
  if (pid == 0) become_warden(pair[1]);
  int error = errno;
  close(pair[1]);
  if (pid < 0) {
    close(pair[0]);
    errno = error;
    return NULL;
  }
  if (slot == &keeper.slots[keeper.slot_count]) keeper.slot_count++;
  *slot = (struct slot){.state = IDLE, .pid = pid, .channel = {.in_fd = pair[0], .out_fd = pair[0]}};
  keeper.idle_count++;
  epoll_update(EPOLL_CTL_ADD, pair[0], EPOLLIN, EVENT_SLOT + (uint32_t)(slot - keeper.slots));
  return slot;
}

static void close_slot(struct slot *slot) {
  close(slot->channel.in_fd); /* also removes the socket from epoll */
  buffer_free(&slot->channel.in);
  buffer_free(&slot->channel.out);
  slot->channel.in_fd = slot->channel.out_fd = -1;
}

static void retire(struct slot *slot) {
  keeper.idle_count--;
  slot->state = RETIRING; /* the warden exits when its socket closes */
  close_slot(slot);
}

static void become_idle(struct slot *slot) {
  slot->state = IDLE;
  slot->workload = 0;
  slot->lease_boot_ns = 0;
  slot->kill_deadline_ms = 0;
  slot->lease_expired = slot->suspends = false;
  keeper.busy_count--;
  if (++keeper.idle_count > keeper.idle_max) retire(slot);
}

void slot_kill(struct slot *slot) {
  channel_send(&slot->channel, KILL, slot->workload, NULL, 0);
  kill(slot->pid, SIGCONT);
  if (!slot->kill_deadline_ms) slot->kill_deadline_ms = monotonic_ms() + keeper.kill_timeout_ms;
  slot_flush(slot);
}

struct slot *slot_acquire(uint64_t workload) {
  struct slot *slot = slot_in_state(IDLE);
  if (!slot && keeper.slot_count == SLOTS_PER_WORKLOAD * keeper.workloads_max && !slot_in_state(FREE)) {
    errno = EAGAIN;
    return NULL;
  }
  if (!slot) slot = fork_warden();
  if (!slot) return NULL;
  slot->state = BUSY;
  slot->workload = workload;
  keeper.idle_count--;
  keeper.busy_count++;
  return slot;
}

void slot_send(struct slot *slot, const struct frame *frame) {
  channel_send(&slot->channel, frame->type, frame->workload, frame->payload, frame->size);
  /* More input probably follows a full frame, and the event loop then sends it all at once. */
  if (frame->type == INPUT && frame->size > CHUNK_BYTES && !slot->hung_up)
    update_write_interest(slot);
  else
    slot_flush(slot);
}

static void expire_lease(struct slot *slot) {
  slot->lease_expired = true;
  send_to_daemon(LEASE_EXPIRED, slot->workload, NULL, 0);
  slot_kill(slot);
}

/* Also releases the slot when a frame shows that the workload has finished. */
static void forward_warden_frames(struct slot *slot) {
  struct frame frame;
  int result;
  while ((result = channel_next(&slot->channel, &frame, CHUNK_BYTES + 1)) == 1) {
    if (frame.type != LEASE_EXPIRED)
      channel_send(&keeper.daemon, frame.type, frame.workload, frame.payload, frame.size);
    else if (!slot->lease_expired)
      expire_lease(slot); /* the warden noticed the expiry first */
    bool ended = frame.type == EXITED || frame.type == REFUSED;
    buffer_consume(&slot->channel.in, HEADER_BYTES + frame.size);
    if (ended && slot->state == BUSY) become_idle(slot);
    if (slot->state == RETIRING) return;
  }
  if (result < 0) kill(slot->pid, SIGKILL);
}

void slot_read(struct slot *slot) {
  enum fill fill = channel_fill(&slot->channel);
  if (fill == FILL_DATA) forward_warden_frames(slot);
  /* The slot is cleaned up when the warden is reaped. Until then, its socket must not be polled. */
  if (fill == FILL_EOF && slot->state != RETIRING) {
    kill(slot->pid, SIGKILL);
    epoll_ctl(keeper.epoll, EPOLL_CTL_DEL, slot->channel.in_fd, NULL);
    slot->hung_up = true;
  }
}

static void handle_warden_exit(struct slot *slot) {
  if (slot->state == RETIRING) {
    slot->state = FREE;
    slot->workload = 0;
    return;
  }
  while (slot->state != RETIRING && channel_fill(&slot->channel) == FILL_DATA) forward_warden_frames(slot);
  if (slot->state == RETIRING) {
    slot->state = FREE;
    return;
  }
  close_slot(slot);
  if (slot->state == IDLE) {
    keeper.idle_count--;
    slot->state = FREE;
    return;
  }
  /* The kernel has killed the workload's main process, and the keeper has adopted the others. */
  slot->state = DEAD;
  slot->kill_deadline_ms = 0;
  keeper.orphan_scan_due_ms = monotonic_ms();
}

void slots_retire_idle(void) {
  for (uint32_t i = 0; i < keeper.slot_count; i++)
    if (keeper.slots[i].state == IDLE) retire(&keeper.slots[i]);
}

static struct slot *slot_with_warden(pid_t pid) {
  for (uint32_t i = 0; i < keeper.slot_count; i++) {
    struct slot *slot = &keeper.slots[i];
    if (slot->state != FREE && slot->state != DEAD && slot->pid == pid) return slot;
  }
  return NULL;
}

void slots_reap(void) {
  /* A warden may have been killed by its lease watchdog. LEASE_EXPIRED must then be reported before LOST. */
  if (keeper.lease_armed_ns && keeper.lease_armed_ns <= boot_ns()) slots_enforce_leases();
  pid_t pid;
  while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
    struct slot *slot = slot_with_warden(pid);
    if (slot)
      handle_warden_exit(slot);
    else
      keeper.orphans_reaped++;
  }
}

void slots_kill_orphans(void) {
  static pid_t excluded[SLOTS_PER_WORKLOAD * WORKLOADS_MAX];
  size_t count = 0;
  for (uint32_t i = 0; i < keeper.slot_count; i++)
    if (keeper.slots[i].state != FREE && keeper.slots[i].state != DEAD) excluded[count++] = keeper.slots[i].pid;
  size_t alive = tree_kill(keeper.pid, excluded, count);
  slots_reap();
  /*
   * A scan can miss short-lived processes, but the keeper still reaps them. So all orphans are gone only if the scan
   * found none and none was reaped since the previous scan.
   */
  bool all_gone = alive == 0 && keeper.orphans_reaped == keeper.orphans_reaped_at_scan;
  keeper.orphans_reaped_at_scan = keeper.orphans_reaped;
  keeper.orphan_scan_due_ms = all_gone ? 0 : monotonic_ms() + ORPHAN_RETRY_MS;
  if (!all_gone) return;
  struct slot *slot;
  while ((slot = slot_in_state(DEAD))) {
    /* LOST must wait until all processes are gone, because the task may then be restarted on another node. */
    send_to_daemon(LOST, slot->workload, NULL, 0);
    *slot = (struct slot){.state = FREE};
    keeper.busy_count--;
  }
}

/* ---- leases ---- */

void slots_enforce_leases(void) {
  uint64_t now = boot_ns(), next = 0;
  for (uint32_t i = 0; i < keeper.slot_count; i++) {
    struct slot *slot = &keeper.slots[i];
    if (slot->state != BUSY || !slot->lease_boot_ns || slot->lease_expired) continue;
    if (slot->lease_boot_ns <= now && slot->suspends)
      kill(slot->pid, SIGCONT); /* in case the warden is stopped */
    else if (slot->lease_boot_ns <= now)
      expire_lease(slot);
    else if (!next || slot->lease_boot_ns < next)
      next = slot->lease_boot_ns;
  }
  keeper.lease_armed_ns = next;
  struct itimerspec timer = {.it_value = {(time_t)(next / 1000000000u), (long)(next % 1000000000u)}};
  timerfd_settime(keeper.lease_timer, TFD_TIMER_ABSTIME, &timer, NULL);
}

void slot_begin_lease(struct slot *slot, uint64_t lease_boot_ns) {
  slot->lease_boot_ns = lease_boot_ns;
  /* A timer that fires too early is harmless, because its handler rearms it. */
  if (lease_boot_ns && (!keeper.lease_armed_ns || lease_boot_ns < keeper.lease_armed_ns)) slots_enforce_leases();
}

void slot_set_lease(struct slot *slot, const struct frame *frame) {
  if (slot->lease_expired) return;
  if (!slot->suspends && slot->lease_boot_ns && slot->lease_boot_ns <= boot_ns()) {
    expire_lease(slot); /* the renewal is too late: the home may already have acted on the expiry */
    return;
  }
  slot->suspends = frame->type == SUSPEND_AT;
  slot_begin_lease(slot, get_u64(frame->payload));
  slot_send(slot, frame);
}
