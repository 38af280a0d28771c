/* The keeper's state, and the operations on it that both the main loop and the slots need. */
#define _GNU_SOURCE
#include "slots.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/wait.h>
#include <unistd.h>

enum { KILL_RETRY_MS = 5, KILL_ROUNDS_MAX = 1000 };

struct keeper keeper;

_Noreturn void kill_all_and_exit(int code) {
  for (int round = 0; round < KILL_ROUNDS_MAX; round++) {
    tree_kill(keeper.pid, NULL, 0);
    pid_t reaped;
    while ((reaped = waitpid(-1, NULL, WNOHANG)) > 0) continue;
    if (reaped < 0 && errno == ECHILD) break;
    usleep(KILL_RETRY_MS * 1000);
  }
  _exit(code);
}

void epoll_update(int operation, int fd, uint32_t events, uint32_t source) {
  struct epoll_event event = {.events = events, .data.u32 = source};
  if (epoll_ctl(keeper.epoll, operation, fd, &event) < 0 && operation != EPOLL_CTL_DEL) {
    log_error("mosd-keeper: this program is started by mosd and needs pipes on stdin and stdout (epoll: %s)", strerror(errno));
    kill_all_and_exit(4);
  }
}

void send_to_daemon(uint8_t type, uint64_t workload, const void *payload, size_t size) {
  channel_send(&keeper.daemon, type, workload, payload, size);
}
