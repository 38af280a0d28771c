/*
 * Converts the registers in signal frames to this CPU's format. When a handler returns to a frame of another format,
 * Linux silently restores only the SSE registers, or kills the process.
 *
 * A frame is recognized by its contents, so it may also be the remains of a handler that has returned, partly
 * overwritten by the program's data. The converted registers therefore go to a new page, and only the frame's pointer
 * to them changes.
 */
#define _GNU_SOURCE
#include "live.h"
#include "registers.h"
#include "remote.h"

#include <cpuid.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

enum {
  DESCRIPTION_OFFSET = 464, /* of the struct _fpx_sw_bytes that Linux adds */
  CONTEXT_ALIGNMENT = 16,
  CONTEXT_FLAGS = 7, /* UC_FP_XSTATE, UC_SIGCONTEXT_SS and UC_STRICT_RESTORE_SS */
  CONTEXT_BYTES = offsetof(ucontext_t, uc_mcontext.fpregs) + sizeof(void *),
  STACK_BYTES_MAX = 1 << 20, /* a coroutine's stack is part of the heap, so its end is unknown */
  AMD_BYTES_MAX = 2440,
};

/*
 * The components that programs use. Frames do not record their offsets, but only two layouts exist: Intel's, and AMD's
 * smaller one, which has no gap for MPX.
 */
static const struct {
  unsigned number, bytes, intel_offset, amd_offset;
} components[] = {
    {2, 256, 576, 576},    /* AVX */
    {5, 64, 1088, 832},    /* AVX-512: masks */
    {6, 512, 1152, 896},   /* AVX-512: upper halves */
    {7, 1024, 1664, 1408}, /* AVX-512: additional registers */
    {9, 8, 2688, 2432},    /* protection keys */
    {19, 128, 960, 960},   /* APX */
};

static struct _fpx_sw_bytes local;

static void copy_description(int number, siginfo_t *info, void *context) {
  (void)number, (void)info;
  memcpy(&local, (char *)((ucontext_t *)context)->uc_mcontext.fpregs + DESCRIPTION_OFFSET, sizeof local);
}

/* CPUID would also count components that this kernel leaves out, so the supervisor looks at a frame of its own. */
struct save_format local_save_format(void) {
  struct sigaction action = {.sa_sigaction = copy_description, .sa_flags = SA_SIGINFO}, old_action;
  sigset_t one, old_mask;
  sigemptyset(&one);
  sigaddset(&one, SIGUSR1);
  sigaction(SIGUSR1, &action, &old_action);
  sigprocmask(SIG_UNBLOCK, &one, &old_mask);
  kill(getpid(), SIGUSR1);
  sigprocmask(SIG_SETMASK, &old_mask, NULL);
  sigaction(SIGUSR1, &old_action, NULL);
  return local.magic1 == FP_XSTATE_MAGIC1 ? (struct save_format){local.xstate_bv, local.xstate_size} : (struct save_format){0, FXSAVE_BYTES};
}

/* Reads saved registers into a page. Returns false unless both magic numbers are in place. */
static bool read_area(pid_t process, uint64_t address, uint8_t *area, struct _fpx_sw_bytes *description) {
  uint32_t end_magic;
  return address % XSAVE_ALIGNMENT == 0 && read_memory(process, address + DESCRIPTION_OFFSET, description, sizeof *description) &&
         description->magic1 == FP_XSTATE_MAGIC1 && read_memory(process, address + description->xstate_size, &end_magic, sizeof end_magic) &&
         end_magic == FP_XSTATE_MAGIC2 && read_memory(process, address, area, description->xstate_size < PAGE ? description->xstate_size : PAGE);
}

/* Components that this CPU lacks are dropped. The daemon sends a job only to CPUs that have the instructions for those that it needs. */
static void convert_area(const uint8_t *from, uint32_t from_bytes, uint8_t *to) {
  uint64_t in_use, kept;
  uint32_t end_magic = FP_XSTATE_MAGIC2;
  memcpy(&in_use, from + FXSAVE_BYTES, sizeof in_use);
  kept = in_use & 3; /* x87 and SSE */
  memcpy(to, from, DESCRIPTION_OFFSET);
  memcpy(to + DESCRIPTION_OFFSET, &local, sizeof local);
  for (size_t i = 0; i < LENGTH(components); i++) {
    uint64_t bit = 1ull << components[i].number;
    unsigned bytes, offset, unused[2];
    if (!(in_use & local.xstate_bv & bit)) continue;
    __cpuid_count(XSAVE_LEAF, components[i].number, bytes, offset, unused[0], unused[1]);
    memcpy(to + offset, from + (from_bytes <= AMD_BYTES_MAX ? components[i].amd_offset : components[i].intel_offset), components[i].bytes);
    kept |= bit;
  }
  memcpy(to + FXSAVE_BYTES, &kept, sizeof kept);
  memcpy(to + local.xstate_size, &end_magic, sizeof end_magic);
}

static bool replace_area(pid_t process, uint64_t frame, const uint8_t *area, uint32_t bytes) {
  uint8_t converted[PAGE] = {0};
  struct remote remote;
  if (local.extended_size > PAGE || !remote_begin(&remote, process)) return false;
  convert_area(area, bytes, converted);
  long address = remote_argument(&remote, converted, sizeof converted);
  remote.scratch = 0; /* keeps the page */
  remote_end(&remote);
  return address && write_memory(process, frame + offsetof(ucontext_t, uc_mcontext.fpregs), &address, sizeof address);
}

static void add_context(struct contexts *contexts, struct context context) {
  EACH(known, *contexts) {
    if (known->stack == context.stack && known->instruction == context.instruction) return;
  }
  *APPEND(*contexts) = context;
}

static bool convert_frame(pid_t process, uint64_t address, const uint8_t *bytes, struct contexts *contexts) {
  static uint8_t area[PAGE];
  ucontext_t frame;
  struct _fpx_sw_bytes description;
  memcpy(&frame, bytes, CONTEXT_BYTES);
  const greg_t *registers = frame.uc_mcontext.gregs;
  if (frame.uc_flags != CONTEXT_FLAGS || frame.uc_link || (uint16_t)registers[REG_CSGSFS] != USER_CODE_SEGMENT ||
      !read_area(process, (uint64_t)frame.uc_mcontext.fpregs, area, &description))
    return true;
  add_context(contexts, (struct context){(uint64_t)registers[REG_RIP], (uint64_t)registers[REG_RSP]});
  bool is_local = local.magic1 != FP_XSTATE_MAGIC1 || (description.xstate_bv == local.xstate_bv && description.xstate_size == local.xstate_size);
  return is_local || replace_area(process, address, area, description.xstate_size);
}

/* The list grows meanwhile, so a handler on an alternate stack leads to the frames on the stack that it interrupted. */
bool signal_frames_convert(const struct snapshot *snapshot, pid_t process, struct contexts *contexts) {
  static uint8_t stack[STACK_BYTES_MAX];
  local_save_format();
  for (size_t i = 0; i < contexts->count; i++) {
    uint64_t start = contexts->items[i].stack & -(uint64_t)CONTEXT_ALIGNMENT;
    const struct mapping *mapping = mapping_at(snapshot, process, start);
    size_t size = !mapping ? 0 : mapping->to - start < sizeof stack ? mapping->to - start : sizeof stack;
    if (size && !read_memory(process, start, stack, size)) continue;
    for (size_t offset = 0; offset + CONTEXT_BYTES <= size; offset += CONTEXT_ALIGNMENT)
      if (stack[offset] == CONTEXT_FLAGS && !convert_frame(process, start + offset, stack + offset, contexts)) return false;
  }
  return true;
}
