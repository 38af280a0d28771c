/* The keeper's state, shared by mosd-keeper.c (which talks to the daemon) and slots.c (which manages the wardens). */
#ifndef MOSEY_SLOTS_H
#define MOSEY_SLOTS_H

#include "keeper.h"

enum {
  WORKLOADS_MAX = 4096,
  SLOTS_PER_WORKLOAD = 2, /* a retiring warden occupies its slot until it is reaped */
  /* Event sources in epoll data. The warden in slot i has EVENT_SLOT + i. */
  EVENT_DAEMON_IN = 0,
  EVENT_DAEMON_OUT,
  EVENT_SIGNAL,
  EVENT_LEASE,
  EVENT_SLOT,
};

enum slot_state { FREE, IDLE, BUSY, RETIRING, DEAD };

/* A warden and the workload that it runs. */
struct slot {
  enum slot_state state;
  pid_t pid;
  struct channel channel;
  bool wants_write;
  bool hung_up; /* the socket reached end of file and is no longer registered with epoll */
  uint64_t workload;
  uint64_t lease_boot_ns;   /* lease expiry on CLOCK_BOOTTIME; 0: no lease needed */
  int64_t kill_deadline_ms; /* when the keeper kills the warden itself; 0: no kill in progress */
  bool lease_expired;
  bool suspends; /* on expiry the warden suspends the workload, and the lease can still be renewed */
};

struct keeper {
  struct channel daemon;
  int epoll, signals, lease_timer;
  pid_t pid;
  bool hello_received, in_handover, daemon_wants_write, usage_requested; /* in_handover: from HAND_OVER to HELLO */
  uint32_t heartbeat_timeout_ms, workloads_max, idle_max, frame_bytes_max, kill_timeout_ms;
  int64_t heartbeat_deadline_ms, orphan_scan_due_ms; /* on CLOCK_MONOTONIC; 0: no orphan scan is due */
  uint64_t lease_armed_ns;
  uint64_t orphans_reaped, orphans_reaped_at_scan; /* the running total, and its value at the last orphan scan */
  struct slot *slots;                              /* SLOTS_PER_WORKLOAD * workloads_max entries */
  uint32_t slot_count, busy_count, idle_count;
};

/* state.c */

extern struct keeper keeper;

/* Kills all descendants of the keeper and exits. */
_Noreturn void kill_all_and_exit(int code);
void epoll_update(int operation, int fd, uint32_t events, uint32_t source);
void send_to_daemon(uint8_t type, uint64_t workload, const void *payload, size_t size);

/* slots.c */

struct slot *slot_of(uint64_t workload);
/* Assigns an idle or newly forked warden to the workload. Returns NULL and sets errno on failure. */
struct slot *slot_acquire(uint64_t workload);
void slot_send(struct slot *slot, const struct frame *frame);
void slot_flush(struct slot *slot);
/* Asks the warden to kill its workload. After kill_timeout_ms the keeper kills the warden instead. */
void slot_kill(struct slot *slot);
/* Reads frames from a warden and forwards them to the daemon. */
void slot_read(struct slot *slot);
/* Records a lease without notifying the warden, which gets the initial lease in the SPAWN frame. */
void slot_begin_lease(struct slot *slot, uint64_t lease_boot_ns);
/* Applies a SET_LEASE or SUSPEND_AT frame and forwards it to the warden, unless an expiry has killed the workload. */
void slot_set_lease(struct slot *slot, const struct frame *frame);
/* Kills or suspends the workloads whose lease has expired, and arms the timer for the next expiry. */
void slots_enforce_leases(void);
void slots_reap(void);
/* Makes all idle wardens exit. */
void slots_retire_idle(void);
/* Kills the processes that the keeper has adopted from dead wardens, and reports LOST once all are gone. */
void slots_kill_orphans(void);

#endif
