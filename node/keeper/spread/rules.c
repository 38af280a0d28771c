#include "rules.h"

enum { PERIOD_MICROS_MIN = 100000, VISIT_MICROS = 20000, REQUEST_MICROS = 100, BYTES_PER_MICRO = 400, BACKOFF_MAX = 10, PROGRAM_BACKOFF_MAX = 4, CREDIT_MICROS_MAX = 1000000 };
/* Reads and writes are about a third of a typical program's calls. */
enum { CALLS_PER_TRANSFER = 3 };
enum { SLOT_OWN_BYTES = 96 * MIB, SLOT_BYTES_MIN = 512 * MIB };

static int64_t transfer_micros(const struct history *history) { return (int64_t)(history->since.private_bytes / BYTES_PER_MICRO); }

bool is_period_over(const struct history *history, int64_t cpu_micros) {
  int64_t period = PERIOD_MICROS_MIN + transfer_micros(history);
  return cpu_micros - history->since.cpu_micros >= period << history->backoff;
}

struct history judge_period(struct history history, struct sample sample, int64_t trip_micros) {
  int64_t delay = (int64_t)(sample.transfers - history.since.transfers) * CALLS_PER_TRANSFER * trip_micros;
  if (history.since.code_bytes && history.since.code_bytes != sample.code_bytes) history.obstacle = REASON_LOADS_CODE;
  else if (delay > sample.cpu_micros - history.since.cpu_micros) history.obstacle = REASON_MANY_CALLS;
  else history.obstacle = REASON_NONE;
  history.since = sample;
  return history;
}

struct history count_crowding(struct history history, int64_t cpu_micros, bool is_crowded) {
  int64_t total = history.crowded_micros + (is_crowded ? cpu_micros : -cpu_micros);
  history.crowded_micros = MAX(MIN(total, PERIOD_MICROS_MIN + transfer_micros(&history)), 0);
  return history;
}

bool should_leave(const struct history *history) { return !history->obstacle && history->crowded_micros >= transfer_micros(history); }

int backoff_after(int backoff, struct visit_totals totals, enum reason reason) {
  int64_t cost = VISIT_MICROS + (int64_t)(totals.bytes / BYTES_PER_MICRO + totals.requests * REQUEST_MICROS);
  if (totals.cpu_micros > 2 * cost) return 0;
  bool is_blameless = reason == REASON_MOMENT || reason == REASON_SLOT_ENDS || reason == REASON_SLOT_LOST;
  /* A process that has spent its visit waiting for the network will probably do so again. */
  int step = is_blameless ? 0 : reason == REASON_SHARED_MEMORY || reason == REASON_MANY_CALLS ? 3 : 1;
  return MIN(backoff + step, BACKOFF_MAX);
}

int program_backoff_after(int backoff, struct visit_totals totals, enum reason reason) { return MIN(backoff_after(backoff, totals, reason), PROGRAM_BACKOFF_MAX); }

int surplus_of(int running_threads, int ready_processes, int cores) { return MAX(0, MIN(running_threads - cores, ready_processes)); }

uint64_t slot_memory_for(uint64_t process_bytes) {
  uint64_t wanted = process_bytes + process_bytes / 2 + SLOT_OWN_BYTES, step = SLOT_BYTES_MIN;
  while (step * 8 < wanted) step *= 2;
  return (wanted + step - 1) / step * step;
}

bool fits_slot(uint64_t process_bytes, uint64_t slot_bytes) { return process_bytes + SLOT_OWN_BYTES <= slot_bytes; }

int64_t credit_after(int64_t credit_micros, int64_t computed_micros, int64_t delayed_micros) {
  return MIN(credit_micros + computed_micros, (int64_t)CREDIT_MICROS_MAX) - delayed_micros;
}
