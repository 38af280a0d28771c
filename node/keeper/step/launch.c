/*
 * Starts the shares of a step on the job's other nodes.
 *
 * The command and the environment travel through the two daemons, encrypted, to the job's agent (agent.c). The process
 * that the agent forks then connects to srun directly, so a running step needs no daemon. It opens one connection for
 * messages, one for each standard stream, and one for each task's PMI requests.
 */
#define _GNU_SOURCE
#include "step.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

/* StepSocket.java limits the size of a request. */
enum { REQUEST_BYTES_MAX = 4 << 20, NOTICE_MS = 10000, CONNECT_TIMEOUT_MS = 7000, DELIVERIES_MAX = 3, GREETING_TIMEOUT_SECONDS = 2 };

static const int PROPAGATED_LIMITS[] = {RLIMIT_STACK, RLIMIT_NOFILE, RLIMIT_MEMLOCK, RLIMIT_CORE, RLIMIT_AS, RLIMIT_DATA, RLIMIT_FSIZE, RLIMIT_CPU};

static char token[TOKEN_LENGTH + 1];
static unsigned port;

static void create_token(void) {
  unsigned char bytes[TOKEN_LENGTH / 2];
  if (getrandom(bytes, sizeof bytes, 0) != sizeof bytes) fail("cannot get random bytes: %m");
  for (size_t i = 0; i < sizeof bytes; i++) sprintf(token + 2 * i, "%02x", bytes[i]);
}

static int open_listener(void) {
  union address address = first_node_address(0), any = {.any.sa_family = address.any.sa_family};
  int listener = socket(address.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  setsockopt(listener, IPPROTO_TCP, TCP_DEFER_ACCEPT, &(int){CONNECT_TIMEOUT_MS / 1000}, sizeof(int));
  setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  /* Behind NAT, the node's address is not that of an interface. */
  if ((bind(listener, &address.any, sizeof address) < 0 && bind(listener, &any.any, sizeof any) < 0) || listen(listener, SOMAXCONN) < 0 ||
      getsockname(listener, &address.any, &(socklen_t){sizeof address}) < 0)
    fail("cannot listen for the job's other nodes: %m");
  port = ntohs(address.v4.sin_port);
  return listener;
}

/* agent.c reads these fields, and plan.c those after "plan=". */
static char *build_request(const struct plan *plan, const struct step *step, long index, size_t *size) {
  char *request, *directory = getcwd(NULL, 0);
  if (!directory) fail("cannot find the working directory: %m");
  FILE *out = open_memstream(&request, size);
  if (!out) fail("out of memory");
  mode_t mask = umask(0);
  umask(mask);
  fprintf(out, "launch-1%c%s%c%s%c", 0, variable_or("MOSEY_STEP_ATTEMPT", ""), 0, step->shares[index].name, 0);
  fprintf(out, "token=%s%cport=%u%cstep=%ld%cindex=%ld%c", token, 0, port, 0, step->id, 0, index, 0);
  fprintf(out, "directory=%s%cumask=%u%cmerged=%d%c", directory, 0, mask, 0, streams_are_merged(plan), 0);
  for (const struct share *share = step->shares; share < step->shares + step->share_count; share++)
    fprintf(out, "share=%s %ld %llu%c", share->name, share->tasks, (unsigned long long)share->gpu_mask, 0);
  for (size_t i = 0; i < sizeof PROPAGATED_LIMITS / sizeof *PROPAGATED_LIMITS; i++)
    fprintf(out, "limit=%d %llu%c", PROPAGATED_LIMITS[i], (unsigned long long)task_limit(PROPAGATED_LIMITS[i]), 0);
  for (char **argument = plan->command; *argument; argument++) fprintf(out, "argument=%s%c", *argument, 0);
  for (char **variable = environ; *variable; variable++) fprintf(out, "variable=%s%c", *variable, 0);
  fprintf(out, "plan=%c", 0);
  for (char **field = plan->fields; *field; field++) fprintf(out, "%s%c", *field, 0);
  fprintf(out, "%s%c", END_FIELD, 0);
  fclose(out);
  free(directory);
  if (*size >= REQUEST_BYTES_MAX) fail("the command and its environment exceed %d MB", REQUEST_BYTES_MAX >> 20);
  return request;
}

/* Waits while a daemon restarts or the node is suspended. If the node is lost, the home ends the job. */
static void deliver(const struct plan *plan, const struct step *step, long index) {
  size_t size;
  char *request = build_request(plan, step, index, &size), *reply;
  bool has_notified = plan->is_quiet;
  for (int64_t start = now_ms();; poll(NULL, 0, DAEMON_RETRY_MS)) {
    if (beside_has_lost_job()) fail("the job has ended");
    int connection = daemon_connect();
    if (connection < 0 && errno != ECONNREFUSED) fail("cannot reach this node's daemon through MOSEY_STEP_SOCKET: %m");
    if ((reply = daemon_exchange(connection, request, size))) break;
    if (has_notified || now_ms() - start < NOTICE_MS) continue;
    fprintf(stderr, "srun: waiting for %s, which is unreachable or has suspended the job\n", step->shares[index].name);
    has_notified = true;
  }
  if (strcmp(reply, "delivered=1")) fail("this node's daemon refuses to start tasks on %s: this process is not part of the job", step->shares[index].name);
  free(reply);
  free(request);
}

static bool has_token(const struct greeting *greeting) {
  int difference = 0;
  for (int i = 0; i < TOKEN_LENGTH; i++) difference |= greeting->token[i] ^ token[i];
  return difference == 0;
}

/* A request may be delivered twice, so only the first connection for a channel counts. */
static bool accept_channel(int listener, const struct plan *plan, const struct step *step) {
  struct greeting greeting;
  int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
  if (fd < 0 && (errno == EMFILE || errno == ENFILE)) fail("cannot accept a connection: %m");
  if (fd < 0) return false;
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){.tv_sec = GREETING_TIMEOUT_SECONDS}, sizeof(struct timeval));
  bool is_valid = recv(fd, &greeting, sizeof greeting, MSG_WAITALL) == sizeof greeting && has_token(&greeting) && greeting.share < step->share_count;
  struct share *share = is_valid ? &step->shares[greeting.share] : NULL;
  if (!share || !share->channels || greeting.channel >= channel_count(plan, share) || share->channels[greeting.channel] >= 0) {
    close(fd);
    return false;
  }
  setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0}, sizeof(struct timeval));
  share->channels[greeting.channel] = fd;
  if (greeting.channel == CHANNEL_MESSAGES) message_send(fd, (struct message){.type = MESSAGE_PROCEED}, NULL);
  return true;
}

static bool is_connected(const struct plan *plan, const struct share *share) {
  for (long channel = 0; share->channels && channel < channel_count(plan, share); channel++)
    if (share->channels[channel] < 0) return false;
  return true;
}

void launch_shares(const struct plan *plan, struct step *step, struct task *tasks) {
  long missing = 0;
  for (struct share *share = step->shares; share < step->shares + step->share_count; share++) {
    if (share == step->local) continue;
    size_t size = (size_t)channel_count(plan, share) * sizeof(int);
    share->channels = memset(resize(NULL, size), -1, size);
    missing += channel_count(plan, share);
  }
  create_token();
  struct pollfd listener = {.fd = open_listener(), .events = POLLIN};
  setenv("SLURM_SRUN_COMM_PORT", format("%u", port), 1); /* scripts expect it on a single node too */
  for (int round = 0; missing > 0; round++) {
    for (long index = 0; index < step->share_count; index++) {
      if (is_connected(plan, &step->shares[index])) continue;
      if (round == DELIVERIES_MAX && step->shares[index].channels[CHANNEL_MESSAGES] >= 0)
        fail("%s did not accept the step\nhint: if that node runs an older version, upgrade it", step->shares[index].name);
      if (round == DELIVERIES_MAX)
        fail("%s cannot connect to port %u of %s\nhint: allow all TCP ports between the nodes; 'mosctl doctor' checks this",
             step->shares[index].name, port, variable_or("SLURMD_NODENAME", "this node"));
      deliver(plan, step, index);
    }
    while (missing > 0 && poll(&listener, 1, CONNECT_TIMEOUT_MS) != 0) missing -= accept_channel(listener.fd, plan, step);
  }
  close(listener.fd);
  for (struct share *share = step->shares; share < step->shares + step->share_count; share++)
    for (long channel = CHANNEL_PMI; share->channels && channel < channel_count(plan, share); channel++)
      tasks[share->ranks[channel - CHANNEL_PMI]].pmi_fd = share->channels[channel];
}
