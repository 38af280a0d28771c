/*
 * On every node of a job but the first, the job's main process is an agent. It fetches srun's requests (launch.c) from
 * the daemon, and forks a process for each. The tasks therefore share the limits, lease and mounts of the job's guest.
 */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* The variables that describe a node, and so come from the agent instead of srun. */
static const char *const NODE_PREFIXES[] = {"MOSEY_", "SLURMD_NODENAME=", "SLURM_CPUS_ON_NODE=", "SLURM_MEM_PER_NODE=", "SLURM_GPUS_ON_NODE=",
                                            "SLURM_JOB_GPUS=", "XDG_RUNTIME_DIR=", "HOSTNAME=", NULL};
static const char *const DEVICE_PREFIXES[] = {"CUDA_VISIBLE_DEVICES=", "CUDA_DEVICE_ORDER=", "ROCR_VISIBLE_DEVICES=", NULL};

struct request {
  struct greeting greeting;
  unsigned port;
  char *directory, **arguments, **variables, *plan;
};

/* The steps get the same signal, and have the job's grace period to exit. */
static void exit_after_steps(__attribute__((unused)) int number) {
  while (wait(NULL) > 0 || errno == EINTR) continue;
  _exit(0);
}

static char *fork_for_request(void) {
  char *request;
  int size = asprintf(&request, "agent-1%c%s", 0, variable_or("MOSEY_STEP_ATTEMPT", ""));
  if (size < 0) fail("out of memory");
  prctl(PR_SET_NAME, "srun-agent");
  signal(SIGCHLD, SIG_IGN);
  signal(SIGTERM, exit_after_steps);
  for (;;) {
    int64_t start = now_ms();
    char *reply = daemon_exchange(daemon_connect(), request, (size_t)size + 1);
    if (reply && strncmp(reply, "token=", 6)) fail("the daemon has refused the job's agent");
    if (reply && fork_child() == 0) {
      signal(SIGCHLD, SIG_DFL);
      signal(SIGTERM, SIG_DFL);
      return reply;
    }
    if (!reply && now_ms() - start < DAEMON_RETRY_MS) poll(NULL, 0, DAEMON_RETRY_MS);
    free(reply);
  }
}

static void set_limit(char *text) {
  struct rlimit limit;
  int resource = (int)strtol(text, &text, 10);
  rlim_t wanted = strtoull(text, NULL, 10);
  if (getrlimit(resource, &limit) == 0) setrlimit(resource, &(struct rlimit){wanted < limit.rlim_max ? wanted : limit.rlim_max, limit.rlim_max});
}

static void add_share(struct step *step, char *text) {
  const char *name = strsep(&text, " ");
  long tasks = strtol(text, &text, 10);
  step_add_share(step, name, tasks, strtoull(text, NULL, 10));
}

static struct request parse(char *next, struct step *step) {
  struct request request = {0};
  while (!request.plan) {
    char *value = next;
    next += strlen(next) + 1;
    const char *key = strsep(&value, "=");
    if (!value || !strcmp(key, "end")) fail("internal error: malformed request");
    if (!strcmp(key, "token")) memcpy(request.greeting.token, value, strnlen(value, TOKEN_LENGTH));
    else if (!strcmp(key, "port")) request.port = (unsigned)atoi(value);
    else if (!strcmp(key, "step")) step->id = atol(value);
    else if (!strcmp(key, "index")) request.greeting.share = (uint32_t)atoi(value);
    else if (!strcmp(key, "directory")) request.directory = value;
    else if (!strcmp(key, "umask")) umask((mode_t)atoi(value));
    else if (!strcmp(key, "merged")) step->has_merged_output = atoi(value);
    else if (!strcmp(key, "share")) add_share(step, value);
    else if (!strcmp(key, "limit")) set_limit(value);
    else if (!strcmp(key, "argument")) append(&request.arguments, value);
    else if (!strcmp(key, "variable")) append(&request.variables, value);
    else if (!strcmp(key, "plan")) request.plan = next;
  }
  return request;
}

static int open_channel(const struct request *request, long channel) {
  union address address = first_node_address(request->port);
  struct greeting greeting = request->greeting;
  greeting.channel = (uint32_t)channel;
  int fd = socket(address.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  if (connect(fd, &address.any, sizeof address) < 0 || !write_all(fd, &greeting, sizeof greeting)) fail("cannot connect to srun: %m");
  return fd;
}

static void await_permission(int upstream) {
  struct message message;
  if (!message_receive(upstream, &message) || message.type != MESSAGE_PROCEED) _exit(STATUS_FAILED);
}

static bool describes_node(const char *variable, bool has_gpus) {
  return has_prefix(variable, NODE_PREFIXES) || (has_gpus && has_prefix(variable, DEVICE_PREFIXES));
}

static void adopt_environment(char **variables) {
  char **merged = NULL;
  bool has_gpus = getenv("MOSEY_GPU");
  for (char **variable = variables; *variable; variable++) has_gpus |= !strncmp(*variable, "MOSEY_GPU=", 10);
  for (; *variables; variables++)
    if (!describes_node(*variables, has_gpus)) append(&merged, *variables);
  for (char **variable = environ; *variable; variable++)
    if (describes_node(*variable, has_gpus)) append(&merged, *variable);
  environ = merged;
  /* Mosey may be installed elsewhere on this node. */
  char *commands = realpath(sibling_program("../../../share/slurm/bin"), NULL);
  if (commands && getenv("PATH") && !strstr(getenv("PATH"), commands)) setenv("PATH", format("%s:%s", getenv("PATH"), commands), 1);
  /* The script may have created it on its own node. */
  const char *temporary = variable_or("TMPDIR", "/tmp");
  if (mkdir(temporary, 0700) < 0 && access(temporary, W_OK) < 0) {
    fprintf(stderr, "srun: warning: %s: cannot use TMPDIR=%s, using /tmp\n", variable_or("SLURMD_NODENAME", ""), temporary);
    setenv("TMPDIR", "/tmp", 1);
  }
}

struct plan agent_serve(struct step *step) {
  sibling_program(""); /* finds the installation before an upgrade can replace this program */
  struct request request = parse(fork_for_request(), step);
  task_raise_file_limit();
  step->upstream = open_channel(&request, CHANNEL_MESSAGES);
  await_permission(step->upstream);
  struct plan plan = plan_parse(request.plan, NULL);
  plan.command = request.arguments;
  plan.directory = request.directory;
  struct share *share = step->local = &step->shares[request.greeting.share];
  share->channels = allocate((size_t)channel_count(&plan, share), sizeof(int));
  for (int stream = 0; stream < 3; stream++) dup2(open_channel(&request, stream), stream);
  for (long channel = CHANNEL_PMI; channel < channel_count(&plan, share); channel++) share->channels[channel] = open_channel(&request, channel);
  await_permission(step->upstream);
  adopt_environment(request.variables);
  return plan;
}
