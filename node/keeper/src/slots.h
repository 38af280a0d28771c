/* The state of the keeper, shared by mosd-keeper.c (the daemon's side) and slots.c (the wardens' side). */
#ifndef MOSEY_SLOTS_H
#define MOSEY_SLOTS_H

#include "keeper.h"

enum {
  WORKLOADS_MAX = 4096,
  SLOTS_PER_WORKLOAD = 2, /* a warden that retires keeps its place until it is reaped */
  /* epoll data below this are the keeper's own descriptors, above it the index of a slot */
  EVENT_DAEMON_IN = 0,
  EVENT_DAEMON_OUT,
  EVENT_SIGNAL,
  EVENT_LEASE,
  EVENT_SLOT,
};

enum slot_state { FREE, IDLE, BUSY, RETIRING, DEAD };

/* A warden and the body it runs. */
struct slot {
  enum slot_state state;
  pid_t pid;
  struct channel channel;
  bool wants_write;
  bool hung_up; /* the socket reached end of file and is no longer registered with epoll */
  uint64_t workload;
  uint64_t lease_boot_ns; /* 0: needs none */
  int64_t kill_deadline_ms;    /* when the patience with a kill ends; 0: none under way */
  bool lease_expired;
};

struct keeper {
  struct channel daemon;
  int epoll, signals, lease_timer;
  pid_t pid;
  bool hello_received, in_handover, daemon_wants_write, usage_requested; /* held: between two daemons */
  uint32_t heartbeat_timeout_ms, workloads_max, idle_max, frame_bytes_max, kill_timeout_ms;
  int64_t heartbeat_deadline_ms, orphan_scan_due_ms; /* on the monotonic clock; orphans: 0 when none are known */
  uint64_t lease_armed_ns;
  uint64_t orphans_reaped, orphans_reaped_at_scan; /* ever; and as of the last look for them */
  struct slot *slots; /* SLOTS_PER_BODY for each of bodies_max */
  uint32_t slot_count, busy_count, idle_count;
};

extern struct keeper keeper;

/* Kills all that is below the keeper and exits. */
_Noreturn void kill_all_and_exit(int code);
void epoll_update(int operation, int fd, uint32_t events, uint32_t source);
void send_to_daemon(uint8_t type, uint64_t workload, const void *payload, size_t size);

struct slot *slot_of(uint64_t workload);
/* A warden for one more body: an idle one or a new one. NULL with errno set when there can be none. */
struct slot *slot_acquire(uint64_t workload);
void slot_send(struct slot *slot, const struct frame *frame);
void slot_flush(struct slot *slot);
/* Kills the body by its warden, and by the keeper should the warden not manage in time. */
void slot_kill(struct slot *slot);
/* Reads what a warden says and passes it on. */
void slot_read(struct slot *slot);
/* Of a body that is just being started: its warden has it with the order to. */
void slot_begin_lease(struct slot *slot, uint64_t lease_boot_ns);
/* Tells the warden too. */
void slot_set_lease(struct slot *slot, const struct frame *frame);
/* Ends what may no longer run, and sets the timer for the next one. */
void slots_enforce_leases(void);
void slots_reap(void);
/* Ends the wardens that run nothing. */
void slots_retire_idle(void);
/* Whoever is a child of the keeper and no warden belongs to a body without one. */
void slots_kill_orphans(void);

#endif
