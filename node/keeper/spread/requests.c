#define _GNU_SOURCE
#include "copy.h"

#include "calls.h"
#include "instructions.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>

static bool has_robust_lock(struct copy *copy) {
  struct robust_list_head head;
  uint64_t address = copy->visit.robust_list;
  return address && tracee_peek(&copy->tracee, address, &head, sizeof head) && holds_robust_lock(&head, address);
}

bool request(struct copy *copy, enum frame_kind kind, const void *data, size_t size) {
  if (has_robust_lock(copy)) return false;
  int64_t start = now_micros();
  link_send(copy->link, kind, data, size);
  copy->is_dropped |= channel_receive(copy) != FRAME_REPLY;
  if (copy->is_dropped) return false;
  const struct reply *reply = (const struct reply *)copy->link->in.items;
  copy->reply_count++;
  copy->step_count += kind == FRAME_STEP;
  copy->delayed_micros += MAX(now_micros() - start - reply->busy_micros, 0);
  if (reply->return_reason) copy->reason = reply->return_reason;
  return reply->is_executed;
}

static bool is_readable(const struct region *region) { return region->kind != KIND_HOME_ONLY && region->protection & PROT_READ; }

static bool is_writable(const struct region *region) { return is_private(region) && region->protection & PROT_WRITE; }

static uint32_t string_size(struct copy *copy, uint64_t address) {
  char text[PATH_MAX];
  size_t first = MIN(sizeof text, PAGE_BYTES - address % PAGE_BYTES), size = tracee_peek_some(&copy->tracee, address, text, first);
  if (size == first && !memchr(text, 0, size)) size = tracee_peek_some(&copy->tracee, address, text, sizeof text);
  const char *end = memchr(text, 0, size);
  return end ? (uint32_t)(end - text + 1) : 0;
}

/* The home would interrupt such a sleep, and its restart would begin anew. */
static bool is_long_sleep(struct copy *copy, const struct call *call) {
  struct timespec duration;
  bool is_relative = call->number == SYS_nanosleep || (call->number == SYS_clock_nanosleep && !(call->arguments[1] & TIMER_ABSTIME));
  return is_relative && tracee_peek(&copy->tracee, call->arguments[call->number == SYS_nanosleep ? 0 : 2], &duration, sizeof duration) &&
         duration.tv_sec >= CALL_WAIT_SECONDS_MAX - 1;
}

static bool build_call(struct copy *copy, struct call *call, struct plan *plan, struct bytes *frame) {
  for (size_t i = 0; i < ARGUMENT_COUNT; i++) call->string_sizes[i] = call_takes_string(call, i) ? string_size(copy, call->arguments[i]) : 0;
  if (!call_plan(call, &copy->space, plan) || is_long_sleep(copy, call)) return false;
  for (size_t i = plan->count; i < ARGUMENT_COUNT; i++) call->arguments[i] = 0;
  bytes_append(frame, call, sizeof *call);
  for (size_t i = 0; i < plan->count; i++) {
    uint64_t address = call->arguments[i], size = plan->buffers[i].size;
    enum direction direction = plan->buffers[i].direction;
    if (direction != UNCHANGED && !space_is_all(&copy->space, address, address + size, direction == READ ? is_readable : is_writable)) return false;
    if (is_sent(direction) && !tracee_peek(&copy->tracee, address, bytes_extend(frame, size), size)) return false;
  }
  return true;
}

bool request_call(struct copy *copy, struct call call, int64_t *result) {
  struct bytes frame = {0};
  struct plan plan;
  bool is_executed = build_call(copy, &call, &plan, &frame) && request(copy, FRAME_CALL, frame.items, frame.count);
  CLEAR(frame);
  if (!is_executed) return false;
  const struct bytes *in = &copy->link->in;
  int64_t reported = *result = ((const struct reply *)in->items)->result;
  for (size_t i = 0, offset = sizeof(struct reply); i < plan.count; i++) {
    size_t size = returned_bytes(&plan, i, reported);
    copy->is_dropped |= size > in->count - offset;
    if (copy->is_dropped) return false;
    if (size && !tracee_poke(&copy->tracee, call.arguments[i], in->items + offset, size)) *result = -EFAULT;
    offset += size;
  }
  return true;
}

bool request_step(struct copy *copy) {
  struct tracee *tracee = &copy->tracee;
  struct step step = {.registers = tracee->registers};
  step.registers.orig_rax = ~0ULL;
  tracee_peek_some(tracee, step.registers.rip, step.code, sizeof step.code);
  size_t size = step_size(&step, &copy->space);
  if (!size || (size == sizeof step && !vectors_read(tracee->id, &step.vectors)) || !request(copy, FRAME_STEP, &step, size)) return false;
  copy->is_dropped |= copy->link->in.count != sizeof(struct reply) + size;
  if (copy->is_dropped) return false;
  memcpy(&step, copy->link->in.items + sizeof(struct reply), size);
  tracee->registers = step.registers;
  copy->is_dropped |= size == sizeof step && !vectors_write(tracee->id, &step.vectors);
  return true;
}
