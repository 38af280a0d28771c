#define _GNU_SOURCE
#include "deputy.h"

#include "calls.h"

#include <dlfcn.h>
#include <errno.h>
#include <linux/futex.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

enum { GET_RSEQ = 0x420f, GET_USER_DISPATCH = 0x4211, CODE_SEGMENT_64 = 0x33, FIXED_IF_FREE = 0x100000, RSEQ_SECTION_OFFSET = 8 };

/* Returns 0 once the thread is stopped, and otherwise leaves it untraced. */
static enum reason stop_thread(pid_t thread) {
  int status = 0;
  if (ptrace(PTRACE_SEIZE, thread, 0, PTRACE_O_EXITKILL | PTRACE_O_TRACESYSGOOD) < 0) return errno == ESRCH ? REASON_MOMENT : REASON_UNTRACEABLE;
  ptrace(PTRACE_INTERRUPT, thread, 0, 0);
  while (waitpid(thread, &status, __WALL) < 0 && errno == EINTR) {}
  if (status >> 8 == (PTRACE_EVENT_STOP << 8 | SIGTRAP)) return REASON_NONE;
  if (WIFSTOPPED(status)) ptrace(PTRACE_DETACH, thread, 0, (uintptr_t)(status >> 16 ? 0 : WSTOPSIG(status)));
  return REASON_MOMENT;
}

static int64_t result_of(const struct user_regs_struct *registers) { return (int64_t)registers->orig_rax < 0 ? 0 : (int64_t)registers->rax; }

/* The threads stay idle, because the only one that could wake them is stopped. */
static enum reason stop_idle_threads(struct deputy *deputy) {
  struct ids threads = threads_of(deputy->process);
  enum reason reason = REASON_NONE;
  EACH(thread, threads) {
    struct user_regs_struct registers;
    if (*thread == deputy->tracee.id || reason || (reason = stop_thread(*thread))) continue;
    *APPEND(deputy->idle_threads) = *thread;
    if (ptrace(PTRACE_GETREGS, *thread, 0, &registers) < 0 || registers.orig_rax != SYS_futex || result_of(&registers) != -ERESTARTSYS) reason = REASON_THREADS;
  }
  CLEAR(threads);
  return reason;
}

static bool is_write(uint64_t number) { return number == SYS_write || number == SYS_sendto || number == SYS_writev; }

/* Only a write that can wait for a reader is interrupted, and repeating another one could raise SIGXFSZ. */
static bool writes_stream(const struct deputy *deputy, const struct user_regs_struct *registers) {
  char path[64];
  struct stat file;
  snprintf(path, sizeof path, "/proc/%d/fd/%d", deputy->tracee.id, (int)registers->rdi);
  return is_write(registers->orig_rax) && result_of(registers) > 0 && stat_path(path, &file) && !S_ISREG(file.st_mode);
}

/* Returns the next part that a write has left unwritten, which is empty at the end. */
static struct iovec unwritten_part(struct deputy *deputy, const struct user_regs_struct *registers) {
  uint64_t done = registers->rax;
  struct iovec part = {(void *)registers->rsi, registers->rdx};
  for (uint64_t i = 0; i < (registers->orig_rax == SYS_writev ? registers->rdx : 1); i++, done -= part.iov_len) {
    if (registers->orig_rax == SYS_writev && !tracee_peek(&deputy->tracee, registers->rsi + i * sizeof part, &part, sizeof part)) break;
    if (done < part.iov_len) return (struct iovec){(char *)part.iov_base + done, part.iov_len - done};
  }
  return (struct iovec){0};
}

static bool is_shortened_write(struct deputy *deputy, const struct user_regs_struct *registers) {
  return writes_stream(deputy, registers) && unwritten_part(deputy, registers).iov_len;
}

enum reason seizure_begin(struct deputy *deputy) {
  struct tracee *tracee = &deputy->tracee;
  struct state *state = &deputy->visit.state;
  pid_t thread = find_active_thread(deputy->process);
  enum reason reason = thread ? stop_thread(thread) : REASON_MOMENT;
  if (reason) return reason;
  tracee->id = thread;
  if (!tracee_get_registers(tracee, &state->registers)) return REASON_MOMENT;
  state->position = AFTER_CALL;
  tracee->registers = state->registers;
  /* seizure_end may write these back after any of the refusals below. */
  if (!vectors_read(thread, &state->vectors)) return REASON_INSTRUCTION;
  int64_t result = result_of(&state->registers);
  /* These calls have left a timeout or a signal mask in the kernel, which an injected call would lose. */
  if (result == -ERESTART_RESTARTBLOCK || result == -ERESTARTNOHAND || result == -EINTR) return REASON_MOMENT;
  if (is_shortened_write(deputy, &state->registers)) return REASON_MOMENT;
  if (state->registers.cs != CODE_SEGMENT_64) return REASON_INSTRUCTION;
  if (!tracee_open_memory(tracee)) return REASON_UNTRACEABLE;
  if ((reason = find_obstacle(deputy->process)) || (reason = stop_idle_threads(deputy))) return reason;
  deputy->visit.has_idle_threads = deputy->idle_threads.count > 0;
  return REASON_NONE;
}

/* The process has the same vDSO as this one, at another address. */
static bool find_vdso_entries(struct deputy *deputy) {
  const char *own = (const char *)getauxval(AT_SYSINFO_EHDR);
  const struct region *region = space_at(&deputy->departure, deputy->vdso_start);
  const char *instruction = own && region ? memmem(own, region->end - region->start, "\x0f\x05", SYSCALL_BYTES) : NULL;
  void *library = dlopen("linux-vdso.so.1", RTLD_LAZY | RTLD_NOLOAD);
  if (!instruction) return false;
  deputy->tracee.syscall_address = deputy->vdso_start + (uint64_t)(instruction - own);
  for (size_t i = 0; library && i < VDSO_CALL_COUNT; i++) {
    const char *entry = dlsym(library, VDSO_CALLS[i].name);
    deputy->visit.vdso_entries[i] = entry ? deputy->vdso_start + (uint64_t)(entry - own) : 0;
  }
  return true;
}

/* The kernel reads these two structures on its own: when the thread dies with a lock, and when it is preempted. */
static enum reason read_registered_memory(struct deputy *deputy) {
  struct visit *visit = &deputy->visit;
  struct robust_list_head head;
  uint64_t rseq[3] = {0}, dispatch[4] = {0};
  size_t size;
  ptrace((int)GET_USER_DISPATCH, deputy->tracee.id, sizeof dispatch, dispatch);
  if (dispatch[0]) return REASON_CONFINED;
  syscall(SYS_get_robust_list, deputy->tracee.id, &visit->robust_list, &size);
  if (visit->robust_list && tracee_peek(&deputy->tracee, visit->robust_list, &head, sizeof head) && holds_robust_lock(&head, visit->robust_list)) return REASON_MOMENT;
  ptrace((int)GET_RSEQ, deputy->tracee.id, sizeof rseq, rseq);
  if (rseq[0] && tracee_peek(&deputy->tracee, rseq[0], visit->rseq, sizeof visit->rseq)) visit->rseq_address = rseq[0];
  return is_zero(visit->rseq + RSEQ_SECTION_OFFSET, sizeof(uint64_t)) ? REASON_NONE : REASON_MOMENT;
}

static bool has_cpu_timer(struct deputy *deputy) {
  struct itimerval timers[2];
  INJECT(&deputy->tracee, SYS_getitimer, ITIMER_VIRTUAL, SCRATCH_START);
  INJECT(&deputy->tracee, SYS_getitimer, ITIMER_PROF, SCRATCH_START + sizeof *timers);
  return !tracee_peek(&deputy->tracee, SCRATCH_START, timers, sizeof timers) || !is_zero(timers, sizeof timers);
}

static void read_limits(struct deputy *deputy) {
  struct rlimit stack = {0};
  struct sysinfo machine = {0};
  prlimit(deputy->process, RLIMIT_STACK, NULL, &stack);
  sysinfo(&machine);
  deputy->visit.stack_limit = stack.rlim_cur;
  deputy->visit.mapping_bytes_max = (uint64_t)machine.totalram * machine.mem_unit;
}

static void block_signals(struct deputy *deputy) {
  deputy->blocked = tracee_get_mask(&deputy->tracee);
  signals_read_dispositions(deputy);
  tracee_set_mask(&deputy->tracee, ALL_SIGNALS);
  deputy->has_control = true;
}

enum reason seizure_take_control(struct deputy *deputy) {
  struct tracee *tracee = &deputy->tracee;
  struct visit *visit = &deputy->visit;
  const struct region *code = space_at(&deputy->departure, visit->state.registers.rip);
  if (!find_vdso_entries(deputy)) return REASON_SPECIAL_MEMORY;
  if (!code || code->kind == KIND_HOME_ONLY) return REASON_MOMENT;
  enum reason reason = read_registered_memory(deputy);
  if (reason) return reason;
  block_signals(deputy);
  int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | FIXED_IF_FREE;
  deputy->has_scratch = INJECT(tracee, SYS_mmap, SCRATCH_START, SCRATCH_BYTES, PROT_READ | PROT_WRITE, flags, ~0ULL, 0) == SCRATCH_START;
  if (!deputy->has_scratch) return REASON_SPECIAL_MEMORY;
  visit->state.program_break = visit->state.lowest_break = (uint64_t)INJECT(tracee, SYS_brk, 0);
  visit->process_id = (uint64_t)INJECT(tracee, SYS_getpid, 0);
  visit->thread_id = (uint64_t)INJECT(tracee, SYS_gettid, 0);
  read_limits(deputy);
  return has_cpu_timer(deputy) ? REASON_LIMITED : REASON_NONE;
}

/* Nothing else uses the slot meanwhile, so it ends if the reader is slow. */
static void abandon_slot(void *context) {
  struct deputy *deputy = context;
  link_close(deputy->link);
  if (deputy->must_end()) ptrace(PTRACE_INTERRUPT, deputy->tracee.id, 0, 0);
}

/* Stopping the thread may have interrupted a write. A signal that the program accepts still shortens it, as usual. */
static void complete_write(struct deputy *deputy, struct user_regs_struct *registers) {
  struct tracee *tracee = &deputy->tracee;
  tracee->on_tick = abandon_slot;
  for (struct iovec part; (part = unwritten_part(deputy, registers)).iov_len;) {
    uint64_t number = registers->orig_rax == SYS_sendto ? SYS_sendto : SYS_write;
    tracee_enter_call(tracee, number, (uint64_t[]){registers->rdi, (uint64_t)part.iov_base, part.iov_len, registers->r10, registers->r8, registers->r9});
    tracee_set_mask(tracee, deputy->blocked | deputy->ignored);
    int64_t written = tracee_finish_call(tracee);
    tracee_set_mask(tracee, ALL_SIGNALS);
    registers->rax += (uint64_t)MAX(written, 0);
    if (written != (int64_t)part.iov_len) break;
  }
  tracee->on_tick = NULL;
}

/* Some calls fail with EINTR whenever the thread stops. With this result, they fail only if a handler runs. */
static void restart_unless_handled(struct user_regs_struct *registers) {
  bool is_repeatable = registers->orig_rax != SYS_close && registers->orig_rax != SYS_connect;
  if (result_of(registers) == -EINTR && is_repeatable) registers->rax = (uint64_t)-ERESTARTNOHAND;
}

/*
 * A signal that has arrived while the copy was computing must interrupt the copy's next call. If its handler ran just
 * before the call instead, a program that checks a flag in between would sleep through the signal.
 */
static void resume_in(struct deputy *deputy, const struct state *state) {
  struct tracee *tracee = &deputy->tracee;
  struct user_regs_struct registers = state->registers;
  if (deputy->has_scratch) INJECT(tracee, SYS_munmap, SCRATCH_START, SCRATCH_BYTES);
  if (state->position != AFTER_CALL) registers.orig_rax = ~0ULL;
  if (is_shortened_write(deputy, &registers)) complete_write(deputy, &registers);
  /* Only from this kind of stop does the kernel restart a call. */
  tracee_run_to(tracee, STOP_INTERRUPT);
  vectors_write(tracee->id, &state->vectors);
  tracee_set_registers(tracee, &registers);
  if (state->position == BEFORE_CALL && signals_have_pending_handler(deputy)) tracee_run_to(tracee, STOP_CALL_ENTRY);
  tracee_set_mask(tracee, deputy->blocked);
}

static void release_untouched(struct deputy *deputy, const struct state *state) {
  struct user_regs_struct registers = state->registers;
  restart_unless_handled(&registers);
  if (registers.rax != state->registers.rax) tracee_set_registers(&deputy->tracee, &registers);
}

/* A thread that cannot be detached is dying, and its parent is notified only after its tracer. */
static void detach_or_reap(pid_t thread) {
  if (ptrace(PTRACE_DETACH, thread, 0, 0) == 0) return;
  while (waitpid(thread, NULL, __WALL) < 0 && errno == EINTR) {}
}

void seizure_end(struct deputy *deputy, const struct state *state) {
  struct tracee *tracee = &deputy->tracee;
  if (!tracee->id) return;
  if (!deputy->has_control && is_shortened_write(deputy, &state->registers)) {
    /* The write's own instruction serves for the rest. */
    tracee->syscall_address = state->registers.rip - SYSCALL_BYTES;
    block_signals(deputy);
  }
  if (deputy->has_control) resume_in(deputy, state);
  else release_untouched(deputy, state);
  bool is_detached = !tracee->is_dead && ptrace(PTRACE_DETACH, tracee->id, 0, 0) == 0;
  if (is_detached && deputy->idle_threads.count) signals_await_delivery(deputy);
  if (!is_detached) tracee_wait(tracee);
  /* The first thread can be reaped only after the others. */
  for (size_t i = deputy->idle_threads.count; i-- > 0;) detach_or_reap(deputy->idle_threads.items[i]);
  CLEAR(deputy->idle_threads);
  tracee_close_memory(tracee);
}
