/*
 * Adapts a restored job to a CPU with other registers. CRIU converts the registers of each thread, but their size and
 * layout also matter in signal frames (signal_frames.c), in the dynamic loader (loader.c) and for alternate signal
 * stacks. The restore fails if the job cannot be shown to be safe here, and the job then continues on its source.
 */
#define _GNU_SOURCE
#include "registers.h"

#include "live.h"
#include "remote.h"

#include <cpuid.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

enum {
  ARCH_GET_PERMITTED_COMPONENTS = 0x1022, /* ARCH_GET_XCOMP_PERM */
  AMX_TILES = 1 << 18,
  PROTECTION_KEYS = 16,
  PKEY_MPROTECT = 329, /* missing in headers before Linux 4.9 */
  SIGNAL_STACK_BYTES = 8192 /* the traditional SIGSTKSZ, which suffices on every CPU without AMX */
};

/* The format on the image's CPU. Its size is 0 for the images of releases that did not record it. */
static struct save_format source;

static const struct snapshot *job;
static const struct mapping *loader;
static const char *failure;

/* Returns false for a thread that has exited. */
static bool read_context(pid_t thread, struct context *context) {
  char text[256];
  read_proc_file(thread, "syscall", text, sizeof text);
  char *last = strrchr(text, ' '), *previous = last ? memrchr(text, ' ', (size_t)(last - text)) : NULL;
  if (previous) *context = (struct context){strtoull(last, NULL, 16), strtoull(previous, NULL, 16)};
  return previous && context->stack;
}

/* ---- checkpoint ---- */

static int is_thread_in_trampoline(pid_t thread) {
  struct context context;
  return read_context(thread, &context) && loader_holds_registers(loader, context);
}

static int is_process_in_trampoline(pid_t pid) { return (loader = loader_of(job, pid)) && each_thread_of(pid, is_thread_in_trampoline); }

bool registers_are_held_by_loader(const struct snapshot *snapshot) {
  job = snapshot;
  return each_process(is_process_in_trampoline);
}

static int may_use_amx(pid_t pid) {
  struct remote remote;
  uint64_t permitted = 0;
  if (!remote_begin(&remote, pid)) return 0;
  long address = remote_argument(&remote, &permitted, sizeof permitted);
  if (REMOTE_CALL(&remote, SYS_arch_prctl, ARCH_GET_PERMITTED_COMPONENTS, address) == 0) read_memory(pid, (uint64_t)address, &permitted, sizeof permitted);
  remote_end(&remote);
  return (permitted & AMX_TILES) != 0;
}

const char *registers_obstacle(void) {
  unsigned supported = 0, unused[3];
  __get_cpuid_count(XSAVE_LEAF, 0, &supported, &unused[0], &unused[1], &unused[2]);
  return (supported & AMX_TILES) && each_process(may_use_amx) ? "the job has enabled the CPU's AMX matrix registers, which CRIU cannot save" : NULL;
}

/* For an address that cannot be mapped, pkey_mprotect fails with ENOMEM if the key is allocated, and with EINVAL if not. */
static int has_protection_key(pid_t pid) {
  struct remote remote;
  bool has_key = false;
  if (!remote_begin(&remote, pid)) return 0;
  for (long key = 1; key < PROTECTION_KEYS && !has_key; key++) has_key = REMOTE_CALL(&remote, PKEY_MPROTECT, -2L * PAGE, PAGE, 0, key) == -ENOMEM;
  remote_end(&remote);
  return has_key;
}

bool registers_have_protection_keys(void) {
  unsigned features = 0, unused[3];
  __get_cpuid_count(7, 0, &unused[0], &unused[1], &features, &unused[2]);
  return (features & bit_OSPKE) && each_process(has_protection_key);
}

void registers_write_notes(FILE *notes) {
  struct save_format local = local_save_format();
  fprintf(notes, "registers %lx %u\n", local.components, local.bytes);
}

/* ---- restore ---- */

bool registers_read_note(const char *words) { return sscanf(words, "%lx %u", &source.components, &source.bytes) == 2; }

static bool has_grown;

static const char *name_of(pid_t pid) {
  static char name[32];
  read_proc_file(pid, "comm", name, sizeof name);
  name[strcspn(name, "\n")] = 0;
  return name;
}

static bool has_small_signal_stack(pid_t thread) {
  struct remote remote;
  stack_t stack = {0};
  if (!remote_begin(&remote, thread)) return true;
  long address = remote_argument(&remote, &stack, sizeof stack);
  if (REMOTE_CALL(&remote, SYS_sigaltstack, 0, address) == 0) read_memory(thread, (uint64_t)address, &stack, sizeof stack);
  remote_end(&remote);
  return !(stack.ss_flags & SS_DISABLE) && stack.ss_size < SIGNAL_STACK_BYTES;
}

static int check_signal_stack(pid_t thread) {
  if (!failure && has_small_signal_stack(thread)) failure = format("%s has a signal stack that may be too small for this CPU's registers", name_of(loader->pid));
  return 0;
}

static struct contexts contexts;

static int add_context(pid_t thread) {
  if (!read_context(thread, APPEND(contexts))) failure = "cannot read the registers of the restored job";
  return 0;
}

static int adapt_process(pid_t pid) {
  if (failure || state_of(pid) == 'Z') return 0;
  bool is_source_known = source.bytes > 0;
  if (!(loader = loader_of(job, pid))) {
    if (is_source_known) failure = format("%s is a 32-bit program, which needs a CPU with the same registers", name_of(pid));
    return 0;
  }
  each_thread_of(pid, add_context);
  if (!failure && !signal_frames_convert(job, pid, &contexts)) failure = format("cannot convert a signal frame of %s for this CPU", name_of(pid));
  EACH(context, contexts) {
    if (!failure && is_source_known && loader_holds_registers(loader, *context))
      failure = format("%s was paused in its dynamic loader, and cannot continue there on another kind of CPU; try again", name_of(pid));
  }
  CLEAR(contexts);
  if (!failure && (has_grown || !is_source_known) && !loader_reserve(loader) && is_source_known)
    failure = format("this CPU has more registers, and Mosey cannot verify that %s reserves room for them", loader->path);
  if (has_grown) each_thread_of(pid, check_signal_stack);
  return 0;
}

const char *registers_adapt(void) {
  struct save_format local = local_save_format();
  if (local.components == source.components && local.bytes == source.bytes) return NULL;
  has_grown = source.bytes > 0 && (local.bytes > source.bytes || (local.components & ~source.components));
  struct snapshot snapshot = {0};
  snapshot_take(&snapshot);
  job = &snapshot;
  each_process(adapt_process);
  snapshot_free(&snapshot);
  return failure;
}
