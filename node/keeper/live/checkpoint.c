/* Brings a job into a state that CRIU can dump, or finds the reason why that is impossible. */
#define _GNU_SOURCE
#include "live.h"
#include "snapshot.h"

#include <unistd.h>

/* Between attempts the job runs for 1, 2, 4, ... ms, about a quarter of a second in all: enough for a short transaction. */
enum { ATTEMPTS = 9, FIRST_PAUSE_MICROS = 1000 };

static const char *stop_once(const struct wish *wish, bool carries_locks, struct stopped *stopped, struct snapshot *snapshot, bool *is_transient) {
  *is_transient = true;
  const char *why = waits_sample();
  if (why) return why;
  bool is_stopped = stop_all(stopped);
  /* Even if the checkpoint is refused, the interrupted calls must not fail. */
  why = waits_rewind();
  if (!is_stopped || !await_stop()) {
    *is_transient = false;
    return NOT_STOPPED;
  }
  if (!why && wish->export) why = mount_command(wish->export, carries_locks ? "migrate" : "checkpoint");
  snapshot_take(snapshot);
  const char *lasting = lasting_obstacle(snapshot);
  *is_transient = !lasting;
  return lasting ? lasting : why ? why : transient_obstacle(snapshot);
}

const char *prepare_checkpoint(const struct wish *wish, bool carries_locks, struct stopped *stopped, struct snapshot *snapshot) {
  bool is_transient;
  const char *why = stop_once(wish, carries_locks, stopped, snapshot, &is_transient);
  for (int attempt = 1; why && is_transient && attempt < ATTEMPTS; attempt++) {
    resume_all(stopped);
    usleep(FIRST_PAUSE_MICROS << (attempt - 1));
    why = stop_once(wish, carries_locks, stopped, snapshot, &is_transient);
  }
  if (!why) timerfds_prepare(snapshot);
  if (!why) why = deleted_files_replace(snapshot);
  return why;
}
