/*
 * Gives restored threads their signal masks back. CRIU restores them with all signals blocked, because Linux would
 * otherwise deliver a pending one before the thread stops. That writes a frame to the stack, which memory.c or
 * placement.c may then overwrite, and the handler would return to outdated registers or crash.
 */
#define _GNU_SOURCE
#include "live.h"
#include "remote.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>

struct signal_mask {
  pid_t thread;
  uint64_t blocked;
};

static LIST(struct signal_mask) masks;

void signal_masks_add(pid_t thread, uint64_t blocked) { *APPEND(masks) = (struct signal_mask){thread, blocked}; }

bool signal_masks_restore(void) {
  bool ok = true;
  EACH(mask, masks) {
    if (!ok || strchr("ZX", state_of(mask->thread))) continue;
    ok = attach(mask->thread, 0) && ptrace(PTRACE_SETSIGMASK, mask->thread, sizeof mask->blocked, &mask->blocked) == 0;
    detach(mask->thread);
  }
  CLEAR(masks);
  return ok && await_stop();
}
