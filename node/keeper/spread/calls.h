/* The system calls that a deputy executes for its copy, as pure functions. For any other call, the process returns. */
#ifndef MOSEY_SPREAD_CALLS_H
#define MOSEY_SPREAD_CALLS_H

#include "frames.h"

#include <linux/futex.h>

enum direction {
  UNCHANGED, /* a value, a null pointer, or an address in memory that only the home has */
  READ,
  UPDATED,
  WRITTEN, /* also sent, because the kernel may write only a part */
  FILLED   /* the result gives the number of bytes */
};

/* How the arguments of one call travel. */
struct plan {
  size_t count;
  struct {
    enum direction direction;
    size_t size;
  } buffers[ARGUMENT_COUNT];
  size_t sent_bytes;
  bool transfers_data; /* the first argument is a descriptor that is read or written */
  bool changes_signals;
};

/* The functions of the vDSO, which exists only on the home, and the equivalent calls. */
extern const struct vdso_call {
  const char *name;
  int number;
} VDSO_CALLS[VDSO_CALL_COUNT];

bool call_takes_string(const struct call *call, size_t index);
/* Returns false if the call is not on the list. Both sides get the same plan, because they agree on the memory that only the home has. */
bool call_plan(const struct call *call, const struct space *space, struct plan *plan);
/* The deputy maps files and shared memory. New code loads on the home, so that it adapts to the home's CPU. */
bool is_forwarded_mapping(uint64_t protection, uint64_t flags);
/* The deputy can unmap the regions that are no part of the checkpoint. */
bool is_unmapped_by_deputy(const struct region *region);
bool is_sent(enum direction direction);
size_t returned_bytes(const struct plan *plan, size_t index, int64_t result);
/* The kernel releases such a lock when its thread dies, and would look for it in the deputy's outdated memory. */
bool holds_robust_lock(const struct robust_list_head *head, uint64_t address);
bool is_home_only(const struct region *region);

#endif
