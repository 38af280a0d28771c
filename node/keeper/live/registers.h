/* Places where a process depends on the set of registers that its CPU has. registers.c describes them. */
#ifndef MOSEY_LIVE_REGISTERS_H
#define MOSEY_LIVE_REGISTERS_H

#include "snapshot.h"

enum { XSAVE_LEAF = 13, XSAVE_ALIGNMENT = 64, FXSAVE_BYTES = 512 };

/* How Linux saves a thread's registers in a signal frame. */
struct save_format {
  uint64_t components; /* XSAVE's state components, one per bit; 0 without XSAVE */
  uint32_t bytes;
};

/* A point at which a thread will continue. */
struct context {
  uint64_t instruction, stack;
};

struct contexts {
  struct context *items;
  size_t count;
};

/* signal_frames.c */

struct save_format local_save_format(void);
/* Converts the frames above the listed contexts to the local format, and appends the contexts that they interrupted. */
bool signal_frames_convert(const struct snapshot *snapshot, pid_t process, struct contexts *contexts);

/* loader.c */

/* Returns the code of the dynamic loader, or of a static program, which contains its own. NULL for a 32-bit process. */
const struct mapping *loader_of(const struct snapshot *snapshot, pid_t process);
/* Whether the loader has saved the context's registers on the stack, is about to, or is computing their size. */
bool loader_holds_registers(const struct mapping *loader, struct context context);
/* Makes the loader reserve enough stack for this CPU's registers. Returns false if it may still reserve too little. */
bool loader_reserve(const struct mapping *loader);

#endif
