#define _GNU_SOURCE
#include "copy.h"

#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

/* After SIGTERM, the slot has this long to send its process back. */
enum { CONNECT_SECONDS_MAX = 10, RETURN_SECONDS_MAX = 120 };

static volatile sig_atomic_t has_received_end;
static int64_t term_end_micros;

static void on_end(int signal) {
  (void)signal;
  if (!has_received_end) alarm(RETURN_SECONDS_MAX);
  has_received_end = true;
}

static bool is_slot_ending(void) { return has_received_end || now_micros() > term_end_micros; }

static void keep_alive(void *link) { link_keep_alive(link); }

static struct idle serve_visit(struct link *link, uint64_t memory_limit) {
  const struct visit *visit = (const struct visit *)link->in.items;
  const struct region *regions = (const struct region *)(visit + 1);
  struct copy copy = {.link = link, .visit = *visit, .memory_limit = memory_limit, .open_file = -1};
  copy.tracee = (struct tracee){.memory = -1, .pagemap = -1, .on_tick = keep_alive, .context = link};
  copy.space = space_copy(regions, visit->state.region_count);
  copy.departure = space_copy(regions, visit->state.region_count);
  size_t count = visit->object_count;
  struct object *objects = memcpy(allocate(count * sizeof *objects), regions + visit->state.region_count, count * sizeof *objects);
  cache_keep_only(objects, count);
  bool is_loaded = cache_obtain(&copy, objects, 0, count) && copy_create(&copy) && copy_load_pages(&copy);
  free(objects);
  int64_t start = is_loaded ? cpu_micros_of(copy.tracee.id) : 0;
  if (is_loaded) emulate(&copy, is_slot_ending);
  struct idle idle = {.detail = copy.detail, .reason = is_loaded ? copy.reason : REASON_SLOT_FAILED, .is_slot_ending = is_slot_ending()};
  idle.cpu_micros = is_loaded ? (uint64_t)MAX(cpu_micros_of(copy.tracee.id) - start, 0) : 0;
  copy_destroy(&copy);
  return idle;
}

/* Frames that were sent before the home learned of the visit's end are void. */
static void serve(struct link *link, uint64_t memory_limit) {
  prctl(PR_SET_NAME, "mosd-slot");
  raise_descriptor_limit();
  ticks_start();
  while (!link->is_lost && !is_slot_ending()) {
    if (link_poll(link, TICK_MILLIS) != FRAME_VISIT) continue;
    struct idle idle = serve_visit(link, memory_limit);
    link_send(link, FRAME_IDLE, &idle, sizeof idle);
  }
  link_drain(link);
}

static const char *variable(const char *name) {
  const char *value = getenv(name);
  if (!value || !*value) fail("%s is not set; slots are started by 'mosrun --spread'", name);
  return value;
}

static int connect_to(const char *host, const char *port) {
  struct addrinfo *address;
  int error = getaddrinfo(host, port, &(struct addrinfo){.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM}, &address);
  if (error) fail("cannot find %s: %s", host, gai_strerror(error));
  int connection = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  setsockopt(connection, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){.tv_sec = CONNECT_SECONDS_MAX}, sizeof(struct timeval));
  error = connect(connection, address->ai_addr, address->ai_addrlen) < 0 ? errno : 0;
  freeaddrinfo(address);
  /* The command has ended while the slot was starting. */
  if (error == ECONNREFUSED || has_received_end) exit(0);
  if (error) fail("cannot connect to %s port %s: %s; a firewall may block it", host, port, strerror(error == EINPROGRESS ? ETIMEDOUT : error));
  return connection;
}

static void set_up_signals(void) {
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, NULL);
  signal(SIGPIPE, SIG_IGN);
  signal(SIGCHLD, SIG_DFL);
  signal(SIGALRM, SIG_DFL);
  sigaction(SIGTERM, &(struct sigaction){.sa_handler = on_end}, NULL);
}

int run_slot(void) {
  uint8_t key[TLS_KEY_BYTES];
  struct hello hello = {.version = PROTOCOL_VERSION, .cpu = *cpu_local()};
  set_up_signals();
  snprintf(hello.node, sizeof hello.node, "%s", variable("MOSEY_HOST"));
  hello.memory_bytes = strtoull(variable("MOSEY_SPREAD_MEMORY_MB"), NULL, 10) * MIB;
  if (!parse_hex(variable("MOSEY_SPREAD_KEY"), key, sizeof key)) fail("MOSEY_SPREAD_KEY is invalid");
  const char *problem = tls_load(key);
  if (problem) fail("%s", problem);
  struct link link = link_open(connect_to(variable("MOSEY_SPREAD_ADDRESS"), variable("MOSEY_SPREAD_PORT")), HOME_SILENCE_SECONDS);
  term_end_micros = now_micros() + (int64_t)SLOT_TERM_SECONDS * MICROS_PER_SECOND;
  if (link_secure(&link, false)) {
    link_send(&link, FRAME_HELLO, &hello, sizeof hello);
    serve(&link, hello.memory_bytes);
  }
  link_close(&link);
  return 0;
}

int run_replay(void) {
  struct link link = link_open(STDIN_FILENO, INT32_MAX);
  set_up_signals();
  /* A signal for all of a job's processes must not end the replay that the program needs to receive it. */
  signal(SIGTERM, SIG_IGN);
  term_end_micros = INT64_MAX;
  serve(&link, UINT64_MAX);
  link_close(&link);
  return 0;
}
