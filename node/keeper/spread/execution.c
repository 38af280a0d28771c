#define _GNU_SOURCE
#include "deputy.h"

#include "calls.h"
#include "instructions.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The kernel resets the handler of a fault's signal if the thread blocks it. */
#define FAULT_SIGNALS (SIGNAL_BIT(SIGTRAP) | SIGNAL_BIT(SIGSEGV) | SIGNAL_BIT(SIGBUS) | SIGNAL_BIT(SIGFPE) | SIGNAL_BIT(SIGILL))

enum { FIXED_IF_FREE = 0x100000, ARITHMETIC_FLAGS = 0x8d5, RESUME_FLAG = 0x10000 };

/* Other files in /proc may show the process's memory, or its place in the kernel. */
static const char *const HARMLESS_PROC_FILES[] = {"cpuinfo", "loadavg", "meminfo", "stat", "statm", "status", "uptime"};

static bool may_show_memory(const struct deputy *deputy, uint64_t descriptor) {
  char link[64], path[128] = "";
  snprintf(link, sizeof link, "/proc/%d/fd/%d", deputy->tracee.id, (int)descriptor);
  if (readlink(link, path, sizeof path - 1) < 0 || !has_prefix(path, "/proc/")) return false;
  for (size_t i = 0; i < LENGTH(HARMLESS_PROC_FILES); i++)
    if (strcmp(strrchr(path, '/') + 1, HARMLESS_PROC_FILES[i]) == 0) return false;
  return true;
}

/* Signals interrupt the call as they would the program's own, except that a traced thread also receives ignored ones. */
static int64_t run_call(struct deputy *deputy, uint64_t number, const uint64_t *arguments, const struct plan *plan, struct reply *reply) {
  struct tracee *tracee = &deputy->tracee;
  tracee_enter_call(tracee, number, arguments);
  tracee_set_mask(tracee, deputy->blocked | (plan->changes_signals ? 0 : deputy->ignored));
  int64_t start = now_micros();
  deputy->call_deadline_micros = start + CALL_WAIT_SECONDS_MAX * MICROS_PER_SECOND;
  int64_t result = tracee_finish_call(tracee);
  if (!deputy->call_deadline_micros) reply->return_reason = REASON_WAITING;
  deputy->call_deadline_micros = 0;
  reply->busy_micros = (uint32_t)MIN(now_micros() - start, (int64_t)UINT32_MAX);
  if (plan->changes_signals) {
    deputy->blocked = tracee_get_mask(tracee);
    signals_read_dispositions(deputy);
  }
  tracee_set_mask(tracee, ALL_SIGNALS);
  /* The kernel's record for resuming the call would point to the scratch area. */
  if (result == -ERESTART_RESTARTBLOCK) result = -ERESTARTNOHAND;
  if (result <= -ERESTARTSYS && result >= -ERESTARTNOHAND && !reply->return_reason) reply->return_reason = REASON_SIGNAL;
  return result;
}

/* Each buffer keeps its offset within a page, which direct I/O needs. */
static bool execute_call(struct deputy *deputy, const struct call *call, size_t size, struct reply *reply, struct bytes *data) {
  struct plan plan;
  if (!call_plan(call, &deputy->present, &plan) || size != sizeof *call + plan.sent_bytes) return false;
  if (plan.transfers_data && may_show_memory(deputy, call->arguments[0])) return true;
  const uint8_t *input = (const uint8_t *)(call + 1);
  uint64_t arguments[ARGUMENT_COUNT] = {0}, next_page = SCRATCH_START;
  for (size_t i = 0; i < plan.count; i++) {
    arguments[i] = plan.buffers[i].direction == UNCHANGED ? call->arguments[i] : next_page + call->arguments[i] % PAGE_BYTES;
    if (plan.buffers[i].direction != UNCHANGED) next_page = page_ceiling(arguments[i] + plan.buffers[i].size);
    if (!is_sent(plan.buffers[i].direction)) continue;
    if (!tracee_poke(&deputy->tracee, arguments[i], input, plan.buffers[i].size)) return true;
    input += plan.buffers[i].size;
  }
  reply->result = run_call(deputy, call->number, arguments, &plan, reply);
  reply->is_executed = true;
  for (size_t i = 0; i < plan.count; i++) {
    size_t count = returned_bytes(&plan, i, reply->result);
    if (count) tracee_peek(&deputy->tracee, arguments[i], bytes_extend(data, count), count);
  }
  return true;
}

/* The deputy maps the file at once, because its descriptor may be closed before the return. */
static bool execute_mmap(struct deputy *deputy, const uint64_t *arguments, struct reply *reply, struct bytes *data) {
  char path[64];
  uint64_t start = arguments[0], size = arguments[1], protection = arguments[2], flags = arguments[3], offset = arguments[5];
  struct mapped mapped = {.region = {start, start + size, .protection = (uint16_t)protection, .kind = KIND_HOME_ONLY, .origin = ORIGIN_FORWARDED}};
  if (!is_forwarded_mapping(protection, flags) || !region_is_valid(&mapped.region, 0) || !space_is_free(&deputy->present, start, start + size)) return false;
  if (offset % PAGE_BYTES || offset >= ADDRESS_END || deputy->present.count >= REGIONS_MAX) return true;
  snprintf(path, sizeof path, "/proc/%d/fd/%d", deputy->tracee.id, (int)arguments[4]);
  int file = flags & MAP_ANONYMOUS ? -1 : sources_open(path, 0), object = -1;
  if (file < 0 && !(flags & MAP_ANONYMOUS)) return true;
  if (file >= 0 && flags & MAP_SHARED && protection & PROT_WRITE) close(file);
  else if (file >= 0) object = sources_add_file(deputy, file, offset, offset + size, flags & MAP_SHARED, false);
  bool is_mapped = (object >= 0 || flags & MAP_SHARED) &&
                   INJECT(&deputy->tracee, SYS_mmap, start, size, protection, flags | FIXED_IF_FREE, arguments[4], offset) == (int64_t)start;
  if (!is_mapped) return true;
  if (object >= 0) {
    mapped.region.kind = flags & MAP_SHARED ? KIND_CONSTANT_FILE : KIND_PRIVATE_FILE;
    mapped.region.object = (uint32_t)object;
    mapped.object = deputy->sources.items[object].object;
  }
  space_put(&deputy->present, mapped.region);
  *reply = (struct reply){.result = (int64_t)start, .is_executed = true};
  bytes_append(data, &mapped, sizeof mapped);
  return true;
}

static bool execute_munmap(struct deputy *deputy, uint64_t start, uint64_t size, struct reply *reply) {
  if ((start | size) % PAGE_BYTES || !size || !space_is_all(&deputy->present, start, start + size, is_unmapped_by_deputy)) return false;
  reply->is_executed = INJECT(&deputy->tracee, SYS_munmap, start, size) == 0;
  if (reply->is_executed) space_remove(&deputy->present, start, start + size);
  return true;
}

/* Returns false after a fault, which the process will repeat once it has returned. */
static bool run_instruction(struct tracee *tracee) {
  siginfo_t info = {0};
  uint64_t blocked = ~FAULT_SIGNALS;
  for (int signal = 0;;) {
    tracee_set_mask(tracee, blocked);
    enum stop stop = tracee_resume(tracee, PTRACE_SINGLESTEP, signal);
    signal = stop == STOP_SIGNAL ? tracee->signal : 0;
    if (stop == STOP_DEAD) return false;
    if (signal && signal != SIGSTOP && ptrace(PTRACE_GETSIGINFO, tracee->id, 0, &info) == 0 && info.si_code > 0) return signal == SIGTRAP;
    /* Another process has sent the signal. If it is blocked when it is passed on, the kernel queues it again. */
    if (signal) blocked |= SIGNAL_BIT(signal);
  }
}

static bool execute_step(struct deputy *deputy, const struct step *request, size_t size, struct reply *reply, struct bytes *data) {
  struct tracee *tracee = &deputy->tracee;
  struct step step = {0};
  uint8_t code[sizeof step.code] = {0};
  memcpy(&step, request, size);
  if (step_size(&step, &deputy->present) != size || step.registers.cs != tracee->registers.cs) return false;
  tracee_peek_some(tracee, step.registers.rip, code, sizeof code);
  /* Generated code may have changed since the departure, and the trap of a single step would reset an ignored SIGTRAP. */
  if (memcmp(code, step.code, sizeof code) != 0 || deputy->ignored & SIGNAL_BIT(SIGTRAP)) return true;
  step.registers.orig_rax = ~0ULL;
  if (!tracee_set_registers(tracee, &step.registers) || (size == sizeof step && !vectors_write(tracee->id, &step.vectors))) return true;
  reply->is_executed = run_instruction(tracee);
  tracee_set_mask(tracee, ALL_SIGNALS);
  if (!reply->is_executed) return true;
  tracee_get_registers(tracee, &step.registers);
  if (size == sizeof step) vectors_read(tracee->id, &step.vectors);
  bytes_append(data, &step, size);
  return true;
}

static enum reason find_return_reason(struct deputy *deputy) {
  return signals_need_return(deputy) ? REASON_SIGNAL : sources_have_changed(deputy) ? REASON_FILE_CHANGED : REASON_NONE;
}

bool execute_request(struct deputy *deputy, enum frame_kind kind, const struct bytes *request, struct bytes *answer) {
  const struct call *call = (const struct call *)request->items;
  struct reply reply = {.return_reason = find_return_reason(deputy)};
  size_t start = answer->count;
  bool is_valid = true;
  bytes_extend(answer, sizeof reply);
  if (!reply.return_reason && !deputy->tracee.is_dead) {
    if (kind == FRAME_STEP) is_valid = execute_step(deputy, (const struct step *)request->items, request->count, &reply, answer);
    else if (call->number == SYS_mmap) is_valid = execute_mmap(deputy, call->arguments, &reply, answer);
    else if (call->number == SYS_munmap) is_valid = execute_munmap(deputy, call->arguments[0], call->arguments[1], &reply);
    else is_valid = execute_call(deputy, call, request->count, &reply, answer);
    if (reply.is_executed && !reply.return_reason) reply.return_reason = find_return_reason(deputy);
  }
  memcpy(answer->items + start, &reply, sizeof reply);
  return is_valid;
}

/* A buffer that the kernel only writes holds leftovers. The layout at the departure gives the same plan in a replay. */
static void digest_call(const struct deputy *deputy, const struct bytes *request, struct bytes *essence) {
  const struct call *call = (const struct call *)request->items;
  const uint8_t *input = (const uint8_t *)(call + 1);
  struct plan plan;
  bytes_append(essence, call, sizeof *call);
  if (!call_plan(call, &deputy->departure, &plan) || request->count != sizeof *call + plan.sent_bytes) {
    bytes_append(essence, input, request->count - sizeof *call);
    return;
  }
  for (size_t i = 0; i < plan.count; i++) {
    if (plan.buffers[i].direction == READ || plan.buffers[i].direction == UPDATED) bytes_append(essence, input, plan.buffers[i].size);
    if (is_sent(plan.buffers[i].direction)) input += plan.buffers[i].size;
  }
}

void digest_request(const struct deputy *deputy, enum frame_kind kind, const struct bytes *request, uint8_t result[DIGEST_BYTES]) {
  struct bytes essence = {0};
  if (kind == FRAME_CALL) {
    digest_call(deputy, request, &essence);
  } else {
    bytes_append(&essence, request->items, request->count);
    /* Many instructions leave some flags undefined. */
    ((struct step *)essence.items)->registers.eflags &= ~(uint64_t)(ARITHMETIC_FLAGS | RESUME_FLAG);
  }
  digest(essence.items, essence.count, result);
  CLEAR(essence);
}
