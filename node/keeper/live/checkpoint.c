/* Brings a job into a state that CRIU can dump, or finds the reason why that is impossible. */
#define _GNU_SOURCE
#include "local_files.h"

#include <unistd.h>

/* Between attempts the job runs for 1, 2, 4, ... ms, about a quarter of a second in all: enough for a short transaction. */
enum { ATTEMPTS = 9, FIRST_PAUSE_MICROS = 1000 };

/* Up to this many attempts are made while a thread is in the dynamic loader, where only the same kind of CPU could resume it. */
enum { PORTABLE_ATTEMPTS = 4 };

static const char STOP_TIMEOUT[] = NOT_STOPPED;

static const char *stop_sampled(struct stopped *stopped) {
  bool is_stopped = stop_all(stopped);
  /* Even if the checkpoint is refused, the interrupted calls must not fail. */
  const char *reason = waits_rewind();
  if (!is_stopped || !await_stop()) return STOP_TIMEOUT;
  announce_hold();
  return reason;
}

static const char *stop_once(const struct options *options, bool includes_locks, struct stopped *stopped, struct snapshot *snapshot,
                             bool *is_transient) {
  *is_transient = true;
  const char *reason = waits_sample();
  if (reason) return reason;
  reason = stop_sampled(stopped);
  if (reason == STOP_TIMEOUT) {
    *is_transient = false;
    return reason;
  }
  watches_read();
  if (!reason && options->export) reason = mount_command(options->export, includes_locks ? "migrate" : "checkpoint");
  snapshot_take(snapshot);
  segments_find(snapshot);
  const char *permanent = permanent_obstacle(snapshot);
  *is_transient = !permanent;
  return permanent ? permanent : reason ? reason : transient_obstacle(snapshot);
}

static const char *try_stop(struct stopped *stopped) {
  const char *reason = waits_sample();
  return reason ? reason : stop_sampled(stopped);
}

const char *stop_briefly(struct stopped *stopped) {
  const char *reason = try_stop(stopped);
  for (int attempt = 1; reason && reason != STOP_TIMEOUT && attempt < ATTEMPTS; attempt++) {
    resume_all(stopped);
    usleep(FIRST_PAUSE_MICROS << (attempt - 1));
    reason = try_stop(stopped);
  }
  return reason;
}

const char *prepare_checkpoint(const struct options *options, pid_t guard, bool includes_locks, struct image *image, struct snapshot *snapshot) {
  struct stopped *stopped = &image->stopped;
  bool is_transient;
  const char *reason = stop_once(options, includes_locks, stopped, snapshot, &is_transient);
  for (int attempt = 1; reason ? is_transient && attempt < ATTEMPTS : attempt < PORTABLE_ATTEMPTS && registers_are_held_by_loader(snapshot); attempt++) {
    watches_arm();
    resume_all(stopped);
    usleep(FIRST_PAUSE_MICROS << (attempt - 1));
    reason = stop_once(options, includes_locks, stopped, snapshot, &is_transient);
  }
  if (!reason) reason = copies_missed_file();
  if (!reason) reason = namespace_prepare_checkpoint(options);
  if (!reason) reason = confinement_obstacle(guard);
  if (!reason) reason = registers_obstacle();
  if (!reason) reason = system_v_orphan_obstacle(image->started_ns);
  if (!reason) reason = segments_obstacle(snapshot);
  if (!reason) timerfds_prepare(snapshot);
  if (!reason) epoll_drop_files(snapshot);
  if (!reason) reason = deleted_files_replace(snapshot);
  if (!reason) reason = deleted_files_check_restorable(snapshot);
  return reason;
}
