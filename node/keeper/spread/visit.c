/*
 * A copy has no effects of its own, so a lost one needs no lease. The home logs its replies, and a new copy on the home
 * repeats the work from the departure. It gets the logged replies, and each of its requests must equal the original.
 */
#define _GNU_SOURCE
#include "deputy.h"

#include "pages.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* The home's own slot cannot be lost to the network, but may wait long for a CPU. */
enum { REPLAY_SILENCE_SECONDS = 600 };

/* Followed by the reply. */
struct log_entry {
  uint8_t request[DIGEST_BYTES];
  uint64_t reply_size;
};

enum outcome { CONTINUING, RETURNED, EXITED, ABANDONED, DIVERGED, NOT_APPLIED };

struct session {
  struct deputy deputy;
  struct bytes log;
  size_t replayed; /* the offset in the log that the current copy has reached */
  uint64_t reply_count;
  bool is_replay, is_idle;
  enum reason recall_reason;
  struct state final_state;
  struct visit_result result;
};

static void on_tick(void *context) {
  struct deputy *deputy = context;
  link_keep_alive(deputy->link);
  sources_release_leases(deputy);
  if (deputy->call_deadline_micros && now_micros() > deputy->call_deadline_micros) {
    ptrace(PTRACE_INTERRUPT, deputy->tracee.id, 0, 0);
    deputy->call_deadline_micros = 0;
  }
}

static void send_visit(struct session *session) {
  struct deputy *deputy = &session->deputy;
  struct bytes frame = {0};
  deputy->visit.state.region_count = (uint32_t)deputy->departure.count;
  deputy->visit.replay_count = session->reply_count;
  bytes_append(&frame, &deputy->visit, sizeof deputy->visit);
  bytes_append(&frame, deputy->departure.items, deputy->departure.count * sizeof(struct region));
  for (size_t i = 0; i < deputy->visit.object_count; i++) bytes_append(&frame, &deputy->sources.items[i].object, sizeof(struct object));
  link_send(deputy->link, FRAME_VISIT, frame.items, frame.count);
  CLEAR(frame);
}

static void recall(struct session *session, enum reason reason) {
  if (session->recall_reason || session->is_replay) return;
  session->recall_reason = reason;
  link_send(session->deputy.link, FRAME_RECALL, NULL, 0);
}

static enum outcome answer(struct session *session, enum frame_kind kind) {
  struct deputy *deputy = &session->deputy;
  struct log_entry entry, logged;
  size_t start = session->replayed;
  digest_request(deputy, kind, &deputy->link->in, entry.request);
  if (!session->is_replay) {
    bytes_extend(&session->log, sizeof entry);
    if (!execute_request(deputy, kind, &deputy->link->in, &session->log)) {
      session->log.count = start;
      return ABANDONED;
    }
    entry.reply_size = session->log.count - start - sizeof entry;
    memcpy(session->log.items + start, &entry, sizeof entry);
    session->reply_count++;
  }
  if (start == session->log.count) return DIVERGED;
  memcpy(&logged, session->log.items + start, sizeof logged);
  if (memcmp(logged.request, entry.request, sizeof entry.request) != 0) return DIVERGED;
  session->replayed += sizeof logged + logged.reply_size;
  if (deputy->tracee.is_dead) return EXITED;
  if (session->log.count > LOG_BYTES_MAX) recall(session, REASON_LOG_FULL);
  link_send(deputy->link, FRAME_REPLY, session->log.items + start + sizeof logged, logged.reply_size);
  return CONTINUING;
}

static enum outcome take_back(struct session *session) {
  if (session->replayed < session->log.count) return DIVERGED;
  enum restore_result result = restore(&session->deputy, &session->final_state);
  return result == RESTORED ? RETURNED : result == NOT_RESTORED ? ABANDONED : NOT_APPLIED;
}

static void note_idle(struct session *session) {
  const struct idle *idle = (const struct idle *)session->deputy.link->in.items;
  session->is_idle = true;
  if (session->is_replay) return;
  session->result.totals.cpu_micros = (int64_t)MIN(idle->cpu_micros, (uint64_t)INT32_MAX);
  session->result.reason = idle->reason ? idle->reason : session->recall_reason;
  session->result.detail = idle->detail;
  session->result.is_slot_ending = idle->is_slot_ending;
}

static enum outcome handle_frame(struct session *session, enum frame_kind kind) {
  struct deputy *deputy = &session->deputy;
  const uint64_t *index = (const uint64_t *)deputy->link->in.items;
  if (kind == FRAME_CALL || kind == FRAME_STEP) return answer(session, kind);
  if (kind == FRAME_RETURN) return take_back(session);
  if (kind == FRAME_FETCH && *index < deputy->sources.count) sources_send(deputy, *index);
  else if (kind == FRAME_LOAD) pages_send(&deputy->tracee, &deputy->departure, false, deputy->link);
  else if (kind == FRAME_IDLE) return note_idle(session), ABANDONED;
  else if (kind != FRAME_NONE) return ABANDONED;
  return CONTINUING;
}

static enum outcome serve(struct session *session) {
  struct deputy *deputy = &session->deputy;
  enum outcome outcome = CONTINUING;
  session->replayed = 0;
  session->is_idle = false;
  send_visit(session);
  while (outcome == CONTINUING) {
    enum frame_kind kind = link_poll(deputy->link, TICK_MILLIS);
    outcome = handle_frame(session, kind);
    if (outcome != CONTINUING) break;
    if (deputy->must_end()) recall(session, REASON_SLOT_ENDS);
    if (kind != FRAME_NONE) continue;
    sources_release_leases(deputy);
    if (signals_need_return(deputy)) recall(session, REASON_SIGNAL);
    if (deputy->has_changed_file) recall(session, REASON_FILE_CHANGED);
    if (deputy->tracee.is_dead) outcome = EXITED;
  }
  if (outcome != RETURNED) signals_need_return(deputy);
  return deputy->tracee.is_dead ? EXITED : outcome;
}

/* Whatever the slot has sent meanwhile is void. */
static void await_idle(struct session *session) {
  struct link *link = session->deputy.link;
  if (!session->is_idle) link_send(link, FRAME_DROP, NULL, 0);
  while (!session->is_idle && !link->is_lost)
    if (link_receive(link) == FRAME_IDLE) note_idle(session);
}

static pid_t start_local_slot(int socket) {
  pid_t slot = fork();
  if (slot != 0) return slot;
  setsid();
  dup2(socket, STDIN_FILENO);
  close_from(STDERR_FILENO + 1, -1);
  execl("/proc/self/exe", "mosd-spread", "replay", (char *)NULL);
  _exit(FAILURE_STATUS);
}

static enum outcome replay(struct session *session) {
  struct deputy *deputy = &session->deputy;
  struct link *remote = deputy->link;
  int sockets[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) < 0) return ABANDONED;
  pid_t slot = start_local_slot(sockets[1]);
  close(sockets[1]);
  struct link local = link_open(sockets[0], REPLAY_SILENCE_SECONDS);
  deputy->link = &local;
  session->is_replay = session->result.was_replayed = true;
  enum outcome outcome = serve(session);
  deputy->link = remote;
  link_close(&local);
  while (slot > 0 && waitpid(slot, NULL, 0) < 0 && errno == EINTR) {}
  return outcome;
}

static enum reason depart(struct deputy *deputy, const struct visit_options *options, uint64_t *needed_bytes) {
  const struct cpu *host = &options->slot->cpu;
  enum reason reason;
  if ((reason = seizure_begin(deputy)) || (reason = layout_read(deputy))) return reason;
  *needed_bytes = layout_needed_bytes(deputy);
  if (!fits_slot(*needed_bytes, options->slot->memory_bytes)) return REASON_SIZE;
  bool has_more_registers = host->components & ~cpu_local()->components || options->is_forced;
  if (!cpu_can_hold(host, &deputy->visit.state.vectors) || (has_more_registers && !loader_limit_saved_registers(deputy))) return REASON_INSTRUCTION;
  memcpy(deputy->visit.run, options->run, sizeof deputy->visit.run);
  deputy->visit.object_count = (uint32_t)deputy->sources.count;
  return seizure_take_control(deputy);
}

static const char *failure_of(const struct deputy *deputy, enum outcome outcome) {
  bool is_unrepeated = outcome == DIVERGED || outcome == ABANDONED;
  if (is_unrepeated && deputy->has_changed_file) return "its host was lost, and its work could not be repeated after a change to a file that it maps";
  if (outcome == DIVERGED) return "its host was lost, and repeating its work gave another result, as hardware random numbers do";
  if (outcome == NOT_APPLIED) return "this machine could not give it the memory that it had allocated elsewhere";
  return outcome == ABANDONED ? "its host was lost, and its work could not be repeated on this machine" : NULL;
}

/* Without a reply in the log, the process simply continues from its departure. */
static void conduct(struct session *session) {
  struct deputy *deputy = &session->deputy;
  enum outcome outcome = serve(session);
  session->result.has_left = true;
  if (outcome == ABANDONED && !session->is_idle) link_close(deputy->link);
  if (outcome == ABANDONED) {
    session->result.totals.cpu_micros = 0;
    if (!session->is_idle) session->result.reason = REASON_SLOT_LOST;
    session->final_state = deputy->visit.state;
    outcome = session->reply_count ? replay(session) : RETURNED;
    session->is_idle = true;
  }
  session->result.failure = failure_of(deputy, outcome);
  if (session->result.failure) {
    kill(deputy->process, SIGKILL);
    while (tracee_wait(&deputy->tracee) != STOP_DEAD) {}
  }
}

struct visit_result visit_slot(pid_t process, struct link *link, const struct visit_options *options) {
  struct session *session = allocate(sizeof *session);
  struct deputy *deputy = &session->deputy;
  uint64_t earlier_bytes = link->bytes_sent + link->bytes_received;
  *deputy = (struct deputy){.process = process, .link = link, .must_end = options->must_end};
  deputy->tracee = (struct tracee){.memory = -1, .pagemap = -1, .on_tick = on_tick, .context = deputy};
  session->result.reason = depart(deputy, options, &session->result.needed_bytes);
  if (!session->result.reason) conduct(session);
  /* The process may open one of its files for writing as soon as it continues. */
  sources_clear(deputy);
  seizure_end(deputy, session->result.has_left ? &session->final_state : &deputy->visit.state);
  if (session->result.has_left) await_idle(session);
  struct visit_result result = session->result;
  if (deputy->tracee.is_dead) result.reason = REASON_EXITED;
  result.totals.requests = session->reply_count;
  result.totals.bytes = link->bytes_sent + link->bytes_received - earlier_bytes;
  CLEAR(deputy->departure);
  CLEAR(deputy->present);
  CLEAR(session->log);
  free(session);
  return result;
}
