#define _GNU_SOURCE
#include "supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { NAMED_NODES_MAX = 3 };

static int64_t home_micros[REASON_COUNT], away_micros;
static LIST(struct { char name[NODE_NAME_BYTES]; }) nodes;
static char job[128], problem[512];

void summary_add_home(enum reason reason, int64_t cpu_micros) { home_micros[reason] += cpu_micros; }

static void log_visit(const char *node, const char *program, pid_t process, const struct visit_result *result) {
  const char *path = getenv("MOSEY_SPREAD_LOG");
  int log = path ? open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
  static bool has_reported;
  if (log < 0 && path && !has_reported) report("cannot write MOSEY_SPREAD_LOG=%s: %s", path, strerror(errno));
  has_reported |= log < 0;
  if (log < 0) return;
  dprintf(log, "node=%s pid=%d cpu_ms=%" PRId64 " requests=%" PRIu64 " kib=%" PRIu64 " reason=%s detail=%" PRIu64 " replayed=%d program=%s\n", result->has_left ? node : "-",
          process, result->totals.cpu_micros / MICROS_PER_MILLI, result->totals.requests, result->totals.bytes >> 10, reason_code(result->reason), result->detail,
          result->was_replayed, program);
  close(log);
}

void summary_add_visit(const char *node, const char *program, pid_t process, const struct visit_result *result) {
  log_visit(node, program, process, result);
  if (!result->totals.cpu_micros) return;
  away_micros += result->totals.cpu_micros;
  EACH(known, nodes) {
    if (strcmp(known->name, node) == 0) return;
  }
  snprintf(APPEND(nodes)->name, NODE_NAME_BYTES, "%s", node);
}

void summary_set_job(const char *id) { snprintf(job, sizeof job, " (job %s)", id); }

void summary_set_problem(const char *text) { snprintf(problem, sizeof problem, "%s", text); }

static int compare_names(const void *one, const void *other) { return strcmp(one, other); }

static void describe_nodes(char *text, size_t size) {
  snprintf(text, size, "%zu other machines", nodes.count);
  qsort(nodes.items, nodes.count, sizeof *nodes.items, compare_names);
  for (size_t i = 0, length = 0; nodes.count <= NAMED_NODES_MAX && i < nodes.count; i++)
    length += (size_t)snprintf(text + length, size - length, "%s%s", i == 0 ? "" : i + 1 < nodes.count ? ", " : " and ", nodes.items[i].name);
}

/* The census misses the processes that live for less than its interval. */
void summary_print(int64_t total_home_micros) {
  int64_t sampled = 0;
  for (int i = 0; i < REASON_COUNT; i++) sampled += home_micros[i];
  home_micros[REASON_SHORT] += MAX(total_home_micros - sampled, 0);
  enum reason main = REASON_SHORT;
  for (enum reason reason = 0; reason < REASON_COUNT; reason++)
    if (home_micros[reason] > home_micros[main]) main = reason;
  const char *why = main == REASON_NO_SLOT && *problem ? problem : reason_text(main);
  if (!away_micros) {
    report("everything ran on this machine, because %s", why);
    return;
  }
  char where[NAMED_NODES_MAX * (NODE_NAME_BYTES + 8)];
  describe_nodes(where, sizeof where);
  int64_t total = away_micros + MAX(total_home_micros, sampled);
  report("%d%% of the CPU time ran on %s%s; most of the rest stayed because %s", (int)((100 * away_micros + total / 2) / total), where, job, why);
}
