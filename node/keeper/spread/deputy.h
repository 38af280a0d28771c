/*
 * The home's side of a visit. The process is stopped, and its private memory stays as it was at the departure, so it is
 * the checkpoint from which a lost visit is replayed.
 *
 *   obstacles.c  finds the properties of a process that a copy would lack
 *   seizure.c    stops the process, and lets it continue as if it had never been traced
 *   signals.c    decides what the signals that arrive meanwhile mean
 *   layout.c     describes its address space
 *   sources.c    provides the mapped files and inherited memory, and notices changes to them
 *   loader.c     keeps glibc's loader from saving more registers than it has room for
 *   execution.c  executes the copy's system calls and instructions
 *   restore.c    gives the process the copy's memory
 *   visit.c      conducts the visit, and logs and replays it
 */
#ifndef MOSEY_SPREAD_DEPUTY_H
#define MOSEY_SPREAD_DEPUTY_H

#include "link.h"
#include "rules.h"
#include "tracee.h"

/* The home's copy of an object. */
struct source {
  struct object object;
  int file;        /* -1 for inherited memory */
  uint64_t offset; /* in the file, or the address */
  struct stat status;
  bool is_leased, is_released, is_watched;
  uint8_t *snapshot; /* the contents for a replay, if the file may change */
};

struct deputy {
  pid_t process;
  struct tracee tracee; /* the one thread that runs */
  struct ids idle_threads;
  uint64_t blocked, ignored; /* the program's own sets of signals; the deputy blocks all */
  struct visit visit;
  struct space departure;
  struct space present; /* with the changes that the deputy has made since */
  uint64_t vdso_start, private_bytes, snapshot_bytes;
  bool has_control, has_scratch;
  LIST(struct source) sources;
  bool has_changed_file;
  struct link *link;
  bool (*must_end)(void);
  int64_t call_deadline_micros; /* 0 outside a forwarded call */
};

/* obstacles.c: the process may be running */

/* Returns the thread that would leave, or 0 if several can run. */
pid_t find_active_thread(pid_t process);
enum reason find_obstacle(pid_t process);

/* seizure.c */

/* Fills in the visit's registers. Whatever the result, seizure_end must follow. */
enum reason seizure_begin(struct deputy *deputy);
/* Prepares the process for injected calls. Needs its layout. */
enum reason seizure_take_control(struct deputy *deputy);
/* Lets the process continue in this state, unless it is dead. */
void seizure_end(struct deputy *deputy, const struct state *state);

/* signals.c */

void signals_read_dispositions(struct deputy *deputy);
/* Discards ignored signals, and lets fatal ones kill the process. Returns true if another one needs the process itself. */
bool signals_need_return(struct deputy *deputy);
bool signals_have_pending_handler(struct deputy *deputy);
/* Waits briefly until the detached thread has taken the signals that were sent to its process. */
void signals_await_delivery(struct deputy *deputy);

/* layout.c */

enum reason layout_read(struct deputy *deputy);
/* Returns the memory that a slot needs for the process and its objects. */
uint64_t layout_needed_bytes(const struct deputy *deputy);

/* sources.c */

/* Opens a regular file for sources_add_file. An inode of 0 matches any. Returns -1 for anything else. */
int sources_open(const char *path, uint64_t inode);
/*
 * Takes over the file, and returns the index of its range's object. Returns -1 if the file is shared and may have a writer.
 * Installed files are identified by their inode and times, and all others by their contents.
 */
int sources_add_file(struct deputy *deputy, int file, uint64_t offset, uint64_t end, bool is_shared, bool is_code);
int sources_add_chunk(struct deputy *deputy, uint64_t address);
/* Lets a waiting writer of a leased file proceed. */
void sources_release_leases(struct deputy *deputy);
/* Cheap enough for every request. */
bool sources_have_changed(struct deputy *deputy);
void sources_send(struct deputy *deputy, size_t index);
void sources_clear(struct deputy *deputy);

/* loader.c */

/* Returns false if the loader saves registers in an unknown way. */
bool loader_limit_saved_registers(struct deputy *deputy);

/* execution.c */

/* Appends the reply to a CALL or STEP frame. Returns false if the request is invalid. */
bool execute_request(struct deputy *deputy, enum frame_kind kind, const struct bytes *request, struct bytes *reply);
/* Identifies a request, without the bytes that may differ between two CPUs that run the same program. */
void digest_request(const struct deputy *deputy, enum frame_kind kind, const struct bytes *request, uint8_t result[DIGEST_BYTES]);

/* restore.c */

enum restore_result {
  RESTORED,
  NOT_RESTORED, /* the process is unchanged */
  DESTROYED
};

/* Receives the pages that follow the link's current RETURN frame, and changes the process only once all have arrived. */
enum restore_result restore(struct deputy *deputy, struct state *state);

/* visit.c */

struct visit_result {
  enum reason reason;
  uint64_t detail;
  bool has_left, is_slot_ending, was_replayed;
  const char *failure; /* if set, the process was killed */
  struct visit_totals totals;
  uint64_t needed_bytes;
};

struct visit_options {
  const struct hello *slot;
  const uint8_t *run;
  bool is_forced;
  bool (*must_end)(void);
};

/* Lets the process compute in the link's slot until it returns or exits. */
struct visit_result visit_slot(pid_t process, struct link *link, const struct visit_options *options);

#endif
