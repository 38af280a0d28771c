/*
 * The host's side of a visit. The copy is a traced process without descriptors, whose system calls are never executed
 * as it makes them.
 *
 *   channel.c    receives the home's frames
 *   cache.c      obtains the mapped files and inherited memory
 *   copy.c       builds the copy, and sends it back
 *   requests.c   asks the deputy to execute calls and instructions
 *   memory.c     emulates the calls that change the address space
 *   emulation.c  runs the copy, and decides at each stop how it continues
 *   slot.c       connects to the home, and serves one visit after another
 */
#ifndef MOSEY_SPREAD_COPY_H
#define MOSEY_SPREAD_COPY_H

#include "link.h"
#include "rules.h"
#include "tracee.h"

struct copy {
  struct link *link;
  struct visit visit; /* its state has the current break */
  struct tracee tracee;
  struct space space, departure;
  LIST(int) files; /* the slot's descriptor for each object, or -1 */
  int open_file;   /* the one of those that the copy has open */
  uint64_t memory_limit, object_bytes;
  uint64_t mapping_ceiling;
  uint32_t next_mapping;
  uint64_t reply_count, step_count;
  int64_t delayed_micros; /* spent waiting for the network since the copy last ran */
  int64_t checked_at_micros;
  bool is_recalled;
  bool is_dropped; /* the visit ends without a return */
  enum reason reason; /* why it ends */
  uint64_t detail;
};

/* cache.c */

/* Drops the objects of earlier visits that are not among these. */
void cache_keep_only(const struct object *objects, size_t count);
/* Sets the copy's files, from this index on. Returns false if one is unavailable. */
bool cache_obtain(struct copy *copy, const struct object *objects, size_t first_index, size_t count);

/* channel.c */

/* Returns the next frame other than RECALL. DROP and a lost connection end the visit, and return FRAME_LOST. */
enum frame_kind channel_receive(struct copy *copy);
/* Takes note of RECALL and DROP without waiting. */
void channel_check(struct copy *copy);

/* copy.c */

bool copy_create(struct copy *copy);
bool copy_map(struct copy *copy, const struct region *region);
bool copy_load_pages(struct copy *copy);
void copy_send_back(struct copy *copy, enum position position);
void copy_destroy(struct copy *copy);

/* requests.c: each function returns false if the process must do this itself */

/* On success, the reply is in the link's current frame. */
bool request(struct copy *copy, enum frame_kind kind, const void *data, size_t size);
bool request_call(struct copy *copy, struct call call, int64_t *result);
bool request_step(struct copy *copy);

/* memory.c */

bool is_memory_call(uint64_t number);
/* Returns false, and changes nothing, if the process must make the call itself. That includes all calls that fail. */
bool memory_call(struct copy *copy, struct call call, int64_t *result);
bool memory_grow_stack(struct copy *copy, uint64_t address);

/* emulation.c */

/* Runs until the copy has been sent back or dropped. */
void emulate(struct copy *copy, bool (*is_slot_ending)(void));

/* slot.c */

int run_slot(void);
/* Serves one visit on standard input. */
int run_replay(void);

#endif
