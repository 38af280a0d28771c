#define _GNU_SOURCE
#include "supervisor.h"

#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { NAME_BYTES = 16, THREAD_COUNT_FIELD = 17, START_TIME_FIELD = 19, PROGRAMS_MAX = 64, FORCED_RETRY_MICROS = 200000 };

struct process {
  pid_t id;
  uint64_t start_time; /* tells it from an earlier process with the same ID */
  char name[NAME_BYTES];
  struct history history;
  int64_t cpu_micros, unaccounted_micros, not_before_micros;
  uint64_t needed_bytes;
  int running_threads;
  bool is_away;
};

struct processes {
  struct process *items;
  size_t count, capacity;
};

/* A new process of a program whose visits did not pay waits as long as the last one, and expects to grow as large. */
struct program {
  char name[NAME_BYTES];
  int backoff;
  uint64_t needed_bytes;
};

static struct processes processes; /* sorted by ID */
static struct program programs[PROGRAMS_MAX];
static size_t next_program;
static int cores, surplus, previous_surplus;
static int64_t trip_micros = INITIAL_TRIP_MICROS;
static bool is_forced;

/* Returns the cores that the control group and its ancestors allow, rounded up. */
static int quota_cores(void) {
  char groups[STATUS_BYTES], path[STATUS_BYTES + 32], text[64];
  int result = INT_MAX;
  char *group = strstr(proc_read(getpid(), "cgroup", groups, sizeof groups), "0::");
  if (group) group[strcspn(group, "\n")] = 0;
  for (char *slash = group; slash; slash = strrchr(group, '/')) {
    if (slash != group) *slash = 0;
    snprintf(path, sizeof path, "/sys/fs/cgroup%s/cpu.max", group + strlen("0::"));
    int file = open(path, O_RDONLY | O_CLOEXEC);
    text[file < 0 ? 0 : MAX(read(file, text, sizeof text - 1), 0)] = 0;
    if (file >= 0) close(file);
    char *rest;
    long quota = strtol(text, &rest, 10), period = strtol(rest, NULL, 10);
    if (quota > 0 && period > 0) result = (int)MIN((long)result, (quota + period - 1) / period);
  }
  return result;
}

void census_set_up(bool forces_departures) {
  cpu_set_t allowed;
  const char *allocated = getenv("MOSEY_CORES");
  is_forced = forces_departures;
  cores = MIN(sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed) : (int)sysconf(_SC_NPROCESSORS_ONLN), quota_cores());
  /* Inside a job, the machine's other cores belong to other jobs. */
  if (allocated && strtol(allocated, NULL, 10) > 0) cores = (int)MIN((long)cores, strtol(allocated, NULL, 10));
}

static int compare_ids(const void *one, const void *other) { return ((const struct process *)one)->id - ((const struct process *)other)->id; }

static struct process *find(pid_t id) {
  return processes.count ? bsearch(&(struct process){.id = id}, processes.items, processes.count, sizeof *processes.items, compare_ids) : NULL;
}

static struct program *find_program(const char *name) {
  for (size_t i = 0; i < LENGTH(programs); i++)
    if (strcmp(programs[i].name, name) == 0) return &programs[i];
  return NULL;
}

/* Returns the text after the name in /proc/ID/stat, whose first field is the state. */
static const char *read_fields(pid_t id, const char *name, char *text, size_t size) {
  const char *end = strrchr(proc_read(id, name, text, size), ')');
  return end ? end + 2 : NULL;
}

static uint64_t field_at(const char *fields, int index) {
  for (; fields && index > 0; index--) fields = strchr(fields + 1, ' ');
  return fields ? strtoull(fields, NULL, 10) : 0;
}

static struct sample take_sample(const struct process *process) {
  char status[STATUS_BYTES], counters[512];
  proc_read(process->id, "status", status, sizeof status);
  proc_read(process->id, "io", counters, sizeof counters);
  return (struct sample){process->cpu_micros, field_of(counters, "syscr:", 10) + field_of(counters, "syscw:", 10), field_of(status, "\nRssAnon:", 10) << 10,
                         (field_of(status, "\nVmExe:", 10) + field_of(status, "\nVmLib:", 10)) << 10};
}

/* A library's file is several times as large as its code. */
static uint64_t estimate_needed_bytes(struct sample sample) { return sample.private_bytes + 2 * sample.code_bytes; }

static void observe(struct process *process) {
  int64_t cpu_micros = MAX(cpu_micros_of(process->id), process->cpu_micros);
  process->unaccounted_micros = cpu_micros - process->cpu_micros;
  process->cpu_micros = cpu_micros;
  bool is_due = is_forced ? now_micros() >= process->not_before_micros : is_period_over(&process->history, cpu_micros);
  if (!is_due) return;
  struct sample sample = take_sample(process);
  process->history = judge_period(process->history, sample, trip_micros);
  process->needed_bytes = MAX(process->needed_bytes, estimate_needed_bytes(sample));
  if (is_forced || !process->history.obstacle) process->history.obstacle = find_obstacle(process->id);
}

static int visit_threads(pid_t id, struct ids *children) {
  struct ids threads = threads_of(id);
  char name[48], text[1024];
  int running = 0;
  EACH(thread, threads) {
    snprintf(name, sizeof name, "task/%d/stat", *thread);
    const char *fields = read_fields(id, name, text, sizeof text);
    running += fields && *fields == 'R';
    add_children_of(id, *thread, children);
  }
  CLEAR(threads);
  return running;
}

static void inspect(pid_t id, struct processes *found, struct ids *children) {
  char text[1024];
  const char *fields = read_fields(id, "stat", text, sizeof text);
  if (!fields) return;
  const struct process *known = find(id);
  struct process process = {.id = id, .start_time = field_at(fields, START_TIME_FIELD), .history.obstacle = REASON_SHORT};
  const char *name = strchr(text, '(') + 1;
  snprintf(process.name, sizeof process.name, "%.*s", (int)(fields - 2 - name), name);
  const struct program *program = find_program(process.name);
  if (known && known->start_time == process.start_time && (known->is_away || strcmp(known->name, process.name) == 0)) process = *known;
  else if (program) process.history.backoff = program->backoff, process.needed_bytes = program->needed_bytes;
  bool has_threads = field_at(fields, THREAD_COUNT_FIELD) > 1 && !process.is_away;
  process.running_threads = has_threads ? visit_threads(id, children) : *fields == 'R' && !process.is_away;
  if (!has_threads) add_children_of(id, id, children);
  if (!process.is_away) observe(&process);
  *APPEND(*found) = process;
}

static bool is_ready(const struct process *process) {
  return !process->is_away && (is_forced ? !process->history.obstacle : process->running_threads && should_leave(&process->history));
}

static void account(bool is_crowded) {
  EACH(process, processes) {
    enum reason reason = !is_crowded ? REASON_FREE_CORE : process->history.obstacle ? process->history.obstacle : REASON_NO_SLOT;
    if (process->is_away) continue;
    summary_add_home(reason, process->unaccounted_micros);
    process->history = count_crowding(process->history, process->unaccounted_micros, is_crowded);
  }
}

struct demand census_take(pid_t root) {
  struct processes found = {0};
  struct ids ids = {0};
  add_children_of(root, root, &ids);
  for (size_t i = 0; i < ids.count; i++) inspect(ids.items[i], &found, &ids);
  if (found.count) qsort(found.items, found.count, sizeof *found.items, compare_ids);
  CLEAR(ids);
  CLEAR(processes);
  processes = found;
  int running = 0, ready = 0;
  uint64_t needed_bytes = 0;
  EACH(process, processes) {
    running += process->running_threads;
    ready += is_ready(process);
    if (is_ready(process)) needed_bytes = MAX(needed_bytes, process->needed_bytes);
  }
  account(running > cores || is_forced);
  /* A process that runs only for a moment is no reason for another one to leave. */
  int current_surplus = is_forced ? ready : surplus_of(running, ready, cores);
  surplus = is_forced ? ready : MIN(current_surplus, previous_surplus);
  previous_surplus = current_surplus;
  return (struct demand){surplus, slot_memory_for(needed_bytes)};
}

/* Of the processes that fit, the one whose visits have paid best leaves, and then the smallest. */
pid_t census_claim(uint64_t slot_bytes, bool *is_too_small) {
  struct process *best = NULL;
  *is_too_small = false;
  EACH(process, processes) {
    if (surplus <= 0 || !is_ready(process)) continue;
    if (!fits_slot(process->needed_bytes, slot_bytes)) *is_too_small = true;
    else if (!best || (process->history.backoff != best->history.backoff ? process->history.backoff < best->history.backoff : process->needed_bytes < best->needed_bytes))
      best = process;
  }
  if (!best) return 0;
  best->is_away = true;
  surplus--;
  previous_surplus--;
  return best->id;
}

void census_record(pid_t id, const struct visit_result *result) {
  struct process *process = find(id);
  if (!process) return;
  struct history *history = &process->history;
  process->is_away = false;
  process->running_threads = 0;
  process->cpu_micros = MAX(cpu_micros_of(id), process->cpu_micros);
  process->needed_bytes = MAX(process->needed_bytes, result->needed_bytes);
  process->not_before_micros = now_micros() + (result->has_left ? 0 : FORCED_RETRY_MICROS);
  history->since = take_sample(process);
  history->obstacle = result->reason ? result->reason : REASON_MOMENT;
  history->backoff = backoff_after(history->backoff, result->totals, result->reason);
  if (!result->has_left) return;
  struct program *program = find_program(process->name);
  if (!program) *(program = &programs[next_program++ % LENGTH(programs)]) = (struct program){0};
  if (result->reason == REASON_SIZE) program->needed_bytes = estimate_needed_bytes(history->since);
  memcpy(program->name, process->name, sizeof program->name);
  program->backoff = program_backoff_after(program->backoff, result->totals, result->reason);
}

const char *census_name_of(pid_t id) {
  const struct process *process = find(id);
  return process ? process->name : "";
}

void census_note_trip(int64_t micros) { trip_micros = micros; }

void census_signal_all(int signal) {
  EACH(process, processes) kill(process->id, signal);
}
