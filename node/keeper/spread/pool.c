#define _GNU_SOURCE
#include "supervisor.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Anyone can connect, so the threads for peers that have not shown the key are limited. */
enum { HANDSHAKES_MAX = 64, DEPUTY_MICROS = 100 };

static struct pool_status status;
static int handshakes;
static bool is_paused, is_forced;
static uint8_t run[KEY_BYTES];

static bool must_end(void) { return __atomic_load_n(&is_paused, __ATOMIC_RELAXED); }

void pool_pause(bool pauses) { __atomic_store_n(&is_paused, pauses, __ATOMIC_RELAXED); }

struct pool_status pool_status(void) {
  lock_state();
  struct pool_status result = status;
  unlock_state();
  return result;
}

static bool greet(struct link *link, struct hello *hello) {
  if (!link_secure(link, true) || link_receive(link) != FRAME_HELLO) return false;
  memcpy(hello, link->in.items, MIN(link->in.count, sizeof *hello));
  const char *obstacle = hello->version != PROTOCOL_VERSION ? "it runs another version of Mosey" : cpu_obstacle(cpu_local(), &hello->cpu, cpu_is_strict());
  if (!obstacle) return true;
  char problem[256];
  snprintf(problem, sizeof problem, "%s cannot be used: %s", hello->node, obstacle);
  broker_send("exclude %s", hello->node);
  lock_state();
  summary_set_problem(problem);
  unlock_state();
  return false;
}

static void note_trip(const struct link *link) {
  struct tcp_info info;
  if (getsockopt(link->socket, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}) == 0) census_note_trip(info.tcpi_rtt + DEPUTY_MICROS);
}

/* Entered and left with the lock held. Returns whether the slot can take another process. */
static bool lend(struct link *link, const struct hello *hello, pid_t process) {
  char name[32];
  snprintf(name, sizeof name, "%s", census_name_of(process));
  status.idle_slots--;
  status.visits++;
  unlock_state();
  struct visit_result result = visit_slot(process, link, &(struct visit_options){hello, run, is_forced, must_end});
  if (result.failure) report("killed %s (process %d), which had computed on %s: %s", name, process, hello->node, result.failure);
  lock_state();
  status.idle_slots++;
  status.visits--;
  status.has_failed |= result.failure != NULL;
  census_record(process, &result);
  summary_add_visit(hello->node, name, process, &result);
  return !link->is_lost && !result.is_slot_ending;
}

/* Entered and left with the lock held. */
static void use_slot(struct link *link, const struct hello *hello) {
  bool is_usable = true, is_too_small;
  for (int64_t idle_since = now_micros(); is_usable && !must_end() && now_micros() - idle_since < SLOT_IDLE_MICROS;) {
    pid_t process = census_claim(hello->memory_bytes, &is_too_small);
    if (process) {
      is_usable = lend(link, hello, process);
      idle_since = now_micros();
      continue;
    }
    unlock_state();
    is_usable = !is_too_small && link_poll(link, TICK_MILLIS) == FRAME_NONE;
    lock_state();
  }
}

static void *run_slot_thread(void *socket) {
  struct link link = link_open((int)(intptr_t)socket, SLOT_SILENCE_SECONDS);
  struct hello hello = {0};
  int timer = ticks_start();
  bool is_accepted = timer >= 0 && greet(&link, &hello);
  lock_state();
  handshakes--;
  if (is_accepted && status.slots < SLOTS_MAX) {
    note_trip(&link);
    status.slots++;
    status.idle_slots++;
    use_slot(&link, &hello);
    status.slots--;
    status.idle_slots--;
  }
  unlock_state();
  link_close(&link);
  ticks_stop(timer);
  return NULL;
}

void pool_accept(int listener) {
  pthread_t thread;
  int socket = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
  if (socket < 0) return;
  lock_state();
  if (handshakes < HANDSHAKES_MAX && pthread_create(&thread, NULL, run_slot_thread, (void *)(intptr_t)socket) == 0) {
    pthread_detach(thread);
    handshakes++;
  } else {
    close(socket);
  }
  unlock_state();
}

int pool_listen(const char *host, const uint8_t key[TLS_KEY_BYTES], bool forces_departures, unsigned *port) {
  struct addrinfo *address;
  struct sockaddr_in6 bound = {0};
  is_forced = forces_departures;
  digest(key, TLS_KEY_BYTES, run);
  if (getaddrinfo(host, "0", &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &address) != 0) return -1;
  struct sockaddr_storage any = {.ss_family = (sa_family_t)address->ai_family};
  int listener = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  /* Behind NAT, the node's address is not that of an interface. */
  bool is_bound = bind(listener, address->ai_addr, address->ai_addrlen) == 0 || bind(listener, (struct sockaddr *)&any, address->ai_addrlen) == 0;
  freeaddrinfo(address);
  if (!is_bound || listen(listener, SOMAXCONN) < 0 || getsockname(listener, (struct sockaddr *)&bound, &(socklen_t){sizeof bound}) < 0) {
    close(listener);
    return -1;
  }
  /* Both families have the port in the same place. */
  *port = ntohs(bound.sin6_port);
  return listener;
}
