/*
 * Has srun's arguments parsed by the option table of the Java tools. The host's daemon does so on the socket
 * MOSEY_STEP_SOCKET, because a JVM inside the job would count against its memory limit. Without a compatible daemon,
 * libexec/step-planner answers instead. SrunPlanner.java describes the request, and StepPlan.java the reply.
 */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* The options come first, so the rest of a long command line need not be sent. */
enum { ARGUMENT_BYTES_MAX = 256 << 10, RESTART_TIMEOUT_MS = 15000, FILE_BYTES_MAX = 60000 };

static const char VERSION[] = "step-2";

static bool is_planner_input(const char *variable) {
  return has_prefix(variable, (const char *const[]){"SLURM", "SRUN_", "MOSEY_GPU=", "MOSEY_STEP_", "USER=", "GOMAXPROCS=", NULL}) || strstr(variable, "_THREADS=");
}

/* Returns the reply, or NULL if it is incomplete. Closes the socket. */
static char *exchange(int planner, int argc, char **argv) {
  char *request;
  size_t size = 0;
  int count = 0;
  while (count + 1 < argc && size < ARGUMENT_BYTES_MAX) size += strlen(argv[++count]) + 1;
  FILE *out = open_memstream(&request, &size);
  if (!out) fail("out of memory");
  fprintf(out, "%s%c%d%c", VERSION, 0, count, 0);
  for (int i = 1; i <= count; i++) fprintf(out, "%s%c", argv[i], 0);
  for (char **variable = environ; *variable; variable++)
    if (is_planner_input(*variable)) fprintf(out, "%s%c", *variable, 0);
  fclose(out);
  char *reply = daemon_exchange(planner, request, size);
  free(request);
  return reply;
}

/* Retries while the daemon is busy or restarting. */
static char *ask_daemon(int argc, char **argv) {
  for (int64_t deadline = now_ms() + RESTART_TIMEOUT_MS; now_ms() < deadline; poll(NULL, 0, DAEMON_RETRY_MS)) {
    int planner = daemon_connect();
    if (planner < 0 && errno != ECONNREFUSED) break;
    char *reply = planner < 0 ? NULL : exchange(planner, argc, argv);
    if (reply) return strcmp(reply, "incompatible=1") ? reply : NULL;
  }
  return NULL;
}

static char *ask_launcher(int argc, char **argv) {
  char *program = sibling_program("../../../libexec/step-planner");
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0) fail("cannot create a socket: %m");
  pid_t pid = fork_child();
  if (pid == 0) {
    if (dup2(ends[1], 0) == 0 && dup2(ends[1], 1) == 1) execl(program, program, (char *)NULL);
    _exit(STATUS_FAILED);
  }
  close(ends[1]);
  char *reply = exchange(ends[0], argc, argv);
  waitpid(pid, NULL, 0);
  if (!reply) fail("cannot parse the options: neither this node's daemon nor %s answers", program);
  return reply;
}

static void set_number(struct plan *plan, const char *key, long value) {
  const struct {
    const char *key;
    long *field;
  } numbers[] = {
      {"tasks", &plan->tasks},
      {"cpus", &plan->request.cpus},
      {"memory_mb", &plan->request.memory_mb},
      {"gpus", &plan->request.gpus},
      {"gpus_per_task", &plan->gpus_per_task},
      {"task_cpus", &plan->task_request.cpus},
      {"task_memory_mb", &plan->task_request.memory_mb},
      {"task_gpus", &plan->task_request.gpus},
      {"nodes", &plan->step_nodes},
      {"set_tasks_per_node", &plan->sets_tasks_per_node},
      {"exact", &plan->is_exact},
      {"job_cpus", &plan->allocation.cpus},
      {"job_memory_mb", &plan->allocation.memory_mb},
      {"job_gpus", &plan->allocation.gpus},
      {"queue_seconds", &plan->queue_seconds},
      {"limit_seconds", &plan->limit_seconds},
      {"straggler_seconds", &plan->straggler_seconds},
      {"overlap", &plan->overlaps},
      {"kill_on_failure", &plan->kills_on_failure},
      {"label", &plan->labels},
      {"unbuffered", &plan->is_unbuffered},
      {"append", &plan->appends},
      {"mpi", &plan->serves_mpi},
      {"pmix", &plan->expects_pmix},
      {"verbose", &plan->is_verbose},
      {"plane", &plan->plane_size},
      {"quiet", &plan->is_quiet},
      {"clear_environment", &plan->clears_environment},
      {"input_task", &plan->streams[0].task},
      {"output_task", &plan->streams[1].task},
      {"error_task", &plan->streams[2].task},
  };
  for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
    if (strcmp(key, numbers[i].key)) continue;
    *numbers[i].field = value;
    return;
  }
  fail("internal error: unknown field '%s' in the step's plan", key);
}

static void add_node(struct plan *plan, struct node node) {
  plan->nodes = resize(plan->nodes, (size_t)(plan->job_nodes + 1) * sizeof node);
  plan->nodes[plan->job_nodes++] = node;
}

static void add_program(struct plan *plan, const char *ranks) {
  plan->programs = resize(plan->programs, (size_t)(plan->program_count + 1) * sizeof *plan->programs);
  plan->programs[plan->program_count++] = (struct program){.ranks = ranks};
}

static struct node parse_node(char *text) {
  struct node node = {.name = strsep(&text, " ")};
  long *numbers[] = {&node.allocation.cpus, &node.allocation.memory_mb, &node.allocation.gpus, &node.tasks_max, &node.is_required};
  for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) *numbers[i] = strtol(text, &text, 10);
  return node;
}

struct plan plan_parse(char *next, char **argv) {
  struct plan plan = {.step_nodes = 1, .streams = {{.task = ALL_TASKS}, {.task = ALL_TASKS}, {.task = ALL_TASKS}}};
  while (strcmp(next, END_FIELD)) {
    if (!has_prefix(next, (const char *const[]){"message=", "command=", "verbose=", NULL})) append(&plan.fields, format("%s", next));
    char *value = next;
    next += strlen(next) + 1;
    const char *key = strsep(&value, "=");
    if (!value) fail("internal error: malformed plan");
    if (!strcmp(key, "print")) write_all(1, value, strlen(value));
    else if (!strcmp(key, "message")) fprintf(stderr, "%s\n", value);
    else if (!strcmp(key, "exit")) _exit(atoi(value));
    else if (!strcmp(key, "command")) plan.command = argv + 1 + atoi(value);
    else if (!strcmp(key, "directory")) plan.directory = value;
    else if (!strcmp(key, "input")) plan.streams[0].file = value;
    else if (!strcmp(key, "output")) plan.streams[1].file = value;
    else if (!strcmp(key, "error")) plan.streams[2].file = value;
    else if (!strcmp(key, "node")) add_node(&plan, parse_node(value));
    else if (!strcmp(key, "rank_shares")) plan.rank_shares = value;
    else if (!strcmp(key, "program")) add_program(&plan, value);
    else if (!strcmp(key, "word")) append(&plan.programs[plan.program_count - 1].words, value);
    else if (!strcmp(key, "set")) append(&plan.assignments, value);
    else if (!strcmp(key, "keep")) append(&plan.kept_variables, value);
    else set_number(&plan, key, atol(value));
  }
  if (!plan.nodes) add_node(&plan, (struct node){variable_or("SLURMD_NODENAME", "localhost"), plan.allocation, plan.tasks, true});
  return plan;
}

/* The request is VARIABLE=PATH. The daemon cannot read the file itself, because it lacks the job's user and mounts. */
static void supply_file(char *request) {
  const char *variable = strsep(&request, "=");
  char *hex = allocate(FILE_BYTES_MAX + 1, 2);
  FILE *in = fopen(request, "r");
  for (int size = 0, byte; in && (byte = getc(in)) != EOF; size++) {
    if (size == FILE_BYTES_MAX) fail("%s is larger than %d bytes", request, FILE_BYTES_MAX);
    sprintf(hex + 2 * size, "%02x", (unsigned char)byte);
  }
  if (!in || ferror(in)) fail("cannot read %s: %m", request);
  fclose(in);
  if (setenv(variable, hex, 1) < 0) fail("out of memory");
}

/* A nested srun must read its own files. */
static void forget_files(void) {
  char **kept = environ;
  for (char **variable = environ; *variable; variable++)
    if (strncmp(*variable, FILE_PREFIX, strlen(FILE_PREFIX))) *kept++ = *variable;
  *kept = NULL;
}

struct plan plan_fetch(int argc, char **argv) {
  for (;;) {
    char *reply = ask_daemon(argc, argv);
    if (!reply) reply = ask_launcher(argc, argv);
    if (strncmp(reply, FILE_PREFIX, strlen(FILE_PREFIX))) {
      forget_files();
      return plan_parse(reply, argv);
    }
    supply_file(reply);
  }
}
