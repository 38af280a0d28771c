/* Decides when a process leaves and returns, and how many slots a command wants. These are pure functions. */
#ifndef MOSEY_SPREAD_RULES_H
#define MOSEY_SPREAD_RULES_H

#include "reasons.h"
#include "util.h"

enum {
  SLOTS_MAX = 256,
  SLOT_IDLE_MICROS = 3 * MICROS_PER_SECOND,
  SLOT_TERM_SECONDS = 300,      /* bounds the work that a lost host costs, and lets the queue reassign the core */
  SLOT_SILENCE_SECONDS = 8,     /* after which the home replays a visit */
  HOME_SILENCE_SECONDS = 30,    /* after which a slot ends */
  CALL_WAIT_SECONDS_MAX = 2,    /* a process that waits longer does so at home */
  LOG_BYTES_MAX = 64 * MIB,
  INITIAL_TRIP_MICROS = 300,
  INITIAL_CREDIT_MICROS = 200000,
};

/* A process's counters since its start. */
struct sample {
  int64_t cpu_micros;
  uint64_t transfers; /* calls of read and write */
  uint64_t private_bytes, code_bytes;
};

struct history {
  struct sample since;  /* at the start of the current period of observation */
  int backoff;          /* each step doubles that period */
  enum reason obstacle; /* REASON_NONE if the process could leave */
  int64_t crowded_micros;
};

/* The cost and benefit of one visit. */
struct visit_totals {
  int64_t cpu_micros;
  uint64_t requests, bytes;
};

/* A process is observed for about as much CPU time as its departure and return would cost. */
bool is_period_over(const struct history *history, int64_t cpu_micros);
/* Judges the period that ends with this sample, and begins the next. */
struct history judge_period(struct history history, struct sample sample, int64_t trip_micros);
/* A large process leaves only once it has shared a core for as long as its transfer takes, so a small newcomer goes first. */
struct history count_crowding(struct history history, int64_t cpu_micros, bool is_crowded);
bool should_leave(const struct history *history);
/* A visit that did not pay makes the process wait longer for the next. */
int backoff_after(int backoff, struct visit_totals totals, enum reason reason);
/* The same for a program's future processes, which must not wait so long that none ever tries again. */
int program_backoff_after(int backoff, struct visit_totals totals, enum reason reason);

/* Returns how many of the processes that could leave should do so. */
int surplus_of(int running_threads, int ready_processes, int cores);
/* Leaves room for growth, and is rounded so that similar processes fit the same slots. */
uint64_t slot_memory_for(uint64_t process_bytes);
bool fits_slot(uint64_t process_bytes, uint64_t slot_bytes);

/* A copy returns once its credit is negative: it has recently waited for the network longer than it has computed. */
int64_t credit_after(int64_t credit_micros, int64_t computed_micros, int64_t delayed_micros);

#endif
