/* Anything that is not handled here sends the process home, where it repeats the instruction itself. */
#define _GNU_SOURCE
#include "copy.h"

#include "calls.h"

#include <signal.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <unistd.h>

/* glibc 2.17 lacks this request, which stops at a system call and never executes it. */
enum { EMULATE_CALLS = 31, VDSO_GETRANDOM = VDSO_CALL_COUNT - 1 };

static bool (*is_slot_ending)(void);
static bool is_running;

/* A replay must get as far as the lost copy. */
static bool may_return(const struct copy *copy) { return copy->reply_count >= copy->visit.replay_count; }

static bool has_outgrown_slot(const struct copy *copy) {
  char text[128], *next = proc_read(copy->tracee.id, "statm", text, sizeof text);
  uint64_t pages[3];
  for (size_t i = 0; i < LENGTH(pages); i++) pages[i] = strtoull(next, &next, 10);
  return !fits_slot((pages[1] - pages[2]) * PAGE_BYTES + copy->object_bytes, copy->memory_limit);
}

static void check_surroundings(struct copy *copy) {
  copy->checked_at_micros = now_micros();
  channel_check(copy);
  if (copy->reason || copy->visit.replay_count) return;
  if (is_slot_ending()) copy->reason = REASON_SLOT_ENDS;
  else if (has_outgrown_slot(copy)) copy->reason = REASON_SIZE;
}

static bool must_stop(const struct copy *copy) { return copy->is_dropped || (may_return(copy) && (copy->reason || copy->is_recalled || copy->visit.replay_count)); }

static void on_tick(void *context) {
  struct copy *copy = context;
  if (!is_running) {
    link_keep_alive(copy->link);
    return;
  }
  check_surroundings(copy);
  if (must_stop(copy)) ptrace(PTRACE_INTERRUPT, copy->tracee.id, 0, 0);
}

static void return_because(struct copy *copy, enum reason reason, uint64_t detail) {
  if (copy->reason) return;
  copy->reason = reason;
  copy->detail = detail;
}

/* Without other threads, nobody can be waiting for a futex in private memory. */
static bool wakes_nobody(const struct copy *copy, const struct call *call) {
  uint64_t address = call->arguments[0];
  bool is_wake = call->number == SYS_futex && ((uint32_t)call->arguments[1] & ~FUTEX_PRIVATE_FLAG) == FUTEX_WAKE && address % sizeof(int) == 0;
  return is_wake && !copy->visit.has_idle_threads && space_is_all(&copy->space, address, address + sizeof(int), is_private);
}

static bool execute(struct copy *copy, struct call call, int64_t *result) {
  if (is_memory_call(call.number)) return memory_call(copy, call, result);
  if (call.number == SYS_getpid) *result = (int64_t)copy->visit.process_id;
  else if (call.number == SYS_gettid) *result = (int64_t)copy->visit.thread_id;
  else if (call.number == SYS_sched_yield || wakes_nobody(copy, &call)) *result = 0;
  else return request_call(copy, call, result);
  return true;
}

static enum position handle_call(struct copy *copy, bool is_native) {
  struct user_regs_struct *registers = &copy->tracee.registers;
  struct call call = {.number = registers->orig_rax, .arguments = {registers->rdi, registers->rsi, registers->rdx, registers->r10, registers->r8, registers->r9}};
  int64_t result;
  if (is_native && execute(copy, call, &result)) {
    registers->rax = (uint64_t)result;
    return AFTER_CALL;
  }
  registers->rip -= SYSCALL_BYTES;
  registers->rax = call.number;
  return_because(copy, REASON_CALL, call.number);
  return is_native ? BEFORE_CALL : AT_INSTRUCTION;
}

static bool call_vdso(struct copy *copy) {
  struct user_regs_struct *registers = &copy->tracee.registers;
  uint64_t return_address;
  int64_t result;
  for (size_t i = 0; i < VDSO_CALL_COUNT; i++) {
    /* With this size of its state, getrandom describes itself instead. */
    if (registers->rip != copy->visit.vdso_entries[i] || (i == VDSO_GETRANDOM && registers->r8 == ~0ULL)) continue;
    struct call call = {.number = (uint64_t)VDSO_CALLS[i].number, .arguments = {registers->rdi, registers->rsi, registers->rdx}};
    if (!tracee_peek(&copy->tracee, registers->rsp, &return_address, sizeof return_address) || !request_call(copy, call, &result)) return false;
    registers->rax = (uint64_t)result;
    registers->rip = return_address;
    registers->rsp += sizeof return_address;
    return true;
  }
  return false;
}

static void handle_signal(struct copy *copy) {
  siginfo_t info = {0};
  int signal = copy->tracee.signal;
  ptrace(PTRACE_GETSIGINFO, copy->tracee.id, 0, &info);
  /* A process on the host has sent the signal, which is therefore not meant for the program. */
  if (info.si_code <= 0) return;
  uint64_t address = (uint64_t)info.si_addr;
  const struct region *region = space_at(&copy->space, address);
  /* Unlike a fault, a trap follows its instruction, which cannot be repeated. */
  if (signal == SIGTRAP) copy->is_dropped = true;
  if (signal == SIGSEGV && (memory_grow_stack(copy, address) || call_vdso(copy) || (!copy->reason && !copy->is_dropped && request_step(copy)))) return;
  if (signal == SIGSEGV && region && region->kind == KIND_HOME_ONLY) return_because(copy, region->flags & FLAG_SPECIAL ? REASON_CALL : REASON_SHARED_MEMORY, 0);
  else return_because(copy, signal == SIGILL ? REASON_INSTRUCTION : REASON_FAULT, (uint64_t)signal);
}

/* The process has left in the middle of a call, which the copy makes again. */
static enum position rewind_call(struct user_regs_struct *registers) {
  int64_t error = (int64_t)registers->orig_rax < 0 ? 0 : -(int64_t)registers->rax;
  if (error != ERESTARTSYS && error != ERESTARTNOINTR) return AT_INSTRUCTION;
  registers->rip -= SYSCALL_BYTES;
  registers->rax = registers->orig_rax;
  return BEFORE_CALL;
}

static enum stop run_until_stop(struct copy *copy) {
  struct user_regs_struct registers = copy->tracee.registers;
  registers.orig_rax = ~0ULL;
  if (!tracee_set_registers(&copy->tracee, &registers)) return STOP_DEAD;
  is_running = true;
  enum stop stop = tracee_resume(&copy->tracee, EMULATE_CALLS, 0);
  is_running = false;
  return tracee_get_registers(&copy->tracee, &copy->tracee.registers) ? stop : STOP_DEAD;
}

void emulate(struct copy *copy, bool (*slot_check)(void)) {
  enum position position = rewind_call(&copy->tracee.registers);
  int64_t credit = INITIAL_CREDIT_MICROS;
  is_slot_ending = slot_check;
  copy->tracee.on_tick = on_tick;
  copy->tracee.context = copy;
  while (!must_stop(copy) && !(copy->reason && copy->visit.replay_count)) {
    uint64_t previous_address = copy->tracee.registers.rip;
    int64_t start = now_micros();
    enum stop stop = run_until_stop(copy);
    int64_t computed = now_micros() - start;
    if (position != BEFORE_CALL || copy->tracee.registers.rip != previous_address) position = AT_INSTRUCTION;
    copy->delayed_micros = 0;
    if (stop == STOP_CALL_ENTRY || stop == STOP_FOREIGN_CALL_ENTRY) position = handle_call(copy, stop == STOP_CALL_ENTRY);
    else if (stop == STOP_SIGNAL) handle_signal(copy);
    copy->is_dropped |= stop == STOP_DEAD;
    credit = credit_after(credit, computed, copy->delayed_micros);
    if (credit < 0 && !copy->visit.replay_count) return_because(copy, 2 * copy->step_count > copy->reply_count ? REASON_SHARED_MEMORY : REASON_MANY_CALLS, 0);
    if (start - copy->checked_at_micros > TICK_MILLIS * MICROS_PER_MILLI) check_surroundings(copy);
  }
  if (!copy->is_dropped) copy_send_back(copy, position);
  else return_because(copy, REASON_SLOT_FAILED, 0);
}
